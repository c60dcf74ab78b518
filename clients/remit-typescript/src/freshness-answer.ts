// Validates the result of the SQL function `freshness`.
import { type Answer, isBoolean, isString, parseAnswer } from './answer.js';
import { RemitError } from './errors.js';
import { isMappingName, unnamedMapping } from './fresh-mapping.js';

export interface FreshnessAnswer {
  /** Undefined only while revoking, as before the first load. */
  readonly token: string | undefined;
  readonly scope: string;
  readonly horizon: Answer;
  readonly pending: boolean;
  readonly revoking: boolean;
  readonly recent: boolean;
  /** The highest possible age of a missing revocation. It is infinite if the result states none. */
  readonly staleMs: number;
  readonly coversAllUsers: boolean;
  /** Its value in the header Remit-Fresh-Mapping. */
  readonly mapping: string;
}

/** Accepts only an explicit answer. The function of mapping format 1 returns NULLs if its tables are empty. */
export function parseFreshness(result: string): FreshnessAnswer {
  const row = parseAnswer(result);
  if (!row) throw invalidFreshness('row', result);
  const { token, scope, horizon, pending, revoking, recent } = row;
  if (!isBoolean(revoking)) throw invalidFreshness('revoking', result);
  if (!isBoolean(pending)) throw invalidFreshness('pending', result);
  if (!isBoolean(recent)) throw invalidFreshness('recent', result);
  if (!isString(scope) || !scope.startsWith('/')) throw invalidFreshness('scope', result);
  if (!isString(horizon)) throw invalidFreshness('horizon', result);
  const hasToken = isString(token) && token !== '';
  const awaitsFirstLoad = revoking && token === null;
  if (!hasToken && !awaitsFirstLoad) throw invalidFreshness('token', result);
  // After a malformed horizon, the next query takes a later snapshot, which covers more.
  const parsed = parseAnswer(horizon);
  // The name is not sent back, because the function of a mapping without a name would echo it.
  const { partial, mapping, ...members } = parsed ?? {};
  if (mapping !== undefined && !isMappingName(mapping)) throw invalidFreshness('mapping', result);
  const coversAllUsers = parsed !== undefined && partial === undefined;
  const staleMs = revoking && hasToken ? staleMsOf(members) : Infinity;
  return {
    token: hasToken ? token : undefined,
    scope,
    horizon: members,
    pending,
    revoking,
    recent,
    staleMs,
    coversAllUsers,
    mapping: mapping ?? unnamedMapping,
  };
}

function staleMsOf(horizon: Answer): number {
  const seconds = horizon.stale_seconds;
  return typeof seconds === 'number' && seconds >= 0 ? seconds * 1000 : Infinity;
}

function invalidFreshness(part: string, result: string): RemitError {
  const message =
    `the database's freshness function returned no valid "${part}" (got ${result || 'NULL'}): remit's tables may be empty, ` +
    'as after a schema-only copy; run remit sync init --mapping FILE, and then remit sync status';
  return new RemitError('UNAVAILABLE', 'FRESHNESS_UNKNOWN', message);
}
