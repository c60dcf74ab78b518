// Search filters, and the strategy of listPage for a search, with a scripted node. test/node has the real one.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { inspect } from 'node:util';

import type { SearchFilter, SearchIndex, SearchPageOptions } from '@remit-io/client';

import { answer, failure, scripted, token, untyped } from './support/nodes.js';

interface Row {
  id: number;
}

const docs = { resource: '/doc/{id:int}' };
const index: SearchIndex = { store: 'qdrant', fields: { id: 'metadata.id' } };
const [exact, candidates] = ['{"must":"exact"}', '{"must":"candidates"}'];
const upTo = (count: number) => Array.from({ length: count }, (_, i) => i + 1);
const all = () => true;
const even = (id: number) => id % 2 === 0;
const sparse = (id: number) => id === 2 || id > 1500;

/** Has the documents 1 to count. Its node allows some, and has a filter of some size, which a stale index ignores. */
function world(t: TestContext, count: number, filterSize: number, isAllowed: (id: number) => boolean, isStale = false) {
  const { remit, sent } = scripted(t, ({ body }) => {
    if (!body.checks) {
      const isTooLarge = filterSize > Math.min(body.max_values, 250_000);
      const tooLarge = { too_large: true, search_filter: '{"must":"none"}', search_candidates: candidates };
      return answer({ token: token(5), ...(isTooLarge ? tooLarge : { search_filter: exact }) });
    }
    assert.equal(body.token, token(5));
    const checks: { resource_uri: string }[] = body.checks;
    return answer({ results: checks.map((check) => ({ allowed: isAllowed(Number(check.resource_uri.slice(5))) })) });
  });
  const limits: number[] = [];
  const loads: number[][] = [];
  const find = ({ json }: SearchFilter, limit: number) => {
    limits.push(limit);
    const selected = upTo(count).filter((id) => json === candidates || (json === exact && (isStale || isAllowed(id))));
    return selected.slice(0, limit);
  };
  const load = (keys: number[]) => {
    loads.push(keys);
    return new Map(keys.map((id) => [id, { id }]));
  };
  const page = async (options: Partial<SearchPageOptions<number, number, Row>> = {}) => {
    const results = await remit.listPage('anna', 'read', docs, {
      index,
      find,
      key: (id) => id,
      load,
      size: 3,
      ...options,
    });
    return results.map(({ hit }) => hit);
  };
  const caps = () => sent.flatMap(({ body }) => body.max_values ?? []);
  return { page, find, limits, loads, caps, sent };
}

for (const [name, count, filterSize, isAllowed, isStale, ids, caps, limits] of [
  ['a small filter', 100, 1, even, false, [2, 4, 6], [4000], [3]],
  ['a short list', 5, 1, even, false, [2, 4], [4000], [3]],
  ['no hits', 0, 300_000, all, false, [], [4000], [6]],
  ['a stale index', 100, 1, even, true, [2, 4, 6], [4000], [3, 9]],
  ['the end of a stale index', 2, 1, even, true, [2], [4000], [3, 6]],
  ['much access', 100, 300_000, even, false, [2, 4, 6], [4000], [6]],
  ['few candidates', 2, 300_000, even, false, [2], [4000], [6, 12]],
  ['a larger cap', 2000, 5000, sparse, false, [2, 1501, 1502], [4000, 16_000], [6, 18, 54, 162, 486, 3]],
] as const) {
  test(`a search fills the page: ${name}`, async (t) => {
    const search = world(t, count, filterSize, isAllowed, isStale);
    assert.deepEqual(await search.page(), ids);
    assert.deepEqual([search.caps(), search.limits], [caps, limits]);
    const loaded = search.loads.flat();
    assert.equal(new Set(loaded).size, loaded.length);
    assert.ok(search.loads.every((keys) => keys.length > 0));
  });
}

test('an offset counts only allowed hits, and rows are loaded in batches', async (t) => {
  const { page, loads, sent } = world(t, 6000, 1, even, true);
  assert.deepEqual(await page({ offset: 2 }), [6, 8, 10]);
  assert.deepEqual(await page({ offset: 2999 }), [6000]);
  assert.equal(Math.max(...loads.map((keys) => keys.length)), 1000);
  assert.equal(Math.max(...sent.map(({ body }) => body.checks?.length ?? 0)), 1000);
});

test('a page comes from the latest hits of a search that reorders them', async (t) => {
  const { page, loads } = world(t, 0, 1, even);
  assert.deepEqual(await page({ find: (_, limit) => (limit === 3 ? [2, 1, 4] : [8, 4, 3, 2, 6]) }), [8, 4, 2]);
  assert.deepEqual(loads, [
    [2, 1, 4],
    [8, 3, 6],
  ]);
});

test('a search with a limit of its own gets a larger filter', async (t) => {
  const { page, find, caps } = world(t, 2000, 5000, sparse);
  assert.deepEqual(await page({ find: (where, limit) => find(where, Math.min(limit, 10)) }), [2, 1501, 1502]);
  assert.deepEqual(caps(), [4000, 16_000]);
  assert.deepEqual(await world(t, 5, 300_000, even).page(), [2, 4]);
});

