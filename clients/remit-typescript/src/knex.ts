import { invalid } from './errors.js';
import type { ListFilter } from './list-filter.js';
import { type Database, filterCondition } from './render/condition.js';
import type { Parameter } from './render/dialect.js';
import { columnName, type ColumnOptions } from './render/names.js';
import { quote } from './text.js';

export type { ColumnOptions };

/** As much of a Knex instance or transaction as the renderer needs. */
export interface KnexLike<Raw> {
  readonly client: { readonly dialect: string };
  raw(text: string, bindings: readonly Parameter[]): Raw;
}

const databases = new Map<string, Database>([
  ['postgresql', 'postgresql'],
  ['mysql', 'mysql'],
  ['sqlite3', 'sqlite'],
]);

/**
 * Returns a condition that selects the rows of a list filter, for PostgreSQL, MySQL or SQLite. Never negate it.
 * Knex quotes the column names, so its `wrapIdentifier` applies. An `orWhere` beside it bypasses it, so group your
 * alternatives in a callback.
 *
 * @example knex('docs').where(permitted(await remit.listFilter(user, 'doc.read', description), knex))
 */
export function permitted<Raw>(filter: ListFilter, knex: KnexLike<Raw>, options: ColumnOptions = {}): Raw {
  const dialect = knex?.client?.dialect;
  const database = databases.get(dialect);
  if (!database) {
    const message = `unsupported dialect ${quote(dialect)}: expected a Knex instance for PostgreSQL, MySQL or SQLite`;
    throw invalid('UNSUPPORTED_DATABASE', message);
  }
  const bindings: Parameter[] = [];
  const texts = filterCondition(filter, database).map((piece) => {
    if (typeof piece === 'string') return piece;
    bindings.push('column' in piece ? columnName(piece.column, options) : piece.value);
    return 'column' in piece ? '??' : '?';
  });
  return knex.raw(texts.join(''), bindings);
}
