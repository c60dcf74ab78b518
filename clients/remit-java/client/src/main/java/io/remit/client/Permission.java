package io.remit.client;

import access.v1.AccessServiceOuterClass.GetListFilterRequest;

/**
 * A permission of one resource type. {@code remit generate} writes a constant for each.
 *
 * @param <R> the type's rows
 */
public final class Permission<R> {
  final ResourceType<R> type;
  private final String name;

  Permission(ResourceType<R> type, String name) {
    this.type = type;
    this.name = name;
  }

  /** Returns its name in the policy. */
  public String name() {
    return name;
  }

  /** Returns the check for a row, as it is now. */
  public Check on(R row) {
    return Check.ofRow(name, type, row, /* isUnsaved= */ false);
  }

  /** Returns the check for a row without an ID. The path's last column gets a random value, so no existing row's grants apply. */
  public Check onUnsaved(R row) {
    return Check.ofRow(name, type, row, /* isUnsaved= */ true);
  }

  /** Describes the list of the permitted rows on or below a path, usually a tenant. "/" covers all tenants. */
  public Listing<R> below(String path) {
    return new Listing<>(this, GetListFilterRequest.newBuilder().setBelow(Names.requirePath(path, true)).build(), type.requestValues);
  }

  @Override
  public String toString() {
    return name;
  }
}
