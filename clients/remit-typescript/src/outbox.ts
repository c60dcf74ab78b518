// The application's side of the transactional outbox, whose rows `remit sync` delivers.
import { type Answer, isObject, isString } from './answer.js';
import { type Change, changeFields, maxChanges, rejectMisplaced } from './changes.js';
import { invalid, RemitError } from './errors.js';
import type { CallOptions, WriteOptions } from './options.js';
import { atLeast } from './settings.js';
import { byteLength, quote } from './text.js';
import { signalOf, sleep, TimedOut, within } from './time.js';

const maxKeyBytes = 2048;
const firstPauseMs = 5;
const maxPauseMs = 50;
const maxId = '9223372036854775807';

// One branch for each partial index, so that it reads no delivered rows.
const before = 'SELECT max(id + 0) FROM remit_outbox WHERE ordering_key = $1 AND id + 0 < $2';
const lastQueued = `SELECT greatest((${before} AND delivered_at IS NULL AND NOT parked), (${before} AND parked))::text AS id`;
const queuedRange = `SELECT min(id)::text AS first, max(id)::text AS last FROM (
  SELECT id FROM remit_outbox WHERE ordering_key = $1 AND delivered_at IS NULL AND NOT parked
  UNION ALL SELECT id FROM remit_outbox WHERE ordering_key = $1 AND parked) queued`;

// NULL in a view that an earlier release created, which lacks the column.
const warning = "to_jsonb(s) ->> 'warning'";
const warningsInRange = `SELECT string_agg(${warning}, chr(10) ORDER BY id) AS warning
  FROM remit_outbox_status s WHERE ordering_key = $1 AND id BETWEEN $2 AND $3`;

const labels = new Set(['description', 'display_name', 'reason']);

/** A client or pool of `pg`, or anything else with its `query` method. */
export interface Queryable {
  query(text: string, values: string[]): PromiseLike<{ rows: readonly unknown[] }>;
}

export type RowOptions = Pick<WriteOptions, 'reason' | 'onBehalfOf'>;

/** The columns to insert into `remit_outbox`. */
export interface Row {
  ordering_key: string;
  /** JSON text. Parse it first if your ORM serializes `jsonb` values itself. */
  request: string;
}

/** Describes delivered rows. */
export interface Result<Token = string> {
  /** The revision token. */
  token: Token;
  /**
   * A line for each row that took away something that does not exist. Log them: if a role's name is misspelt, for
   * example, the access remains.
   */
  warnings: string[];
}

/**
 * Returns a row to insert with an ORM. In display names, descriptions and the reason, NUL and lone surrogates are
 * dropped.
 *
 * @param orderingKey Usually the tenant. A rejected row blocks later rows with the same key, except for their
 *   revocations if the outbox was created with `--order per-key`.
 */
export function row(orderingKey: string, changes: readonly Change[], options: RowOptions = {}): Row {
  rejectMisplaced(options);
  if (changes.length === 0 || changes.length > maxChanges) {
    throw invalid('INVALID_BATCH_SIZE', `the row has ${changes.length} changes: expected 1 to ${maxChanges}`);
  }
  const request = { changes: changeFields(changes), reason: options.reason, on_behalf_of: options.onBehalfOf };
  return { ordering_key: validKey(orderingKey), request: JSON.stringify(request, cleanLabel) };
}

/** Removes only what jsonb cannot store. The relay does the rest. */
function cleanLabel(field: string, value: unknown): unknown {
  return labels.has(field) && isString(value) ? value.replace(/\p{Surrogate}/gu, '').replaceAll('\0', '') : value;
}

/** Inserts a row and returns its ID. Pass the connection of your transaction: a pool would commit the row on its own. */
export async function enqueue(
  tx: Queryable,
  orderingKey: string,
  changes: readonly Change[],
  options?: RowOptions,
): Promise<string> {
  const { ordering_key, request } = row(orderingKey, changes, options);
  const sql = 'INSERT INTO remit_outbox (ordering_key, request) VALUES ($1, $2::text::jsonb) RETURNING id::text';
  return column(await queryOne(tx, sql, [ordering_key, request]), 'id');
}

/**
 * Waits until a row is delivered, for 10 seconds by default, and returns its revision token. Call it after the commit
 * and outside any transaction, whose snapshot could hide the delivery.
 *
 * @throws {RemitError} `OUTBOX_ROW_REJECTED`, `OUTBOX_ROW_BLOCKED`, `OUTBOX_ROW_NOT_FOUND` or `OUTBOX_TIMEOUT`.
 */
export async function wait(db: Queryable, id: string | number | bigint, options: CallOptions = {}): Promise<string> {
  return (await waitResult(db, id, options)).token;
}

/** Like `wait`, and also returns the row's warning. */
export async function waitResult(
  db: Queryable,
  id: string | number | bigint,
  options: CallOptions = {},
): Promise<Result> {
  if (typeof id === 'number' && !Number.isSafeInteger(id)) {
    throw invalid('INVALID_PARAMETER', `invalid row ID ${id}: it is not a safe integer; pass a bigint or a string`);
  }
  return withTimeout(options, { row: String(id) }, (signal) => poll(db, String(id), signal));
}

/**
 * Like `wait`, for all rows committed so far with an ordering key. Returns that key's `token`. Use it before a write that
 * relies on an earlier restriction, such as moving a document into a private folder.
 */
export async function waitAll(
  db: Queryable,
  orderingKey: string,
  options: CallOptions = {},
): Promise<string | undefined> {
  const awaited: { row?: string } = {};
  return withTimeout(options, awaited, (signal) => pollAll(db, orderingKey, awaited, signal));
}

