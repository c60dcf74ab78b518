// What the middleware of all frameworks has in common.
import { isObject } from './answer.js';
import type { Remit } from './client.js';
import { hasReason } from './errors.js';
import type { QuestionOptions } from './options.js';
import { type Session, sessionKey } from './session.js';
import type { Subject } from './subject.js';
import { parseTemplate } from './template.js';

type Awaitable<T> = T | Promise<T>;

export interface GuardOptions<Request> {
  /** Returns the authenticated caller. If it returns no subject, the response is 401. */
  subject: (request: Request) => Awaitable<Subject | null | undefined>;
  /** Called with the error behind a 503 response. Defaults to `console.error`. */
  onError?: ((error: unknown, request: Request) => void) | undefined;
}

/** A template with route parameters, such as `/documents/{id}` or `/files/{path...}`, or a function. */
export type ResourceOf<Args extends unknown[]> = string | ((...args: Args) => Awaitable<string>);

/** The options for a route's check, such as values, parents from your database or a revision token. */
export type OptionsOf<Args extends unknown[]> = QuestionOptions | ((...args: Args) => Awaitable<QuestionOptions>);

export const statusTexts = {
  400: 'Bad Request',
  401: 'Unauthorized',
  403: 'Forbidden',
  503: 'Service Unavailable',
} as const;

/** The HTTP status of a rejected request. */
export type Refusal = keyof typeof statusTexts;

interface Route<Args extends unknown[]> {
  readonly permission: string;
  readonly resource: ResourceOf<Args>;
  readonly options: OptionsOf<Args> | undefined;
}

/**
 * Makes the function that authorizes the requests of one route. That rethrows the application's own 4xx errors, and
 * whatever `onError` throws. A template is filled from the `params` of the last argument, which is the request in
 * Express and Fastify, and the context in Next.js.
 */
export function judge<Args extends [unknown, ...unknown[]]>(
  remit: Remit,
  { subject, onError = logError }: GuardOptions<Args[0]>,
  { permission, resource, options }: Route<Args>,
): (...args: Args) => Promise<Refusal | 'allowed'> {
  const resourceOf = typeof resource === 'string' ? fromTemplate(resource) : resource;
  return async (...args) => {
    try {
      const who = await subject(args[0]);
      if (!who || (typeof who === 'object' && !who.principal)) return 401;
      const uri = await resourceOf(...args);
      const asked = typeof options === 'function' ? await options(...args) : options;
      const session: Session | undefined = Reflect.get(remit, sessionKey); // an application's mock has none
      await session?.beforeGuard?.();
      return (await remit.check(who, permission, uri, asked)) ? 'allowed' : 403;
    } catch (error) {
      if (ownStatus(error)) throw error;
      if (hasReason(error, 'INVALID_RESOURCE_URI') || hasReason(error, 'TYPE_MISMATCH')) return 400;
      onError(error, args[0]);
      return 503;
    }
  };
}

/** Returns the 4xx status with which the application rejects a request. A `RemitError` has none. */
export function ownStatus(error: unknown): number | undefined {
  if (!isObject(error)) return undefined;
  const status = [error.status, error.statusCode].find((value) => typeof value === 'number');
  return status && Number.isInteger(status) && status >= 400 && status < 500 ? status : undefined;
}

export function logError(error: unknown): void {
  console.error('remit: request rejected because the permission check failed:', error);
}

/** Express and Fastify let a request go on if what they get as an error is falsy. */
export function asError(thrown: unknown): Error {
  if (thrown instanceof Error) return thrown;
  const [error, status] = [new Error('the permission check failed', { cause: thrown }), ownStatus(thrown)];
  return status ? Object.assign(error, thrown, { status }) : error;
}

export function fromTemplate(template: string): (...args: unknown[]) => Promise<string> {
  const fill = parseTemplate(template);
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return async (...args) => fill(await (args.at(-1) as { params: unknown }).params);
}
