// Tenants with their own roles and groups: as the project's administrator sees them, and as one tenant does.
import { execFileSync } from 'node:child_process';
import type { Locator, Page } from '@playwright/test';
import { expectAccessible } from './accessible';
import { allowError, choose, expect, open, signIn, test as shared } from './fixtures';
import { remit, rootKey, startNodes, type Node } from './node';

// Other tests look for principals in all projects of their node.
const test = shared.extend({
  node: [
    async ({}, use) => {
      const { nodes, end } = await startNodes(1);
      await use(nodes[0]!);
      await end();
    },
    { scope: 'worker' },
  ],
});

const dialog = (page: Page) => page.getByRole('dialog');
const submit = async (page: Page, name: string) => {
  await dialog(page).getByRole('button', { name, exact: true }).click();
  await expect(dialog(page)).toBeHidden();
};
const rows = (page: Page) => page.locator('main tbody th');
const newest = (page: Page) => page.locator('main .events li').first();

async function expectSuggestions(field: Locator, text: string, names: string[]) {
  await field.pressSequentially(text);
  const read = () => field.evaluate((input: HTMLInputElement) => [...input.list!.options].map((one) => one.value));
  await expect.poll(read).toEqual(names);
  await field.fill('');
}

const tenant = (scope: string) => [
  { create_scoped_role: { scope, name: 'reviewer', included_roles: { roles: ['viewer'] } } },
  { create_scoped_group: { scope, name: 'group:eng' } },
  { add_members: { name: `group:eng@${scope}`, members: ['anna', 'ben'] } },
  { grant: { user_id: `group:eng@${scope}`, resource_uri: scope, roles: [`reviewer@${scope}`] } },
  { grant: { user_id: 'anna', resource_uri: `${scope}/docs`, roles: ['viewer'] } },
];

/** setUp creates a project with two tenants. */
async function setUp(node: Node, more: object[] = []) {
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  const project = `tenants-${crypto.randomUUID().slice(0, 8)}`;
  await node.call('POST', `/organisation-service/v1/organisation/${organisation.id}/project`, { name: project });
  const changes = [
    { create_permission: { name: 'doc.read' } },
    { create_role: { name: 'viewer', permissions: ['doc.read'] } },
    { create_group: { name: 'group:engagement' } },
    ...tenant('/ws/1'),
    ...tenant('/ws/10'),
    ...more,
  ];
  await node.call('POST', '/changes-service/v1/changes', { project_name: project, changes });
  const at = (path: string) => `${path}${path.includes('?') ? '&' : '?'}project=${project}`;
  return { project, at };
}

test('scoped roles and groups are created, listed and edited', async ({ node, page }) => {
  allowError(/status of 404/); // the name is free
  const { project, at } = await setUp(node);
  await signIn(page, node, at('/console/roles'));
  await expect(rows(page)).toHaveText(['viewer', 'reviewer@/ws/1', 'reviewer@/ws/10']);
  await page.getByLabel('Filter by scope').fill('/ws/1');
  await expect(rows(page)).toHaveText(['reviewer@/ws/1']);
  await expect(page.getByRole('cell', { name: '/ws/1', exact: true })).toBeVisible();
  await expectAccessible(page, 'roles of a scope');

  await page.getByRole('button', { name: 'New role' }).click();
  await expect(dialog(page).getByLabel('Scope')).toHaveValue('/ws/1');
  await dialog(page).getByLabel('Name').fill('reviewer');
  await dialog(page).getByRole('button', { name: 'Create' }).click();
  await expect(dialog(page).getByRole('alert')).toHaveText('reviewer@/ws/1 already exists.');
  await dialog(page).getByLabel('Name').fill('lead');
  await dialog(page).getByLabel('Scope').fill('/ws/1/docs/');
  await expectSuggestions(dialog(page).getByLabel('Included roles'), 'view', ['reviewer@/ws/1', 'viewer']);
  await dialog(page).getByLabel('Conditions').fill('amount <= 5');
  await submit(page, 'Create');

  await page.getByRole('link', { name: 'lead@/ws/1/docs' }).click();
  await expect(page.locator('.facts')).toContainText(/Scope\/ws\/1\/docs.*amount <= 5/);
  await page.getByRole('button', { name: 'Edit' }).click();
  await expect(dialog(page).getByLabel('Scope')).toBeDisabled();
  await expect(dialog(page).getByLabel('Name')).toHaveValue('lead');
  await dialog(page).getByLabel('Name').fill('chief');
  await submit(page, 'Save');
  await expect(page.getByRole('heading', { level: 1 })).toHaveText('chief@/ws/1/docs');

  await open(page, at('groups?scope=/ws/10'));
  await expect(rows(page)).toHaveText(['group:eng@/ws/10']);
  await page.getByRole('button', { name: 'New group' }).click();
  await dialog(page).getByLabel('Name').fill('all');
  await expectSuggestions(dialog(page).getByLabel('Members'), 'eng', ['group:eng@/ws/10', 'group:engagement']);
  await dialog(page).getByLabel('Members').fill('group:eng@/ws/10');
  await dialog(page).getByLabel('Members').press('Enter');
  await submit(page, 'Create');
  await expect(page.getByRole('list', { name: 'Members' })).toHaveText('group:eng@/ws/10');
  await page.getByRole('button', { name: 'Edit group' }).click();
  await dialog(page).getByLabel('Description').fill('Everybody here');
  await submit(page, 'Save');
  await expect(page.getByText('Everybody here')).toBeVisible();
  const { groups } = await node.call('GET', '/access-service/v1/scoped-groups', {
    project_name: project,
    scope: '/ws/10',
  });
  expect(groups[0]).toMatchObject({ name: 'group:all@/ws/10', scope: '/ws/10', description: 'Everybody here' });
});

