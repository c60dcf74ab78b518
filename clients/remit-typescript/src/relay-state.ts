// What one request knows about the relay, and when it must wait.
import { isObject, isString } from './answer.js';
import { invalid, RemitError } from './errors.js';
import { parseFreshness } from './freshness-answer.js';
import { parentsField } from './links.js';
import type { TableDescription } from './list-filter.js';
import type { Queryable } from './outbox.js';
import { valid } from './resource.js';
import type { Session } from './session.js';
import { type Subject, subjectFields } from './subject.js';
import { sleep, within } from './time.js';
import { isSameEpoch, parseToken } from './token.js';

const firstPollMs = 5;
const maxPollMs = 50;
const queryTimeoutMs = 10_000;

const ignore = () => {};

export interface RelaySettings {
  readonly session: Session;
  readonly db: Queryable;
  readonly subject: Subject;
  readonly schema: string;
  readonly waitMs: number;
  readonly allowStale: boolean;
}

export class RelayState {
  isPending = false;
  readonly #settings: RelaySettings;
  /** The paths for which the token is fresh. */
  readonly #scopes: string[] = [];
  #token: string | undefined;
  #horizon = '';
  #waitedMs = 0;
  #previous: Promise<unknown> = Promise.resolve();

  constructor(settings: RelaySettings) {
    this.#settings = settings;
  }

  /** Calls remit with a token that is fresh for some paths. */
  async read<T>(paths: readonly string[], call: (token: string | undefined) => Promise<T>): Promise<T> {
    const token = await this.cover(paths);
    const result = await call(token);
    // After a restore, the client has replaced the token with a consistent read, and has kept the token of that.
    const [sent, own] = [parseToken(token ?? ''), this.#settings.session.token];
    if (sent && own && !isSameEpoch(sent, own) && !this.#settings.allowStale)
      throw behind('has not repaired remit since a restore');
    return result;
  }

  /** Waits for the tenants that it has not yet waited for, and returns the token. Concurrent calls share a query. */
  cover(paths: readonly string[]): Promise<string | undefined> {
    const { session, db } = this.#settings;
    const covered = this.#previous.then(async () => {
      if (session.follow) return (this.#token ??= await session.follow(db));
      for (const path of paths) {
        if (this.#scopes.some((scope) => scope === '/' || `${path}/`.startsWith(`${scope}/`))) continue;
        await this.#wait(valid(path, 'pattern')); // the function's error would abort the application's transaction
      }
      return this.#token;
    });
    this.#previous = covered.catch(ignore);
    return covered;
  }

  async #wait(path: string): Promise<void> {
    const { waitMs, allowStale } = this.#settings;
    for (let pauseMs = firstPollMs; ; pauseMs = Math.min(2 * pauseMs, maxPollMs)) {
      const began = performance.now();
      const result = await this.#query(path, this.#horizon);
      const found = parseFreshness(result);
      this.#horizon = found.horizon;
      const mustWait = found.revoking && !allowStale;
      // New access leaves half of the time for revocations in other tenants.
      if (this.#waitedMs >= (mustWait ? waitMs : waitMs / 2) || !(mustWait || found.recent)) {
        if (mustWait) throw behind(`has not delivered a change that may revoke access in ${found.scope}`);
        this.#token = found.token;
        this.#scopes.push(found.scope);
        this.isPending ||= found.pending;
        return;
      }
      await sleep(Math.min(pauseMs, waitMs - this.#waitedMs), {});
      this.#waitedMs += performance.now() - began;
    }
  }

  async #query(path: string, horizon: string): Promise<string> {
    const { db, schema, subject } = this.#settings;
    // NULL where the function would abort the application's transaction, or cannot tell.
    const sql = `SELECT CASE WHEN current_setting('transaction_isolation') = 'read committed' THEN (SELECT to_json(f)::text
      FROM "${schema.replaceAll('"', '""')}".freshness($1::text, $2::text, $3::text, $4::text) f WHERE scope IS NOT NULL) END AS result`;
    const who = subjectFields(subject, undefined);
    const values = [path, (who.acting ?? who).principal_id ?? '*', who.acting?.actor_id ?? '', horizon];
    try {
      return await within(queryTimeoutMs, {}, () => readCommitted(db, sql, values));
    } catch (cause) {
      const message = `cannot ask the database whether the relay has caught up: ${String(cause)} (a test without a relay needs the mapping fixture)`;
      throw new RemitError('UNAVAILABLE', 'FRESHNESS_UNKNOWN', message, {}, { cause });
    }
  }
}

function behind(problem: string): RemitError {
  return new RemitError('UNAVAILABLE', 'RELAY_BEHIND', `the relay ${problem}: run remit sync status`);
}

/** A pool or client of `pg`, a Drizzle database or transaction on one, or anything else with the `query` method of `pg`. */
export type Database = Queryable | { readonly _: { readonly session: object } };

export function queryableOf(db: Database): Queryable {
  // Drizzle has `$client` on a database, but not on a transaction.
  const found: Partial<Queryable> | undefined = isObject(db) && '_' in db ? Object(db)['_']?.session?.client : db;
  if (isQueryable(found)) return found;
  throw invalid(
    'UNSUPPORTED_DATABASE',
    'invalid db: pass a pool or client of pg, Drizzle on one, or an object with their query method',
  );
}

const isQueryable = (db: Partial<Queryable> | undefined): db is Queryable => typeof db?.query === 'function';

interface Pool extends Queryable {
  connect(): Promise<
    Queryable & { release(isBroken: boolean): void } & Record<
        'on' | 'off',
        (event: 'error', listener: () => void) => void
      >
  >;
}

/** A single connection may be in the application's transaction. */
const isPool = (db: Queryable): db is Pool => 'totalCount' in db;

/** Returns the column `result` of a query, which is empty for NULL. */
export async function resultOf(db: Queryable, sql: string, values: string[] = []): Promise<string> {
  const [row] = (await db.query(sql, values)).rows;
  if (isObject(row) && (isString(row.result) || row.result === null)) return row.result ?? '';
  throw new Error('the query returned no column "result": return rows as pg does');
}

/** Runs a query again in a transaction of its own, if it returns NULL to ask for that. */
async function readCommitted(db: Queryable, sql: string, values: string[]): Promise<string> {
  const result = await resultOf(db, sql, values);
  if (result) return result;
  if (!isPool(db)) {
    throw new Error(
      'this transaction is not READ COMMITTED, or has altered a table: pass the pool, and call refresh before the transaction',
    );
  }
  const connection = await db.connect();
  connection.on('error', ignore); // the query fails too, and without a listener the process would end
  let isOpen = true;
  try {
    await connection.query('BEGIN ISOLATION LEVEL READ COMMITTED', []);
    const again = await resultOf(connection, sql, values);
    await connection.query('ROLLBACK', []);
    isOpen = false;
    return again;
  } finally {
    connection.release(isOpen);
    connection.off('error', ignore);
  }
}

const withoutKinds = (template: string) => template.replaceAll(/:\w+\}/g, '}').split('/');

/** Returns the part of a list's path that the parents of all its rows share. */
export function scopeOf(table: TableDescription, below: string): string {
  const [own, scope] = [withoutKinds(table.resource), below.split('/')];
  const parents = (parentsField(table.parents).parents ?? []).map((link) => withoutKinds(link.parent_uri));
  const end = scope.findIndex((_, i) => parents.some((parent) => i >= parent.length || parent[i] !== own[i]));
  return end < 0 ? below : scope.slice(0, end).join('/') || '/';
}
