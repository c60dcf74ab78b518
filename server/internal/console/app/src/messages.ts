// The messages of the API, as far as the console reads them. docs/reference/api.md describes them.

/** End is when something ends by itself. It is missing, or null, if it does not. */
export interface End {
  until?: string | null;
}

export interface Named extends End {
  id: string;
  name: string;
  /** Of a role or permission in a source: what the values of a question have to be, also for its requirements. */
  conditions?: string[];
}

export interface Event {
  token: string;
  revision: string;
  time: string;
  changes: Change[];
  call: string;
  key_id: string;
  key_name: string;
  address: string;
  reason: string;
  on_behalf_of: string;
  /** What all events have in common that belong together. */
  operation: string;
  /** The principal of who was signed in. Then key_name says how people know this person. */
  person?: string;
  /** The revisions that it undoes, if it is an undo. */
  undoes?: string[];
  /** How many more changes it has than the request asked for. */
  omitted_changes?: number;
  /** Whether a mapping's relay made the changes. */
  mapped?: boolean | null;
}

/** A Cause is a request that changes many records at once. Its names are empty if the caller may not see them. */
export interface Cause {
  type:
    | 'RESOURCE_MOVED'
    | 'RESOURCE_REMOVED'
    | 'PRINCIPAL_RENAMED'
    | 'PRINCIPAL_REMOVED'
    | 'PRINCIPAL_REMOVED_FROM_RESOURCE';
  from: string;
  to: string;
}

export interface Change {
  action:
    | 'CREATED'
    | 'UPDATED'
    | 'DELETED'
    | 'INVALIDATED'
    | 'GRANTED'
    | 'REVOKED'
    | 'RESTORED'
    | 'CLOSED'
    | 'OPENED'
    | 'STOPPED'
    | 'STARTED'
    | 'LINKED'
    | 'UNLINKED'
    | 'JOINED'
    | 'LEFT'
    | 'PROMOTED'
    | 'DEMOTED'
    | 'TRANSFERRED'
    | 'DOWNLOADED'
    | 'RECOVERED';
  type:
    | 'CLUSTER'
    | 'ORGANISATION'
    | 'PROJECT'
    | 'PERMISSION'
    | 'ROLE'
    | 'API_KEY'
    | 'GRANT'
    | 'BACKUP'
    | 'GROUP'
    | 'MEMBERSHIP'
    | 'REVIEW'
    | 'RESOURCE'
    | 'PRINCIPAL'
    | 'PROVIDER'
    | 'PROVIDER_USER'
    | 'PROVIDER_GROUP'
    | 'PROVIDER_MEMBERSHIP'
    | 'LINK'
    | 'LIMITED_LINK'
    | 'DISPLAY_NAME'
    | 'RESOURCE_STOP'
    | 'RESOURCE_TYPES'
    | 'PRINCIPAL_NAME'
    | 'NODE';
  project_name: string;
  id: string;
  record: HistoryRecord | null;
  before: HistoryRecord | null;
  principal_id: string;
  resource_uri: string;
  permissions: Named[];
  roles: Named[];
  removed_permissions: Named[];
  removed_roles: Named[];
  escalation: boolean;
  /** Whether undoing a deletion brings back what was deleted. */
  comes_back: boolean;
  cause?: Cause | null;
}

export interface HistoryRecord extends End {
  conditions?: string[];
  name: string;
  description: string;
  review: Review | null;
  parent_uri?: string | null;
  holders_of?: Named | null;
  up_to?: Named | null;
  requirements?: { id: string; name: string; on: string }[];
  reserved?: boolean | null;
  tenant_grantable?: boolean | null;
  /** ResourceTypes as JSON, without its empty fields. */
  resource_types?: string | null;
  enforced?: boolean | null;
  backup?: boolean | null;
  /** The permission that this one was split from. */
  like?: Named | null;
}

export interface Review {
  report_sha256: string;
  kept: string;
  removed: string;
}

