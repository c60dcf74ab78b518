import type { FastifyRequest, RouteGenericInterface } from 'fastify';

import type { Remit } from './client.js';
import type { Hook } from './fastify-authorization.js';
import { asError, type GuardOptions, judge, type OptionsOf, type ResourceOf, statusTexts } from './guard.js';

export type { AuthorizationOptions, RouteOptions } from './authorization.js';
export { Authorization, type Hook } from './fastify-authorization.js';
export type { GuardOptions } from './guard.js';

/** Callbacks receive the request with the types of its route. */
export type Guard = <Route extends RouteGenericInterface = RouteGenericInterface>(
  permission: string,
  resource: ResourceOf<[FastifyRequest<Route>]>,
  options?: OptionsOf<[FastifyRequest<Route>]>,
) => Hook<Route>;

/**
 * Creates hooks for Fastify. A request proceeds only if the check passes.
 *
 * @example
 * const can = guard(remit, { subject: (request) => request.user?.id });
 * app.get('/documents/:id', { preHandler: can('document.read', '/documents/{id}') }, handler);
 */
export function guard(remit: Remit, guardOptions: GuardOptions<FastifyRequest>): Guard {
  return (permission, resource, options) => {
    const decide = judge(remit, guardOptions, { permission, resource, options });
    // After an async hook, Fastify goes on unless the reply is sent by then. Without done(), it never does.
    return (request, reply, done) => {
      decide(request)
        .then((verdict) => (verdict === 'allowed' ? done() : void reply.code(verdict).send(statusTexts[verdict])))
        .catch((error: unknown) => done(asError(error)));
    };
  };
}
