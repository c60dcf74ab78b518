// The Check page shows the node's cause of a denial, and never an earlier answer.
import type { Page } from '@playwright/test';
import { expect, open, test } from './fixtures';
import { project, type Node } from './node';

const apply = (node: Node, ...changes: object[]) =>
  node.call('POST', '/changes-service/v1/changes', { project_name: project, changes });
const causeOn = (page: Page) => page.getByRole('group', { name: 'Cause' });
const decision = (page: Page, name: string) => page.getByRole('heading', { name, exact: true });
const check = (page: Page) => page.getByRole('button', { name: 'Check', exact: true }).click();

test('Check asks the node again, and Back returns to the earlier check', async ({ node, signedIn: page }) => {
  const grant = { user_id: 'ida', resource_uri: '/again', permissions: ['document.read'] };
  await apply(node, { grant });
  await open(page, 'check?principal=ida&permission=document.read&uri=/again/1');
  await expect(decision(page, 'Allowed')).toBeVisible();

  await apply(node, { revoke: grant });
  await check(page);
  await expect(decision(page, 'Denied')).toBeVisible();
  await expect(causeOn(page)).toContainText('The grant of document.read on /again to ida was revoked.');

  await page.getByLabel('Principal', { exact: true }).fill('alice');
  await page.getByLabel('Resource', { exact: true }).fill('/project/456');
  await check(page);
  await expect(decision(page, 'Allowed')).toBeVisible();
  await page.goBack();
  await expect(decision(page, 'Denied')).toBeVisible();
  await expect(page.getByLabel('Principal', { exact: true })).toHaveValue('ida');
});

test('a denial names the grant that expired, the group that was left and the link that is gone', async ({
  node,
  signedIn: page,
}) => {
  const read = { permissions: ['document.read'] };
  const membership = { name: 'group:lost', members: ['lars'] };
  const link = { resource_uri: '/lost/doc', parent_uri: '/lost-folder' };
  await apply(
    node,
    { set_display_name: { resource_uri: '/lost', display_name: 'Lost and found' } },
    { create_group: { name: membership.name } },
    { add_members: membership },
    { grant: { user_id: membership.name, resource_uri: '/lost', ...read } },
    { grant: { user_id: 'lena', resource_uri: link.parent_uri, ...read } },
    { link_resource: link },
  );
  await apply(node, { remove_members: membership });
  await apply(node, { unlink_resource: link });
  // The expiry must not have passed when the node gets it.
  await expect(() =>
    apply(node, {
      grant: { user_id: 'lara', resource_uri: '/lost', ...read },
      until: new Date(Date.now() + 1500).toISOString(),
    }),
  ).toPass();

  for (const [principal, cause] of [
    ['lars', 'lars is no longer in group:lost, which gives document.read.'],
    ['lena', 'lena had document.read through /lost-folder, from which /lost/doc was unlinked.'],
    ['lara', 'The grant of document.read on "Lost and found" to lara expired at 20'],
  ] as const) {
    await open(page, `check?principal=${principal}&permission=document.read&uri=/lost/doc`);
    await expect(page.getByLabel('Principal', { exact: true })).toHaveValue(principal);
    await expect(async () => {
      await check(page);
      await expect(causeOn(page)).toContainText(cause, { timeout: 3000 });
    }).toPass();
    await expect(page.locator('main')).not.toContainText(/spelling|Did you mean|Check instead/);
  }
});

test('a suggested name keeps the actor and the values', async ({ node, signedIn: page }) => {
  const limited = { resource_uri: '/meant', roles: ['up_to_500'] };
  await apply(
    node,
    { create_role: { name: 'up_to_500', permissions: ['document.read'] } },
    { set_role_conditions: { role: 'up_to_500', conditions: ['amount <= 500'] } },
    { grant: { user_id: 'margarete', ...limited } },
    { grant: { user_id: 'agent:meant', ...limited } },
  );
  await open(page, 'check?principal=margarethe&permission=document.read&uri=/meant&actor=agent:meant&values=amount=3');
  await causeOn(page).getByRole('link', { name: 'margarete' }).click();
  await expect(decision(page, 'Allowed')).toBeVisible();
  await expect(decision(page, 'agent:meant is allowed')).toBeVisible();
});
