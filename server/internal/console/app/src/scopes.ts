// Scopes: a role or group can belong to one resource, and an API key can be confined to one.
import { Problem, type Api, type Values } from './api';
import type { Identity, Scoped } from './messages';
import { listOf, type ReadPage } from './reading';

export type ScopedKind = 'roles' | 'groups';

/** isWithin says whether a resource is on or below another. A wildcard counts as text. */
export const isWithin = (uri: string, scope: string) => scope === '/' || `${uri}/`.startsWith(`${scope}/`);

/** canonical returns a resource that somebody typed without the spaces around it, and without a trailing slash. */
export const canonical = (text: string) => text.trim().replace(/(?<=.)\/$/, '');

/** scopeIn returns the scope in a name of the form reviewer@/ws/1. In a project without scopes, that is plain text. */
export const scopeIn = (name: string) => /^[^/]+@(\/.+)$/s.exec(name)?.[1];

export const fullName = (name: string, scope: string) => (scope ? `${name}@${scope}` : name);

export const localName = ({ name, scope }: Scoped) => (scope ? name.slice(0, -scope.length - 1) : name);

/** adminGrantsOf returns a caller's own admin grants, and those of its groups. */
export const adminGrantsOf = (me: Identity) => [...me.assignments, ...(me.person?.group_assignments ?? [])];

/**
 * tenantsOf returns the resources of a project to which a caller is confined: its admin permissions are only on them, and on
 * the permissions and roles that it may hand out. It returns none for all other callers.
 */
export function tenantsOf(me: Identity, project: string): string[] {
  // Then there can be admin grants that the list lacks.
  if (me.person?.more_group_assignments || me.pagination?.next_cursor) return [];
  const tenants: string[] = [];
  for (const { resource_uri: uri } of adminGrantsOf(me)) {
    const [, name, resource] = /^\/organisation\/[^/]+\/project\/([^/*]+)\/resource(\/[^*]+)$/.exec(uri) ?? [];
    if (name === project) tenants.push(resource!);
    else if (!resource && !/^\/organisation\/[^/]+\/(permission|role)(\/|$)/.test(uri)) return [];
  }
  return [...new Set(tenants)].filter((uri) => !tenants.some((other) => other !== uri && isWithin(uri, other)));
}

/** isInReach says whether a resource or scope is within the tenants of a caller, if it has any. */
export const isInReach = (tenants: string[], uri?: string | null) =>
  tenants.length === 0 || tenants.some((tenant) => isWithin(uri ?? '/', tenant));

/** startOf returns where a list about a scope, or about all resources, starts for a caller. */
export const startOf = (tenants: string[], scope?: string | null) =>
  isInReach(tenants, scope) ? (scope ?? '/') : tenants[0]!;

/** scopedList lists the roles or groups whose scope is on or below a resource. */
export function scopedList<T extends Scoped>(api: Api, kind: ScopedKind, values: Values): ReadPage<T> {
  return listOf<T>(api, `/access-service/v1/scoped-${kind}`, kind, values);
}

/** unlessDenied makes a list empty for a caller who may not read it. */
export const unlessDenied =
  <T>(read: ReadPage<T>): ReadPage<T> =>
  (cursor, signal) =>
    read(cursor, signal).catch((problem) => noneIf(problem instanceof Problem && problem.status === 403, problem));

/** noneIf turns an expected error into an empty page. */
function noneIf(isExpected: boolean, problem: unknown) {
  if (!isExpected) throw problem;
  return { items: [], next: '' };
}

/** The most bytes that a full name can have, and so more than a scope has characters. */
const longestName = 256;

/** scopesAbove returns the scopes whose roles and groups can be used on a resource. No scope has a wildcard. */
export function scopesAbove(uri: string): string[] {
  const scopes: string[] = [];
  const [before, ...segments] = uri.split('/');
  for (const segment of before === '' ? segments : []) {
    const scope = `${scopes.at(-1) ?? ''}/${segment}`;
    if (/^\.{0,2}$|\*/.test(segment) || scope.length > longestName) break;
    scopes.push(scope);
  }
  return scopes;
}
