// What remit stores about a resource besides its grants: its display name and its links.
import type { Api, Values } from './api';
import { inOrder } from './links';
import type { ResourceDescription, ResourceLink } from './messages';
import { useRead, type ReadPage } from './reading';
import { unlessDenied } from './scopes';
import { useSession } from './session';

/** isLinkable says whether a text is the path of one resource below the root. Anything else would fail a whole batch. */
export const isLinkable = (uri: string) => /^(?:\/(?!\.\.?(?:\/|$))[^/*\p{Cc}]+)+\/?$/u.test(uri);

/** withoutSlash returns a path as the node names it. Spaces stay, since a segment can end with one. */
export const withoutSlash = (uri: string) => uri.replace(/(?<=[^/])\/$/, '');

/** describe omits the resources that the caller cannot read. */
export async function describe(api: Api, project: string, uris: string[], signal?: AbortSignal) {
  const asked = { project_name: project, resource_uris: uris };
  const path = '/access-service/v1/resource-descriptions';
  return (await api.ask<{ resources: ResourceDescription[] }>(path, asked, signal)).resources;
}

export function useResource(uri: string) {
  const { api, project } = useSession();
  return useRead(`resource ${uri}`, async (signal) =>
    isLinkable(uri) ? (await describe(api, project, [uri], signal))[0] : undefined,
  );
}

interface LinkPage {
  links: ResourceLink[];
  limited_links?: ResourceLink[];
  pagination: { next_cursor: string } | null;
  token: string;
}

/** readLinkPage returns the links of one page together, with or without limits. */
export async function readLinkPage(api: Api, values: Values, signal?: AbortSignal) {
  const page = await api.get<LinkPage>('/access-service/v1/links', values, signal);
  const items = inOrder([...page.links, ...(page.limited_links ?? [])]);
  return { items, next: page.pagination?.next_cursor ?? '', token: page.token };
}

/** linksOf lists the stored links of a resource. */
export function linksOf(api: Api, project: string, uri: string, values: Values): ReadPage<ResourceLink> {
  if (!isLinkable(uri)) return async () => ({ items: [], next: '' });
  const asked = { project_name: project, resource_uri: uri, limit: 50, ...values };
  return unlessDenied((cursor, signal) => readLinkPage(api, { ...asked, cursor }, signal));
}
