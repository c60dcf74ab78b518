import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { type Fetch, Remit, type WriteOptions } from '@remit-io/client';
import { startNode, type TestProject } from '@remit-io/client/fixture';
import { fake } from '@remit-io/client/testing';

import { policy, reader, readers, until } from '../support/fixture.js';
import { grant, question } from '../support/nodes.js';

const node = await startNode({ policy });
after(node.stop);

/** A client that runs a hook after the node has handled each request. If the hook throws, the response is lost. */
function intercepted({ url, key, project }: TestProject, hook: (count: number) => unknown): Remit {
  let count = 0;
  const send: Fetch = async (href, init) => {
    const response = await fetch(href, init);
    await hook(++count);
    return response;
  };
  return new Remit({ url, key, project, fetch: send });
}

function loseEveryOther(count: number): void {
  if (count % 2 === 1) throw new Error('connection reset');
}

test('preconditions and removals are changes', async () => {
  const { client: remit } = await node.newProject();
  const once = [{ ...reader('anna'), kind: 'require_no_grant' }, reader('anna'), reader('ben')] as const;
  await remit.apply(once);
  await assert.rejects(remit.apply(once), { reason: 'CONDITION_NOT_MET' });
  const move = [
    { ...reader('anna'), kind: 'require_grant' },
    { kind: 'move_resource', resource: '/a', to: '/b' },
    { kind: 'remove_principal', principal: 'ben' },
  ] as const;
  await remit.apply(move);
  await assert.rejects(remit.apply(move), { reason: 'CONDITION_NOT_MET' });
  assert.deepEqual(
    (await remit.who('/b')).items.map(({ principal }) => principal),
    ['anna'],
  );
  await remit.apply(readers(1500));
  await assert.rejects(remit.apply([{ kind: 'remove_resource', resource: '/a' }]), { reason: 'REMOVAL_INCOMPLETE' });
});

test('a dry run applies nothing, is bounded, and restarts if its effect changes between pages', async () => {
  const project = await node.newProject();
  const remit = project.client;
  const small = await remit.dryRun([{ ...reader('anna'), until }, reader('ben')], { maxDifferences: 1 });
  assert.deepEqual([small.gaining, small.more, await remit.check(...question)], [2, true, false]);
  assert.deepEqual(
    small.differences.map((one) => [one.principal, one.permission, one.gained, one.until]),
    [['anna', 'read', true, until]],
  );

  const racing = intercepted(project, (count) => count === 1 && remit.apply([reader('user-0')]));
  const { gaining, differences, more, token } = await racing.dryRun(readers(1100));
  assert.deepEqual([gaining, new Set(differences.map(({ principal }) => principal)).size, more], [1099, 1099, false]);

  const busy = intercepted(project, (count) => remit.apply([reader(`other-${count}`)]));
  assert.equal((await busy.dryRun(readers(1100))).more, true);

  await remit.link({ resource: '/b', parent: '/a' });
  await assert.rejects(remit.apply([{ kind: 'require_effect_unchanged', token }, reader('user-1')]), {
    reason: 'CHANGED_SINCE',
  });
});

test('a dry run of a role edit has its direction and the roles that change', async () => {
  const { client } = await node.newProject();
  const conditions = ['amount <= 5'];
  const effect = await client.dryRun([{ kind: 'set_role_conditions', name: 'reader', conditions }]);
  assert.deepEqual([effect.onlyAdds, effect.onlyRemoves, effect.moreRoles], [false, true, false]);
  const row = { count: 1, scoped: false, permission: 'read', gained: false, conditions: [] };
  assert.deepEqual(effect.roleDifferences, [
    { ...row, role: 'reader', otherConditions: conditions },
    { ...row, role: 'editor', otherConditions: conditions },
  ]);
});

test('a watch has no gaps or duplicates when responses are lost, and resumes from its position', async () => {
  const project = await node.newProject();
  const remit = project.client;
  const watch = await intercepted(project, loseEveryOther).watch({ resource: '/a' });
  await remit.apply([reader('other', '/b')]);
  for (const change of readers(3)) await remit.apply([change], { reason: 'shared' });

  const seen: unknown[] = [];
  for await (const { changes, reason } of watch) {
    assert.deepEqual([changes[0]?.action, changes[0]?.roles, reason], ['GRANTED', ['reader'], 'shared']);
    if (seen.push(changes[0]?.principal) === 2) break;
  }
  const controller = new AbortController();
  await assert.rejects(
    async () => {
      for await (const { changes } of await remit.watch({ after: watch.position, signal: controller.signal })) {
        if (seen.push(changes[0]?.principal) === 3) await remit.apply([reader('last')]);
        else setImmediate(() => controller.abort());
      }
    },
    { name: 'AbortError' },
  );
  assert.deepEqual(seen, ['user-0', 'user-1', 'user-2', 'last']);
  await assert.rejects((await remit.watch({ after: 'x' }))[Symbol.asyncIterator]().next(), {
    reason: 'INVALID_REVISION_TOKEN',
  });
});

test('request retries a write idempotently, and keeps only the tokens of writes', async () => {
  const project = await node.newProject();
  const remit = intercepted(project, loseEveryOther);
  await remit.request('GET', '/organisation-service/v1/whoami');
  await remit.request('POST', '/access-service/v1/holders', { resource_uri: '/a' });
  assert.equal(remit.token, undefined);
  // A second rename would not find the permission.
  const { token } = await remit.request('PUT', '/permissions-service/v1/permissions/read', { new_name: 'view' });
  assert.equal(remit.token, token);
  await project.client.request('DELETE', '/permissions-service/v1/permissions/write');
  assert.deepEqual(
    (await project.client.permissions()).items.map(({ name }) => name),
    ['view'],
  );
});

test('the fake deduplicates writes as a node does', async () => {
  const writes: ((remit: Remit, options: WriteOptions) => Promise<string>)[] = [
    (remit, options) => remit.revoke(grant, options),
    (remit, options) => remit.removePrincipal('anna', options),
    (remit, options) => remit.removePrincipalFromResource('anna', '/a', options),
    (remit, options) => remit.removeResource('/a', options),
    (remit, options) => remit.moveResource('/a', '/b', options),
  ];
  for (const remit of [node.client, fake([{ kind: 'grant', ...grant }])]) {
    for (const write of writes) {
      const options = { requestId: crypto.randomUUID() };
      for (const survives of [false, true]) {
        await remit.grant(grant);
        await write(remit, options);
        assert.equal(await remit.check(...question), survives, String(write));
      }
      await assert.rejects(remit.grant(grant, options), { reason: 'REQUEST_ID_REUSED' });
    }
  }
});

test('a condition that looks like a pattern needs quotes', async () => {
  const { client: remit } = await node.newProject();
  const set = (...conditions: string[]) =>
    remit.apply([reader('anna'), { kind: 'set_role_conditions', name: 'reader', conditions }]);
  await assert.rejects(set('region = eu', 'ip not in 10.0.0.0/8'), { reason: 'AMBIGUOUS_CONDITION' });
  await set('region = eu', 'ip not in "10.0.0.0/8"');
});
