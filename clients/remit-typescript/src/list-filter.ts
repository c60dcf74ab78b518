// The description of a table, and the tree that a node returns.
import { isObject, isObjects, isString, isStrings } from './answer.js';
import { invalid, type RemitError } from './errors.js';
import { type Parents, parentsField } from './links.js';
import { quote } from './text.js';

/**
 * Says how a row becomes a check. In a template, `{column}` or `{column:type}` stands for a column's value. The types
 * are `text` (the default), `escaped`, `int`, `uuid`, `bool`, `decimal` and `path`. Never build one from user input.
 */
export interface TableDescription {
  /** The row's resource, such as `/ws/{workspaceId:int}/doc/{id:uuid}`. */
  resource: string;
  /** Its parents, and links for further hops. A row with NULL in one of a parent's columns does not have that parent. */
  parents?: Parents | undefined;
  /** The condition values that come from the row, such as `{ author: 'user:{authorId:int}' }`. */
  values?: Readonly<Record<string, string>> | undefined;
}

/** Selects the rows that checks would allow. Render it with `permitted` of the module for your database library. */
export interface ListFilter {
  readonly expression: Expression;
  /** The revision token of the data that was read. */
  readonly token?: string;
}

export type ColumnType = 'TEXT' | 'INT' | 'UUID' | 'BOOL' | 'DECIMAL';

export interface FilterColumn {
  readonly name: string;
  readonly type: ColumnType;
}

/** A node of a list filter. */
export type Expression =
  | { readonly operator: 'ALWAYS' | 'NEVER' }
  | { readonly operator: 'AND' | 'OR'; readonly operands: readonly Expression[] }
  | Comparison;

/** A leaf of a list filter. It is false if one of its columns is NULL. */
export interface Comparison {
  readonly operator: keyof typeof arities;
  readonly columns: readonly [FilterColumn, ...FilterColumn[]];
  readonly values: readonly string[];
}

type Arity = (columns: number, values: number) => boolean;

const tuples: Arity = (columns, values) => values > 0 && values % columns === 0;
const unary: Arity = (columns, values) => columns + values === 1;
const binary: Arity = (columns, values) => columns + values === 2;
const twoColumns: Arity = (columns, values) => columns === 2 && values === 0;
const paths: Arity = (columns, values) => columns === 1 && values > 0;

const arities = {
  IN: tuples,
  NOT_IN: tuples,
  NOT_NULL: unary,
  SEGMENT: unary,
  LESS: binary,
  AT_MOST: binary,
  GREATER: binary,
  AT_LEAST: binary,
  EQUAL: twoColumns,
  NOT_EQUAL: twoColumns,
  UNDER: paths,
  NOT_UNDER: paths,
};

// Databases would convert other values instead of rejecting them: for MySQL and SQLite, "x" is the integer 0.
const formats: Record<ColumnType, RegExp> = {
  TEXT: /^/,
  INT: /^(?:0|-?[1-9]\d{0,18})$/,
  UUID: /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/,
  BOOL: /^(?:true|false)$/,
  DECIMAL: /^-?\d+(?:\.\d+)?$/,
};

export function tableFields(table: TableDescription): object {
  if (!isString(table?.resource)) {
    const message = `invalid table description (${quote(table)}): expected an object such as { resource: '/doc/{id:int}' }`;
    throw invalid('INVALID_TEMPLATE', message);
  }
  const { resource, parents, values, ...rest } = table;
  // A misplaced `below` would otherwise select the rows of all tenants.
  const [unknown] = Object.keys(rest);
  if (unknown !== undefined) {
    const message = `unknown field ${quote(unknown)} in the table description: expected resource, parents or values; options go in the next argument`;
    throw invalid('INVALID_TEMPLATE', message);
  }
  return { resource_template: resource, parent_templates: parentsField(parents).parents, value_templates: values };
}

/** Returns the tree of a filter. It validates it again, since the filter may have been stored as JSON. */
export function expressionOf(filter: ListFilter): Expression {
  if (filter?.expression) return parseExpression(filter.expression);
  throw unsupportedFilter('expected a list filter: pass the result of await remit.listFilter()');
}

export function parseExpression(node: unknown): Expression {
  const { operator, operands, columns, values = [] } = isObject(node) ? node : {};
  if (operator === 'ALWAYS' || operator === 'NEVER') return { operator };
  if (operator === 'AND' || operator === 'OR') {
    if (!isObjects(operands) || operands.length === 0) throw malformed(`${operator} has no operands`);
    return { operator, operands: operands.map(parseExpression) };
  }
  if (!isKeyOf(arities, operator)) throw tooNew('operator', operator);
  const all = isObjects(columns) ? columns.map(parseColumn) : [];
  const [first, ...others] = all;
  if (!first || !isStrings(values) || !arities[operator](all.length, values.length))
    throw malformed(`${operator} has the wrong columns or values`);
  const expected = all.map(({ type }) => formats[type]);
  const isPath = arities[operator] === paths;
  const wrong = values.find((value, i) => !(isPath ? value.startsWith('/') : expected[i % all.length]?.test(value)));
  if (wrong !== undefined) throw malformed(`${quote(wrong)} does not fit the type of its column`);
  return { operator, columns: [first, ...others], values };
}

function parseColumn({ name, type }: Readonly<Record<string, unknown>>): FilterColumn {
  if (!isKeyOf(formats, type)) throw tooNew('column type', type);
  // Names are the only part of a filter that gets into the text of a query.
  if (!isString(name) || !/^\w+(?:\.\w+)?$/.test(name)) throw malformed(`${quote(name)} is not a column name`);
  return { name, type };
}

/** Returns each column of each comparison, with the values that it is compared with. */
export function comparedValues(
  e: Expression,
): { operator: Comparison['operator']; column: FilterColumn; values: string[] }[] {
  if ('operands' in e) return e.operands.flatMap(comparedValues);
  if (!('columns' in e)) return [];
  const { operator, columns, values } = e;
  return columns.map((column, at) => ({
    operator,
    column,
    values: values.filter((_, i) => i % columns.length === at),
  }));
}

/** The key under which a page's filter has the columns of the row `after`. Both module formats share it. */
export const cursorRow = Symbol.for('remit.cursorRow');
export type PageFilter = ListFilter & { readonly [cursorRow]?: () => unknown };

export function unsupportedFilter(message: string): RemitError {
  return invalid('UNSUPPORTED_FILTER', message);
}

function tooNew(what: string, value: unknown): RemitError {
  return unsupportedFilter(`the filter has the unknown ${what} ${quote(value)}: upgrade @remit-io/client`);
}

function malformed(problem: string): RemitError {
  return unsupportedFilter(`malformed filter: ${problem}; pass the result of remit.listFilter() unchanged`);
}

function isKeyOf<T extends object>(table: T, key: unknown): key is keyof T {
  return isString(key) && Object.hasOwn(table, key);
}