test('a grant is offered only what can be used on its resource', async ({ node, page }) => {
  const many = Array.from({ length: 120 }, (_, i) => [
    { create_scoped_role: { scope: '/ws/1', name: `custom-${1000 + i}` } },
    { create_scoped_group: { scope: '/ws/1', name: `group:custom-${1000 + i}` } },
  ]);
  const { at } = await setUp(node, [{ create_scoped_role: { scope: '/ws', name: 'overviewer' } }, ...many.flat()]);
  await signIn(page, node, at('/console/resource?uri=/ws/1/docs'));
  await page.getByRole('button', { name: 'Grant access' }).click();
  const [principal, roles] = [dialog(page).getByLabel('Principal'), dialog(page).getByLabel('Roles')];
  await expectSuggestions(roles, 'view', ['reviewer@/ws/1', 'overviewer@/ws', 'viewer']);
  await expectSuggestions(principal, 'eng', ['group:eng@/ws/1', 'group:engagement']);
  // These are not on the first page of their scope.
  await expectSuggestions(roles, '1119', ['custom-1119@/ws/1']);
  await expectSuggestions(principal, '1119', ['group:custom-1119@/ws/1']);
  await dialog(page).getByLabel('Resource').fill('/ws/*/docs');
  await expectSuggestions(roles, 'view', ['overviewer@/ws', 'viewer']);
  await expectSuggestions(principal, 'eng', ['group:engagement']);
});

test('a member is removed from one tenant, and a tenant with its roles and groups', async ({ node, page }) => {
  const { project, at } = await setUp(node);
  const resourcesOf = async (principal: string) => {
    const asked = { project_name: project, principal_id: principal, permission: 'doc.read' };
    return (await node.call('GET', '/access-service/v1/resources', asked)).resource_uris.toSorted();
  };
  await signIn(page, node, at('/console/resource?uri=/ws/1'));
  const scoped = page.getByRole('region', { name: 'Roles and groups scoped here' }).getByRole('link');
  await expect(scoped).toHaveText(['reviewer@/ws/1', 'group:eng@/ws/1']);

  await choose(page, 'Remove a member');
  await dialog(page).getByLabel('Principal').fill('anna');
  await expect(page.getByRole('region', { name: 'Preview' })).toContainText('anna loses doc.read on /ws/1');
  await expectAccessible(page, 'removing a member');
  await submit(page, 'Remove');
  await expect(page.locator('.toast')).toHaveText(
    'Removed 2 grants and memberships of anna from /ws/1. No access remains for anna on /ws/1.',
  );
  expect(await resourcesOf('anna')).toEqual(['/ws/10']);

  await choose(page, 'Remove all grants');
  const doomed = dialog(page).getByRole('region', { name: 'Roles and groups to delete' });
  await expect(dialog(page)).toContainText('This also deletes 1 role and 1 group:');
  await expect(doomed.getByRole('listitem')).toHaveText(['reviewer@/ws/1', 'group:eng@/ws/1']);
  await expectAccessible(page, 'removing a tenant');
  await submit(page, 'Remove all grants');
  await expect(page.locator('.toast')).toContainText('Deleted 1 role and 1 group.');
  await expect(scoped).toHaveCount(0);
  expect(await resourcesOf('ben')).toEqual(['/ws/10']);

  await open(page, at('history'));
  await expect(newest(page)).toContainText('Removed /ws/1 with its grants, roles and groups:');
  await newest(page).getByRole('button', { name: /^Undo/ }).click();
  await submit(page, 'Undo');
  expect(await resourcesOf('ben')).toEqual(['/ws/1', '/ws/10']);
  await page.getByRole('button', { name: /^Undo Removed anna from \/ws\/1/ }).click();
  await expect(dialog(page).getByRole('region', { name: 'Changes to undo' })).toContainText('Removed anna from /ws/1:');
  await submit(page, 'Undo');
  expect(await resourcesOf('anna')).toEqual(['/ws/1', '/ws/10']);
});

