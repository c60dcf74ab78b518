import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Authorizer, noMapping, type Remit } from '@remit-io/client';
import { Authorization } from '@remit-io/client/express';

import type { Clock } from './support/clock.js';
import { answer, failure, grant, hang, question, refuse, type Script, scripted, yes } from './support/nodes.js';

const failFast = { failFastAfterMs: 5000 };

/** Returns how long a call takes to fail. */
async function failsAfter(clock: Clock, call: Promise<unknown>, reason?: string): Promise<number> {
  const began = clock.now;
  await assert.rejects(clock.run(call), reason ? { reason } : Error);
  return clock.now - began;
}

const status = (code: number) => () => new Response('', { status: code });
const answerOnlyChecks: Script = ({ body }) => (body.checks ? answer({ results: [{ allowed: true }] }) : refuse());

for (const [name, script, isOutage] of [
  ['refused connections', refuse, true],
  ['nodes that hang', hang, true],
  ['UNAVAILABLE', () => failure(14, 'NO_LEADER'), true],
  ["a proxy's 502", status(502), true],
  ["a proxy's 429", status(429), false],
  ['NODE_BUSY', () => failure(14, 'NODE_BUSY'), false],
  ['a rate limit', () => failure(8, 'RATE_LIMIT_EXCEEDED', { retry_after: '1' }), false],
  ['one busy node among failed ones', ({ host }) => (host === 'a' ? failure(8, 'NODE_BUSY') : refuse()), false],
] satisfies [string, Script, boolean][]) {
  test(`${name}: checks ${isOutage ? 'fail at once' : 'keep retrying'}`, async (t) => {
    const { remit, clock, sent } = scripted(t, script, failFast);
    assert.ok((await failsAfter(clock, remit.check(...question))) >= 5000);
    await failsAfter(clock, remit.check(...question));
    const before = sent.length;
    const tookMs = await failsAfter(clock, remit.check(...question));
    assert.deepEqual([tookMs === 0, sent.length === before], [isOutage, isOutage]);
  });
}

test('one worker finds the outage of a single address that hangs', async (t) => {
  const { remit, clock } = scripted(t, hang, { ...failFast, url: 'https://a' });
  await failsAfter(clock, remit.check(...question));
  await clock.pass(4000);
  assert.ok((await failsAfter(clock, remit.check(...question))) <= 800);
  assert.equal(await failsAfter(clock, remit.check(...question)), 0);
});

test('a client fails fast only if it opts in, and never for writes', async (t) => {
  for (const [options, call] of [
    [{}, (remit: Remit) => remit.check(...question)],
    [failFast, (remit: Remit) => remit.grant(grant)],
  ] as const) {
    const { remit, clock } = scripted(t, refuse, options);
    await failsAfter(clock, remit.check(...question));
    assert.ok((await failsAfter(clock, call(remit))) >= 10_000);
  }
});

test('short deadlines are no outage', async (t) => {
  let script: Script = hang;
  const { remit, clock } = scripted(t, (...args) => script(...args), failFast);
  while (clock.now < 20_000) await failsAfter(clock, remit.check(...question, { timeoutMs: 100 }));
  script = yes;
  assert.equal(await clock.run(remit.check(...question)), true);
});

test('an unconfirmed outage is forgotten after a quiet period', async (t) => {
  const { remit, clock } = scripted(t, refuse, failFast);
  await failsAfter(clock, remit.check(...question, { timeoutMs: 1000 }));
  await clock.pass(6000);
  assert.ok((await failsAfter(clock, remit.check(...question))) >= 5000);
});

test('one call a second probes each node once, until one responds', async (t) => {
  let script: Script = refuse;
  const { remit, clock, sent } = scripted(t, (...args) => script(...args), failFast);
  const burst = () => clock.run(Promise.allSettled(Array.from({ length: 5 }, () => remit.check(...question))));
  assert.ok((await failsAfter(clock, remit.check(...question), 'NO_ANSWER')) < 7000);
  await clock.pass(1000);
  sent.length = 0;
  await burst();
  assert.deepEqual(sent.map(({ host }) => host).toSorted(), ['a', 'b', 'c']);

  script = yes;
  await failsAfter(clock, remit.check(...question), 'NO_ANSWER');
  await clock.pass(1000);
  assert.equal(await clock.run(remit.check(...question)), true);
  assert.ok((await burst()).every((result) => result.status === 'fulfilled'));
});

