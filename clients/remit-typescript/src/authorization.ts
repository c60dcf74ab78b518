// What the authorizations of all frameworks have in common.
import { warn } from '#platform';

import {
  Authorizer,
  type AuthorizerOptions,
  type Given,
  type Owned,
  ownerKey,
  type RequestOwner,
  type Type,
} from './authorizer.js';
import type { Remit } from './client.js';
import type { Database, NoMapping } from './database.js';
import { hasReason, invalid, RemitError, shareAcrossCopies } from './errors.js';
import { fromTemplate, logError, ownStatus, type ResourceOf } from './guard.js';
import type { Parents } from './links.js';
import type { ExpectedOption } from './options.js';
import { AccessDeniedError } from './resource-type.js';
import { isSet } from './settings.js';
import { everyone, type Subject, type Values } from './subject.js';
import { parseTemplate } from './template.js';
import { quote } from './text.js';

export type Awaitable<T> = T | Promise<T>;

const texts = {
  400: 'Bad Request',
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'Not Found',
  503: 'Service Unavailable',
} as const;

/** Any user can cause these, as with a list for `/ws/seven` or a row from the body, but so can a mistake in the code. */
const unfitInput = ['INVALID_TEMPLATE', 'INVALID_FIXED_COLUMN', 'INVALID_TEXT', 'INVALID_ROW', 'INVALID_VALUE'];

/** The HTTP status with which an authorization rejects a request. */
export type AuthorizationStatus = keyof typeof texts;

/** What a request's authorizer throws. Its message is safe to show, and its `cause` has the details. */
export class AuthorizationError extends Error {
  static {
    shareAcrossCopies(this, 'AuthorizationError');
  }

  override readonly name = 'AuthorizationError';
  /** Express and Fastify respond with this status. */
  readonly status: AuthorizationStatus;

  constructor(status: AuthorizationStatus, options?: { cause?: unknown }) {
    super(texts[status], options);
    this.status = status;
  }
}

export interface AuthorizationOptions<Request> extends Omit<AuthorizerOptions, 'tenant' | 'values'> {
  /** Returns the authenticated caller, or nothing for an anonymous one. Each guard and handler calls it again. */
  subject: (request: Request) => Awaitable<Subject | null | undefined>;
  /** The path to which lists are limited: a template such as `/ws/{ws}`, or a function if some routes have none. */
  tenant?: string | ((request: Request) => Awaitable<string | undefined>) | undefined;
  /** Returns the request values, such as `ip`. */
  values?: ((request: Request) => Awaitable<Values>) | undefined;
  /** The status of a denial. Defaults to 403. */
  denial?: 403 | 404 | undefined;
  /** The URL to which guards, handlers and server components redirect anonymous users, instead of responding with 401. */
  signIn?: string | ((request: Request) => string) | undefined;
  /** With false, checks retry until their timeout even in a long outage. */
  failFast?: boolean | undefined;
  /** Called with the error behind a 503 response. Defaults to `console.error`. */
  onError?: ((error: unknown, request: Request) => void) | undefined;
}

/** They also apply to the later checks of the request. */
export interface RouteOptions {
  /** The status of a denial. Defaults to that of the authorization. */
  denial?: 403 | 404 | undefined;
  /** Checks anonymous users as `everyone`. If that is denied, the response is still 401. */
  anonymous?: boolean | undefined;
}

export interface PathGuardOptions<Args extends unknown[]> extends RowGuardOptions<Args> {
  /** Returns the resource's parents. Take them from your database, never from the URL. */
  parents?: ((...args: Args) => Awaitable<Parents>) | undefined;
  /** Returns values for this check, in addition to those of the request. */
  values?: ((...args: Args) => Awaitable<Values>) | undefined;
}

export interface RowGuardOptions<Args extends unknown[]> extends RouteOptions {
  /** Returns the decision of your previous system, for shadow mode. */
  expected?: ((...args: Args) => Awaitable<boolean | undefined>) | undefined;
}

