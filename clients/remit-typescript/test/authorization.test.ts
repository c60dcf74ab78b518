import assert from 'node:assert/strict';
import http from 'node:http';
import { createRequire } from 'node:module';
import { test, type TestContext } from 'node:test';

import { type Authorizer, everyone, noMapping, Remit, RemitError, resourceType } from '@remit-io/client';
import * as forExpress from '@remit-io/client/express';
import * as forFastify from '@remit-io/client/fastify';
import * as forNext from '@remit-io/client/next';
import { fake } from '@remit-io/client/testing';
import type express from 'express';
import fastify from 'fastify';

import { failure, key, untyped } from './support/nodes.js';
import { listen } from './support/servers.js';

const docType = resourceType<{ id: string }, 'read', object>({
  name: 'doc',
  path: '/doc/{id:text}',
  permissions: ['read'],
});
const grants = [
  { kind: 'grant', principal: 'anna', resource: '/doc/1', permissions: ['read'] },
  { kind: 'grant', principal: everyone, resource: '/doc/public', permissions: ['read'] },
] as const;

/** The route /doc/:id, in terms that all frameworks share. */
interface Route {
  readonly remit?: Remit;
  readonly setup?: object;
  /** The arguments of `guard`. Those of a path guard are followed by `options`. */
  readonly guard?: readonly unknown[];
  readonly options?: object;
  readonly handle?: (authorizer: Authorizer) => Promise<unknown>;
}

type Get = (path: string, user: string) => Promise<Response>;
type Serve = (t: TestContext, remit: Remit, route: Route) => Promise<Get>;

const getFrom =
  (port: number): Get =>
  (path, user) =>
    fetch(`http://127.0.0.1:${port}${path}`, { headers: { user }, redirect: 'manual' });

const serveExpress =
  (name: string): Serve =>
  async (t, remit, { setup, guard, options, handle }) => {
    const createApp: typeof express = createRequire(import.meta.url)(name);
    const authorization = new forExpress.Authorization(remit, noMapping, {
      subject: (request) => request.get('user'),
      ...setup,
    });
    const guards = guard ? [untyped(authorization).guard(...guard, options)] : [];
    const handler = authorization.handler(
      async (_, response, authorizer) => {
        await handle?.(authorizer);
        response.send('secret');
      },
      guard ? {} : options,
    );
    const app = createApp()
      .set('env', 'test')
      .get('/doc/:id', ...guards, handler);
    return getFrom(await listen(t, http.createServer(app)));
  };

const serveFastify: Serve = async (t, remit, { setup, guard, options, handle }) => {
  const authorization = new forFastify.Authorization(remit, noMapping, {
    subject: (request) => request.headers.user?.toString(),
    ...setup,
  });
  const preHandler = guard ? [untyped(authorization).guard(...guard, options)] : [];
  const handler = authorization.handler(
    async (_request, _reply, authorizer) => {
      await handle?.(authorizer);
      return 'secret';
    },
    guard ? {} : options,
  );
  const app = fastify().get('/doc/:id', { preHandler }, handler);
  await app.ready();
  return getFrom(await listen(t, app.server));
};

const serveNext: Serve = async (_, remit, { setup, guard, options, handle }) => {
  const authorization = new forNext.Authorization(remit, noMapping, {
    subject: (request) => request?.headers.get('user'),
    ...setup,
  });
  const respond = async (_request: Request, _context: unknown, authorizer: Authorizer) => {
    await handle?.(authorizer);
    return new Response('secret');
  };
  const route = guard
    ? untyped(authorization).guard(...guard, respond, options)
    : authorization.handler(respond, options);
  return (path, user) => {
    const params = Promise.resolve({ id: decodeURIComponent(path.slice('/doc/'.length)) });
    return route(new Request(`http://localhost${path}`, { headers: { user } }), { params }).catch(
      () => new Response('', { status: 500 }),
    );
  };
};

