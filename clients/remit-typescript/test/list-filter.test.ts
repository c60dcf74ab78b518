// What the shared database cases cannot show about list filters.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';

import { Sql, sqltag } from '@prisma/client/runtime/client';
import type { ColumnType, Comparison, ListFilter } from '@remit-io/client';
import * as drizzle from '@remit-io/client/drizzle';
import * as knex from '@remit-io/client/knex';
import * as kysely from '@remit-io/client/kysely';
import * as prisma from '@remit-io/client/prisma';
import { permitted } from '@remit-io/client/sql';
import { relations } from 'drizzle-orm';
import { drizzle as connect } from 'drizzle-orm/libsql';
import { alias, integer, PgDialect, pgTable } from 'drizzle-orm/pg-core';
import * as lite from 'drizzle-orm/sqlite-core';
import { CamelCasePlugin, Kysely, PostgresDialect } from 'kysely';
import createKnex from 'knex';

import { answer, scripted, token, untyped } from './support/nodes.js';

const description = { resource: '/doc/{id:int}' };
const docs = pgTable('docs', { id: integer(), folderId: integer('folder_id') });
const field = (name: string, typeName: string) => ({ name, typeName, isList: false });
const model = { fields: { id: field('id', 'Int'), slug: field('slug', 'String'), price: field('price', 'Decimal') } };
const inlineSchema = `
  model Doc {
    id       Int @id
    folderId Int @map("folder_id")
  }`;
const models = [{ ...model, $name: 'Doc', $parent: { _engineConfig: { inlineSchema } } }];

function leaf(name: string, type: ColumnType, operator: Comparison['operator'], values: string[] = []): ListFilter {
  return { expression: { operator, columns: [{ name, type }], values } };
}

const seven = (name: string) => leaf(name, 'INT', 'IN', ['7']);
const ids = (length: number) => Array.from({ length }, (_, i) => String(i));

test('one request has the subject, the table and the options', async (t) => {
  const { remit, sent } = scripted(t, () => answer({ filter: seven('id').expression }));
  const filter = await remit.listFilter(
    { principal: 'anna', actor: 'agent', groups: ['group:a'] },
    'read',
    { ...description, parents: ['/f/{f}', { resource: '/f/{f}', parent: '/g/{g}' }], values: { author: '{author}' } },
    { below: '/doc', values: { limit: 5 }, token: token(1) },
  );
  assert.deepEqual(filter, { ...seven('id'), token: token(1) });
  assert.deepEqual(sent[0]?.body, {
    project_name: 'production',
    acting: { principal_id: 'anna', actor_id: 'agent' },
    groups: ['group:a'],
    permission: 'read',
    resource_template: '/doc/{id:int}',
    parent_templates: [{ parent_uri: '/f/{f}' }, { resource_uri: '/f/{f}', parent_uri: '/g/{g}' }],
    value_templates: { author: '{author}' },
    values: { limit: '5' },
    below: '/doc',
    fixed_columns: {},
    consistency: 'AT_LEAST_AS_FRESH',
    token: token(1),
  });
});

test('misplaced arguments are errors', async (t) => {
  const { remit } = scripted(t, () => answer());
  for (const table of [undefined, '/doc/{id}', { ...description, below: '/ws/1' }])
    await assert.rejects(remit.listFilter('anna', 'read', untyped(table)), { reason: 'INVALID_TEMPLATE' });
  await assert.rejects(remit.listFilter('anna', 'read', description, untyped({ parents: [] })), /table description/);
  assert.throws(() => permitted(untyped(Promise.resolve()), 'sqlite'), /await remit.listFilter/);
  assert.throws(() => permitted(seven('id'), untyped('oracle')), { reason: 'UNSUPPORTED_DATABASE' });
});

