import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { inspect } from 'node:util';

import { after } from './support/clock.js';
import { answer, failure, grant, hang, key, question, refuse, scripted, token, yes } from './support/nodes.js';

test('nodes take turns, and get the key and the bound of staleness', async (t) => {
  const { remit, clock, sent } = scripted(t, yes);
  for (let i = 0; i < 3; i++) assert.equal(await remit.check(...question), true);
  assert.deepEqual(sent.map(({ host }) => host).toSorted(), ['a', 'b', 'c']);
  assert.equal(sent[0]?.headers.get('authorization'), `Bearer ${key}`);
  assert.equal(sent[0]?.headers.get('remit-bounded-staleness'), 'true');
  assert.deepEqual([sent[0]?.init.cache, sent[0]?.init.redirect], ['no-store', 'manual']);
  assert.equal(clock.timers, 0);
});

test('a node that hangs costs 0.8 seconds, rests, and is then tried by one call', async (t) => {
  let isDown = true;
  const { remit, clock, sent } = scripted(t, ({ host }) => (host === 'a' && isDown ? hang() : yes()));
  const toA = () => sent.filter(({ host }) => host === 'a');
  const many = () => clock.run(Promise.all(Array.from({ length: 12 }, () => remit.check(...question))));

  for (let i = 0; i < 9; i++) await clock.run(remit.check(...question));
  assert.deepEqual([clock.now, toA().length, toA()[0]?.init.signal?.aborted], [800, 1, true]);
  await clock.pass(9999);
  await many();
  assert.equal(toA().length, 1);
  await clock.pass(1);
  await many();
  assert.equal(toA().length, 2);

  isDown = false;
  await clock.pass(10_000);
  await many();
  await many();
  assert.equal(toA().length, 2 + 1 + 4);
});

test('each round asks all nodes once, with twice the time, until the deadline', async (t) => {
  const { remit, clock, sent } = scripted(t, hang);
  await assert.rejects(clock.run(remit.check(...question)), {
    name: 'RemitError',
    code: 'UNAVAILABLE',
    reason: 'NO_ANSWER',
  });
  assert.equal(clock.now, 10_000);
  assert.equal(new Set(sent.slice(0, 3).map(({ host }) => host)).size, 3);
  assert.equal(new Set(sent.slice(3, 6).map(({ host }) => host)).size, 3);
  const gaps = sent.slice(1).map(({ at }, i) => at - (sent[i]?.at ?? 0));
  assert.deepEqual([gaps[0], gaps[1], gaps[3], gaps[4]], [800, 800, 1600, 1600]);
  assert.ok(gaps[2] !== undefined && gaps[2] >= 825 && gaps[2] <= 850, `the pause ends after ${gaps[2]} ms`);
});

test('pauses grow to a second at most', async (t) => {
  const { remit, clock, sent } = scripted(t, refuse, { url: 'https://a' });
  await assert.rejects(clock.run(remit.check(...question)), { reason: 'NO_ANSWER', message: /a: connection refused/ });
  const gaps = sent.slice(1).map(({ at }, i) => at - (sent[i]?.at ?? 0));
  assert.ok(gaps.slice(5).length >= 8 && gaps.slice(5).every((gap) => gap >= 500 && gap <= 1000), gaps.join());
});

for (const [name, first, attempts] of [
  ['UNAVAILABLE', () => failure(14, 'STATE_TOO_OLD'), 2],
  ['NODE_BUSY', () => failure(8, 'NODE_BUSY'), 2],
  ['DEADLINE_EXCEEDED', () => failure(4, 'DEADLINE_EXCEEDED'), 2],
  ['408 of a proxy', () => new Response('', { status: 408 }), 2],
  ['429 of a proxy', () => Response.json({ error: 'slow down' }, { status: 429 }), 2],
  ['502 of a proxy', () => new Response('<html>', { status: 502 }), 2],
  ['a body that never ends', () => new Response(new ReadableStream()), 2],
  ['NOT_EVERYWHERE', () => failure(4, 'NOT_EVERYWHERE'), 1],
  ['QUOTA_EXCEEDED', () => failure(8, 'QUOTA_EXCEEDED'), 1],
  ['INTERNAL', () => failure(13, 'INTERNAL'), 1],
  ['a redirect', () => Response.redirect('https://b', 307), 1],
] as const) {
  test(`after ${name}, ${attempts > 1 ? 'the next node is asked' : 'the call fails'}`, async (t) => {
    const { remit, clock, sent } = scripted(t, (_, count) => (count === 1 ? first() : yes()));
    const [result] = await clock.run(Promise.allSettled([remit.check(...question)]));
    assert.equal(result.status, attempts > 1 ? 'fulfilled' : 'rejected');
    assert.equal(new Set(sent.map(({ host }) => host)).size, attempts);
  });
}

