import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { createClient } from '@libsql/client';
import { ResourceList } from '@remit-io/client';
import { covered } from '@remit-io/client/drizzle';
import { postgres, sqlite } from '@remit-io/client/sql';
import { and, gte } from 'drizzle-orm';
import { drizzle as drizzleSQLite } from 'drizzle-orm/libsql';
import * as mysqlCore from 'drizzle-orm/mysql-core';
import { drizzle as drizzlePostgres } from 'drizzle-orm/node-postgres';
import * as pgCore from 'drizzle-orm/pg-core';
import * as sqliteCore from 'drizzle-orm/sqlite-core';
import { Client } from 'pg';

import { coveredIds, padded, Random } from './support/lists.js';
import { untyped } from './support/nodes.js';
import { startPostgres } from './support/postgres.js';

const rows = new Random(1).rows();
const values = rows.map((path, id) => ({ id, path, folded: path }));

const server = await startPostgres();
const pg = new Client(server.connection);
await pg.connect();
after(() => pg.end().then(() => server.stop()));
await pg.query(`CREATE EXTENSION citext; CREATE TABLE documents (id int, path text, folded citext);
  CREATE INDEX documents_path ON documents (path text_pattern_ops); SET enable_seqscan = off`);
const pgTable = pgCore.pgTable('documents', { id: pgCore.integer(), path: pgCore.text(), folded: pgCore.text() });
await drizzlePostgres(pg).insert(pgTable).values(values);

const lite = createClient({ url: ':memory:' });
await lite.executeMultiple(`CREATE TABLE documents (id int, path text, folded text COLLATE NOCASE);
  CREATE INDEX documents_path ON documents (path)`);
const liteTable = sqliteCore.sqliteTable('documents', {
  id: sqliteCore.integer(),
  path: sqliteCore.text(),
  folded: sqliteCore.text(),
});
await drizzleSQLite(lite).insert(liteTable).values(values);

type Column = 'path' | 'folded';

const ways: Record<string, (list: ResourceList, column: Column) => Promise<Record<string, unknown>[]>> = {
  'Drizzle with PostgreSQL': (list, column) =>
    drizzlePostgres(pg)
      .select()
      .from(pgTable)
      .where(and(gte(pgTable.id, 0), covered(list, pgTable[column])))
      .orderBy(pgTable.id),
  'Drizzle with SQLite': (list, column) =>
    drizzleSQLite(lite)
      .select()
      .from(liteTable)
      .where(and(gte(liteTable.id, 0), covered(list, liteTable[column])))
      .orderBy(liteTable.id),
  async 'plain PostgreSQL'(list, column) {
    const where = postgres(list, column, 2);
    return (
      await pg.query(`SELECT id FROM documents WHERE id >= $1 AND ${where.text} ORDER BY id`, [0, ...where.values])
    ).rows;
  },
  async 'plain SQLite'(list, column) {
    const where = sqlite(list, column);
    return (await lite.execute(`SELECT id FROM documents WHERE ${where.text} ORDER BY id`, where.values)).rows;
  },
};

for (const [seed, [name, select]] of Object.entries(ways).entries()) {
  const compare = async (list: ResourceList, column: Column, same = list) => {
    const selected = (await select(list, column)).map(({ id }) => id);
    assert.deepEqual(selected, coveredIds(same, rows), JSON.stringify(same));
    return selected.length;
  };

  test(`${name} selects what random lists cover, also in a column that ignores case`, async () => {
    const random = new Random(seed + 2);
    let selected = 0;
    for (let i = 0; i < 120; i++) selected += await compare(random.list(true), i % 3 === 0 ? 'folded' : 'path');
    assert.ok(selected > 1000);
    assert.equal(await compare(new ResourceList([], ['/a']), 'path'), 0);
    assert.equal(await compare(new ResourceList(['/'], []), 'path'), rows.length - 1);
  });

  test(`${name} takes thousands of resources`, async () => {
    const random = new Random(seed + 20);
    for (const count of [190, 190, 201, 201, 401, 401, 401, 5000, 20_000]) {
      const list = random.list(true);
      await compare(padded(list, count), 'path', list);
    }
  });
}

test('an index finds the rows of plain resources', async () => {
  for (const list of [new ResourceList(['/a/b', '/c'], []), new ResourceList(['/a', '/a/b/c'], ['/a/b'])]) {
    const [forPostgres, forSQLite] = [postgres(list, 'path'), sqlite(list, 'path')];
    const plan = JSON.stringify(
      (await pg.query(`EXPLAIN SELECT id FROM documents WHERE ${forPostgres.text}`, forPostgres.values)).rows,
    );
    assert.match(plan, /Index Cond: .*~>=~/);
    assert.doesNotMatch(plan, /Seq Scan/);
    const steps = await lite.execute(
      `EXPLAIN QUERY PLAN SELECT id FROM documents WHERE ${forSQLite.text}`,
      forSQLite.values,
    );
    assert.match(JSON.stringify(steps.rows), /USING INDEX documents_path/);
    assert.doesNotMatch(JSON.stringify(steps.rows), /SCAN documents/);
  }
});

test("SQLite's program for a list with closed resources grows only with the list", async () => {
  const where = sqlite(padded(new ResourceList(['/a'], ['/a', '/b']), 100), 'path');
  const program = await lite.execute(`EXPLAIN SELECT id FROM documents WHERE id >= 0 AND ${where.text}`, where.values);
  assert.ok(program.rows.length < 10_000, `it has ${program.rows.length} steps`);
});

test('the first page does not compare each row with each resource', async () => {
  await pg.query(`CREATE TABLE many AS SELECT id, '/documents/' || id AS path FROM generate_series(1, 50000) id;
    ALTER TABLE many ADD PRIMARY KEY (id); CREATE INDEX ON many (path text_pattern_ops); ANALYZE many`);
  for (const length of [390, 401]) {
    const { text, values: parameters } = postgres(
      new ResourceList(
        Array.from({ length }, (_, i) => `/documents/${i * 100}`),
        [],
      ),
      'path',
    );
    const plan = await pg.query(`EXPLAIN SELECT id FROM many WHERE ${text} ORDER BY id LIMIT 50`, parameters);
    assert.doesNotMatch(JSON.stringify(plan.rows), /Join Filter| OR /);
  }
});

test('other databases are refused', () => {
  const { path } = mysqlCore.mysqlTable('documents', { path: mysqlCore.text() });
  assert.throws(() => covered(new ResourceList([], []), untyped(path)), { reason: 'UNSUPPORTED_DATABASE' });
});