/** A Source is a grant with what it gives. */
export interface Source extends End {
  resource_uri: string;
  permissions: Named[];
  roles: Named[];
  granted: Event | null;
  groups: string[];
  included_roles: Named[];
  /** Whether somebody has it since everyone does. */
  everyone?: boolean;
  /** The chain from the resource to the grant, if that does not apply by its path. */
  links?: ResourceLink[];
  more_links?: boolean | null;
}

/** A ResourceLink makes a resource inherit from a parent. In a chain, a redacted one is empty. */
export interface ResourceLink extends End {
  resource_uri: string;
  parent_uri: string;
  /** The pass: the link works only for those who have this permission on its child. */
  holders_of?: string | null;
  /** The role whose permissions the link passes on at most. */
  up_to?: string | null;
}

export interface ResourceDescription {
  resource_uri: string;
  display_name: string;
  /** Only the parents of permanent links without limits. */
  parent_uris: string[];
  limited_links?: ResourceLink[];
  closed: boolean;
}

export interface NamedPrincipal {
  principal_id: string;
  display_name: string;
}

export interface ResourceTypes {
  types: ResourceType[];
  request_values: Record<string, string>;
}

/** A ResourceType has templates for its path, both ends of its parents, and its values. */
export interface ResourceType {
  name: string;
  path: string;
  parents: ResourceLink[];
  links: string[];
  values: Record<string, string>;
  permissions: string[];
  subpaths: boolean;
}

/** Omitted is what a resource's type declares and a request did not send. */
export interface Omitted {
  type: string;
  parents: ResourceLink[];
  values: string[];
  request_values: string[];
}

/** A TypeMismatch is the API's TypeError, whose name JavaScript has taken. */
export interface TypeMismatch {
  kind: 'WRONG_PATH' | 'WRONG_LINK' | 'WRONG_CONDITION' | 'WRONG_VALUE';
  message: string;
  resource_uri: string;
}

export interface StoredTypeError {
  error: TypeMismatch;
  record_type: Change['type'];
  name: string;
  everyone: boolean;
}

export interface TypeErrors {
  count: string;
  rejected: string;
  groups: { example: TypeMismatch; call: string; count: string; last_time: string }[];
  nodes_started: string;
  missing_nodes: string[];
}

/** A ChainEnd is a resource from which another inherits, and which has no further parents. */
export interface ChainEnd {
  resource_uri: string;
  type: string;
  links: ResourceLink[];
  closed: boolean;
}

export interface Holder {
  principal_id: string;
  resource_uri: string;
  /** Empty if all are redacted. */
  sources: Source[];
  more_sources: boolean;
  /** In a list of stored grants: whether the principal is stopped or deactivated. */
  stopped?: boolean;
  /** Where stops take the access away. Without a principal, that is from the holder as a whole. */
  exceptions?: { principal_id: string; resource_uri: string }[];
  more_exceptions?: boolean | null;
}

/** A ResourceStop suspends a principal, or everyone, on and below a resource. Without permissions, it stops all. */
export interface ResourceStop {
  mapped?: boolean | null;
  principal_id: string;
  resource_uri: string;
  permissions: string[];
}

/** An Alternative is conditions, or a permission that is checked on the path that matches a pattern or else on the same resource. */
export interface Alternative {
  permission: string;
  on: string;
  conditions?: string[];
}

/** With conditions or alternatives, the permission of a Requirement is all of it as text. */
export interface Requirement extends Alternative {
  any?: Alternative[];
}

export interface RequirementResult extends Alternative {
  alternatives?: RequirementResult[];
  required_by: string;
  /** Empty if no path matches the pattern. */
  resource_uri: string;
  met: boolean;
  /** Omitted, like the denial, if the caller cannot read the grants there. */
  sources: Source[];
  denial?: Denial | null;
}

