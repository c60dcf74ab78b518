import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { after, test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { Authorizer, type AuthorizerOptions, type Question, Remit, RemitError } from '@remit-io/client';
import { startMappingFixture, startNode } from '@remit-io/client/fixture';
import { drizzle } from 'drizzle-orm/node-postgres';
import { Pool } from 'pg';

import { untyped } from '../support/nodes.js';
import { startPostgres, startStandby } from '../support/postgres.js';
import { issueType, type RoleName } from '../support/resource-types.js';

const [policy, mapping] = ['../testdata/generated/policy.yaml', '../testdata/generated/mapping.yaml'];
const [node, postgres] = [await startNode({ policy }), await startPostgres()];
const pool = new Pool(postgres.connection);
const serializable = new Pool({ ...postgres.connection, options: '-c default_transaction_isolation=serializable' });
const tx = await pool.connect();
after(async () => {
  tx.release();
  await Promise.all([pool, serializable].map((each) => each.on('error', () => {}).end()));
  await Promise.all([node.stop(), postgres.stop()]);
});
const database = `postgres:///postgres?${new URLSearchParams(postgres.connection).toString()}`;
await pool.query(readFileSync('../testdata/generated/tables.sql', 'utf8'));
await node.cli('sync', 'init', '--database', database, '--mapping', mapping);

const settings = { url: node.url, key: node.key, project: node.project };
const issue = (workspaceId = 1, id = 1, teamId = 'a') => ({
  workspaceId,
  id,
  teamId,
  confidential: false,
  reporterId: null,
});
const search = {
  index: { store: 'opensearch' },
  size: 1,
  find: () => [1],
  key: (hit: number) => hit,
  load: () => new Map([[1, issue()]]),
} as const;
const reads = (
  remit: Remit,
  db: ConstructorParameters<typeof Authorizer>[1],
  row = issue(),
  options: AuthorizerOptions = {},
) =>
  new Authorizer(remit, db, 'user:1', { waitMs: 20, ...options })
    .check(issueType, 'issue.read', row)
    .catch((error: unknown) => (error instanceof RemitError ? error.reason : error));

/** Runs a relay until an authorizer has waited for a change. */
async function deliver(sql = 'DELETE FROM members; INSERT INTO members VALUES (1, 1), (2, 1)') {
  await pool.query(sql);
  const relay = spawn(process.env.REMIT_BINARY ?? 'remit', ['sync', '--database', database], { env: node.env });
  try {
    assert.equal(await new Authorizer(node.client, pool, 'user:1', { waitMs: 60_000 }).refresh(), true);
  } finally {
    relay.kill();
    await once(relay, 'exit');
  }
}

test('a page takes one query and one call', async (t) => {
  await deliver();
  const [queries, calls] = [t.mock.method(pool, 'query'), t.mock.method(node.client, 'checkMany')];
  const [authz, page] = [
    new Authorizer(node.client, pool, 'user:1', { tenant: '/ws/1' }),
    [issue(), issue(1, 2, 'b'), issue(2)],
  ];
  await Promise.all([authz.prefetch(issueType, page), authz.listFilter(issueType, 'issue.read')]);
  assert.deepEqual(await Promise.all(page.map((row) => authz.check(issueType, 'issue.read', row))), [
    true,
    false,
    true,
  ]);
  assert.deepEqual(await authz.permissionsMany(issueType, [issue()]), [{ 'issue.read': true, 'issue.edit': false }]);
  assert.deepEqual([queries.mock.callCount(), calls.mock.callCount()], [1, 1]);
  assert.deepEqual(await authz.listPage(issueType, 'issue.read', { size: 1, query: () => [issue()] }), [issue()]);
  // @ts-expect-error: the permission of another type
  await assert.rejects(authz.check(issueType, 'team.manage', issue()), { reason: 'INVALID_NAME' });
  // @ts-expect-error: a missing column
  await assert.rejects(authz.check(issueType, 'issue.read', { workspaceId: 1, id: 1 }), { reason: 'INVALID_ROW' });
  await deliver('DELETE FROM members');
  await authz.refresh();
  await assert.rejects(authz.require(issueType, 'issue.read', issue()), { name: 'AccessDeniedError' });
});

test('a search is as fresh as a list', async () => {
  const page = () =>
    new Authorizer(node.client, pool, 'user:1', { tenant: '/ws/1', waitMs: 0 }).listPage(
      issueType,
      'issue.read',
      search,
    );
  await deliver();
  assert.deepEqual(await page(), [{ hit: 1, row: issue() }]);
  await pool.query('DELETE FROM members');
  await assert.rejects(page(), { reason: 'RELAY_BEHIND' });
  await deliver('SELECT');
  assert.deepEqual(await page(), []);
});

test('only a committed revocation that applies fails, at any isolation level', async () => {
  await deliver();
  await pool.query('DELETE FROM members WHERE ws = 2; INSERT INTO members VALUES (1, 2)');
  await tx.query('BEGIN; DELETE FROM members');
  for (const db of [pool, serializable, tx, drizzle(serializable)]) {
    assert.deepEqual([await reads(node.client, db), await reads(node.client, db, issue(2))], [true, 'RELAY_BEHIND']);
  }
  await tx.query('ALTER TABLE bans DISABLE TRIGGER ALL');
  await assert.rejects(new Authorizer(node.client, tx, 'user:1').token(), /has altered a table/);
  await tx.query('ROLLBACK; BEGIN ISOLATION LEVEL REPEATABLE READ');
  assert.equal(await reads(node.client, tx), 'FRESHNESS_UNKNOWN');
  assert.equal((await tx.query('COMMIT')).command, 'COMMIT');
  assert.equal(await reads(node.client, pool, issue(2), { allowStale: true }), true);
  assert.equal(await reads(node.client, serializable, issue(2), { maxStalenessMs: 3_600_000 }), true);
  assert.equal(await reads(node.client, pool, issue(2), { maxStalenessMs: 1 }), 'RELAY_BEHIND');

  const bystander = new Authorizer(node.client, pool, 'user:3', { tenant: '/ws/2', waitMs: 0 });
  assert.equal(await bystander.check(issueType, 'issue.read', issue(2)), false);
  await assert.rejects(bystander.token(), { reason: 'RELAY_BEHIND' });

  const authz = new Authorizer(node.client, pool, 'user:1', { tenant: '/ws/1', waitMs: 0 });
  assert.equal(await authz.refresh(), false);
  await authz.listFilter(issueType, 'issue.read');
  await assert.rejects(authz.checkPath('issue.read', '/ws/1/issue/1', { parents: ['/ws/2/team/a'] }), /the relay/);
  await assert.rejects(
    authz.listFilter({ resource: '/ws/{ws}/issue/{id}', parents: ['/ws/{other}/team/a'] }, 'issue.read'),
    /the relay/,
  );
});

test('a standby needs the option, and is as fresh as its replay', { timeout: 120_000 }, async (t) => {
  await deliver();
  const standby = await startStandby(postgres.connection.host);
  const replica = new Pool(standby.connection);
  // It needs a second connection. A standby rejects SERIALIZABLE.
  const repeatable = new Pool({ ...standby.connection, options: '-c default_transaction_isolation=repeatable\\ read' });
  const client = await replica.connect();
  t.after(async () => {
    client.release();
    await Promise.all([replica, repeatable].map((each) => each.on('error', () => {}).end()));
    await standby.stop();
  });
  const dbs = [replica, client, repeatable, drizzle(repeatable)];
  const assertAll = async (want: boolean | string, waitMs: number) => {
    for (const db of dbs) assert.equal(await reads(node.client, db, issue(), { allowStandby: true, waitMs }), want);
  };

  for (const db of dbs) {
    await assert.rejects(new Authorizer(node.client, db, 'user:1').check(issueType, 'issue.read', issue()), {
      reason: 'FRESHNESS_UNKNOWN',
      message: /allowStandby accepts/,
    });
  }
  await assertAll(true, 60_000);

  await pool.query('DELETE FROM members');
  while ((await replica.query('SELECT 1 FROM members')).rowCount) await sleep(10);
  await assertAll('RELAY_BEHIND', 0);
  await deliver('SELECT');
  await assertAll(false, 60_000);
});

interface FreshnessVector {
  name: string;
  outcome: 'current' | 'pending' | 'behind' | 'unknown';
  invalid?: string;
  mapping?: string;
  result: unknown;
}

async function assertOutcome(vector: FreshnessVector, token: string, allowStale: boolean): Promise<void> {
  const result = typeof vector.result === 'string' ? vector.result : JSON.stringify(vector.result);
  const db = { query: () => Promise.resolve({ rows: [{ result: result || null }] }) };
  const authz = new Authorizer(node.client, db, 'user:1', { tenant: '/ws/1', waitMs: 0, allowStale });
  const calls: (() => Promise<unknown>)[] = [
    () => authz.check(issueType, 'issue.read', issue()),
    () => authz.listFilter(issueType, 'issue.read'),
    () => authz.listPage(issueType, 'issue.read', { size: 1, query: () => [] }),
    () => authz.searchFilter(issueType, 'issue.read', search.index),
    () => authz.listPage(issueType, 'issue.read', search),
    () => authz.token(),
    () => authz.freshMapping(),
    () => authz.refresh(),
  ];
  if (vector.outcome === 'unknown') {
    const message = new RegExp(vector.invalid ? `no valid "${vector.invalid}".*remit sync init` : 'pass the pool');
    for (const call of calls) await assert.rejects(call, { reason: 'FRESHNESS_UNKNOWN', message });
  } else if (vector.outcome === 'behind' && !allowStale) {
    for (const call of calls) await assert.rejects(call, { reason: 'RELAY_BEHIND' });
  } else {
    for (const call of calls) await call();
    assert.equal(await authz.token(), result.includes(token) ? token : undefined);
    assert.equal(await authz.freshMapping(), vector.mapping ?? '.');
    assert.equal(await authz.refresh(), vector.outcome === 'current');
  }
}

test('only an explicit answer is fresh', async (t) => {
  await deliver();
  const token = await new Authorizer(node.client, pool, 'user:1').token();
  assert.ok(token);
  const text = readFileSync('../testdata/freshness.json', 'utf8');
  const vectors: FreshnessVector[] = JSON.parse(text.replaceAll('TOKEN', token));
  for (const vector of vectors) {
    await t.test(vector.name, async () => {
      await assertOutcome(vector, token, false);
      await assertOutcome(vector, token, true);
    });
  }
});

interface WaitingStep {
  call: 'check' | 'explain' | 'prefetch' | 'list' | 'token' | 'refresh';
  on: string[];
  expected?: boolean;
  results: string[];
  repeats?: boolean;
  sent: number[];
  want: string;
  message?: string;
  staleness?: number;
}

interface WaitingScenario {
  name: string;
  wait_ms: number;
  max_staleness?: number;
  allow_stale?: boolean;
  allow_standby?: boolean;
  steps: WaitingStep[];
}

function callStep(authz: Authorizer, { call, on, expected }: WaitingStep): Promise<unknown> {
  if (call === 'check') return authz.checkPath('issue.read', on[0] ?? '', expected === undefined ? {} : { expected });
  if (call === 'explain') {
    const explained = authz.explainPath('issue.read', on[0] ?? '');
    return explained.then((why) => `${why.allowed}|${why.staffOnly.code}|${why.publicMessage}`);
  }
  if (call === 'prefetch') return authz.prefetchPaths(['issue.read'], on).then(() => 'ok');
  if (call === 'list') return authz.listFilter(issueType, 'issue.read').then(() => 'ok');
  return authz[call]();
}

async function assertScenario(
  t: TestContext,
  scenario: WaitingScenario,
  results: Record<string, object>,
  newToken: string,
): Promise<void> {
  const remit = new Remit(settings);
  const warnings = t.mock.method(process, 'emitWarning', () => {});
  let sent: number[] = [];
  t.mock.method(remit, 'checkMany', (questions: Question[], { token }: { token: string }) => {
    sent.push(questions.length);
    const allowed = token === newToken ? /(old|new)$/ : /old$/;
    return Promise.resolve(questions.map(({ resource }) => allowed.test(resource)));
  });
  t.mock.method(remit, 'explain', (_: unknown, __: string, resource: string, { token }: { token: string }) => {
    const reason = { unreadable: 'PERMISSION_MISSING', stopped: 'API_KEY_STOPPED' }[resource.split('/').at(-2) ?? ''];
    if (reason) return Promise.reject(new RemitError('PERMISSION_DENIED', reason, 'Permission denied'));
    const allowed = (token === newToken ? /(old|changed|new)$/ : /(old|changed)$/).test(resource);
    const cause = { code: 'NOT_GRANTED', message: '', publicMessage: 'Ask for access.' };
    return Promise.resolve({ allowed, cause: allowed || resource.endsWith('uncaused') ? undefined : cause });
  });
  let names: string[] = [];
  let queries: unknown[] = [];
  const query = (_: string, values: string[]) => {
    const { own, standby, staleness, partial } = JSON.parse(`{${values[3]}`);
    assert.equal(partial, undefined);
    queries.push({ own, standby, staleness });
    const name = names[Math.min(queries.length, names.length) - 1] ?? assert.fail('an unexpected query');
    return Promise.resolve({ rows: [{ result: JSON.stringify(results[name]) }] });
  };
  const { wait_ms: waitMs, allow_stale: allowStale, allow_standby: allowStandby = false } = scenario;
  const maxStalenessMs = (scenario.max_staleness ?? 0) * 1000;
  const authz = new Authorizer(remit, { query }, 'user:1', {
    tenant: '/ws/1',
    waitMs,
    allowStale,
    allowStandby,
    maxStalenessMs,
  });
  for (const step of scenario.steps) {
    names = step.results;
    queries = [];
    sent = [];
    if (['RELAY_BEHIND', 'FRESHNESS_UNKNOWN', 'API_KEY_STOPPED'].includes(step.want)) {
      await assert.rejects(callStep(authz, step), { reason: step.want, message: new RegExp(step.message ?? '') });
    } else {
      assert.equal(String(await callStep(authz, step)), step.want);
    }
    const own = step.call !== 'token' && step.call !== 'refresh';
    for (const options of queries)
      assert.deepEqual(options, { own, standby: allowStandby, staleness: maxStalenessMs > 0 });
    assert.ok(step.repeats ? queries.length < 20 : queries.length === names.length, `${queries.length} queries`);
    assert.deepEqual(sent, step.sent);
    assert.equal(authz.stalenessMs, (step.staleness ?? 0) * 1000);
  }
  assert.equal(warnings.mock.callCount(), scenario.steps.some((step) => step.staleness) ? 1 : 0);
}

test('a request waits only as long as it must', async (t) => {
  const oldToken = await node.client.grant({ principal: 'staff:old', resource: '/ws/9', roles: ['reader'] });
  const newToken = await node.client.grant({ principal: 'staff:new', resource: '/ws/9', roles: ['reader'] });
  const text = readFileSync('../testdata/waiting.json', 'utf8');
  const vectors: { results: Record<string, object>; scenarios: WaitingScenario[] } = JSON.parse(
    text.replaceAll(/OLD|NEW/g, (name) => (name === 'OLD' ? oldToken : newToken)),
  );
  for (const scenario of vectors.scenarios) {
    await t.test(scenario.name, (own) => assertScenario(own, scenario, vectors.results, newToken));
  }
});

test('invalid freshness options are rejected', () => {
  const bounds = [-1, NaN, Infinity, '60', true].map((maxStalenessMs) => ({ maxStalenessMs }));
  for (const options of [...bounds, { maxStalenessMs: 1, allowStale: true }, { allowStandby: 'false' }]) {
    assert.throws(() => new Authorizer(node.client, pool, 'user:1', untyped(options)), { reason: 'INVALID_SETTING' });
  }
});

test('mismatches are reported, and only shadow mode returns the old decision', async (t) => {
  await deliver();
  const enforcing = new Authorizer(node.client, pool, 'user:1');
  await enforcing.prefetch(issueType, [issue(1, 7)]);
  assert.equal(await enforcing.check(issueType, 'issue.read', issue(1, 7), { expected: false }), true);
  await assert.rejects(node.cli('mismatches'), /issue\/7/);

  const warnings = t.mock.method(process, 'emitWarning', () => {});
  const hangs = t.mock.fn(() => new Promise<Response>(() => {}));
  const remit = new Remit({ ...settings, shadow: true, fetch: hangs });
  const authz = new Authorizer(remit, { query: () => assert.fail('shadow mode has run a query') }, 'user:1');
  await issueType.require(remit, 'user:1', 'issue.read', untyped({}), { expected: true });
  for (const expected of [true, false, true]) {
    assert.equal(await authz.check(issueType, 'issue.read', issue(), { expected }), expected);
    assert.equal(await remit.check('user:1', 'issue.read', '/ws', { expected }), expected);
  }
  assert.equal(await authz.check(issueType, 'issue.read', issue(), { expected: undefined }), false);
  assert.deepEqual([warnings.mock.callCount(), hangs.mock.callCount()], [2, 1]);
  await assert.rejects(authz.check(issueType, 'issue.read', issue()), { reason: 'FRESHNESS_UNKNOWN' });
  await assert.rejects(
    authz.check(issueType, 'issue.read', issue(), { expected: untyped(Promise.resolve(false)) }),
    /invalid expected/,
  );
});

test('after a restore, checks fail until the relay has repaired it', async () => {
  await deliver();
  const backup = `${postgres.connection.host}/backup`;
  await node.cli('snapshot', 'save', backup);
  await deliver('DELETE FROM members');
  await node.cli('snapshot', 'restore', '--yes', backup);
  await node.cli('recover', 'revocations', '--yes');
  await node.cli('release'); // which does not wait for the relay
  assert.deepEqual([await reads(node.client, pool), await reads(node.client, pool)], ['RELAY_BEHIND', 'RELAY_BEHIND']);
  assert.equal(await reads(node.client, pool, issue(), { maxStalenessMs: 3_600_000 }), 'RELAY_BEHIND');
  await deliver('INSERT INTO bans VALUES (9, 9)');
  assert.equal(await reads(node.client, pool), false);
});

test('the fixture rejects a grant that only a row may give', async (t) => {
  const remit = new Remit({ url: 'https://unused.invalid', key: 'unused' });
  t.after((await startMappingFixture(remit, { policy, mapping })).stop);
  const grant = remit.grant({ principal: 'user:1', resource: '/ws/1/team/a', roles: ['reader'] });
  await assert.rejects(grant, { reason: 'MAPPED_RECORD', message: /members/ });
});

test('the fixture follows uncommitted rows', async (t) => {
  const remit = new Remit({ url: 'https://unused.invalid', key: 'unused' });
  const fixture = await startMappingFixture(remit, { policy, mapping });
  t.after(fixture.stop);
  await fixture.cli('type', 'enforce');
  await drizzle(pool).transaction(async (own) => {
    await own.execute('INSERT INTO members VALUES (7, 1)');
    assert.deepEqual([await reads(remit, own, issue(7)), await reads(remit, pool, issue(7))], [true, false]);
  });
  for (const [sql, allowed] of [
    ['BEGIN; DELETE FROM members', false],
    ['INSERT INTO members (ws, id, issue) VALUES (1, 1, NULL), (2, 1, 0); SAVEPOINT a', true],
    ['INSERT INTO bans VALUES (1, 1)', false],
    ['ROLLBACK TO a', true],
  ] as const) {
    await tx.query(sql);
    assert.deepEqual(await Promise.all([reads(remit, tx), reads(remit, tx)]), [allowed, allowed], sql);
  }
  const [authz, { id: _, ...unsaved }] = [new Authorizer(remit, tx, 'user:1'), issue()];
  await authz.require(issueType.unsaved(), 'issue.read', unsaved);
  await authz.require(issueType, 'issue.read', issue(2, 0));
  assert.equal((await authz.explain(issueType, 'issue.read', issue(2, 0))).staffOnly.explanation?.sources.length, 1);
  assert.equal(await authz.check(issueType.unsaved(), 'issue.read', issue(2, 0)), false);
  await authz.require(issueType, 'issue.read', issue(1, 1, 'b'), { extraParents: ['/ws/1/team/a'] });
  await issueType.require(remit, 'user:1', 'issue.read', issue(1, 1, 'b'), { extraParents: ['/ws/1/team/a'] });

  await remit.apply([
    { kind: 'set_role_conditions', name: 'reader' satisfies RoleName, conditions: ['ip within 10.0.0.0/8,fe80::/10'] },
  ]);
  for (const [i, ip] of [
    '10.0.0.1:443',
    '[fe80::1%eth0]:443',
    '::ffff:10.0.0.1',
    '11.0.0.1',
    '10.1',
    '010.0.0.1',
    'abc',
    undefined,
  ].entries()) {
    assert.equal(await reads(remit, tx, issue(), { values: { ip } }), i < 3, ip);
  }
  await tx.query('ROLLBACK');
});
