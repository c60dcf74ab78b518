export type {
  BlockingLink,
  CauseFacts,
  ChainEnd,
  Denial,
  DenialCause,
  Explanation,
  Granted,
  Holder,
  Holders,
  Omitted,
  RequirementResult,
  ResourceGrant,
  ResourceGrants,
  Source,
  StoredGrant,
  TypeMismatch,
  UnmetCondition,
} from './access.js';
export { AuthorizationError, type AuthorizationStatus } from './authorization.js';
export { Authorizer, type AuthorizerOptions } from './authorizer.js';
export type { Change, Grant, Precondition, Revocation } from './changes.js';
export { type PrincipalDescription, type Question, Remit } from './client.js';
export { type Database, noMapping, type NoMapping } from './database.js';
export type { Group, Member, Permission, Role } from './definitions.js';
export type { Difference, DryRunOptions, Effect, RoleDifference } from './effect.js';
export { type Code, RemitError } from './errors.js';
export type { EventChange, EventRecord, HistoryEvent } from './events.js';
export type { ExplainedDecision, StaffDetails } from './explained-decision.js';
export type { Fetch } from './fetch-transport.js';
export type {
  Link,
  LinkDeletion,
  LinkLimits,
  NewLink,
  Parents,
  PreviousLink,
  ResourceDescription,
  StoredLink,
} from './links.js';
export type { ColumnType, Comparison, Expression, FilterColumn, ListFilter, TableDescription } from './list-filter.js';
export { ResourceList } from './list.js';
export type {
  CallOptions,
  FilterOptions,
  GroupsOptions,
  ListFilterOptions,
  MembersOptions,
  PrincipalGrantsOptions,
  QuestionOptions,
  ReadOptions,
  RemoveResourceOptions,
  ResourceGrantsOptions,
  ResourceStopsOptions,
  RolesOptions,
  WhereOptions,
  WhoOptions,
  WriteOptions,
} from './options.js';
export type { ListPageOptions } from './page-query.js';
export type { SearchKey, SearchPageOptions, SearchResult } from './page-search.js';
export type { Listing } from './pages.js';
export type { PeopleOptions, PeoplePage, Person, PersonAccess } from './people.js';
export type { RequestOptions } from './raw.js';
export type { Requirement, RulesUpdate } from './requirements.js';
export {
  AccessDeniedError,
  type GeneratedType,
  resourceType,
  type ResourceType,
  type RowCheckOptions,
  type Unsaved,
} from './resource-type.js';
export { resource } from './resource.js';
export type { BoolColumn, DecimalColumn, IntColumn } from './row.js';
export { type ScopedGroup, scopedName, type ScopedRole } from './scopes.js';
export type { SearchFilter, SearchIndex } from './search-filter.js';
export type { CacheOptions, RemitOptions } from './settings.js';
export type { ResourceStart, ResourceStop, StopResult } from './stops.js';
export { everyone, type Everyone, type Principal, type Subject, type Values } from './subject.js';
export type { HttpMethod } from './transport.js';
export type {
  TenantBatch,
  TenantEvent,
  TenantFilters,
  TenantHistoryOptions,
  TenantHistoryPage,
  TenantWatchOptions,
} from './tenant-history.js';
export type { Watch, WatchOptions } from './watch.js';
