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
 * Decides {@code hasPermission(target, 'issue.edit')} with the request's authorizer. The target is an object with a {@link RowBinding}, a
 * {@link Row}, a {@link Resource} or an {@code Optional} of those. In {@code hasPermission(id, 'issue', 'issue.edit')}, the second argument
 * names a bound type or its entity. Null is denied.
 */
public final class RemitPermissionEvaluator implements PermissionEvaluator {
  private final Authorizers authorizers;
  private final Bindings bindings;
  private final @Nullable PermissionEvaluator previous;

  /**
   * Creates an evaluator.
   *
   * @param previous your earlier evaluator, if any. It provides the {@linkplain Check#expecting expected decision}, and decides alone about
   *     other targets.
   */
  public RemitPermissionEvaluator(Authorizers authorizers, @Nullable PermissionEvaluator previous) {
    this(authorizers, authorizers.bindings, previous);
  }

  RemitPermissionEvaluator(Authorizers authorizers, Bindings bindings, @Nullable PermissionEvaluator previous) {
    this.authorizers = authorizers;
    this.bindings = bindings;
    this.previous = previous;
  }

  @Override
  public boolean hasPermission(Authentication authentication, @Nullable Object target, Object permission) {
    Object object = target instanceof Optional<?> optional ? optional.orElse(null) : target;
    Check check = object == null ? null : checkOf(object, permission.toString());
    if (previous != null) {
      boolean expected = previous.hasPermission(authentication, target, permission);
      return check == null ? expected : decide(authentication, check.expecting(expected));
    }
    if (check == null && object != null) {
      throw unsupported("a " + ClassUtils.getUserClass(object).getName() + ": declare an EntityBinding bean for it, or pass a Resource");
    }
    return check != null && decide(authentication, check);
  }

  @Override
  public boolean hasPermission(Authentication authentication, @Nullable Serializable id, String type, Object permission) {
    RowBinding<?, ?> binding = bindings.forId(type, permission.toString());
    Check check = binding == null || id == null ? null : binding.checkById(permission.toString(), id);
    if (previous != null) {
      @SuppressWarnings("NullAway") // Spring passes null despite its annotations
      boolean expected = previous.hasPermission(authentication, id, type, permission);
      return check == null ? expected : decide(authentication, check.expecting(expected));
    }
    if (binding == null) {
      throw unsupported("an ID of the type " + type + ": declare an EntityBinding bean for that type");
    }
    return check != null && decide(authentication, check);
  }

  boolean hasPrevious() {
    return previous != null;
  }

  private @Nullable Check checkOf(Object target, String permission) {
    if (target instanceof Resource resource) {
      return Check.of(permission, resource);
    }
    RowBinding<?, ?> binding = bindings.forRow(target, permission);
    if (binding != null) {
      return binding.check(permission, target);
    }
    return target instanceof Row row ? Check.of(permission, row) : null;
  }

  private boolean decide(Authentication authentication, Check check) {
    try {
      return authorizers.of(authentication).check(check);
    } catch (AuthenticationCredentialsNotFoundException anonymous) { // another part of the expression may still allow
      return false;
    }
  }

  private static RemitException unsupported(String problem) {
    return new RemitException(Code.INVALID_ARGUMENT, "INVALID_ROW", "hasPermission got " + problem);
  }
}
