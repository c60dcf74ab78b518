package io.remit.client;

import java.util.Objects;
import org.jspecify.annotations.Nullable;
import permio.permissions.v1.Permissions.Link;

/**
 * Restricts what a stored link passes on. It is immutable. The limits are part of a link's identity, so two resources can have several
 * links.
 *
 * <p>A null or blank name fails with {@code INVALID_LINK}, so that a missing value never creates a link without limits.
 */
public final class LinkLimits {
  /** No limits. */
  public static final LinkLimits NONE = new LinkLimits(null, null);

  final @Nullable String pass;
  final @Nullable String role;

  private LinkLimits(@Nullable String pass, @Nullable String role) {
    this.pass = pass;
    this.role = role;
  }

  /** Limits a link to the principals who have a permission, the pass, on the link's resource: by path, and without conditions. */
  public static LinkLimits holdersOf(String permission) {
    return new LinkLimits(requireName(permission, "permission"), null);
  }

  /** Makes a link pass on only the unconditional permissions of a role. */
  public static LinkLimits upTo(String role) {
    return NONE.andUpTo(role);
  }

  /** Returns the limits of a link in a response. Its expiry is not one of them. */
  public static LinkLimits of(Link link) {
    LinkLimits limits = link.hasHoldersOf() ? holdersOf(link.getHoldersOf()) : NONE;
    return link.hasUpTo() ? limits.andUpTo(link.getUpTo()) : limits;
  }

  /** Returns a copy that has the limit of {@link #upTo}. */
  public LinkLimits andUpTo(String role) {
    return new LinkLimits(pass, requireName(role, "role"));
  }

  private static String requireName(@Nullable String name, String kind) {
    if (name == null || name.isBlank()) {
      throw RemitException.invalid("INVALID_LINK", "the " + kind + " of the link's limit is empty: pass one, or use LinkLimits.NONE");
    }
    return name;
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof LinkLimits limits && Objects.equals(pass, limits.pass) && Objects.equals(role, limits.role);
  }

  @Override
  public int hashCode() {
    return Objects.hash(pass, role);
  }

  @Override
  public String toString() {
    return "LinkLimits[holdersOf=" + pass + ", upTo=" + role + "]";
  }
}