test('no renderer takes an unknown or malformed tree', () => {
  for (const { expression } of [
    leaf('id', 'INT', untyped('LIKE'), ['7']),
    leaf('id', 'INT', untyped('constructor'), ['7']),
    leaf('id', untyped('DATE'), 'IN', ['7']),
    leaf('id', 'INT', 'NOT_IN'),
    leaf('id', 'INT', 'IN', ['007']),
    leaf('id', 'INT', 'LESS'),
    leaf('slug', 'TEXT', 'UNDER', ['']),
    seven('id" OR "id'),
    { expression: { operator: 'AND', operands: [] } } as const,
  ]) {
    const filter: ListFilter = { expression: { operator: 'OR', operands: [seven('id').expression, expression] } };
    const expected = { reason: 'UNSUPPORTED_FILTER', message: /upgrade|malformed/ };
    assert.throws(() => permitted(filter, 'mysql'), expected);
    assert.throws(() => drizzle.permitted(filter, docs), expected);
    assert.throws(() => knex.permitted(filter, createKnex({ client: 'pg' })), expected);
    assert.throws(() => kysely.permitted(filter, 'sqlite'), expected);
    assert.throws(() => prisma.permitted(filter, model, 'sqlite'), expected);
    assert.throws(() => prisma.permittedSql(filter, { Sql }, 'sqlite', { models }), expected);
  }
});

test('plain SQL maps names, and continues the numbering', () => {
  const options = { first: 3, columns: { folderId: 'd.folder"id' } };
  assert.deepEqual(permitted(seven('folderId'), 'postgresql', options), {
    text: '("d"."folder""id" = $3::bigint)',
    values: ['7'],
  });
  const renamed = { models, columns: { folderId: 'd.folder_id' } };
  assert.equal(prisma.permittedSql(seven('folderId'), { Sql }, 'mysql', renamed).sql, '(`d`.`folder_id` = ?)');
  assert.deepEqual(permitted(leaf('a', 'BOOL', 'IN', ['true']), 'postgresql').values, [true]);
});

test('Drizzle finds columns by key, by name and by table', () => {
  const tables = [docs, alias(docs, 'other'), { place: docs.folderId }] as const;
  for (const [name, column] of Object.entries({
    folderId: '"docs"."folder_id"',
    folder_id: '"docs"."folder_id"',
    place: '"docs"."folder_id"',
    'other.id': '"other"."id"',
  }))
    assert.equal(
      new PgDialect().sqlToQuery(drizzle.permitted(seven(name), ...tables)).sql,
      `((${column} = $1::bigint) and ("docs"."id" is null or 1 = 1))`,
    );
  assert.throws(() => drizzle.permitted(seven('other.id'), docs), { reason: 'UNKNOWN_COLUMN' });
});

test("Drizzle's findMany never takes another table's column for one of the queried table", async () => {
  // The key in the schema differs from the table's name, so findMany has to rename the table's own columns.
  const files = lite.sqliteTable('stored_files', { id: lite.integer() });
  const folders = lite.sqliteTable('folders', { id: lite.integer() });
  const db = connect(':memory:', { schema: { files, folders } });
  await db.run('CREATE TABLE stored_files AS SELECT 7 AS id UNION SELECT 8');
  for (const where of [
    drizzle.permitted(seven('folders.id'), files, folders),
    drizzle.permitted(seven('folders.id'), folders, files),
    drizzle.permitted(seven('folder'), { id: files.id, folder: folders.id }),
    drizzle.permitted(seven('parent.id'), files, lite.alias(files, 'parent')),
  ])
    await assert.rejects(db.query.files.findMany({ where }), (error) => inspect(error).includes('no such column'));
  assert.deepEqual(await db.query.files.findMany({ where: drizzle.permitted(seven('id'), files) }), [{ id: 7 }]);
  assert.deepEqual(await db.query.files.findMany({ where: (f) => drizzle.permitted(seven('id'), f) }), [{ id: 7 }]);
});

