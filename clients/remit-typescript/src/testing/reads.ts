// How the double answers questions.
import { invalid } from '../errors.js';
import { closedAbove, counts, covers, segments, valid } from '../resource.js';
import type { SubjectFields } from '../subject.js';
import { quote } from '../text.js';
import { checkValues, type Values } from './conditions.js';
import { linksFor, withLinked } from './links.js';
import { checkCount, checkGroup, checkLength, checkNotJoined, checkText, isGroup } from './names.js';
import { everyoneName, type Granted, type Project } from './project.js';

/** The subject of a request, and the resources to which its plain parents apply. */
export interface About extends SubjectFields {
  resource_uri?: string;
  resource_uris?: string[];
}

/** Decides on which resources a subject has a permission. */
export function decider(p: Project, subject: About, permission: string): (resource: string) => boolean {
  checkLength('permission', permission);
  const held = heldByEach(p, subject, permission);
  return (resource) => {
    const uri = valid(resource, 'resource');
    return held.every((patterns) => patterns.some((pattern) => counts(pattern, uri, p.closed)));
  };
}

/** Where a subject has a permission, on a resource and below it. */
export function list(p: Project, subject: About, permission: string, below: string) {
  const [own, acting] = heldByEach(p, subject, permission);
  checkNotJoined(
    subject.groups ?? [],
    (group) => p.groups.has(group) || [...p.grants.values()].some((g) => g.principal === group),
  );
  const top = valid(below || '/', 'resource');
  p.requirePermission(permission);

  // Where two patterns meet in a closed resource, the list would say more than one of them gives there.
  const narrow = (pattern: string, other: string) =>
    meet(pattern, other).filter((met) => counts(pattern, met, p.closed));
  let all = own.flatMap((pattern) => narrow(pattern, top));
  if (acting) all = all.flatMap((a) => acting.flatMap((b) => narrow(a, b).filter((met) => counts(b, met, p.closed))));

  const resources = [...new Set(all)].filter(
    (uri) => !all.some((other) => other !== uri && counts(other, uri, p.closed)),
  );
  // A closed resource matters if a pattern reaches it, and would count there if it were open.
  const isLeftOut = (uri: string, pattern: string) =>
    meet(pattern, uri).length > 0 && !covers(uri, pattern) && covers(closedAbove(uri, p.closed)[1] ?? '/', pattern);
  const closed = [...p.closed].filter((uri) => resources.some((pattern) => isLeftOut(uri, pattern)));
  return { resource_uris: resources.toSorted(), closed_resources: closed.toSorted() };
}

/** The pattern of what both cover, if there is any. */
function meet(a: string, b: string): [string] | [] {
  const [first, second] = [segments(a), segments(b)];
  const [longer, shorter] = first.length > second.length ? [first, second] : [second, first];
  const met = longer.map((one, i) => (one === '*' ? (shorter[i] ?? one) : one));
  const pattern = `/${met.join('/')}`;
  return covers(a, pattern) && covers(b, pattern) ? [pattern] : [];
}

/** The patterns on which the principal has the permission, and those of who acts for it. */
function heldByEach(p: Project, subject: About, permission: string): [string[]] | [string[], string[]] {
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

  const patternsOf = (principal: string, more: readonly string[]) => {
    if (p.stopped.has(principal)) return [];
    const holders = p.withGroups([principal, ...more]);
    if (!isGroup(principal)) holders.add(everyoneName);
    const granted = [...p.grants.values()]
      .filter((g) => holders.has(g.principal) && gives(p, g, permission, values, everyone ? undefined : principal_id))
      .map((g) => g.pattern);
    return withLinked(p, granted, links);
  };
  const own = patternsOf(everyone ? everyoneName : principal_id, groups);
  return acting ? [own, patternsOf(acting.actor_id, [])] : [own];
}

function checkActor(actor: string): void {
  checkText('principal', actor);
  if (isGroup(actor)) throw invalid('GROUP_NOT_ACTING', `group ${quote(actor)} cannot be an actor`, { group: actor });
}

function gives(p: Project, { kind, name }: Granted, permission: string, values: Values, user?: string): boolean {
  if (kind === 'permission') return name === permission;
  return p.permissionsOf([name], values, user).includes(permission);
}
