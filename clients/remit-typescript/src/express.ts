import type { NextFunction, Request, Response } from 'express';

import type { Remit } from './client.js';
import { asError, type GuardOptions, judge, type OptionsOf, type ResourceOf, statusTexts } from './guard.js';

export type { GuardOptions } from './guard.js';

/** Accepts any request, so that Express can still infer the route parameters of the handlers that follow. */
// oxlint-disable-next-line typescript/no-explicit-any
export type Middleware = (request: any, response: Response, next: NextFunction) => void;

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
