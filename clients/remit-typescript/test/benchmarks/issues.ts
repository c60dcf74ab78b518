// A resource type with five permissions, a parent and two values, and a node on which one user has some of them.
import { Remit, resourceType } from '@remit-io/client';
import { startNode, type TestNode } from '@remit-io/client/fixture';

export interface Issue {
  workspaceId: number;
  id: number;
  teamId: string;
  confidential: boolean;
  reporterId: number;
}

/** Long enough for a busy machine. */
export const timeoutMs = 120_000;
export const permissions = ['issue.read', 'issue.comment', 'issue.edit', 'issue.share', 'issue.delete'] as const;
export const table = {
  resource: '/ws/{workspaceId:int}/issue/{id:int}',
  parents: ['/ws/{workspaceId:int}/team/{teamId:escaped}'],
  values: { confidential: '{confidential:bool}', reporter: 'user:{reporterId:int}' },
};
export const issueType = resourceType<Issue, (typeof permissions)[number], object>({
  name: 'issue',
  path: table.resource,
  parents: table.parents,
  values: table.values,
  permissions,
});

export function issues(count: number): Issue[] {
  return Array.from({ length: count }, (_, i) => ({
    workspaceId: 1,
    id: 1000 + i,
    teamId: i % 2 === 0 ? 'platform' : 'billing',
    confidential: false,
    reporterId: i % 7,
  }));
}

export async function startIssuesNode(): Promise<TestNode> {
  const node = await startNode();
  const client = new Remit({ url: node.url, key: node.key, project: node.project, timeoutMs });
  await client.apply([
    ...permissions.map((name) => ({ kind: 'create_permission', name }) as const),
    { kind: 'grant', principal: 'user:1', resource: '/ws/1', permissions: ['issue.read'] },
    { kind: 'grant', principal: 'user:1', resource: '/ws/1/team/platform', permissions },
  ]);
  return { ...node, client };
}
