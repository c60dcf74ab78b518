import type { ListFilter } from './list-filter.js';
import type { ResourceList } from './list.js';
import { type Database, filterCondition, listCondition } from './render/condition.js';
import type { Parameter, Piece } from './render/dialect.js';
import { type ColumnOptions, identifier } from './render/names.js';

export type { Database, Parameter };

/** A parenthesized condition for a WHERE clause, with its bind parameters. */
export interface Condition<Value = string> {
  text: string;
  values: Value[];
}

export interface SqlOptions extends ColumnOptions {
  /** For PostgreSQL, the number of the first placeholder. The other databases get `?`. */
  first?: number | undefined;
}

/**
 * Returns a condition that selects the rows of a list filter. Never negate it: it can be NULL for the other rows.
 * Column names are quoted, so their case matters in PostgreSQL.
 *
 * @example const { text, values } = permitted(await remit.listFilter(user, 'doc.read', description), 'postgresql')
 */
export function permitted(filter: ListFilter, database: Database, options: SqlOptions = {}): Condition<Parameter> {
  const first = database === 'postgresql' ? (options.first ?? 1) : undefined;
  return render(filterCondition(filter, database), (name) => identifier(name, database, options), first);
}

/**
 * Returns a PostgreSQL condition that selects the rows covered by the list.
 *
 * @param column Inserted into the SQL without escaping, so it must never come from user input.
 * @param first The number of the first placeholder, if other parameters precede it in the query.
 */
export function postgres(list: ResourceList, column: string, first = 1): Condition {
  return renderList(listCondition(list, 'postgresql'), column, first);
}

/**
 * Returns an SQLite condition that selects the rows covered by the list. The placeholders are `?`.
 *
 * @param column Inserted into the SQL without escaping, so it must never come from user input.
 */
export function sqlite(list: ResourceList, column: string): Condition {
  return renderList(listCondition(list, 'sqlite'), column);
}

function renderList(pieces: readonly Piece[], column: string, first?: number): Condition {
  const { text, values } = render(pieces, () => `(${column})`, first);
  return { text, values: values.map(String) };
}

function render(pieces: readonly Piece[], columnOf: (name: string) => string, first?: number): Condition<Parameter> {
  const values: Parameter[] = [];
  const numbers = new Map<Piece, number>();
  const texts = pieces.map((piece) => {
    if (typeof piece === 'string') return piece;
    if ('column' in piece) return columnOf(piece.column);
    const i = numbers.get(piece) ?? values.push(piece.value) - 1;
    if (first === undefined) return '?';
    numbers.set(piece, i);
    return `$${first + i}`;
  });
  return { text: texts.join(''), values };
}
