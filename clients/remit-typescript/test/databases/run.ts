// Passes the shared cases through every renderer, in every database.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as Prisma from '@prisma/client/runtime/client';
import { type ListFilter, RemitError, ResourceList } from '@remit-io/client';
import * as drizzle from '@remit-io/client/drizzle';
import * as knex from '@remit-io/client/knex';
import * as kysely from '@remit-io/client/kysely';
import * as prisma from '@remit-io/client/prisma';
import * as plain from '@remit-io/client/sql';

import { untyped } from '../support/nodes.js';
import { builders } from './builders.js';
import { shared } from './cases.js';
import { testColumnTypes } from './column-types.js';
import { mariadb, mysql, postgres, sqlite } from './connections.js';
import { testCursors } from './cursors.js';
import { readPages } from './pages.js';
import { prismaClient, type Rows } from './prisma.js';

for (const [tableName, table] of Object.entries(shared.tables)) {
  const key = table.primary_key;
  const select = `SELECT ${key} FROM ${tableName} WHERE`;
  const lists = shared.lists.filter((c) => c.table === tableName);

  const verify = async ({ name, allowed }: { name: string; allowed: number[] }, query: Promise<Rows>) => {
    const rows = await query.catch((error: Error) =>
      assert.fail(`${name}: ${(error.cause instanceof Error ? error.cause : error).message.slice(-1000)}`),
    );
    const selected = rows.map((row) => Number(row[key])).toSorted((a, b) => a - b);
    assert.equal(`${name}: ${selected.join()}`, `${name}: ${allowed.join()}`);
  };

  for (const connect of [postgres, mariadb, mysql, sqlite]) {
    test(`${tableName} in ${connect.name}`, { skip: !(connect.name in shared) }, async (t) => {
      const step = connect === mariadb && !process.env.REMIT_NIGHTLY ? 3 : 1; // it gets the same SQL as MySQL
      const cases = shared.cases.filter((c, i) => c.table === tableName && i % step === 0);
      const verifyAll = async (query: (filter: ListFilter) => Promise<Rows>) => {
        for (const c of cases) await verify(c, query({ expression: c.filter }));
      };
      const db = await connect(tableName, table);
      const { database, dialect } = db;
      // Prisma's where objects need exact collations, which the table avoids on purpose.
      const copy = `${tableName}_for_prisma`;
      const client = prismaClient(database, db.adapter, copy, table);
      t.after(async () => {
        await client.$disconnect();
        await db.query(`DROP TABLE IF EXISTS ${copy}`);
        await db.close();
      });
      await db.query(
        `CREATE TABLE ${copy} AS SELECT ${table.columns.map((c) => db.exact(c)).join()} FROM ${tableName}`,
      );
      // The filter is within another, where Prisma drops what is empty.
      const findMany = (where: object) =>
        client.row.findMany({ where: { AND: [{ OR: [where, { [key]: -1 }] }] }, select: { [key]: true } });

      await t.test('plain SQL, which is the same as in Go', async () => {
        for (const c of cases) {
          const { text, values } = plain.permitted({ expression: c.filter }, database);
          await verify(c, db.query(`${select} ${text}`, values));
          // Go can bind 64-bit integers.
          const [got, want] = [text.replaceAll(/\+?CAST\(\? AS (INTEGER|SIGNED)\)/g, '?'), c.sql[dialect].where];
          assert.ok(got === want, `${c.name}:\n${got.slice(0, 2000)}\nGo has:\n${want.slice(0, 2000)}`);
        }
      });

      await t.test('Drizzle', () => verifyAll((filter) => db.select(drizzle.permitted(filter, db.schema))));

      const other = builders(connect.name);
      t.after(() => Promise.all([other.knex.destroy(), other.kysely.destroy()]));
      // Their SQL is that of the plain renderer, so a sample is enough for CI.
      const sample = cases.filter((_, i) => process.env.REMIT_NIGHTLY || i % 10 === 0);
      await t.test('Knex', async () => {
        for (const c of sample) {
          const where = knex.permitted({ expression: c.filter }, other.knex);
          await verify(c, other.knex(tableName).select(key).where(where));
        }
      });

      await t.test('Kysely', async () => {
        for (const c of sample) {
          const where = kysely.permitted({ expression: c.filter }, database);
          await verify(c, other.kysely.selectFrom(tableName).select(key).where(where).execute());
        }
      });

      await t.test('Prisma, raw', () =>
        verifyAll((filter) =>
          client.$queryRaw(
            Prisma.sqltag`${Prisma.raw(select)} ${prisma.permittedSql(filter, Prisma, database, { models: [client.row] })}`,
          ),
        ),
      );

      await t.test('Prisma, where', async (subtest) => {
        const exactText = table.columns.filter(({ type }) => type === 'TEXT').map(({ name }) => name);
        let expressed = 0;
        for (const c of cases) {
          try {
            await verify(c, findMany(prisma.permitted({ expression: c.filter }, client.row, database, { exactText })));
            expressed++;
          } catch (error) {
            if (!(error instanceof RemitError && error.message.includes('use permittedSql()'))) throw error;
          }
        }
        subtest.diagnostic(`${expressed} of ${cases.length} filters fit a where object`);
        assert.ok(cases.length < 100 || expressed > cases.length / 3);
      });

      // The other drivers round this table's 64-bit integers, unless they are configured not to.
      await t.test('pages, with each renderer in turn', { skip: connect !== postgres }, async () => {
        const byKey = new Map<unknown, Rows[number]>(
          (await db.query(`SELECT * FROM ${tableName}`)).map((row) => [row[key], row]),
        );
        const renderers: ((filter: ListFilter) => Promise<Rows>)[] = [
          (filter) => {
            const { text, values } = plain.permitted(filter, database);
            return db.query(`${select} ${text}`, values);
          },
          (filter) => db.select(drizzle.permitted(filter, db.schema)),
          (filter) => other.knex(tableName).select(key).where(knex.permitted(filter, other.knex)),
          (filter) =>
            other.kysely.selectFrom(tableName).select(key).where(kysely.permitted(filter, database)).execute(),
          (filter) =>
            client.$queryRaw(
              Prisma.sqltag`${Prisma.raw(select)} ${prisma.permittedSql(filter, Prisma, database, { models: [client.row] })}`,
            ),
        ];
        assert.ok(shared.pages.length >= renderers.length);
        for (const [i, c] of shared.pages.entries()) {
          const rows = await readPages(c, async (filter, after, limit) => {
            const selected = (await renderers[i % renderers.length]?.(filter)) ?? [];
            const keys = selected.map((row) => Number(row[key])).filter((pk) => !after || pk < Number(after[key]));
            return keys
              .toSorted((a, b) => b - a)
              .slice(0, limit)
              .map((pk) => byKey.get(pk) ?? {});
          });
          assert.equal(`${c.name}: ${rows.map((row) => Number(row[key])).join()}`, `${c.name}: ${c.allowed.join()}`);
        }
      });

      if (database === 'mysql') return;
      await t.test('lists of paths', async () => {
        for (const c of lists) {
          const list = new ResourceList(c.resources, c.closed);
          const { text, values } = (database === 'sqlite' ? plain.sqlite : plain.postgres)(list, c.column);
          await verify(c, db.query(`${select} ${text}`, values));
          await verify(c, db.select(drizzle.covered(list, untyped(db.schema)[c.column])));
          if (c.resources.length + c.closed.length <= 300 && !c.resources.join().includes('*'))
            await verify(c, findMany(prisma.covered(list, c.column, database)));
        }
      });
    });
  }
}

for (const connect of [postgres, mariadb, mysql, sqlite])
  test(`column types in ${connect.name}`, { skip: !(connect.name in shared) }, (t) => testColumnTypes(t, connect));

test('pagination as the manuals show it', { skip: !('postgres' in shared) }, testCursors);
