package io.remit.spring;

import io.remit.client.Authorizer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.security.authentication.AuthenticationCredentialsNotFoundException;
import org.springframework.security.core.Authentication;
import org.springframework.util.ReflectionUtils;
import org.springframework.web.context.request.RequestAttributes;
import org.springframework.web.context.request.RequestContextHolder;

/** Keeps an authorizer for each request of Spring MVC. Elsewhere, every call gets a new one, so no decision outlives a request. */
public final class Authorizers {
  /** Without it, the attributes may be those of a whole test. */
  private static final String DISPATCHED = "org.springframework.web.servlet.DispatcherServlet.CONTEXT";
  private static final String ATTRIBUTE = Authorizers.class.getName();

  private record Entry(Authentication authentication, Authorizer authorizer) {}

  final boolean isShadow;
  private final Function<Authentication, @Nullable Authorizer> factory;

  Authorizers(boolean isShadow, Function<Authentication, @Nullable Authorizer> factory) {
    this.isShadow = isShadow;
    this.factory = factory;
  }

  /** Returns the authorizer for an authentication, or null if that has no subject. */
  @SuppressWarnings("ReferenceEquality") // a request can switch to another user, and equals may not tell them apart
  public @Nullable Authorizer of(Authentication authentication) {
    RequestAttributes request = RequestContextHolder.getRequestAttributes();
    if (request == null || request.getAttribute(DISPATCHED, RequestAttributes.SCOPE_REQUEST) == null) {
      return factory.apply(authentication);
    }
    if (request.getAttribute(ATTRIBUTE, RequestAttributes.SCOPE_REQUEST) instanceof Entry entry && entry.authentication == authentication) {
      return entry.authorizer;
    }
    Authorizer authorizer = factory.apply(authentication);
    if (authorizer != null) {
      request.setAttribute(ATTRIBUTE, new Entry(authentication, authorizer), RequestAttributes.SCOPE_REQUEST);
    }
    return authorizer;
  }

  /** Returns a singleton that passes each call to the current user's authorizer. */
  Authorizer proxy(Supplier<@Nullable Authentication> current) {
    return ProxyFactory.getProxy(Authorizer.class, (org.aopalliance.intercept.MethodInterceptor) call -> {
      if (ReflectionUtils.isToStringMethod(call.getMethod())) {
        return "the current request's authorizer";
      }
      Authentication authentication = current.get();
      Authorizer authorizer = authentication == null ? null : of(authentication);
      if (authorizer == null) {
        throw new AuthenticationCredentialsNotFoundException("there is no user whose access could be checked");
      }
      return AopUtils.invokeJoinpointUsingReflection(authorizer, call.getMethod(), call.getArguments());
    });
  }
}
