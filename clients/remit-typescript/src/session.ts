import { platformTransport, warn } from '#platform';

import { Agreements } from './agreements.js';
import { type Answer, isObject, isObjects, isStrings, tokenOf } from './answer.js';
import { Attempts, type Call, type Limits } from './attempts.js';
import { Cache } from './cache.js';
import type { ChangeFields } from './changes.js';
import type { Driver } from './database.js';
import { explainUnknown, hasReason, invalid } from './errors.js';
import { fetchTransport } from './fetch-transport.js';
import { freshMappingHeaders, validFreshMapping } from './fresh-mapping.js';
import { type Freshness, freshnessFields, freshnessOf, isOutdated, raised } from './freshness.js';
import type { ReadOptions, WriteOptions } from './options.js';
import { type Asked, batchCheck, check, filter, inParts, type Method, type QuestionFields } from './questions.js';
import { atLeast, isSet, type RemitOptions, settingsOf } from './settings.js';
import { Shadow } from './shadow.js';
import type { StopFields } from './stops.js';
import { quote } from './text.js';
import { isAtLeast, type Token } from './token.js';

// The keys of a filter with a link for each resource would take quadratic time.
const maxCachedParents = 100;
export const changesPath = 'changes-service/v1/changes';
export const listFilterPath = 'access-service/v1/list-filter';
const checkPaths = new Set([check.path, batchCheck.path, filter.path, listFilterPath]);
const mappingReportIntervalMs = 60_000;
const attemptMsPerChange = 0.2;
// Nodes wait up to ten seconds for one that is away.
const everywhereAttemptMs = 11_000;
const everywhereCallMs = 20_000;

/** Where a client has its session. The symbol is shared, because a process can load both module formats. */
export const sessionKey = Symbol.for('remit.session');

/** Where the options of an authorizer's calls have what is not public. */
export const callerKey = Symbol.for('remit.caller');

export interface CallerOptions {
  readonly [callerKey]?: Pick<SessionLimits, 'failsFast' | 'assumesNoMapping'>;
}

export interface SessionLimits extends Limits {
  readonly assumesNoMapping?: boolean;
  readonly freshMapping?: string;
}

export interface FollowOptions {
  readonly allowStandby: boolean;
}

export function sessionOf(client: object): Session {
  const session: Session | undefined = Reflect.get(Object(client), sessionKey);
  if (!session) throw invalid('INVALID_SETTING', 'invalid client: expected an instance of Remit');
  return session;
}

/** Reports whether the previous system decides a check. */
export function isInShadow(client: object, expected: boolean | undefined): boolean {
  return expected !== undefined && sessionOf(client).shadow !== undefined;
}

/** Returns the decision of a call or, in shadow mode, the expected one. */
export async function compare(
  client: object,
  expected: boolean | undefined,
  call: (isShadow: boolean) => Promise<boolean>,
): Promise<boolean> {
  const shadow = expected !== undefined && sessionOf(client).shadow;
  if (!shadow) return call(false);
  await shadow.run(() => call(true));
  return expected;
}

/** What the calls of one client share: its nodes, its revision token and its cache. */
export class Session {
  readonly shadow: Shadow | undefined;
  /** Set by the test fixture. It makes the project follow the rows that a connection sees, and returns the token. */
  follow: ((db: Driver, options: FollowOptions) => Promise<string>) | undefined;
  readonly agreements = new Agreements((count) => this.#reportAgreements(count));
  project: string;
  readonly #timeoutMs: number;
  #attempts: Attempts;
  #cache: Cache | undefined;
  #token: Token | undefined;
  #nextMappingReport = 0;

  constructor(options: RemitOptions) {
    const settings = settingsOf(options);
    const { project, timeoutMs, cache } = settings;
    this.shadow = isSet('shadow', options.shadow) ? new Shadow() : undefined;
    this.project = project;
    this.#timeoutMs = timeoutMs;
    this.#attempts = new Attempts(
      settings,
      options.fetch ? fetchTransport(options.fetch) : platformTransport(settings.ca),
    );
    this.#cache = cache && new Cache(this.#attempts, { ...cache, project, timeoutMs });
  }

