import {
  Column,
  getTableColumns,
  getTableName,
  getTableUniqueName,
  is,
  SQL,
  sql,
  type SQLWrapper,
  StringChunk,
  Table,
} from 'drizzle-orm';
import { MySqlColumn } from 'drizzle-orm/mysql-core';
import { PgColumn } from 'drizzle-orm/pg-core';
import { SQLiteColumn } from 'drizzle-orm/sqlite-core';

import { invalid } from './errors.js';
import { type ColumnType, comparedValues, expressionOf, type ListFilter } from './list-filter.js';
import type { ResourceList } from './list.js';
import { type Database, filterCondition, listCondition } from './render/condition.js';
import type { Piece } from './render/dialect.js';
import { unknownColumn } from './render/names.js';

/** A table, or columns by their names in the templates. */
export type Columns = Table | Readonly<Record<string, Column>>;

/**
 * Returns a condition that selects the rows of a list filter, for PostgreSQL, MySQL or SQLite. Never negate it.
 *
 * Templates can name a column by its key in the schema or by its name in the database, optionally after its table's
 * name and a dot. If several of the tables have a name, the first counts.
 *
 * In `db.query`, pass the table that the `where` callback receives: Drizzle takes any single table for the queried one.
 * Columns of several tables need `db.select()` with a join.
 *
 * @example db.select().from(docs).where(permitted(await remit.listFilter(user, 'doc.read', description), docs))
 */
export function permitted(filter: ListFilter, table: Columns, ...joined: Columns[]): SQL {
  const named = [table, ...joined].flatMap(namesOf);
  const first = named[0]?.[1];
  const database = databaseOf(first);
  if (!first || !database)
    throw invalid(
      'UNSUPPORTED_DATABASE',
      'expected a Drizzle table for PostgreSQL, MySQL or SQLite, or an object of its columns',
    );
  const columns = new Map(named.toReversed());
  for (const { column, values } of comparedValues(expressionOf(filter)))
    requireUnconverted(columns.get(column.name), column.type, values);
  const isJoined = (column: Column) => getTableUniqueName(column.table) !== getTableUniqueName(first.table);
  const condition = build(filterCondition(filter, database), (name) => {
    const column = columns.get(name);
    if (!column) throw unknownColumn(name, [...columns.keys()].toSorted());
    // The first table must follow a nested query's alias, or its columns would be those of the outer row.
    return isJoined(column) ? pinned(column) : column;
  });
  if (!named.some(([, column]) => isJoined(column))) return condition;
  // This is always true, and fails unless the first table is in the query.
  return sql`(${condition} and (${pinned(first)} is null or 1 = 1))`;
}

/**
 * Returns a filter that selects the rows covered by the list, for PostgreSQL or SQLite.
 *
 * @example db.select().from(documents).where(covered(await remit.where(user, 'document.read'), documents.path))
 */
export function covered(list: ResourceList, column: PgColumn | SQLiteColumn): SQL {
  const database = databaseOf(column);
  if (database && database !== 'mysql') return build(listCondition(list, database), () => column);
  throw invalid(
    'UNSUPPORTED_DATABASE',
    'the column is not a PostgreSQL or SQLite column: use permitted() with MySQL, and filter() with other databases',
  );
}

/** Returns undefined if the conversion rejects the value. */
function attempt(convert: () => unknown): { value: unknown } | undefined {
  try {
    return { value: convert() };
  } catch {
    return undefined;
  }
}

/** A check gets what a custom type makes of a value, and a filter compares what is stored. Samples tell whether they differ. */
function requireUnconverted(column: Column | undefined, type: ColumnType, values: readonly string[]): void {
  if (column?.dataType !== 'custom' && column?.dataType !== 'json') return;
  const isText = (type === 'TEXT' || type === 'UUID') && !/^(\w*int(eger|\d)?|\w*serial)\b/i.test(column.getSQLType());
  const normal = isText ? String : Number;
  const numbers = type === 'BOOL' ? [0, 1] : [1, 100, ...(type === 'DECIMAL' ? [1.5] : [])];
  const samples = isText ? [...(type === 'TEXT' ? [' Aa ', '"a"'] : []), ...values.slice(0, 100)] : numbers;
  const stored = samples.flatMap((sample) => [sample, attempt(() => column.mapToDriverValue(sample))?.value ?? sample]);
  const isConverted = stored.some((value) => {
    const read = is(value, SQL) ? undefined : attempt(() => column.mapFromDriverValue(value));
    return read && normal(read.value) !== normal(value);
  });
  if (!isConverted) return;
  const message = `the type of the column ${column.name} converts its values, so a filter would differ from checks: use a column that Drizzle reads unchanged`;
  throw invalid('UNSUPPORTED_FILTER', message, { column: column.name });
}

function namesOf(table: Columns): [string, Column][] {
  const byKey = Object.entries(is(table, Table) ? getTableColumns(table) : { ...table }).filter(([, c]) =>
    is(c, Column),
  );
  const plain = [...byKey, ...byKey.map(([, c]): [string, Column] => [c.name, c])];
  return [...plain, ...plain.map(([name, c]): [string, Column] => [`${getTableName(c.table)}.${name}`, c])];
}

/**
 * Keeps a column with its table. Relational queries move every column in a condition to the queried table, but
 * `mapColumnsInSQLToAlias` does not look into a wrapper. The database then rejects a table that is not in the query.
 */
function pinned(column: Column): SQLWrapper {
  return { getSQL: () => new SQL([column]), shouldOmitSQLParens: () => true };
}

function build(pieces: readonly Piece[], columnOf: (name: string) => SQLWrapper): SQL {
  return new SQL(
    pieces.map((piece) => {
      if (typeof piece === 'string') return new StringChunk(piece);
      return 'column' in piece ? columnOf(piece.column) : sql.param(piece.value);
    }),
  );
}

function databaseOf(column: unknown): Database | undefined {
  if (is(column, PgColumn)) return 'postgresql';
  if (is(column, MySqlColumn)) return 'mysql';
  return is(column, SQLiteColumn) ? 'sqlite' : undefined;
}
