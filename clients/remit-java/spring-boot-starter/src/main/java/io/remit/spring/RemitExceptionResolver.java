package io.remit.spring;

import com.google.common.base.Throwables;
import io.remit.client.DeniedException;
import io.remit.client.RemitException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.web.servlet.HandlerExceptionResolver;
import org.springframework.web.servlet.ModelAndView;

/** Responds to the failures that the application's own handlers leave. The cause is logged, and not shown to the caller. */
final class RemitExceptionResolver implements HandlerExceptionResolver {
  private static final Logger LOG = System.getLogger(RemitExceptionResolver.class.getName());
  private static final Set<String> BAD_REQUESTS =
      Set.of("INVALID_RESOURCE_URI", "INVALID_TEXT", "INVALID_TEMPLATE", "INVALID_FIXED_COLUMN", "TYPE_MISMATCH");

  @Override
  public @Nullable ModelAndView resolveException(
      HttpServletRequest request, HttpServletResponse response, @Nullable Object handler, Exception exception) {
    for (Throwable cause : Throwables.getCausalChain(exception)) {
      int status = statusOf(cause);
      if (status != 0 && !response.isCommitted()) {
        log(status >= 500 ? Level.ERROR : Level.WARNING, request.getRequestURI(), cause);
        try {
          response.sendError(status);
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
        return new ModelAndView();
      }
    }
    return null;
  }

  /** Only a programming error needs its stack trace. In an outage, those would flood the log. */
  private static void log(Level level, String path, Throwable cause) {
    boolean isBug = cause instanceof RemitException failure && failure.reason().equals("CLIENT_ERROR");
    LOG.log(level, "cannot authorize " + path + ": " + cause, isBug ? cause.getCause() : null);
  }

  private static int statusOf(Throwable cause) {
    if (cause instanceof RemitException failure) {
      return BAD_REQUESTS.contains(failure.reason()) ? HttpServletResponse.SC_BAD_REQUEST : HttpServletResponse.SC_SERVICE_UNAVAILABLE;
    }
    return cause instanceof DeniedException ? HttpServletResponse.SC_FORBIDDEN : 0;
  }
}
