// Parents in requests, and what remit stores about a resource besides its grants.
import { type Answer, field, isBoolean, isObject, isObjects, isString, isStrings, optional, timeOf } from './answer.js';
import { invalid } from './errors.js';
import { quote } from './text.js';

/** Makes a resource, and everything below it, also inherit from a parent. */
export interface Link {
  resource: string;
  parent: string;
}

/**
 * Restricts what a stored link passes on. The limits are part of a link's identity, so two resources can have several
 * links. For no limit, omit the field: `undefined`, `null` and an empty name fail with `INVALID_LINK`.
 */
export interface LinkLimits {
  /** The link works only for principals who have this permission, the pass, on its resource, by path. */
  holdersOf?: string;
  /** The link passes on only the unconditional permissions of this role. */
  upTo?: string;
}

/** A link in a result. If it has limits or expires, a check rejects it as a parent. */
export interface StoredLink extends Link, LinkLimits {
  until?: Date;
}

/** A link to store. A resource can have 1,000 parents, and links cannot form a cycle. */
export interface NewLink extends Link, LinkLimits {
  /**
   * For an atomic move, the parent to unlink. If it is not a parent, the write fails with `LINK_NOT_FOUND`. Neither link
   * can have limits or expire.
   */
  previousParent?: string | undefined;
  /** The expiry time. If the link already exists, the later one wins. */
  until?: Date | undefined;
  /** The link to replace atomically, for a move or a change of limits. Its expiry stays, unless `until` is set. */
  previous?: PreviousLink | undefined;
}

/** Identifies one of a resource's links by its parent and exact limits. */
export interface PreviousLink extends LinkLimits {
  parent: string;
}

/** Identifies the link to remove by its exact limits. A `StoredLink` fits. */
export interface LinkDeletion extends Link, LinkLimits {
  /** Schedules the removal. It never extends the link's expiry. */
  at?: Date | undefined;
}

/**
 * Parents of the resource that is checked, and links for further hops. A null parent, or a link with a null end, is
 * missing, as a NULL column is in a list filter.
 */
export type Parents = readonly (string | null | { resource: string | null; parent: string | null })[];

/** A resource as `Remit.describeResources` returns it. */
export interface ResourceDescription {
  resource: string;
  displayName: string;
  /** The parents to which it has a permanent link without limits, sorted. */
  parents: string[];
  /** If it is closed, its links have no effect. */
  closed: boolean;
  /** Its links that have limits or expire, sorted by parent. Omitted if it has none. */
  limitedLinks?: StoredLink[];
}

export interface LinkFields {
  resource_uri?: string;
  parent_uri: string;
}

/** Returns the request field, unless it is empty, so that equal checks have the same cache key. */
export function parentsField(...lists: (Parents | undefined)[]): { parents?: LinkFields[] } {
  const parents: LinkFields[] = [];
  // This runs for every row of a page, and flatMap takes ten times as long as a loop.
  for (const list of lists) {
    if (list === undefined || list === null) continue;
    const links: unknown[] = Array.isArray(list) ? list : [list];
    links.forEach((link) => {
      if (!isMissing(link)) parents.push(linkFields(link));
    });
  }
  return parents.length > 0 ? { parents } : {};
}

// Undefined stays an error, because it is more likely a misspelt field than an empty column.
function isMissing(link: unknown): boolean {
  return link === null || (isObject(link) && (link.resource === null || link.parent === null));
}

function linkFields(link: unknown): LinkFields {
  if (isString(link)) return { parent_uri: link };
  if (isObject(link) && isLimited(link)) {
    throw invalid('INVALID_LINK', `invalid parent ${quote(link)}: only a stored link can have limits or expire`);
  }
  // A node would apply a link without a resource to every resource of the request.
  if (isObject(link) && isString(link.resource) && link.resource !== '' && isString(link.parent)) {
    return { resource_uri: link.resource, parent_uri: link.parent };
  }
  throw invalid(
    'INVALID_LINK',
    `invalid parent ${quote(link)}: expected a path, or { resource, parent } with two paths`,
  );
}

function isLimited(link: Answer): boolean {
  return 'holdersOf' in link || 'upTo' in link || 'holders_of' in link || 'up_to' in link || link.until !== undefined;
}

export function parseLink(record: Answer): StoredLink {
  const holdersOf = optional(record, 'holders_of', isString);
  const upTo = optional(record, 'up_to', isString);
  const until = timeOf(record, 'until');
  return {
    resource: field(record, 'resource_uri', isString),
    parent: field(record, 'parent_uri', isString),
    ...(holdersOf !== undefined && { holdersOf }),
    ...(upTo !== undefined && { upTo }),
    ...(until !== undefined && { until }),
  };
}

export function parseLinks(record: Answer, name = 'links'): StoredLink[] {
  return (optional(record, name, isObjects) ?? []).map(parseLink);
}

/** Merges the plain and limited links of all pages of a list. */
export function sortedLinks(pages: readonly Answer[]): StoredLink[] {
  const links = pages.flatMap((page) => [
    ...field(page, 'links', isObjects).map(parseLink),
    ...parseLinks(page, 'limited_links'),
  ]);
  return links.toSorted(compareLinks);
}

function compareLinks(a: StoredLink, b: StoredLink): number {
  for (const key of ['resource', 'parent', 'holdersOf', 'upTo'] as const) {
    const [left = '', right = ''] = [a[key], b[key]];
    if (left !== right) return left < right ? -1 : 1;
  }
  return 0;
}

export function descriptionOf(record: Answer): ResourceDescription {
  const limitedLinks = parseLinks(record, 'limited_links');
  return {
    resource: field(record, 'resource_uri', isString),
    displayName: field(record, 'display_name', isString),
    parents: field(record, 'parent_uris', isStrings),
    closed: field(record, 'closed', isBoolean),
    ...(limitedLinks.length > 0 && { limitedLinks }),
  };
}
