package io.remit.spring;

import io.remit.client.Subject;
import org.jspecify.annotations.Nullable;
import org.springframework.security.core.Authentication;

/** Says whose access is checked. Define a bean to add groups or an actor, or to check anonymous users as {@link Subject#EVERYONE}. */
@FunctionalInterface
public interface SubjectResolver {
  /** Returns the subject of an authentication, which can be anonymous, or null if the user must sign in. */
  @Nullable Subject resolve(Authentication authentication);
}
