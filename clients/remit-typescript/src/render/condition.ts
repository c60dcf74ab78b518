// Renders filters and lists as SQL, for any library. It follows the Go package index/sqlfilter.
import { invalid } from '../errors.js';
import { layersOf } from '../layers.js';
import { type Comparison, type Expression, expressionOf, type ListFilter } from '../list-filter.js';
import type { ResourceList } from '../list.js';
import { quote } from '../text.js';
import type { Column, Dialect, Piece } from './dialect.js';
import { chunks } from './lists.js';
import { MySQL } from './mysql.js';
import { exactlyUnder, notUnder, under, underList } from './paths.js';
import { Postgres } from './postgres.js';
import { SQLite } from './sqlite.js';
import { and, not, or } from './text.js';

/** A database, by its name in Drizzle and Prisma. `mysql` includes MariaDB. */
export type Database = 'postgresql' | 'mysql' | 'sqlite';

const dialects = { postgresql: Postgres, mysql: MySQL, sqlite: SQLite };
const signs = { LESS: '<', AT_MOST: '<=', GREATER: '>', AT_LEAST: '>=', EQUAL: '=', NOT_EQUAL: '<>' };

export function validDatabase(database: Database): Database {
  if (Object.hasOwn(dialects, database)) return database;
  const message = `unsupported database ${quote(database)}: expected "postgresql", "mysql" or "sqlite"`;
  throw invalid('UNSUPPORTED_DATABASE', message);
}

export function filterCondition(filter: ListFilter, database: Database): Piece[] {
  const tree = expressionOf(filter);
  const d = new dialects[validDatabase(database)](countValues(tree));
  return d.finish(expression(d, tree));
}

/** The result has one column, and only strings as parameters. */
export function listCondition(list: ResourceList, database: 'postgresql' | 'sqlite'): Piece[] {
  const layers = layersOf(list);
  if (layers.length === 0) return ['(1 = 0)'];
  const d = new dialects[database]();
  const c = d.column({ name: 'path', type: 'TEXT' });
  const anyLayer = (covered: typeof under) =>
    or(
      layers.map(({ patterns, closed }) =>
        and(covered(d, c, patterns), closed.length > 0 ? notUnder(d, c, closed) : ''),
      ),
    );
  if (database !== 'sqlite' || layers.length === 1) return d.finish(anyLayer(underList));
  // In SQLite, no index serves what is in AND in OR. So it first finds all rows that could count.
  return d.finish(and(underList(d, c, list.resources), d.recheck(anyLayer(exactlyUnder))));
}

function countValues(e: Expression): number {
  if ('operands' in e) return e.operands.reduce((sum, operand) => sum + countValues(operand), 0);
  return 'values' in e ? e.values.length : 0;
}

function expression(d: Dialect, e: Expression): string {
  if ('columns' in e) return comparison(d, e);
  if (!('operands' in e)) return e.operator === 'ALWAYS' ? '1 = 1' : '1 = 0';
  const operands = e.operands.map((operand) => expression(d, operand));
  return e.operator === 'AND' ? and(...operands) : or(operands);
}

function comparison(d: Dialect, { operator, columns: [first, ...others], values }: Comparison): string {
  const c = d.column(first);
  const columns = [c, ...others.map((other) => d.column(other))] as const;
  switch (operator) {
    case 'IN':
      if (columns.length === 1 && c.type !== 'TEXT') return d.in(c, values);
      return and(d.candidates(columns, values), d.recheck(exactlyIn(d, columns, values)));
    case 'NOT_IN':
      return not(columns.length === 1 && c.type === 'INT' ? d.in(c, values) : exactlyIn(d, columns, values));
    case 'NOT_NULL':
      return `${c.sql} IS NOT NULL`;
    case 'SEGMENT':
      return d.isSegment(c);
    case 'EQUAL':
    case 'NOT_EQUAL':
      return columns.map((one) => d.text(one)).join(` ${signs[operator]} `);
    case 'UNDER':
      return under(d, c, values);
    case 'NOT_UNDER':
      return notUnder(d, c, values);
    default:
      return and(order(d, columns, signs[operator], values[0]), ...columns.map((one) => isNumber(d, one)));
  }
}

type Columns = readonly [Column, ...Column[]];

/** Compares columns as one text, which is NULL if any of them is. SQL's (1, NULL) NOT IN ((2, 3)) would be true. */
function exactlyIn(d: Dialect, columns: Columns, values: readonly string[]): string {
  if (columns.length === 1) return d.textIn(d.text(columns[0]), values);
  // Tuples come from paths, which have no control characters, so a row that contains the separator matches none.
  const keys = chunks(values, columns.length).map((tuple) => tuple.join('\x1f'));
  return d.textIn(d.joined(columns.map((c) => d.text(c))), keys);
}

function order(d: Dialect, columns: Columns, sign: string, bound: string | undefined): string {
  if (bound === undefined) return columns.map((c) => d.number(c)).join(` ${sign} `);
  const [c] = columns;
  return c.type === 'INT' ? `${c.sql} ${sign} ${d.value('INT', bound)}` : d.compareDecimal(c, sign, bound);
}

/** For a check, NaN, the infinities and values of more than 60 digits are not numbers. */
function isNumber(d: Dialect, c: Column): string {
  return c.type === 'DECIMAL' || d.isUntyped ? `${d.number(c)} > -1e60 AND ${d.number(c)} < 1e60` : '';
}
