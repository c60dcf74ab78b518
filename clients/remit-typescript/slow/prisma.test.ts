import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { PrismaLibSql } from '@prisma/adapter-libsql';
import { PrismaPg } from '@prisma/adapter-pg';
import { type Expression, ResourceList } from '@remit-io/client';
import { covered, permitted, permittedSql, type Provider } from '@remit-io/client/prisma';
import * as sql from '@remit-io/client/sql';

import { coveredIds, padded, Random } from '../test/support/lists.js';
import { untyped } from '../test/support/nodes.js';
import { startPostgres } from '../test/support/postgres.js';
import * as classic from './generated/postgresql-classic/index.js';
import { Prisma, PrismaClient as PostgresClient } from './generated/postgresql/client.js';
import * as classicSQLite from './generated/sqlite-classic/index.js';
import { PrismaClient as SQLiteClient } from './generated/sqlite/client.js';

const server = await startPostgres();
const pg = new PostgresClient({ adapter: new PrismaPg(server.connection) });
const lite = new SQLiteClient({ adapter: new PrismaLibSql({ url: ':memory:' }) });
// These come from the generator prisma-client-js, and the others from prisma-client.
const classicPg = new classic.PrismaClient({ adapter: new PrismaPg(server.connection) });
const classicLite = new classicSQLite.PrismaClient({ adapter: new PrismaLibSql({ url: ':memory:' }) });
after(() => Promise.all([pg.$disconnect(), classicPg.$disconnect()]).then(() => server.stop()));

const rows = new Random(1).rows();
for (const prisma of [pg, lite]) {
  await prisma.$executeRawUnsafe('CREATE TABLE documents (id int PRIMARY KEY, path text)');
  for (const [id, path] of rows.entries()) await prisma.$executeRaw`INSERT INTO documents VALUES (${id}, ${path})`;
}

// The filter is within others, where Prisma drops what is empty.
const select = {
  postgresql: (list: ResourceList) =>
    pg.document.findMany({
      where: { AND: [{ id: { gte: 0 } }, covered(list, 'path', 'postgresql')] },
      orderBy: { id: 'asc' },
    }),
  sqlite: (list: ResourceList) =>
    lite.document.findMany({
      where: { AND: [{ id: { gte: 0 } }, covered(list, 'path', 'sqlite')] },
      orderBy: { id: 'asc' },
    }),
};

const idsOf = (selected: { id: number }[]) => selected.map(({ id }) => id);

for (const [provider, most, prisma, condition] of [
  ['postgresql', 10_000, pg, sql.postgres],
  ['sqlite', 300, lite, sql.sqlite],
] satisfies [Provider, number, unknown, unknown][]) {
  test(`with ${provider}, Prisma selects what random lists cover`, async () => {
    const random = new Random(2);
    const lists = [
      new ResourceList([], []),
      new ResourceList(['/'], []),
      ...Array.from({ length: 300 }, () => random.list(false)),
    ];
    for (const list of lists)
      assert.deepEqual(idsOf(await select[provider](list)), coveredIds(list, rows), JSON.stringify(list));
  });

  test(`with ${provider}, grouping the resources of a long list keeps its rows`, async () => {
    const random = new Random(4);
    for (let i = 0; i < 10; i++) {
      const deep = Array.from({ length: 300 }, () => random.resource()).filter((uri) => uri.split('/').length > 3);
      const list = new ResourceList([...deep, '/a/\uff21'], []);
      assert.deepEqual(idsOf(await select[provider](list)), coveredIds(list, rows), JSON.stringify(list));
    }
  });

  test(`with ${provider}, it takes ${most} resources, and refuses more and wildcards`, async () => {
    const list = new ResourceList(['/a', '/a/A/a'], ['/a/A']);
    assert.deepEqual(idsOf(await select[provider](padded(list, most - 3))), coveredIds(list, rows));
    assert.throws(() => covered(padded(list, most - 2), 'path', provider), { reason: 'UNSUPPORTED_LIST' });
    assert.throws(() => covered(new ResourceList(['/a/*'], []), 'path', provider), { reason: 'UNSUPPORTED_LIST' });
  });

  test(`with ${provider}, a raw query takes what filters cannot say`, async () => {
    const random = new Random(3);
    for (let i = 0; i < 20; i++) {
      const list = random.list(true);
      const { text, values } = condition(padded(list, 20_000), 'path');
      const selected = await prisma.$queryRawUnsafe<{ id: number }[]>(
        `SELECT id FROM documents WHERE ${text} ORDER BY id`,
        ...values,
      );
      assert.deepEqual(idsOf(selected), coveredIds(list, rows), JSON.stringify(list));
    }
  });
}

