// Notices a query of `listPage` that repeats or skips rows.
import { isObject } from './answer.js';
import { invalid, type RemitError } from './errors.js';

export function cursorIgnored(): RemitError {
  const advice = 'return only the rows that follow after, in an order without ties';
  return invalid('CURSOR_IGNORED', `the query returned a row again: ${advice}`);
}

/**
 * Fails unless the query continues exactly after a row of a batch. A `Date` drops microseconds, so a cursor on one
 * skips or repeats the rows of that millisecond. Only rows that have a `Date` cost a query.
 *
 * @param before The cursor with which the batch was read.
 */
export async function requireExactCursor<Row>(
  query: (after: Row | undefined, limit: number) => Promise<Row[]>,
  before: Row | undefined,
  batch: readonly Row[],
  index: number,
): Promise<void> {
  const [previous, row, next] = [batch[index - 1], batch[index], batch[index + 1]];
  const times = new Set(timesOf(row));
  if (times.size === 0) return;
  if (next === undefined) {
    const pair = await query(previous ?? before, 2);
    if (!isSameRow(pair[0], row)) await requireExactCursor(query, before, batch, index - 1);
    else if (pair.length === 2) await requireExactCursor(query, previous ?? before, pair, 0);
    return;
  }
  if (![previous, next].some((other) => timesOf(other).some((time) => times.has(time)))) return;
  const [found] = await query(row, 1);
  if (isSameRow(found, next)) return;
  // A query that ignores its cursor returns the start of the batch after any row.
  if (isSameRow(found, batch[0]) && isSameRow((await query(batch.at(-1), 1))[0], found)) return;
  // A concurrent write explains the difference, unless both results repeat.
  const again = await query(before, index + 2);
  if (!isSameRow(again[index], row) || !isSameRow(again[index + 1], next) || isSameRow((await query(row, 1))[0], next))
    return;
  const advice =
    'return exactly the rows after it, in an order without ties; a Date drops microseconds, so order by a column with milliseconds, or read it as text';
  throw invalid('CURSOR_INEXACT', `the query skips or repeats rows after its cursor: ${advice}`);
}

/** A join can nest the columns of each table. */
function timesOf(value: unknown, depth = 2): number[] {
  if (Object.prototype.toString.call(value) === '[object Date]') return [Number(value)];
  if (depth === 0 || !isObject(value) || ArrayBuffer.isView(value)) return [];
  return Object.values(value).flatMap((one) => timesOf(one, depth - 1));
}

/** Returns whether a cursor, which may have only the columns of the order, is that of a row. */
export function isRowOf(cursor: unknown, row: unknown): boolean {
  if (!isObject(cursor) || !isObject(row)) return false;
  return isSameRow(cursor, Object.fromEntries(Object.keys(cursor).map((name) => [name, row[name]])));
}

export function isSameRow(a: unknown, b: unknown): boolean {
  const content = contentOf(a);
  return content !== undefined && content === contentOf(b);
}

/** Returns what tells rows apart, or undefined if a row does not show it. */
function contentOf(row: unknown): string | undefined {
  try {
    const text = JSON.stringify(row, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value));
    return text === '{}' ? undefined : text;
  } catch {
    return undefined; // it has a cycle
  }
}
