import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';

import { after } from './support/clock.js';
import { answer, failure, grant, hang, question, scripted, type Sent, token } from './support/nodes.js';

/** A client whose follower has a place, and a cluster that tells of changes only when the wait is over. */
async function cached(t: TestContext, maxEntries?: number) {
  const cluster = {
    revision: 1,
    allowed: true,
    checkMs: 0,
    instead: undefined as (() => Response | Promise<Response>) | undefined,
  };

  async function follow({ url }: Sent) {
    if (cluster.instead) return cluster.instead();
    const place = url.searchParams.get('after');
    if (place === token(cluster.revision)) await after(Number(url.searchParams.get('wait_ms')));
    return answer({ changed: place !== token(cluster.revision), token: token(cluster.revision) });
  }

  async function respond({ body }: Sent) {
    if (body.changes) cluster.revision++;
    const { allowed, revision, checkMs } = cluster;
    if (checkMs > 0) await after(checkMs);
    const results = body.checks?.map(() => ({ allowed }));
    return answer({
      passed: allowed,
      results,
      resource_uris: allowed ? body.resource_uris : [],
      token: token(revision),
    });
  }

  const { remit, clock, sent } = scripted(
    t,
    (request) => (request.init.method === 'GET' ? follow(request) : respond(request)),
    {
      cache: { maxAgeMs: 3000, maxEntries },
    },
  );
  const posts = () => sent.filter(({ init }) => init.method === 'POST');
  const follows = () => sent.filter(({ init }) => init.method === 'GET');
  /** Asks every 100 ms, and returns the answers. */
  async function keepAsking(ms: number) {
    const answers = [];
    for (let passed = 0; passed < ms; passed += 100) {
      answers.push(await clock.run(remit.check(...question)));
      await clock.pass(100);
    }
    return answers;
  }
  await keepAsking(200);
  sent.length = 0;
  return { remit, clock, cluster, posts, follows, keepAsking };
}

test('a decision serves only calls with the same exemption', async (t) => {
  const { remit, clock, posts } = await cached(t);
  for (const freshMapping of ['billing', 'billing', undefined, '.', undefined, 'billing']) {
    await clock.run(remit.check('anna', 'read', '/b', { freshMapping }));
  }
  const sent = posts().map(({ headers }) => headers.get('remit-fresh-mapping'));
  assert.deepEqual(sent, ['billing', null, '.']);
});

test('questions that come again cost one call in each third of the bound', async (t) => {
  const { keepAsking, posts, follows } = await cached(t);
  assert.ok((await keepAsking(10_000)).every(Boolean));
  assert.deepEqual([posts().length, follows().length], [0, 10]);
});

test('a change empties the cache', async (t) => {
  const { keepAsking, cluster, posts } = await cached(t);
  Object.assign(cluster, { revision: 2, allowed: false });
  assert.equal((await keepAsking(1200)).at(-1), false);
  assert.equal(posts()[0]?.body.token, token(2));
});

test('without news, the cache answers until the bound after the last call was sent', async (t) => {
  const { remit, clock, keepAsking, cluster, follows } = await cached(t);
  await keepAsking(1500);
  Object.assign(cluster, { instead: hang, allowed: false });
  const sentAt = follows().at(-1)?.at ?? 0;
  await keepAsking(1000);
  await clock.pass(sentAt + 2999 - clock.now);
  assert.equal(await remit.check(...question), true);
  await clock.pass(1);
  assert.equal(await remit.check(...question), false);
});

test('own writes, newer tokens and consistent questions pass the cache', async (t) => {
  for (const how of ['write', 'token', 'consistent']) {
    await t.test(how, async (sub) => {
      const { remit, cluster } = await cached(sub);
      Object.assign(cluster, { revision: 2, allowed: false });
      assert.equal(await remit.check(...question, { token: token(1) }), true);
      if (how === 'write') await remit.revoke(grant);
      assert.equal(
        await remit.check(...question, {
          token: how === 'token' ? token(2) : undefined,
          consistent: how === 'consistent',
        }),
        false,
      );
    });
  }
});

test('an answer that a change has overtaken is not kept', async (t) => {
  const { remit, clock, cluster, keepAsking } = await cached(t);
  await clock.pass(500);
  cluster.checkMs = 700;
  const slow = remit.check('ben', 'read', '/a');
  await clock.pass(1);
  Object.assign(cluster, { revision: 2, allowed: false, checkMs: 0 });
  await keepAsking(1000);
  assert.equal(await slow, true);
  assert.equal(await remit.check('ben', 'read', '/a'), false);
});

test('a key that is not valid any more empties the cache, and the follower slows down', async (t) => {
  const { keepAsking, cluster, follows } = await cached(t);
  Object.assign(cluster, { instead: () => failure(16, 'API_KEY_INVALID'), allowed: false });
  assert.equal((await keepAsking(1200)).at(-1), false);
  await keepAsking(3000);
  assert.equal(follows().length, 4);
});

test('the follower ends when no questions come, and begins again', async (t) => {
  const { clock, cluster, keepAsking, follows } = await cached(t);
  await clock.pass(60_000);
  assert.deepEqual([follows().length, clock.timers], [0, 0]);
  Object.assign(cluster, { revision: 2, allowed: false });
  assert.deepEqual(await keepAsking(200), [false, false]);
  assert.ok(follows().length > 0);
});

test('each part of a question tells it from others', async (t) => {
  const { remit, cluster } = await cached(t);
  cluster.allowed = false;
  const answers = await remit.checkMany([
    { subject: 'anna', permission: 'read', resource: '/a' },
    { subject: 'ben', permission: 'read', resource: '/a' },
    { subject: 'anna', permission: 'write', resource: '/a' },
    { subject: 'anna', permission: 'read', resource: '/b' },
    { subject: 'anna', permission: 'read', resource: '/a', values: { amount: 1 } },
    { subject: { principal: 'anna', actor: 'agent' }, permission: 'read', resource: '/a' },
    { subject: { principal: 'anna', groups: ['group:a'] }, permission: 'read', resource: '/a' },
  ]);
  assert.deepEqual(answers, [true, false, false, false, false, false, false]);
});

test('it drops old answers first, and keeps no large question', async (t) => {
  const { remit, posts } = await cached(t, 2);
  const large = { principal: 'anna', groups: Array.from({ length: 1000 }, (_, i) => `group:of-the-directory-${i}`) };
  await remit.filter('anna', 'read', ['/a', '/b', '/c']);
  await remit.check(large, 'read', '/large');
  await remit.check(large, 'read', '/large');
  assert.deepEqual(await remit.filter('anna', 'read', ['/c', '/a', '/b']), ['/c', '/a', '/b']);
  assert.deepEqual(
    posts().map(({ body }) => body.resource_uris),
    [['/b', '/c'], ['/large'], ['/large'], ['/a']],
  );
});
