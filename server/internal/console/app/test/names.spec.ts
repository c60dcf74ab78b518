// Names and texts are shown, copied, asked about and saved as they are, whatever they look like.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from '@playwright/test';
import { readingsOf, unquoted } from '../src/question';
import { command, inText, shellWord } from '../src/words';
import { allowError, expect, open, test } from './fixtures';
import { project } from './node';

const listed = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../../../../scripts/tests/e2e/testdata/unusual_names.json'), 'utf8'),
) as { names: string[]; at_level_9: string[] };
const unusual = [...new Set([...listed.names, ...listed.at_level_9])];

/** wordsOf runs commands in a shell, and returns the words that remit gets from each. */
function wordsOf(commands: string[], locale: string): string[][] {
  const script = `remit() { printf '%s\\0' "$@" ''; }\n${commands.join('\n')}`;
  const output = execFileSync('bash', ['-c', script], {
    encoding: 'utf8',
    env: { PATH: process.env.PATH, LC_ALL: locale },
  });
  return output
    .split('\0\0')
    .slice(0, -1)
    .map((words) => words.split('\0'));
}

/** copied returns what the clipboard has after somebody copied an element. */
async function copied(page: Page, selector: string): Promise<string[]> {
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  const texts = [];
  for (const element of await page.locator(selector).all()) {
    await element.evaluate((one) => getSelection()!.selectAllChildren(one));
    await page.keyboard.press('Control+C');
    texts.push(await page.evaluate(() => navigator.clipboard.readText()));
  }
  return texts;
}

test('a shell takes each proposed command as it is meant', async ({ signedIn: page }) => {
  // No node has these names: the page is told that such nodes do not answer.
  await page.route('**/cluster-service/v1/members', async (route) => {
    const answer = await (await route.fetch()).json();
    const lost = unusual.map((name, i) => ({
      ...answer.members[0],
      id: `lost-${i}`,
      name,
      reached: false,
      healthy: false,
    }));
    await route.fulfill({ json: { members: [...answer.members, ...lost] } });
  });
  await open(page, 'cluster');
  await expect(page.locator('.nodes code')).toHaveCount(unusual.length);
  const commands = await page
    .locator('.nodes code')
    .evaluateAll((all) => all.map((code) => (code as HTMLElement).innerText));
  const wanted = unusual.map((name) => ['leave', ...(name.startsWith('-') ? ['--'] : []), name]);
  for (const locale of ['C', 'C.UTF-8']) expect(wordsOf(commands, locale)).toEqual(wanted);
  // So is any other name in a command.
  expect(
    wordsOf(
      unusual.map((name) => `remit ${shellWord(name)}`),
      'C',
    ),
  ).toEqual(unusual.map((name) => [name]));
  expect(command('role get', 'Billing Viewer', '-x')).toBe("remit role get -- 'Billing Viewer' -x");
  expect(inText('reader on /board')).toBe('“reader on /board”');
  // Letters and emoji that need joiners are letters and emoji.
  for (const name of ['نویسنده‌ها', '👩‍💻', '✔️', 'Zoe\u0308']) expect(inText(name)).toBe(name);
  expect(unusual.map((name) => unquoted(shellWord(name)))).toEqual(unusual);
});

test('names are shown and copied with all of their characters', async ({ signedIn: page }) => {
  await page.route('**/permissions/principals?*', (route) =>
    route.fulfill({ json: { principals: unusual, pagination: null } }),
  );
  await open(page, 'principals');
  await expect(page.locator('.grid li')).toHaveCount(unusual.length);
  expect(await copied(page, '.grid li a')).toEqual(unusual);
  // What nobody could see is marked.
  await expect(page.locator('.grid u[title="U+00A0"]')).toHaveCount(1);
  await expect(page.locator('.grid a', { hasText: '👩‍💻' }).locator('u')).toHaveCount(0);
});

