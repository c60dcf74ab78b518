// The tests that an authorizer must pass with the database object of each library.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { after, test } from 'node:test';

import { Authorizer, type Database, Remit } from '@remit-io/client';
import { startMappingFixture, startNode } from '@remit-io/client/fixture';
import { Authorization } from '@remit-io/client/next';
import { Pool, type PoolConfig } from 'pg';

import { startPostgres } from './postgres.js';

export const poolSize = 3;

export interface Library {
  readonly db: Database;
  /** Runs work in a transaction with the database's default isolation level. */
  transaction(work: (tx: Database, execute: (sql: string) => PromiseLike<unknown>) => Promise<void>): Promise<unknown>;
  close(): Promise<unknown>;
}

/** Opens a pool. The isolation level is a default of its user. */
export type Open = (connection: { host: string; user: string; database: string; max: number }) => Library;

const testdata = '../../scripts/tests/frameworks/testdata';
export const files = { policy: `${testdata}/policy.yaml`, mapping: `${testdata}/mapping.yaml` };
export const tablesFile = `${testdata}/tables.sql`;

const reads = (authorizer: Authorizer) => authorizer.checkPath('page.read', '/ws/1/page/1');
const job = (client: Remit, db: Database, user = 'user:1') =>
  new Authorization(client, db, { subject: () => user, waitMs: 0 }).job(user);

/** Starts a node and PostgreSQL. The relay has delivered all rows but the removal of user 3. */
async function startServers(): Promise<{ remit: Remit; connection: PoolConfig & { host: string } }> {
  const [node, postgres] = await Promise.all([startNode({ policy: files.policy }), startPostgres()]);
  const admin = new Pool(postgres.connection).on('error', () => {});
  after(() => admin.end().then(() => Promise.all([node.stop(), postgres.stop()])));
  await admin.query(readFileSync(tablesFile, 'utf8'));
  await admin.query(`INSERT INTO members VALUES (1, 3, 'viewer');
    CREATE USER strict SUPERUSER; ALTER USER strict SET default_transaction_isolation = 'serializable'`);
  const database = `postgres:///postgres?${new URLSearchParams(postgres.connection).toString()}`;
  await node.cli('sync', 'init', '--database', database, '--mapping', files.mapping);
  const relay = spawn(process.env.REMIT_BINARY ?? 'remit', ['sync', '--database', database], { env: node.env });
  try {
    await new Authorizer(node.client, admin, 'user:1', { waitMs: 60_000 }).refresh();
  } finally {
    relay.kill();
    await once(relay, 'exit');
  }
  await admin.query('DELETE FROM members WHERE user_id = 3');
  return { remit: node.client, connection: postgres.connection };
}

/** Fills the pool with transactions, and only then runs work in each. */
async function inFullPool(library: Library, work: (tx: Database) => Promise<void>): Promise<void> {
  const allBegun = barrier();
  const allEnded = barrier();
  const run = async (tx: Database) => {
    await allBegun();
    await work(tx).finally(allEnded);
  };
  await Promise.all(Array.from({ length: poolSize }, () => library.transaction(run)));
}

function barrier(): () => Promise<void> {
  const waiting: (() => void)[] = [];
  return () =>
    new Promise((resolve) => {
      waiting.push(resolve);
      if (waiting.length === poolSize) waiting.forEach((release) => release());
    });
}

export async function testLibraries(libraries: Record<string, Open>): Promise<void> {
  const { remit, connection } = await startServers();
  const followed = new Remit({ key: 'unused' });
  const fixture = await startMappingFixture(followed, files);
  after(fixture.stop);

  for (const [name, open] of Object.entries(libraries)) {
    const testAs = (user: string, title: string, run: (library: Library) => Promise<unknown>): void =>
      void test(`${name}: ${title}`, async (t) => {
        const library = open({ host: connection.host, user, database: 'postgres', max: poolSize });
        t.after(() => library.close());
        await run(library);
      });
    const assertFresh = async (db: Database) => {
      assert.equal(await reads(new Authorizer(remit, db, 'user:1')), true);
      await assert.rejects(reads(new Authorizer(remit, db, 'user:3', { waitMs: 0 })), { reason: 'RELAY_BEHIND' });
    };

    testAs('postgres', 'a pool and a transaction see an undelivered revocation', async (library) => {
      await assertFresh(library.db);
      await library.transaction(assertFresh);
    });

    testAs(
      'strict',
      'at another isolation level, a pool works, and a transaction fails but stays usable',
      async (library) => {
        await assertFresh(library.db);
        await library.transaction(async (tx, execute) => {
          await assert.rejects(reads(new Authorizer(remit, tx, 'user:1')), {
            reason: 'FRESHNESS_UNKNOWN',
            message: /not READ COMMITTED/,
          });
          await execute('SELECT 1');
        });
      },
    );

    testAs('postgres', 'a full pool does not deadlock', async (library) => {
      await inFullPool(library, async (tx) => assert.equal(await reads(job(remit, library.db).using(tx)), true));
      const error = { reason: 'FRESHNESS_UNKNOWN', message: /within 1000 ms.*using\(tx\)/ };
      await inFullPool(library, () => assert.rejects(reads(job(remit, library.db)), error));
    });

    testAs('postgres', "the fixture sees a transaction's rows", (library) =>
      library.transaction(async (tx, execute) => {
        await execute(`INSERT INTO members VALUES (1, 4, 'viewer')`);
        assert.equal(await reads(job(followed, tx, 'user:4')), true);
        assert.equal(await reads(job(followed, library.db, 'user:4')), false);
        await execute('DELETE FROM members WHERE user_id = 4');
      }),
    );

    testAs(
      'postgres',
      'the fixture, like a relay, rejects a transaction that has truncated a table',
      async (library) => {
        const rollback = new Error('roll back');
        const truncating = library.transaction(async (tx, execute) => {
          await execute('TRUNCATE members');
          for (const client of [remit, followed]) {
            await assert.rejects(reads(job(client, tx)), { reason: 'FRESHNESS_UNKNOWN', message: /has altered/ });
          }
          throw rollback;
        });
        await assert.rejects(truncating, rollback);
      },
    );

    test(`${name}: the fixture rejects what a relay's authorizer rejects`, async (t) => {
      const library = open({ host: connection.host, user: 'strict', database: 'postgres', max: poolSize });
      t.after(() => library.close());
      assert.equal(await reads(job(followed, library.db)), true);
      await library.transaction(async (tx) => {
        await assert.rejects(reads(job(followed, tx)), { reason: 'FRESHNESS_UNKNOWN' });
        await assert.rejects(reads(new Authorizer(followed, tx, 'user:1')), { reason: 'FRESHNESS_UNKNOWN' });
      });
    });
  }
}
