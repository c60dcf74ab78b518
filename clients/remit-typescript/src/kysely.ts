import { type RawBuilder, sql, type SqlBool } from 'kysely';

import type { ListFilter } from './list-filter.js';
import { type Database, filterCondition } from './render/condition.js';
import { columnName, type ColumnOptions } from './render/names.js';

export type { ColumnOptions, Database };

/**
 * Returns a condition that selects the rows of a list filter. Never negate it. Kysely quotes the column names, so its
 * plugins apply. A raw `or` beside it bypasses it, so use `eb.or`.
 *
 * @example db.selectFrom('docs').selectAll().where(permitted(filter, 'postgresql'))
 */
export function permitted(filter: ListFilter, database: Database, options: ColumnOptions = {}): RawBuilder<SqlBool> {
  const parts = filterCondition(filter, database).map((piece) => {
    if (typeof piece === 'string') return sql.raw(piece);
    return 'column' in piece ? sql.ref(columnName(piece.column, options)) : sql.val(piece.value);
  });
  return sql<SqlBool>`${sql.join(parts, sql.raw(''))}`;
}
