// What one request knows about the relay, and when it must wait.
import { warn } from '#platform';

import type { Answer } from './answer.js';
import { type Driver, notInReadCommitted } from './database.js';
import { invalid, RemitError } from './errors.js';
import { type FreshnessAnswer, parseFreshness } from './freshness-answer.js';
import { parentsField } from './links.js';
import type { TableDescription } from './list-filter.js';
import { valid } from './resource.js';
import type { Session } from './session.js';
import { type Subject, subjectFields } from './subject.js';
import { sleep, TimedOut, within } from './time.js';
import { isAtLeast, isSameEpoch, parseToken } from './token.js';

const firstPollMs = 5;
const maxPollMs = 50;
const queryTimeoutMs = 10_000;
/** Leaves time to connect, even if the request does not wait for the relay. */
const minPoolTimeoutMs = 1000;
/** Lets a healthy relay deliver before `maxStalenessMs` applies. */
const briefWaitMs = 250;
const staleWarningIntervalMs = 60_000;

// NULL where the function would abort the application's transaction. The options travel in the horizon, where
// the function of mapping format 1 ignores them. That one fails open unless every horizon has a snapshot.
const freshnessSql = (schema: string): string =>
  `SELECT CASE WHEN current_setting('transaction_isolation') = 'read committed' THEN
    row_to_json("${schema.replaceAll('"', '""')}".freshness($1::text, $2::text, $3::text,
      '{"snapshot":"' || pg_current_snapshot()::text || '",' || $4::text))::text END AS result`;

// Most applications have one schema. A driver would have to flatten a new string for each request.
let latestSql = { schema: '', text: freshnessSql('') };

function sqlFor(schema: string): string {
  if (latestSql.schema !== schema) latestSql = { schema, text: freshnessSql(schema) };
  return latestSql.text;
}

/** Which changes a request waits for. Each includes the ones before it. */
export const Coverage = {
  /** Enough to allow a check. */
  ownRevocations: 0,
  /** Also new access: for a denial or a list. */
  ownChanges: 1,
  /** Of all users: for `token` and `refresh`. */
  allChanges: 2,
} as const;
export type Coverage = (typeof Coverage)[keyof typeof Coverage];

/** The options with which a call shows that it is fresh. Only an accepted result of the query supplies a mapping. */
export interface ReadPoint {
  readonly token: string | undefined;
  readonly freshMapping: string | undefined;
}

const ignore = () => {};

export interface RelaySettings {
  readonly session: Session;
  /** Whether the authorizer belongs to an `Authorization`. */
  readonly isOwned: boolean;
  readonly subject: Subject;
  readonly schema: string;
  readonly waitMs: number;
  readonly allowStale: boolean;
  readonly maxStalenessMs: number;
  readonly allowStandby: boolean;
}

export class RelayState {
  isPending = false;
  stalenessMs = 0;
  readonly #settings: RelaySettings;
  /** The paths for which the request has finished waiting. */
  readonly #scopes = new Map<string, Coverage>();
  #token: string | undefined;
  #mapping: string | undefined;
  #horizon: Answer | undefined;
  #waitedMs = 0;
  #previous: Promise<unknown> = Promise.resolve();

  constructor(settings: RelaySettings) {
    this.#settings = settings;
  }

