// Access that ends by itself: people set the end, see it everywhere, move it, and read afterwards what happened.
import type { Page } from '@playwright/test';
import { expect, open, signIn, test } from './fixtures';
import { project, type Node } from './node';

// The day changes at another time than in UTC, and 17:00 there is 11:30 in UTC.
test.use({ timezoneId: 'Asia/Kolkata' });

const dialog = (page: Page) => page.getByRole('dialog');
const day = 86_400_000;

const grant = (node: Node, user: string, uri: string, values: object) =>
  node.call('POST', '/permissions-service/v1/permissions/assign', {
    project_name: project,
    user_id: user,
    resource_uri: uri,
    ...values,
  });

/** noon is 12:00 of a day in India, as the field of the browser, the API and the console have it. */
function noon(days: number) {
  const date = new Date(Date.now() + days * day).toISOString().slice(0, 10);
  const time = new Date(`${date}T12:00+05:30`);
  const words = time.toLocaleString('en-GB', { timeZone: 'Asia/Kolkata', day: 'numeric', month: 'short' });
  return {
    field: `${date}T12:00`,
    time: time.toISOString().replace('.000', ''),
    when: `${words}, 12:00`,
    words: `expires ${words}, 12:00`,
  };
}

test('a grant ends when somebody said, in their own time zone', async ({ node, signedIn: page }) => {
  const end = noon(20);
  await open(page, 'principal?id=visitor');
  await page.getByRole('button', { name: 'Grant access' }).first().click();
  await dialog(page).getByLabel('Resource', { exact: true }).fill('/visited');
  await dialog(page).getByLabel('Permissions', { exact: true }).fill('document.read');
  const until = dialog(page).getByLabel('Expires');
  await expect(until).toHaveAccessibleDescription('Does not expire.');
  await dialog(page).getByRole('button', { name: '8 hours' }).click();
  await expect(until).toHaveAccessibleDescription(/^Expires on .* GMT\+5:30\.$/);
  await dialog(page).getByRole('button', { name: 'Never' }).click();
  await expect(until).toHaveValue('');

  // A date without a time is not taken for no end.
  await until.focus();
  await page.keyboard.type('0501');
  await expect(until).toHaveAccessibleDescription('Enter both a date and a time.');
  await dialog(page).getByRole('button', { name: 'Grant', exact: true }).click();
  await expect(dialog(page)).toBeVisible();

  await until.fill(end.field);
  await dialog(page).getByRole('button', { name: 'Grant', exact: true }).click();
  await expect(dialog(page)).toHaveCount(0);
  const row = page.getByRole('row', { name: /document\.read/ });
  await expect(row).toContainText(end.words);
  await expect(row.locator('.moment')).toHaveAttribute('title', /12:00 GMT\+5:30, \d{4}-\d\d-\d\d 06:30:00 UTC$/);
  const { assignments } = await node.call('GET', '/permissions-service/v1/permissions/assignments/principal/visitor', {
    project_name: project,
  });
  expect(Date.parse(assignments[0].permissions[0].until)).toBe(Date.parse(end.time));

  for (const view of [
    'resource?uri=/visited',
    'review?uri=/visited',
    'check?principal=visitor&permission=document.read&uri=/visited/x',
    'history?principal=visitor',
  ]) {
    await open(page, view);
    await expect(page.locator('main'), view).toContainText(end.when);
  }
});

test('a grant of which only a part ends says which', async ({ node, signedIn: page }) => {
  const end = noon(30);
  await grant(node, 'partly', '/partly', { roles: ['accountant'] });
  await grant(node, 'partly', '/partly', { permissions: ['document.read'], until: end.time });
  await open(page, 'principal?id=partly');
  await expect(page.locator('.access small', { hasText: 'expires' })).toHaveText(`document.read ${end.words}`);
});

