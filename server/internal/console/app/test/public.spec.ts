// What everyone has, and resources that are closed to whoever was granted something above them.
import type { Page } from '@playwright/test';
import { allowError, choose, expect, open, test } from './fixtures';
import { project, type Node } from './node';

const dialog = (page: Page) => page.getByRole('dialog');
const effect = (page: Page) => page.getByRole('region', { name: 'Preview' });
const button = (page: Page, name: string) => dialog(page).getByRole('button', { name, exact: true });

const grant = (who: object, uri: string, roles = ['accountant']) => ({ grant: { ...who, resource_uri: uri, roles } });

const apply = (node: Node, changes: object[]) =>
  node.call('POST', '/changes-service/v1/changes', { project_name: project, changes });

const allowed = async (node: Node, who: object, permission: string, uri: string) => {
  const checks = [{ ...who, permission, resource_uri: uri }];
  const { results } = await node.call('POST', '/access-service/v1/batch-check', {
    project_name: project,
    checks,
    consistency: 'FULLY_CONSISTENT',
  });
  return results[0].allowed as boolean;
};

test('everyone can be given something, and is not somebody of that name', async ({ node, signedIn: page }) => {
  await apply(node, [grant({ user_id: 'everyone' }, '/public/desk', ['editor_of_documents'])]);
  await open(page, 'resource?uri=/public');
  await page.getByRole('button', { name: 'Grant access' }).first().click();
  await dialog(page).getByLabel('Everyone').check();
  await expect(dialog(page).getByLabel('Principal', { exact: true })).toBeDisabled();
  await expect(dialog(page)).toContainText('This grant is public');
  await dialog(page).getByLabel('Permissions', { exact: true }).fill('document.read');
  await page.keyboard.press('Enter');
  await dialog(page).getByText('Preview who gains access').click();
  await expect(effect(page).getByRole('status')).toHaveText('Everyone gains access');
  await button(page, 'Grant').click();
  await expect(dialog(page)).toHaveCount(0);
  expect(await allowed(node, { everyone: true }, 'document.read', '/public/1')).toBe(true);

  await open(page, 'resource?uri=/public/desk');
  const rows = page.getByRole('rowheader');
  await expect(rows.filter({ hasText: 'including anonymous users' })).toHaveCount(1);
  await expect(rows).toHaveCount(2);

  // Somebody has it like everyone, and loses it only with everyone.
  await open(page, 'principal?id=nobody knows me');
  await expect(page.getByRole('row', { name: /public/ })).toContainText('everyone');
  await expect(page.getByRole('button', { name: /^Revoke/ })).toHaveCount(0);
  await open(page, 'check');
  await page.getByText('More options').click();
  await page.getByLabel('Check as an anonymous user').check();
  await page.getByLabel('Permission', { exact: true }).fill('document.read');
  await page.getByLabel('Resource', { exact: true }).fill('/public/1');
  await page.getByRole('button', { name: 'Check' }).click();
  await expect(page.getByRole('heading', { name: 'Allowed', exact: true })).toBeVisible();

  await open(page, 'everyone');
  await page.getByRole('button', { name: /^Revoke on \/public from everyone,/ }).click();
  await expect(effect(page).getByRole('status')).toHaveText('Everyone loses access');
  await button(page, 'Revoke').click();
  await expect(page.getByText('No public grants')).toBeVisible();
  expect(await allowed(node, { everyone: true }, 'document.read', '/public/1')).toBe(false);
  expect(await allowed(node, { principal_id: 'everyone' }, 'document.read', '/public/desk')).toBe(true);
  await open(page, 'history?uri=/public');
  await expect(page.locator('main .events li').first()).toContainText('Revoked document.read from everyone on /public');
});

