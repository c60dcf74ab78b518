import type { Parents } from './links.js';
import type { Principal, Values } from './subject.js';

export interface CallOptions {
  /** Aborts the call, which then throws the signal's reason. An aborted write may still be applied. */
  signal?: AbortSignal | undefined;
  /** The timeout of the call, including retries. Defaults to the client's timeout. */
  timeoutMs?: number | undefined;
}

export interface ReadOptions extends CallOptions {
  /** A revision token. The data read is at least as fresh. Not needed for the client's own writes. */
  token?: string | undefined;
  /** Makes the read fully consistent, so that it reflects every previously acknowledged write by any client. */
  consistent?: boolean | undefined;
  /**
   * The name of the mapping whose freshness query you have just run, or `.` if it has none. The read then does not fail
   * with `MAPPING_STALE` for that mapping. See `Authorizer.freshMapping`.
   */
  freshMapping?: string | undefined;
}

export interface QuestionOptions extends ReadOptions {
  /** The values against which role conditions are evaluated. */
  values?: Values | undefined;
  /**
   * Parents for this request, in addition to the stored ones. `where` takes only links. Take them from your database
   * row, never from the URL: a user who can choose the parent can access any resource.
   */
  parents?: Parents | undefined;
}

export interface ExpectedOption {
  /**
   * The decision of your previous system. `remit mismatches` shows the differences. The result is remit's, unless the
   * client has the option `shadow`. An explicit undefined is a denial.
   */
  expected?: boolean | undefined;
}

export interface FilterOptions<T> extends Omit<QuestionOptions, 'parents'> {
  /** The parents of all items, or a function that returns those of one. */
  parents?: Parents | ((item: T) => Parents) | undefined;
}

export interface WhereOptions extends QuestionOptions {
  /** Limits the list to this resource and its descendants. */
  below?: string | undefined;
}

export interface ListFilterOptions extends ReadOptions {
  /** The condition values that are the same for all rows. */
  values?: Values | undefined;
  /** Selects only rows on or below this resource, such as a tenant. */
  below?: string | undefined;
  /** Selects only rows with these values in columns of the templates, such as `{ folderId: 3 }`. */
  fixed?: Readonly<Record<string, string | number | bigint | boolean>> | undefined;
  /** Makes `listFilter` fail quickly with `FILTER_TOO_LARGE` if the filter would have more values. */
  maxValues?: number | undefined;
}

export interface WriteOptions extends CallOptions {
  /** The reason for the change, recorded in the history. */
  reason?: string | undefined;
  /** The person on whose behalf the change is made, recorded in the history. */
  onBehalfOf?: string | undefined;
  /**
   * An idempotency key (a UUID). A write is applied once, however often it is sent with the same key. Defaults to a
   * random UUID.
   */
  requestId?: string | undefined;
  /** Waits until no node can serve data from before the write. It does not wait for client caches. */
  everywhere?: boolean | undefined;
}

export interface RemoveResourceOptions extends WriteOptions {
  /** Also lifts the stops on and below the resource. By default they stay, and apply if the path is used again. */
  removeStops?: boolean | undefined;
}

export interface WhoOptions extends QuestionOptions {
  /** Lists the members of each group instead of the group. */
  expandGroups?: boolean | undefined;
  /** Also lists principals whose access depends on conditions. The roles in their sources carry them. */
  includeConditional?: boolean | undefined;
  /** Lists only access that this actor also has. */
  actor?: string | undefined;
  /** Lists only principals whose ID starts with this, such as `user:`, and grants to everyone. */
  principalPrefix?: string | undefined;
  /** Accepts holders with `exceptions`, which you must apply. Otherwise they fail with `STOPPED_RESOURCES`. */
  acceptStops?: boolean | undefined;
  /** Accepts a list with `partialGroups`. Otherwise it fails with `LIST_INCOMPLETE`. */
  acceptIncomplete?: boolean | undefined;
}

export interface ResourceStopsOptions extends ReadOptions {
  /** Lists only the stops of this principal, or only those of `everyone`. */
  principal?: Principal | undefined;
  /** Lists only the stops that are limited to permissions that include this one. */
  permission?: string | undefined;
  /** Also lists the stops above the resource, which apply to it too. */
  includeAbove?: boolean | undefined;
}

export interface PrincipalGrantsOptions extends ReadOptions {
  /** Lists only grants on or below this resource, including wildcard grants that match there. */
  below?: string | undefined;
}

export interface ResourceGrantsOptions extends ReadOptions {
  /** Also lists the grants that apply through ancestors, wildcards and links. */
  inherited?: boolean | undefined;
  /** With `inherited`, parents for this request in addition to the stored ones. */
  parents?: Parents | undefined;
}

export interface RolesOptions extends ReadOptions {
  /** Lists the roles whose scope is on or below this resource, instead of the unscoped ones. */
  scope?: string | undefined;
  /** Lists only names that contain this string, ignoring case. */
  search?: string | undefined;
}

export interface GroupsOptions extends ReadOptions {
  /** Lists the groups whose scope is on or below this resource. */
  scope?: string | undefined;
  /** Lists the groups of which this principal is a direct member. */
  member?: string | undefined;
}

export interface MembersOptions extends ReadOptions {
  /** Also lists the members of nested groups. */
  recursive?: boolean | undefined;
}