test('members and keys can have an end', async ({ node, signedIn: page }) => {
  const end = noon(40);
  await node.call('POST', '/access-service/v1/groups', { project_name: project, name: 'group:guests' });
  await open(page, 'principal?id=group:guests');
  await page.getByRole('button', { name: 'Add members' }).click();
  await dialog(page).getByLabel('Members', { exact: true }).fill('greta');
  await dialog(page).getByLabel('Expires').fill(end.field);
  await dialog(page).getByRole('button', { name: 'Add', exact: true }).click();
  await expect(page.getByRole('list', { name: 'Members' })).toContainText(end.words);
  await open(page, 'principal?id=greta');
  await expect(page.locator('header.head')).toContainText(`group:guests ${end.words}`);

  await open(page, 'keys');
  await page
    .getByRole('region', { name: `Project keys (${project})` })
    .getByRole('button', { name: 'New API key' })
    .click();
  await dialog(page).getByLabel('Name').fill('of a guest');
  await dialog(page).getByLabel('Expires').fill(end.field);
  await dialog(page).getByRole('button', { name: 'Create' }).click();
  await page.getByRole('button', { name: 'Done' }).click();
  await expect(page.getByRole('row', { name: /of a guest/ })).toContainText(`active ${end.words}`);
});

test('the overview has what ends soon, and can extend and end it', async ({ node, page }) => {
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  const keys = `/organisation-service/v1/organisation/${organisation.id}/api-key`;
  await grant(node, 'second', '/soon', { permissions: ['document.read'], until: '50h' });
  await grant(node, 'first', '/soon', { permissions: ['document.read'], until: '49h' });
  await grant(node, 'later', '/soon', { permissions: ['document.read'], until: '8d' });
  await node.call('POST', '/access-service/v1/groups/group:finance/members', {
    project_name: project,
    members: ['third'],
    until: '51h',
  });
  const { api_key: key } = await node.call('POST', keys, {
    project_name: project,
    name: 'fourth',
    role: 'viewer',
    until: '52h',
  });

  await signIn(page, node);
  const section = page.getByRole('region', { name: 'Expiring in the next 7 days' });
  const row = (name: string) => section.getByRole('row', { name });
  await expect(section.getByRole('rowheader').filter({ hasText: /first|second|third|fourth|later/ })).toHaveText([
    'first',
    'second',
    'third',
    'fourth',
  ]);
  await row('first').getByRole('button', { name: 'Extend' }).click();
  await expect(dialog(page).getByLabel('Expires')).toHaveAccessibleDescription(/^Expires on/);
  await dialog(page).getByRole('button', { name: 'Extend' }).click();
  await expect(row('first')).toHaveCount(0);
  await row('third').getByRole('button', { name: 'Extend' }).click();
  await dialog(page).getByRole('button', { name: 'Never' }).click();
  await dialog(page).getByRole('button', { name: 'Extend' }).click();
  await expect(row('third')).toHaveCount(0);
  await row('second').getByRole('button', { name: 'Revoke' }).click();
  await dialog(page).getByRole('button', { name: 'Revoke' }).click();
  await expect(row('second')).toHaveCount(0);

  await open(page, 'history');
  await expect(page.locator('.events li').nth(0)).toContainText('Revoked document.read from second on /soon');
  await expect(page.locator('.events li').nth(1)).toContainText(
    'Removed the expiry of the membership of third in group:finance',
  );
  await expect(page.locator('.events li').nth(2)).toContainText(
    /Changed the expiry of document\.read for first on \/soon from .* to /,
  );

  // Who can only look sees no buttons, but when their own key ends.
  await page.getByRole('button', { name: 'Sign out' }).click();
  await signIn(page, node, `/console/?project=${project}`, key.key);
  await expect(page.locator('.me')).toContainText('API key fourth expires');
  await expect(row('fourth')).toBeVisible();
  await expect(section.getByRole('button', { name: /Extend|Revoke/ })).toHaveCount(0);
  await node.call('DELETE', `${keys}/${key.id}`, { project_name: project });
});

test('the history says what ended by itself', async ({ node, signedIn: page }) => {
  await grant(node, 'brief', '/brief', {
    permissions: ['document.read'],
    until: new Date(Date.now() + 1500).toISOString(),
  });
  await open(page, 'history?principal=brief');
  await expect(page.locator('.events li').first()).toContainText('Expired: document.read for brief on /brief');
  await open(page, 'check?principal=brief&permission=document.read&uri=/brief');
  await expect(page.locator('.answer')).toContainText('on /brief to brief expired at');
});