const subject = () => 'anna';
const guard = ['read', '/doc/{id}'];
const requires = (id: string) => (authorizer: Authorizer) => authorizer.require(docType, 'read', { id });
const throws = (error: unknown) => () => Promise.reject(error);
const noUser = throws(new TypeError('the request has no user'));
const down = new Remit({ key, fetch: () => Promise.resolve(new Response('no JSON')) });
const quiet = { onError: () => {} };

const cases: [name: string, route: Route, id: string, user: string, status: number][] = [
  ['allowed', { guard }, '1', 'anna', 200],
  ['denied', { guard }, '1', 'ben', 403],
  ['anonymous', { guard }, 'public', '', 401],
  ['an empty principal', { guard, setup: { subject: () => ({ principal: '' }) } }, 'public', '', 401],
  ['anonymous with a tenant from the user', { guard, setup: { tenant: noUser } }, '1', '', 401],
  ['anonymous with values from the user', { setup: { values: noUser } }, '1', '', 401],
  ['an invalid resource', { guard }, 'a%2Fb', 'anna', 400],
  ['404 for the application', { guard, setup: { denial: 404 } }, '1', 'ben', 404],
  ['404 for a route', { guard, options: { denial: 404 } }, '1', 'ben', 404],
  ["a guard's 404 in its handler", { guard, options: { denial: 404 }, handle: requires('2') }, '1', 'anna', 404],
  ['a denial in a handler', { handle: requires('2') }, '1', 'anna', 403],
  ['anonymous in a handler', {}, '1', '', 401],
  ['a public resource', { guard, options: { anonymous: true }, handle: requires('public') }, 'public', '', 200],
  ['an anonymous denial', { guard, options: { anonymous: true, denial: 404 } }, '1', '', 401],
  ['the sign-in page', { guard, setup: { signIn: '/login' } }, '1', '', 303],
  [
    'the sign-in page from a handler',
    { setup: { signIn: '/login' }, options: { anonymous: true }, handle: requires('1') },
    '1',
    '',
    303,
  ],
  ['an allowed row', { guard: [docType, 'read', () => ({ id: '1' })] }, '2', 'anna', 200],
  ['a denied row', { guard: [docType, 'read', () => ({ id: '2' })] }, '1', 'anna', 403],
  ['a missing row', { guard: [docType, 'read', () => undefined] }, '1', 'anna', 404],
  ['parents', { guard, options: { parents: () => ['/doc/1'] } }, '2', 'anna', 200],
  ['a failure in a guard', { guard, remit: down, setup: quiet }, '1', 'anna', 503],
  ['a failure in a handler', { remit: down, setup: quiet, handle: requires('1') }, '1', 'anna', 503],
  ['a failing subject', { guard, setup: { ...quiet, subject: throws(undefined) } }, '1', 'anna', 503],
  ['a tenant that the route lacks', { guard, setup: { ...quiet, tenant: '/ws/{ws}' } }, '1', 'anna', 503],
  ["the application's own status", { guard, setup: { subject: throws({ status: 429 }) } }, '1', 'anna', 429],
  ['an error of another call', { handle: throws(new RemitError('UNAVAILABLE', 'NO_ANSWER', '')) }, '1', 'anna', 500],
];