test('no page reads all roles, groups or closed resources', async ({ node, page }) => {
  const others = Array.from({ length: 400 }, (_, i) => [
    { create_scoped_role: { scope: `/ws/other-${i}`, name: 'reviewer' } },
    { create_scoped_group: { scope: `/ws/other-${i}`, name: 'group:eng' } },
    { close_resource: { resource_uri: `/ws/other-${i}/private` } },
  ]);
  const { at } = await setUp(node, [
    { grant: { user_id: 'root', resource_uri: '/', roles: ['viewer'] } },
    ...others.flat(),
  ]);
  await signIn(page, node, at('/console/'));
  const seen = new Set<string>();
  await page.route(/-service\/v1\//, async (route) => {
    if (route.request().url().includes('/events')) return route.continue();
    const response = await route.fetch();
    for (const [name] of (await response.text()).matchAll(/other-\d+/g)) seen.add(name);
    return route.fulfill({ response });
  });
  for (const [path, content] of [
    ['roles', 'reviewer@/ws/10'],
    ['groups', 'group:eng@/ws/10'],
    ['resource?uri=/', 'and more, where inheritance is blocked'],
    ['resource?uri=/ws', 'More groups…'],
    ['principal?id=root', 'and more, where inheritance is blocked'],
    ['role?name=viewer', 'and more, where inheritance is blocked'],
  ] as const) {
    await open(page, at(path));
    await expect(page.locator('main')).toContainText(content);
  }
  await open(page, at('resource?uri=/ws/10'));
  await page.getByRole('button', { name: 'Grant access' }).click();
  await expectSuggestions(dialog(page).getByLabel('Roles'), 'view', ['reviewer@/ws/10', 'viewer']);
  expect(seen.size).toBeGreaterThan(0);
  expect(seen.size).toBeLessThan(150);
});

test('a tenant manages itself with its own key', async ({ node, page }) => {
  const { project, at } = await setUp(node, [
    { grant: { user_id: 'group:engagement', resource_uri: '/ws/1', roles: ['viewer'] } },
  ]);
  const env = { ...process.env, REMIT_ADDR: node.grpc, REMIT_KEY: rootKey };
  const key = execFileSync(remit, ['key', 'create', 'acme', '--scope', '/ws/1', '--project', project], {
    env,
    stdio: 'pipe',
  });
  allowError(/status of 404/); // a denied request would fail this test
  await signIn(page, node, at('/console/'), String(key).trim());
  await expect(page.getByRole('region', { name: 'Your resources' }).getByRole('link')).toHaveText(['/ws/1']);
  const menu = (name: string) => page.locator('#menu').getByRole('link', { name, exact: true });
  await expect(menu('Principals')).toHaveCount(0);

  await menu('Roles').click();
  await expect(rows(page)).toHaveText(['viewer', 'reviewer@/ws/1']);
  await page.getByRole('button', { name: 'New role' }).click();
  await dialog(page).getByLabel('Name').fill('guest');
  await expectSuggestions(dialog(page).getByLabel('Permissions'), 'read', ['doc.read']);
  await expectSuggestions(dialog(page).getByLabel('Included roles'), 'view', ['reviewer@/ws/1', 'viewer']);
  await dialog(page).getByLabel('Included roles').fill('viewer');
  await dialog(page).getByLabel('Included roles').press('Enter');
  await submit(page, 'Create');
  await page.getByRole('link', { name: 'viewer', exact: true }).click();
  await expect(page.locator('.access')).toContainText('/ws/1/docs');
  await expect(page.getByRole('button', { name: 'Edit' })).toHaveCount(0);

  await menu('Groups').click();
  await expect(rows(page)).toHaveText(['group:eng@/ws/1']);
  await rows(page).getByRole('link').click();
  await page.getByRole('button', { name: 'Add members' }).click();
  await dialog(page).getByLabel('Members').fill('carl');
  await dialog(page).getByLabel('Members').press('Enter');
  await submit(page, 'Add');
  await expect(page.getByRole('list', { name: 'Members' }).getByRole('link')).toHaveText(['anna', 'ben', 'carl']);

  await page.getByRole('link', { name: 'anna' }).click();
  await expect(page.locator('.access')).toContainText('/ws/1/docs');
  await expect(page.getByText('Member of')).toContainText('group:eng@/ws/1');
  await expect(page.locator('main')).not.toContainText('/ws/10');
  await page.getByRole('button', { name: 'Remove from a resource' }).click();
  await expect(page.getByRole('region', { name: 'Preview' })).toContainText('anna loses doc.read on /ws/1');
  await submit(page, 'Remove');
  await expect(page.getByText('anna has no access here')).toBeVisible();

  await menu('Resources').click();
  await page.getByRole('button', { name: 'Grant access' }).click();
  await dialog(page).getByLabel('Principal').fill('dora');
  await dialog(page).getByLabel('Roles').fill('guest@/ws/1');
  await dialog(page).getByLabel('Roles').press('Enter');
  await submit(page, 'Grant');
  await expect(rows(page)).toHaveText(['dora', 'ben', 'carl', 'group:engagement']);
  await expect(page.getByText('stores no members')).toHaveCount(0); // they are only hidden from this key
  await page.getByRole('button', { name: 'Revoke on /ws/1 from dora' }).click();
  await expect(page.getByRole('region', { name: 'Preview' })).toContainText('dora loses doc.read on /ws/1');
  await submit(page, 'Revoke');

  await menu('History').click();
  await expect(newest(page)).toContainText('Revoked role guest@/ws/1 from dora on /ws/1');
  await expect(page.locator('main')).not.toContainText('/ws/10');
});
