import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Authorizer, noMapping, type ReadOptions, type Remit } from '@remit-io/client';

import { answer, failure, question, scripted, type Sent, token, untyped } from './support/nodes.js';

const docs = { resource: '/doc/{id}' };
const page = { size: 1, query: () => [{ id: '1' }] };
const search = {
  index: { store: 'qdrant' },
  size: 1,
  find: () => ['1'],
  key: String,
  load: () => new Map([['1', { id: '1' }]]),
} as const;
const reads: Record<string, (remit: Remit, options: ReadOptions) => Promise<unknown>> = {
  check: (remit, options) => remit.check(...question, options),
  comparison: (remit, options) => remit.check(...question, { ...options, expected: true }),
  checkMany: (remit, options) => remit.checkMany([{ subject: 'anna', permission: 'read', resource: '/a' }], options),
  filter: (remit, options) => remit.filter('anna', 'read', ['/a'], options),
  'filter with parents': (remit, options) => remit.filter('anna', 'read', ['/a'], { ...options, parents: () => [] }),
  where: (remit, options) => remit.where('anna', 'read', options),
  listPage: (remit, options) => remit.listPage('anna', 'read', docs, { ...options, ...page }),
  'listPage with a search': (remit, options) => remit.listPage('anna', 'read', docs, { ...options, ...search }),
  who: (remit, options) => remit.who('/a', 'read', options),
  request: (remit, options) => remit.request('GET', '/access-service/v1/holders', {}, options),
};

/** A node that has been restored since revision 9, and has lists of two pages. */
function respond({ body, headers }: Sent): Response {
  if ([body.token, headers.get('remit-token')].includes(token(9))) return failure(9, 'REVISION_TOKEN_EXPIRED');
  const lists = { resource_uris: [], closed_resources: [], holders: [], unresolved_groups: [] };
  const decisions = { passed: true, results: [{ allowed: true }], filter: { operator: 'ALWAYS' }, search_filter: '{}' };
  return answer({ pagination: { next_cursor: body.pagination?.cursor ? '' : '2' }, ...lists, ...decisions });
}

const valuesOf = (sent: readonly Sent[]) => sent.map(({ headers }) => headers.get('remit-fresh-mapping'));

for (const [name, read] of Object.entries(reads)) {
  test(`every request of ${name} has the option`, async (t) => {
    const { remit, clock, sent } = scripted(t, respond);
    for (const freshMapping of [undefined, '.', 'billing,.']) {
      sent.length = 0;
      await clock.run(read(remit, { token: token(9), freshMapping }));
      assert.ok(sent.length > 1);
      assert.deepEqual(new Set(valuesOf(sent)), new Set([freshMapping ?? null]));
    }
  });
}

test('an invalid value is not sent', async (t) => {
  const { remit } = scripted(t, respond);
  for (const freshMapping of ['Billing', 'a,', 'a\n', 'a'.repeat(64), untyped(Promise.resolve('.'))]) {
    await assert.rejects(remit.check(...question, { freshMapping }), { reason: 'INVALID_SETTING' });
  }
});

test('only an authorizer that has asked its database sends it', async (t) => {
  const { remit, clock, sent } = scripted(t, respond, { shadow: true });
  const flags = { pending: false, revoking: false, recent: false };
  const result = JSON.stringify({ token: token(1), scope: '/', horizon: '{"mapping": "billing"}', ...flags });
  const authz = new Authorizer(remit, { query: () => Promise.resolve({ rows: [{ result }] }) }, 'anna');
  await clock.run(authz.checkPath('read', '/a'));
  await clock.run(authz.listPage(docs, 'read', page));
  assert.deepEqual(valuesOf(sent.splice(0)), ['billing', 'billing', 'billing']);

  await clock.run(authz.checkPath('read', '/b', { expected: true })); // shadow mode makes no query for it
  const without = new Authorizer(remit, noMapping, 'anna');
  await clock.run(without.listFilter(docs, 'read', untyped({ freshMapping: 'billing' })));
  assert.equal(await without.freshMapping(), undefined);
  assert.deepEqual(valuesOf(sent), [null, null]);
});

test('a stale mapping is neither retried nor an outage', async (t) => {
  const { remit, clock, sent } = scripted(t, () => failure(9, 'MAPPING_STALE'), { failFastAfterMs: 1000 });
  for (let i = 0; i < 10; i++) {
    await assert.rejects(clock.run(remit.check(...question)), { code: 'FAILED_PRECONDITION', reason: 'MAPPING_STALE' });
    await clock.pass(500);
  }
  assert.equal(sent.length, 10);
});
