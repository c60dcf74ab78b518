import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { after, test } from 'node:test';

import { startNode } from '@remit-io/client/fixture';
import * as outbox from '@remit-io/client/outbox';
import { Client } from 'pg';

import { policy, reader } from '../support/fixture.js';
import { question, untyped } from '../support/nodes.js';
import { startPostgres } from '../support/postgres.js';

const [node, postgres] = [await startNode({ policy }), await startPostgres()];
const db = new Client(postgres.connection);
await db.connect();
after(async () => {
  await db.end();
  await Promise.all([node.stop(), postgres.stop()]);
});
const database = `postgres:///postgres?${new URLSearchParams(postgres.connection).toString()}`;
await node.cli('sync', 'init', '--database', database);

test('invalid rows are rejected before the insert', () => {
  assert.throws(() => outbox.row('', [reader('anna')]), { reason: 'INCOMPLETE_REQUEST' });
  assert.throws(() => outbox.row('ws', []), { reason: 'INVALID_BATCH_SIZE' });
  assert.throws(() => outbox.row('ws', [reader('anna')], untyped({ until: new Date() })), { reason: 'INVALID_END' });
});

test('a row is part of its transaction, and waiting for it can time out or be aborted', async () => {
  await db.query('BEGIN');
  const id = await outbox.enqueue(db, 'ws', [reader('anna')]);
  await assert.rejects(outbox.wait(db, id, { timeoutMs: 20 }), { code: 'DEADLINE_EXCEEDED', reason: 'OUTBOX_TIMEOUT' });
  await assert.rejects(outbox.wait(db, id, { signal: AbortSignal.timeout(20) }), { name: 'TimeoutError' });
  await db.query('ROLLBACK');
  await assert.rejects(outbox.wait(db, id), { reason: 'OUTBOX_ROW_NOT_FOUND' });
});

test('wait returns the token of a delivered row, or the error that blocks it', async (t) => {
  const tenant = "o'brien";
  const rejected = await outbox.enqueue(db, 'other', [{ ...reader('ben'), roles: ['missing'] }]);
  const blocked = await outbox.enqueue(db, 'other', [reader('ben')]);
  const id = await outbox.enqueue(db, tenant, [reader('anna')], { reason: 'shared', onBehalfOf: 'carl' });
  assert.equal(await outbox.token(db, tenant), undefined);
  await assert.rejects(outbox.waitAll(db, tenant, { timeoutMs: 20 }), { reason: 'OUTBOX_TIMEOUT' });

  const relay = spawn(process.env.REMIT_BINARY ?? 'remit', ['sync', '--database', database], {
    env: node.env,
    stdio: 'ignore',
  });
  t.after(() => relay.kill('SIGKILL'));

  const token = await outbox.waitAll(db, tenant, { timeoutMs: 60_000 });
  assert.equal(await outbox.wait(db, id), token);
  assert.equal(await outbox.token(db, 'unknown', tenant), token);
  const granted = (await node.client.explain(...question, { token })).sources[0]?.granted;
  assert.deepEqual([granted?.reason, granted?.onBehalfOf], ['shared', 'carl']);
  for (const [row, reason] of [
    [rejected, 'OUTBOX_ROW_REJECTED'],
    [blocked, 'OUTBOX_ROW_BLOCKED'],
  ] as const) {
    const metadata = { row, rejected_row: rejected, error_reason: 'ROLE_NOT_FOUND' };
    await assert.rejects(outbox.wait(db, row), { code: 'FAILED_PRECONDITION', reason, metadata });
  }
  await assert.rejects(outbox.waitAll(db, 'other'), { reason: 'OUTBOX_ROW_BLOCKED' });

  const links = "SELECT '/new/a' AS resource, '/new/b' AS parent";
  await node.cli('sync', 'reconcile', '--database', database, '--on', '/new', '--links', links);
  const reconciled = await outbox.waitAll(db, 'new');
  assert.ok(reconciled && reconciled !== token);
  assert.equal(await outbox.token(db, tenant), reconciled);
});

test('labels and warnings, in a SQL_ASCII database', async (t) => {
  await db.query("CREATE DATABASE ascii ENCODING 'SQL_ASCII' TEMPLATE template0 LOCALE_PROVIDER libc");
  await node.cli('sync', 'init', '--database', database.replace('/postgres?', '/ascii?'));
  const ascii = new Client({ ...postgres.connection, database: 'ascii' });
  await ascii.connect();
  t.after(() => ascii.end());

  const [label, cleaned] = ['zoë\u2028😀\0\x01\ud800!\udc00', 'zoë\u2028😀\x01!'];
  const changes = [
    { kind: 'set_display_name', resource: '/zoë', name: label },
    { kind: 'create_group', name: 'group:zoë', description: label },
  ] as const;
  for (const key of ['/zoë', '/zoë', 'other', '/zoë']) await outbox.enqueue(ascii, key, changes, { reason: label });
  const request = {
    changes: [
      { set_display_name: { resource_uri: '/zoë', display_name: cleaned } },
      { create_group: { name: 'group:zoë', description: cleaned } },
    ],
    reason: cleaned,
  };
  assert.deepEqual((await ascii.query('SELECT DISTINCT request FROM remit_outbox')).rows, [{ request }]);

  const deliver = "UPDATE remit_outbox SET delivered_at = now(), token = 'done', warning = 'zoë ' || id";
  await ascii.query(`${deliver} WHERE id = 1; INSERT INTO remit_outbox_tokens VALUES ('/zoë', 1, 'done')`);
  assert.deepEqual(await outbox.waitResult(ascii, 1), { token: 'done', warnings: ['zoë 1'] });
  // The connection runs the delivery after the first query of the wait.
  const [all] = await Promise.all([outbox.waitAllResult(ascii, '/zoë'), ascii.query(deliver)]);
  assert.deepEqual(all, { token: 'done', warnings: ['zoë 2', 'zoë 4'] });
  assert.deepEqual(await outbox.waitAllResult(ascii, '/zoë'), { token: 'done', warnings: [] });
  await ascii.query('ALTER VIEW remit_outbox_status RENAME warning TO absent'); // as in an earlier release
  assert.deepEqual(await outbox.waitResult(ascii, 1), { token: 'done', warnings: [] });
});

test('identifiers are not cleaned', async () => {
  for (const identifier of ['a\0', 'a\ud800']) {
    await assert.rejects(outbox.enqueue(db, 'ws', [reader(identifier)]), { code: /^22P0[25]$/ });
    await assert.rejects(outbox.enqueue(db, 'ws', [reader('anna')], { onBehalfOf: identifier }), {
      code: /^22P0[25]$/,
    });
  }
});
