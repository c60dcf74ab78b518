// What the cases of all clients cannot say. They hold the double against a real node.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { fake } from '@remit-io/client/testing';

import { Random } from './support/lists.js';
import { grant, question, untyped } from './support/nodes.js';

test('grants and memberships end by the clock, and the later end counts', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: 0 });
  const remit = fake([
    { kind: 'grant', ...grant, until: new Date(2000) },
    { kind: 'grant', ...grant, until: new Date(1000) },
    { kind: 'create_group', name: 'group:staff' },
    { kind: 'grant', ...grant, principal: 'group:staff' },
    { kind: 'add_members', name: 'group:staff', members: ['ben'], until: new Date(1000) },
  ]);
  const seen = [];
  for (const now of [999, 1000, 2000]) {
    t.mock.timers.setTime(now);
    seen.push([await remit.check(...question), await remit.check('ben', 'read', '/a')]);
  }
  assert.deepEqual(seen, [
    [true, true],
    [true, false],
    [false, false],
  ]);
});

test('wrong changes fail when the double is made', () => {
  assert.throws(
    () =>
      fake([
        { kind: 'grant', ...grant },
        { kind: 'grant', ...grant, roles: ['editor'] },
      ]),
    {
      code: 'NOT_FOUND',
      reason: 'ROLE_NOT_FOUND',
      metadata: { role: 'editor', change: '2' },
    },
  );
  assert.throws(() => fake([untyped({ kind: 'constructor' })]), { reason: 'INCOMPLETE_REQUEST' });
});

test('names of JavaScript are plain names of values', async () => {
  const remit = fake([
    { kind: 'create_role', name: 'role', permissions: ['read'] },
    { kind: 'set_role_conditions', name: 'role', conditions: ['__proto__ = x'] },
    { kind: 'grant', principal: 'anna', resource: '/a', roles: ['role'] },
  ]);
  await assert.rejects(remit.apply([untyped({ kind: 'set_role_conditions', name: 'role' })]), {
    reason: 'INCOMPLETE_REQUEST',
  });
  assert.equal(await remit.check(...question, { values: { ['__proto__']: 'x' } }), true);
  assert.equal(await remit.check(...question), false);
});

test('the list of where covers what filter allows, with actors, wildcards and closed resources', async () => {
  const random = new Random(1);
  const resources = random
    .rows()
    .filter((path) => path !== null)
    .slice(0, 150);
  const subject = { principal: 'anna', actor: 'agent' };
  let allowed = 0;
  for (let i = 0; i < 100; i++) {
    const [own, acting] = [random.list(true), random.list(true)];
    const remit = fake([
      { kind: 'create_permission', name: 'read' },
      ...own.resources.map((resource) => ({ kind: 'grant' as const, ...grant, resource })),
      ...acting.resources.map((resource) => ({ kind: 'grant' as const, ...grant, principal: 'agent', resource })),
      ...own.closed.map((resource) => ({ kind: 'close_resource' as const, resource })),
    ]);
    const below = i % 2 === 0 ? '/' : '/a';
    const list = await remit.where(subject, 'read', { below });
    const expected = await remit.filter(
      subject,
      'read',
      resources.filter((uri) => below === '/' || /^\/a(\/|$)/.test(uri)),
    );
    assert.deepEqual(
      resources.filter((uri) => list.covers(uri)),
      expected,
      JSON.stringify({ own, acting }),
    );
    allowed += expected.length;
  }
  assert.ok(allowed > 100);
});

test('calls that need a real node point to the fixture, and change nothing', async () => {
  const remit = fake([{ kind: 'grant', ...grant }]);
  const revoke = { kind: 'revoke', ...grant } as const;
  for (const call of [
    () => remit.who('/a'),
    () => remit.roles({ scope: '/a' }),
    () => remit.groups({ scope: '/a', member: 'anna' }),
    () => remit.watch(),
    () => remit.dryRun([revoke]),
    () => remit.apply([revoke, { kind: 'require_grant', ...grant }]),
    () => remit.apply([{ kind: 'delete_permission', name: 'read' }]),
  ]) {
    await assert.rejects(call, { code: 'UNIMPLEMENTED', message: /client\/fixture/ }, String(call));
  }
  assert.equal(await remit.check(...question), true);
});
