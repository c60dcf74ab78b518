package io.remit.spring;

import io.remit.client.Authorizer;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import org.aopalliance.intercept.MethodInterceptor;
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

  private record Entry(@Nullable Authentication authentication, Authorizer authorizer) {}

  final Bindings bindings;
  private final boolean isShadow;
  private final Function<Authentication, @Nullable Authorizer> factory;

  Authorizers(Bindings bindings, boolean isShadow, Function<Authentication, @Nullable Authorizer> factory) {
    this.bindings = bindings;
    this.isShadow = isShadow;
    this.factory = factory;
  }

  /** Returns the authorizer for an authentication. If that has no subject, its checks throw an {@code AuthenticationException}. */
  @SuppressWarnings("ReferenceEquality") // a request can switch to another user, and equals may not tell them apart
  public Authorizer of(@Nullable Authentication authentication) {
    RequestAttributes request = RequestContextHolder.getRequestAttributes();
    if (request == null || request.getAttribute(DISPATCHED, RequestAttributes.SCOPE_REQUEST) == null) {
      return create(authentication);
    }
    if (request.getAttribute(ATTRIBUTE, RequestAttributes.SCOPE_REQUEST) instanceof Entry entry && entry.authentication == authentication) {
      return entry.authorizer;
    }
    Authorizer authorizer = create(authentication);
    request.setAttribute(ATTRIBUTE, new Entry(authentication, authorizer), RequestAttributes.SCOPE_REQUEST);
    return authorizer;
  }

  private Authorizer create(@Nullable Authentication authentication) {
    try {
      return Optional.ofNullable(authentication).map(factory)
          .orElseThrow(() -> new AuthenticationCredentialsNotFoundException("there is no user whose access could be checked"));
    } catch (RuntimeException e) {
      return new FailedAuthorizer(e, isShadow);
    }
  }

  /** Returns a singleton that passes each call to the current user's authorizer. */
  Authorizer proxy(Supplier<@Nullable Authentication> current) {
    return ProxyFactory.getProxy(Authorizer.class, (MethodInterceptor) call -> ReflectionUtils.isToStringMethod(call.getMethod())
        ? "the current request's authorizer"
        : AopUtils.invokeJoinpointUsingReflection(of(current.get()), call.getMethod(), call.getArguments()));
  }
}
