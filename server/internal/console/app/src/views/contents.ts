// What the roles in a review give. A list of holders only names them, so it stays the same when a role is edited.
import { Problem, isNotFound, rolePath, type Api } from '../api';
import { lacking, newest } from '../editing';
import type { Holder, Role, Source } from '../messages';
import { inText } from '../words';
import { roleText } from './accesses';

/** RoleContents are roles by the keys of rolesIn, each with its permissions and their conditions. A role that cannot be read is missing. */
export type RoleContents = Map<string, { name: string; gives: string[] }>;

/** Browsers queue further requests, which would use up their timeouts. */
const parallelReads = 6;

/** rolesIn returns the roles on which a source depends: the IDs of those granted, and the names of those that limit its links. */
export const rolesIn = ({ roles, links = [] }: Source) => [
  ...roles.map(({ id }) => id),
  ...links.flatMap((link) => link.up_to ?? []),
];

const rolesOf = (holders: Holder[]) => [...new Set(holders.flatMap(({ sources }) => sources.flatMap(rolesIn)))];

/** readRoleContents must follow the read of the list, so that a precondition with the list's token covers any later edit. */
export async function readRoleContents(api: Api, project: string, holders: Holder[], signal?: AbortSignal) {
  const known = new Map<string, ReturnType<typeof read>>();
  const readOnce = (role: string) => known.get(role) ?? known.set(role, read(role)).get(role)!;
  async function read(idOrName: string): Promise<{ name: string; gives: string[] }> {
    const role = await api.get<Role>(rolePath(idOrName), { project_name: project, ...newest }, signal);
    const names = role.permissions.map(({ name }) => name);
    // A role lists the permissions of those that it includes, but not their conditions.
    if (role.included_roles?.conditional_permissions?.length) {
      for (const included of role.included_roles.roles) names.push(...(await readOnce(included)).gives);
    }
    return { name: role.name, gives: [...new Set(names)].map((name) => roleText({ ...role, name })) };
  }

  const contents: RoleContents = new Map();
  const pending = rolesOf(holders);
  const work = async () => {
    while (pending.length > 0) {
      const id = pending.pop()!;
      try {
        contents.set(id, await readOnce(id));
      } catch (problem) {
        const isDenied = problem instanceof Problem && problem.status === 403;
        if (!isDenied && !isNotFound(problem)) throw problem;
      }
    }
  };
  await Promise.all(Array.from({ length: parallelReads }, work));
  return contents;
}

/** editedRoles says, by their keys, how the roles that both reads have differ. */
export function editedRoles(before: RoleContents, after: RoleContents): Map<string, string> {
  const edits = new Map<string, string>();
  const phrase = (verb: string, names: string[]) => (names.length > 0 ? [`${verb} ${names.join(', ')}`] : []);
  for (const [id, { name, gives }] of after) {
    const gave = before.get(id)?.gives ?? gives;
    const phrases = [...phrase('gained', lacking(gives, gave)), ...phrase('lost', lacking(gave, gives))];
    if (phrases.length > 0) edits.set(id, `role ${inText(name)} ${phrases.join(' and ')}`);
  }
  return edits;
}
