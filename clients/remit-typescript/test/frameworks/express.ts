// The Express application for scripts/tests/frameworks. Its argument is the package: express or express4.
import { createRequire } from 'node:module';

import { Remit, resource } from '@remit-io/client';
import { Authorization } from '@remit-io/client/express';
import type { default as createApp, RequestHandler } from 'express';

import { listPagesByHand, readPage, readPageByHand } from './compared.js';
import { database, listPages, loadPage, pagePath, pageType, pool, readInTransaction, subjectOf } from './pages.js';

const express: typeof createApp = createRequire(import.meta.url)(process.argv[2] ?? 'express');
const authorization = new Authorization(new Remit(), database, {
  subject: (request) => subjectOf(request.get('x-user')),
  tenant: '/ws/{ws}',
});
const ok: RequestHandler = (_, response) => void response.send('ok');
const app = express();

// The baselines of test/benchmarks/routes.ts come first, because Express tries its routes in order.
app.get('/ws/:ws/by-hand/:id', (request, response, next) => {
  readPageByHand(request.get('x-user'), request.params.id).then((page) => response.json(page), next);
});
app.get('/ws/:ws/by-hand', (request, response, next) => {
  listPagesByHand(request.get('x-user'), request.params.ws).then((ids) => response.json(ids), next);
});
app.get(
  '/ws/:ws/guarded/:id',
  authorization.guard('page.read', pagePath),
  authorization.handler(async (request, response, authorizer) => {
    const page = await loadPage(request.params.id);
    await authorizer.require(pageType, 'page.read', page);
    response.json(page);
  }),
);
app.get(
  '/ws/:ws/pages/:id',
  authorization.handler(async (request, response, authorizer) => {
    response.json(await readInTransaction(authorizer, request.params.id));
  }),
);
app.get('/ws/:ws/hidden/:id', authorization.guard('page.read', pagePath, { denial: 404 }), ok);
app.get('/ws/:ws/public/:id', authorization.guard('page.read', pagePath, { anonymous: true }), ok);
app.get(
  '/ws/:ws/pages',
  authorization.handler(async (_, response, authorizer) => response.json(await listPages(authorizer))),
);
app.get('/jobs/:user/:ws/:id', ({ params }, response, next) => {
  const authorizer = authorization.job(`user:${params.user}`, { tenant: resource('ws', params.ws) });
  loadPage(params.id)
    .then((page) => authorizer.check(pageType, 'page.read', page))
    .then((isAllowed) => response.json(isAllowed), next);
});
app.get(
  '/ws/:ws/checked/:id',
  authorization.handler(async ({ params }, response, authorizer) =>
    response.json(await readPage(authorizer, params.id)),
  ),
);
app.get('/cpu', (_, response) => void response.json(process.cpuUsage()));
app.get('/health', (_, response, next) => {
  pool.query('SELECT 1').then(() => response.send('ok'), next);
});
app.listen(Number(process.env.PORT), '127.0.0.1');