test('after a quiet period, a burst does not fail on old evidence', async (t) => {
  let script: Script = refuse;
  const { remit, clock } = scripted(t, (...args) => script(...args), failFast);
  await failsAfter(clock, remit.check(...question));
  script = yes;
  await clock.pass(2001);
  const burst = Array.from({ length: 3 }, () => remit.check(...question));
  assert.deepEqual(await clock.run(Promise.all(burst)), [true, true, true]);
});

test('a probe that the runtime drops does not prolong an outage for good', async (t) => {
  let script: Script = refuse;
  const { remit, clock } = scripted(t, (...args) => script(...args), failFast);
  await failsAfter(clock, remit.check(...question));
  await clock.pass(1000);
  script = hang;
  void remit.check(...question);
  await clock.pass(1);
  clock.dropTimers();
  script = yes;
  await failsAfter(clock, remit.check(...question), 'NO_ANSWER');
  await clock.pass(12_000);
  assert.equal(await clock.run(remit.check(...question)), true);
});

test('an authorization fails fast unless it opts out', async (t) => {
  for (const option of [undefined, false]) {
    const { remit, clock } = scripted(t, refuse);
    const authorization = new Authorization(remit, noMapping, { subject: () => 'anna', failFast: option });
    await failsAfter(clock, authorization.job('anna').checkPath('read', '/a'));
    const list = authorization.job('anna').listFilter({ resource: '/{id}' }, 'read');
    assert.equal((await failsAfter(clock, list, 'NO_ANSWER')) === 0, option === undefined);
  }
});

test('in an outage, an authorizer takes no connection', async (t) => {
  const { remit, clock } = scripted(t, refuse, failFast);
  await failsAfter(clock, remit.check(...question));
  const authorizer = new Authorizer(remit, { query: () => assert.fail('a query') }, 'anna');
  await failsAfter(clock, authorizer.checkPath('read', '/a'), 'NO_ANSWER');
  await failsAfter(clock, authorizer.listFilter({ resource: '/{id}' }, 'read'), 'NO_ANSWER');
});

test('agreements with remembered decisions are reported once, soon or on closing', async (t) => {
  const { remit, clock, sent } = scripted(t, answerOnlyChecks, { shadow: true });
  const reported = () => sent.map(({ body }) => body.agreed_checks);
  const authorizer = new Authorizer(remit, noMapping, 'anna');
  await authorizer.prefetchPaths(['read'], ['/a']);
  await authorizer.checkPath('read', '/a', { expected: true });
  await authorizer.checkPath('read', '/a', { expected: true });
  await clock.pass(200);
  assert.deepEqual(reported(), [undefined, 2]);
  await authorizer.checkPath('read', '/a', { expected: false });
  await authorizer.checkPath('read', '/a', { expected: true });
  remit.close();
  assert.deepEqual(reported(), [undefined, 2, undefined, 1]);
});

test('the next agreement reports those whose timer the runtime has dropped', async (t) => {
  const { remit, clock, sent } = scripted(t, () => answer({ results: [{ allowed: true }] }), { shadow: true });
  const authorizer = new Authorizer(remit, noMapping, 'anna');
  await authorizer.prefetchPaths(['read'], ['/a']);
  await authorizer.checkPath('read', '/a', { expected: true });
  clock.dropTimers();
  await clock.pass(200);
  await authorizer.checkPath('read', '/a', { expected: true });
  assert.equal(sent.at(-1)?.body.agreed_checks, 2);
});

test('noMapping reports a mapping once a minute, and does not fail', async (t) => {
  const logged = t.mock.method(console, 'error', () => {});
  let hasMapping = false;
  const { remit, clock } = scripted(t, () => answer({ results: [{ allowed: true }], has_mapping: hasMapping }));
  const logsAfterCheck = async () => {
    assert.equal(await new Authorizer(remit, noMapping, 'anna').checkPath('read', '/a'), true);
    return logged.mock.callCount();
  };
  assert.equal(await logsAfterCheck(), 0);
  hasMapping = true;
  assert.deepEqual([await logsAfterCheck(), await logsAfterCheck()], [1, 1]);
  await clock.pass(60_001);
  assert.equal(await logsAfterCheck(), 2);
});
