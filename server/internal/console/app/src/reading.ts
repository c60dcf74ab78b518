// How views read from the API: once, again after each change, and page by page. TanStack Query does the work.
import { useInfiniteQuery, useQuery } from '@tanstack/preact-query';
import { useEffect, useId, useMemo, useState } from 'preact/hooks';
import { Problem, findProvider, type Api, type Values } from './api';
import type { Group, Identity } from './messages';
import { readAgain } from './queries';
import { useSession } from './session';

export interface Reading<T> {
  /** With an error, this is from an earlier read, and must not be shown as current. */
  data?: T;
  error?: Error;
  reload(): void;
}

interface Repeat {
  /** How often to read again, in milliseconds, as long as somebody can see the page. */
  every?: number;
  /** Whether the data stays as it is when something changes. */
  once?: boolean;
}

/** useOptions returns the options of a query. No two components share one, since a read may set its component's state. */
function useOptions(key: string, { every, once }: Repeat = {}) {
  const { project } = useSession();
  const component = useId();
  return { queryKey: [component, project, key], refetchInterval: every, meta: { once } };
}

interface Attempts {
  error: Error | null;
  failureReason: Error | null;
  isFetching: boolean;
}

/** useFailure returns why a query last failed, until it succeeds. The library forgets that when it tries again. */
function useFailure(queryKey: string[], { error, failureReason, isFetching }: Attempts): Error | undefined {
  const last = useMemo((): { failure?: Error } => ({}), queryKey);
  const failure = failureReason ?? error ?? undefined;
  if (failure || !isFetching) last.failure = failure;
  return last.failure;
}

/** useRead reads what the key stands for, and again after each change. Until then the old data stays. */
export function useRead<T>(key: string, read: (signal: AbortSignal) => Promise<T>, repeat?: Repeat): Reading<T> {
  const options = useOptions(key, repeat);
  const { queryKey } = options;
  const query = useQuery({
    ...options,
    queryFn: async ({ signal }) => ({ value: await read(signal), readAt: Date.now() }),
  });
  return { data: query.data?.value, error: useFailure(queryKey, query), reload: () => readAgain({ queryKey }) };
}

export interface Pages<T> extends Reading<T[]> {
  /** more reads the next page. It is missing at the end of the list. */
  more?: () => void;
  isReading: boolean;
}

/** A ReadPage reads the page of a list that a cursor names. */
export type ReadPage<T> = (cursor: string, signal?: AbortSignal) => Promise<{ items: T[]; next: string }>;

/** listOf reads a list of the API: the answer has the items in a field. */
export const listOf =
  <T>(api: Api, path: string, field: string, values: Values): ReadPage<T> =>
  async (cursor, signal) => {
    const page = await api.get<Record<string, T[]> & { pagination: { next_cursor: string } | null }>(
      path,
      { limit: 50, ...values, cursor },
      signal,
    );
    return { items: page[field] ?? [], next: page.pagination?.next_cursor ?? '' };
  };

/** chained makes one list of several. Its cursor has the place of a list, and that list's cursor. */
export const chained =
  <T>(lists: ReadPage<T>[]): ReadPage<T> =>
  async (cursor, signal) => {
    const items: T[] = [];
    let [at, next] = cursor ? (JSON.parse(cursor) as [number, string]) : [0, ''];
    // The next list starts at once: if it is empty, there is no more to show.
    for (; at < lists.length; at++) {
      const page = await lists[at]!(next, signal);
      items.push(...page.items);
      if ((next = page.next)) return { items, next: JSON.stringify([at, next]) };
    }
    return { items, next: '' };
  };

/** A list reads on by itself until it has this many items: a rare thing comes on many short pages. */
const enough = 30;

/** Somebody who comes back to a list finds it as long as it was, unless it had more items than this. */
const mostAgain = 1000;

const isExpired = (error: unknown) => error instanceof Problem && error.reason === 'LIST_EXPIRED';

