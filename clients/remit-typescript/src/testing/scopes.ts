// The fake's rules for scoped roles and groups.
import { invalid, RemitError } from '../errors.js';
import { covers, problemOf, valid } from '../resource.js';
import { invalidScope, scopedName } from '../scopes.js';
import { quote } from '../text.js';
import { isGroup } from './names.js';
import type { Granted, Project } from './project.js';

/** Returns the local name and the scope, which is empty unless the name has the form of a scoped one. */
function split(fullName: string): [name: string, scope: string] {
  const [, name, scope] = /^([^/]+)@(\/.*[^/])$/s.exec(fullName) ?? [];
  return name && scope && !problemOf(scope, 'resource') ? [name, scope] : [fullName, ''];
}

export const scopeOf = (p: Project, name: string): string => (p.usesScopes ? split(name)[1] : '');

/** Sorts /ws/1/a before /ws/1-b, as a node does. */
function sortKey(fullName: string): string {
  const [name, scope] = split(fullName);
  return `${scope.replaceAll('/', '\x01')}\0${name}`;
}

/** Returns the names whose scope is on or below a resource, sorted by scope and name. */
export function scopedIn(p: Project, names: Iterable<string>, uri: string): string[] {
  const found = [...names].filter((name) => scopeOf(p, name) && covers(uri, scopeOf(p, name)));
  return found.toSorted((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1));
}

/** Fails if a role or group is used outside its scope: on a pattern, or in another scope. */
export function requireWithin(p: Project, name: string, where: string): void {
  const scope = scopeOf(p, name);
  if (!scope || covers(scope, where)) return;
  const message = `${quote(name)} can be used only on or below its scope ${quote(scope)}`;
  throw invalid('OUTSIDE_SCOPE', message, { name, scope });
}

export function requireGrantInScope(p: Project, { principal, pattern, kind, name }: Granted): void {
  if (isGroup(principal)) requireWithin(p, principal, pattern);
  if (kind === 'role') requireWithin(p, name, pattern);
}

/** Rejects a name that only resembles a scoped one, which would be usable in all tenants. */
export function checkScopedName(p: Project, fullName: string): void {
  const [name, scope] = split(fullName);
  if (!p.usesScopes || (name !== 'group:' && (scope || !fullName.includes('@/')))) return;
  const message = `invalid scoped name ${quote(fullName)}: expected a name such as reviewer@/ws/1 or group:eng@/ws/1`;
  throw invalid('INVALID_NAME', message, { name: fullName });
}

export function scopeBelowRoot(scope: string): string {
  const uri = valid(scope, 'resource');
  if (uri === '/') throw invalidScope(scope);
  return uri;
}

/** Turns scopes on, and returns the request with the full name of the role or group to create. */
export function optIn<T extends { name: string; scope: string }>(p: Project, fields: T): T {
  const name = scopedName(fields.name, scopeBelowRoot(fields.scope || '/'));
  const taken = p.usesScopes ? undefined : ambiguousName(p);
  if (taken !== undefined) {
    const message = `cannot start to use scopes, because the unscoped ${quote(taken)} has the form of a scoped name`;
    throw new RemitError('FAILED_PRECONDITION', 'SCOPED_NAME_IN_USE', message, { name: taken });
  }
  p.usesScopes = true;
  return { ...fields, name };
}

/** Returns a name whose meaning would change if scopes were turned on. */
function ambiguousName(p: Project): string | undefined {
  return (
    [...p.roles.keys(), ...p.groups.keys()].find((name) => split(name)[1]) ??
    [...p.grants.values()].find((g) => isGroup(g.principal) && !covers(split(g.principal)[1] || '/', g.pattern))
      ?.principal
  );
}

/** Deletes the roles and groups whose scope is on or below a resource. Only they can contain each other. */
export function deleteScoped(p: Project, uri: string): void {
  for (const name of scopedIn(p, p.roles.keys(), uri)) p.roles.delete(name);
  for (const name of scopedIn(p, p.groups.keys(), uri)) p.groups.delete(name);
  for (const [key, { group }] of p.memberships) if (!p.groups.has(group)) p.memberships.delete(key);
}

export function listRoles(p: Project, scope: string): object[] {
  return scopedIn(p, p.roles.keys(), valid(scope, 'resource')).map((name) => {
    const { description, permissions, includes } = p.role(name);
    return {
      name,
      scope: scopeOf(p, name),
      description,
      permissions: [...new Set(permissions)].toSorted().map((permission) => ({ name: permission })),
      included_roles: { roles: includes.toSorted(), permissions: [] },
    };
  });
}

export function listGroups(p: Project, scope: string): object[] {
  const names = scopedIn(p, p.groups.keys(), valid(scope, 'resource'));
  return names.map((name) => ({ name, scope: scopeOf(p, name), description: p.groups.get(name) }));
}
