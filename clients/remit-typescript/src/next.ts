import { isObject } from './answer.js';
import type { Remit } from './client.js';
import { shareAcrossCopies } from './errors.js';
import {
  type GuardOptions,
  judge,
  logError,
  type OptionsOf,
  ownStatus,
  type Refusal,
  type ResourceOf,
  statusTexts,
} from './guard.js';
import type { RouteContext } from './next-authorization.js';
import type { QuestionOptions } from './options.js';

export type { RouteOptions } from './authorization.js';
export type { Refusal } from './guard.js';
export { Authorization, type NextAuthorizationOptions, type RouteContext } from './next-authorization.js';

/** Server components and actions have no request object. `headers()` and `cookies()` from Next.js work everywhere. */
export interface NextGuardOptions extends GuardOptions<Request | undefined> {
  /** Called by `assert` before it throws a `RefusalError`. Use it to call `notFound()` or `redirect()` instead. */
  onRefusal?: ((status: Refusal) => void) | undefined;
}

export interface Guard {
  /** Wraps a route handler so that it runs only if the check passes. */
  <Req extends Request, Context extends RouteContext>(
    permission: string,
    resource: ResourceOf<[Req, Context]>,
    handler: (request: Req, context: Context) => Response | Promise<Response>,
    options?: OptionsOf<[Req, Context]>,
  ): (request: Req, context: Context) => Promise<Response>;
  /** For server components and actions. Returns only if the check passes. The resource is a path, not a template. */
  assert(permission: string, resource: string, options?: QuestionOptions): Promise<void>;
}

/** The error that `assert` throws. */
export class RefusalError extends Error {
  static {
    shareAcrossCopies(this, 'RefusalError');
  }

  override readonly name = 'RefusalError';
  readonly status: Refusal;

  constructor(status: Refusal) {
    super(statusTexts[status]);
    this.status = status;
  }
}

/**
 * Protects route handlers, server components and server actions of the App Router.
 *
 * @example
 * const can = guard(remit, { subject: async () => (await auth())?.user.id });
 * export const GET = can('document.read', '/documents/{id}', handler);
 */
export function guard(remit: Remit, { subject, onError = logError, onRefusal }: NextGuardOptions): Guard {
  const guardOptions: GuardOptions<Request | undefined> = {
    subject,
    onError(error, request) {
      // Next.js throws errors with a digest to redirect, and to learn that a page is not static.
      if (isObject(error) && typeof error.digest === 'string') throw error;
      onError(error, request);
    },
  };

  function protect<Req extends Request, Context extends RouteContext>(
    permission: string,
    resource: ResourceOf<[Req, Context]>,
    handler: (request: Req, context: Context) => Response | Promise<Response>,
    options?: OptionsOf<[Req, Context]>,
  ) {
    const decide = judge<[Req, Context]>(remit, guardOptions, { permission, resource, options });
    return async (request: Req, context: Context) => {
      const verdict = await decide(request, context).catch((thrown: unknown) => {
        const status = ownStatus(thrown); // Next.js would ignore it, and respond with 500
        if (!status) throw thrown;
        return thrown instanceof Response ? thrown : new Response(null, { status });
      });
      if (verdict instanceof Response) return verdict;
      return verdict === 'allowed'
        ? handler(request, context)
        : new Response(statusTexts[verdict], { status: verdict });
    };
  }

  async function assert(permission: string, resource: string, options?: QuestionOptions) {
    const decide = judge<[undefined]>(remit, guardOptions, { permission, resource: () => resource, options });
    const verdict = await decide(undefined);
    if (verdict === 'allowed') return;
    onRefusal?.(verdict);
    throw new RefusalError(verdict);
  }

  return Object.assign(protect, { assert });
}
