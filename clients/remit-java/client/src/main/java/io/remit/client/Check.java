package io.remit.client;

import static java.util.Objects.requireNonNull;

import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A permission on a resource. It is immutable. Get one for a row from {@link Permission#on}.
 *
 * <p>An invalid row or value fails when the check is made, so that shadow mode covers that error too.
 */
public final class Check {
  final String permission;
  final @Nullable Boolean expected;
  private final Supplier<Resource> resource;

  Check(String permission, @Nullable Boolean expected, Supplier<Resource> bind) {
    this.permission = requireNonNull(permission, "permission");
    this.expected = expected;
    this.resource = bindNow(bind);
  }

  /** The row can change before the check is made. */
  private static Supplier<Resource> bindNow(Supplier<Resource> bind) {
    try {
      Resource bound = bind.get();
      return () -> bound;
    } catch (RuntimeException e) {
      return () -> {
        throw e;
      };
    }
  }

  /** Returns the check for a path. If that contains user input, build it with {@link Names#path}. */
  public static Check of(String permission, String path) {
    return new Check(permission, null, () -> Resource.of(path));
  }

  /** Returns the check for a resource, with its parents and values. */
  public static Check of(String permission, Resource resource) {
    return new Check(permission, null, () -> resource);
  }

  /** Returns the check for a row whose permission is known only at run time. It fails unless the row's type has that permission. */
  @SuppressWarnings("unchecked")
  public static Check of(String permission, Row row) {
    return new Check(permission, null, () -> ((ResourceType<Row>) row.remitType()).permission(permission).on(row).resource());
  }

  /** Returns a copy with a value for conditions, like {@link Resource#withValue}. */
  public Check withValue(String name, @Nullable Object value) {
    return new Check(permission, expected, () -> resource().withValue(name, value));
  }

  /** Returns a copy with another parent, like {@link Resource#withParent}. */
  public Check withParent(String parent) {
    return new Check(permission, expected, () -> resource().withParent(parent));
  }

  /**
   * Returns a copy with the decision of your previous system. Nodes record the differences for {@code remit mismatches}. The result is
   * remit's, unless the client is in {@linkplain RemitBuilder#shadow shadow mode}.
   */
  public Check expecting(boolean decision) {
    return new Check(permission, decision, resource);
  }

  /** Returns the decision of your previous system, if the check has one. */
  public Optional<Boolean> expected() {
    return Optional.ofNullable(expected);
  }

  Resource resource() {
    return resource.get();
  }
}
