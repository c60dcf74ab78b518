package io.remit.spring;

import io.grpc.Status.Code;
import io.remit.client.Check;
import io.remit.client.RemitException;
import io.remit.client.Resource;
import io.remit.client.Row;
import java.io.Serializable;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.security.access.PermissionEvaluator;
import org.springframework.security.authentication.AuthenticationCredentialsNotFoundException;
import org.springframework.security.core.Authentication;
import org.springframework.util.ClassUtils;

/**
 * Decides {@code hasPermission(target, 'issue.edit')} with the request's authorizer. The target is a {@link Row}, a {@link Resource} or an
 * {@code Optional} of those. Null is denied.
 */
public final class RemitPermissionEvaluator implements PermissionEvaluator {
  private final Authorizers authorizers;
  private final @Nullable PermissionEvaluator previous;

  /**
   * Creates an evaluator.
   *
   * @param previous your earlier evaluator, if any. It provides the {@linkplain Check#expecting expected decision}, and decides alone about
   *     other targets.
   */
  public RemitPermissionEvaluator(Authorizers authorizers, @Nullable PermissionEvaluator previous) {
    this.authorizers = authorizers;
    this.previous = previous;
  }

  @Override
  public boolean hasPermission(Authentication authentication, @Nullable Object target, Object permission) {
    Object object = target instanceof Optional<?> optional ? optional.orElse(null) : target;
    Check check = null;
    if (object instanceof Row row) {
      check = Check.of(permission.toString(), row);
    } else if (object instanceof Resource resource) {
      check = Check.of(permission.toString(), resource);
    }
    if (previous != null) {
      boolean expected = previous.hasPermission(authentication, target, permission);
      return check == null ? expected : decide(authentication, check.expecting(expected));
    }
    if (check == null && object != null) {
      throw unsupported("a " + ClassUtils.getUserClass(object).getName());
    }
    return check != null && decide(authentication, check);
  }

  @Override
  public boolean hasPermission(Authentication authentication, Serializable id, String type, Object permission) {
    if (previous == null) {
      throw unsupported("an ID, which lacks the row's parents and values");
    }
    return previous.hasPermission(authentication, id, type, permission);
  }

  private boolean decide(Authentication authentication, Check check) {
    try {
      return authorizers.of(authentication).check(check);
    } catch (AuthenticationCredentialsNotFoundException anonymous) { // another part of the expression may still allow
      return false;
    }
  }

  private static RemitException unsupported(String target) {
    return new RemitException(Code.INVALID_ARGUMENT, "INVALID_ROW",
        "hasPermission got " + target + ": pass a Resource, or an entity that implements an interface from remit generate");
  }
}
