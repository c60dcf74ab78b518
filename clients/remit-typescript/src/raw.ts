// Calls for which the client has no method.
import { type Answer, isString } from './answer.js';
import type { Call, Limits } from './attempts.js';
import { invalid } from './errors.js';
import { freshMappingHeaders } from './fresh-mapping.js';
import { type Freshness, freshnessFields, freshnessOf, isOutdated } from './freshness.js';
import type { ReadOptions, WriteOptions } from './options.js';
import { extraMsOf, requestIdOf, type Session } from './session.js';
import { mayBeRounded, quote } from './text.js';
import { parseToken } from './token.js';
import type { HttpMethod } from './transport.js';
import { withQuery } from './url.js';
import { pollMs } from './watch.js';

/** Reads use the consistency options, and writes the idempotency key. */
export interface RequestOptions extends ReadOptions, Pick<WriteOptions, 'requestId'> {}

const methods: readonly string[] = ['GET', 'POST', 'PUT', 'DELETE'];
// Elsewhere, project_name is rejected or selects what to manage, such as the project to delete.
const inProject = /^((access|changes|history|permissions)-service\/|usage-service\/v1\/(mismatches|unused-grants)$)/;
export const longPolls = new Set([
  'history-service/v1/change',
  'history-service/v1/events/next',
  'history-service/v1/tenant-events/next',
]);
const postedReads = new Set([
  'access-service/v1/batch-check',
  'access-service/v1/explanation',
  'access-service/v1/filter',
  'access-service/v1/grant-descriptions',
  'access-service/v1/held-permissions',
  'access-service/v1/holders',
  'access-service/v1/list-filter',
  'access-service/v1/resource-descriptions',
  'access-service/v1/resources',
  'identity-service/v1/try-token',
  'permissions-service/v1/permissions/check',
]);

export async function rawRequest(
  session: Session,
  method: HttpMethod,
  target: string,
  given: Answer,
  options: RequestOptions,
): Promise<Answer> {
  if (!methods.includes(method)) {
    throw invalid('INVALID_SETTING', `invalid method ${quote(method)}: expected one of ${methods.join(', ')}`);
  }
  const path = relativePath(target);
  rejectRounded(given);
  const fields =
    inProject.test(path) && !('projectName' in given) ? { project_name: session.project, ...given } : given;
  const everywhere = given.everywhere === true || path === 'access-service/v1/principals/stop';
  const waitMs = longPolls.has(path) ? pollMs : 0;
  const call: Call = {
    method,
    isLongPoll: waitMs > 0,
    ...(method === 'POST' || method === 'PUT' ? { path, body: fields } : { path: withQuery(path, fields) }),
    extraMs: waitMs + extraMsOf(Array.isArray(given.changes) ? given.changes.length : 0, everywhere),
  };
  const { signal, deadline, freshMapping } = session.begin({ ...options, everywhere });
  const limits = { signal, deadline: deadline + waitMs };
  if (method === 'GET' || (method === 'POST' && postedReads.has(path)) || given.dry_run === true) {
    const headers = freshMappingHeaders(freshMapping);
    return read(session, { ...call, headers }, freshnessOf(options, session.token), limits);
  }
  return keepToken(session, await session.sendRaw({ ...call, requestId: requestIdOf(options) }, limits));
}

/** Sends the consistency as headers, which calls without those fields ignore. */
async function read(session: Session, call: Call, freshness: Freshness, limits: Limits): Promise<Answer> {
  const { consistency, token } = freshnessFields(freshness);
  const headers = {
    ...call.headers,
    ...(consistency && { 'remit-consistency': consistency }),
    // A malformed token must reach the node, which rejects it, instead of failing in the transport.
    ...(token && { 'remit-token': token.replaceAll(/[^!-~]/g, '?') }),
  };
  try {
    const answer = await session.sendRaw({ ...call, headers }, limits);
    return freshness.kind === 'consistent' ? keepToken(session, answer) : answer;
  } catch (error) {
    if (!isOutdated(freshness, error)) throw error;
    return read(session, call, { kind: 'consistent' }, limits);
  }
}

function rejectRounded(fields: object): void {
  JSON.stringify(fields, (parameter, value: unknown) => {
    if (!mayBeRounded(value)) return typeof value === 'bigint' ? undefined : value; // a query can have a bigint
    const message = `field ${quote(parameter)} is ${quote(value)}, which is not a safe integer: pass a string`;
    throw invalid('INVALID_PARAMETER', message, { parameter });
  });
}

function keepToken(session: Session, answer: Answer): Answer {
  const token = isString(answer.token) && parseToken(answer.token);
  if (token) session.keep(token);
  return answer;
}

/** Rejects whatever a URL parser would resolve to another call, or to another host, which would receive the key. */
function relativePath(path: unknown): string {
  if (isString(path) && /^\/?[\w-]+\/[^\s\p{C}?#\\]+$/u.test(path) && !/\/(\.|%2e){1,2}(\/|$)/i.test(path)) {
    return path.replace(/^\//, '');
  }
  throw invalid(
    'INVALID_SETTING',
    `invalid path ${quote(path)}: expected one such as /access-service/v1/search, with escaped names and no query`,
  );
}
