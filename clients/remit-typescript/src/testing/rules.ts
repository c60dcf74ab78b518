// The fake's requirements and reserved permissions.
import { invalid, RemitError } from '../errors.js';
import type { Requirement, RulesFields } from '../requirements.js';
import { covers, segments, valid } from '../resource.js';
import { quote } from '../text.js';
import type { Project } from './project.js';
import { scopeOf } from './scopes.js';
import { unsupported } from './unsupported.js';

const maxRequirements = 16;

/** A permission that a check needs, and the pattern of the path on which it needs it, if that is another one. */
export interface Term extends Requirement {
  /** The pattern is longer than that of the term that requires it. */
  never: boolean;
}

const isSame = (a: Requirement, b: Requirement): boolean => a.permission === b.permission && a.on === b.on;

/** Where a term is checked for a resource or pattern, if any path matches. */
export function placeOf({ on, never }: Term, uri: string): string | undefined {
  if (on === undefined) return uri;
  return never || !covers(on, uri) ? undefined : `/${segments(uri).slice(0, segments(on).length).join('/')}`;
}

/** Whether a grant or a stop on a pattern can be on or above the path on which a term is checked. */
export function affects(pattern: string, { on }: Term): boolean {
  return on === undefined || segments(pattern).length <= segments(on).length;
}

/** Returns a permission, and then all that it requires. It fails if those are too many, or include the permission. */
export function termsOf(p: Project, permission: string): Term[] {
  const terms: Term[] = [{ permission, never: false }];
  for (const outer of terms) {
    for (const required of p.requirements.get(outer.permission) ?? []) {
      const on = required.on ?? outer.on;
      const term = { permission: required.permission, on, never: outer.never || !affects(on ?? '/', outer) };
      if (term.permission === permission) {
        const message = `permission ${quote(permission)} would require itself: remove one of the requirements in the cycle`;
        throw new RemitError('FAILED_PRECONDITION', 'REQUIREMENT_CYCLE', message, { permission_name: permission });
      }
      if (terms.some((other) => isSame(other, term) && other.never === term.never)) continue;
      checkCount(permission, terms.length);
      terms.push(term);
    }
  }
  return terms;
}

/** Returns the names of required permissions, unless one is the text of conditions or alternatives. */
export function plainNames(all: readonly Requirement[]): string[] {
  const names = all.map(({ permission }) => permission);
  if (names.some((name) => /[(=<>≤≥≠]|\S\s+\S+\s+\S/.test(name)))
    throw unsupported('requirements with conditions or alternatives');
  return names;
}

export function updateRules(p: Project, fields: RulesFields): void {
  const { permission: name, add_requirements, remove_requirements, reserved } = fields;
  if (name === '') throw invalid('INCOMPLETE_REQUEST', 'permission is required, such as document.read');
  plainNames([...add_requirements, ...remove_requirements]);
  for (const { permission } of [fields, ...add_requirements, ...remove_requirements]) p.requirePermission(permission);
  checkCount(name, add_requirements.length);
  const removed = remove_requirements.map(parse);
  const kept = (p.requirements.get(name) ?? []).filter((one) => !removed.some((other) => isSame(one, other)));
  p.requirements.set(name, [...kept, ...add_requirements.map(parse)]);
  for (const permission of [name, ...p.requirements.keys()]) termsOf(p, permission);
  if (reserved === false) p.reserved.delete(name);
  if (!reserved) return;
  for (const [role, { permissions }] of p.roles) {
    if (!scopeOf(p, role) || !permissions.includes(name)) continue;
    const message = `cannot reserve ${quote(name)}, because the scoped role ${quote(role)} lists it: remove it there first`;
    throw new RemitError('FAILED_PRECONDITION', 'RESERVED_PERMISSION', message, { permission_name: name });
  }
  p.reserved.add(name);
}

export function requireUnreserved(p: Project, role: string, permissions: readonly string[]): void {
  const reserved = permissions.find((permission) => p.reserved.has(permission));
  if (reserved === undefined || !scopeOf(p, role)) return;
  const message = `the scoped role ${quote(role)} cannot list the reserved permission ${quote(reserved)}: remove it`;
  throw new RemitError('FAILED_PRECONDITION', 'RESERVED_PERMISSION', message, { permission_name: reserved });
}

function parse({ permission, on }: Requirement): Requirement {
  return { permission, on: on ? valid(on, 'pattern') : undefined };
}

function checkCount(permission: string, count: number): void {
  if (count <= maxRequirements) return;
  const message = `permission ${quote(permission)} would have more than ${maxRequirements} requirements: remove some`;
  throw new RemitError('RESOURCE_EXHAUSTED', 'LIMIT_REACHED', message, { permission_name: permission });
}
