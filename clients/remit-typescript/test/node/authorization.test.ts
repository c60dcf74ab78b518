import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

import { Authorizer, type Database, Remit } from '@remit-io/client';
import { Authorization } from '@remit-io/client/express';
import { startMappingFixture, startNode } from '@remit-io/client/fixture';
import express from 'express';
import { Client, type ClientConfig } from 'pg';

import { files, tablesFile } from '../support/libraries.js';
import { startPostgres, startStandby } from '../support/postgres.js';
import { listen } from '../support/servers.js';

async function connect(config: ClientConfig): Promise<Client> {
  const client = new Client(config);
  await client.connect();
  return client;
}

const remit = new Remit({ key: 'unused' });
const fixture = await startMappingFixture(remit, files);
const postgres = await startPostgres();
const connection = await connect(postgres.connection);
after(async () => {
  await connection.end();
  await Promise.all([fixture.stop(), postgres.stop()]);
});
await connection.query(readFileSync(tablesFile, 'utf8'));

const subject = () => 'user:4';
const reads = (db: Database, allowStandby: boolean) =>
  new Authorization(remit, db, { subject, allowStandby }).job('user:1').checkPath('page.read', '/ws/1/page/1');

test('with the fixture, a guard sees the uncommitted rows of its connection', async (t) => {
  const guard = new Authorization(remit, connection, { subject }).guard('page.read', '/ws/{ws}/page/{id}');
  const app = express().get('/ws/:ws/pages/:id', guard, (_, response) => void response.send('ok'));
  const port = await listen(t, http.createServer(app));
  const status = async () => (await fetch(`http://127.0.0.1:${port}/ws/1/pages/1`)).status;

  await connection.query(`BEGIN; INSERT INTO members VALUES (1, 4, 'viewer')`);
  assert.equal(await status(), 200);
  await connection.query('ROLLBACK');
  assert.equal(await status(), 403);
});

test('the fixture rejects a transaction that has altered a mapped table', async (t) => {
  t.after(() => connection.query('ROLLBACK'));
  for (const sql of ['TRUNCATE pages', 'SAVEPOINT a; ALTER TABLE members ALTER user_id TYPE bigint; RELEASE a']) {
    await connection.query(`BEGIN; ${sql}`);
    const expected = { reason: 'FRESHNESS_UNKNOWN', message: /altered the mapped table/ };
    await assert.rejects(reads(connection, false), expected);
    await assert.rejects(new Authorizer(remit, connection, 'user:1').checkPath('page.read', '/ws/1/page/1'), expected);
    await connection.query('ROLLBACK');
  }
  await connection.query('BEGIN; CREATE TABLE other (id int); SELECT FROM other; LOCK members');
  assert.equal(await reads(connection, false), true);
});

test('the fixture accepts a standby only with the option, and only in READ COMMITTED', async (t) => {
  const standby = await startStandby(postgres.connection.host);
  const replica = await connect(standby.connection);
  t.after(() => replica.end().then(() => standby.stop()));

  await assert.rejects(reads(replica, false), { reason: 'FRESHNESS_UNKNOWN', message: /allowStandby accepts/ });
  assert.equal(await reads(replica, true), true);
  await replica.query('BEGIN ISOLATION LEVEL REPEATABLE READ');
  await assert.rejects(reads(replica, true), { reason: 'FRESHNESS_UNKNOWN', message: /not READ COMMITTED/ });
});

for (const [name, ending] of [
  ['closes its client', 'remit.close()'],
  ['just ends', ''],
]) {
  test(`a node counts the prefetched comparisons of a process that ${name}`, { timeout: 120_000 }, async (t) => {
    const node = await startNode({ policy: files.policy });
    t.after(node.stop);
    const script = `import { Authorizer, noMapping, Remit } from '@remit-io/client';
      const remit = new Remit(${JSON.stringify({ url: node.url, key: node.key, project: node.project })});
      const authorizer = new Authorizer(remit, noMapping, 'user:1');
      const pages = ['/ws/1/page/1', '/ws/1/page/2', '/ws/1/page/3'];
      await authorizer.prefetchPaths(['page.read'], pages);
      for (const page of pages) await authorizer.checkPath('page.read', page, { expected: false });
      ${ending}`;
    await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script]);

    const report = () => node.cli('mismatches', '-o', 'json').catch(() => undefined); // it fails until something is compared
    let printed = await report();
    while (printed === undefined) {
      await sleep(50, undefined, { signal: t.signal });
      printed = await report();
    }
    assert.equal(Number(JSON.parse(printed).compared), 3);
  });
}
