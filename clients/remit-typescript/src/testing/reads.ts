// How the fake evaluates checks and lists.
import { invalid } from '../errors.js';
import type { Link } from '../links.js';
import { closedAbove, counts, covers, segments, valid } from '../resource.js';
import type { StopFields } from '../stops.js';
import type { SubjectFields } from '../subject.js';
import { quote } from '../text.js';
import { checkValues, type Values } from './conditions.js';
import { linksFor, withLinked } from './links.js';
import { checkCount, checkGroup, checkLength, checkNotJoined, checkText, isGroup } from './names.js';
import { everyoneName, type Granted, type Project, reach } from './project.js';
import { affects, placeOf, type Term, termsOf } from './rules.js';
import { blocking } from './stops.js';

const maxRemaining = 100;

/** The subject of a request, and the resources to which its plain parents apply. */
export interface About extends SubjectFields {
  resource_uri?: string;
  resource_uris?: string[];
}

/** One thing that a check needs: the permission or one that it requires, for the principal or for its actor. */
interface Factor {
  term: Term;
  granted: string[];
  stopped: string[];
}

/** What a principal and its actor share. Without values, all conditions are met. */
interface Context {
  links: Link[];
  values?: Values;
  user?: string | undefined;
}

/** Whether all factors hold on a resource, or on all that a pattern matches but for closed and stopped resources. */
function holds(p: Project, factors: readonly Factor[], uri: string): boolean {
  return factors.every(({ term, granted, stopped }) => {
    const at = placeOf(term, uri);
    if (at === undefined || stopped.some((stop) => covers(stop, at))) return false;
    return granted.some((pattern) => counts(pattern, at, p.closed));
  });
}

/** The patterns on which all factors hold, on a resource and below it. */
function heldWithin(p: Project, factors: readonly Factor[], uri: string): string[] {
  let all = [uri];
  for (const { term, granted } of factors) {
    const patterns = granted.filter((one) => affects(one, term)).flatMap((one) => meet(one, term.on ?? '/'));
    all = [...new Set(all.flatMap((a) => patterns.flatMap((b) => meet(a, b))))];
  }
  return all.filter((pattern) => holds(p, factors, pattern));
}

/** Decides on which resources a subject has a permission. */
export function decider(p: Project, subject: About, permission: string): (resource: string) => boolean {
  checkLength('permission', permission);
  const factors = factorsOfRequest(p, subject, permission);
  return (resource) => holds(p, factors, valid(resource, 'resource'));
}

/** Where a subject has a permission, on a resource and below it. */
export function list(p: Project, subject: About, permission: string, below: string) {
  const factors = factorsOfRequest(p, subject, permission);
  checkNotJoined(
    subject.groups ?? [],
    (group) => p.groups.has(group) || [...p.grants.values()].some((g) => g.principal === group),
  );
  const root = valid(below || '/', 'resource');
  p.requirePermission(permission);
  const all = heldWithin(p, factors, root);

  // No entry starts with a stopped resource, so a client can treat it like a closed one.
  const stopped = factors.flatMap((factor) => factor.stopped.filter((uri) => affects(uri, factor.term)));
  const excluded = new Set([...p.closed, ...stopped]);
  const resources = all.filter((uri) => !all.some((other) => other !== uri && counts(other, uri, excluded)));
  // A closed resource matters if a pattern reaches it, and would count there if it were open.
  const isLeftOut = (uri: string, pattern: string) =>
    meet(pattern, uri).length > 0 && !covers(uri, pattern) && covers(closedAbove(uri, excluded)[1] ?? '/', pattern);
  const closed = [...excluded].filter((uri) => resources.some((pattern) => isLeftOut(uri, pattern)));
  return { resource_uris: resources.toSorted(), closed_resources: closed.toSorted() };
}