/**
 * Like `waitAll`, and also returns the warnings of the rows that were still queued when it was called. Your own row may be
 * delivered before that, so use `waitResult` for its warning.
 */
export async function waitAllResult(
  db: Queryable,
  orderingKey: string,
  options: CallOptions = {},
): Promise<Result<string | undefined>> {
  const awaited: { row?: string } = {};
  return withTimeout(options, awaited, async (signal) => {
    const queued = await queryOne(db, queuedRange, [validKey(orderingKey)]);
    const latest = await pollAll(db, orderingKey, awaited, signal);
    if (queued?.first === null) return { token: latest, warnings: [] };
    const found = await queryOne(db, warningsInRange, [orderingKey, column(queued, 'first'), column(queued, 'last')]);
    return { token: latest, warnings: warningsOf(found) };
  });
}

async function pollAll(
  db: Queryable,
  orderingKey: string,
  awaited: { row?: string },
  signal: AbortSignal,
): Promise<string | undefined> {
  // A row with a lower ID can have been committed, and so be delivered, later.
  for (;;) {
    const last = await queryOne(db, lastQueued, [validKey(orderingKey), awaited.row ?? maxId]);
    signal.throwIfAborted();
    if (last?.id === null) return token(db, orderingKey);
    awaited.row = column(last, 'id');
    await poll(db, awaited.row, signal);
  }
}

async function withTimeout<T>(
  options: CallOptions,
  awaited: { row?: string },
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const ms = atLeast(1, 'timeoutMs', options.timeoutMs ?? 10_000);
  try {
    return await within(ms, options, (cancellation) => run(signalOf(cancellation)));
  } catch (error) {
    if (!(error instanceof TimedOut)) throw error;
    const message = awaited.row
      ? `outbox row ${awaited.row} was not delivered within ${ms} ms and stays queued: check that it is committed, that this connection is not in a transaction, and that remit sync is running`
      : `the outbox could not be read within ${ms} ms: check the database connection`;
    throw new RemitError('DEADLINE_EXCEEDED', 'OUTBOX_TIMEOUT', message, { ...awaited });
  }
}

/**
 * Returns the revision token of the latest reconciliation or delivery for any of the keys. Read it after the rows that it
 * protects, and pass it as `token` to checks and filters.
 */
export async function token(db: Queryable, ...orderingKeys: string[]): Promise<string | undefined> {
  validKey(orderingKeys[0]);
  const parameters = orderingKeys.map((_, i) => `$${i + 1}`).join(', ');
  const sql = `SELECT token FROM remit_outbox_tokens WHERE ordering_key IN ('', ${parameters}) ORDER BY batch DESC LIMIT 1`;
  const latest = await queryOne(db, sql, orderingKeys.map(validKey));
  return latest && column(latest, 'token');
}

async function poll(db: Queryable, id: string, signal: AbortSignal): Promise<Result> {
  const sql = `SELECT state, token, rejected_id::text, error_reason, error, ${warning} AS warning FROM remit_outbox_status s WHERE id = $1`;
  for (let pauseMs = firstPauseMs; ; pauseMs = Math.min(2 * pauseMs, maxPauseMs)) {
    const status = await queryOne(db, sql, [id]);
    if (!status) {
      const message = `outbox row ${id} does not exist: it is not committed yet, or was rolled back, skipped or pruned`;
      throw new RemitError('NOT_FOUND', 'OUTBOX_ROW_NOT_FOUND', message, { row: id });
    }
    if (status.state === 'delivered') return { token: column(status, 'token'), warnings: warningsOf(status) };
    if (status.state === 'rejected' || status.state === 'blocked') throw rejection(id, status);
    await sleep(pauseMs, { signal });
  }
}

function warningsOf(record: Answer | undefined): string[] {
  return isString(record?.warning) ? record.warning.split('\n') : [];
}

function rejection(id: string, status: Answer): RemitError {
  const rejected = column(status, 'rejected_id');
  const metadata = {
    row: id,
    rejected_row: rejected,
    error_reason: isString(status.error_reason) ? status.error_reason : '',
  };
  const [reason, what] =
    status.state === 'rejected'
      ? ['OUTBOX_ROW_REJECTED', 'was rejected']
      : ['OUTBOX_ROW_BLOCKED', `is blocked by the rejected row ${rejected}`];
  const message = `outbox row ${id} ${what} (${column(status, 'error')}): run remit sync retry ${rejected} or remit sync skip ${rejected}`;
  return new RemitError('FAILED_PRECONDITION', reason, message, metadata);
}

function validKey(key: unknown): string {
  if (isString(key) && key !== '' && byteLength(key) <= maxKeyBytes) return key;
  const message = `invalid ordering key ${quote(key)}: expected a string of 1 to ${maxKeyBytes} bytes, such as the tenant`;
  throw invalid('INCOMPLETE_REQUEST', message);
}

async function queryOne(db: Queryable, sql: string, values: string[]): Promise<Answer | undefined> {
  const [first] = (await db.query(sql, values)).rows;
  if (first === undefined || isObject(first)) return first;
  throw invalid('UNSUPPORTED_DATABASE', 'the query returned a row that is not an object: return rows as pg does');
}

function column(record: Answer | undefined, name: string): string {
  const value = record?.[name];
  if (isString(value)) return value;
  throw invalid('UNSUPPORTED_DATABASE', `the query returned no text column "${name}": return rows as pg does`);
}
