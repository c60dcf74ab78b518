// An issue tracker with resource types, in a project of its own.
import { randomUUID } from 'node:crypto';
import type { Node } from './node';

/** The rows of the application's table. Dana Scully is in team 7, which belongs to a department that she can read. */
export const issues = {
  readable: { id: 122, workspace_id: 1, team_id: 7, confidential: false, reporter_id: 9, title: 'Slow search' },
  otherTeam: { id: 123, workspace_id: 1, team_id: 8, confidential: false, reporter_id: null, title: 'Wrong invoice' },
  confidential: { id: 124, workspace_id: 1, team_id: 7, confidential: true, reporter_id: 9, title: 'Leaked key' },
};

const types = [
  { name: 'department', path: '/ws/{workspace_id:int}/department/{id:int}' },
  { name: 'team', path: '/ws/{workspace_id:int}/team/{id:int}', links: ['department'] },
  {
    name: 'issue',
    path: '/ws/{workspace_id:int}/issue/{id:int}',
    parents: [{ parent_uri: '/ws/{workspace_id}/team/{team_id:int}' }],
    values: { confidential: '{confidential:bool}', reporter: 'user:{reporter_id:int}' },
    permissions: ['issue.read', 'issue.edit'],
  },
];

export const grant = (principal: string, role: string, uri: string) => ({
  grant: { user_id: principal, roles: [role], resource_uri: uri },
});

export async function setUpTracker(node: Node) {
  const project = `tracker-${randomUUID().slice(0, 8)}`;
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  await node.call('POST', `/organisation-service/v1/organisation/${organisation.id}/project`, { name: project });
  const change = (...changes: object[]) =>
    node.call('POST', '/changes-service/v1/changes', { project_name: project, changes });
  await change(
    ...['issue.read', 'issue.edit'].map((name) => ({ create_permission: { name } })),
    { create_role: { name: 'member', permissions: ['issue.read'] } },
    { set_role_conditions: { role: 'member', conditions: ['confidential = false'] } },
    { create_role: { name: 'lead', permissions: ['issue.read', 'issue.edit'] } },
    { set_resource_types: { resource_types: { types, request_values: { mfa: 'bool' } }, enforced: false } },
    { link_resource: { resource_uri: '/ws/1/team/7', parent_uri: '/ws/1/department/2' } },
    { set_display_name: { resource_uri: '/ws/1/team/8', display_name: 'Billing' } },
    grant('user:4', 'member', '/ws/1/department/2'),
    grant('user:5', 'lead', '/ws/1/team/8'),
    grant('user:6', 'lead', '/ws/1'),
    ...Object.entries({ 'user:4': 'Dana Scully', 'user:5': 'Dana Wu', 'user:6': '<b>Walter</b>' }).map(
      ([id, name]) => ({
        set_principal_name: { principal_id: id, display_name: name },
      }),
    ),
  );
  return { project, change, at: (path: string) => `${path}${path.includes('?') ? '&' : '?'}project=${project}` };
}
