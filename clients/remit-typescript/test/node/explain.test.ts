import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { inspect } from 'node:util';

import { Authorizer, noMapping, Remit } from '@remit-io/client';
import { startNode } from '@remit-io/client/fixture';

import { issueType } from '../support/resource-types.js';

const node = await startNode({ policy: '../testdata/generated/policy.yaml' });
after(node.stop);

const remit = node.client;
const team = '/ws/1/team/a';
const issue = { workspaceId: 1, id: 7, teamId: 'a', confidential: false, reporterId: null };
await remit.grant({ principal: 'user:1', resource: team, roles: ['reader'] });
await remit.grant({ principal: 'group:maintainers', resource: team, roles: ['maintainer'] });
await remit.grant({ principal: 'agent:1', resource: '/ws/2', roles: ['reader'] });

test('a row is explained as it is checked', async () => {
  const maintainer = { principal: 'user:9', groups: ['group:maintainers'] };
  const acting = { principal: 'user:1', actor: 'agent:1' };
  for (const { subject = 'user:1', row = issue, values = {}, extraParents, code } of [
    { code: '' },
    { row: { ...issue, confidential: true }, code: 'CONDITION_NOT_MET' },
    { row: { ...issue, teamId: 'b' }, code: 'NOT_GRANTED' },
    { row: { ...issue, teamId: 'b' }, extraParents: [team], code: '' },
    { subject: maintainer, values: { mfa: true }, code: '' },
    { subject: maintainer, values: { mfa: false }, code: 'CONDITION_NOT_MET' },
    { subject: acting, code: 'NOT_GRANTED' },
  ]) {
    for (const why of [
      await new Authorizer(remit, noMapping, subject, { values }).explain(issueType, 'issue.read', row, {
        extraParents,
      }),
      await issueType.explain(remit, subject, 'issue.read', row, { values, extraParents }),
    ]) {
      const { explanation, message } = why.staffOnly;
      assert.deepEqual([why.allowed, why.staffOnly.code], [code === '', code]);
      if (why.allowed) {
        assert.deepEqual([why.publicMessage, explanation?.sources.length], ['', 1]);
        continue;
      }
      const { facts, publicMessage, ...cause } = explanation?.cause ?? assert.fail('there is no cause');
      assert.deepEqual([message, facts.resource, facts.isActor], [cause.message, '/ws/1/issue/7', subject === acting]);
      assert.equal(JSON.stringify(why), JSON.stringify({ allowed: false, publicMessage }));
      assert.ok(!inspect(why).includes(code));
    }
  }
});

test('an unsaved row is explained with the ID of its check', async (t) => {
  const checks = t.mock.method(remit, 'checkMany');
  const why = await new Authorizer(remit, noMapping, 'user:1').explain(issueType.unsaved(), 'issue.edit', issue);
  const [question] = checks.mock.calls[0]?.arguments[0] ?? assert.fail('there was no check');
  assert.equal(why.staffOnly.explanation?.cause?.facts.resource, question?.resource);
});

test('a remembered decision stands', async () => {
  const authz = new Authorizer(remit, noMapping, 'user:2');
  assert.equal(await authz.check(issueType, 'issue.read', issue), false);
  await remit.grant({ principal: 'user:2', resource: team, roles: ['reader'] });
  const { allowed, staffOnly } = await authz.explain(issueType, 'issue.read', issue);
  assert.deepEqual([allowed, staffOnly.code, staffOnly.explanation], [false, 'ACCESS_CHANGED', undefined]);
  await authz.refresh();
  assert.equal((await authz.explain(issueType, 'issue.read', issue)).allowed, true);
});

test('only shadow mode accepts an invalid row', async (t) => {
  t.mock.method(process, 'emitWarning', () => {});
  const row = { ...issue, id: 'seven' };
  const enforced = new Authorizer(remit, noMapping, 'user:1').explain(issueType, 'issue.read', row, { expected: true });
  await assert.rejects(enforced, { reason: 'INVALID_ROW' });
  const shadow = new Remit({ url: node.url, key: node.key, project: node.project, shadow: true });
  for (const expected of [true, false]) {
    for (const why of [
      await new Authorizer(shadow, noMapping, 'user:1').explain(issueType, 'issue.read', row, { expected }),
      await issueType.explain(shadow, 'user:1', 'issue.read', row, { expected }),
    ]) {
      assert.deepEqual([why.allowed, why.staffOnly.code], [expected, 'SHADOW_MODE']);
    }
  }
});

test('a prefix limits people and holders', async () => {
  for (const principal of ['link:1', 'user:1']) {
    await remit.grant({ principal, resource: '/ws/3', permissions: ['issue.edit'] });
  }
  for (const [principalPrefix, expected] of [
    [undefined, ['link:1', 'user:1']],
    ['user:', ['user:1']],
  ] as const) {
    const { people } = await remit.people('/ws/3', { principalPrefix });
    const { items } = await remit.who('/ws/3', 'issue.edit', { principalPrefix });
    for (const found of [people, items]) {
      assert.deepEqual(
        found.map(({ principal }) => principal),
        expected,
      );
    }
  }
});