export interface Explanation {
  allowed: boolean;
  sources: Source[];
  more_sources: boolean;
  /** The nearest closed resource on the one asked about, or above it. */
  closed_resource?: string;
  /** The same for who acts. Then all of the above is about the principal alone, but for allowed. */
  actor?: Explanation | null;
  /** Whether it omits grants on linked resources that the caller cannot read. */
  redacted?: boolean | null;
  /** Whether a mapping feeds the project. */
  has_mapping?: boolean | null;
  denial: Denial | null;
  /** The principal's if it is denied, and otherwise the actor's. */
  cause?: DenialCause | null;
  /** Direct and indirect ones. */
  requirements?: RequirementResult[];
  /** Set only for a denial that could depend on it. */
  omitted?: Omitted | null;
  type_error?: TypeMismatch | null;
}

export interface Denial {
  reason:
    | 'NO_SUCH_PERMISSION'
    | 'HOLDS_NOTHING'
    | 'HELD_ELSEWHERE'
    | 'NOT_HELD'
    | 'STOPPED'
    | 'CONDITION_NOT_MET'
    | 'REQUIREMENT_NOT_MET'
    | 'STOPPED_ON_RESOURCE'
    | 'LINK_LIMITED';
  similar_permissions: string[];
  similar_principals: string[];
  held_on: string[];
  held_conditionally?: boolean | null;
  unmet_requirement?: string | null;
  roles: Named[];
  revoked: Event | null;
  /** What would give it, if the closed resource was open. */
  closed_off?: Source | null;
  /** The same for a closed resource on or above a linked parent. */
  closed_parent?: { resource_uri: string; source: Source } | null;
  unmet_conditions?: { role: Named; resource_uri: string; condition: string; failure?: string | null }[];
  /** Missing if it is on a linked resource that the caller cannot read. */
  stop?: ResourceStop | null;
  /** A grant that would give it, but for a stop or a requirement. */
  blocked?: Source | null;
  /** The link whose limit blocks a grant. Each part is missing if the caller cannot read it. */
  blocking_link?: { link: ResourceLink; pass_missing: boolean; source?: Source | null } | null;
  chain_ends?: ChainEnd[];
  cause?: DenialCause | null;
}

export interface DenialCause {
  code: string;
  message: string;
  remedy: 'GRANT' | 'START' | 'CHANGE_ROW' | '';
  advice: string;
  facts: {
    principal_id: string;
    everyone: boolean;
    actor: boolean;
    permission: string;
    resource_uri: string;
    required_by: string;
    stop?: ResourceStop | null;
    event?: Event | null;
  };
}

/** A RoleDifference is a permission that one role gains or loses, or a number of roles without names. */
export interface RoleDifference {
  role: string;
  count: string;
  scoped: boolean;
  permission: string;
  gained: boolean;
  conditions: string[];
  other_conditions: string[];
}

/** An Effect says who would gain and who would lose access. */
export interface Effect {
  gaining: string;
  losing: string;
  /** Whether there may be more. */
  more: boolean;
  differences: Difference[];
  pagination: { next_cursor: string } | null;
  everyone_gains?: boolean;
  everyone_loses?: boolean;
  /** What changes on a moved resource, mostly through what it inherits. */
  moved_differences?: Difference[];
  /** Access that stays for now, with another expiry. */
  expiry_differences?: Difference[];
  /** Grants that take effect or go, where the principal does not meet a requirement by stored data. */
  unmet_differences?: Difference[];
  /** Whether others may be affected, through several groups that are sent with a check. */
  depends_on_groups?: boolean | null;
  depends_on_parents?: boolean | null;
  expiring_earlier?: string;
  expiring_later?: string;
  /** Whether the changes cannot take access away, or cannot give any. That holds even if there is more. */
  only_adds?: boolean | null;
  only_removes?: boolean | null;
  role_differences?: RoleDifference[];
  more_roles?: boolean | null;
  /** Whether the preview ran out of time, and so is incomplete. */
  timed_out?: boolean;
  /** Set if the history cannot keep enough to undo the changes. */
  too_large_to_undo?: { history_max_bytes?: string | null; incomplete: boolean; groups: string[] } | null;
  /** Whether it omits grants on linked resources that the caller cannot read. */
  redacted?: boolean | null;
}