/** Loads the row of a request. Without one, the response is 404. */
export type RowOf<Args extends unknown[], Row> = (...args: Args) => Awaitable<Given<Row> | null | undefined>;

export type PathGuard<Args extends unknown[]> = [
  permission: string,
  resource: ResourceOf<Args>,
  options?: PathGuardOptions<Args> | undefined,
];

export type RowGuard<Args extends unknown[], Row, P extends string> = [
  type: Type<Row, P>,
  permission: Given<P>,
  row: RowOf<Args, Row>,
  options?: RowGuardOptions<Args> | undefined,
];

/** Throws unless a request may proceed. */
type Requirement<Args extends unknown[]> = (authorizer: Authorizer, args: Args) => Promise<void>;

/** What all scopes of one request share. It starts empty. */
export interface Caller {
  identity?: Identity;
}

/** The latest subject of a request. Middleware can replace it, and its decisions then no longer apply. */
interface Identity {
  /** A copy, because the application can change its object. */
  readonly names: readonly unknown[];
  firstAuthorizer?: Authorizer;
}

function identityOf(caller: Caller, subject: Subject): Identity {
  const names = typeof subject === 'object' ? [subject.principal, subject.actor, subject.groups].flat() : [subject];
  const latest = caller.identity;
  const isSame = latest?.names.length === names.length && names.every((name, i) => name === latest.names[i]);
  caller.identity = isSame ? latest : { names };
  return caller.identity;
}

interface ScopeOptions<Request> {
  readonly request: Request;
  /** Returns the route's parameters, or a promise of them. */
  readonly params: () => unknown;
  readonly caller?: Caller | undefined;
  /** Sees each error before it is thrown. */
  readonly onRefusal?: ((error: AuthorizationError) => void) | undefined;
}

/** The authorization state of one request, or of one server component in it. */
export class RequestScope<Request> {
  readonly #setup: Setup<Request>;
  readonly #options: ScopeOptions<Request>;
  readonly #caller: Caller;
  #denial: 403 | 404;
  #admitsAnonymous = false;
  #isAnonymous = false;
  #current: { identity: Identity; authorizer: Promise<Authorizer> } | undefined;

  constructor(setup: Setup<Request>, options: ScopeOptions<Request>) {
    this.#setup = setup;
    this.#options = options;
    this.#caller = options.caller ?? {};
    this.#denial = setup.options.denial ?? 403;
  }

