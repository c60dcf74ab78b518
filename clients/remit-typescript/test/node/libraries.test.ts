import assert from 'node:assert/strict';
import { test } from 'node:test';

import { createClient } from '@libsql/client';
import { Authorizer, noMapping, Remit } from '@remit-io/client';
import { startMappingFixture } from '@remit-io/client/fixture';
import { drizzle as onLibsql } from 'drizzle-orm/libsql';
import { drizzle as onMysql } from 'drizzle-orm/mysql2';
import { drizzle as onPg } from 'drizzle-orm/node-postgres';
import { drizzle as onProxy } from 'drizzle-orm/pg-proxy';
import { drizzle as onPostgresJs } from 'drizzle-orm/postgres-js';
import knex from 'knex';
import { Kysely, ParseJSONResultsPlugin, PostgresDialect, sql } from 'kysely';
import { Pool, type PoolConfig } from 'pg';
import postgres from 'postgres';

import { files, testLibraries } from '../support/libraries.js';
import { untyped } from '../support/nodes.js';

const poolOf = (connection: PoolConfig) => new Pool(connection).on('error', () => {});

await testLibraries({
  pg(connection) {
    const db = poolOf(connection);
    return {
      db,
      async transaction(work) {
        const tx = await db.connect();
        await tx.query('BEGIN');
        await work(tx, (text) => tx.query(text)).finally(() => tx.query('ROLLBACK').then(() => tx.release()));
      },
      close: () => db.end(),
    };
  },
  'postgres.js'(connection) {
    const db = postgres(connection);
    return { db, transaction: (work) => db.begin((tx) => work(tx, (text) => tx.unsafe(text))), close: () => db.end() };
  },
  'Drizzle on pg'(connection) {
    const db = onPg(poolOf(connection));
    return {
      db,
      transaction: (work) => db.transaction((tx) => work(tx, (text) => tx.execute(text))),
      close: () => db.$client.end(),
    };
  },
  'Drizzle on postgres.js'(connection) {
    const db = onPostgresJs(postgres(connection));
    return {
      db,
      transaction: (work) => db.transaction((tx) => work(tx, (text) => tx.execute(text))),
      close: () => db.$client.end(),
    };
  },
  Knex({ max, ...connection }) {
    const db = knex({ client: 'pg', connection, pool: { min: 0, max } });
    return {
      db,
      transaction: (work) => db.transaction((tx) => work(tx, (text) => tx.raw(text))),
      close: () => db.destroy(),
    };
  },
  Kysely(connection) {
    const dialect = new PostgresDialect({ pool: poolOf(connection) });
    const db = new Kysely({ dialect, plugins: [new ParseJSONResultsPlugin()] });
    return {
      db,
      transaction: (work) => db.transaction().execute((tx) => work(tx, (text) => sql.raw(text).execute(tx))),
      close: () => db.destroy(),
    };
  },
  'Kysely with BEGIN on one connection'(connection) {
    const db = new Kysely({ dialect: new PostgresDialect({ pool: poolOf(connection) }) });
    return {
      db,
      transaction: (work) =>
        db.connection().execute(async (tx) => {
          const execute = (text: string) => sql.raw(text).execute(tx);
          await execute('BEGIN');
          await work(tx, execute).finally(() => execute('ROLLBACK'));
        }),
      close: () => db.destroy(),
    };
  },
});

test("Drizzle's other drivers get the query through their session", async (t) => {
  const remote = t.mock.fn((_sql: string, _params: unknown[]) => Promise.resolve({ rows: [{ result: '{"mark":1}' }] }));
  const authorizer = new Authorizer(new Remit({ key: 'unused' }), onProxy(remote), 'user:1', { tenant: '/ws/1' });
  await assert.rejects(authorizer.token(), { reason: 'FRESHNESS_UNKNOWN', message: /"mark":1/ });
  assert.deepEqual(remote.mock.calls[0]?.arguments[1].slice(0, 2), ['/ws/1', 'user:1']);
});

test('Drizzle on MySQL is rejected at once, although its client has a query method', () => {
  const db = onMysql({ client: untyped({ query: () => assert.fail('a query') }) });
  assert.throws(() => new Authorizer(new Remit({ key: 'unused' }), untyped(db), 'user:1'), {
    reason: 'UNSUPPORTED_DATABASE',
  });
});

const failing = (message: string) =>
  new Authorizer(new Remit({ key: 'unused' }), { query: () => Promise.reject(new Error(message)) }, 'user:1').token();

test('only a missing schema points to the fixture', async () => {
  await assert.rejects(failing('schema "remit_sync" does not exist'), { message: /needs the mapping fixture/ });
  await assert.rejects(failing('connection refused'), { message: /connection refused$/ });
});

test('the fixture says what it needs instead of SQLite or noMapping', async (t) => {
  const remit = new Remit({ key: 'unused' });
  t.after((await startMappingFixture(remit, files)).stop);
  const sqlite = createClient({ url: ':memory:' });
  const message = /needs PostgreSQL/;
  assert.throws(() => new Authorizer(remit, untyped(onLibsql(sqlite)), 'user:1'), {
    reason: 'UNSUPPORTED_DATABASE',
    message,
  });
  const db = { query: (text: string) => sqlite.execute(text) };
  await assert.rejects(new Authorizer(remit, db, 'user:1').token(), { reason: 'FIXTURE_FAILED', message });
  await assert.rejects(new Authorizer(remit, noMapping, 'user:1').token(), { reason: 'INVALID_SETTING' });
});
