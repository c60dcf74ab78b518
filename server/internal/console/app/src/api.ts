// The way to the public API of the node that served this page. It knows no views.
import { answered, asked } from './everyone';
import type { SignInAt } from './messages';
import { hex } from './words';

/** A Problem is an error that the API answered. Programs go by its reason. */
export class Problem extends Error {
  constructor(
    message: string,
    readonly status: number,
    readonly reason: string,
    readonly metadata: Record<string, string>,
  ) {
    super(message);
  }
}

/** olderNode is the error for any request that a node is too old to serve. */
export const olderNode = (): Problem =>
  new Problem(
    'the node runs an older release that does not support this request: upgrade every node',
    501,
    'UNIMPLEMENTED',
    {},
  );

/** isMappedRecord says whether a change was rejected because a mapping owns one of its records. */
export const isMappedRecord = (error: unknown): error is Problem =>
  error instanceof Problem && error.reason === 'MAPPED_RECORD';

/** isDeclaredRecord says whether a change was rejected because only a deployment may make it. */
export const isDeclaredRecord = (error: unknown) => error instanceof Problem && error.reason === 'DECLARED_RECORD';

/** leavesMapped says whether such a change has done all else or, in a preview, would. An offboarding does that. */
export const leavesMapped = (error: unknown): error is Problem => isMappedRecord(error) && !!error.metadata.committed;

/** isNotFound says whether the node lacks a record that a request names. A proxy's 404 says no such thing. */
export const isNotFound = (error: unknown) =>
  error instanceof Problem && error.status === 404 && error.reason.endsWith('_NOT_FOUND');

/** isSecretLost says whether an earlier attempt created an API key, and its response did not arrive. */
export const isSecretLost = (error: unknown) => error instanceof Problem && error.reason === 'SECRET_SHOWN_ONCE';

/** unless takes an error with this reason for an answer that there is nothing. */
export const unless = (reason: string) => (problem: unknown) => {
  if (!(problem instanceof Problem) || problem.reason !== reason) throw problem;
  return undefined;
};

/** Unreachable means that there was no answer at all. */
export class Unreachable extends Error {
  constructor(message = 'This node is not responding.') {
    super(message);
  }
}

/** OutcomeUnknown means that a write was sent, and that nothing says whether it was applied. */
export class OutcomeUnknown extends Error {
  constructor() {
    super(
      'The outcome is unknown: the node did not confirm the change, but may have applied it, or may still. ' +
        'It will not be sent again. Check History before you repeat it.',
    );
  }
}

/** Stopped is the reason of a signal with which the user has stopped a change. */
export class Stopped extends Error {
  constructor() {
    super('Stopped. No further changes were sent.');
  }
}

export type Values = Record<string, string | number | boolean | string[] | undefined>;

/** What the API answered that has to be known everywhere: whether it answers, and that something changed. */
export interface Listener {
  reached(isReached: boolean): void;
  changed(): void;
  /** warned gets sentences about writes that succeeded, such as the restrictions that mappings have kept. */
  warned(warnings: string[]): void;
  refused(problem: Problem): void;
  /** ranOut renews a session that the node did not take, and says whether to try again. */
  ranOut(): Promise<boolean>;
}

/** root is the path that the browser knows the root of the node by: a proxy may have put something before it. */
export const root = new URL('..', location.href).pathname.slice(0, -1);

/** inSession makes a request one with the cookies of a session. The node takes them only with this header, which no other page can send. */
export function inSession(request: RequestInit): RequestInit {
  const headers = new Headers(request.headers);
  headers.set('Remit-Console', location.origin + root);
  return { ...request, headers, credentials: 'same-origin' };
}

/** Written is what the response to every write can have. */
export interface Written {
  token?: string;
  /** A reason, a colon and a message, if a mapping keeps a restriction. */
  mapping_warning?: string | null;
}

/** staysRestricted says whether an undo left a stop or a closed resource in force, because a mapping has placed it too. */
export const staysRestricted = (written: Written) => !!written.mapping_warning?.startsWith('MAPPED_RESTRICTION:');

function sentenceOf(warning: string): string {
  const message = warning.replace(/^[A-Z_]+: /, '');
  return `${message.charAt(0).toUpperCase()}${message.slice(1)}.`;
}

const json = { 'Content-Type': 'application/json' };
const attempts = 4;
/** Proxies answer with these when the node does not. */
const fromProxies = [502, 503, 504];

/** How long a request may take, in milliseconds. A node gives up waiting for a leader after half of that. */
export const requestTimeout = 10_000;
/** How long a node holds a long poll when nothing happens. */
const pollTime = 20_000;

const tooLate = 'Stop came too late for the request that was already sent: the node has applied it.';

