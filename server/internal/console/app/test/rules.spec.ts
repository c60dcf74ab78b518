// Requirements, reserved permissions, stops on resources and IP ranges: as the project's administrator sees them, and as a tenant.
import { execFileSync } from 'node:child_process';
import type { Page } from '@playwright/test';
import { expectAccessible } from './accessible';
import { allowError, choose, expect, open, saved, signIn, test, unfold } from './fixtures';
import { remit, rootKey, type Node } from './node';

const grant = (user: string, uri: string, ...permissions: string[]) => ({
  grant: { ...(user ? { user_id: user } : { everyone: true }), resource_uri: uri, permissions },
});
const requires = (permission: string, required: string, on = '') => ({
  update_permission_rules: { permission, add_requirements: [{ permission: required, on }] },
});

async function setUp(node: Node, more: object[]) {
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  const project = `rules-${crypto.randomUUID().slice(0, 8)}`;
  await node.call('POST', `/organisation-service/v1/organisation/${organisation.id}/project`, { name: project });
  const change = (...changes: object[]) =>
    node.call('POST', '/changes-service/v1/changes', { project_name: project, changes });
  await change(
    ...['issue.read', 'issue.edit', 'issue.visible', 'plan.pro'].map((name) => ({ create_permission: { name } })),
    ...['issue.visible', 'plan.pro'].map((permission) => ({ update_permission_rules: { permission, reserved: true } })),
    grant('anna', '/ws/1', 'issue.read', 'issue.edit'),
    ...more,
  );
  return { project, change, at: (path: string) => `${path}&project=${project}` };
}

const dialog = (page: Page) => page.getByRole('dialog');
const region = (page: Page, name: string) => page.getByRole('region', { name, exact: true });
const button = (page: Page, name: string | RegExp) => page.getByRole('button', { name });
const cause = (page: Page) => page.getByRole('group', { name: 'Cause' });
const requirements = (page: Page) => page.getByRole('list', { name: 'Requirements' });
const reason = (page: Page) => dialog(page).getByLabel('Reason', { exact: true }).fill('agreed');
const submit = async (page: Page) => {
  await dialog(page).locator('[type=submit]').click();
  await expect(dialog(page)).toBeHidden();
};

/** expectUsable also fails if the page scrolls sideways. With SCREENSHOTS, it saves one in that directory. */
async function expectUsable(page: Page, what: string) {
  await expectAccessible(page, what);
  expect.soft(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), what).toBe(true);
  if (process.env.SCREENSHOTS)
    await page.screenshot({ path: `${process.env.SCREENSHOTS}/${what}.png`, fullPage: true });
}