test('list filters work with the required, mapped and enum fields of a client from each generator', async () => {
  await pg.$executeRaw`CREATE TYPE "Status" AS ENUM ('draft', 'published')`;
  for (const prisma of [pg, lite, classicLite]) {
    await prisma.$executeRaw`CREATE TABLE posts (id int PRIMARY KEY, folder_id bigint, slug text, status "Status")`;
    await prisma.$executeRaw`INSERT INTO posts VALUES (1, NULL, 'a', 'draft'), (2, 9007199254740993, 'A', 'published'), (3, 9007199254740992, 'a ', 'draft')`;
  }
  const id = { name: 'id', type: 'INT' } as const;
  const folder = { name: 'folderId', type: 'INT' } as const;
  const status = { name: 'status', type: 'TEXT' } as const;
  const cases: [Expression, number[]][] = [
    [{ operator: 'ALWAYS' }, [1, 2, 3]],
    [{ operator: 'NEVER' }, []],
    [{ operator: 'NOT_NULL', columns: [id], values: [] }, [1, 2, 3]],
    [{ operator: 'NOT_NULL', columns: [folder], values: [] }, [2, 3]],
    [{ operator: 'IN', columns: [id], values: ['1', '99999999999'] }, [1]],
    [{ operator: 'NOT_IN', columns: [id], values: ['99999999999'] }, [1, 2, 3]],
    [{ operator: 'NOT_IN', columns: [folder], values: ['9007199254740993'] }, [3]],
    [{ operator: 'NOT_IN', columns: [id, folder], values: ['2', '9007199254740993'] }, [3]],
    [{ operator: 'IN', columns: [{ name: 'slug', type: 'TEXT' }], values: ['a'] }, [1]],
    [{ operator: 'IN', columns: [status], values: ['published'] }, [2]],
    [{ operator: 'NOT_IN', columns: [status], values: ['published'] }, [1, 3]],
  ];
  for (const [expression, expected] of cases) {
    const [filter, page, exactText] = [
      { expression },
      { select: { id: true }, orderBy: { id: 'asc' } },
      ['slug'],
    ] as const;
    const columns = { folderId: 'folder_id' };
    const raw = permittedSql(filter, Prisma, 'postgresql', { columns, models: [pg.post] });
    const classicRaw: classic.Prisma.Sql = permittedSql(filter, classic.Prisma, 'postgresql', {
      columns,
      models: [classicPg.post],
    });
    const classicLiteRaw = permittedSql(filter, classicSQLite.Prisma, 'sqlite', {
      columns,
      models: [classicLite.post],
    });
    for (const query of [
      pg.post.findMany({ where: permitted(filter, pg.post, 'postgresql', { exactText }), ...page }),
      lite.post.findMany({ where: { OR: [permitted(filter, lite.post, 'sqlite', { exactText })] }, ...page }),
      pg.$queryRaw<{ id: number }[]>`SELECT id FROM posts WHERE id > ${0} AND ${raw} ORDER BY id`,
      classicPg.post.findMany({ where: permitted(filter, classicPg.post, 'postgresql', { exactText }), ...page }),
      classicLite.post.findMany({ where: permitted(filter, classicLite.post, 'sqlite', { exactText }), ...page }),
      classicPg.$queryRaw<{ id: number }[]>`SELECT id FROM posts WHERE id > ${0} AND ${classicRaw} ORDER BY id`,
      classicLite.$queryRaw<{ id: number }[]>`SELECT id FROM posts WHERE id > ${0} AND ${classicLiteRaw} ORDER BY id`,
    ])
      assert.deepEqual(idsOf(await query), expected, JSON.stringify(expression));
  }
});

test('other databases are refused', () => {
  assert.throws(() => covered(new ResourceList([], []), 'path', untyped('mysql')), { reason: 'UNSUPPORTED_DATABASE' });
});
