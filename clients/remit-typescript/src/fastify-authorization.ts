import type { FastifyReply, FastifyRequest, HookHandlerDoneFunction, RouteGenericInterface } from 'fastify';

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

/** A hook for `preHandler`, or for `onRequest` if the check does not need the body. */
export type Hook<Route extends RouteGenericInterface = RouteGenericInterface> = (
  request: FastifyRequest<Route>,
  reply: FastifyReply,
  done: HookHandlerDoneFunction,
) => void;

/**
 * Gives each request of a Fastify application its authorizer.
 *
 * @example
 * const authorization = new Authorization(remit, pool, { subject: (request) => request.user?.id });
 * app.get('/documents/:id', { preHandler: authorization.guard('document.read', '/documents/{id}') }, handler);
 */
export class Authorization {
  readonly #setup: Setup<FastifyRequest>;
  readonly #scopes: RequestScopes<FastifyRequest>;

  constructor(remit: Remit, db: Database | NoMapping, options: AuthorizationOptions<FastifyRequest>) {
    this.#setup = new Setup(remit, db, options);
    this.#scopes = new RequestScopes(this.#setup);
  }

  /** Returns the request's authorizer, which its guards and its handler share. */
  async authorizer(request: FastifyRequest, options?: RouteOptions): Promise<Authorizer> {
    return this.#scopes.of(request).authorizer(validRoute(options));
  }

  /** Returns a new authorizer for work outside a request. It throws `AccessDeniedError` and `RemitError`. */
  job(subject: Subject, options: JobOptions = {}): Authorizer {
    return this.#setup.authorizer(subject, options);
  }

  /** Creates a hook that lets a request proceed only if it has the permission on a path, or on a row. */
  guard<Route extends RouteGenericInterface = RouteGenericInterface>(
    ...declared: PathGuard<[FastifyRequest<Route>]>
  ): Hook<Route>;
  guard<Row, P extends string, Route extends RouteGenericInterface = RouteGenericInterface>(
    ...declared: RowGuard<[FastifyRequest<Route>], Row, P>
  ): Hook<Route>;
  guard<Row, P extends string>(...declared: PathGuard<[FastifyRequest]> | RowGuard<[FastifyRequest], Row, P>): Hook {
    const guard = guardOf(declared);
    // After an async hook, Fastify goes on unless the reply is sent by then. Without done(), it never does.
    return (request, reply, done) => {
      this.#scopes
        .of(request)
        .enforce(guard, [request])
        .then(
          () => done(),
          (error: unknown) => this.#respond(error, request, reply),
        )
        .catch((error: unknown) => done(asError(error)));
    };
  }

  /** Passes the request's authorizer to a handler, and turns its errors into responses. */
  handler<Route extends RouteGenericInterface = RouteGenericInterface, Result = unknown>(
    handle: (request: FastifyRequest<Route>, reply: FastifyReply, authorizer: Authorizer) => Promise<Result>,
    options?: RouteOptions,
  ): (request: FastifyRequest<Route>, reply: FastifyReply) => Promise<Result | FastifyReply> {
    const route = validRoute(options);
    return async (request, reply) => {
      try {
        const authorizer = await this.#scopes.of(request).authorizer(route);
        return await handle(request, reply, authorizer);
      } catch (error) {
        this.#respond(error, request, reply);
        return reply;
      }
    };
  }

  #respond(error: unknown, request: FastifyRequest, reply: FastifyReply): void {
    if (!(error instanceof AuthorizationError) || reply.sent) throw error;
    const location = this.#setup.redirectFor(error, request);
    if (location) void reply.redirect(location, 303);
    else void reply.code(error.status).type('text/plain').send(error.message);
  }
}