test('a requirement is added, explained, met and cut off', async ({ node, page }) => {
  const { at, change } = await setUp(node, [
    { create_role: { name: 'reader', permissions: ['issue.read'] } },
    { create_role: { name: 'office', permissions: ['issue.visible'] } },
    grant('group:sso', '/ws/1', 'issue.read'),
  ]);
  allowError(/status of 404/); // the preview of a name that is still being typed
  await signIn(page, node, at('/console/permission?name=issue.read'));
  await button(page, 'Edit').click();
  for (const [permission, on] of [
    ['issue.visible', ''],
    ['plan.pro', '/ws/*'],
  ] as const) {
    await button(page, 'Add requirement').click();
    await page.getByLabel('Required permission').last().fill(permission);
    await page.getByLabel('Checked on').last().fill(on);
  }
  await expect(region(page, 'Preview')).toContainText('anna loses issue.read on /ws/1');
  await expectUsable(page, 'editing requirements');
  await submit(page);
  await expect(page.locator('.facts')).toContainText('issue.visible, plan.pro on /ws/*');

  await open(page, at('check?principal=ben&permission=issue.read&uri=/other'));
  await unfold(page);
  await expect(requirements(page)).toContainText('No path on or above /other matches /ws/*');
  await expect(page.locator('.answer')).toContainText('A grant alone would not help');
  await expect(button(page, /^Grant/)).toHaveCount(0);

  await open(page, at('check?principal=anna&permission=issue.read&uri=/ws/1/i/1'));
  await expect(cause(page)).toContainText('issue.read requires issue.visible, but anna does not have');
  await unfold(page);
  await expect(requirements(page).locator('li')).toHaveText([/visible is reserved/, /pro is reserved/]);
  await expect(button(page, /^Grant/)).toHaveCount(0);
  await change(
    ...['issue.visible', 'plan.pro'].map((permission) => ({
      update_permission_rules: { permission, reserved: false },
    })),
  );
  await open(page, at('permission?name=plan.pro'));
  await open(page, at('check?principal=anna&permission=issue.read&uri=/ws/1/i/1'));
  await expect(button(page, /^Grant/)).toHaveText(['Grant issue.visible']);
  await unfold(page);
  await expectUsable(page, 'unmet requirements');
  const visible = { user_id: 'anna', resource_uri: '/ws/1/i/1', permissions: ['issue.visible'] };
  await change({ grant: visible });
  await button(page, /^Check$/).click();
  await button(page, 'Grant plan.pro').click();
  await expect(dialog(page).getByLabel('Resource', { exact: true })).toHaveValue('/ws/1');
  await dialog(page).getByLabel('Everyone').check();
  await expect(dialog(page)).toContainText('Everyone will meet the requirement of plan.pro');
  await expect(dialog(page)).not.toContainText('This grant is public');
  await dialog(page).getByLabel('Roles').fill('reader');
  await page.keyboard.press('Enter');
  await expect(dialog(page)).toContainText('This grant is public');
  await button(page, 'Remove reader').click();
  await submit(page);
  await change({ revoke: visible });

  await open(page, at('role?name=office'));
  await button(page, 'Edit').click();
  await page.getByLabel('Conditions').fill('mfa = true and ip within 10.0.0.0/8, fd00::/8');
  await submit(page);
  await change({ grant: { user_id: 'anna', resource_uri: '/ws/1', roles: ['office'] } });
  const from = (ip: string) =>
    at(
      `check?principal=anna&permission=issue.read&uri=/ws/1/i/1&values=mfa=true,ip=${ip}`.replace(
        /=(true|10)/g,
        '%3D$1',
      ),
    );
  await open(page, from('10.1.2.3:80'));
  await expect(page.locator('.answer')).toContainText('ip is 10.1.2.3:80, which is not an IP address');
  await expect(button(page, /^Grant/)).toHaveCount(0);
  await open(page, from('10.1.2.3'));
  await expect(page.getByRole('heading', { name: 'Allowed' })).toBeVisible();
  await expect(requirements(page).locator('li')).toHaveText([/^met.*office if mfa/, /^met.*through everyone/]);
  await expectUsable(page, 'met requirements');

  await open(page, at('resource?uri=/ws/1/i/1&permission=issue.read'));
  await expect(page.getByRole('row', { name: 'anna' })).toContainText('issue.read if mfa = true and ip within');
  await expect(region(page, 'Who has access')).toContainText('Members of group:sso cannot be listed');
  await choose(page, 'Block inheritance');
  await expect(dialog(page)).toContainText('This also cuts off issue.visible');
  await expect(dialog(page)).not.toContainText('off plan.pro'); // it is checked above
  await page.getByLabel('Keep anna').check();
  await expect(dialog(page)).not.toContainText('cuts off');
  await button(page, 'Cancel').click();

  await button(page, 'Grant access').click();
  await dialog(page).getByLabel('Principal', { exact: true }).fill('ben');
  await dialog(page).getByLabel('Roles').fill('reader');
  await page.keyboard.press('Enter');
  await page.getByText('Preview who gains access').click();
  await expect(region(page, 'Preview')).toContainText(/ben would gain issue.read on .* required issue.visible/);
  await button(page, 'Cancel').click();

  await open(page, at('permission?name=issue.read'));
  await button(page, 'Edit').click();
  await button(page, 'Remove requirement issue.visible').click();
  await expect(region(page, 'Preview')).toContainText('anna gains issue.read');
  await reason(page);
  await submit(page);
  await open(page, at('history?'));
  await button(page, /^Undo Updated permission issue.read − requires issue.visible/).click();
  await submit(page);
  await open(page, at('permission?name=issue.visible'));
  await expect(page.locator('.facts')).toContainText(/Required by\s*issue.read/);
});

test('neither keeping access nor an explanation gets round a gate or a stop', async ({ node, page }) => {
  const { at, change } = await setUp(node, [
    requires('issue.read', 'issue.visible'),
    grant('', '/ws/*/gate', 'issue.visible'),
    grant('bob', '/ws/1/proj/3', 'issue.edit'),
    ...['gate', 'proj'].map((kind) => ({
      link_resource: { resource_uri: '/ws/1/i/9', parent_uri: `/ws/1/${kind}/3` },
    })),
    { stop_on_resource: { principal_id: 'bob', resource_uri: '/ws/1/proj/3' } },
  ]);
  await signIn(page, node, at('/console/check?principal=anna&permission=issue.read&uri=/ws/1/i/1'));
  await expect(cause(page)).toContainText('send that parent with the check');
  await expect(button(page, /^Grant/)).toHaveCount(0);

  await open(page, at('resource?uri=/ws/1/i/9'));
  await choose(page, 'Block inheritance');
  await expect(dialog(page)).toContainText('Its grants to everyone are not copied');
  await expect(dialog(page).getByRole('checkbox')).toHaveCount(2);
  await page.getByLabel('Keep bob').check();
  await expect(dialog(page)).toContainText('a copy would bypass the stop of bob on /ws/1/proj/3');
  await dialog(page).locator('[type=submit]').click();
  await expect(dialog(page).getByText('a copy would bypass')).toHaveCount(2);
  await change({ start_on_resource: { principal_id: 'bob', resource_uri: '/ws/1/proj/3' } });
  await button(page, 'Cancel').click();
  await choose(page, 'Block inheritance');
  await page.getByLabel('Keep bob').check();
  await submit(page);
  await expect(region(page, 'Who has access')).toContainText('bob');
});