for (const [framework, serve] of Object.entries({
  'Express 4': serveExpress('express4'),
  'Express 5': serveExpress('express'),
  Fastify: serveFastify,
  'Next.js': serveNext,
})) {
  for (const [name, route, id, user, status] of cases) {
    test(`${framework}: ${name} is ${status}`, async (t) => {
      const get = await serve(t, route.remit ?? fake(grants), route);
      const response = await get(`/doc/${id}`, user);
      const text = await response.text();
      assert.deepEqual([response.status, text === 'secret'], [status, status === 200]);
      if (status === 503) assert.equal(text, 'Service Unavailable');
      if (status === 303) assert.equal(response.headers.get('location'), '/login');
    });
  }

  test(`${framework}: a guard and its handler share a decision, and two requests do not`, async (t) => {
    const remit = fake(grants);
    const calls = t.mock.method(remit, 'checkMany');
    const get = await serve(t, remit, { guard, handle: requires('1') });
    assert.deepEqual([(await get('/doc/1', 'anna')).status, calls.mock.callCount()], [200, 1]);
    await remit.revoke({ principal: 'anna', resource: '/doc/1', permissions: ['read'] });
    assert.equal((await get('/doc/1', 'anna')).status, 403);
  });

  test(`${framework}: in shadow mode, a guard follows the previous system`, async (t) => {
    t.mock.method(process, 'emitWarning', () => {});
    const remit = new Remit({ key, shadow: true, fetch: () => Promise.resolve(new Response('no JSON')) });
    for (const expected of [true, false, undefined]) {
      const get = await serve(t, remit, { guard, options: { expected: () => expected } });
      assert.equal((await get('/doc/1', 'ben')).status, expected ? 200 : 403);
    }
  });
}

test("Express: a list has its route's tenant, also after a guard of the whole application", async (t) => {
  const remit = fake(grants);
  const checks = t.mock.method(remit, 'checkMany');
  const lists = t.mock.method(remit, 'listFilter', () => Promise.resolve(untyped({})));
  const authorization = new forExpress.Authorization(remit, noMapping, {
    subject,
    tenant: ({ params }) => (params.ws ? `/ws/${String(params.ws)}` : undefined),
  });
  const list = authorization.handler(async (_, response, authorizer) => {
    await authorizer.requirePath('read', '/doc/1');
    response.json(await authorizer.listFilter({ resource: '/ws/{ws}/doc/{id}' }, 'read'));
  });
  const createApp: typeof express = createRequire(import.meta.url)('express');
  const app = createApp().use(authorization.guard('read', '/doc/1')).get('/ws/:ws/docs', list);
  const get = getFrom(await listen(t, http.createServer(app)));
  assert.equal((await get('/ws/7/docs', 'anna')).status, 200);
  assert.equal(lists.mock.calls[0]?.arguments[3]?.below, '/ws/7');
  assert.equal(checks.mock.callCount(), 1);
});

const impersonations: [name: string, replace: (session: { user?: { principal: string } }) => void, status: number][] = [
  ['an equal user', (session) => (session.user = { principal: 'anna' }), 200],
  ['another user', (session) => (session.user = { principal: 'ben' }), 403],
  ['a changed user', (session) => Object.assign(session.user ?? {}, { principal: 'ben' }), 403],
  ['an actor', (session) => Object.assign(session.user ?? {}, { actor: 'agent:helper' }), 403],
  ['no user', (session) => delete session.user, 401],
];

for (const [name, replace, status] of impersonations) {
  test(`guards and handlers follow middleware that leaves ${name}`, async (t) => {
    const remit = fake(grants);
    const checks = t.mock.method(remit, 'checkMany');
    const session = { user: { principal: 'anna' } };
    const impersonate = (_request: unknown, _response: unknown, next: () => void) => {
      replace(session);
      next();
    };

    const ofExpress = new forExpress.Authorization(remit, noMapping, { subject: () => session.user });
    const handler = ofExpress.handler(async (_, response, authorizer) =>
      response.json(await requires('1')(authorizer)),
    );
    const createApp: typeof express = createRequire(import.meta.url)('express');
    const app = createApp().get('/doc/:id', ofExpress.guard('read', '/doc/{id}'), impersonate, handler);
    const get = getFrom(await listen(t, http.createServer(app)));
    assert.equal((await get('/doc/1', '')).status, status);

    session.user = { principal: 'anna' };
    const ofFastify = new forFastify.Authorization(remit, noMapping, { subject: () => session.user });
    const mayRead = ofFastify.guard('read', '/doc/{id}');
    const other = fastify().get('/doc/:id', { preHandler: [mayRead, impersonate, mayRead] }, async () => 'secret');
    assert.equal((await other.inject('/doc/1')).statusCode, status);
    assert.equal(checks.mock.callCount(), status === 403 ? 4 : 2);
  });
}