/** Where a stopped principal still has access, among the resources that are linked into the stopped one. */
export function remainingAccess(p: Project, { principal_id = everyoneName, resource_uri }: StopFields): object {
  const uri = valid(resource_uri, 'resource');
  const stops = [...p.resourceStops.values()].filter((s) => s.resource === uri && s.principal === principal_id);
  const stopped = [...p.permissions].filter((name) => stops.some((s) => [name, ''].includes(s.permission))).toSorted();
  const links = [...p.links.values()];
  // For a stop of everyone, any grant counts, and requirements do not: a member can meet those that its group does not.
  const isOfEveryone = principal_id === everyoneName;
  const principals = isOfEveryone ? [...new Set([...p.grants.values()].map((g) => g.principal))] : [principal_id];
  const needs = stopped.map((name) => ({
    name,
    ways: principals.map((who) => factorsOf(p, who, [], name, { links }).slice(0, isOfEveryone ? 1 : undefined)),
  }));
  const remaining = linkedInto(links, uri)
    .map((child) => ({
      resource_uri: child,
      permissions: needs
        .filter(({ ways }) => ways.some((way) => heldWithin(p, way, child).length > 0))
        .map(({ name }) => name),
    }))
    .filter(({ permissions }) => permissions.length > 0);
  return { remaining: remaining.slice(0, maxRemaining), more_remaining: remaining.length > maxRemaining };
}

/** The resources outside of one that are linked to something in it, directly or not, the nearest first. */
function linkedInto(links: readonly Link[], uri: string): string[] {
  const childrenOf = (above: string) =>
    links
      .filter((link) => covers(above, link.parent) && !covers(uri, link.resource))
      .map((link) => `${link.parent}\0${link.resource}`)
      .toSorted()
      .map((key) => key.slice(key.indexOf('\0') + 1));
  return [...reach(childrenOf(uri), childrenOf)];
}

/** The pattern of what both cover, if there is any. */
function meet(a: string, b: string): [string] | [] {
  const [first, second] = [segments(a), segments(b)];
  const [longer, shorter] = first.length > second.length ? [first, second] : [second, first];
  const met = longer.map((one, i) => (one === '*' ? (shorter[i] ?? one) : one));
  const pattern = `/${met.join('/')}`;
  return covers(a, pattern) && covers(b, pattern) ? [pattern] : [];
}

function factorsOfRequest(p: Project, subject: About, permission: string): Factor[] {
  const { acting, groups = [], parents = [], resource_uri, resource_uris = [] } = subject;
  const { principal_id = '', everyone } = acting ?? subject;
  const values = new Map(Object.entries(subject.values ?? {}));
  if (acting?.actor_id === '') throw invalid('ACTOR_NOT_NAMED', 'an actor is required, such as agent:invoices');
  const links = linksFor(p, parents, resource_uri === undefined ? resource_uris : [resource_uri]);
  if (!everyone) checkText('principal', principal_id);
  if (acting) checkActor(acting.actor_id);
  checkValues(values);
  checkCount('INCOMPLETE_REQUEST', 'groups', groups.length, 1000);
  for (const group of groups) checkGroup(group);

  const context = { links, values, user: everyone ? undefined : principal_id };
  const own = factorsOf(p, everyone ? everyoneName : principal_id, groups, permission, context);
  return acting ? [...own, ...factorsOf(p, acting.actor_id, [], permission, context)] : own;
}

function factorsOf(
  p: Project,
  principal: string,
  groups: readonly string[],
  wanted: string,
  context: Context,
): Factor[] {
  return termsOf(p, wanted).map((term, i) => {
    const holders = p.withGroups([principal, ...groups]);
    // For a group, grants to everyone count only towards requirements.
    if (i > 0 || !isGroup(principal)) holders.add(everyoneName);
    const patterns = [...p.grants.values()]
      .filter((g) => holders.has(g.principal) && gives(p, g, term.permission, context))
      .map((g) => g.pattern);
    const stopped = blocking(p, principal, term.permission);
    const unblocked = context.links.filter((link) => !stopped.some((stop) => covers(stop, link.parent)));
    return { term, stopped, granted: p.stopped.has(principal) ? [] : withLinked(p, patterns, unblocked) };
  });
}

function checkActor(actor: string): void {
  checkText('principal', actor);
  if (isGroup(actor)) throw invalid('GROUP_NOT_ACTING', `group ${quote(actor)} cannot be an actor`, { group: actor });
}

function gives(p: Project, { kind, name }: Granted, permission: string, { values, user }: Context): boolean {
  if (kind === 'permission') return name === permission;
  return p.permissionsOf([name], values, user).includes(permission);
}
