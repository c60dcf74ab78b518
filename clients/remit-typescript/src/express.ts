import type { Request } from 'express';

import type { Remit } from './client.js';
import type { Middleware } from './express-authorization.js';
import { asError, type GuardOptions, judge, type OptionsOf, type ResourceOf, statusTexts } from './guard.js';

export type { AuthorizationOptions, RouteOptions } from './authorization.js';
export { Authorization, type Middleware } from './express-authorization.js';
export type { GuardOptions } from './guard.js';

export type Guard = (permission: string, resource: ResourceOf<[Request]>, options?: OptionsOf<[Request]>) => Middleware;

/**
 * Creates middleware for Express 4 and 5. A request proceeds only if the check passes.
 *
 * @example
 * const can = guard(remit, { subject: (request) => request.user?.id });
 * app.get('/documents/:id', can('document.read', '/documents/{id}'), handler);
 */
export function guard(remit: Remit, guardOptions: GuardOptions<Request>): Guard {
  return (permission, resource, options) => {
    const decide = judge<[Request]>(remit, guardOptions, { permission, resource, options });
    return (request: Request, response, next) => {
      // Express 4 does not look at promises.
      decide(request)
        .then((verdict) =>
          verdict === 'allowed' ? next() : void response.status(verdict).type('text').send(statusTexts[verdict]),
        )
        .catch((error: unknown) => next(asError(error)));
    };
  };
}