test('stops are placed, listed, reviewed and lifted', async ({ node, page }) => {
  const { at, change } = await setUp(node, [
    { create_group: { name: 'group:eng' } },
    { add_members: { name: 'group:eng', members: ['anna', 'ben'] } },
    grant('group:eng', '/ws', 'issue.read'),
    { link_resource: { resource_uri: '/ws/2/shared', parent_uri: '/ws/1/f' } },
    { close_resource: { resource_uri: '/ws/3' } },
  ]);
  await signIn(page, node, at('/console/resource?uri=/ws/1'));
  await choose(page, 'Stop access');
  await dialog(page).getByLabel('Principal').fill('anna');
  await expect(region(page, 'Preview')).toContainText(/anna loses issue.* on \/ws\/1/);
  await expectUsable(page, 'placing a stop');
  await button(page, 'Place stop').click();
  await expect(dialog(page)).toContainText('anna still has issue.read on the linked resource /ws/2/shared');
  await submit(page);
  await choose(page, 'Stop access');
  await dialog(page).getByLabel('Everyone').check();
  await dialog(page).getByLabel('Deny').selectOption('some');
  await button(page, 'Place stop').click();
  await expect(dialog(page).getByRole('alert')).toHaveText('Choose a permission.');
  await dialog(page).getByLabel('Permissions', { exact: true }).fill('issue.edit');
  await page.keyboard.press('Enter');
  await submit(page);

  await open(page, at('resource?uri=/ws/1/f'));
  await expect(region(page, 'Stops').locator('tbody tr')).toHaveCount(2);
  await expect(region(page, 'Who has access').getByRole('rowheader')).toHaveText(['ben']);
  await open(page, at('resource?uri=/ws&groups=true&permission=issue.read'));
  await expect(page.getByRole('rowheader', { name: 'group:eng' })).toContainText('except anna on /ws/1 (stopped)');
  await expect(region(page, 'Stops')).toHaveCount(0);
  await page.getByLabel('Include child resources').check();
  await expect(region(page, 'Stops').locator('tbody tr')).toHaveCount(2);
  await expectUsable(page, 'a resource with stops');
  await open(page, at('principal?id=anna&effective=true'));
  await expect(page.locator('main')).toContainText('/ws/1 (stopped), /ws/3 (inheritance blocked)');
  await expect(region(page, 'Stops').locator('tbody tr')).toHaveText([/anna\/ws\/1all permissions/]);
  await expectUsable(page, 'a principal with a stop');

  const stopOfBen = { principal_id: 'ben', resource_uri: '/ws/1/f' };
  await change({ stop_on_resource: stopOfBen });
  await open(page, at('review?uri=/ws/1'));
  await expect(page.locator('.review').getByRole('rowheader', { name: 'anna' })).toHaveCount(2);
  await button(page, 'Keep all remaining').click();
  await page.getByLabel('Your name').fill('Grace');
  await change({ start_on_resource: stopOfBen });
  allowError(/status of 4(00|09|12)/);
  await button(page, 'Sign review').click();
  await expect(page.locator('.sign .error')).toContainText('a stop was lifted (ben on /ws/1/f');
  await button(page, 'Sign review').click();
  const { rows } = await saved(page, 'Download report');
  expect(rows.find((row) => row[0] === 'Stops on resources')![1]).toContain('anna on /ws/1: all permissions');

  await open(page, at('check?principal=anna&permission=issue.read&uri=/ws/1/f'));
  await expect(page.locator('.answer')).toContainText('anna is stopped on /ws/1 for all permissions');
  await expect(button(page, /^Grant/)).toHaveCount(0);
  await expectUsable(page, 'denied by a stop');
  await button(page, 'Lift stop').click();
  await expect(region(page, 'Preview')).toContainText('anna gains issue.read on /ws/1');
  await reason(page);
  await submit(page);
  await expect(page.getByRole('heading', { name: 'Allowed' })).toBeVisible();

  await open(page, at('resource?uri=/ws/1'));
  await choose(page, 'Remove all grants');
  await page.getByLabel('Also lift the stops').check();
  await submit(page);
  await expect(region(page, 'Stops')).toHaveCount(0);
});