test('a resource is closed, without those who keep it, and opened', async ({ node, signedIn: page }) => {
  await apply(node, [
    grant({ user_id: 'loses' }, '/w'),
    grant({ user_id: 'keeps' }, '/w'),
    { ...grant({ user_id: 'keeps' }, '/*/pay/may', ['editor_of_documents']), until: '2100-01-01' },
    grant({ user_id: 'inside' }, '/w/pay'),
    grant({ everyone: true }, '/w', ['editor_of_documents']),
  ]);
  const may = (who: string) => allowed(node, { principal_id: who }, 'payroll.read', '/w/pay/may');
  await open(page, 'resource?uri=/w/pay');
  await choose(page, 'Block inheritance');
  await expect(effect(page).getByRole('status')).toHaveText('Everyone loses access');
  await expect(effect(page)).toContainText(/keeps loses [\w., ]*payroll\.read on \/w\/pay/);
  await expect(dialog(page).getByRole('checkbox')).toHaveCount(3);
  await dialog(page).getByLabel('Keep keeps').check();
  await dialog(page).getByLabel('Keep everyone').check();
  await expect(effect(page).getByRole('status')).toHaveText('1 principal loses access');
  await dialog(page).getByLabel('Reason', { exact: true }).fill('salaries');
  await button(page, 'Block inheritance').click();
  await expect(page.getByText('Inheritance is blocked at /w/pay')).toBeVisible();
  expect([await may('loses'), await may('keeps'), await may('inside')]).toEqual([false, true, true]);
  const { assignments } = await node.call('GET', '/permissions-service/v1/permissions/assignments/principal/keeps', {
    project_name: project,
    below: '/w/pay/may',
    limit: '100',
  });
  expect(assignments.map((one: { resource_uri: string }) => one.resource_uri)).toContain('/w/pay/may');

  await open(page, 'check?principal=loses&permission=payroll.read&uri=/w/pay/may');
  await expect(
    page.getByText('/w/pay is closed, which blocks the grant of role accountant on /w to loses.'),
  ).toBeVisible();
  await open(page, 'principal?id=loses');
  await expect(page.getByText('Inherited access does not apply to /w/pay')).toBeVisible();

  await open(page, 'resource?uri=/w/pay');
  await choose(page, 'Restore inheritance');
  await expect(effect(page)).toContainText('loses gains payroll.read on /w/pay');
  await button(page, 'Restore inheritance').click();
  await expect(dialog(page).getByLabel('Reason', { exact: true })).toBeFocused(); // nothing happens without a reason
  await dialog(page).getByLabel('Reason', { exact: true }).fill('the salaries are public now');
  await button(page, 'Restore inheritance').click();
  await expect(page.getByText('Inheritance is blocked at /w/pay')).toHaveCount(0);
  expect(await may('loses')).toBe(true);

  await open(page, 'history?uri=/w/pay');
  const event = page.locator('main .events li').first();
  await expect(event).toContainText('Restored inheritance at /w/pay');
  await event.getByRole('button', { name: /^Undo/ }).click();
  await expect(effect(page)).toContainText('loses loses payroll.read on /w/pay');
  await button(page, 'Undo').click();
  await expect(dialog(page)).toHaveCount(0);
  expect(await may('loses')).toBe(false);
});

test('who lost access meanwhile does not keep it', async ({ node, signedIn: page }) => {
  allowError(/status of 400/);
  await apply(node, [grant({ user_id: 'left' }, '/left'), grant({ user_id: 'stays' }, '/left')]);
  await open(page, 'resource?uri=/left/plan');
  await choose(page, 'Block inheritance');
  await dialog(page).getByLabel('Keep left').check();
  await dialog(page).getByLabel('Keep stays').check();
  await expect(effect(page).getByRole('status')).toHaveText('Nobody gains or loses access');
  await apply(node, [{ revoke: { user_id: 'left', resource_uri: '/left', roles: ['accountant'] } }]);
  await dialog(page).getByLabel('Reason', { exact: true }).fill('salaries');
  await button(page, 'Block inheritance').click();
  await expect(dialog(page).getByRole('alert')).toContainText('confirm again');
  await expect(dialog(page).getByLabel('Keep left')).toHaveCount(0);
  await expect(effect(page).getByRole('status')).toHaveText('Nobody gains or loses access');
  await button(page, 'Block inheritance').click();
  await expect(dialog(page)).toHaveCount(0);
  expect(await allowed(node, { principal_id: 'stays' }, 'payroll.read', '/left/plan')).toBe(true);
  expect(await allowed(node, { principal_id: 'left' }, 'payroll.read', '/left/plan')).toBe(false);
});
