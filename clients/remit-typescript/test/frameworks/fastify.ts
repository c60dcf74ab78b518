// The Fastify application for scripts/tests/frameworks.
// oxlint-disable oxc/no-async-endpoint-handlers -- that rule is about Express
import { Remit, resource } from '@remit-io/client';
import { Authorization } from '@remit-io/client/fastify';
import fastify from 'fastify';

import { listPagesByHand, readPage, readPageByHand } from './compared.js';
import { database, listPages, loadPage, pagePath, pageType, pool, readInTransaction, subjectOf } from './pages.js';

interface Route {
  Params: { user: string; ws: string; id: string };
}

const authorization = new Authorization(new Remit(), database, {
  subject: (request) => subjectOf(request.headers['x-user']),
  tenant: '/ws/{ws}',
});
const app = fastify();

app.get<Route>('/ws/:ws/guarded/:id', { preHandler: authorization.guard('page.read', pagePath) }, async (request) => {
  const authorizer = await authorization.authorizer(request);
  const page = await loadPage(request.params.id);
  await authorizer.require(pageType, 'page.read', page);
  return page;
});
app.get<Route>(
  '/ws/:ws/pages/:id',
  authorization.handler<Route>((request, _, authorizer) => readInTransaction(authorizer, request.params.id)),
);
app.get('/ws/:ws/hidden/:id', { preHandler: authorization.guard('page.read', pagePath, { denial: 404 }) }, () => 'ok');
app.get(
  '/ws/:ws/public/:id',
  { preHandler: authorization.guard('page.read', pagePath, { anonymous: true }) },
  () => 'ok',
);
app.get('/ws/:ws/pages', async (request) => listPages(await authorization.authorizer(request)));
app.get<Route>('/jobs/:user/:ws/:id', async ({ params }) => {
  const authorizer = authorization.job(`user:${params.user}`, { tenant: resource('ws', params.ws) });
  return authorizer.check(pageType, 'page.read', await loadPage(params.id));
});
// For test/benchmarks/routes.ts.
app.get<Route>(
  '/ws/:ws/checked/:id',
  authorization.handler<Route>(({ params }, _, authorizer) => readPage(authorizer, params.id)),
);
app.get<Route>('/ws/:ws/by-hand/:id', ({ headers, params }) => readPageByHand(headers['x-user'], params.id));
app.get<Route>('/ws/:ws/by-hand', ({ headers, params }) => listPagesByHand(headers['x-user'], params.ws));
app.get('/cpu', () => process.cpuUsage());
app.get('/health', async () => (await pool.query('SELECT 1')).rows);
await app.listen({ port: Number(process.env.PORT), host: '127.0.0.1' });
