// Whatever copies, reviews or revokes grants sees those that give nothing now, too.
import type { Page } from '@playwright/test';
import { allowError, choose, expect, open, saved, signIn, test } from './fixtures';
import { project, sample, startNodes, type Node } from './node';

const dialog = (page: Page) => page.getByRole('dialog');
const button = (page: Page, name: string) => dialog(page).getByRole('button', { name, exact: true });

const apply = (node: Node, changes: object[]) =>
  node.call('POST', '/changes-service/v1/changes', { project_name: project, changes });

const grant = (user: string, uri: string, roles: string[], until?: string) => ({
  grant: { user_id: user, resource_uri: uri, roles },
  until,
});

const stop = (node: Node, principal: string, inProject = project) =>
  node.call('POST', '/access-service/v1/principals/stop', { project_name: inProject, principal_id: principal });

/** roles creates an empty role and a conditional one. */
const roles = (prefix: string) => [
  { create_role: { name: `${prefix} empty` } },
  { create_role: { name: `${prefix} limited`, permissions: ['document.read'] } },
  { set_role_conditions: { role: `${prefix} limited`, conditions: ['amount <= 500'] } },
];

async function grantsOf(node: Node, principal: string): Promise<string[]> {
  const path = `/permissions-service/v1/permissions/assignments/principal/${encodeURIComponent(principal)}`;
  const { assignments } = await node.call('GET', path, { project_name: project, consistency: 'FULLY_CONSISTENT' });
  return assignments.flatMap((one: { resource_uri: string; roles: { name: string; until?: string }[] }) =>
    one.roles.map((role) => [one.resource_uri, role.name, role.until?.slice(0, 4)].filter(Boolean).join(' ')),
  );
}

test('who keeps access to a closed resource keeps all stored grants', async ({ node, signedIn: page }) => {
  await apply(node, [
    ...roles('keep'),
    grant('keeps_stopped', '/keep', ['accountant', 'keep empty', 'keep limited']),
    grant('keeps_ends', '/*/a', ['accountant'], '2100-01-01'),
    grant('keeps_ends', '/keep', ['accountant', 'editor_of_documents'], '2090-01-01'),
    grant('keeps_ends', '/keep/a', ['editor_of_documents']),
  ]);
  await stop(node, 'keeps_stopped');
  await open(page, 'resource?uri=/keep/a');
  await choose(page, 'Block inheritance');
  await dialog(page).getByLabel('Keep keeps_stopped').check();
  await dialog(page).getByLabel('Keep keeps_ends').check();
  await dialog(page).getByLabel('Reason', { exact: true }).fill('private');
  await button(page, 'Block inheritance').click();
  await expect(page.getByText('Inheritance is blocked at /keep/a')).toBeVisible();
  const there = async (principal: string) =>
    (await grantsOf(node, principal)).filter((one) => one.startsWith('/keep/a '));
  expect(await there('keeps_stopped')).toEqual(['/keep/a accountant', '/keep/a keep empty', '/keep/a keep limited']);
  expect(await there('keeps_ends')).toEqual(['/keep/a accountant 2100', '/keep/a editor_of_documents']);
});

test('a review has all stored grants and memberships, and its report their restrictions', async ({
  node,
  signedIn: page,
}) => {
  await apply(node, [
    ...roles('audit'),
    { create_group: { name: 'group:audit inner' } },
    { create_group: { name: 'group:audit' } },
    { add_members: { name: 'group:audit inner', members: ['twice'] } },
    { add_members: { name: 'group:audit', members: ['twice', 'group:audit inner'] } },
    grant('group:audit', '/audit', ['audit empty']),
    grant('halted', '/audit', ['accountant']),
    grant('mixed', '/audit', ['accountant', 'audit empty']),
    grant('bounded', '/audit', ['audit limited']),
  ]);
  await stop(node, 'halted');
  await open(page, 'review?uri=/audit');
  const row = (name: string) => page.getByRole('row', { name: new RegExp(`^${name}`) });
  await expect(row('twice')).toHaveCount(2);
  await expect(row('halted')).toContainText('stopped or deactivated');
  await row('halted').getByLabel('remove').check();
  await row('mixed').getByLabel('remove').check();
  await page.getByRole('button', { name: 'Keep all remaining' }).click();
  await page.getByLabel('Your name').fill('Grace');

  // A decision does not cover a role that came into the grant afterwards.
  allowError(/status of 4(00|09|12)/);
  await apply(node, [grant('mixed', '/audit', ['editor_of_documents'])]);
  await page.getByRole('button', { name: 'Sign review' }).click();
  await expect(page.getByRole('alert')).toContainText('1 entry changed (mixed)');
  await row('mixed').getByLabel('remove').check();
  await page.getByRole('button', { name: 'Sign review' }).click();

  const { rows } = await saved(page, 'Download report');
  const starts = rows.map((cells) => cells.slice(0, 2));
  expect(starts).toContainEqual(['bounded', 'audit limited if amount <= 500']);
  expect(starts).toContainEqual(['Stopped or deactivated (all checks denied)', 'halted']);
  expect([await grantsOf(node, 'halted'), await grantsOf(node, 'mixed')]).toEqual([[], []]);
});

