// The query client, and what can be said about all reads of a page together.
import { QueryCache, QueryClient, type InfiniteData, type Query, type QueryFilters } from '@tanstack/preact-query';
import { useEffect, useState } from 'preact/hooks';
import { Problem, Unreachable, isNotFound } from './api';

const retryPause = 2000;

export const queries = new QueryClient({
  queryCache: new QueryCache({
    // Other failures leave the last data in place, but a record that is gone must not be shown or offered for editing.
    onError: (error, query) => {
      if (isNotFound(error)) query.setState({ data: undefined });
    },
  }),
  defaultOptions: {
    queries: {
      // Nothing outlives its view, so a page never opens with the data of an earlier visit, or of an earlier user.
      gcTime: 0,
      retry: (_, error) => error instanceof Unreachable,
      retryDelay: retryPause,
      // A node on this machine answers without a network.
      networkMode: 'always',
      // Returning to the tab counts as a change, which also covers what is not a query.
      refetchOnWindowFocus: false,
      structuralSharing: false,
    },
  },
});

/** Dated is the result of a query, or one page of it. */
export interface Dated {
  readAt: number;
}

/** following selects the queries that follow changes. The others are snapshots, such as a preview. */
export const following: QueryFilters = { predicate: (query) => !query.meta?.once };

/** readAgain restarts the queries that match, or all of them. */
export function readAgain(filters?: QueryFilters) {
  // Otherwise a first read that began before a write would count as the read after it.
  void queries.cancelQueries(filters);
  void queries.invalidateQueries(filters);
}

export interface Freshness {
  state: 'reading' | 'read' | 'failed';
  /** When the oldest data on the page was read, if there is any. */
  readAt?: number;
}

function hasFailed({ state }: Query): boolean {
  const error = state.error ?? state.fetchFailureReason;
  if (!error) return false;
  // A rejection, such as of a missing admin permission, is a current answer unless older data stands in its place.
  const isRejection = error instanceof Problem && error.status < 500;
  return !isRejection || state.data !== undefined;
}

/** isAwaited is false for a poll, which would make the page flicker. */
const isAwaited = ({ state }: Query) =>
  state.fetchStatus !== 'idle' && (state.isInvalidated || state.dataUpdateCount + state.errorUpdateCount === 0);

function readAtOf({ state }: Query): number[] {
  const data = state.data as Dated | InfiniteData<Dated> | undefined;
  if (!data) return [];
  return ['pages' in data ? data.pages[0]!.readAt : data.readAt];
}

function freshnessNow(): Freshness {
  const all = queries.getQueryCache().findAll({ ...following, type: 'active' });
  const times = all.flatMap(readAtOf);
  const readAt = times.length > 0 ? Math.min(...times) : undefined;
  if (all.some(hasFailed)) return { state: 'failed', readAt };
  return { state: all.some(isAwaited) ? 'reading' : 'read', readAt };
}

/** useFreshness sums up the queries of the page, including those whose view shows no errors. */
export function useFreshness(): Freshness {
  const [, setEvents] = useState(0);
  useEffect(() => {
    const count = () => setEvents((events) => events + 1);
    count();
    return queries.getQueryCache().subscribe((event) => {
      if (['updated', 'observerAdded', 'observerRemoved'].includes(event.type)) count();
    });
  }, []);
  return freshnessNow();
}