test('a call waits as long as the rate limit says, or fails at once', async (t) => {
  const { remit, clock } = scripted(t, (_, count) =>
    count === 2 ? yes() : failure(8, 'RATE_LIMIT_EXCEEDED', { retry_after: '2' }),
  );
  assert.equal(await clock.run(remit.check(...question)), true);
  assert.equal(clock.now, 2000);
  await assert.rejects(clock.run(remit.check(...question, { timeoutMs: 1999 })), {
    code: 'RESOURCE_EXHAUSTED',
    metadata: { retry_after: '2' },
  });
  assert.equal(clock.now, 2000);
});

test('a call that gives up has the last error of a node, and never the key', async (t) => {
  const { remit, clock } = scripted(t, (_, count) => (count === 2 ? failure(14, 'QUORUM_LOST') : hang()));
  await assert.rejects(clock.run(remit.check(...question)), { reason: 'QUORUM_LOST' });
  await assert.rejects(
    clock.run(remit.check(...question)),
    (error) => !inspect([error, remit], { depth: null, showHidden: true }).includes(key),
  );
});

test('all attempts of a write have one id and the same content', async (t) => {
  const { remit, clock, sent } = scripted(t, (_, count) => (count < 3 ? hang() : answer()));
  await clock.run(remit.grant(grant));
  assert.equal(new Set(sent.map(({ headers, text }) => `${headers.get('remit-request-id')} ${text}`)).size, 1);
  await clock.run(remit.grant(grant));
  assert.notEqual(sent[3]?.headers.get('remit-request-id'), sent[0]?.headers.get('remit-request-id'));
  await assert.rejects(remit.grant(grant, { requestId: '' }), { reason: 'INVALID_REQUEST_ID' });
});

for (const [name, first, reason] of [
  ['hangs', hang, 'OUTCOME_UNKNOWN'],
  ['ends at a proxy', () => new Response('', { status: 504 }), 'OUTCOME_UNKNOWN'],
  ['has an unknown outcome', () => failure(14, 'OUTCOME_UNKNOWN'), 'OUTCOME_UNKNOWN'],
  ['finds no connection', refuse, 'NOT_APPLIED'],
] as const) {
  test(`a write whose first attempt ${name} ends with ${reason}`, async (t) => {
    const { remit, clock } = scripted(t, (_, count) => (count === 1 ? first() : failure(14, 'NOT_APPLIED')));
    const requestId = crypto.randomUUID();
    const metadata = reason === 'OUTCOME_UNKNOWN' ? { request_id: requestId } : {};
    await assert.rejects(clock.run(remit.grant(grant, { requestId })), { reason, metadata });
  });
}

test('many changes and everywhere give an attempt more time', async (t) => {
  const { remit, clock, sent } = scripted(t, ({ body }) => after(body.everywhere ? 11_500 : 2700).then(() => answer()));
  await clock.run(remit.apply(Array.from({ length: 10_000 }, () => ({ kind: 'grant', ...grant }))));
  await clock.run(remit.revoke(grant, { everywhere: true }));
  assert.equal(sent.length, 2);
});

test('a signal ends a call with its reason, and no node is blamed', async (t) => {
  const { remit, clock, sent } = scripted(t, (_, count) => (count === 1 ? hang() : yes()));
  const controller = new AbortController();
  const reason = new Error('the visitor has left');
  setTimeout(() => controller.abort(reason), 100);
  await assert.rejects(clock.run(remit.check(...question, { signal: controller.signal })), reason);
  await assert.rejects(remit.check(...question, { signal: controller.signal }), reason);
  assert.deepEqual([clock.now, sent.length, getEventListeners(controller.signal, 'abort')], [100, 1, []]);
  for (let i = 0; i < 3; i++) await remit.check(...question);
  assert.equal(new Set(sent.slice(1).map(({ host }) => host)).size, 3);
});

test('a closed client makes no call', async (t) => {
  const { remit, sent } = scripted(t, yes);
  remit.close();
  await assert.rejects(remit.check(...question), { code: 'CANCELLED', reason: 'CLIENT_CLOSED' });
  assert.equal(sent.length, 0);
});

test('a watch outlasts an outage of all nodes, and keeps its position', async (t) => {
  const event = { token: token(3), revision: '3', time: '2030-01-01T00:00:00Z', changes: [] };
  const { remit, clock, sent } = scripted(t, ({ at }, count) =>
    count === 1 ? hang() : at < 70_000 ? refuse() : answer({ events: [event] }),
  );
  const watch = await remit.watch({ after: token(2) });
  await clock.run(watch[Symbol.asyncIterator]().next());
  assert.equal(watch.position, token(3));
  assert.deepEqual(new Set(sent.map(({ url }) => url.searchParams.get('after'))), new Set([token(2)]));
});
