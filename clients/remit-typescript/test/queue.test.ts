// Bursts of calls, and gateways that ask to wait.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { after } from './support/clock.js';
import { answer, grant, hang, question, scripted, token, yes } from './support/nodes.js';

const times = <T>(length: number, call: () => T) => Array.from({ length }, call);
const slowly = (ms: number) => () => after(ms).then(yes);
const busy = (status: number, retryAfter: string) =>
  new Response('', { status, headers: { 'retry-after': retryAfter } });

test('a burst has 64 requests in flight, and time in the queue repeats none', async (t) => {
  const { remit, clock, sent } = scripted(t, slowly(700));
  await clock.run(Promise.all(times(300, () => remit.check(...question))));
  assert.deepEqual([sent.length, sent.filter(({ at }) => at === 0).length, clock.now], [300, 64, 3500]);
});

test('a call that the queue has left little time does not blame its node', async (t) => {
  const { remit, clock, sent } = scripted(t, slowly(500), { maxConcurrency: 1 });
  const calls = [remit.check(...question), remit.check(...question, { timeoutMs: 510 })];
  await assert.rejects(clock.run(Promise.all(calls)), { reason: 'NO_ANSWER', message: /queue/ });
  assert.equal(clock.now, 510);
  await clock.run(Promise.all(times(3, () => remit.check(...question))));
  assert.equal(new Set(sent.slice(-3).map(({ host }) => host)).size, 3);
});

test('a write that leaves the queue unsent is not applied, and frees its place', async (t) => {
  const { remit, clock, sent } = scripted(t, slowly(500), { maxConcurrency: 1 });
  const controller = new AbortController();
  setTimeout(() => controller.abort('gone'), 50);
  const options = [{}, { timeoutMs: 100 }, { signal: controller.signal }, { timeoutMs: 600 }, {}];
  const results = options.map((one) =>
    remit.grant(grant, one).then(
      () => 'ok',
      (error) => error.reason ?? error,
    ),
  );
  assert.deepEqual(await clock.run(Promise.all(results)), ['ok', 'NO_ANSWER', 'gone', 'OUTCOME_UNKNOWN', 'ok']);
  assert.equal(sent.length, 3);
});

test('queued calls avoid a node that has hung meanwhile', async (t) => {
  const { remit, clock, sent } = scripted(t, ({ host }) => (host === 'a' ? hang() : yes()));
  await clock.run(Promise.all(times(1000, () => remit.check(...question))));
  assert.equal(clock.now, 800);
  assert.ok(sent.filter(({ host }) => host === 'a').length < 2 * 64);
});

test('watches, writes and checks do not wait for each other', async (t) => {
  const { remit, clock, sent } = scripted(
    t,
    (_, count) => (count < 4 ? hang() : answer({ passed: true, events: [] })),
    {
      maxConcurrency: 1,
    },
  );
  const controller = new AbortController();
  const { signal } = controller;
  const poll = async () => (await remit.watch({ after: token(1), signal }))[Symbol.asyncIterator]().next();
  const pending = Promise.allSettled([poll(), poll(), remit.grant(grant, { signal })]);
  await clock.pass(1);
  await clock.run(remit.check(...question));
  assert.deepEqual([clock.now, sent.length], [1, 4]);
  controller.abort();
  await pending;
});

test('a long poll does not wait for a burst', async (t) => {
  const { remit, clock } = scripted(t, ({ url }) => (url.pathname.endsWith('/next') ? answer() : after(500).then(yes)));
  const burst = Promise.all(times(100, () => remit.check(...question)));
  await clock.run(remit.request('GET', '/history-service/v1/events/next'));
  assert.equal(clock.now, 0);
  await clock.run(burst);
});

for (const [status, header, least, most] of [
  [429, '2', 2000, 2000],
  [503, '2', 2000, 2000],
  [503, 'Tue, 01 Jan 2030 00:00:03 GMT', 3000, 3000],
  [429, 'Tue Jan  1 00:00:03 2030', 3000, 3000],
  [429, 'Mon, 01 Jan 2029 00:00:00 GMT', 25, 50],
  [429, '0', 25, 50],
  [429, 'soon', 25, 50],
  [502, '2', 25, 50],
] as const) {
  test(`${status} with Retry-After ${header} delays the retry by up to ${most} ms`, async (t) => {
    t.mock.method(Date, 'now', () => Date.UTC(2030, 0, 1));
    const { remit, clock } = scripted(t, (_, count) => (count === 1 ? busy(status, header) : yes()), {
      url: 'https://a',
    });
    assert.equal(await clock.run(remit.check(...question)), true);
    assert.ok(clock.now >= least && clock.now <= most, `it took ${clock.now} ms`);
  });
}

test('a Retry-After beyond the deadline fails the call at once, and a watch waits for it', async (t) => {
  const { remit, clock, sent } = scripted(t, () => busy(429, '100'), { url: 'https://a' });
  await assert.rejects(clock.run(remit.check(...question)), { reason: 'NO_ANSWER', metadata: { retry_after: '100' } });
  assert.equal(clock.now, 0);
  const controller = new AbortController();
  setTimeout(() => controller.abort(), 150_000);
  const watch = await remit.watch({ after: token(1), signal: controller.signal });
  await assert.rejects(clock.run(watch[Symbol.asyncIterator]().next()));
  assert.deepEqual(
    sent.map(({ at }) => at),
    [0, 0, 100_000],
  );
});

test('a Retry-After holds back only the address that sent it', async (t) => {
  const { remit, clock, sent } = scripted(t, ({ host, at }) =>
    host === 'a' ? busy(503, '60') : at < 500 ? busy(502, '') : yes(),
  );
  assert.equal(await clock.run(remit.check(...question)), true);
  assert.equal(sent.filter(({ host }) => host === 'a').length, 1);
});
