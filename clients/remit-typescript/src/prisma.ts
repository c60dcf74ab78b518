import { isObject } from './answer.js';
import { invalid } from './errors.js';
import { layersOf } from './layers.js';
import {
  comparedValues,
  cursorRow,
  expressionOf,
  type ListFilter,
  type PageFilter,
  unsupportedFilter,
} from './list-filter.js';
import type { ResourceList } from './list.js';
import { type Database, filterCondition, validDatabase } from './render/condition.js';
import type { Parameter } from './render/dialect.js';
import { type ColumnOptions, identifier } from './render/names.js';
import { withMemberNames } from './render/prisma-enums.js';
import { anyOf, type Where } from './render/prisma-paths.js';
import { storedModel } from './render/prisma-schema.js';
import { type FieldReference, PrismaWhere } from './render/prisma-where.js';
import { quote } from './text.js';

export type { ColumnOptions, Database, Where };

export interface PrismaOptions<Field extends string = string> {
  /**
   * The String fields whose columns compare byte for byte, which Prisma cannot tell. That is the default in PostgreSQL
   * and SQLite. It is not true of citext, char(n), uuid, NOCASE, or MySQL's collations other than utf8mb4_0900_bin and
   * utf8mb4_nopad_bin.
   */
  exactText?: readonly Field[] | undefined;
}

/**
 * Returns a `where` object that selects the rows of a list filter, whose templates name the model's fields. Never
 * negate it.
 *
 * @param provider The provider of the `datasource` in your schema.
 * @throws {RemitError} `UNSUPPORTED_FILTER` if it would not be exact. `permittedSql` takes every filter.
 * @example prisma.doc.findMany({ where: permitted(filter, prisma.doc, 'postgresql'), take: 50 })
 */
export function permitted<Fields extends Record<keyof Fields, FieldReference>>(
  filter: ListFilter,
  model: { readonly fields: Fields },
  provider: Database,
  { exactText = [] }: PrismaOptions<keyof Fields & string> = {},
): { AND: object[] } {
  if (!model?.fields) throw unsupportedFilter(`invalid model (${quote(model)}): expected one such as prisma.document`);
  const fields = new Map(Object.entries<FieldReference>(model.fields));
  const [tree, stored] = [expressionOf(filter), storedModel(model)];
  const real = comparedValues(tree).find(
    ({ operator, column }) => operator !== 'NOT_NULL' && stored?.fields.get(column.name)?.nativeType === 'Real',
  );
  if (real)
    throw unsupportedFilter(
      `Prisma would round the bound of ${real.column.name}, which is real: use permittedSql() with $queryRaw`,
    );
  const where = new PrismaWhere(fields, validDatabase(provider), exactText).render(tree);
  // With `cursor`, `skip: 1` drops the first row that matches. So the cursor's row must match, even if it is not allowed.
  const cursor = cursorKey(filter, stored?.keys ?? [], fields);
  return { AND: [cursor ? { OR: [where, cursor] } : where] };
}

/** Returns the first unique key that the cursor of a page has. */
function cursorKey(
  filter: PageFilter,
  keys: readonly (readonly string[])[],
  fields: ReadonlyMap<string, FieldReference>,
): object | undefined {
  const row = filter[cursorRow]?.();
  if (!isObject(row)) return undefined;
  // An ID from a URL is still a string.
  const valueOf = (name: string) => (fields.get(name)?.typeName === 'Int' ? Number(row[name]) : row[name]);
  const key = keys.find((names) =>
    names.every((name) => row[name] !== undefined && row[name] !== null && !Number.isNaN(valueOf(name))),
  );
  return key && Object.fromEntries(key.map((name) => [name, { equals: valueOf(name) }]));
}

export interface PrismaSqlOptions extends ColumnOptions {
  /**
   * The models whose columns the templates name, such as `[prisma.doc]`. They are needed to compare an enum with
   * `@map` by the names of its members, as `findMany` returns them.
   */
  models: readonly { readonly fields: object }[];
}