/** A Difference is a permission that a principal would gain or lose on a resource and below it. */
export interface Difference {
  principal_id: string;
  permission: string;
  resource_uri: string;
  gained: boolean;
  project_name: string;
  conditions: string[];
  /** Those on which somebody had it before, or still has it. */
  other_conditions: string[];
  /** Of a moved resource: its path before. */
  previous_resource_uri?: string | null;
  /** Of a changed expiry. One of them is missing if there is no expiry. */
  until?: string | null;
  previous_until?: string | null;
  /** When a gained permission expires. */
  gained_until?: string | null;
  /** The required permission that the principal lacks. */
  unmet_requirement?: string | null;
  /** Whether it compares only the path that a moved resource leaves or takes, and is not counted. */
  path_only?: boolean | null;
}

export interface Conflict {
  revision: string;
  message: string;
  reason?: string;
}

export interface Undone {
  mapping_warning?: string | null;
  undone: Event[];
  conflicts: Conflict[];
  /** It is null if there is nothing to undo. */
  effect: Effect | null;
  token: string;
  /** Set while the node is still planning, or if parts or conflicts remain. */
  next_cursor: string;
  /** With a cursor: no later event has changes left to undo. */
  next_revision?: string;
  /** Other projects that the same events changed. */
  other_projects?: string[];
  warning?: string;
}

export interface GrantName {
  principal_id: string;
  resource_uri?: string;
  group?: string;
}

export interface GrantDescriptions {
  grants: { granted: Event | null; last_needed: string; mapped?: boolean | null }[];
  searched_since: string | null;
  watched_since: string;
  missing_nodes: string[];
}

export interface Found {
  principals: string[];
  groups: string[];
  roles: string[];
  permissions: string[];
  resource_uris: string[];
  more: boolean;
  /** Those of the names that people can take for the text. */
  look_alikes?: string[];
  /** The text without what nobody sees in it, if there is any. */
  plain?: string;
  /** The resources whose display name matches. */
  named_resources?: ResourceDescription[];
  /** The principals whose display name matches, and those in principals that have one. */
  named_principals?: NamedPrincipal[];
}

/** A definition that a deployment declares has that deployment's name. */
export interface Declared {
  deployment?: string | null;
}

export interface Permission extends Named, Declared {
  description: string;
  sensitive?: boolean;
  requirements?: Requirement[];
  reserved?: boolean | null;
}

/** A role or group that has a scope has it in its name too, as in reviewer@/ws/1. */
export interface Scoped {
  name: string;
  scope?: string | null;
}

export interface Role extends Named, Scoped, Declared {
  description: string;
  permissions: Permission[];
  included_roles?: { roles: string[]; permissions: string[]; conditional_permissions?: string[] } | null;
  tenant_grantable?: boolean | null;
}

/** A Group has an end in a list of those that somebody is in: that of the membership. */
export interface Group extends End, Scoped {
  description: string;
}

export interface ApiKey extends End {
  id: string;
  name: string;
  key: string;
  created_at: string;
  invalidated: boolean;
  operator: boolean;
  backup?: boolean | null;
  actor_id?: string;
  capabilities?: { state: KeyState; summary: string } | null;
}

export type KeyState = `KEY_STATE_${'VALID' | 'STOPPED' | 'UNVERIFIED' | 'EXPIRED' | 'INVALIDATED'}`;

/** An Ending is a part of a grant, a membership, a link or a key that ends by itself. */
export interface Ending {
  until: string;
  principal_id: string;
  resource_uri: string;
  permission: Named | null;
  role: Named | null;
  group: string;
  key_name: string;
  link?: ResourceLink | null;
}

export interface Identity {
  api_key: ApiKey;
  principal: string;
  organisation: { id: string; name: string };
  project_name: string;
  operator: boolean;
  assignments: AdminGrant[];
  /** Of the assignments. */
  pagination?: { next_cursor: string } | null;
  rights: string[];
  /** Who has signed in, if it is no key. Then api_key has only a name. */
  person?: Person | null;
}

