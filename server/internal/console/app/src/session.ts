// Who is signed in, and what all views share.
import { createContext, type ComponentChildren } from 'preact';
import { useContext, useReducer } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import { queryOf, root, type Api, type Values } from './api';
import type { ApiKey, Identity } from './messages';

export interface Session {
  api: Api;
  me: Identity;
  project: string;
  projects: string[];
  /** The resources of the project to which the caller is confined. Most callers have none, and are not. */
  tenants: string[];
  /** changes counts the writes and refreshes. What is read without a query is read again when it grows. */
  changes: number;
  /** Whether the key has this right of administration somewhere. Whether it may do something is for the API to say. */
  can(right: string): boolean;
  announce(text: ComponentChildren): void;
  /** warn shows the warnings about a write until they are dismissed. */
  warn(warnings: string[]): void;
  /** showSecret shows a new key until it is dismissed, whichever view is open by then. */
  showSecret(created: ApiKey, note?: ComponentChildren): void;
  /** Whether the node answers. */
  isReached: boolean;
  /** What views keep while somebody looks at others, until they sign out. */
  kept: Map<string, unknown>;
}

export const SessionContext = createContext<Session>(null as unknown as Session);
export const useSession = () => useContext(SessionContext);

export const base = `${root}/console/`;

/** address returns that of a view. Everything that a view shows is in it, so that it can be shared. */
export const address = (view: string, values: Values) => base + view + queryOf(values);

/** useKept is useState for what must not be lost when somebody follows a link. */
export function useKept<T>(key: string, initial: T): [T, (value: T) => void] {
  const { kept } = useSession();
  const [, redraw] = useReducer((n: number, _: void) => n + 1, 0);
  return [
    (kept.get(key) as T | undefined) ?? initial,
    (value) => {
      kept.set(key, value);
      redraw();
    },
  ];
}

/** useAddress returns what the address says, and a way to change it. */
export function useAddress() {
  const { query, path, route } = useLocation();
  const { project } = useSession();
  /** set changes some values of this view's address. */
  const set = (values: Values) => route(path + queryOf({ ...query, ...values }), true);
  return {
    query,
    set,
    /** field returns the props of a text field whose value is in the address. */
    field: (name: string) => ({ value: query[name] ?? '', onInput: (value: string) => set({ [name]: value }) }),
    go: (view: string, values: Values = {}) => route(address(view, { project, ...values })),
  };
}
