// Taking away many things, from one principal or from several.
import { olderNode, Problem, type Api, type Motive, type Written } from '../api';
import { revocation, type Granted } from './access';

/** A Taken is what somebody loses: a grant, or the membership in a group. */
interface Taken {
  project: string;
  principal: string;
  what: string | Granted;
}

const path = '/changes-service/v1/changes';

/** What one call takes away is far from its limits: 4 MiB, and a character has up to four bytes. */
const manyChanges = 1000;
const manyCharacters = 1_000_000;

/** What somebody else removed meanwhile is gone as well. */
const goneReasons = ['ROLE_NOT_FOUND', 'PERMISSION_NOT_FOUND', 'GROUP_NOT_FOUND'];

const isGone = (problem: unknown) => problem instanceof Problem && goneReasons.includes(problem.reason);

/** changeOf words it as one of several changes. */
const changeOf = ({ project, principal, what }: Taken) =>
  typeof what === 'string'
    ? { remove_members: { project_name: project, name: what, members: [principal] } }
    : { revoke: revocation(project, principal, what) };

/** changesOf returns as many changes as fit into one call, but at least one. */
export function changesOf(all: Taken[]) {
  let characters = 0;
  const changes = all.slice(0, manyChanges).map(changeOf);
  const end = changes.findIndex((change) => (characters += JSON.stringify(change).length) > manyCharacters);
  return end < 0 ? changes : changes.slice(0, Math.max(1, end));
}

/**
 * apply makes changes together, if their effect is still the one that was reviewed. All calls of one operation are undone
 * as one. The response to a retry can have no results.
 */
export async function apply<T extends Written>(api: Api, changes: object[], motive: Motive, project?: string) {
  const preconditions = [...new Set(motive.reviewed)].map((token) => ({ require: { effect_unchanged_since: token } }));
  const values = { project_name: project, changes: [...preconditions, ...changes], operation: motive.operation };
  try {
    const answer = await api.write<T & { results?: object[] }>('POST', path, values, motive);
    return { ...answer, results: answer.results?.slice(preconditions.length) ?? [] } as T;
  } catch (problem) {
    // The node numbers the changes together with the preconditions, which the user does not know of.
    if (problem instanceof Problem && changes.length === 1)
      problem.message = problem.message.replace(/^change \d+: /, '');
    throw problem;
  }
}

async function takeOne(api: Api, taken: Taken, motive: Motive) {
  try {
    await apply(api, [changeOf(taken)], motive);
  } catch (problem) {
    if (!isGone(problem)) throw problem;
  }
}

/** take takes things away, until the signal stops it: as many in one call as it can, and then all of them or none. */
export async function take(api: Api, all: Taken[], motive: Motive, signal?: AbortSignal) {
  for (let gone = 0; gone < all.length && !signal?.aborted;) {
    const changes = changesOf(all.slice(gone));
    try {
      await apply(api, changes, motive);
      gone += changes.length;
    } catch (problem) {
      if (!isGone(problem)) throw problem;
      for (const _ of changes) {
        if (signal?.aborted) return;
        await takeOne(api, all[gone++]!, motive);
      }
    }
  }
}

/** What came of a change that ends or moves many grants. */
interface Applied {
  token: string;
  results: Record<
    string,
    {
      removed?: number;
      moved?: number;
      more: boolean;
      deleted_roles?: number;
      deleted_groups?: number;
      removed_links?: number;
      removed_display_names?: number;
    }
  >[];
}

/**
 * makeWhole makes a change that ends or moves many grants: again while there are more, until the signal stops it. To begin
 * anew goes on where it stopped. It returns how many grants and memberships that were, how many scoped roles, groups,
 * links and display names it deleted, and whether it is done.
 */
export async function makeWhole(api: Api, change: object, motive: Motive, signal: AbortSignal) {
  let [total, roles, groups, links, names] = [0, 0, 0, 0, 0];
  let isDone = false;
  while (!isDone && !signal.aborted) {
    const { results } = await apply<Applied>(api, [change], motive);
    if (motive.reviewed?.length) {
      // The later calls would conflict with the first.
      motive = { ...motive, reviewed: [] };
      // After a retry, only another call tells whether more remains.
      if (results.length === 0) continue;
    }
    const [part] = Object.values(results[0]!);
    const made = part!.removed ?? part!.moved;
    // A node that sends no count does not know whether more remains.
    if (made === undefined) throw olderNode();
    total += made;
    roles += part!.deleted_roles ?? 0;
    groups += part!.deleted_groups ?? 0;
    links += part!.removed_links ?? 0;
    names += part!.removed_display_names ?? 0;
    isDone = !part!.more;
  }
  return { total, roles, groups, links, names, isDone };
}
