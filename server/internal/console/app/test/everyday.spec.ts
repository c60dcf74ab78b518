// What people do all day: they paste lists, type names as they remember them, and go back and forth.
import type { Page } from '@playwright/test';
import { expect, open, test } from './fixtures';
import { project } from './node';

const dialog = (page: Page) => page.getByRole('dialog');

async function paste(page: Page, label: string, text: string) {
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await page.evaluate((text) => navigator.clipboard.writeText(text), text);
  await dialog(page).getByLabel(label, { exact: true }).focus();
  await page.keyboard.press('Control+V');
}

test('several names can be pasted at once', async ({ signedIn: page }) => {
  const chosen = (label: string) =>
    dialog(page)
      .getByRole('list', { name: `${label}: chosen` })
      .locator('bdi');
  await open(page, 'groups');
  await page.getByRole('button', { name: 'New group' }).click();
  // A column of a spreadsheet, and a row.
  await paste(page, 'Members', 'anna\r\nMüller, Jörg\r\n');
  await paste(page, 'Members', '00123\tanna\tben ');
  await expect(chosen('Members')).toHaveText(['anna', 'Müller, Jörg', '00123', 'ben'], { useInnerText: true });
  // The browser closes a dialog on the second Escape, and the page opens it again.
  for (let presses = 0; presses < 3; presses++) await page.keyboard.press('Escape');
  await page.getByRole('button', { name: 'Keep editing' }).click();
  await expect(chosen('Members')).toHaveCount(4);
  await page.keyboard.press('Escape');
  await expect(page.getByRole('button', { name: 'Keep editing' })).toBeFocused();
  await page.getByRole('button', { name: 'Discard' }).click();
  // What the console itself shows with commas.
  await open(page, 'roles');
  await page.getByRole('button', { name: 'New role' }).click();
  await paste(page, 'Permissions', 'document.read, document.write');
  await page.keyboard.press('Enter');
  await expect(chosen('Permissions')).toHaveText(['document.read', 'document.write']);
});

test('one click is enough to send a form with a name that was just typed', async ({ signedIn: page }) => {
  await open(page, 'groups');
  await page.getByRole('button', { name: 'New group' }).click();
  await dialog(page).getByLabel('Name', { exact: true }).fill('clicked');
  await dialog(page).getByLabel('Members', { exact: true }).fill('anna');
  // As a mouse does it, whatever moves meanwhile.
  const button = (await dialog(page).getByRole('button', { name: 'Create' }).boundingBox())!;
  await page.mouse.move(button.x + button.width / 2, button.y + 4);
  await page.mouse.down();
  await page.waitForTimeout(100);
  await page.mouse.up();
  await expect(dialog(page)).toHaveCount(0);
  await expect(page.getByRole('list', { name: 'Members' }).locator('bdi')).toHaveText(['anna']);
});

test('who remembers a name in another form still gets the right answer', async ({ node, signedIn: page }) => {
  await node.call('POST', '/permissions-service/v1/permissions/assign', {
    project_name: project,
    user_id: 'Zoë Berg',
    resource_uri: '/Travel costs/2026',
    permissions: ['document.read'],
  });
  const search = page.getByRole('combobox', { name: 'Search' });
  const asked = async (text: string) => {
    await page.keyboard.press('/');
    await search.fill(text);
    await page.keyboard.press('Enter');
    await expect(search).toHaveCount(0);
  };
  await asked('MAY ZOË  BERG DO DOCUMENT.READ ON /Travel costs/2026 ?');
  await expect(page.getByRole('heading', { name: 'Allowed', exact: true })).toBeVisible();
  await asked('Who can document.read on /Travel costs/2026?');
  await expect(page.getByRole('heading', { name: '/Travel costs/2026', level: 1 })).toBeVisible();
  await expect(page.getByRole('rowheader', { name: 'Zoë Berg' })).toBeVisible();
  // Each page about a name that nobody uses says which one looks like it.
  for (const [view, meant] of [
    ['resource?uri=/travel costs/2026', '/Travel costs'],
    ['resource?uri=/Travel costs/2026 ', '/Travel costs/2026'],
    ['review?uri=/Travel costs /2026', '/Travel costs'],
    ['principal?id=zoë berg', 'Zoë Berg'],
    ['history?principal=zoë berg', 'Zoë Berg'],
    ['history?uri=/travel costs', '/Travel costs'],
    ['check?principal=Zoë Berg&permission=document.read&uri=/travel costs/2026', '/Travel costs'],
  ] as const) {
    await open(page, view);
    await expect(page.locator('main .warning a').first(), view).toHaveText(meant);
  }
});

test('who goes back finds the place again', async ({ node, signedIn: page }) => {
  await Promise.all(
    Array.from({ length: 150 }, (_, i) =>
      node.call('POST', '/permissions-service/v1/permissions/assign', {
        project_name: project,
        user_id: `placed ${i + 100}`,
        resource_uri: '/placed',
        permissions: ['document.read'],
      }),
    ),
  );
  await page.setViewportSize({ width: 600, height: 700 });
  await open(page, 'principals?search=placed');
  await page.getByRole('button', { name: 'Show more' }).click();
  const last = page.getByRole('link', { name: 'placed 245' });
  await last.scrollIntoViewIfNeeded();
  await last.click();
  await expect(page.getByRole('heading', { name: 'placed 245', level: 1 })).toBeInViewport();
  await page.goBack();
  await expect(last).toBeInViewport();
});

test('nobody undoes what somebody else has changed meanwhile', async ({ node, signedIn: page }) => {
  const role = (method: string, path: string, permissions: string[]) =>
    node.call(method, `/permissions-service/v1/roles${path}`, { project_name: project, name: 'shared', permissions });
  await role('POST', '', ['document.read']);
  await open(page, 'role?name=shared');
  await page.getByRole('button', { name: 'Edit' }).click();
  await role('PUT', '/shared', ['document.read', 'document.write']);
  await dialog(page).getByLabel('Description').fill('For all');
  await dialog(page).getByRole('button', { name: 'Save' }).click();
  await expect(dialog(page).getByRole('alert')).toContainText('Someone else changed this');
  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: 'Discard' }).click();
  await expect(page.locator('.facts')).toContainText('document.write');
  await page.getByRole('button', { name: 'Edit' }).click();
  await dialog(page).getByLabel('Description').fill('For all');
  await dialog(page).getByRole('button', { name: 'Save' }).click();
  await expect(dialog(page)).toHaveCount(0);
  await expect(page.locator('.facts')).toContainText('document.write');
  // Another tab changes something, and this one is looked at again.
  await role('PUT', '/shared', ['payroll.read']);
  await page.evaluate(() => document.dispatchEvent(new Event('visibilitychange')));
  await expect(page.locator('.facts')).toContainText('payroll.read');
});

test('a printed page has its times and no buttons', async ({ signedIn: page }) => {
  await open(page, 'resource?uri=/payroll');
  const time = page.locator('td time').first();
  await expect(time).toBeVisible();
  await page.setViewportSize({ width: 700, height: 900 });
  await page.emulateMedia({ media: 'print' });
  const printed = await time.evaluate((one) => getComputedStyle(one, '::after').content);
  expect(printed).toMatch(/^"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC"$/);
  await expect(page.getByRole('button')).toHaveCount(0);
  await expect(page.getByRole('columnheader', { name: 'Principal' })).toBeVisible();
});
