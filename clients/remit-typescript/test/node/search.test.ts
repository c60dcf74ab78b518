// Searches with a real node. The nightly tests run the guide's programs against real stores.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { Authorizer, type Change, noMapping, type SearchFilter, type SearchIndex } from '@remit-io/client';
import { startNode } from '@remit-io/client/fixture';
import { fake } from '@remit-io/client/testing';

import { untyped } from '../support/nodes.js';
import { type IssueRow, issueType } from '../support/resource-types.js';

const node = await startNode({ policy: '../testdata/generated/policy.yaml' });
after(node.stop);

const remit = node.client;
const index: SearchIndex = { store: 'qdrant', fields: { id: 'metadata.issue_id' } };
const reader = (principal: string, resource: string): Change => ({
  kind: 'grant',
  principal,
  resource,
  roles: ['reader'],
});
const largeId = 2n ** 53n + 1n;
await remit.apply([
  ...['/ws/1/team/a', '/ws/1/team/b', '/ws/10/team/a'].map((team) => reader('user:1', team)),
  ...Array.from({ length: 100 }, (_, i) => reader('user:2', `/ws/1/issue/${2 * i + 2}`)),
  reader('user:3', `/ws/1/issue/${largeId}`),
]);

const issue = (id: number, columns: Partial<IssueRow> = {}) => ({
  workspaceId: 1,
  teamId: 'a',
  confidential: false,
  reporterId: null,
  ...columns,
  id,
  title: `Issue ${id}`,
});
type Issue = ReturnType<typeof issue>;

/** A search whose index still has the hits, whatever has become of their rows. */
function staleSearch(ids: readonly (number | null)[], rows: readonly Issue[]) {
  return {
    index,
    size: 10,
    find: (_: SearchFilter, limit: number) => ids.slice(0, limit).map((id, rank) => ({ id, rank })),
    key: (hit: { id: number | null }) => hit.id,
    load: (keys: number[]) => new Map(rows.filter((row) => keys.includes(row.id)).map((row) => [row.id, row])),
  };
}

const idsOf = (results: readonly { row: Issue }[]) => results.map(({ row }) => row.id);
const authorizer = (user: string) => new Authorizer(remit, noMapping, user, { tenant: '/ws/1' });

test('the current row decides', async () => {
  const search = staleSearch(
    [1, 2, 3, 4, 5, null, 6, 7, 8],
    [
      issue(1),
      issue(2, { teamId: 'private' }),
      issue(3, { workspaceId: 10 }), // where the user can read too
      issue(5, { teamId: 'b' }),
      issue(6, { confidential: true }),
      issue(7, { workspaceId: untyped(null) }),
      issue(8),
    ],
  );
  const inTenant = (options = {}) => authorizer('user:1').listPage(issueType, 'issue.read', { ...search, ...options });
  assert.deepEqual(idsOf(await inTenant()), [1, 5, 8]);
  assert.deepEqual(idsOf(await inTenant({ size: 2 })), [1, 5]);
  assert.deepEqual(idsOf(await inTenant({ size: 2, offset: 2 })), [8]);
  assert.deepEqual(idsOf(await inTenant({ fixed: { teamId: 'a', confidential: false } })), [1, 8]);
  assert.deepEqual(idsOf(await inTenant({ below: '/' })), [1, 5, 8]);

  const anywhere = (options = {}) => issueType.listPage(remit, 'user:1', 'issue.read', { ...search, ...options });
  assert.deepEqual(idsOf(await anywhere()), [1, 3, 5, 8]);
  assert.deepEqual(idsOf(await anywhere({ below: '/ws/1/' })), [1, 5, 8]);
  assert.deepEqual(idsOf(await anywhere({ fixed: { workspaceId: 10n } })), [3]);
});

test('the chunks of a row share its decision', async (t) => {
  const search = staleSearch([1, 2, 1, 2, 3, 1], [issue(1), issue(2, { teamId: 'private' }), issue(3)]);
  const load = t.mock.fn(search.load);
  const results = await authorizer('user:1').listPage(issueType, 'issue.read', { ...search, load, size: 3 });
  assert.deepEqual(
    results.map(({ hit, row }) => `${hit.rank}: ${row.title}`),
    ['0: Issue 1', '2: Issue 1', '4: Issue 3'],
  );
  assert.deepEqual(
    load.mock.calls.map((call) => call.arguments[0]),
    [[1, 2], [3]],
  );
});

