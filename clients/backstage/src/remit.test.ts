import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { ConfigReader } from '@backstage/config';
import { RemitClient, StaleMappingError } from './remit';

const ann = { id: 'user:default/ann', groups: ['group:default/a', 'group:default/b'] };

/** Returns a client of a server that answers as the function says. */
async function clientOf(
  t: TestContext,
  answer: (request: IncomingMessage, response: ServerResponse) => void,
  settings = {},
): Promise<RemitClient> {
  const server = createServer(answer).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  return RemitClient.fromConfig(new ConfigReader({ url, key: 'remit_key', ...settings }));
}

function send(response: ServerResponse, body: object, status = 200): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}

test('questions asked at the same time share calls', async t => {
  const sizes: number[] = [];
  const remit = await clientOf(t, async (request, response) => {
    const { checks } = (await json(request)) as { checks: { resource_uri: string; groups: string[] }[] };
    sizes.push(checks.length);
    assert.deepEqual(checks[0].groups, ann.groups);
    send(response, { results: checks.map(check => ({ allowed: check.resource_uri === '/7' })) });
  });
  const ask = (i: number) => remit.check(ann, 'read', `/${i}`);
  const answers = await Promise.all(Array.from({ length: 150 }, (_, i) => ask(i % 120)));
  assert.deepEqual(answers.flatMap((allowed, i) => (allowed ? [i] : [])), [7, 127]);
  assert.deepEqual(sizes.sort(), [100, 20]);
});

test('a stale mapping is neither retried nor kept, whatever its status', async t => {
  for (const status of [400, 503]) {
    let count = 0;
    const answer = (_: IncomingMessage, response: ServerResponse) => {
      count++;
      send(response, { error: { reason: 'MAPPING_STALE', message: 'no relay has made progress' } }, status);
    };
    const remit = await clientOf(t, answer, { keepAnswers: '1h' });
    await assert.rejects(remit.check(ann, 'read', '/'), StaleMappingError);
    await assert.rejects(remit.check(ann, 'read', '/'), StaleMappingError);
    assert.equal(count, 2);
  }
});

test('answers are kept only if configured', async t => {
  for (const [keepAnswers, calls] of [['0s', 2], ['1h', 1]] as const) {
    let count = 0;
    const answer = (_: IncomingMessage, response: ServerResponse) => {
      count++;
      send(response, { results: [{ allowed: true }] });
    };
    const remit = await clientOf(t, answer, { keepAnswers });
    assert.equal(await remit.check(ann, 'read', '/'), true);
    assert.equal(await remit.check(ann, 'read', '/'), true);
    assert.equal(count, calls);
  }
});

test('a list has all pages', async t => {
  const remit = await clientOf(
    t,
    (request, response) => {
      const query = new URL(request.url!, 'http://remit').searchParams;
      assert.deepEqual(query.getAll('groups'), ann.groups);
      assert.equal(query.get('project_name'), 'staging');
      const first = !query.has('cursor');
      assert.equal(query.get('accept_closed_resources'), 'true');
      assert.equal(query.get('accept_paged_closed_resources'), 'true');
      const closed = first ? ['/a/c'] : undefined;
      send(response, { resource_uris: [first ? '/a' : '/b'], closed_resources: closed, pagination: { next_cursor: first ? 'next' : '' } });
    },
    { project: 'staging' },
  );
  assert.deepEqual(await remit.resources(ann, 'read', '/'), { resources: ['/a', '/b'], closed: ['/a/c'] });
});

test('many groups go into a body', async t => {
  const groups = Array.from({ length: 1000 }, (_, i) => `group:default/team-${i}`);
  const remit = await clientOf(t, async (request, response) => {
    assert.deepEqual([request.method, request.url], ['POST', '/access-service/v1/resources']);
    const asked = (await json(request)) as { groups: string[]; pagination: { cursor: string } };
    assert.deepEqual(asked.groups, groups);
    const first = !asked.pagination.cursor;
    send(response, { resource_uris: [first ? '/a' : '/b'], pagination: { next_cursor: first ? 'next' : '' } });
  });
  assert.deepEqual(await remit.resources({ id: 'user:default/ann', groups }, 'read', '/'), { resources: ['/a', '/b'], closed: [] });
});

test('errors say what to look at', async t => {
  const refused = await clientOf(t, (_, response) => send(response, { error: { message: 'no such key' } }, 401));
  await assert.rejects(refused.check(ann, 'read', '/'), /answered 401: no such key/);
  for (const [reason, status] of Object.entries({ UNKNOWN_PARAMETER: 400, UNKNOWN_METHOD: 405 })) {
    const older = await clientOf(t, (_, response) => send(response, { error: { reason } }, status));
    await assert.rejects(older.resources(ann, 'read', '/'), /older release .*: upgrade every node/);
  }
  const slow = await clientOf(t, () => {}, { timeout: { milliseconds: 50 } });
  await assert.rejects(slow.resources(ann, 'read', '/'), /nothing came within 50 ms/);
  const odd = await clientOf(t, (_, response) => send(response, { results: [{ error: { message: 'bad path' } }] }));
  await assert.rejects(odd.check(ann, 'read', 'x'), /cannot decide read on x: bad path/);
});

test('a permission that exists stays as it is', async t => {
  const created: unknown[] = [];
  const remit = await clientOf(t, async (request, response) => {
    if (request.method === 'POST') created.push(await json(request));
    const known = request.method === 'POST' || request.url!.includes('/permissions/known');
    send(response, {}, known ? 200 : 404);
  });
  await remit.createPermission('known', 'x');
  await remit.createPermission('new', 'x');
  assert.deepEqual(created, [{ name: 'new', description: 'x' }]);
});

test('a call is repeated if a node hangs', async t => {
  const ids: unknown[] = [];
  const remit = await clientOf(t, (request, response) => {
    ids.push(request.headers['remit-request-id']);
    if (ids.length > 1) send(response, { results: [{ allowed: true }] });
  });
  assert.equal(await remit.check(ann, 'read', '/'), true);
  assert.equal(ids.length, 2);
  assert.equal(ids[0], ids[1]);
});
