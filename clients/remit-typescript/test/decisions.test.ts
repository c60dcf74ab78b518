// What an authorizer takes for the same check, with a scripted node.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Authorizer, noMapping, type Question } from '@remit-io/client';

import { issueType } from './support/resource-types.js';
import { answer, scripted, type Sent } from './support/nodes.js';

const allowAll = ({ body }: Sent) => answer({ results: body.checks.map(() => ({ allowed: true })) });
const issue = { workspaceId: 1, id: 1, teamId: 'a', confidential: false, reporterId: 1 };

test('checks whose texts only look alike do not share a decision', async (t) => {
  const { remit, sent } = scripted(t, allowAll);
  const authorizer = new Authorizer(remit, noMapping, 'anna');
  const variants: Pick<Question, 'parents' | 'values'>[] = [
    {},
    { values: { a: 'b', c: 'd' } },
    { values: { a: 'b,c,d' } },
    { values: { a: 'b,1,c,1,d' } },
    { values: { a: '' } },
    { values: JSON.parse('{"__proto__": "b"}') },
    { values: { '/b': '/c' } },
    { parents: [{ resource: '/b', parent: '/c' }] },
    { parents: ['/b', '/c'] },
    { parents: ['/b,/c'] },
  ];
  for (const options of [...variants, ...variants]) await authorizer.checkPath('read', '/a', options);
  assert.equal(sent.length, variants.length);
  assert.match(sent[5]?.text ?? '', /"__proto__":"b"/);
});

test('a row or a subject that has changed since the prefetch is checked again', async (t) => {
  const { remit, sent } = scripted(t, allowAll);
  const subject = { principal: 'anna', groups: ['group:a'] };
  const authorizer = new Authorizer(remit, noMapping, subject);
  const row = { ...issue };
  await authorizer.prefetch(issueType, [row, issue, row]);
  for (const change of [
    () => {},
    () => (row.confidential = true),
    () => (row.teamId = 'b'),
    () => subject.groups.pop(),
  ]) {
    change();
    await authorizer.check(issueType, 'issue.read', row);
  }
  assert.deepEqual(
    sent.map(({ body }) => body.checks.length),
    [2, 1, 1, 1],
  );
});

test('the checks of one row keep their own permission and expected decision', async (t) => {
  const { remit, sent } = scripted(t, allowAll);
  const shared = { subject: 'anna', resource: '/a', parents: ['/b'], values: { c: 1 } };
  await remit.checkMany([
    { ...shared, permission: 'read', expected: true },
    { ...shared, permission: 'write' },
    { ...shared, permission: 'write', subject: 'ben' },
  ]);
  const fields = { principal_id: 'anna', resource_uri: '/a', parents: [{ parent_uri: '/b' }], values: { c: '1' } };
  assert.deepEqual(sent[0]?.body.checks, [
    { ...fields, permission: 'read', expected: true },
    { ...fields, permission: 'write' },
    { ...fields, permission: 'write', principal_id: 'ben' },
  ]);
});