test('hits beyond the limit are not loaded', async (t) => {
  const { page, loads } = world(t, 0, 1, all);
  assert.deepEqual(await page({ find: () => upTo(50) }), [1, 2, 3]);
  assert.deepEqual(loads, [[1, 2, 3]]);
});

test('a search fails rather than end early', async (t) => {
  const withoutKey = { key: () => null };
  const stale = world(t, 10_001, 1, all);
  await assert.rejects(stale.page(withoutKey), { reason: 'PAGE_INCOMPLETE', message: /reindex/ });
  assert.deepEqual([stale.caps(), stale.limits.at(-1), stale.loads], [[4000], 10_000, []]);
});

test('a search fails if even the last filter is too large', async (t) => {
  const { page, caps } = world(t, 10_001, 300_000, all);
  await assert.rejects(page({ key: () => undefined }), { reason: 'PAGE_INCOMPLETE', message: /fix a column/ });
  assert.deepEqual(caps(), [4000, 16_000, 64_000, 2 ** 31 - 1]);
});

test('hits that end below the largest limit are the last page', async (t) => {
  assert.deepEqual(await world(t, 9999, 1, all).page({ key: (id) => (id === 9999 ? id : null) }), [9999]);
});

test('mistakes in a search are named', async (t) => {
  const { page, sent } = world(t, 10, 1, all);
  for (const options of [
    { size: 0 },
    { offset: -1 },
    { offset: '3' },
    { offset: 9998 },
    { after: { id: 1 } },
    { query: () => [] },
    { load: undefined },
    { find: undefined },
  ])
    await assert.rejects(page(untyped(options)), { reason: 'INCOMPLETE_REQUEST' });
  for (const wrong of [undefined, 'qdrant', { ...index, field: {} }, { ...index, fields: { id: undefined } }])
    await assert.rejects(page({ index: untyped(wrong) }), { reason: 'INVALID_SEARCH_INDEX' });
  assert.equal(sent.length, 0);

  for (const [options, message] of [
    [{ load: () => new Map([['1', { id: 1 }]]) }, /"1" \(string\).* 1 \(number\): key and load must use the same type/],
    [{ load: () => new Map([[1n, { id: 1 }]]) }, /1 \(bigint\)/],
    [{ load: () => [{ id: 1 }] }, /expected a Map/],
    [{ load: () => ({ 1: { id: 1 } }) }, /expected a Map/],
    [{ load: () => undefined }, /expected a Map/],
    [{ load: () => new Map([[1, {}]]) }, /column id of the row is missing/],
    [{ find: () => ({ hits: [] }) }, /expected an array of hits/],
    [{ key: () => 2 ** 53 }, /not a safe integer/],
  ] as const)
    await assert.rejects(page(untyped(options)), { reason: 'INVALID_ROW', message });
});

test('an older node never yields a filter', async (t) => {
  let response: () => Response;
  const { remit } = scripted(t, () => response());
  const tree = { operator: 'ALWAYS' };
  const search = { index, size: 1, find: () => [1], key: () => 1, load: () => new Map([[1, { id: 1 }]]) };
  for (response of [
    () => answer({ filter: tree }),
    () => answer({ filter: tree, search_filter: '' }),
    () => answer({ too_large: true, candidates: tree }),
    () => failure(3, 'UNKNOWN_METHOD'),
  ]) {
    await assert.rejects(remit.searchFilter('anna', 'read', docs, index), { reason: 'UNIMPLEMENTED' });
    await assert.rejects(remit.listPage('anna', 'read', docs, search), { reason: 'UNIMPLEMENTED' });
  }
  response = () => answer({ too_large: true, search_filter: exact, search_candidates: '' });
  await assert.rejects(remit.listPage('anna', 'read', docs, search), { reason: 'UNEXPECTED_ANSWER' });
});

test('the parsed query never has a rounded integer', async (t) => {
  let json: string;
  const { remit } = scripted(t, () => answer({ search_filter: json }));
  for (json of [
    '{"any":[9007199254740991,-9007199254740991]}',
    '{"any":["9007199254740993","\\"9007199254740993","\\\\"],"9007199254740993":1}',
    '{"any":[0.12345678901234567,9007199254740993.5,9007199254740993e3]}',
    '{"gte":-1.7976931348623157e+308,"lt":100000000000000000,"lte":100000000000000000000}',
  ])
    assert.deepEqual((await remit.searchFilter('anna', 'read', docs, index)).query, JSON.parse(json));
  for (json of ['{"any":[1,9007199254740993]}', '{"any":["\\\\",-9223372036854775808,"a"]}']) {
    const where = await remit.searchFilter('anna', 'read', docs, index);
    assert.throws(() => where.query, { reason: 'UNSUPPORTED_FILTER', message: /send its json/ });
    assert.equal(where.json, json);
    assert.match(inspect({ ...where }), /any/);
  }
});

test('the filter itself cannot be sent by mistake', async (t) => {
  const { remit } = scripted(t, () => answer({ search_filter: exact }));
  const where = await remit.searchFilter('anna', 'read', docs, index);
  for (const body of [{ filter: where }, { filter: { ...where } }, { ...where, limit: 3 }])
    assert.throws(() => JSON.stringify(body), { reason: 'UNSUPPORTED_FILTER', message: /send its query/ });
  delete where.query.must;
  assert.deepEqual(where.query, { must: 'exact' });
});
