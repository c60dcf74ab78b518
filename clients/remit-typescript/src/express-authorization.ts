import type { NextFunction, Request, Response } from 'express';

import {
  AuthorizationError,
  type AuthorizationOptions,
  guardOf,
  type JobOptions,
  type PathGuard,
  RequestScopes,
  type RouteOptions,
  type RowGuard,
  Setup,
  validRoute,
} from './authorization.js';
import type { Authorizer } from './authorizer.js';
import type { Remit } from './client.js';
import type { Database, NoMapping } from './database.js';
import { asError } from './guard.js';
import type { Subject } from './subject.js';

/** Accepts any request, so that Express can still infer the route parameters of the handlers that follow. */
// oxlint-disable-next-line typescript/no-explicit-any
export type Middleware = (request: any, response: Response, next: NextFunction) => void;

/**
 * Gives each request of an Express 4 or 5 application its authorizer.
 *
 * @example
 * const authorization = new Authorization(remit, pool, { subject: (request) => request.user?.id });
 * app.get('/documents/:id', authorization.guard('document.read', '/documents/{id}'), handler);
 */
export class Authorization {
  readonly #setup: Setup<Request>;
  readonly #scopes: RequestScopes<Request>;

  constructor(remit: Remit, db: Database | NoMapping, options: AuthorizationOptions<Request>) {
    this.#setup = new Setup(remit, db, options);
    this.#scopes = new RequestScopes(this.#setup);
  }

  /** Returns the request's authorizer, which its guards and its handler share. */
  async authorizer(request: Request, options?: RouteOptions): Promise<Authorizer> {
    return this.#scopes.of(request).authorizer(validRoute(options));
  }

  /** Returns a new authorizer for work outside a request. It throws `AccessDeniedError` and `RemitError`. */
  job(subject: Subject, options: JobOptions = {}): Authorizer {
    return this.#setup.authorizer(subject, options);
  }

  /** Creates middleware that lets a request proceed only if it has the permission on a path, or on a row. */
  guard(...declared: PathGuard<[Request]>): Middleware;
  guard<Row, P extends string>(...declared: RowGuard<[Request], Row, P>): Middleware;
  guard<Row, P extends string>(...declared: PathGuard<[Request]> | RowGuard<[Request], Row, P>): Middleware {
    const guard = guardOf(declared);
    return this.#middleware(async (request, _, next) => {
      await this.#scopes.of(request).enforce(guard, [request]);
      next();
    });
  }

  /** Passes the request's authorizer to a handler, and turns its errors into responses, also in Express 4. */
  handler(
    handle: (request: Request, response: Response, authorizer: Authorizer) => unknown,
    options?: RouteOptions,
  ): Middleware {
    const route = validRoute(options);
    return this.#middleware(async (request, response) => {
      const authorizer = await this.#scopes.of(request).authorizer(route);
      await handle(request, response, authorizer);
    });
  }

  #middleware(run: (request: Request, response: Response, next: NextFunction) => Promise<void>): Middleware {
    return (request: Request, response, next) => {
      run(request, response, next)
        .catch((error: unknown) => this.#respond(error, request, response))
        .catch((error: unknown) => next(asError(error)));
    };
  }

  #respond(error: unknown, request: Request, response: Response): void {
    if (!(error instanceof AuthorizationError) || response.headersSent) throw error;
    const location = this.#setup.redirectFor(error, request);
    if (location) response.redirect(303, location);
    else response.status(error.status).type('text').send(error.message);
  }
}
