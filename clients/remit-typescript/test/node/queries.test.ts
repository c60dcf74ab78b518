import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { after, test } from 'node:test';

import { everyone, Remit, scopedName } from '@remit-io/client';
import { startNode } from '@remit-io/client/fixture';

import { policy, reader, readers, until } from '../support/fixture.js';
import { untyped } from '../support/nodes.js';

const node = await startNode({ policy });
after(node.stop);

const link = { resource: '/doc', parent: '/folder' };
await node.client.apply([
  { kind: 'create_group', name: 'group:eng' },
  { kind: 'add_members', name: 'group:eng', members: ['anna'], until },
  { ...reader('group:eng', '/folder'), roles: ['editor'] },
  { kind: 'link_resource', ...link },
  { ...reader('b/e?n', '/doc'), until },
  { ...reader('', '/public'), principal: everyone },
  { kind: 'create_role', name: 'author', permissions: ['write'] },
  { kind: 'set_role_conditions', name: 'author', conditions: ['size < 5'] },
  { ...reader('carl', '/doc'), roles: ['author'] },
  { kind: 'close_resource', resource: '/doc/private' },
  { kind: 'close_resource', resource: '/doc/secret' },
]);

const names = ({ items }: { items: { name: string }[] }) => items.map(({ name }) => name);
const principals = ({ items }: { items: { principal: unknown }[] }) => new Set(items.map(({ principal }) => principal));

test('who lists holders with the grant, group, link and expiry', async () => {
  const remit = node.client;
  for (const [permission, options, expected] of [
    [undefined, {}, ['b/e?n', 'group:eng']],
    ['write', { expandGroups: true }, ['anna']],
    ['write', { includeConditional: true }, ['carl', 'group:eng']],
    ['write', { values: { size: 1 } }, ['carl', 'group:eng']],
    ['write', { actor: 'agent' }, []],
    ['read', { parents: ['/public'] }, ['b/e?n', 'group:eng', everyone]],
  ] as const) {
    assert.deepEqual(principals(await remit.who('/doc', permission, options)), new Set<unknown>(expected));
  }
  const { items } = await remit.who('/doc', 'read', { expandGroups: true });
  assert.deepEqual(items.find(({ principal }) => principal === 'anna')?.sources, [
    {
      principal: 'group:eng',
      resource: '/folder',
      permissions: [],
      roles: [{ name: 'editor', until: undefined, conditions: [] }],
      groups: ['group:eng'],
      links: [link],
      moreLinks: false,
      includedRoles: ['reader'],
      until,
      granted: undefined,
    },
  ]);
  assert.equal((await remit.who('/doc/private/1')).closedResource, '/doc/private');
});

test('explain and heldPermissions take groups, actors, values and parents', async () => {
  const remit = node.client;
  const acting = await remit.explain({ principal: 'anna', actor: 'carl' }, 'write', '/doc', { values: { size: 7 } });
  assert.deepEqual([acting.allowed, acting.sources[0]?.granted?.token], [false, remit.token]);
  assert.deepEqual(acting.actor?.denial?.unmetConditions, [
    { role: 'author', resource: '/doc', condition: 'size < 5', name: 'size', value: '7' },
  ]);
  assert.equal((await remit.explain('b/e?n', 'read', '/doc/private')).denial?.closedOff?.principal, 'b/e?n');
  assert.equal((await remit.explain('dora', 'read', '/public')).sources[0]?.principal, everyone);
  const held = await remit.heldPermissions({ principal: 'dora', groups: ['group:eng'] }, '/x', { parents: ['/doc'] });
  assert.deepEqual(held.items, ['read', 'write']);
});

test('stored grants include expiries and conditional roles', async () => {
  const remit = node.client;
  const stored = {
    principal: 'b/e?n',
    resource: '/doc',
    permissions: [],
    roles: [{ name: 'reader', until, conditions: [] }],
  };
  assert.deepEqual((await remit.principalGrants('b/e?n')).items, [stored]);
  assert.deepEqual((await remit.principalGrants('b/e?n', { below: '/x' })).items, []);
  assert.equal((await remit.principalGrants(everyone)).items[0]?.resource, '/public');
  const { items } = await remit.resourceGrants('/doc/');
  assert.deepEqual(
    [items.length, items[0], items[1]?.roles[0]?.conditions],
    [2, { ...stored, links: [], stopped: false }, ['size < 5']],
  );
  assert.deepEqual(
    principals(await remit.resourceGrants('/doc/1', { inherited: true })),
    new Set(['b/e?n', 'carl', 'group:eng']),
  );
});

