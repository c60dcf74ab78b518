// Layout, defaults and search: what makes the console quick to use.
import { randomUUID } from 'node:crypto';
import { readingsOf, subjectIn } from '../src/question';
import { expectAccessible } from './accessible';
import { expect, open, signIn, test } from './fixtures';
import { project } from './node';

test('the buttons of a dialog stay in view, and its toast is readable', async ({ signedIn: page }) => {
  await open(page, 'resource?uri=/design');
  await page.getByRole('button', { name: 'Grant access' }).first().click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Principal', { exact: true }).fill('for a day');
  await dialog.getByLabel('Permissions', { exact: true }).fill('document.read');
  await page.keyboard.press('Enter');
  await dialog.getByRole('button', { name: '1 day' }).click();
  await dialog.getByText('Preview who gains access').click();
  const grant = dialog.getByRole('button', { name: 'Grant', exact: true });
  for (const [width, height] of [
    [390, 600],
    [1280, 500],
    [1280, 860],
  ] as const) {
    await page.setViewportSize({ width, height });
    await dialog.evaluate((one) => one.scrollTo(0, 0));
    await expect(grant, `${width} × ${height}`).toBeInViewport({ ratio: 1 });
  }
  await grant.click();
  const expiry = await page.locator('.toast time').getAttribute('datetime');
  expect((Date.parse(expiry!) - Date.now()) / 3_600_000).toBeCloseTo(24, 0);
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme });
    await expectAccessible(page, `${colorScheme}: toast`);
  }
});

test('no column of a table collapses in a small window', async ({ signedIn: page }) => {
  await page.setViewportSize({ width: 920, height: 700 });
  for (const [view, column] of [
    ['review?uri=/payroll', 'Decision'],
    ['resource?uri=/payroll', 'Actions'],
  ]) {
    await open(page, view!);
    await expect(page.getByRole('columnheader', { name: column })).toBeVisible();
    const widths = await page.getByRole('columnheader').evaluateAll((all) => all.map((one) => one.clientWidth));
    expect(Math.min(...widths), view).toBeGreaterThan(70);
  }
});

test('the menu of further actions works with a keyboard', async ({ signedIn: page }) => {
  await open(page, 'resource?uri=/payroll');
  const more = page.getByRole('button', { name: 'More actions' });
  await more.press('Enter');
  await expectAccessible(page, 'more actions');
  await page.keyboard.press('Escape');
  await expect(more).toHaveAttribute('aria-expanded', 'false');
  await more.press('Enter');
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('dialog', { name: 'Block inheritance' })).toBeVisible();
  await page.keyboard.press('Escape');
  await expect(more).toBeFocused();
});

test('a row says where access comes from, and when a check last used it', async ({ node, signedIn: page }) => {
  const [principal, uri] = [`user-${randomUUID()}`, `/${randomUUID()}`];
  await node.call('POST', '/permissions-service/v1/permissions/assign', {
    project_name: project,
    user_id: principal,
    resource_uri: uri,
    permissions: ['document.read'],
  });
  const cell = (label: string) => page.getByRole('row', { name: principal }).locator(`[data-label="${label}"]`);
  await open(page, `resource?uri=${uri}`);
  await expect(cell('Source')).toHaveText('Direct grant');
  await expect(cell('Last used')).toHaveText('No recorded use');
  await node.call('POST', '/permissions-service/v1/permissions/check', {
    project_name: project,
    principal_id: principal,
    resource_uris: [uri],
    permissions: ['document.read'],
  });
  await open(page, `resource?uri=${uri}/child`);
  await expect(cell('Source')).toHaveText(`Inherited from ${uri}`);
  await expect(cell('Last used')).toHaveText('Today');
});

test('a resource with many children has a filter for them', async ({ node, signedIn: page }) => {
  const changes = Array.from({ length: 20 }, (_, i) => ({
    grant: { user_id: 'parent', resource_uri: `/family/child-${i}`, permissions: ['document.read'] },
  }));
  await node.call('POST', '/changes-service/v1/changes', { project_name: project, changes });
  await open(page, 'resource?uri=/family');
  const children = page.getByRole('complementary');
  await expect(children.getByRole('link')).toHaveCount(20);
  await children.getByLabel('Filter by name').fill('child-17');
  await expect(children.getByRole('link')).toHaveText(['child-17']);
  await children.getByLabel('Filter by name').fill('');
  await expect(children.getByRole('link')).toHaveCount(20);
  await expect(children.getByLabel('Filter by name')).toBeFocused();
});

test('the console opens the project that was used last, or else the oldest', async ({ node, page }) => {
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  await node.call('POST', `/organisation-service/v1/organisation/${organisation.id}/project`, { name: 'acceptance' });
  const switcher = page.getByRole('combobox', { name: 'Project' });
  await signIn(page, node, '/console/');
  await expect(switcher).toHaveValue(project);
  await switcher.selectOption('acceptance');
  await expect(page.getByRole('heading', { name: 'Get started' })).toBeVisible();
  await signIn(page, node, '/console/');
  await expect(switcher).toHaveValue('acceptance');
});

test('the search understands common phrasings, and echoes input as it was typed', async ({ signedIn: page }) => {
  for (const text of [
    'emil payroll.read /payroll',
    "why can't emil payroll.read /payroll?",
    'why can emil not payroll.read /payroll?',
    'why does emil not have payroll.read on /payroll?',
    'emil can not payroll.read /payroll',
    'does emil have permission to payroll.read in /payroll',
    'remit check emil payroll.read --on /payroll',
    '/payroll#payroll.read@emil',
  ])
    expect(readingsOf(text)[0], text).toEqual({ principal: 'emil', permission: 'payroll.read', uri: '/payroll' });
  expect(subjectIn('What resources can Anna Berg access?')).toBe('Anna Berg');

  await page.keyboard.press('/');
  const search = page.getByRole('combobox', { name: 'Search' });
  for (const [text, hit] of [
    ['can emil write /project/456', 'Does emil have document.write on /project/456?'],
    ['who has access to /payroll?', 'Who has access to /payroll?'],
    ['what can emil do', 'emil'],
    ['/no/grants/here', '/no/grants/here'],
    ['api k', 'API keys'],
  ] as const) {
    await search.fill(text);
    await expect(page.locator('#hits li > span').first(), text).toHaveText(hit);
  }
  await search.fill("it's not there");
  await expect(page.getByRole('dialog').getByRole('status')).toHaveText("No results for it's not there.");
});