export interface AdminGrant {
  resource_uri: string;
  permissions: string[];
  roles: string[];
}

export interface Person {
  provider: string;
  name: string;
  groups: string[];
  groups_unknown: boolean;
  until: string;
  group_assignments?: AdminGrant[];
  more_group_assignments?: boolean;
}

export interface Provider {
  name: string;
  issuer: string;
  audiences: string[];
  client_id: string;
  client_secret?: string | null;
  cli_client_id: string;
  cli_client_secret: string;
  scopes: string[];
  subject_claim: string;
  name_claim: string;
  groups_claim: string;
  required_claims: string[];
  scim_key_id: string;
  users_by_external_id: boolean;
  groups_by_external_id: boolean;
  has_client_secret: boolean;
  users: number;
  groups: number;
}

export interface SignInAt {
  name: string;
  organisation_id: string;
  console: boolean;
}

export interface TriedToken extends End {
  cause: string;
  principal_id: string;
  name: string;
  groups: string[];
  groups_unknown: boolean;
}

export interface Day {
  date: string;
  allowed: string;
  denied: string;
  grants: string;
  revokes: string;
  principals: string;
  assignments: string;
  p50_microseconds: string;
  p95_microseconds: string;
  p99_microseconds: string;
}

export interface Usage {
  days: Day[];
  principals: Counted[];
  permissions: Counted[];
  resources: Counted[];
  ranked_since: string;
  missing_nodes: string[];
}

export interface Counted {
  name: string;
  count: string;
}

export interface Member {
  id: string;
  name: string;
  leader: boolean;
  suffrage: string;
  disposable?: boolean | null;
  http_address: string;
  version: string;
  lag: string;
  healthy: boolean;
  problems: string[];
  notes?: string[];
  free_disk_bytes: string;
  log_bytes: string;
  memory_limit_bytes: string;
  state_bytes: string;
  reached: boolean;
}

export interface Amounts {
  grants: string;
  bytes: string;
  keys: string;
  projects: string;
}

export interface RateLimits {
  checks: number;
  management: number;
  bulk: number;
}

export interface TenantAccess {
  role: string;
  permission: string;
  group: string;
  resource_uri: string;
  resources: number;
  until?: string | null;
}

export interface TenantPerson {
  principal_id: string;
  display_name: string;
  access: TenantAccess[];
  groups: string[];
  stops: ResourceStop[];
  suspended: boolean;
  truncated: boolean;
  mapped: boolean;
}

export interface PeoplePage {
  people: TenantPerson[];
  pagination: { next_cursor: string };
  names_hidden: boolean;
  hidden_groups: string[];
  unresolved_groups: string[];
}

export interface Mapping {
  name: string;
  state: 'NOT_REPORTING' | 'FOLLOWING' | 'CATCHING_UP' | 'NEEDS_ATTENTION';
  report: MappingReport | null;
  reported_at: string | null;
  max_lag_seconds: number;
  stale: boolean;
}

/** A tenant's report has no relay, activity or problems. */
export interface MappingReport {
  relay: string;
  activity: string;
  problems: string[];
  pending: string;
  lag_seconds: number;
  bad: string;
  bad_rows: BadRow[];
  /** Whether it omits some of the tenants that have bad rows or lag. */
  incomplete: boolean;
  /** Whether a problem other than bad rows or lag affects all tenants. */
  blocked: boolean;
}

export interface BadRow {
  /** Empty for a record that could not be deleted. */
  table: string;
  /** A JSON array. */
  key: string;
  tenant: string;
  record: string;
  error: string;
  /** Whether a restriction is missing, so that those whom it could restrict get no new access. */
  holds: boolean;
}

/** A deployment of an earlier release has no version, author or time. */
export interface Deployment {
  name: string;
  version: { policy_digest: string; mapping_digest: string; unfinished: boolean } | null;
  author: string;
  on_behalf_of: string;
  deployed_at: string | null;
  permissions: number;
  roles: number;
  groups: number;
  types: number;
  mappings: string[];
}