test('a role editor reads, updates and deletes, and detects a concurrent edit', async () => {
  const { client: remit } = await node.newProject();
  const localName = 'Q&A #1? 100%';
  const name = scopedName(localName, '/ws/1');
  await remit.apply([{ kind: 'create_scoped_role', scope: '/ws/1', name: localName, roles: ['reader'] }]);
  const { token, ...role } = await remit.role(name);
  const edit = [
    { kind: 'require_unchanged', token },
    { ...role, kind: 'update_role', description: 'Edited', permissions: ['write'] },
  ] as const;
  await remit.apply(edit);
  await assert.rejects(remit.apply([edit[0], { ...edit[1], permissions: [] }]), { reason: 'CHANGED_SINCE' });
  assert.deepEqual((await remit.roles({ scope: '/ws' })).items, [
    {
      name,
      localName,
      scope: '/ws/1',
      description: 'Edited',
      permissions: ['write'],
      roles: ['reader'],
      allPermissions: ['read', 'write'],
      conditions: [],
    },
  ]);
  await remit.apply([
    { kind: 'delete_role', name },
    { kind: 'update_role', name: 'editor', newName: 'writer', permissions: [], roles: [] },
    { kind: 'update_permission', name: 'read', newName: 'view', description: 'View' },
    { kind: 'delete_permission', name: 'write' },
  ]);
  await assert.rejects(remit.role(name), { reason: 'ROLE_NOT_FOUND' });
  assert.deepEqual(names(await remit.roles()), ['reader', 'writer']);
  assert.deepEqual((await remit.permissions()).items, [
    { name: 'view', description: 'View', sensitive: false, requirements: [], reserved: false },
  ]);
});

test('groups are listed by scope and member, and lists have all pages', async () => {
  const { client: remit } = await node.newProject();
  const name = scopedName('group:a+b', '/ws/1');
  await remit.apply([
    { kind: 'create_group', name: 'group:all', description: 'All' },
    { kind: 'create_scoped_group', scope: '/ws/1', name: 'group:a+b' },
    { kind: 'add_members', name: 'group:all', members: readers(250).map(({ principal }) => principal) },
    { kind: 'add_members', name, members: ['group:all'], until },
    ...readers(1100),
  ]);
  for (const [options, expected] of [
    [{}, ['group:all']],
    [{ scope: '/ws' }, [name]],
    [{ member: 'group:all' }, [name]],
    [{ scope: '/ws', member: 'anna' }, []],
  ] as const) {
    assert.deepEqual(names(await remit.groups(options)), expected);
  }
  assert.equal((await remit.group('group:all')).description, 'All');
  assert.deepEqual((await remit.members(name)).items, [{ principal: 'group:all', group: name, until }]);
  assert.equal(principals(await remit.members(name, { recursive: true })).size, 251);
  assert.equal(principals(await remit.who('/a', 'read', { consistent: true })).size, 1100);
  await remit.apply([{ kind: 'delete_group', name }]);
  await assert.rejects(remit.group(name), { reason: 'GROUP_NOT_FOUND' });
});

test('input that would select something else is rejected', async () => {
  const remit = node.client;
  for (const [call, reason] of [
    [() => remit.role('..'), 'INVALID_NAME'],
    [() => remit.members('group:\ud800'), 'INVALID_NAME'],
    [() => remit.groups({ member: '' }), 'INVALID_NAME'],
    [() => remit.roles({ scope: '' }), 'INVALID_SCOPE'],
    [() => remit.who('/doc', ''), 'INVALID_NAME'],
    [() => remit.watch({ resource: '' }), 'INVALID_NAME'],
    [() => remit.apply([{ kind: 'require_unchanged', token: '' }]), 'INVALID_REVISION_TOKEN'],
    [() => remit.apply([untyped({ kind: 'update_role', name: 'reader', newName: 'x' })]), 'INCOMPLETE_REQUEST'],
    [() => remit.request('GET', `${node.url}/access-service/v1/groups`), 'INVALID_SETTING'],
    [() => remit.request('GET', `/${node.url.slice('http:'.length)}/readyz`), 'INVALID_SETTING'],
    [() => remit.request('GET', '/access-service/v1/groups/%2E%2e/endings'), 'INVALID_SETTING'],
    [() => remit.request('GET', '/access-service/v1/groups', { member: {} }), 'INVALID_PARAMETER'],
    [() => remit.request('GET', '/access-service/v1/groups', {}, { token: 'a\nb' }), 'INVALID_REVISION_TOKEN'],
  ] as const) {
    await assert.rejects(call, { reason }, String(call));
  }
});

test('3,000 simultaneous checks succeed with the default concurrency, on few connections', async (t) => {
  const { client, url, key, project } = await node.newProject();
  const token = await client.grant(reader('anna', '/a/7'));
  const remit = new Remit({ url, key, project });
  const sockets: Socket[] = [];
  let most = 0;
  const count = (message: unknown) => {
    sockets.push(untyped(message).socket);
    // A timeout closes its socket at once, but the 'close' event waits for all timers that are due.
    most = Math.max(most, sockets.filter((socket) => !socket.destroyed).length);
  };
  subscribe('net.client.socket', count);
  t.after(() => void unsubscribe('net.client.socket', count));
  // The last check waits for all others, which takes longer than the default timeout on a busy machine.
  const options = { token, timeoutMs: 300_000 };
  const checks = Array.from({ length: 3000 }, (_, i) => remit.check('anna', 'read', `/a/${i}`, options));
  assert.deepEqual(
    (await Promise.all(checks)).flatMap((allowed, i) => (allowed ? [i] : [])),
    [7],
  );
  assert.ok(most > 1 && most <= 64, `${most} connections`);
});