test('a question can name anybody', async ({ node, signedIn: page }) => {
  const asked = (text: string) => readingsOf(text)[0];
  const anna = { principal: 'Anna Berg', permission: 'document.read', uri: '/project/456' };
  for (const text of [
    'may Anna Berg do document.read on /project/456?',
    'Can Anna Berg do document.read on /project/456',
    'Anna Berg document.read on /project/456',
    "may 'Anna Berg' do document.read on '/project/456'?",
    'may “Anna Berg” do document.read on /project/456?',
    'may  Anna Berg  do  document.read  on  /project/456 ?',
    'Why can Anna Berg do document.read on /project/456？',
    'does Anna Berg have document.read on /project/456?',
    'Is Anna Berg allowed to do document.read on /project/456?',
  ])
    expect(asked(text), text).toEqual(anna);
  for (const name of unusual) {
    const question = { ...anna, principal: name };
    expect(readingsOf(`may ${name} do document.read on /project/456?`), name).toContainEqual(question);
    expect(readingsOf(`may ${shellWord(name)} do document.read on /project/456?`), name).toContainEqual(question);
  }
  for (const user_id of ['Anna Berg', 'may anna do', 'anna do'])
    await node.call('POST', '/permissions-service/v1/permissions/assign', {
      project_name: project,
      user_id,
      resource_uri: '/asked',
      permissions: ['document.read'],
    });
  const search = page.getByRole('combobox', { name: 'Search' });
  await page.keyboard.press('/');
  await search.fill('may Anna Berg do document.read on /asked?');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('heading', { name: 'Allowed', exact: true })).toBeVisible();
  await expect(page.locator('.path-steps li').first()).toContainText('Anna Berg');
  // Both are there, so both are offered.
  await page.keyboard.press('/');
  await search.fill('may anna do do document.read on /asked?');
  await expect(page.getByRole('option', { name: /check$/ })).toHaveText([
    'Does anna do have document.read on /asked?check',
    'Does may anna do have document.read on /asked?check',
  ]);
  await search.fill("'Anna Berg'");
  await expect(page.getByRole('option', { name: 'Anna Berg principal' }).first()).toBeVisible();
});

test('a text keeps its lines, and a long word wraps', async ({ node, signedIn: page }) => {
  const long = 'w'.repeat(200);
  await node.call('POST', '/access-service/v1/groups', {
    project_name: project,
    name: 'group:described',
    description: `First line\n${long}`,
  });
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  const { api_key: key } = await node.call('POST', `/organisation-service/v1/organisation/${organisation.id}/api-key`, {
    project_name: 'remit',
    name: long,
    role: 'owner',
  });
  await node.call(
    'POST',
    '/permissions-service/v1/permissions/assign',
    {
      project_name: project,
      user_id: 'group:described',
      resource_uri: '/described',
      roles: ['accountant'],
      reason: long,
      on_behalf_of: long,
    },
    key.key,
  );
  for (const width of [1280, 390]) {
    await page.setViewportSize({ width, height: 800 });
    for (const [view, shows] of [
      ['history', 'q'],
      ['', '.events q'],
      ['resource?uri=/described', '.access q'],
      ['principal?id=group:described', '.access q'],
      ['check?principal=group:described&permission=payroll.read&uri=/described', '.way q'],
      ['groups', 'table'],
      ['keys', 'table'],
      ['escalations', '.events q'],
    ] as const) {
      await open(page, view);
      await expect(page.locator(`main ${shows}`).first()).toBeVisible();
      const wider = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
      expect.soft(wider, `${view} at ${width}`).toBeLessThanOrEqual(0);
    }
  }
  await page.setViewportSize({ width: 1280, height: 800 });
  await open(page, 'principal?id=group:described');
  await page.getByRole('button', { name: 'Edit group', exact: true }).click();
  const description = page.getByLabel('Description');
  await expect(description).toHaveValue(`First line\n${long}`);
  await description.fill('First line\nsecond line');
  await page.getByLabel('Reason', { exact: true }).press('Enter');
  await expect(page.getByRole('dialog')).toHaveCount(0);
  const { group } = await node.call('GET', '/access-service/v1/groups/group:described', {
    project_name: project,
    consistency: 'FULLY_CONSISTENT',
  });
  expect(group.description).toBe('First line\nsecond line');
});

test('a group that only an identity provider knows has members that remit does not', async ({
  node,
  signedIn: page,
}) => {
  allowError(/status of 404/); // the group has no record
  await node.call('POST', '/permissions-service/v1/permissions/assign', {
    project_name: project,
    user_id: 'group:elsewhere',
    resource_uri: '/elsewhere',
    roles: ['accountant'],
  });
  const note = page.getByText('remit stores no members for group:elsewhere.');
  for (const view of ['principal?id=group:elsewhere', 'resource?uri=/elsewhere', 'review?uri=/elsewhere']) {
    await open(page, view);
    await expect(note, view).toBeVisible();
    await expect(page.getByText('does not exist')).toHaveCount(0);
  }
});

