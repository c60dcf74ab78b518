// One tenant's view of the history.
import { type Answer, field, isObjects, isString, isTime, timeOf } from './answer.js';
import { type EventChange, parseChange } from './events.js';
import type { CallOptions } from './options.js';
import { cursorOf } from './pages.js';
import type { Session } from './session.js';
import { filterText, withQuery } from './url.js';
import { now, poll } from './watch.js';

const path = 'history-service/v1/tenant-events';

/** What one write changed in one tenant. It is safe to show to that tenant's admins. */
export interface TenantEvent {
  /** Unique, and the same in every list and watch. */
  id: string;
  /** Empty for the restore of a backup, which applies to all tenants. */
  tenant: string;
  time: Date;
  onBehalfOf: string;
  /** A path outside the tenant is empty. */
  changes: EventChange[];
  /** The number of changes beyond `maxChanges`. */
  omittedChanges: number;
  /** The whole event as the REST API returns it, for storing or forwarding. */
  details: Readonly<Record<string, unknown>>;
}

/** No filter hides the restore of a backup. */
export interface TenantFilters {
  /** Selects this principal's grants, memberships and stops, and for a group also its members. */
  principal?: string | undefined;
  /** Selects the changes on or below this resource. */
  resource?: string | undefined;
  /** Selects changes to and grants of this role. */
  role?: string | undefined;
  /** Selects the changes that name this permission. */
  permission?: string | undefined;
  /** Selects the changes made on behalf of this person. */
  onBehalfOf?: string | undefined;
  /** Selects privilege escalations. */
  escalations?: boolean | undefined;
}

export interface TenantHistoryOptions extends TenantFilters, CallOptions {
  since?: Date | undefined;
  /** Exclusive. */
  until?: Date | undefined;
  /** How many events, up to 100. Defaults to 50. */
  limit?: number | undefined;
  /** How many changes of each event. Defaults to all. */
  maxChanges?: number | undefined;
  /** The `nextCursor` of the previous page. */
  cursor?: string | undefined;
}

export interface TenantHistoryPage {
  /** Newest first. */
  events: TenantEvent[];
  /** Empty on the last page. An earlier one can have fewer events than the limit, or none. */
  nextCursor: string;
  /** Events before this time are no longer retained. Undefined if all are. */
  begins: Date | undefined;
  /** Watch after the position of the first page to receive all later events. */
  position: string;
}

export type TenantWatchOptions = TenantFilters &
  ({ tenant: string; pattern?: undefined } | { pattern: string; tenant?: undefined }) & {
    /** The position or revision token to start after. Defaults to now. After a gap, the watch fails with `HISTORY_NOT_KEPT`. */
    after?: string | undefined;
    /** Without `after`, starts at the oldest retained event. */
    fromOldest?: boolean | undefined;
    /** Stops the watch, which then throws the signal's reason. Leaving the loop also stops it. */
    signal?: AbortSignal | undefined;
  };

export interface TenantBatch {
  /** Oldest first. Empty if only the position has advanced. */
  events: TenantEvent[];
  /** Pass it as `after` to resume after all of these events. */
  position: string;
}

export async function tenantHistory(
  session: Session,
  tenant: string,
  options: TenantHistoryOptions,
): Promise<TenantHistoryPage> {
  const query = {
    ...filterFields(session, options),
    tenant,
    since: options.since?.toISOString(),
    until: options.until?.toISOString(),
    limit: options.limit ?? 50,
    max_changes: options.maxChanges,
    cursor: options.cursor || undefined,
  };
  const answer = await session.send({ path: withQuery(path, query) }, session.begin(options));
  return { ...parseBatch(answer), nextCursor: cursorOf(answer), begins: timeOf(answer, 'begins') };
}

export async function watchTenantHistory(
  session: Session,
  options: TenantWatchOptions,
): Promise<AsyncIterable<TenantBatch>> {
  const { tenant, pattern, fromOldest, signal } = options;
  const query = { ...filterFields(session, options), tenant, tenant_pattern: pattern, from_oldest: fromOldest };
  // Retrying a poll without a position would skip the events in between.
  let after = options.after || (fromOldest ? '' : await now(session, signal));
  return {
    async *[Symbol.asyncIterator]() {
      for (;;) {
        const batch = parseBatch(await poll(session, `${path}/next`, { ...query, after }, signal));
        if (batch.position === after) continue;
        after = batch.position;
        yield batch;
      }
    },
  };
}

function filterFields(session: Session, filters: TenantFilters): Record<string, unknown> {
  return {
    project_name: session.project,
    principal_id: filterText(filters.principal, 'principal'),
    resource_uri: filterText(filters.resource, 'resource'),
    role: filterText(filters.role, 'role'),
    permission: filterText(filters.permission, 'permission'),
    on_behalf_of: filterText(filters.onBehalfOf, 'onBehalfOf'),
    escalations: filters.escalations,
  };
}

const isNumber = (value: unknown): value is number => typeof value === 'number';
const isPosition = (value: unknown): value is string => isString(value) && value !== '';

function parseBatch(answer: Answer): TenantBatch {
  const events = field(answer, 'events', isObjects).map((event) => ({
    id: field(event, 'id', isString),
    tenant: field(event, 'tenant', isString),
    time: new Date(field(event, 'time', isTime)),
    onBehalfOf: field(event, 'on_behalf_of', isString),
    changes: field(event, 'changes', isObjects).map(parseChange),
    omittedChanges: field(event, 'omitted_changes', isNumber),
    details: event,
  }));
  return { events, position: field(answer, 'position', isPosition) };
}
