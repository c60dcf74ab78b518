// Verifies the reference's table of column types.
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';

import * as Prisma from '@prisma/client/runtime/client';
import { type ListFilter, Remit, RemitError } from '@remit-io/client';
import * as drizzle from '@remit-io/client/drizzle';
import * as knex from '@remit-io/client/knex';
import * as kysely from '@remit-io/client/kysely';
import * as prisma from '@remit-io/client/prisma';
import * as plain from '@remit-io/client/sql';
import * as mysqlCore from 'drizzle-orm/mysql-core';
import * as pgCore from 'drizzle-orm/pg-core';
import * as sqliteCore from 'drizzle-orm/sqlite-core';

import { untyped } from '../support/nodes.js';
import { builders } from './builders.js';
import { type ColumnCase, shared } from './cases.js';
import type { postgres } from './connections.js';
import { clientOf, type Rows } from './prisma.js';

type Query = (filter: ListFilter) => Promise<Rows>;

const all: ListFilter = { expression: { operator: 'ALWAYS' } };
const keys = (rows: Rows) =>
  rows
    .map(({ pk }) => Number(pk))
    .toSorted((a, b) => a - b)
    .join();

/** Compares each condition's filter with checks of all rows, as `read` returns them. */
async function outcome(remit: Remit, c: ColumnCase, list: Query, read = list): Promise<string> {
  const table = { resource: '/row/{pk:int}', values: { v: `{v:${c.kind}}` } };
  let result = 'exact';
  for (const condition of c.conditions) {
    try {
      const listed = keys(await list(await remit.listFilter(condition, 'read', table)));
      const query = (_: unknown, after: unknown) => (after ? [] : read(all));
      const allowed = keys(await remit.listPage(condition, 'read', table, { size: 100, query }));
      if (listed !== allowed) return `${condition} lists ${listed}, but checks allow ${allowed}`;
    } catch (error) {
      // Drizzle and Knex repeat the SQL, which has the messages, before the database's error.
      const message = String(untyped(error).cause ?? error).replace(/^.*select \* .*?\) - /s, '');
      const isClear =
        error instanceof RemitError
          ? ['INVALID_ROW', 'UNSUPPORTED_FILTER'].includes(error.reason)
          : message.includes('remit: ');
      if (!isClear) return message;
      result = 'error';
    }
  }
  return result;
}

function drizzleTable(database: plain.Database, c: ColumnCase) {
  const core = untyped(
    {
      postgresql: { ...pgCore, table: pgCore.pgTable },
      mysql: { ...mysqlCore, table: mysqlCore.mysqlTable, integer: mysqlCore.int },
      sqlite: { ...sqliteCore, table: sqliteCore.sqliteTable, boolean: sqliteCore.integer },
    }[database],
  );
  const fromDriver = { upper: (v: string) => v.toUpperCase(), cents: (v: number) => v / 100 }[c.conversion];
  const builder = c.drizzle === 'custom' ? core.customType({ dataType: () => c.sql, fromDriver }) : core[c.drizzle];
  const options = ['bigint', 'boolean'].includes(c.drizzle) ? { mode: c.drizzle } : {};
  return core.table(c.table, { pk: core.integer('pk'), v: builder('v', options) });
}

function prismaModels(database: plain.Database, adapter: unknown, cases: ColumnCase[], members: string) {
  const models = cases.map((c) => {
    const [type = '', native = ''] = c.prisma.split(' ');
    const fields = [
      { name: 'pk', kind: 'scalar', type: 'Int', attributes: ' @id' },
      { name: 'v', kind: type === 'Status' ? 'enum' : 'scalar', type, attributes: `? ${native}` },
    ];
    return [c.table, { dbName: c.table, fields }] as const;
  });
  return clientOf(database, adapter, Object.fromEntries(models), `enum Status {\n${members}\n@@map("status")\n}`);
}

export async function testColumnTypes(t: TestContext, connect: typeof postgres): Promise<void> {
  const cases = shared.column_types.filter((c) => c.server === connect.name);
  const remit = new Remit({ ...shared.remit, project: 'columns', timeoutMs: 60_000 });
  const [db, other] = [await connect('unused', { primary_key: 'pk', columns: [] }), builders(connect.name)];
  const { database } = db;
  const forPrisma = cases.filter((c) => c.prisma);
  const unmapped = prismaModels(database, db.adapter, forPrisma, 'draft // not @map("x")\nlive');
  const mapped = prismaModels(database, db.adapter, forPrisma, 'DRAFT @map("draft")\nLIVE @map(name: "live")');
  t.after(() =>
    Promise.all([
      db.close(),
      other.knex.destroy(),
      other.kysely.destroy(),
      unmapped.$disconnect(),
      mapped.$disconnect(),
    ]),
  );
  const wrong: string[] = [];
  for (const c of cases) {
    const verify = async (adapter: string, applies: unknown, list: Query, read?: Query) => {
      const got = applies ? await outcome(remit, c, list, read) : '';
      if (got !== c.outcomes[adapter]) wrong.push(`${c.server} | ${c.title} | ${adapter}: got "${got}"`);
    };
    const select = `SELECT * FROM ${c.table} WHERE `;
    const raw: Query[] = [
      (filter) => db.query(select + plain.permitted(filter, database).text, plain.permitted(filter, database).values),
      (filter) => other.knex(c.table).where(knex.permitted(filter, other.knex)),
      (filter) => other.kysely.selectFrom(c.table).selectAll().where(kysely.permitted(filter, database)).execute(),
    ];
    for (const query of raw) await verify('SQL, Knex, Kysely', !c.conversion, query);
    const schema = drizzleTable(database, c);
    await verify('Drizzle', true, (filter) =>
      untyped(db.orm).select().from(schema).where(drizzle.permitted(filter, schema)),
    );

    const client = c.conversion ? mapped : unmapped;
    const model = untyped(client)[c.table];
    const exactText = c.prisma === 'String' && !c.sql.includes('NOCASE') ? ['v'] : [];
    const findMany: Query = (filter) =>
      model.findMany({ where: prisma.permitted<typeof model>(filter, model, database, { exactText }) });
    const queryRaw: Query = (filter) =>
      client.$queryRaw(
        Prisma.sqltag`${Prisma.raw(select)} ${prisma.permittedSql(filter, Prisma, database, { models: [model] })}`,
      );
    await verify('Prisma `where`', c.prisma, findMany);
    await verify('Prisma SQL', c.prisma, queryRaw, findMany);
  }
  if (database === 'postgresql') {
    const filter = await remit.listFilter('v != draft', 'read', { resource: '/row/{pk:int}', values: { v: '{v}' } });
    const { text, values } = plain.permitted(filter, database);
    await assert.rejects(
      db.query(`SELECT FROM (SELECT 1 pk, '"draft"'::jsonb v) t WHERE ${text}`, values),
      /instead of jsonb/,
    );
  }
  assert.ok(cases.length > 0 && wrong.length === 0, `the reference is wrong:\n${wrong.join('\n')}`);
}