  /** Makes a call that sends a token, and rejects its result if remit has been restored since that token. */
  async readAt<T>(token: string | undefined, call: () => Promise<T>): Promise<T> {
    const result = await call();
    // After a restore, the client has replaced the token with a consistent read, and has kept the token of that.
    const [sent, own] = [parseToken(token ?? ''), this.#settings.session.token];
    if (sent && own && !isSameEpoch(sent, own) && !this.#settings.allowStale)
      throw behind('has not repaired remit since a restore');
    return result;
  }

  /** Waits for the tenants that it has not yet waited for. Concurrent calls share a query. */
  cover(db: Driver | undefined, paths: readonly string[], needed: Coverage): Promise<ReadPoint> {
    const { session, allowStandby } = this.#settings;
    const covered = this.#previous.then(async () => {
      if (!db && session.follow) throw mappingInFixture();
      if (!db) return { token: session.token?.text, freshMapping: undefined };
      if (session.follow) {
        this.#token ??= await session.follow(db, { allowStandby });
        return { token: this.#token, freshMapping: undefined };
      }
      for (const path of paths) {
        if (this.#covering(path, needed)) continue;
        await this.#extend(db, valid(path, 'pattern'), needed); // the function's error would abort the application's transaction
      }
      return { token: this.#token, freshMapping: this.#mapping };
    });
    this.#previous = covered.catch(ignore);
    return covered;
  }

  /** Returns the nearest scope on or above a path that has reached a coverage. */
  #covering(path: string, needed: Coverage): string | undefined {
    if (this.#scopes.size === 0) return undefined;
    for (let end = path.length; end > 0; end = path.lastIndexOf('/', end - 1)) {
      const scope = path.slice(0, end);
      if (this.#hasReached(scope, needed)) return scope;
    }
    return this.#hasReached('/', needed) ? '/' : undefined;
  }

  #hasReached(scope: string, needed: Coverage): boolean {
    const reached = this.#scopes.get(scope);
    return reached !== undefined && reached >= needed;
  }

  /** A query that is only for new access may fail, because the application's transaction may have ended. */
  async #extend(db: Driver, path: string, needed: Coverage): Promise<void> {
    try {
      await this.#wait(db, path, needed);
    } catch (error) {
      const earlier = this.#covering(path, Coverage.ownRevocations);
      const isUnknown = error instanceof RemitError && error.reason === 'FRESHNESS_UNKNOWN';
      if (!earlier || needed !== Coverage.ownChanges || !isUnknown) throw error;
      this.#scopes.set(earlier, needed);
    }
  }

  async #wait(db: Driver, path: string, needed: Coverage): Promise<void> {
    for (let pauseMs = firstPollMs; ; pauseMs = Math.min(2 * pauseMs, maxPollMs)) {
      const began = performance.now();
      const result = await this.#query(db, path, needed);
      const found = parseFreshness(result);
      this.#horizon = found.horizon;
      const remainingMs = this.#waitLimitMs(found, needed) - this.#waitedMs;
      if (remainingMs <= 0) {
        this.#conclude(found, needed);
        return;
      }
      await sleep(Math.min(pauseMs, remainingMs), {});
      this.#waitedMs += performance.now() - began;
    }
  }

  /** Returns the request's total wait after which a result is final. */
  #waitLimitMs(found: FreshnessAnswer, needed: Coverage): number {
    const { waitMs, allowStale } = this.#settings;
    if (this.#isWithinBound(found)) return Math.min(waitMs, briefWaitMs);
    if (found.revoking && !allowStale) return waitMs;
    // The rest is for revocations in other tenants.
    if (found.recent && (found.revoking || needed >= Coverage.ownChanges)) return waitMs / 2;
    return 0;
  }

  #isWithinBound(found: FreshnessAnswer): boolean {
    const { maxStalenessMs } = this.#settings;
    return maxStalenessMs > 0 && found.staleMs <= maxStalenessMs;
  }

