// Closed resources: there, only what was granted on them or below them counts.
import { useState } from 'preact/hooks';
import { olderNode, type Api, type Values } from '../api';
import type { Holder, Omitted, TypeMismatch } from '../messages';
import { usePages, useRead, type ReadPage } from '../reading';
import { describe, isLinkable } from '../resources';
import { useSession } from '../session';
import type { Sent } from '../types';
import { Names, Resource } from './names';

interface HolderPage {
  holders: Holder[];
  /** The revision of the list. */
  token: string;
  pagination: { next_cursor: string } | null;
  /** The closed resource that the list is about, or below which. */
  closed_resource?: string;
  closed_resources?: string[];
  more_closed_resources?: boolean;
  /** Whether it has stored grants. */
  stored?: boolean | null;
  /** Whether it omits grants on linked resources that the caller cannot read. */
  redacted?: boolean | null;
  /** Whether others may have access through these groups, which have only some of a permission and its requirements. */
  incomplete?: boolean | null;
  partial_groups?: string[];
  row_types?: string[];
  depends_on_parents?: boolean | null;
  omitted?: Omitted | null;
  type_error?: TypeMismatch | null;
}

const shownClosed = 10;

/** readPage reads a page of holders with only the first closed resources: one grant can have those of all tenants below it. */
async function readPage(api: Api, path: string, values: Values, signal?: AbortSignal, sent?: Sent) {
  const url = `/access-service/v1/${path}`;
  const { limit, cursor, ...others } = values;
  const asked = {
    max_closed_resources: shownClosed,
    ...others,
    accept_closed_resources: true,
    accept_stops: path === 'holders' && !values.stored ? true : undefined,
  };
  // A query cannot have parents.
  return sent && sent.parents.length + Object.keys(sent.values).length > 0
    ? api.ask<HolderPage>(url, { ...asked, ...sent, pagination: { limit, cursor } }, signal)
    : api.get<HolderPage>(url, { ...asked, limit, cursor }, signal);
}

/**
 * readStored reads a page of stored grants, which is what reviews and copies need. Effective access lacks the grants that give
 * nothing now, and can again: conditional roles, empty roles, and those of stopped or deactivated principals.
 */
export async function readStored(
  api: Api,
  path: 'holders' | 'resources',
  values: Values,
  signal?: AbortSignal,
  parents: Sent['parents'] = [],
) {
  const asked = { ...values, stored: true, accept_limited_links: path === 'resources' || undefined };
  const page = await readPage(api, path, asked, signal, { parents, values: {} });
  // A node that ignores the option returns effective access.
  if (!page.stored) throw olderNode();
  return page;
}

/** storedGrants is the list of all those pages. */
export const storedGrants =
  (api: Api, path: 'holders' | 'resources', values: Values): ReadPage<Holder> =>
  async (cursor, signal) => {
    const page = await readStored(api, path, { ...values, cursor }, signal);
    return { items: page.holders, next: page.pagination?.next_cursor ?? '' };
  };

/** useHolders lists who has what where, with the closed resources in which some of that does not count. */
export function useHolders(key: string, path: string, values: Values, sent?: Sent) {
  const { api } = useSession();
  const [closed, setClosed] = useState({ above: '', below: [] as string[], hasMore: false });
  const [isRedacted, setRedacted] = useState(false);
  const [partial, setPartial] = useState<string[]>(); // set if the list is incomplete
  const [typing, setTyping] = useState<Pick<HolderPage, 'omitted' | 'type_error' | 'row_types' | 'depends_on_parents'>>(
    {},
  );
  const pages = usePages<Holder>(key, async (cursor, signal) => {
    const asked = {
      limit: 50,
      include_conditional: path === 'holders',
      ...values,
      cursor,
    };
    const page = await readPage(api, path, asked, signal, sent);
    const { omitted, type_error, row_types, depends_on_parents } = page;
    if (!signal?.aborted)
      setTyping((before) => ({
        omitted,
        type_error,
        row_types,
        depends_on_parents: (!!cursor && before.depends_on_parents) || depends_on_parents,
      }));
    if (!signal?.aborted) setRedacted((before) => (!!cursor && before) || !!page.redacted);
    if (!signal?.aborted)
      setPartial((old) => {
        const before = cursor ? old : undefined;
        return page.incomplete ? [...new Set([...(before ?? []), ...(page.partial_groups ?? [])])] : before;
      });
    setClosed((before) => ({
      above: page.closed_resource ?? '',
      below: [...new Set([...(cursor ? before.below : []), ...(page.closed_resources ?? [])])].sort(),
      hasMore: (!!cursor && before.hasMore) || !!page.more_closed_resources,
    }));
    return { items: page.holders, next: page.pagination?.next_cursor ?? '' };
  });
  // Only a principal's effective access names stopped resources among the closed ones.
  return {
    pages,
    closed,
    isRedacted,
    partial,
    ...typing,
    isOfResources: path === 'resources',
    isAboutOne: !!(values.permission || values.role),
    mayBeStopped: path === 'resources' && !values.stored,
  };
}

/** LeftOut says in which resources a list does not hold. */
export const LeftOut = ({ below: closed, hasMore }: { below: string[]; hasMore?: boolean }) =>
  closed.length === 0 ? null : (
    <p class="muted">
      Inherited access does not apply to{' '}
      <Names all={closed.slice(0, shownClosed)} as={(uri) => <Resource uri={uri} />} />
      {hasMore ? ' and more' : closed.length > shownClosed && ` and ${closed.length - shownClosed} more`}, where
      inheritance is blocked.
    </p>
  );

/** LeftOutOrStopped is LeftOut for a list that does not say which of the resources are closed, and which stopped. */
export function LeftOutOrStopped({ below, hasMore }: { below: string[]; hasMore?: boolean }) {
  const { api, project } = useSession();
  const shown = below.slice(0, shownClosed);
  const { data: described = [] } = useRead(`left out ${JSON.stringify(shown)}`, async (signal) =>
    shown.some(isLinkable) ? describe(api, project, shown.filter(isLinkable), signal) : [],
  );
  if (below.length === 0) return null;
  const reason = (uri: string) => {
    const resource = described.find((one) => one.resource_uri === uri);
    return resource && (resource.closed ? ' (inheritance blocked)' : ' (stopped)');
  };
  return (
    <p class="muted">
      Access from above does not apply to <Names all={shown} as={(uri) => [<Resource uri={uri} />, reason(uri)]} />
      {(hasMore || below.length > shownClosed) && ' and more'}.
    </p>
  );
}

/** Closed says that a resource is closed, or one above it. */
export const Closed = ({ uri }: { uri: string }) => (
  <>
    Inheritance is blocked at <Resource uri={uri} />
  </>
);