/** usePages reads a list page by page. A page can be empty and not be the last one. */
export function usePages<T>(key: string, read: ReadPage<T>, repeat?: Repeat): Pages<T> {
  const { kept, project } = useSession();
  const options = useOptions(key, repeat);
  const { queryKey } = options;
  const place = `shown ${project} ${key}`;
  const wantedFirst = useMemo(() => {
    const before = (kept.get(place) as number | undefined) ?? 1;
    return before > mostAgain ? 1 : before;
  }, [place]);
  const query = useInfiniteQuery({
    ...options,
    initialPageParam: '',
    queryFn: async ({ pageParam: cursor, signal }) => {
      const page = await some(read, cursor, cursor ? 1 : wantedFirst, signal);
      return { ...page, readAt: Date.now() };
    },
    getNextPageParam: (page) => page.next || undefined,
  });
  const error = useFailure(queryKey, query);
  const data = useMemo(() => query.data?.pages.flatMap((page) => page.items), [query.data]);
  const reload = () => readAgain({ queryKey });

  useEffect(() => {
    if (!data || !query.data) return;
    if (query.data.pages.length > 1) kept.set(place, Math.max(data.length, 1));
    const isShort = query.hasNextPage && data.length < enough;
    if (isShort && !query.isFetching && !error) void query.fetchNextPage({ cancelRefetch: false });
  }, [data, query.isFetching]);

  const more = async () => {
    // A further page would make the earlier ones count as read again.
    if (query.isRefetching || query.isRefetchError) {
      const again = await query.refetch({ cancelRefetch: false });
      if (again.isError) return;
    }
    const next = await query.fetchNextPage({ cancelRefetch: false });
    // The node does not keep the list any more. Only a request of the user starts it again, or that could go on for ever.
    if (isExpired(next.error)) reload();
  };
  return {
    data,
    error: isExpired(error) && query.isFetching ? undefined : error,
    reload,
    more: query.hasNextPage ? () => void more() : undefined,
    isReading: query.isFetchingNextPage,
  };
}

const emptyPages = 50;

/** some reads pages until there are so many items, or an end. A page can be short, or empty, and not be the last. */
export async function some<T>(read: ReadPage<T>, cursor: string, wanted: number, signal: AbortSignal) {
  const all: T[] = [];
  for (let empty = 0; ;) {
    const { items, next } = await read(cursor, signal);
    all.push(...items);
    cursor = next;
    if (items.length === 0) empty++;
    if (all.length >= wanted || !cursor || empty === emptyPages) return { items: all, next };
  }
}

/** readAll reads a list to its end, or up to a limit. */
export async function readAll<T>(read: ReadPage<T>, limit = Infinity) {
  const all: T[] = [];
  let cursor = '';
  do {
    const { items, next } = await read(cursor);
    all.push(...items);
    cursor = next;
  } while (cursor && all.length < limit);
  return { all, isWhole: !cursor };
}

/** readProjects returns the names of all projects but the built-in one, oldest first. */
export async function readProjects(api: Api, organisation: string): Promise<string[]> {
  const path = `/organisation-service/v1/organisation/${organisation}/projects`;
  const { all } = await readAll(listOf<{ name: string; created_at: string }>(api, path, 'projects', { limit: 100 }));
  return all
    .sort((a, b) => Date.parse(a.created_at) - Date.parse(b.created_at))
    .map((project) => project.name)
    .filter((name) => name !== 'remit');
}

/** readGroups returns the groups that somebody is in, until it has enough. With a scope among the values, it returns those scoped there. */
export async function readGroups(api: Api, project: string, member: string, values: Values = {}, enough?: number) {
  const asked = { project_name: project, member, limit: enough ?? 1000, ...values };
  const path = `/access-service/v1/${values.scope ? 'scoped-groups' : 'groups'}`;
  return (await readAll(listOf<Group>(api, path, 'groups', asked), enough)).all;
}

/** providerOf returns the name of the provider whose person or group a principal is, if there is one. */
export async function providerOf(me: Identity, principal: string): Promise<string | undefined> {
  const name = /^(?:group:)?([a-z0-9-]+)\//.exec(principal)?.[1];
  if (!name) return undefined;
  // Whatever else is wrong, the next call says it.
  return findProvider(name, me.organisation.id).then(
    () => name,
    () => undefined,
  );
}

/** useDebounced returns a value once it has not changed for a moment: what somebody types. */
export function useDebounced<T>(value: T, pause = 250): T {
  const [later, setLater] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setLater(value), pause);
    return () => clearTimeout(timer);
  }, [value, pause]);
  return later;
}
