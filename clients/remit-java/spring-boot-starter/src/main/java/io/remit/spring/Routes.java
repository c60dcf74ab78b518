package io.remit.spring;

import java.lang.annotation.Annotation;
import org.jspecify.annotations.Nullable;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.web.method.HandlerMethod;

/** Reads the options of a route. */
final class Routes {
  private Routes() {}

  /** Returns the annotation of a handler's method, or else that of its controller. */
  static <A extends Annotation> @Nullable A annotation(@Nullable Object handler, Class<A> type) {
    if (!(handler instanceof HandlerMethod method)) {
      return null;
    }
    A own = method.getMethodAnnotation(type);
    return own != null ? own : AnnotatedElementUtils.findMergedAnnotation(method.getBeanType(), type);
  }
}