  /** Accepts or rejects the final result for a scope. */
  #conclude(found: FreshnessAnswer, needed: Coverage): void {
    const { session, allowStale, maxStalenessMs } = this.#settings;
    if (this.#isWithinBound(found)) {
      this.stalenessMs = Math.max(this.stalenessMs, found.staleMs);
      warnOfStaleness(session, found);
    } else if (found.revoking && !allowStale) {
      const problem = `has not delivered a change that may revoke access in ${found.scope}`;
      throw behind(problem + exceededBound(found, maxStalenessMs));
    }
    // A pool can spread queries over standbys that lag by different amounts.
    const known = parseToken(this.#token ?? '');
    const offered = parseToken(found.token ?? '');
    if (!(known && offered && isAtLeast(known, offered))) this.#token = found.token;
    this.#mapping = found.mapping;
    const isDenialFinal = this.#waitedMs >= this.#waitLimitMs(found, Coverage.ownChanges);
    const widest = found.coversAllUsers ? Coverage.allChanges : Coverage.ownChanges;
    const reached = isDenialFinal && needed !== Coverage.allChanges ? widest : needed;
    if (!this.#hasReached(found.scope, reached)) this.#scopes.set(found.scope, reached);
    this.isPending ||= found.pending;
  }

  async #query(db: Driver, path: string, needed: Coverage): Promise<string> {
    const { schema, subject, allowStandby, maxStalenessMs, isOwned, waitMs } = this.#settings;
    const who = subjectFields(subject, undefined);
    const principal = (who.acting ?? who).principal_id ?? '*';
    const options = { own: needed !== Coverage.allChanges, standby: allowStandby, staleness: maxStalenessMs > 0 };
    // It completes the object that the query begins. The last duplicate key wins, so the first snapshot stays.
    const tail = JSON.stringify(this.#horizon ? { ...this.#horizon, ...options } : options).slice(1);
    const values = [path, principal, who.acting?.actor_id ?? '', tail];
    // The request may hold a connection of this pool. If all requests do, none is released until one of them gives up.
    const mayDeadlock = isOwned && db.queryReadCommitted !== undefined;
    const timeoutMs = mayDeadlock ? Math.max(waitMs, minPoolTimeoutMs) : queryTimeoutMs;
    try {
      return await within(timeoutMs, {}, () => readCommitted(db, sqlFor(schema), values));
    } catch (cause) {
      throw freshnessUnknown(cause, allowStandby);
    }
  }
}

export function freshnessUnknown(cause: unknown, allowStandby: boolean): RemitError {
  const advice = adviceFor(cause, allowStandby);
  const problem = `cannot ask the database whether the relay has caught up: ${String(cause)}`;
  const message = advice ? `${problem} (${advice})` : problem;
  return new RemitError('UNAVAILABLE', 'FRESHNESS_UNKNOWN', message, {}, { cause });
}

function mappingInFixture(): RemitError {
  return invalid(
    'INVALID_SETTING',
    'the fixture follows a mapping, but the authorizer has noMapping: pass your database',
  );
}

function adviceFor(cause: unknown, allowStandby: boolean): string | undefined {
  const queryError = String(cause);
  if (cause instanceof TimedOut) return 'the pool may be exhausted: in a transaction, check with authorizer.using(tx)';
  if (queryError.includes('does not exist')) return 'a test without a relay needs the mapping fixture';
  if (!queryError.includes('not a standby')) return undefined;
  if (allowStandby) return 'allowStandby needs a newer schema: run remit sync init --mapping FILE on the primary';
  return 'allowStandby accepts decisions that are only as fresh as the standby';
}

function ageOf({ staleMs }: FreshnessAnswer): string {
  return Number.isFinite(staleMs) ? `up to ${(staleMs / 1000).toFixed(1)} s` : 'unknown';
}

function exceededBound(found: FreshnessAnswer, maxStalenessMs: number): string {
  return maxStalenessMs > 0 ? ` (its age is ${ageOf(found)}, and maxStalenessMs is ${maxStalenessMs})` : '';
}

const nextStaleWarnings = new WeakMap<Session, number>();

/** Is rate-limited, because a relay that is down can affect every request. */
function warnOfStaleness(session: Session, found: FreshnessAnswer): void {
  const now = performance.now();
  if (now < (nextStaleWarnings.get(session) ?? 0)) return;
  nextStaleWarnings.set(session, now + staleWarningIntervalMs);
  warn(
    `the relay is ${ageOf(found)} behind in ${found.scope}: maxStalenessMs accepts decisions that may lack a revocation`,
  );
}

function behind(problem: string): RemitError {
  return new RemitError('UNAVAILABLE', 'RELAY_BEHIND', `the relay ${problem}: run remit sync status`);
}

/** Runs the freshness query again in a transaction of its own, if it returns NULL or a NULL scope to ask for that. */
async function readCommitted(db: Driver, sql: string, values: string[]): Promise<string> {
  const result = await db.query(sql, values);
  if (result && !result.includes('"scope":null')) return result;
  if (!db.queryReadCommitted) throw notInReadCommitted();
  return db.queryReadCommitted(sql, values);
}

const withoutKinds = (template: string) => template.replaceAll(/:\w+\}/g, '}').split('/');

/** Returns the part of a list's path that the parents of all its rows share. */
export function scopeOf(table: TableDescription, below: string): string {
  const parents = (parentsField(table.parents).parents ?? []).map((link) => withoutKinds(link.parent_uri));
  if (parents.length === 0) return below;
  const [own, scope] = [withoutKinds(table.resource), below.split('/')];
  const end = scope.findIndex((_, i) => parents.some((parent) => i >= parent.length || parent[i] !== own[i]));
  return end < 0 ? below : scope.slice(0, end).join('/') || '/';
}
