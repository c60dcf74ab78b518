package io.remit.spring;

import io.grpc.Status.Code;
import io.remit.client.RemitException;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.util.function.SingletonSupplier;

/** Chooses among the application's bindings for {@code hasPermission}. */
final class Bindings {
  private final Supplier<List<RowBinding<?, ?>>> all;

  Bindings(ObjectProvider<RowBinding<?, ?>> beans) {
    this.all = SingletonSupplier.of(() -> beans.stream().toList())::obtain;
  }

  List<RowBinding<?, ?>> matching(Predicate<RowBinding<?, ?>> condition) {
    return all.get().stream().filter(condition).toList();
  }

  /** Returns those with a resource type's name, or with a class's simple or qualified one. */
  List<RowBinding<?, ?>> named(String name) {
    return matching(binding -> binding.type().name().equals(name)
        || binding.rowClass().getSimpleName().equals(name)
        || binding.rowClass().getName().equals(name));
  }

  /** Prefers a subclass's binding to its superclass's. */
  @Nullable RowBinding<?, ?> forRow(Object row, String permission) {
    List<RowBinding<?, ?>> candidates = withPermission(matching(binding -> binding.matches(row)), permission);
    var nearest = candidates.stream().filter(one -> candidates.stream().noneMatch(other -> isBelow(other, one))).toList();
    return only(nearest, permission, "make the check through one of them");
  }

  /** An ID needs a stored row, and does not say which subclass that has. */
  @Nullable RowBinding<?, ?> forId(String name, String permission) {
    List<RowBinding<?, ?>> named = named(name);
    List<RowBinding<?, ?>> stored = named.stream().filter(binding -> binding.getClass() != RowBinding.class).toList();
    return only(withPermission(stored.isEmpty() ? named : stored, permission), permission, "name the entity instead of the type " + name);
  }

  /** If none has the permission, returns one, whose check then names those that it has. */
  private static List<RowBinding<?, ?>> withPermission(List<RowBinding<?, ?>> candidates, String permission) {
    List<RowBinding<?, ?>> found = candidates.stream().filter(binding -> binding.has(permission)).toList();
    return found.isEmpty() ? candidates.stream().limit(1).toList() : found;
  }

  private static boolean isBelow(RowBinding<?, ?> lower, RowBinding<?, ?> upper) {
    return lower.rowClass() != upper.rowClass() && upper.rowClass().isAssignableFrom(lower.rowClass());
  }

  private static @Nullable RowBinding<?, ?> only(List<RowBinding<?, ?>> found, String permission, String advice) {
    if (found.size() > 1) {
      throw new RemitException(Code.INVALID_ARGUMENT, "INVALID_ROW", "several bindings have " + permission + ", " + found + ": " + advice);
    }
    return found.isEmpty() ? null : found.get(0);
  }
}
