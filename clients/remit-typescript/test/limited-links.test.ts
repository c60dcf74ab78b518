// What the shared cases cannot show about limited links.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Change } from '@remit-io/client';
import { fake } from '@remit-io/client/testing';

import { answer, scripted, untyped } from './support/nodes.js';

const ends = { resource: '/space', parent: '/team' };
const given: Change[] = [
  { kind: 'create_role', name: 'viewer', permissions: ['read'] },
  { kind: 'grant', principal: 'anna', resource: '/team', permissions: ['read'] },
];
const limits = [{ holdersOf: 'pass' }, { upTo: 'viewer' }, { until: new Date('2099-01-01') }];

test('a missing or misplaced value is not a link without limits', async (t) => {
  const { remit, sent } = scripted(t, () => answer({}));
  const invalid = { reason: 'INVALID_LINK' };
  const empty = [undefined, null, '', ' ', false].flatMap((value) => [{ holdersOf: value }, { upTo: value }]);
  for (const limit of [...empty, { up_to: 'viewer' }, { holders_of: 'pass' }]) {
    await assert.rejects(remit.link(untyped({ ...ends, ...limit })), invalid);
    await assert.rejects(remit.link(untyped({ ...ends, previous: { parent: '/a', ...limit } })), invalid);
    await assert.rejects(remit.deleteLink(untyped({ ...ends, ...limit })), invalid);
  }
  await assert.rejects(remit.link(ends, untyped({ upTo: 'viewer' })), invalid);
  await assert.rejects(remit.link(untyped({ ...ends, previous: '' })), invalid);
  await assert.rejects(remit.link({ ...ends, upTo: 'viewer', previousParent: '/a' }), { reason: 'FIELDS_EXCLUSIVE' });
  assert.equal(sent.length, 0);
});

test('a listed link is not a parent, and is removed at once', async () => {
  for (const limit of limits) {
    const remit = fake([...given, { kind: 'link_resource', ...ends, ...limit }]); // which also creates the pass
    const [link = assert.fail('there is no link')] = (await remit.linksFrom('/space')).items;
    assert.deepEqual(link, { ...ends, ...limit });
    await assert.rejects(remit.check('anna', 'read', '/space', { parents: [link] }), { reason: 'INVALID_LINK' });
    await remit.deleteLink(link);
    assert.deepEqual((await remit.linksFrom('/space')).items, []);
    await remit.link(link);
    await remit.unlink(link);
    assert.deepEqual((await remit.linksFrom('/space')).items, []);
  }
});

test("a fake's links expire by a mocked clock", async (t) => {
  const now = Date.parse('2060-01-01');
  t.mock.timers.enable({ apis: ['Date'], now });
  const limited = { ...ends, upTo: 'viewer', until: new Date(now + 2000) };
  const remit = fake([...given, { kind: 'link_resource', ...ends }, { kind: 'link_resource', ...limited }]);
  await remit.deleteLink({ ...ends, at: new Date(now + 1000) });
  t.mock.timers.tick(1000);
  assert.deepEqual((await remit.linksFrom('/space')).items, [limited]);
  assert.equal(await remit.check('anna', 'read', '/space'), true);
  t.mock.timers.tick(1000);
  assert.equal(await remit.check('anna', 'read', '/space'), false);
});