/** pause ends early if the signal is aborted. */
function pause(milliseconds: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    setTimeout(resolve, milliseconds);
    signal?.addEventListener('abort', () => resolve(), { once: true });
  });
}

interface Call extends RequestInit {
  timeout?: number;
  /** stop prevents further attempts. Unlike signal, it lets the request that is under way finish. */
  stop?: AbortSignal;
}

/** exchange sends one request and reads its response, or fails when the time is up. */
async function exchange(path: string, { timeout = requestTimeout, signal, ...request }: Call) {
  const deadline = new AbortController();
  const timer = setTimeout(() => deadline.abort(), timeout);
  try {
    const either = signal ? AbortSignal.any([signal, deadline.signal]) : deadline.signal;
    const answer = await fetch(root + path, { ...request, signal: either, cache: 'no-store' });
    return { answer, text: await answer.text() };
  } catch {
    signal?.throwIfAborted();
    throw new Unreachable();
  } finally {
    clearTimeout(timer);
  }
}

/** leavesOpen says whether a write that failed with this error may have been applied. */
const leavesOpen = (error: unknown) =>
  error instanceof Unreachable || (error instanceof Problem && error.reason === 'OUTCOME_UNKNOWN');

/** settles says whether the error of a retry also tells what became of the earlier attempts. */
export const settles = (error: unknown) => error instanceof Problem && error.status < 500 && error.status !== 401;

export class Api {
  // The revision token of the newest write. Later reads see that write on every node.
  private token = '';
  private together = 0;
  // The warnings that the listener has not got yet.
  private warnings = new Set<string>();

  // The key stays here, in memory. Nothing stores it. Without one, the browser's session counts.
  constructor(
    private readonly key: string,
    private readonly listener: Listener,
  ) {}

  get<T>(path: string, values: Values = {}, signal?: AbortSignal): Promise<T> {
    return this.call<T>('GET', path + queryOf(asked(values)), { signal });
  }

  /** poll is get for a call that waits until something happens. */
  poll<T>(path: string, values: Values, signal: AbortSignal): Promise<T> {
    return this.call<T>('GET', path + queryOf(asked(values)), { signal, timeout: pollTime + requestTimeout });
  }

  /** ask is for questions that are too long for a query. */
  ask<T>(path: string, body: object, signal?: AbortSignal): Promise<T> {
    return this.call<T>('POST', path, { signal, body: bodyOf(body), headers: json });
  }

  /** write changes something. It ends with the node's response, with Stopped, or with OutcomeUnknown. */
  async write<T extends Written>(method: string, path: string, values: object, motive: Motive = {}): Promise<T> {
    const headers: Record<string, string> = { 'Remit-Request-Id': motive.requestId ?? newRequestId() };
    if (motive.reason?.trim()) headers['Remit-Reason'] = encodeURIComponent(motive.reason);
    if (motive.onBehalfOf) headers['Remit-On-Behalf-Of'] = encodeURIComponent(motive.onBehalfOf);
    const request: Call = { headers, stop: motive.signal };
    if (method === 'DELETE') {
      path += queryOf(values as Values);
    } else {
      Object.assign(headers, json);
      request.body = bodyOf(values);
    }
    try {
      const answer = await this.send<T>(method, path, request);
      this.token = answer.token || this.token;
      if (answer.mapping_warning) this.warnings.add(sentenceOf(answer.mapping_warning));
      if (motive.signal?.aborted) this.warnings.add(tooLate);
      if (!this.together) this.tellOfWrites();
      return answer;
    } catch (error) {
      if (leavesMapped(error)) this.token = error.metadata.token || this.token;
      const mayHaveChanged = leavesMapped(error) || isSecretLost(error) || error instanceof OutcomeUnknown;
      if (mayHaveChanged && !this.together) this.tellOfWrites();
      throw error;
    }
  }