test('a filter that is too large gives way to the candidates', async (t) => {
  const rows = Array.from({ length: 20 }, (_, i) => issue(i + 1));
  const search = staleSearch(
    rows.map((row) => row.id),
    rows,
  );
  const find = t.mock.fn(search.find);
  const access = authorizer('user:2');
  const results = await access.listPage(issueType, 'issue.read', { ...search, find, size: 3, maxValues: 10 });
  assert.deepEqual(idsOf(results), [2, 4, 6]);
  const json = find.mock.calls[0]?.arguments[0].json ?? '';
  assert.match(json, /"workspaceId"/);
  assert.doesNotMatch(json, /confidential/);
  await assert.rejects(access.searchFilter(issueType, 'issue.read', index, { maxValues: 10 }), {
    reason: 'FILTER_TOO_LARGE',
  });
});

test('large integers stay exact', async () => {
  const access = authorizer('user:3');
  const qdrant = await access.searchFilter(issueType, 'issue.read', index);
  assert.match(qdrant.json, /"metadata\.issue_id".*[^"]9007199254740993/);
  assert.throws(() => qdrant.query, /would round/);
  const openSearch = await issueType.searchFilter(remit, 'user:3', 'issue.read', { store: 'opensearch' });
  assert.match(JSON.stringify(openSearch.query), /"9007199254740993"/);

  const hits = [largeId - 1n, largeId];
  for (const key of [BigInt, String]) {
    const results = await access.listPage(issueType, 'issue.read', {
      index,
      size: 2,
      find: () => Promise.resolve(hits),
      key: (hit) => key(hit),
      load: (keys) => Promise.resolve(new Map(keys.map((id) => [id, { ...issue(0), id }]))),
    });
    assert.deepEqual(
      results.map(({ hit }) => hit),
      [largeId],
    );
  }
});

test('the node validates the index', async () => {
  for (const wrong of [{ store: 'solr' }, { store: 'qdrant', fields: { title: 'title' } }])
    await assert.rejects(issueType.searchFilter(remit, 'user:1', 'issue.read', untyped(wrong)), {
      reason: 'INVALID_SEARCH_INDEX',
    });
});

test('a fake supports searches, and columnsOf applies to the loaded rows', async () => {
  const client = fake([{ kind: 'grant', principal: 'anna', resource: '/doc/b', permissions: ['read'] }]);
  const results = await client.listPage(
    'anna',
    'read',
    { resource: '/doc/{id}' },
    {
      index,
      size: 1,
      find: () => [{ slug: 'a' }, { slug: 'b' }],
      key: (hit) => hit.slug,
      load: (slugs) => new Map(slugs.map((slug) => [slug, { doc: { id: slug } }])),
      columnsOf: (row) => row.doc,
    },
  );
  assert.deepEqual(results, [{ hit: { slug: 'b' }, row: { doc: { id: 'b' } } }]);
});

test('mistakes that do not compile also fail without types', async () => {
  const search = staleSearch([1], [issue(1)]);
  const access = authorizer('user:1');
  const byText = { ...search, load: () => new Map([['1', issue(1)]]) };
  // @ts-expect-error: key and load use different types
  await assert.rejects(access.listPage(issueType, 'issue.read', byText), {
    reason: 'INVALID_ROW',
    message: /same type/,
  });
  const incomplete = { ...search, load: () => new Map([[1, { id: 1 }]]) };
  // @ts-expect-error: missing columns
  await assert.rejects(access.listPage(issueType, 'issue.read', incomplete), { reason: 'INVALID_ROW' });
  // @ts-expect-error: missing columns
  await assert.rejects(issueType.listPage(remit, 'user:1', 'issue.read', incomplete), { reason: 'INVALID_ROW' });
  // @ts-expect-error: the permission of another type
  await assert.rejects(access.listPage(issueType, 'team.manage', search), { reason: 'INVALID_NAME' });
  // @ts-expect-error: the permission of another type
  await assert.rejects(issueType.searchFilter(remit, 'user:1', 'team.manage', index), { reason: 'INVALID_NAME' });
  // @ts-expect-error: a search has no cursor
  await assert.rejects(access.listPage(issueType, 'issue.read', { ...search, after: issue(1) }), /no cursor/);
});