test('a tenant on a phone manages its own stops, and is not offered reserved permissions', async ({ node, page }) => {
  const { project, at } = await setUp(node, [
    requires('issue.read', 'issue.visible'),
    { stop_on_resource: { everyone: true, resource_uri: '/ws/1', permissions: ['issue.edit'] } },
    grant('ben', '/ws/1', 'issue.read', 'issue.visible'),
  ]);
  const env = { ...process.env, REMIT_ADDR: node.grpc, REMIT_KEY: rootKey };
  const key = execFileSync(remit, ['key', 'create', 'acme', '--scope', '/ws/1', '--project', project], {
    env,
    stdio: 'pipe',
  });
  await page.setViewportSize({ width: 375, height: 740 });
  await signIn(page, node, at('/console/principal?id=ben'), String(key).trim());
  await button(page, 'Stop on a resource').click();
  await expect(region(page, 'Preview')).toContainText('ben loses');
  await expect(dialog(page).getByLabel('Everyone')).toHaveCount(0);
  await submit(page);
  await open(page, at('resource?uri=/ws/1'));
  await expect(region(page, 'Stops').locator('tbody tr')).toHaveCount(2);
  await expect(button(page, /^Start /)).toHaveCount(1);
  await expectUsable(page, 'stops on a phone');
  await button(page, 'Start ben on /ws/1').click();
  await reason(page);
  await submit(page);
  await expect(region(page, 'Stops').locator('tbody tr')).toHaveCount(1);

  await open(page, at('check?principal=anna&permission=issue.edit&uri=/ws/1/i/1'));
  await expect(page.locator('.answer')).toContainText('everyone is stopped on /ws/1 for issue.edit');
  await expect(page.locator('.answer button')).toHaveCount(0);
  await open(page, at('check?principal=anna&permission=issue.read&uri=/ws/1/i/1'));
  await expect(cause(page)).toContainText('issue.visible is reserved');
  await expect(page.locator('.answer button')).toHaveCount(0);
  await expectUsable(page, 'a requirement on a phone');

  await open(page, at('roles?'));
  await button(page, 'New role').first().click();
  const field = dialog(page).getByLabel('Permissions', { exact: true });
  await field.fill('issue');
  const offered = page.locator(`[id="${await field.getAttribute('list')}"] option`);
  await expect
    .poll(() => offered.evaluateAll((all) => all.map((one) => one.getAttribute('value')).sort()))
    .toEqual(['issue.edit', 'issue.read']);
});

test('conditions and alternatives are added, explained and kept', async ({ node, page }) => {
  const { at } = await setUp(node, []);
  allowError(/status of 40[04]/);
  await signIn(page, node, at('/console/permission?name=issue.read'));
  await button(page, 'Edit').click();
  await button(page, 'Add conditions').click();
  await page.getByLabel('Required conditions').fill('status != archived, deleted');
  await expect(region(page, 'Preview')).toContainText('for multiple values, use a list');
  await page.getByLabel('Required conditions').fill('confidential=false and status != "a, b"');
  await button(page, 'Or conditions').click();
  await page.getByLabel('Or these conditions').fill('reporter is principal');
  await button(page, 'Or a permission').click();
  await page.getByLabel('Or this permission').fill('issue.visible');
  await page.getByLabel('Checked on').fill('/ws/*');
  await expect(region(page, 'Preview')).toContainText('anna');
  await expectUsable(page, 'editing alternatives');
  await submit(page);
  const rule = '(confidential = false and status != "a, b") or (reporter is principal) or issue.visible on /ws/*';
  await expect(page.locator('.facts')).toContainText(rule);

  await open(page, at('check?principal=anna&permission=issue.read&uri=/ws/1/issue/7'));
  await unfold(page);
  const alternatives = page.getByRole('list', { name: 'Alternatives' }).locator('> li');
  await expect(alternatives).toContainText([
    'no value for confidential',
    'no value for reporter',
    'not met issue.visible',
  ]);
  await expect(button(page, /^Grant/)).toHaveCount(0);
  await expectUsable(page, 'unmet alternatives');

  await open(page, at('permission?name=issue.read'));
  await button(page, 'Edit').click();
  await button(page, /alternative reporter/).click();
  await reason(page);
  await submit(page);
  await expect(page.locator('.facts')).toContainText(rule.replace('(reporter is principal) or ', ''));
  await expect(page.locator('.facts')).not.toContainText('reporter');
});