  async authorizer({ denial, anonymous }: RouteOptions = {}): Promise<Authorizer> {
    this.#denial = denial ?? this.#denial;
    this.#admitsAnonymous = anonymous ?? this.#admitsAnonymous;
    const { request } = this.#options;
    const subject = await this.#setup.subjectOf(request).catch((error: unknown) => this.#rejectUnlessOwn(error));
    this.#isAnonymous = subject === undefined;
    // Before the tenant and the values, whose functions may need a user.
    if (this.#isAnonymous && !this.#admitsAnonymous) this.#reject(401);
    const identity = identityOf(this.#caller, subject ?? everyone);
    if (this.#current?.identity !== identity) {
      const created = this.#create(subject ?? everyone, identity);
      this.#current = { identity, authorizer: created.catch((error: unknown) => this.#rejectUnlessOwn(error)) };
    }
    return this.#current.authorizer;
  }

  /** Makes the next authorizer look for the tenant and the values again. It keeps the decisions. */
  enterRoute(): void {
    this.#current = undefined;
  }

  /** Runs a guard, which admits anonymous users only if it says so itself. */
  async enforce<Args extends unknown[]>({ require, route }: Guard<Args>, args: Args): Promise<Authorizer> {
    const authorizer = await this.authorizer({ denial: route.denial, anonymous: route.anonymous ?? false });
    await require(authorizer, args).catch((error: unknown) => this.#rejectUnlessOwn(error));
    return authorizer;
  }

  async #create(subject: Subject, identity: Identity): Promise<Authorizer> {
    const { request, params } = this.#options;
    const tenant = await this.#setup.tenantOf(request, params);
    const values = await this.#setup.options.values?.(request);
    const owner = { translate: (error: unknown) => this.#translate(error), sibling: identity.firstAuthorizer };
    const authorizer = this.#setup.authorizer(subject, { tenant, values }, owner);
    identity.firstAuthorizer ??= authorizer;
    return authorizer;
  }

  /** Other errors are the application's, such as those of a list's query. */
  #translate(error: unknown): never {
    if (error instanceof AccessDeniedError || error instanceof RemitError) this.#rejectFor(error);
    throw error;
  }

  #rejectUnlessOwn(error: unknown): never {
    if (error instanceof RowNotFound) this.#reject(this.#isAnonymous ? 401 : 404);
    if (error instanceof AuthorizationError || ownStatus(error)) throw error;
    this.#rejectFor(error);
  }

  #rejectFor(error: unknown): never {
    if (error instanceof AccessDeniedError) this.#reject(this.#isAnonymous ? 401 : this.#denial, error);
    if (hasReason(error, 'INVALID_RESOURCE_URI') || hasReason(error, 'TYPE_MISMATCH')) this.#reject(400, error);
    if (unfitInput.some((reason) => hasReason(error, reason))) {
      warn(`request rejected because its check or list is invalid: ${String(error)}`);
      this.#reject(400, error);
    }
    const { onError = logError } = this.#setup.options;
    onError(error, this.#options.request);
    this.#reject(503, error);
  }

  #reject(status: AuthorizationStatus, cause?: unknown): never {
    const error = new AuthorizationError(status, { cause });
    this.#options.onRefusal?.(error);
    throw error;
  }
}

class RowNotFound extends Error {}

export interface Guard<Args extends unknown[]> {
  readonly require: Requirement<Args>;
  readonly route: RouteOptions;
}

export function guardOf<Args extends unknown[], Row, P extends string>(
  declared: PathGuard<Args> | RowGuard<Args, Row, P>,
): Guard<Args> {
  return isPathGuard(declared) ? pathGuard(...declared) : rowGuard(...declared);
}

function isPathGuard<Args extends unknown[]>(declared: PathGuard<Args> | unknown[]): declared is PathGuard<Args> {
  return typeof declared[0] === 'string';
}

function pathGuard<Args extends unknown[]>(...[permission, resource, options = {}]: PathGuard<Args>): Guard<Args> {
  validateGuardOptions(options, ['parents', 'values', 'expected']);
  const resourceOf = typeof resource === 'string' ? fromTemplate(resource) : resource;
  const require: Requirement<Args> = async (authorizer, args) => {
    const path = await resourceOf(...args);
    const parents = await options.parents?.(...args);
    const values = await options.values?.(...args);
    await authorizer.requirePath(permission, path, { parents, values, ...(await expectedOf(options, args)) });
  };
  return { require, route: validRoute(options) };
}

function rowGuard<Args extends unknown[], Row, P extends string>(
  ...[type, permission, rowOf, options = {}]: RowGuard<Args, Row, P>
): Guard<Args> {
  type.binder.declared(permission);
  validateGuardOptions(options, ['expected']);
  const require: Requirement<Args> = async (authorizer, args) => {
    const row = await rowOf(...args);
    if (row === null || row === undefined) throw new RowNotFound();
    await authorizer.require(type, permission, row, await expectedOf(options, args));
  };
  return { require, route: validRoute(options) };
}

