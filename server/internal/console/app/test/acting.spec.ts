// Somebody acts for somebody else, and roles have conditions.
import type { Page } from '@playwright/test';
import { allowError, expect, open, test, unfold } from './fixtures';
import { project } from './node';

const ask = (page: Page, more: string) =>
  open(page, `check?principal=zoe&permission=document.read&uri=/acted/1${more && `&${more}`}`);

test('a check says whose right is missing, and which condition is not met', async ({ node, signedIn: page }) => {
  const change = (changes: object[]) =>
    node.call('POST', '/changes-service/v1/changes', { project_name: project, changes });
  await change([
    { create_role: { name: 'limited', permissions: ['document.read'] } },
    { set_role_conditions: { role: 'limited', conditions: ['amount <= 500'] } },
    { grant: { user_id: 'zoe', resource_uri: '/acted', roles: ['limited'] } },
  ]);
  await open(page, 'check');
  await page.getByLabel('Principal', { exact: true }).fill('zoe');
  await page.getByLabel('Permission', { exact: true }).fill('document.read');
  await page.getByLabel('Resource', { exact: true }).fill('/acted/1');
  await page.getByText('More options').click();
  await page.getByLabel('Actor').fill('agent:1');
  await page.getByLabel('Values').fill('amount=300, region=eu');
  await page.getByRole('button', { name: 'Check' }).click();
  await expect(page.getByRole('heading', { name: 'Denied', exact: true })).toBeVisible();
  await expect(page.getByRole('group', { name: 'Cause' })).toContainText('agent:1');
  await unfold(page);
  await expect(page.getByRole('heading', { name: 'zoe is allowed', exact: true })).toBeVisible();
  await expect(page.getByRole('heading', { name: 'agent:1 is denied' })).toBeVisible();

  await page.getByRole('button', { name: 'Grant access' }).click();
  await expect(page.getByRole('dialog').getByLabel('Principal', { exact: true })).toHaveValue('agent:1');
  await page.getByRole('dialog').getByRole('button', { name: 'Grant', exact: true }).click();
  await expect(page.getByRole('heading', { name: 'Allowed', exact: true })).toBeVisible();

  await ask(page, 'values=amount=700');
  await expect(page.getByText('limited on /acted applies only if amount <= 500, and amount is 700.')).toBeVisible();
  await expect(page.getByRole('button', { name: 'Grant access' })).toHaveCount(0);
  await ask(page, '');
  await expect(page.getByText('and the request has no value for amount.')).toBeVisible();

  await open(page, 'resource?uri=/acted');
  await expect(page.getByRole('row', { name: /zoe/ })).toContainText('if amount <= 500');
});

test('a key is bound to who acts with it', async ({ signedIn: page }) => {
  await open(page, 'keys');
  await page.getByRole('button', { name: 'New API key' }).first().click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Name').fill('invoices');
  await dialog.getByLabel('Actor').fill('agent:invoices');
  await expect(dialog.getByLabel('Admin role')).toHaveCount(0);
  await dialog.getByRole('button', { name: 'Create' }).click();
  await dialog.getByRole('button', { name: 'Done' }).click();
  await expect(page.getByRole('row', { name: /invoices/ })).toContainText('Bound to agent:invoices');
});

test('editing a role keeps the conditions of an included one', async ({ node, signedIn: page }) => {
  allowError(/status of 400/); // the node rejects the mistakes
  const changes = [
    { create_role: { name: 'own', permissions: ['document.read'] } },
    { set_role_conditions: { role: 'own', conditions: ['author is principal'] } },
    { create_role: { name: 'outer', included_roles: { roles: ['own'] } } },
  ];
  await node.call('POST', '/changes-service/v1/changes', { project_name: project, changes });
  await open(page, 'role?name=outer');
  await expect(page.getByText('Conditional permissions')).toBeVisible();
  await page.getByRole('button', { name: 'Edit', exact: true }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Conditions').fill('owner = $principal');
  await expect(dialog.getByText("did you mean 'owner is principal'?")).toBeVisible();
  await dialog.getByLabel('Conditions').fill('status != draft and owner is principal');
  await dialog.getByRole('button', { name: 'Save' }).click();
  await expect(dialog).toBeHidden();
  const role = await node.call('GET', '/permissions-service/v1/roles/outer', { project_name: project });
  expect(role).toMatchObject({ permissions: [], conditions: ['status != draft', 'owner is principal'] });
});

test('a condition that looks like a pattern needs quotes', async ({ signedIn: page }) => {
  allowError(/status of 400/); // the node rejects the mistake
  await open(page, 'roles');
  await page.getByRole('button', { name: 'New role' }).click();
  await page.getByRole('dialog').getByLabel('Name', { exact: true }).fill('outside');
  await page.getByRole('dialog').getByLabel('Conditions').fill('ip not in 10.0.0.0/8');
  await expect(page.getByRole('dialog').getByText('10.0.0.0/8 looks like an IP range')).toBeVisible();
  await page.getByRole('dialog').getByLabel('Conditions').fill('ip not in "10.0.0.0/8"');
  await page.getByRole('dialog').getByRole('button', { name: 'Create' }).click();
  await expect(page.getByRole('dialog')).toBeHidden();
});

test('conditions are split at "and", and "or" is rejected', async ({ node, signedIn: page }) => {
  allowError(/status of 400/); // the node rejects the mistakes
  await open(page, 'roles');
  await page.getByRole('button', { name: 'New role' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Name', { exact: true }).fill('joined');
  for (const text of ['region = eu or region = us', 'region = eu, amount <= 5', 'region != eu, us']) {
    await dialog.getByLabel('Conditions').fill(text);
    await dialog.getByRole('button', { name: 'Create' }).click();
    await expect(dialog.getByText(`'${text}'`).filter({ hasText: 'quote it' }).first()).toBeVisible();
  }
  await dialog.getByLabel('Conditions').fill('dept = Research and Development and amount<=5\nq = "a and b = c"');
  await dialog.getByRole('button', { name: 'Create' }).click();
  await expect(dialog).toBeHidden();
  const role = await node.call('GET', '/permissions-service/v1/roles/joined', { project_name: project });
  expect(role).toMatchObject({ conditions: ['dept = Research and Development', 'amount <= 5', 'q = a and b = c'] });
});
