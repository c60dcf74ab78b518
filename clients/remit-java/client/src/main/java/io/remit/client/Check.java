package io.remit.client;

import static java.util.Objects.requireNonNull;

import io.remit.client.internal.RowReference;
import io.remit.client.internal.RowReference.States;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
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
  private final @Nullable CheckedRow row;

  Check(String permission, @Nullable Boolean expected, Supplier<Resource> bind) {
    this(permission, expected, bindNow(bind), null);
  }

  private Check(String permission, @Nullable Boolean expected, Supplier<Resource> resource, @Nullable CheckedRow row) {
    this.permission = requireNonNull(permission, "permission");
    this.expected = expected;
    this.resource = resource;
    this.row = row;
  }

  static <R> Check ofRow(String permission, ResourceType<R> type, R row, boolean isUnsaved) {
    var checked = new CheckedRow(type, row, isUnsaved, UnaryOperator.identity());
    if (row instanceof RowReference reference) {
      return new Check(permission, null, () -> checked.load(reference), checked);
    }
    return new Check(permission, null, bindNow(() -> isUnsaved ? type.unsaved(row) : type.resource(row)), checked);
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
    try {
      return ((ResourceType<Row>) row.remitType()).permission(permission).on(row);
    } catch (RuntimeException e) {
      return new Check(permission, null, () -> {
        throw e;
      });
    }
  }

  /** Returns a copy with a value for conditions, like {@link Resource#withValue}. */
  public Check withValue(String name, @Nullable Object value) {
    return adding(bound -> bound.withValue(name, value));
  }

  /** Returns a copy with another parent, like {@link Resource#withParent}. */
  public Check withParent(String parent) {
    return adding(bound -> bound.withParent(parent));
  }

  Check adding(UnaryOperator<Resource> addition) {
    Supplier<Resource> added = () -> addition.apply(resource());
    return new Check(permission, expected, isReference() ? added : bindNow(added), row == null ? null : row.adding(addition));
  }

  /**
   * Returns a copy with the decision of your previous system. Nodes record the differences for {@code remit mismatches}. The result is
   * remit's, unless the client is in {@linkplain RemitBuilder#shadow shadow mode}.
   */
  public Check expecting(boolean decision) {
    return new Check(permission, decision, resource, row);
  }

  /** Returns the decision of your previous system, if the check has one. */
  public Optional<Boolean> expected() {
    return Optional.ofNullable(expected);
  }

  /**
   * Is like {@link Remit#check}, but also returns why. The API key needs the admin role {@code viewer}. It does not wait for a relay, so
   * in a request, use {@link Authorizer#explain}.
   */
  public ExplainedDecision explain(Remit remit, Subject subject) {
    boolean allowed = remit.check(subject, this);
    if (remit.isInShadow(this)) {
      return ExplainedDecision.inShadowMode(allowed);
    }
    return ExplainedDecision.of(allowed, new RowChecks().statesOf(this), state -> remit.explain(subject, state));
  }

  Resource resource() {
    return resource.get();
  }

  Check withPermission(String other) {
    return new Check(other, expected, resource, row);
  }

  Check withoutExpected() {
    return new Check(permission, null, resource, row);
  }

  /** Returns the application's object or a binding's reference, unless the check is for a path or a resource. */
  @Nullable Object object() {
    return row == null ? null : row.row();
  }

  /** Reports whether its row has no columns until it is loaded. */
  boolean isReference() {
    return reference() != null;
  }

  @Nullable RowReference reference() {
    return object() instanceof RowReference reference ? reference : null;
  }

  /** Returns the checks that must all pass, given its row's states. None means a denial. */
  List<Check> inEach(States states) {
    if (row == null || !isReference()) {
      return List.of(this);
    }
    var distinct = new ArrayList<Resource>();
    for (Resource state : row.resources(states)) {
      if (distinct.stream().noneMatch(state::isSameAs)) {
        distinct.add(state);
      }
    }
    return distinct.stream().map(state -> new Check(permission, expected, () -> state)).toList();
  }
}
