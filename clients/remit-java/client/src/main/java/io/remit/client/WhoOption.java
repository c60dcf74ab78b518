package io.remit.client;

/** An option of {@link Remit#who}. */
public enum WhoOption {
  /** Lists the members of a group instead of the group. */
  EXPAND_GROUPS,
  /** Also lists access that depends on conditions. */
  INCLUDE_CONDITIONAL,
  /** Lists a group or everyone although some members are stopped, instead of failing. You must then apply each holder's exceptions. */
  ACCEPT_STOPS,
  /** Returns a list with partial groups, through which others may have access, instead of failing. */
  ACCEPT_INCOMPLETE
}
