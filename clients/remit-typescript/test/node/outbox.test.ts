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
