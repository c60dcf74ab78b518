// The fake's links and display names.
import type { ChangeFields } from '../changes.js';
import { invalid, RemitError } from '../errors.js';
import type { Link, LinkFields } from '../links.js';
import { counts, covers, valid } from '../resource.js';
import { quote } from '../text.js';
import { checkText, isGroup, isKey } from './names.js';
import { type Project, reach } from './project.js';

const maxParents = 1000;
const maxDisplayNameBytes = 4096;

const linkKey = (link: Link): string => JSON.stringify([link.resource, link.parent]);
const touches = (link: Link, uri: string): boolean => covers(uri, link.resource) || covers(uri, link.parent);

function parseLink(resource: string, parent: string): Link {
  if (parent === '')
    throw invalid('INVALID_LINK', `the link from ${quote(resource)} has no parent: specify one`, { resource });
  const link = { resource: valid(resource, 'resource'), parent: valid(parent, 'resource') };
  if (link.resource !== '/' && link.parent !== '/') return link;
  const message = `invalid link from ${quote(resource)} to ${quote(parent)}: specify two resources below '/'`;
  throw invalid('INVALID_LINK', message, link);
}

function parentsOf(p: Project, isChild: (resource: string) => boolean): string[] {
  return [...p.links.values()].filter((link) => isChild(link.resource)).map((link) => link.parent);
}

export function addLink(p: Project, fields: NonNullable<ChangeFields['link_resource']>): void {
  const link = parseLink(fields.resource_uri, fields.parent_uri);
  const { resource, parent } = link;
  const previous = fields.previous_parent_uri;
  if (previous !== undefined && !removeLink(p, resource, previous)) {
    const message = `${quote(resource)} is not linked to ${quote(previous)}: look up its current parents`;
    throw new RemitError('FAILED_PRECONDITION', 'LINK_NOT_FOUND', message, { resource, parent: previous });
  }
  p.links.set(linkKey(link), link);
  if (parentsOf(p, (child) => child === resource).length > maxParents) {
    const message = `${quote(resource)} has reached the limit of ${maxParents} parents: unlink one`;
    throw new RemitError('RESOURCE_EXHAUSTED', 'LIMIT_REACHED', message, { resource, limit: String(maxParents) });
  }
  // Closed resources count, because they can be reopened.
  const ancestors = reach([parent], (uri) => parentsOf(p, (child) => covers(child, uri)));
  if ([...ancestors].some((uri) => covers(resource, uri))) {
    const message = `linking ${quote(resource)} to ${quote(parent)} would create an inheritance cycle: choose another parent`;
    throw new RemitError('FAILED_PRECONDITION', 'LINK_CYCLE', message, { resource, parent });
  }
}

/** Returns whether the link existed. */
export function removeLink(p: Project, resource: string, parent: string): boolean {
  return p.links.delete(linkKey(parseLink(resource, parent)));
}

export function removeLinksWithin(p: Project, uri: string): void {
  for (const [key, link] of p.links) if (touches(link, uri)) p.links.delete(key);
}

export function requireNoLinks(p: Project, uri: string): void {
  if (![...p.links.values()].some((link) => touches(link, uri))) return;
  const message = `cannot move by path, because there are links on or below ${quote(uri)}: unlink them first`;
  throw new RemitError('FAILED_PRECONDITION', 'RESOURCE_LINKED', message, { resource: uri });
}

/** Shortens a display name without splitting a combining sequence, unless that is implausibly long. */
function truncate(name: string): string {
  const encoder = new TextEncoder();
  const { read } = encoder.encodeInto(name, new Uint8Array(maxDisplayNameBytes));
  if (read === name.length) return name;
  const continues = /^(?:\p{M}|\p{Emoji_Modifier}|\u200d|[\u{e0020}-\u{e007f}]|\p{Surrogate})/u;
  for (let end = read; encoder.encode(name.slice(end, read)).length < 64; end--) {
    if (name[end - 1] !== '\u200d' && !continues.test(name.slice(end))) return name.slice(0, end);
  }
  return name.slice(0, read);
}

/** Returns what a node stores of a display name. */
function clean(name: string): string {
  const spaced = name.replace(/\r\n|[\t-\r\x85\u2028\u2029]/g, ' ');
  const cleaned = truncate(spaced.replace(/[\p{Cc}\u202a-\u202e\u2066-\u206f\ufeff\ufff0-\ufffb]/gu, ''));
  return cleaned === name || /[^ ]/.test(cleaned) ? cleaned : '';
}

export function setDisplayName(p: Project, resource: string, given: string): void {
  const name = clean(given);
  if (name === '') {
    p.displayNames.delete(valid(resource, 'resource'));
  } else {
    p.displayNames.set(valid(resource, 'resource'), name);
  }
}

export function setPrincipalName(p: Project, principal: string, given: string): void {
  checkText('principal', principal);
  if (isGroup(principal) || isKey(principal)) {
    const message = `${quote(principal)} is a group or a key, which cannot have a display name`;
    throw invalid('INVALID_NAME', message, { principal });
  }
  const name = clean(given);
  if (name === '') p.principalNames.delete(principal);
  else p.principalNames.set(principal, name);
}

export function describePrincipals(p: Project, principals: readonly string[]): object[] {
  return principals.flatMap((principal_id) => {
    checkText('principal', principal_id);
    const display_name = p.principalNames.get(principal_id);
    return display_name === undefined ? [] : [{ principal_id, display_name }];
  });
}

/** Removes the display names on and below a resource, and returns them. */
export function takeDisplayNames(p: Project, uri: string): [string, string][] {
  const taken = [...p.displayNames].filter(([named]) => covers(uri, named));
  for (const [named] of taken) p.displayNames.delete(named);
  return taken;
}

/** The stored links, and those of a request about some resources. */
export function linksFor(p: Project, parents: readonly LinkFields[], resources: readonly string[]): Link[] {
  const requested = parents.flatMap(({ resource_uri, parent_uri: parent }) => {
    const children = resource_uri ? [resource_uri] : resources;
    if (children.length > 0) return children.map((child) => parseLink(child, parent));
    throw invalid('INVALID_LINK', `the link to ${quote(parent)} has no resource: specify one`, { parent });
  });
  return [...p.links.values(), ...requested];
}

/** Adds the resources that inherit from some patterns, as if they had the grant themselves. */
export function withLinked(p: Project, patterns: readonly string[], links: readonly Link[]): string[] {
  const open = links.filter((link) => !p.closed.has(link.resource));
  const children = (pattern: string) =>
    open.filter((link) => counts(pattern, link.parent, p.closed)).map((link) => link.resource);
  return [...reach(patterns, children)];
}

export function describe(p: Project, resource: string): object {
  const uri = valid(resource, 'resource');
  const parent_uris = parentsOf(p, (child) => child === uri).toSorted();
  return { resource_uri: uri, display_name: p.displayNames.get(uri) ?? '', parent_uris, closed: p.closed.has(uri) };
}

export function linksTo(p: Project, parent: string): LinkFields[] {
  const parent_uri = valid(parent, 'resource');
  const children = [...p.links.values()].filter((link) => link.parent === parent_uri).map((link) => link.resource);
  return children.toSorted().map((resource_uri) => ({ resource_uri, parent_uri }));
}