  /** send repeats a write whose outcome is unknown. Its idempotency key keeps it from being applied twice. */
  private async send<T>(method: string, path: string, request: Call): Promise<T> {
    const { stop } = request;
    stop?.throwIfAborted();
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.call<T>(method, path, request);
      } catch (error) {
        if (!leavesOpen(error)) throw attempt === 1 || settles(error) ? error : new OutcomeUnknown();
      }
      if (attempt === attempts) throw new OutcomeUnknown();
      await pause(500 * attempt, stop);
      if (stop?.aborted) throw new OutcomeUnknown();
    }
  }

  /** renew makes all views read again. */
  renew() {
    this.listener.changed();
  }

  /** all makes many changes, after which the views read again once, and each mapping warning is shown once. */
  async all<T>(change: () => Promise<T>): Promise<T> {
    this.together++;
    try {
      return await change();
    } finally {
      this.together--;
      this.tellOfWrites();
    }
  }

  private tellOfWrites() {
    this.listener.changed();
    if (this.warnings.size > 0) this.listener.warned([...this.warnings]);
    this.warnings.clear();
  }

  private async call<T>(method: string, path: string, request: Call, isRenewed = false): Promise<T> {
    const headers = new Headers(request.headers);
    if (this.key) headers.set('Authorization', `Bearer ${this.key}`);
    // With a perms.io-style key, some endpoints would otherwise use _ as the wildcard.
    headers.set('Remit-Wildcard', '*');
    if (this.token && !headers.has('Remit-Request-Id')) {
      headers.set('Remit-Consistency', 'AT_LEAST_AS_FRESH');
      headers.set('Remit-Token', this.token);
    }
    const whole: Call = { ...request, method, headers, credentials: 'omit' };
    const { answer, text } = await exchange(path, this.key ? whole : inSession(whole)).catch((error) => {
      if (error instanceof Unreachable) this.listener.reached(false);
      throw error;
    });
    const isReached = !fromProxies.includes(answer.status) || text.startsWith('{"error"');
    this.listener.reached(isReached);
    if (!isReached) throw new Unreachable();
    if (answer.ok) return answered<T>(text);
    const problem = problemOf(answer.status, text, path);
    if (answer.status === 401 && !this.key && !isRenewed && (await this.listener.ranOut())) {
      request.stop?.throwIfAborted();
      return this.call(method, path, request, true);
    }
    if (answer.status === 401 || ['API_KEY_STOPPED', 'PERSON_STOPPED'].includes(problem.reason))
      this.listener.refused(problem);
    if (problem.reason === 'RATE_LIMIT_EXCEEDED') {
      const signal = request.stop ?? request.signal ?? undefined;
      await pause(1000 * Number(answer.headers.get('Retry-After') ?? 1), signal);
      signal?.throwIfAborted();
      return this.call(method, path, request);
    }
    throw problem;
  }
}

/** findProvider says where people sign in. It needs no key. */
export async function findProvider(name = '', organisation = ''): Promise<SignInAt> {
  const path = `/identity-service/v1/sign-in${queryOf({ name, organisation_id: organisation })}`;
  const { answer, text } = await exchange(path, { credentials: 'omit' });
  if (!answer.ok) throw problemOf(answer.status, text, path);
  return JSON.parse(text);
}

/** Motive says why a change is made, and for whom. The history keeps it. */
export interface Motive {
  reason?: string;
  onBehalfOf?: string;
  /** What the calls have in common that make one change together. Only those to the changes service take it. */
  operation?: string;
  /** The idempotency key, for a single write that the user can repeat after an unknown outcome. */
  requestId?: string;
  /** The revision tokens of what the user has reviewed. A transaction fails if its effect has changed since one of them. */
  reviewed?: string[];
  /** Aborted when the user stops the change. After that, no write with this motive is sent or repeated. */
  signal?: AbortSignal;
}

export const newRequestId = () => hex(crypto.getRandomValues(new Uint8Array(16)));

/** newOperation returns a UUID. The browser's own function for that needs TLS or localhost. */
export function newOperation(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  bytes[6] = (bytes[6]! & 0x0f) | 0x40;
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  return hex(bytes).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/** isUnknownToNode says whether a node lacks the path, the method or a field of a request. */
function isUnknownToNode({ reason, message, metadata }: Problem, url: string): boolean {
  // If the node has received another path, a proxy is at fault.
  if (reason === 'UNKNOWN_PATH') return metadata.path === url.split('?')[0];
  // A value of the wrong type has the same reason as an unknown field.
  if (reason === 'INVALID_BODY') return message.startsWith('unknown field');
  return reason === 'UNKNOWN_METHOD' || reason === 'UNKNOWN_PARAMETER';
}

function problemOf(status: number, text: string, url: string): Problem {
  try {
    const { error } = JSON.parse(text);
    const problem = new Problem(error.message, status, error.reason ?? '', error.metadata ?? {});
    return isUnknownToNode(problem, url) ? olderNode() : problem;
  } catch {
    return new Problem(text.trim() || `The node responded with status ${status}.`, status, '', {});
  }
}

const bodyOf = (values: object) => JSON.stringify(values, (_, value) => asked(value));

export function queryOf(values: Values): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(values)) {
    for (const one of Array.isArray(value) ? value : [value]) {
      if (one !== undefined && one !== '' && one !== false) query.append(name, String(one));
    }
  }
  const text = query.toString();
  return text && `?${text}`;
}

/** segment is a name as one segment of a path. */
export const segment = (name: string) => encodeURIComponent(name);

export const rolePath = (idOrName: string) => `/permissions-service/v1/roles/${segment(idOrName)}`;

export const permissionPath = (idOrName: string) => `/permissions-service/v1/permissions/${segment(idOrName)}`;

export const groupPath = (name: string) => `/access-service/v1/groups/${segment(name)}`;
