package io.remit.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Makes a denial in a handler method or controller 404, so that it does not reveal that a resource exists. Your exception handlers see a
 * {@code ResponseStatusException} in its place. Anonymous users still get 401, or the sign-in page.
 */
@Documented
@Target({ElementType.METHOD, ElementType.TYPE})
@Retention(RetentionPolicy.RUNTIME)
public @interface HideDenials {
  /** Returns false to make an exception to the annotation of the controller, or to {@code remit.hide-denials}. */
  boolean value() default true;
}
