// What each runtime runs. The first node does not answer, so the client has to fail over.
import { Remit } from '@remit-io/client';
import { permitted } from '@remit-io/client/sql';

export async function run(settings) {
  const remit = new Remit(settings);
  await remit.grant({ principal: 'anna', resource: '/doc/7', roles: ['reader'] });
  const checks = await Promise.all([7, 8].map((id) => remit.check('anna', 'read', `/doc/${id}`)));
  const { values } = permitted(await remit.listFilter('anna', 'read', { resource: '/doc/{id:int}' }), 'mysql');
  const reason = await remit.check('anna', 'read', 'doc').catch((error) => error.reason);
  remit.close();
  const got = JSON.stringify([checks, values, reason]);
  if (got !== '[[true,false],[7],"INVALID_RESOURCE_URI"]') throw new Error(got);
}

export default { test: (_, env) => run(env.settings) };