const rejecting = (reason: string) => new Remit({ key, fetch: () => Promise.resolve(failure(3, reason)) });
const listDocs = (authorizer: Authorizer) => authorizer.listFilter(docType, 'read');

test('input that does not fit a template or a type is a bad request, and no outage', async (t) => {
  const warnings = t.mock.method(process, 'emitWarning', () => {});
  const onError = t.mock.fn();
  const routes: [Remit, NonNullable<Route['handle']>][] = [
    [rejecting('INVALID_TEMPLATE'), listDocs],
    [rejecting('INVALID_FIXED_COLUMN'), listDocs],
    [rejecting('INVALID_TEXT'), listDocs],
    [fake(grants), (authorizer) => authorizer.require(docType, 'read', untyped({}))],
    [fake(grants), (authorizer) => authorizer.requirePath('read', '/doc/1', { values: { amount: NaN } })],
  ];
  for (const [remit, handle] of routes) {
    const get = await serveNext(t, remit, { setup: { onError }, handle });
    assert.equal((await get('/doc/1', 'anna')).status, 400);
  }
  assert.deepEqual([warnings.mock.callCount(), onError.mock.callCount()], [routes.length, 0]);
});

test('server components share the decisions of one render, but not their options', async (t) => {
  const remit = fake(grants);
  const calls = t.mock.method(remit, 'checkMany');
  const render = new Map<unknown, unknown>();
  const cache =
    <T>(create: () => T) =>
    (): T => {
      if (!render.has(create)) render.set(create, create());
      return untyped(render.get(create));
    };
  const authorization = new forNext.Authorization(remit, noMapping, { subject: () => undefined, cache });
  const component = async () => requires('public')(await authorization.authorizer({ anonymous: true }));
  await component();
  await component();
  assert.equal(calls.mock.callCount(), 1);
  await assert.rejects(authorization.authorizer(), { status: 401 });
  render.clear();
  await component();
  assert.equal(calls.mock.callCount(), 2);
});

test('a guard rejects the options that it would ignore', () => {
  const authorization = new forExpress.Authorization(down, noMapping, { subject });
  for (const options of [() => ({ expected: true }), { values: { a: 1 } }, { expected: true }, { consistent: true }]) {
    assert.throws(() => authorization.guard('read', '/doc/1', untyped(options)), { reason: 'INVALID_SETTING' });
  }
  assert.throws(() => authorization.guard(docType, 'read', () => undefined, untyped({ values: () => ({}) })), {
    reason: 'INVALID_SETTING',
  });
});

test('a server component gets its refusals, and a job the plain errors', async () => {
  const authorization = new forNext.Authorization(fake(grants), noMapping, {
    subject,
    denial: 404,
    onRefusal: (status) => assert.fail(`refused with ${status}`),
  });
  const authorizer = await authorization.authorizer();
  await authorizer.requirePath('read', '/doc/1');
  await assert.rejects(authorizer.requirePath('read', '/doc/2'), /refused with 404/);
  await assert.rejects(authorization.job('ben').requirePath('read', '/doc/1'), { name: 'AccessDeniedError' });
});

test('an invalid set-up fails at once', () => {
  for (const [db, options, reason] of [
    [undefined, { subject }, 'UNSUPPORTED_DATABASE'],
    [noMapping, {}, 'INVALID_SETTING'],
    [noMapping, { subject, denial: 200 }, 'INVALID_SETTING'],
    [noMapping, { subject, waitMs: -1 }, 'INVALID_SETTING'],
    [noMapping, { subject, tenant: '/ws/:ws' }, 'INVALID_RESOURCE_URI'],
  ] as const) {
    assert.throws(() => new forExpress.Authorization(down, untyped(db), untyped(options)), { reason });
  }
});
