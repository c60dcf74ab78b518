package io.remit.spring;

import static org.springframework.web.context.request.RequestAttributes.SCOPE_REQUEST;

import io.remit.client.Authorizer;
import io.remit.client.Subject;
import java.util.function.Supplier;
import org.aopalliance.intercept.MethodInterceptor;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.security.core.Authentication;
import org.springframework.util.ReflectionUtils;
import org.springframework.web.context.request.RequestAttributes;
import org.springframework.web.context.request.RequestContextHolder;

/** Keeps an authorizer for each request of Spring MVC. Elsewhere, every call gets a new one, so no decision outlives a request. */
public final class Authorizers {
  /** Without it, the attributes may be those of a whole test. */
  private static final String DISPATCHED = "org.springframework.web.servlet.DispatcherServlet.CONTEXT";
  private static final String HANDLER = "org.springframework.web.servlet.HandlerMapping.bestMatchingHandler";
  private static final String ATTRIBUTE = Authorizers.class.getName();

  /** A request can switch to another user, or be forwarded to another route. */
  private record Entry(@Nullable Authentication authentication, boolean allowsAnonymous, Authorizer authorizer) {
    @SuppressWarnings("ReferenceEquality") // equals may not tell two users apart
    boolean isFor(@Nullable Authentication user, boolean routeAllowsAnonymous) {
      return authentication == user && allowsAnonymous == routeAllowsAnonymous;
    }
  }

  final Bindings bindings;
  private final AuthorizerFactory factory;

  Authorizers(AuthorizerFactory factory, Bindings bindings) {
    this.bindings = bindings;
    this.factory = factory;
  }

  /**
   * Returns the authorizer for an authentication. If that has no subject, its checks throw an {@code AuthenticationException}, unless the
   * route has {@link AllowAnonymous}.
   */
  public Authorizer of(@Nullable Authentication authentication) {
    RequestAttributes request = RequestContextHolder.getRequestAttributes();
    if (request == null) {
      return factory.forUser(authentication, false);
    }
    try {
      return ofRequest(request, authentication);
    } catch (IllegalStateException requestHasEnded) {
      return afterRequest(request, authentication);
    }
  }

  /** Returns a new authorizer for one job. It has no request values, because an {@link AuthorizerCustomizer} needs an authentication. */
  public Authorizer forJob(Subject subject) {
    return factory.builder(subject).build();
  }

  /** Throws if the request has ended, even while the customizers ran. The server may have reused it for another user by then. */
  private Authorizer ofRequest(RequestAttributes request, @Nullable Authentication authentication) {
    if (request.getAttribute(DISPATCHED, SCOPE_REQUEST) == null) {
      Authorizer authorizer = factory.forUser(authentication, false);
      request.getAttribute(DISPATCHED, SCOPE_REQUEST); // only to throw
      return authorizer;
    }
    boolean allowsAnonymous = Routes.annotation(request.getAttribute(HANDLER, SCOPE_REQUEST), AllowAnonymous.class) != null;
    if (request.getAttribute(ATTRIBUTE, SCOPE_REQUEST) instanceof Entry entry && entry.isFor(authentication, allowsAnonymous)) {
      return entry.authorizer;
    }
    Authorizer authorizer = factory.forUser(authentication, allowsAnonymous);
    request.setAttribute(ATTRIBUTE, new Entry(authentication, allowsAnonymous, authorizer), SCOPE_REQUEST);
    return authorizer;
  }

  /** Hides the attributes of an ended request, so that the customizers see a job. */
  private Authorizer afterRequest(RequestAttributes ended, @Nullable Authentication authentication) {
    RequestContextHolder.resetRequestAttributes();
    try {
      return factory.forUser(authentication, false);
    } finally {
      RequestContextHolder.setRequestAttributes(ended);
    }
  }

  /** Returns a singleton that passes each call to the current user's authorizer. */
  Authorizer proxy(Supplier<@Nullable Authentication> current) {
    return ProxyFactory.getProxy(Authorizer.class, (MethodInterceptor) call -> ReflectionUtils.isToStringMethod(call.getMethod())
        ? "the current request's authorizer"
        : AopUtils.invokeJoinpointUsingReflection(of(current.get()), call.getMethod(), call.getArguments()));
  }
}
