package io.remit.spring;

import com.google.common.base.Throwables;
import io.remit.client.DeniedException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.core.Ordered;
import org.springframework.http.HttpStatus;
import org.springframework.security.access.AccessDeniedException;
import org.springframework.security.authentication.AuthenticationTrustResolverImpl;
import org.springframework.security.core.Authentication;
import org.springframework.web.server.ResponseStatusException;
import org.springframework.web.servlet.HandlerExceptionResolver;
import org.springframework.web.servlet.ModelAndView;

/** Implements {@link HideDenials}. The other resolvers render the 404, so that it looks like the application's own. */
record HiddenDenialResolver(boolean hidesByDefault, ObjectProvider<HandlerExceptionResolver> resolvers,
    Supplier<@Nullable Authentication> currentUser) implements HandlerExceptionResolver, Ordered {

  /** It precedes the application's handlers, whose 403 would reveal the resource. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public @Nullable ModelAndView resolveException(
      HttpServletRequest request, HttpServletResponse response, @Nullable Object handler, Exception exception) {
    if (!hides(handler) || !isDenial(exception) || !new AuthenticationTrustResolverImpl().isAuthenticated(currentUser.get())) {
      return null;
    }
    var notFound = new ResponseStatusException(HttpStatus.NOT_FOUND);
    for (HandlerExceptionResolver resolver : resolvers.orderedStream().toList()) {
      ModelAndView view = resolver.resolveException(request, response, handler, notFound);
      if (view != null) {
        return view;
      }
    }
    throw notFound;
  }

  private boolean hides(@Nullable Object handler) {
    HideDenials annotation = Routes.annotation(handler, HideDenials.class);
    return annotation == null ? hidesByDefault : annotation.value();
  }

  private static boolean isDenial(Exception exception) {
    return Throwables.getCausalChain(exception).stream()
        .anyMatch(cause -> cause instanceof AccessDeniedException || cause instanceof DeniedException);
  }
}
