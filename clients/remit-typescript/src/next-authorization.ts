import { isObject } from './answer.js';
import {
  AuthorizationError,
  type AuthorizationOptions,
  type AuthorizationStatus,
  type Awaitable,
  type Caller,
  type Guard,
  guardOf,
  type JobOptions,
  type PathGuardOptions,
  RequestScope,
  type RouteOptions,
  type RowGuardOptions,
  type RowOf,
  Setup,
  validRoute,
} from './authorization.js';
import type { Authorizer, Given, Type } from './authorizer.js';
import type { Remit } from './client.js';
import type { Database, NoMapping } from './database.js';
import { logError, ownStatus, type ResourceOf } from './guard.js';
import type { Subject } from './subject.js';

/** The second argument of a route handler. */
export interface RouteContext {
  params: Promise<unknown>;
}

/** Server components and actions have no request object. `headers()` and `cookies()` from Next.js work everywhere. */
export interface NextAuthorizationOptions extends AuthorizationOptions<Request | undefined> {
  /**
   * Called in a server component or action before its authorizer throws an `AuthorizationError`. Use it for another
   * response than the sign-in page or "not found", such as `forbidden()`.
   */
  onRefusal?: ((status: AuthorizationStatus) => void) | undefined;
  /** React's `cache`, with which the server components of a request share their freshness query and decisions. */
  cache?: (<T>(create: () => T) => () => T) | undefined;
}

type Handle<Req, Context> = (request: Req, context: Context, authorizer: Authorizer) => Awaitable<Response>;
type RouteHandler<Req, Context> = (request: Req, context: Context) => Promise<Response>;
type Args = [Request, RouteContext];

/**
 * Gives each route handler, server component and server action of the App Router its authorizer.
 *
 * @example
 * const authorization = new Authorization(remit, prisma, { subject: async () => (await auth())?.user.id });
 * export const GET = authorization.guard('document.read', '/documents/{id}', handler);
 */
export class Authorization {
  readonly #setup: Setup<Request | undefined>;
  readonly #onRefusal: NextAuthorizationOptions['onRefusal'];
  readonly #callerOfRender: (() => Caller) | undefined;

  constructor(remit: Remit, db: Database | NoMapping, options: NextAuthorizationOptions) {
    const onError = (error: unknown, request: Request | undefined): void => {
      // Next.js throws errors with a digest to redirect, and to learn that a page is not static.
      if (isObject(error) && typeof error.digest === 'string') throw error;
      (options.onError ?? logError)(error, request);
    };
    this.#setup = new Setup(remit, db, { ...options, onError });
    this.#onRefusal = options.onRefusal;
    this.#callerOfRender = options.cache?.((): Caller => ({}));
  }

  /** Returns the authorizer of a server component or action. `params` fills the tenant's template. */
  async authorizer(options: RouteOptions & { params?: unknown } = {}): Promise<Authorizer> {
    const scope = new RequestScope(this.#setup, {
      request: undefined,
      params: () => options.params,
      caller: this.#callerOfRender?.(),
      onRefusal: (error) => this.#interrupt(error),
    });
    return scope.authorizer(validRoute(options));
  }

  /** Returns a new authorizer for work outside a request. It throws `AccessDeniedError` and `RemitError`. */
  job(subject: Subject, options: JobOptions = {}): Authorizer {
    return this.#setup.authorizer(subject, options);
  }

  /** Wraps a route handler, so that it runs only if the request has the permission on a path, or on a row. */
  guard<Req extends Request, Context extends RouteContext>(
    permission: string,
    resource: ResourceOf<[Req, Context]>,
    handle: Handle<Req, Context>,
    options?: PathGuardOptions<[Req, Context]>,
  ): RouteHandler<Req, Context>;
  guard<Row, P extends string, Req extends Request, Context extends RouteContext>(
    type: Type<Row, P>,
    permission: Given<P>,
    row: RowOf<[Req, Context], Row>,
    handle: Handle<Req, Context>,
    options?: RowGuardOptions<[Req, Context]>,
  ): RouteHandler<Req, Context>;
  guard(...declared: PathRoute | RowRoute): RouteHandler<Request, RouteContext> {
    const { guard, handle } = parseRoute(declared);
    return this.#route(handle, (scope, args) => scope.enforce(guard, args));
  }

  /** Passes the request's authorizer to a route handler, and turns its errors into responses. */
  handler<Req extends Request, Context extends RouteContext>(
    handle: Handle<Req, Context>,
    options?: RouteOptions,
  ): RouteHandler<Req, Context> {
    const route = validRoute(options);
    return this.#route(handle, (scope) => scope.authorizer(route));
  }

  /** Gives an error the digest of `redirect()` or `notFound()`, without importing Next.js. Any other error is a 500. */
  #interrupt(error: AuthorizationError): void {
    this.#onRefusal?.(error.status);
    if (error.status === 503) return;
    const location = this.#setup.redirectFor(error, undefined);
    const digest = location ? `NEXT_REDIRECT;replace;${location};307;` : 'NEXT_HTTP_ERROR_FALLBACK;404';
    Object.assign(error, { digest });
  }

  #route<Req extends Request, Context extends RouteContext>(
    handle: Handle<Req, Context>,
    admit: (scope: RequestScope<Request | undefined>, args: Args) => Promise<Authorizer>,
  ): RouteHandler<Req, Context> {
    return async (request, context) => {
      const scope = new RequestScope<Request | undefined>(this.#setup, { request, params: () => context.params });
      const admitted = await admit(scope, [request, context]).catch((error: unknown) => this.#reject(error, request));
      if (admitted instanceof Response) return admitted;
      try {
        return await handle(request, context, admitted);
      } catch (error) {
        return this.#respond(error, request);
      }
    };
  }

  /** Also handles the 4xx errors of the application's functions. Next.js would ignore their status, and respond with 500. */
  #reject(error: unknown, request: Request): Response {
    const status = ownStatus(error);
    if (!status || error instanceof AuthorizationError) return this.#respond(error, request);
    return error instanceof Response ? error : new Response(null, { status });
  }

  #respond(error: unknown, request: Request): Response {
    if (!(error instanceof AuthorizationError)) throw error;
    const location = this.#setup.redirectFor(error, request);
    if (location) return new Response(null, { status: 303, headers: { location } });
    return new Response(error.message, { status: error.status });
  }
}

type PathRoute = [string, ResourceOf<Args>, Handle<Request, RouteContext>, (PathGuardOptions<Args> | undefined)?];
type RowRoute = [
  Type<unknown, string>,
  string,
  RowOf<Args, unknown>,
  Handle<Request, RouteContext>,
  (RowGuardOptions<Args> | undefined)?,
];

const isPathRoute = (declared: PathRoute | RowRoute): declared is PathRoute => typeof declared[0] === 'string';

function parseRoute(declared: PathRoute | RowRoute): { guard: Guard<Args>; handle: Handle<Request, RouteContext> } {
  if (isPathRoute(declared)) {
    const [permission, resource, handle, options] = declared;
    return { guard: guardOf<Args, unknown, string>([permission, resource, options]), handle };
  }
  const [type, permission, row, handle, options] = declared;
  return { guard: guardOf<Args, unknown, string>([type, permission, row, options]), handle };
}
