// Adding any number of members to a group.
import type { Api, Motive, Written } from './api';
import { apply } from './parts/taking';

/** How many members one change can name. A transaction can have many such changes. */
const membersPerChange = 1000;

/** additionsOf returns the changes that add members to a group. */
export function additionsOf(group: string, members: string[], until = ''): object[] {
  const changes = [];
  for (let first = 0; first < members.length; first += membersPerChange) {
    const part = members.slice(first, first + membersPerChange);
    changes.push({ add_members: { name: group, members: part }, ...(until && { until }) });
  }
  return changes;
}

export interface Added {
  /** How many were not members before. The response to a retry does not say. */
  added?: number | null;
  /** When the memberships expire. It is set only if they were added in one change. */
  until?: string | null;
}

/** addMembers applies the changes of additionsOf together, and sums up their results. */
export async function addMembers(api: Api, project: string, additions: object[], motive: Motive): Promise<Added> {
  const { results = [] } = await apply<Written & { results?: { add_members: Added }[] }>(
    api,
    additions,
    motive,
    project,
  );
  const parts = results.map((result) => result.add_members);
  if (parts.length <= 1) return parts[0] ?? {};
  return { added: parts.reduce((sum, part) => sum + (part.added ?? 0), 0) };
}