  /** Sends all further calls to a test node. */
  redirect(options: RemitOptions): void {
    const other = new Session(options);
    this.close();
    [this.project, this.#attempts, this.#cache, this.#token] = [other.project, other.#attempts, undefined, undefined];
  }

  get token(): Token | undefined {
    return this.#token;
  }

  /** The limits of a call that begins now. All its requests share them. */
  begin(options: ReadOptions & CallerOptions & { everywhere?: boolean | undefined }): SessionLimits {
    const { signal, timeoutMs = this.#timeoutMs, everywhere } = options;
    signal?.throwIfAborted();
    const ms = atLeast(1, 'timeoutMs', timeoutMs) + (everywhere ? everywhereCallMs : 0);
    const freshMapping = validFreshMapping(options.freshMapping);
    return { signal, deadline: performance.now() + ms, freshMapping, ...options[callerKey] };
  }

  /** Throws if a check would fail at once, because of an outage. */
  requireAvailable(failsFast: boolean | undefined): void {
    this.#attempts.requireAvailable(failsFast);
  }

  /** Answers questions from the cache, and asks nodes about the rest. */
  async decide(method: Method, questions: readonly QuestionFields[], options: ReadOptions): Promise<boolean[]> {
    const limits = this.begin(options);
    const freshness = freshnessOf(options, this.#token);
    const isLarge = questions.some(({ parents = [] }) => parents.length > maxCachedParents);
    const isCompared = questions.some(({ expected }) => expected !== undefined); // so a node must see it
    const cache = freshness.kind === 'consistent' || isLarge || isCompared ? undefined : this.#cache;
    // A decision that was exempt from a lag bound must not serve a call that is not.
    const keyOf = (fields: QuestionFields) => `${limits.freshMapping}${JSON.stringify(fields)}`;
    const open: Asked[] = [];
    const results = questions.map((fields, place) => {
      const kept = cache?.get(keyOf(fields), freshness);
      if (kept === undefined) open.push({ place, fields });
      return kept ?? false;
    });
    for (const part of inParts(open, method)) {
      const answer = await this.#ask(method.path, method.body(part), raised(freshness, cache?.place), limits);
      const allowed = method.read(answer, part);
      const token = tokenOf(answer);
      for (const [i, { place, fields }] of part.entries()) {
        results[place] = allowed[i] === true;
        cache?.set(keyOf(fields), results[place], token);
      }
    }
    return results;
  }

  /** Asks a node, without the cache. Pass `limits` if the call has several requests. */
  read(path: string, body: object, options: ReadOptions, limits = this.begin(options)): Promise<Answer> {
    return this.#ask(path, body, freshnessOf(options, this.#token), limits);
  }

  /** Like `read`, for a call that takes its fields as a query. */
  get(
    path: string,
    query: Record<string, string>,
    options: ReadOptions,
    limits = this.begin(options),
  ): Promise<Answer> {
    return this.#ask(path, query, freshnessOf(options, this.#token), limits, 'GET');
  }

  async write(
    changes: readonly ChangeFields[],
    options: WriteOptions & { operation?: string },
    limits: Limits,
  ): Promise<Answer> {
    const { reason, onBehalfOf, everywhere, operation } = options;
    const call = {
      path: changesPath,
      body: { project_name: this.project, changes, reason, on_behalf_of: onBehalfOf, everywhere, operation },
      requestId: requestIdOf(options),
      extraMs: extraMsOf(changes.length, everywhere),
    };
    const answer = await this.send(call, limits).catch((error: unknown) => {
      const isPartlyDone = hasReason(error, 'MAPPED_RECORD') && error.metadata.committed === 'true';
      if (isPartlyDone) this.keep(tokenOf(error.metadata)); // so that later reads see that part
      throw error;
    });
    this.keep(tokenOf(answer));
    return answer;
  }

  /** Places a stop with the call that waits for all nodes, and reports the access that remains. */
  async stop(fields: StopFields, options: WriteOptions): Promise<Answer> {
    const call = {
      path: 'access-service/v1/resources/stop',
      body: { project_name: this.project, ...fields, reason: options.reason, on_behalf_of: options.onBehalfOf },
      requestId: requestIdOf(options),
      extraMs: extraMsOf(1, true),
    };
    const answer = await this.send(call, this.begin({ ...options, everywhere: true }));
    this.keep(tokenOf(answer));
    return answer;
  }

  /** Takes one step of a split. */
  async split(like: string, fields: object, options: WriteOptions): Promise<Answer> {
    const call = {
      path: `access-service/v1/permissions/${encodeURIComponent(like)}/split`,
      body: { project_name: this.project, ...fields, reason: options.reason, on_behalf_of: options.onBehalfOf },
      requestId: requestIdOf(options),
    };
    const answer = await this.send(call, this.begin(options));
    this.keep(tokenOf(answer));
    return answer;
  }

  /** Makes a call as it is, with failover. */
  send(call: Call, limits: Limits): Promise<Answer> {
    return this.sendRaw(call, limits).catch((error: unknown) => explainUnknown(error, call.path));
  }

  /** Like `send`, for a call that the application has written, in which an unknown path or field is likely a typo. */
  async sendRaw(call: Call, limits: Limits): Promise<Answer> {
    const { answer } = await this.#attempts.call(call, limits);
    if (call.requestId !== undefined || call.path === changesPath)
      warningsOf(call, answer).forEach((warning) => warn(warning));
    return answer;
  }

  close(): void {
    this.agreements.flush();
    this.#cache?.close();
    this.#attempts.close();
  }

  #reportAgreements(count: number): void {
    this.#attempts.notify({ path: batchCheck.path, body: { project_name: this.project, agreed_checks: count } });
  }

  /** It only logs, because installing a mapping would otherwise be an outage. */
  #reportMapping(): void {
    const now = performance.now();
    if (now < this.#nextMappingReport) return;
    this.#nextMappingReport = now + mappingReportIntervalMs;
    console.error(
      'remit: the project has a mapping, so checks with noMapping can allow revoked access: pass your database instead',
    );
  }

  async #ask(
    path: string,
    question: object,
    freshness: Freshness,
    limits: SessionLimits,
    method = 'POST',
  ): Promise<Answer> {
    const body = { project_name: this.project, ...question, ...freshnessFields(freshness) };
    const headers = freshMappingHeaders(limits.freshMapping);
    const call =
      method === 'GET'
        ? { path: `${path}?${new URLSearchParams(body).toString()}`, headers }
        : { path, body, headers, isCheck: checkPaths.has(path) };
    try {
      const { answer } = await this.#attempts.call(call, limits);
      if (limits.assumesNoMapping && answer.has_mapping === true) this.#reportMapping();
      if (freshness.kind === 'consistent') this.keep(tokenOf(answer));
      return answer;
    } catch (error) {
      if (!isOutdated(freshness, error)) explainUnknown(error, path);
      return this.#ask(path, question, { kind: 'consistent' }, limits, method);
    }
  }

  /** Makes later reads at least as fresh as a token. */
  keep(token: Token): void {
    if (!this.#token || !isAtLeast(this.#token, token)) this.#token = token;
  }
}

/** Returns a node's warnings about the conditions or rules of a write or a dry run. */
function warningsOf({ path }: Call, answer: Answer): string[] {
  const results = path === changesPath && isObjects(answer.results) ? answer.results : [];
  const responses = /\/(conditions|rules)$/.test(path)
    ? [answer]
    : results.map((result) => result.set_role_conditions ?? result.update_permission_rules);
  if (path === changesPath) responses.push(answer);
  return responses.flatMap((response) => (isObject(response) && isStrings(response.warnings) ? response.warnings : []));
}

export function requestIdOf({ requestId = crypto.randomUUID() }: WriteOptions): string {
  if (!/^([\da-f]{32}|[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12})$/i.test(requestId)) {
    // A node ignores an empty one, and then a second attempt would write twice.
    const message = `invalid requestId ${quote(requestId)}: give a UUID, or 32 hexadecimal digits`;
    throw invalid('INVALID_REQUEST_ID', message, { request_id: requestId });
  }
  return requestId;
}

/** How much longer than usual an attempt of a transaction may take. */
export function extraMsOf(changes: number, everywhere = false): number {
  return changes * attemptMsPerChange + (everywhere ? everywhereAttemptMs : 0);
}