/** A check of the client has other options, such as `consistent`, which a guard must not ignore silently. */
function validateGuardOptions(options: object, functions: readonly string[]): void {
  const advice = `expected an object with denial, anonymous, or functions for ${functions.join(', ')}`;
  if (typeof options !== 'object') throw invalid('INVALID_SETTING', `invalid options of a guard: ${advice}`);
  for (const [name, value] of Object.entries(options)) {
    if (name === 'denial' || name === 'anonymous' || value === undefined) continue;
    if (functions.includes(name) && typeof value === 'function') continue;
    throw invalid('INVALID_SETTING', `invalid option ${quote(name)} of a guard: ${advice}`);
  }
}

async function expectedOf<Args extends unknown[]>(options: RowGuardOptions<Args>, args: Args): Promise<ExpectedOption> {
  return options.expected ? { expected: await options.expected(...args) } : {};
}

export function validRoute(options: RouteOptions = {}): RouteOptions {
  const { denial, anonymous } = options;
  if (![undefined, 403, 404].includes(denial))
    throw invalid('INVALID_SETTING', `invalid denial ${quote(denial)}: expected 403 or 404`);
  isSet('anonymous', anonymous);
  return { denial, anonymous };
}

/** The validated settings of an authorization. */
export class Setup<Request> {
  readonly options: AuthorizationOptions<Request>;
  readonly #remit: Remit;
  readonly #db: Database | NoMapping;
  readonly #failsFast: boolean;
  readonly #fillTenant: ((params: unknown) => string) | undefined;

  constructor(remit: Remit, db: Database | NoMapping, options: AuthorizationOptions<Request>) {
    if (typeof options?.subject !== 'function')
      throw invalid('INVALID_SETTING', 'missing subject: pass a function that returns the user of a request');
    validRoute({ denial: options.denial });
    this.options = options;
    this.#remit = remit;
    this.#db = db;
    this.#failsFast = isSet('failFast', options.failFast ?? true);
    this.#fillTenant = typeof options.tenant === 'string' ? parseTemplate(options.tenant) : undefined;
    this.authorizer(everyone, {}); // so that an invalid setting fails at the start, and not in a request
  }

  authorizer(subject: Subject, own: JobOptions, owner?: RequestOwner): Authorizer {
    // V8 is slow to add properties after a spread.
    const options: AuthorizerOptions & Owned = Object.assign({}, this.options, {
      tenant: own.tenant,
      values: own.values,
      [ownerKey]: { failsFast: this.#failsFast, ...owner },
    });
    return new Authorizer(this.#remit, this.#db, subject, options);
  }

  async subjectOf(request: Request): Promise<Subject | undefined> {
    const subject = await this.options.subject(request);
    if (!subject) return undefined;
    return typeof subject === 'object' && !subject.principal ? undefined : subject;
  }

  async tenantOf(request: Request, params: () => unknown): Promise<string | undefined> {
    const { tenant } = this.options;
    if (typeof tenant === 'function') return tenant(request);
    return this.#fillTenant?.(await params());
  }

  /** Returns where to redirect a request instead of rejecting it. */
  redirectFor({ status }: AuthorizationError, request: Request): string | undefined {
    const { signIn } = this.options;
    if (status !== 401) return undefined;
    return typeof signIn === 'function' ? signIn(request) : signIn;
  }
}

export type JobOptions = Pick<AuthorizerOptions, 'tenant' | 'values'>;

/** Remembers the scope of each request, without changing the request object. */
export class RequestScopes<Request extends { params: unknown }> {
  readonly #setup: Setup<Request>;
  readonly #scopes = new WeakMap<Request, { scope: RequestScope<Request>; params: unknown }>();

  constructor(setup: Setup<Request>) {
    this.#setup = setup;
  }

  of(request: Request): RequestScope<Request> {
    const known = this.#scopes.get(request);
    const scope = known?.scope ?? new RequestScope(this.#setup, { request, params: () => request.params });
    // Express replaces the parameters for each router and route, so an earlier guard may have seen no tenant.
    if (known?.params !== request.params) scope.enterRoute();
    this.#scopes.set(request, { scope, params: request.params });
    return scope;
  }
}