interface Namespace<Sql> {
  readonly Sql: new (texts: string[], values: Parameter[]) => Sql;
  readonly sql: (texts: string[], ...values: Parameter[]) => Sql;
}

/**
 * Returns a condition for `$queryRaw` that selects the rows of a list filter. Never negate it.
 *
 * @param namespace `Prisma`, imported from your generated client.
 * @example prisma.$queryRaw`SELECT * FROM docs WHERE ${permittedSql(filter, Prisma, 'mysql', { models: [prisma.doc] })}`
 */
export function permittedSql<Sql>(
  filter: ListFilter,
  namespace: Pick<Namespace<Sql>, 'Sql'> | Pick<Namespace<Sql>, 'sql'>,
  provider: Database,
  options: PrismaSqlOptions,
): Sql {
  const texts = [''];
  const values: Parameter[] = [];
  const condition = filterCondition(filter, provider);
  if (!options?.models)
    throw unsupportedFilter('missing models: pass those of the query to permittedSql, as in { models: [prisma.doc] }');
  for (const piece of withMemberNames(condition, provider, options.models, options)) {
    if (typeof piece === 'string') texts[values.length] += piece;
    else if ('column' in piece) texts[values.length] += identifier(piece.column, provider, options);
    else texts[values.push(piece.value)] = '';
  }
  const { Sql, sql }: Partial<Namespace<Sql>> = namespace ?? {};
  if (Sql) return new Sql(texts, values);
  // The generator prisma-client-js declares Sql in its types, but does not export it.
  if (sql) return sql(texts, ...values);
  throw unsupportedFilter('expected the Prisma namespace: import { Prisma } from your generated client');
}

/** The databases in which Prisma can compare resource paths exactly. */
export type Provider = 'postgresql' | 'sqlite';

// Prisma sends three arguments for each resource to SQLite, and takes 999 in a query. For PostgreSQL, fewer and 32,766.
const maxResources: Record<Provider, number> = { sqlite: 300, postgresql: 10_000 };

/**
 * Returns a filter that selects the rows covered by the list.
 *
 * @param provider The provider of the `datasource` in your schema.
 * @throws {RemitError} `UNSUPPORTED_LIST` if the list has a wildcard or is too long for a Prisma filter.
 * @example prisma.document.findMany({ where: covered(await remit.where(user, 'document.read'), 'path', 'postgresql') })
 */
export function covered<Field extends string>(list: ResourceList, field: Field, provider: Provider): Where<Field>;
export function covered(list: ResourceList, field: string, provider: Provider): Where<string> {
  const all = layersOf(list);
  refuseUnsupported(list, provider);
  const under = (uris: string[]) => anyOf(field, uris, provider);
  const layers = all.map(({ patterns, closed }) =>
    closed.length === 0 ? under(patterns) : { AND: [under(patterns), { NOT: under(closed) }] },
  );
  // Prisma drops an empty OR from within other filters, and would select all rows.
  return { AND: [layers.length === 0 ? { [field]: { in: [] } } : { OR: layers }] };
}

function refuseUnsupported({ resources, closed }: ResourceList, provider: Provider): void {
  if (!Object.hasOwn(maxResources, provider)) {
    const message = `unsupported provider ${quote(provider)}: expected "postgresql" or "sqlite"; use filter() with other databases`;
    throw invalid('UNSUPPORTED_DATABASE', message);
  }
  const instead = 'use @remit-io/client/sql with $queryRawUnsafe, or filter()';
  const wildcard = resources.find((uri) => uri.includes('*'));
  if (wildcard !== undefined) {
    throw invalid(
      'UNSUPPORTED_LIST',
      `Prisma's filters cannot express the wildcard in ${quote(wildcard)}: ${instead}`,
      {
        resource: wildcard,
      },
    );
  }
  const count = resources.length + closed.length;
  if (count > maxResources[provider]) {
    throw invalid(
      'UNSUPPORTED_LIST',
      `the list has ${count} resources, but Prisma supports at most ${maxResources[provider]}: ${instead}`,
    );
  }
}
