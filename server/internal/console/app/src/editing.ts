// Edits that are conditional on what the user saw: nobody overwrites a change that they do not know of.
import { useState } from 'preact/hooks';
import { Problem, groupPath, rolePath, unless, type Api } from './api';
import type { Found } from './messages';
import { scopeIn } from './scopes';
import { useSession } from './session';
import { inText } from './words';

/** The values of a form. A list is a set, so two people's changes of one can be merged. */
type Fields = Record<string, string | boolean | unknown[]>;

/** A Version is a record as a form has it, with the revision token of the read. */
export interface Version<F> {
  fields: F;
  token: string;
}

interface Editing<F extends Fields> {
  /** What the page showed when the dialog opened. */
  shown: F;
  labels: Record<keyof F, string>;
  /** read returns the current version. It fails if that cannot be edited, as when it was deleted. */
  read: () => Promise<Version<F>>;
  /** textOf words a value, or an item of a list, for a message. */
  textOf?: (value: unknown) => string;
}

/** newest makes a read include every acknowledged write. */
export const newest = { consistency: 'FULLY_CONSISTENT' };

/** unchangedSince is the precondition of a transaction. */
export const unchangedSince = (token: string) => ({ require: { unchanged_since: token } });

/** isConflict says whether the node has rejected a write because of its precondition. */
export const isConflict = (error: unknown) => error instanceof Problem && error.reason === 'CHANGED_SINCE';

const maxAttempts = 5;

/** retryConflicts repeats an attempt that reads and then writes, as long as the node reports a write in between. */
export async function retryConflicts<T>(attempt: (isRetry: boolean) => Promise<T>): Promise<T> {
  for (let made = 0; made < maxAttempts; made++) {
    try {
      return await attempt(made > 0);
    } catch (error) {
      if (!isConflict(error)) throw error;
    }
  }
  throw new Error('Nothing was changed, because related data keeps changing. Try again.');
}

const isSame = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b);

/** lacking returns the items of a list that another does not have. */
export function lacking<T>(all: T[], others: T[]): T[] {
  const known = new Set(others.map((other) => JSON.stringify(other)));
  return all.filter((one) => !known.has(JSON.stringify(one)));
}

/** merged returns their version of a record with the user's edits. If both have changed one value, the user's stays. */
function merged<F extends Fields>(base: F, theirs: F, mine: F): F {
  const result: Fields = {};
  for (const [name, own] of Object.entries(mine)) {
    if (Array.isArray(own)) {
      const [before, after] = [base[name] as unknown[], theirs[name] as unknown[]];
      const kept = lacking(own, lacking(before, after));
      result[name] = [...kept, ...lacking(lacking(after, before), kept)];
    } else {
      result[name] = own === base[name] ? theirs[name]! : own;
    }
  }
  return result as F;
}

/** differenceOf says how a value has changed. It is empty if it has not. */
function differenceOf(before: unknown, after: unknown, textOf: (value: unknown) => string): string {
  if (Array.isArray(before) && Array.isArray(after)) {
    const phrase = (verb: string, items: unknown[]) =>
      items.length ? [`${verb} ${items.map(textOf).join(', ')}`] : [];
    return [...phrase('added', lacking(after, before)), ...phrase('removed', lacking(before, after))].join('; ');
  }
  if (isSame(before, after)) return '';
  if (typeof after === 'boolean') return after ? 'turned on' : 'turned off';
  return after === '' ? 'cleared' : `now “${textOf(after)}”`;
}

/**
 * useEdit holds the fields of a dialog that edits a record. Its save reads the record, and has the node write only if
 * that is still the current version. If it differs from the one that the user saw, nothing is written: the form gets the
 * other changes, keeps the user's, and the error says what has changed.
 */
export function useEdit<F extends Fields>({ shown, labels, read, textOf = (one) => inText(String(one)) }: Editing<F>) {
  const { api } = useSession();
  const [base, setBase] = useState(shown);
  const [fields, setFields] = useState(shown);
  const set =
    <K extends keyof F>(name: K) =>
    (value: F[K]) =>
      setFields((all) => ({ ...all, [name]: value }));
  const save = <T>(write: (token: string) => Promise<T>) =>
    retryConflicts(async () => {
      const current = await read();
      const differences = Object.keys(base).flatMap((name) => {
        const difference = differenceOf(base[name], current.fields[name], textOf);
        return difference ? [`${labels[name]}: ${difference}.`] : [];
      });
      if (differences.length === 0) return write(current.token);
      setBase(current.fields);
      setFields((mine) => merged(base, current.fields, mine));
      api.renew();
      throw new Error(
        `Someone else changed this while you were editing. ${differences.join(' ')} ` +
          'Nothing was saved. The form has their changes, with yours on top: check it, and save again.',
      );
    });
  return { base, fields, set, save };
}

type Kind = 'permissions' | 'roles' | 'groups';

/**
 * requireFreeName fails for a name that exists, since the API would replace its record. It returns a revision token for
 * the precondition of the creation.
 */
export async function requireFreeName(api: Api, project: string, kind: Kind, name: string): Promise<string> {
  // The token comes first, because the response that a record is missing has none.
  const { token } = await api.get<{ token: string }>('/organisation-service/v1/whoami', { limit: 1 });
  if (await exists(api, project, kind, name)) throw new Error(`${inText(name)} already exists.`);
  return token;
}

async function exists(api: Api, project: string, kind: Kind, name: string): Promise<boolean> {
  const asked = { project_name: project, ...newest };
  if (kind === 'permissions' || !scopeIn(name)) {
    const found = await api.get<Found>('/access-service/v1/search', { ...asked, search: name });
    return found[kind].includes(name);
  }
  // A search would look through the names of all tenants.
  const [path, missing] = kind === 'roles' ? [rolePath(name), 'ROLE_NOT_FOUND'] : [groupPath(name), 'GROUP_NOT_FOUND'];
  return !!(await api.get(path, asked).catch(unless(missing)));
}
