// Links as data: their identity, their limits, and the changes that store them.
import type { HistoryRecord, ResourceDescription, ResourceLink } from './messages';
import { fullTime, inText } from './words';

/** hasLimits says whether a link has a pass or a role. An empty one counts, so that the node gets to reject it. */
export const hasLimits = (link: ResourceLink) => link.holders_of != null || link.up_to != null;

/** isPlain says whether a link is permanent and has no limits. The API keeps all others apart. */
const isPlain = (link: ResourceLink) => !hasLimits(link) && !link.until;

/** identityOf returns the fields that name a link in a request. The expiry is not among them. */
const identityOf = (link: ResourceLink) => ({
  resource_uri: link.resource_uri,
  parent_uri: link.parent_uri,
  holders_of: link.holders_of ?? undefined,
  up_to: link.up_to ?? undefined,
});

export const linkKey = (link: ResourceLink) => JSON.stringify(identityOf(link));

export const isSameLink = (a: ResourceLink, b: ResourceLink) => linkKey(a) === linkKey(b);

/** inOrder puts the links between the same two resources next to each other, and otherwise keeps their order. */
export function inOrder(links: ResourceLink[]): ResourceLink[] {
  const endsOf = (link: ResourceLink) => `${link.resource_uri}\n${link.parent_uri}`;
  return links.toSorted((a, b) => Number(endsOf(a) > endsOf(b)) - Number(endsOf(a) < endsOf(b)));
}

/** parentLinksOf returns all links of a resource to its parents, with or without limits. */
export const parentLinksOf = ({ resource_uri, parent_uris, limited_links = [] }: ResourceDescription) =>
  inOrder([...parent_uris.map((parent_uri) => ({ resource_uri, parent_uri })), ...limited_links]);

/** linkIn returns the link in a record of the history. */
export const linkIn = (child: string, record: HistoryRecord | null): ResourceLink => ({
  resource_uri: child,
  parent_uri: record?.parent_uri ?? '',
  holders_of: record?.holders_of?.name,
  up_to: record?.up_to?.name,
  until: record?.until,
});

/** limitsText words the limits and the expiry of a link without markup, to follow its ends. It is empty for a plain link. */
export function limitsText({ holders_of: pass, up_to: role, until }: ResourceLink): string {
  const parts = [
    pass != null && `for holders of ${inText(pass)}`,
    role != null && `up to ${inText(role)}`,
    until && `until ${fullTime(until)}`,
  ].filter(Boolean);
  return parts.length > 0 ? ` (${parts.join(', ')})` : '';
}

/** expiryOf returns an expiry as a number, by which none is the latest. */
export const expiryOf = ({ until }: Pick<ResourceLink, 'until'>) =>
  until ? Date.parse(until) : Number.MAX_SAFE_INTEGER;

/**
 * changesToPut returns the transaction that stores a link, in place of a previous one if there is any. Plain links use
 * the call that works at every feature level, unless another of the child's existing links would make it fail.
 */
export function changesToPut(
  link: ResourceLink,
  previous: ResourceLink | undefined,
  existing: ResourceLink[],
): object[] {
  const identity = identityOf(link);
  const until = link.until || undefined;
  const put = { put_link: identity, until };
  const toParent = existing.filter((one) => one.parent_uri === link.parent_uri);
  if (!previous) return [[link, ...toParent].every(isPlain) ? { link_resource: identity } : put];

  if (isSameLink(link, previous)) {
    // In a put, the later expiry wins.
    if (expiryOf(link) < expiryOf(previous)) return [{ delete_link: identity, until }];
    return [[link, previous].every(isPlain) ? { link_resource: identity } : put];
  }

  const { resource_uri: _, ...replaced } = identityOf(previous);
  const siblings = existing.filter((one) => one.parent_uri === previous.parent_uri);
  if ([link, previous, ...siblings, ...toParent].every(isPlain))
    return [{ link_resource: { ...identity, previous_parent_uri: previous.parent_uri } }];

  const replace = { put_link: { ...identity, previous: replaced } };
  if (until === (previous.until ?? undefined)) return [replace];
  // A replacement without an expiry keeps the previous one, so removing that takes a second change.
  return until ? [{ ...replace, until }] : [replace, put];
}

/** changeToRemove removes exactly one link. */
export const changeToRemove = (link: ResourceLink) =>
  isPlain(link) ? { unlink_resource: { ...identityOf(link), keep_limited: true } } : { delete_link: identityOf(link) };