test("a nested query of Drizzle filters the inner table's rows, not the outer one's", async () => {
  const nodes = lite.sqliteTable('nodes', { id: lite.integer(), parent: lite.integer() });
  const folders = lite.sqliteTable('folders', { id: lite.integer() });
  const related = relations(nodes, ({ one, many }) => ({
    above: one(nodes, { fields: [nodes.parent], references: [nodes.id], relationName: 'tree' }),
    children: many(nodes, { relationName: 'tree' }),
  }));
  const db = connect(':memory:', { schema: { nodes, related } });
  await db.run('CREATE TABLE nodes AS SELECT 7 AS id, NULL AS parent UNION SELECT 8, 7');
  const where = drizzle.permitted(seven('id'), nodes, folders);
  const found = await db.query.nodes.findMany({ with: { children: { where } } });
  assert.deepEqual(
    found.map((node) => node.children),
    [[], []],
  );
});

test('Knex and Kysely map names, and number the parameters with those of the query', () => {
  const options = { columns: { folder: 'd.folderId' } };
  const expected = 'select * from "docs" as "d" where "id" > $1 and ("d"."folder_id" = $2::bigint)';
  const pg = createKnex({ client: 'pg', wrapIdentifier: (name, quote) => quote(name.replace('Id', '_id')) });
  const query = pg('docs as d')
    .where('id', '>', 1)
    .where(knex.permitted(seven('folder'), pg, options));
  assert.deepEqual(query.toSQL().toNative(), { sql: expected, bindings: [1, '7'] });
  assert.throws(() => knex.permitted(seven('id'), createKnex({ client: 'mssql' })), { reason: 'UNSUPPORTED_DATABASE' });

  const dialect = new PostgresDialect({ pool: () => assert.fail() });
  const { sql, parameters } = new Kysely<{ docs: { id: number } }>({ dialect, plugins: [new CamelCasePlugin()] })
    .selectFrom('docs as d')
    .selectAll()
    .where('id', '>', 1)
    .where(kysely.permitted(seven('folder'), 'postgresql', options))
    .compile();
  assert.deepEqual([sql, parameters], [expected, [1, '7']]);
});

test('permittedSql takes the namespace of prisma-client-js, which has no Sql', () => {
  const filter = leaf('id', 'INT', 'IN', ids(25_000));
  assert.deepEqual(
    prisma.permittedSql(filter, { sql: sqltag }, 'mysql', { models }),
    prisma.permittedSql(filter, { Sql }, 'mysql', { models }),
  );
});

test('permittedSql needs the models, without which it would compare a mapped enum by its stored names', () => {
  for (const options of [undefined, {}, { models: [] }]) {
    assert.throws(() => prisma.permittedSql(seven('id'), { Sql }, 'mysql', untyped(options)), {
      reason: 'UNSUPPORTED_FILTER',
      message: /models/,
    });
  }
});

test('100,000 IDs take a few parameters', () => {
  for (const database of ['postgresql', 'mysql', 'sqlite'] as const)
    assert.ok(permitted(leaf('id', 'TEXT', 'IN', ids(100_000)), database).values.length < 5);
});

test('what a Prisma where object cannot express exactly points to raw SQL', () => {
  assert.throws(
    () => prisma.permitted(leaf('slug', 'TEXT', 'IN', ['a']), model, 'postgresql'),
    /collation of slug.*permittedSql/,
  );
  assert.throws(() => prisma.permitted(seven('folder'), model, 'sqlite'), { reason: 'UNKNOWN_COLUMN' });
  for (const filter of [
    leaf('id', 'TEXT', 'IN', ['007']),
    leaf('id', 'INT', 'IN', ids(901)),
    leaf('id', 'INT', 'IN', ['9007199254740993']),
    leaf('price', 'DECIMAL', 'LESS', ['0.10000000000000000001']),
    leaf('slug', 'TEXT', 'UNDER', ['/a/*']),
    leaf('slug', 'TEXT', 'SEGMENT'),
  ])
    assert.throws(() => prisma.permitted(filter, model, 'sqlite', { exactText: ['slug'] }), /permittedSql/);
});
