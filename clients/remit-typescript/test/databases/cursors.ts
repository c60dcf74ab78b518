// listPage with the pagination of each library's manual, in PostgreSQL.
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';

import { type ListPageOptions, Remit } from '@remit-io/client';
import * as drizzle from '@remit-io/client/drizzle';
import * as knex from '@remit-io/client/knex';
import * as kysely from '@remit-io/client/kysely';
import * as prisma from '@remit-io/client/prisma';
import { and, eq, gt, or } from 'drizzle-orm';
import { integer, pgTable, timestamp } from 'drizzle-orm/pg-core';

import { untyped } from '../support/nodes.js';
import { builders } from './builders.js';
import { shared } from './cases.js';
import { postgres } from './connections.js';
import { prismaClient, type Rows } from './prisma.js';

type Query = ListPageOptions<Rows[number]>['query'];

const size = 3;
const allowed = [1, 2, 3, 4, 50, 100, 101, 150, 200, 201, 202, 250, 300];
const posts = pgTable('posts', { id: integer(), millis: timestamp({ withTimezone: true }) });

export async function testCursors(t: TestContext): Promise<void> {
  const table = { primary_key: 'id', columns: [{ name: 'id', type: 'INT' as const, postgres: 'integer' }] };
  const [db, other] = [await postgres('posts', table), builders('postgres')];
  const client = prismaClient('postgresql', db.adapter, 'posts', table);
  t.after(() => Promise.all([db.close(), other.knex.destroy(), other.kysely.destroy(), client.$disconnect()]));
  await db.query(`DROP TABLE IF EXISTS posts; CREATE TABLE posts AS
    SELECT id, start + id / 100 * interval '1 s' millis, start + interval '5 us' same, start + id * interval '1.000001 s' apart
    FROM generate_series(1, 300) id, CAST('2030-01-01' AS timestamptz) start`);
  const remit = new Remit({ ...shared.remit, project: 'columns', timeoutMs: 60_000 });
  await remit.apply(
    allowed.map((id) => ({ kind: 'grant', principal: 'anna', resource: `/post/${id}`, permissions: ['read'] })),
  );

  const byCursor: Query = (filter, after, take) =>
    client.row.findMany({
      where: prisma.permitted(filter, client.row, 'postgresql'),
      ...(after && { cursor: { id: after.id }, skip: 1 }),
      orderBy: { id: 'asc' },
      take,
    });
  const byTime =
    (column: string, order: string): Query =>
    (filter, after, limit) => {
      const query = other
        .knex('posts')
        .where(knex.permitted(filter, other.knex))
        .orderBy(column, order)
        .orderBy('id', order)
        .limit(limit);
      return after
        ? query.whereRaw(`(??, id) ${order === 'asc' ? '>' : '<'} (?, ?)`, untyped([column, after[column], after.id]))
        : query;
    };
  const byTwoColumns: Query = (filter, after, limit) => {
    const { id, millis } = untyped(after ?? {});
    const follows = after && or(gt(posts.millis, millis), and(eq(posts.millis, millis), gt(posts.id, id)));
    return untyped(db.orm)
      .select()
      .from(posts)
      .where(and(drizzle.permitted(filter, posts), follows))
      .orderBy(posts.millis, posts.id)
      .limit(limit);
  };
  const thirdPage: Query = (filter, _, limit) =>
    other.kysely
      .selectFrom('posts')
      .selectAll()
      .where(kysely.permitted(filter, 'postgresql'))
      .orderBy('id')
      .offset(2 * size)
      .limit(limit)
      .execute();

  // With the cap, the helper starts with checks, and changes to the filter where few rows are allowed.
  for (const maxValues of [undefined, 333]) {
    const page = (query: Query, after?: Rows[number]) =>
      remit.listPage('anna', 'read', { resource: '/post/{id:int}' }, { size, maxValues, query, after });
    const ids = async (query: Query, column = 'id', after?: Rows[number]): Promise<unknown[]> => {
      const rows = await page(query, after);
      const last = rows[size - 1];
      return [
        ...rows.map(({ id }) => id),
        ...(last ? await ids(query, column, { id: last.id, [column]: last[column] }) : []),
      ];
    };
    assert.deepEqual(await ids(byCursor), allowed);
    assert.deepEqual(await ids(byCursor, 'id', { id: 5 }), allowed.slice(4), 'after a row that is no longer allowed');
    assert.deepEqual(await ids(byTwoColumns, 'millis'), allowed);
    assert.deepEqual(
      (await page(thirdPage, { id: 100 })).map(({ id }) => id),
      allowed.slice(6, 9),
    );
    for (const column of ['millis', 'apart'])
      assert.deepEqual(await ids(byTime(column, 'desc'), column), allowed.toReversed());
    const ownLimit: Query = (filter, after) => byTime('same', 'desc')(filter, after, size);
    await assert.rejects(ids(ownLimit, 'same'), { reason: 'CURSOR_INEXACT' });
    await assert.rejects(ids(byTime('same', 'desc'), 'same'), { reason: 'CURSOR_INEXACT' });
    for (const column of ['same', 'apart'])
      await assert.rejects(ids(byTime(column, 'asc'), column), { reason: /^CURSOR_/ });
  }
}