test('the pages of a principal, a role, a permission and everyone have grants that give nothing now', async ({
  node,
  signedIn: page,
}) => {
  await apply(node, [
    ...roles('page'),
    grant('paused', '/page', ['page empty', 'page limited']),
    grant('partly', '/page', ['accountant', 'page empty']),
    { grant: { everyone: true, resource_uri: '/page/public', roles: ['page empty'] } },
  ]);
  await stop(node, 'paused');
  await open(page, 'role?name=page empty');
  await expect(page.getByRole('rowheader')).toHaveText([/partly/, /paused.*stopped or deactivated/, /everyone/]);

  await open(page, 'permission?name=document.read');
  await expect(page.getByRole('row', { name: /^paused/ })).toContainText('page limited if amount <= 500');

  await open(page, 'resource?uri=/page');
  await page.getByRole('button', { name: 'Revoke on /page from partly' }).click();
  await expect(dialog(page)).toContainText('The principal keeps page empty on the same resource.');
  await button(page, 'Cancel').click();

  await open(page, 'everyone');
  await page.getByRole('button', { name: /^Revoke on \/page\/public/ }).click();
  await button(page, 'Revoke').click();
  await expect(dialog(page)).toHaveCount(0);

  await open(page, 'principal?id=paused');
  await expect(page.getByText('paused is stopped or deactivated')).toBeVisible();
  await expect(page.getByRole('row', { name: /^\/page/ })).toContainText('page empty, page limited if amount <= 500');
  await page.getByRole('button', { name: 'Revoke on /page from paused' }).click();
  await button(page, 'Revoke').click();
  await expect(dialog(page)).toHaveCount(0);
  expect(await grantsOf(node, 'paused')).toEqual([]);
});

test('a stopped key still shows its admin role', async ({ node, signedIn: page }) => {
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  const { api_key: key } = await node.call('POST', `/organisation-service/v1/organisation/${organisation.id}/api-key`, {
    project_name: 'remit',
    name: 'resting',
    role: 'editor',
  });
  await stop(node, `key:${key.id}`, 'remit');
  await open(page, 'keys');
  await expect(page.getByRole('row', { name: /resting/ })).toContainText(/editor.*stopped/);
  await open(page, 'escalations');
  await expect(page.getByRole('complementary').getByRole('listitem').filter({ hasText: 'resting' })).toContainText(
    'stopped',
  );
});

test('a removal says that provisioned groups are left', async ({ page }) => {
  // A provider changes the first page for all, so it gets a node of its own.
  const { nodes, end } = await startNodes(1, ['--private-issuers', '127.0.0.1']);
  try {
    const node = nodes[0]!;
    await sample(node);
    const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
    const keys = `/organisation-service/v1/organisation/${organisation.id}/api-key`;
    const { api_key: key } = await node.call('POST', keys, { project_name: 'remit', name: 'scim' });
    // Nobody signs in, so any issuer does.
    const provider = { name: 'corp', issuer: node.url, audiences: ['remit'], scim_key_id: key.id };
    await node.call('PUT', '/identity-service/v1/providers', { provider });
    const scim = (kind: string, body: object) =>
      node.call(
        'POST',
        `/scim/v2/${kind}s`,
        { schemas: [`urn:ietf:params:scim:schemas:core:2.0:${kind}`], ...body },
        key.key,
      );
    const { id } = await scim('User', { userName: 'ben' });
    await scim('Group', { displayName: 'staff', members: [{ value: id }] });
    await apply(node, [
      grant('group:corp/staff', '/staff', ['accountant']),
      grant('corp/ben', '/own', ['accountant'], '2100-01-01'),
    ]);

    await signIn(page, node);
    await open(page, 'principal?id=corp/ben');
    await page.getByRole('button', { name: 'Remove all access' }).click();
    await expect(dialog(page)).toContainText('corp/ben stays in group:corp/staff');
    await button(page, 'Remove all access').click();
    const proof = page.getByRole('region', { name: 'Some access remains' });
    await expect(proof).toContainText('corp/ben stays in group:corp/staff');
    const { rows } = await saved(page, 'Download report');
    expect(rows).toContainEqual(['Finding', expect.stringContaining('stays in group:corp/staff'), null, null]);
    expect(rows).toContainEqual([project, '/own', expect.stringMatching(/^accountant until .*2100/), null]);
    await page.goto('about:blank');
  } finally {
    await end();
  }
});