test('the overview shows the latest changes, however short the pages of the list are', async ({ signedIn: page }) => {
  await page.route('**/history-service/v1/events?*', async (route) => {
    const url = new URL(route.request().url());
    url.searchParams.set('limit', '1');
    await route.continue({ url: url.href });
  });
  await open(page, 'nowhere');
  await open(page, '');
  await expect(page.locator('.events li')).toHaveCount(8);
});

test('figures say whose they are, and days that they are in UTC', async ({ signedIn: page }) => {
  await open(page, '');
  await expect.soft(page.getByText('Checks in all projects')).toBeVisible();
  await expect.soft(page.getByText('Today (UTC)')).toBeVisible();
  await open(page, 'history');
  await expect.soft(page.getByLabel('From (UTC)')).toBeAttached();
  await expect.soft(page.getByLabel('Before (UTC)')).toBeAttached();
});

test('large quotas keep their digits when another one changes', async ({ node, signedIn: page }) => {
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  const path = `/organisation-service/v1/organisation/${organisation.id}/quotas`;
  await node.call('PUT', path, { grants: '9223372036854775807', bytes: '9007199254740993' });
  await open(page, 'limits');
  await page.getByRole('button', { name: 'Edit quotas' }).click();
  await page.getByRole('textbox', { name: 'Active API keys' }).fill('500');
  await page.getByRole('button', { name: 'Save' }).click();
  await expect(page.getByRole('dialog')).toHaveCount(0);
  const { own_quotas: own } = await node.call('GET', path);
  expect(own).toMatchObject({ grants: '9223372036854775807', bytes: '9007199254740993', keys: '500' });
});

test('the dialog that grants warns of names that can be taken for others', async ({ node, signedIn: page }) => {
  await node.call('POST', '/permissions-service/v1/permissions/assign', {
    project_name: project,
    user_id: 'Caf\u00e9 Owner',
    resource_uri: '/alike/456',
    roles: ['accountant'],
  });
  await open(page, 'resource?uri=/alike/456');
  await page.getByRole('button', { name: 'Grant access' }).click();
  const warning = page.getByRole('dialog').locator('.warning');
  const who = page.getByLabel('Principal', { exact: true });
  for (const name of ['Cafe\u0301 Owner', 'caf\u00e9  owner']) {
    await who.fill(name);
    await expect(warning.locator('b'), JSON.stringify(name)).toHaveText('Caf\u00e9 Owner');
  }
  await who.fill('Caf\u00e9 Owner');
  await expect(warning).toHaveCount(0);
  await who.fill('somebody new\u200b');
  await expect(warning).toContainText('contains extra spaces or invisible characters');
  await expect(warning.locator('b')).toHaveText('somebody new');
  await who.fill('');
  for (const uri of ['/alike/456\u200b', '/Alike/456']) {
    await page.getByLabel('Resource', { exact: true }).fill(uri);
    await expect(warning, JSON.stringify(uri)).toContainText('looks like');
  }
  await page.getByLabel('Resource', { exact: true }).fill('/alike/7\u200b');
  await expect(warning.locator('b')).toHaveText('/alike/7');
});

test('a reason can have several lines', async ({ signedIn: page }) => {
  await open(page, 'resource?uri=/payroll');
  await page.getByRole('button', { name: 'Grant access' }).click();
  await page.getByLabel('Principal', { exact: true }).fill('reasoned');
  await page.getByLabel('Roles', { exact: true }).fill('accountant');
  await page.keyboard.press('Enter');
  const why = page.getByLabel('Reason', { exact: true });
  await why.pressSequentially('first line');
  await why.press('Shift+Enter');
  await why.pressSequentially('نویسنده‌ها ✔️');
  await why.press('Enter');
  await expect(page.getByRole('dialog')).toHaveCount(0);
  await open(page, 'history?principal=reasoned');
  const shown = page.locator('.events q bdi').first();
  await expect(shown).toBeVisible();
  expect(await shown.evaluate((one) => (one as HTMLElement).innerText)).toBe('first line\nنویسنده‌ها ✔️');
});
