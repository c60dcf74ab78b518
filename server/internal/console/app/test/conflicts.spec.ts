// A write is conditional on what the user saw. The other write comes between the dialog's last read and its own, so only the node can notice.
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { Page } from '@playwright/test';
import { readSheet } from 'read-excel-file/node';
import { allowError, choose, expect, open, saved, test } from './fixtures';
import { project, type Node } from './node';

const changesPath = '/changes-service/v1/changes';

const dialog = (page: Page) => page.getByRole('dialog');
const press = (page: Page, name: string) => dialog(page).getByRole('button', { name, exact: true }).click();
const apply = (node: Node, ...changes: object[]) => node.call('POST', changesPath, { project_name: project, changes });
const get = (node: Node, path: string, values = {}) => node.call('GET', path, { project_name: project, ...values });

/** overtake makes another write right before the node gets the page's next one to a path. */
async function overtake(page: Page, path: string, write: () => Promise<unknown>) {
  let isDone = false;
  await page.route(`**${path}`, async (route) => {
    if (!isDone && route.request().headers()['remit-request-id']) {
      isDone = true;
      await write();
    }
    await route.fallback();
  });
}

/** expectConflict expects that a button saves nothing, and says why. */
async function expectConflict(page: Page, text: string, button = 'Save') {
  await press(page, button);
  await expect(dialog(page).getByRole('alert').last()).toContainText(text);
}

async function expectSaved(page: Page, button = 'Save') {
  await press(page, button);
  await expect(dialog(page)).toHaveCount(0);
}

async function addName(page: Page, label: string, name: string) {
  await dialog(page).getByLabel(label, { exact: true }).fill(name);
  await page.keyboard.press('Enter');
}

test('two people edit one role or permission, and both changes stay', async ({ node, signedIn: page }) => {
  allowError(/status of 4(00|04|09|12)/);
  const putRole = (name: string, permissions: string[]) => apply(node, { create_role: { name, permissions } });
  const permissionsOf = async (role: string) =>
    (await get(node, `/permissions-service/v1/roles/${role}`)).permissions.map((one: { name: string }) => one.name);
  await putRole('contested', ['document.read', 'document.write']);
  await open(page, 'role?name=contested');
  await page.getByRole('button', { name: 'Edit' }).click();
  await addName(page, 'Permissions', 'payroll.read');
  await overtake(page, changesPath, () => putRole('contested', ['document.read']));
  await expectConflict(page, 'Permissions: removed document.write.');
  expect(await permissionsOf('contested')).toEqual(['document.read']);
  // A grant of the role is no conflict.
  await overtake(page, changesPath, () =>
    apply(node, { grant: { user_id: 'zed', resource_uri: '/z', roles: ['contested'] } }),
  );
  await expectSaved(page);
  expect(await permissionsOf('contested')).toEqual(['document.read', 'payroll.read']);

  await apply(node, { create_permission: { name: 'contested.use' } });
  await open(page, 'permission?name=contested.use');
  await page.getByRole('button', { name: 'Edit' }).click();
  await dialog(page).getByLabel('Description').fill('Mine');
  await overtake(page, changesPath, () =>
    apply(node, { update_permission: { name: 'contested.use', sensitive: true } }),
  );
  await expectConflict(page, 'Sensitive: turned on.');
  await expectSaved(page);
  expect(await get(node, '/permissions-service/v1/permissions/contested.use')).toMatchObject({
    description: 'Mine',
    sensitive: true,
  });

  // A new role replaces none, and keeps a permission that an included role has too.
  await open(page, 'roles');
  await page.getByRole('button', { name: 'New role' }).click();
  await dialog(page).getByLabel('Name', { exact: true }).fill('taken');
  await addName(page, 'Permissions', 'payroll.read');
  await addName(page, 'Included roles', 'contested');
  await overtake(page, changesPath, () => putRole('taken', ['document.write']));
  await expectConflict(page, 'taken already exists.', 'Create');
  expect(await permissionsOf('taken')).toEqual(['document.write']);
  await dialog(page).getByLabel('Name', { exact: true }).fill('outer');
  await expectSaved(page, 'Create');
  await putRole('contested', []);
  expect(await permissionsOf('outer')).toEqual(['payroll.read']);
});

test('editing a quota, a provider or a display name keeps what others have set', async ({ node, signedIn: page }) => {
  allowError(/status of 4(00|09|12)/);
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  const quotas = `/organisation-service/v1/organisation/${organisation.id}/quotas`;
  const before = (await node.call('GET', quotas)).own_quotas;
  await open(page, 'limits');
  await page.getByRole('button', { name: 'Edit quotas' }).click();
  await dialog(page).getByLabel('Grants').fill('900000');
  await overtake(page, quotas, () => node.call('PUT', quotas, { ...before, keys: 777, projects: 88 }));
  await expectConflict(page, 'Active API keys: now “777”. Projects (including built-in): now “88”.');
  await expectSaved(page);
  expect((await node.call('GET', quotas)).own_quotas).toMatchObject({ grants: '900000', keys: '777', projects: '88' });
  await node.call('PUT', quotas, before);

  const providers = '/identity-service/v1/providers';
  const provider = { name: 'contested', issuer: 'https://id.example.com', client_id: 'contested' };
  await node.call('PUT', providers, { provider });
  await open(page, 'providers');
  await page.getByRole('region', { name: 'contested' }).getByRole('button', { name: 'Edit' }).click();
  await dialog(page).getByLabel('Groups claim').fill('teams');
  await overtake(page, providers, () =>
    node.call('PUT', providers, { provider: { ...provider, required_claims: ['hd=example.com'] } }),
  );
  await expectConflict(page, 'Required claims: added hd=example.com.');
  await expectSaved(page);
  expect((await node.call('GET', providers)).providers).toContainEqual(
    expect.objectContaining({ groups_claim: 'teams', required_claims: ['hd=example.com'] }),
  );
  await node.call('DELETE', `${providers}/contested`);

  await open(page, 'resource?uri=/contested');
  await choose(page, 'Set display name');
  await dialog(page).getByLabel('Display name').fill('Mine');
  await overtake(page, changesPath, () =>
    apply(node, { set_display_name: { resource_uri: '/contested', display_name: 'Theirs' } }),
  );
  await expectConflict(page, 'Display name: now “Theirs”.');
  await expect(dialog(page).getByLabel('Display name')).toHaveValue('Mine');
  await expectSaved(page);
});

test('adding a member again says so, and an extension does not undo a removal', async ({ node, signedIn: page }) => {
  allowError(/status of 4(00|09|12)/);
  await open(page, 'principal?id=group:finance');
  await page.getByRole('button', { name: 'Add members' }).click();
  await addName(page, 'Members', 'dora');
  await dialog(page).getByRole('button', { name: '1 day' }).click();
  await expectSaved(page, 'Add');
  await expect(
    page.getByText('dora was already a member of group:finance, and stays one with no expiry.'),
  ).toBeVisible();

  const membership = { name: 'group:finance', members: ['visitor'] };
  await apply(node, { add_members: membership, until: '1h' });
  await open(page, '');
  await page
    .getByRole('row', { name: /visitor/ })
    .getByRole('button', { name: 'Extend' })
    .click();
  await overtake(page, changesPath, () => apply(node, { remove_members: membership }));
  await expectConflict(page, 'This access was revoked', 'Extend');
  expect(JSON.stringify(await get(node, '/access-service/v1/groups/group:finance/members'))).not.toContain('visitor');
});

test('a review is signed with its removals or not at all, for the current list', async ({ node, signedIn: page }) => {
  allowError(/status of 4(00|09|12)/);
  const access = (user_id: string, resource_uri = '/audited') => ({ user_id, resource_uri, roles: ['accountant'] });
  await apply(node, ...['ada', 'bob', 'cy'].map((name) => ({ grant: access(name) })), {
    grant: access('dee'),
    until: '9d',
  });
  const holders = async () =>
    (await get(node, '/access-service/v1/holders', { resource_uri: '/audited' })).holders
      .map((one: { principal_id: string }) => one.principal_id)
      .sort();
  const reviews = async () =>
    (await get(node, '/history-service/v1/events', { reviews: true, resource_uri: '/audited' })).events;
  const row = (name: string) => page.getByRole('row').filter({ has: page.getByRole('rowheader', { name }) });
  const sign = () => page.getByRole('button', { name: 'Sign review' }).click();
  await open(page, 'review?uri=/audited');
  await row('ada').getByLabel('remove').check();
  await row('bob').getByLabel('remove').check();
  await page.getByRole('button', { name: 'Keep all remaining' }).click();
  await page.getByLabel('Your name').fill('Grace');
  await page.getByLabel('Note').fill('x'.repeat(268));
  await sign();
  await expect(page.locator('.sign .error')).toContainText(/^Not signed yet: .*256/);
  expect([await holders(), await reviews()]).toEqual([['ada', 'bob', 'cy', 'dee'], []]);

  await page.getByLabel('Note').fill('Q4');
  await overtake(page, changesPath, () => apply(node, { grant: access('dee') }, { revoke: access('cy') }));
  await sign();
  await expect(page.locator('.sign .error')).toContainText('1 entry changed (dee); 1 entry removed (cy)');
  await expect(page.getByText('1 of 3 undecided.')).toBeVisible();
  expect([await holders(), await reviews()]).toEqual([['ada', 'bob', 'dee'], []]);

  await row('dee').getByLabel('keep').check();
  await overtake(page, changesPath, () => apply(node, { grant: access('dee', '/unrelated') }));
  const download = page.waitForEvent('download');
  await sign();
  const file = await readFile(await (await download).path());
  const rows = await readSheet(file);
  const expires = rows.at(-4)!.indexOf('Expires');
  expect(rows.slice(-3).map((cells) => [cells[0], cells[expires], cells.at(-1)])).toEqual([
    ['ada', null, 'removed'],
    ['bob', null, 'removed'],
    ['dee', null, 'kept'],
  ]);
  const [event] = await reviews();
  expect(event.changes[0].record.review.report_sha256).toBe(createHash('sha256').update(file).digest('hex'));
  expect(await holders()).toEqual(['dee']);
});

test('a review follows its list and its roles, and is signed once', async ({ node, signedIn: page }) => {
  allowError(/status of (4(00|03|09|12)|503)/);
  const access = (user_id: string, role = 'accountant') => ({ user_id, resource_uri: '/followed', roles: [role] });
  const inner = (...permissions: string[]) => ({ update_role: { id: 'inner', permissions } });
  const limit = (condition: string) => ({ set_role_conditions: { role: 'inner', conditions: [condition] } });
  const row = (name: string) => page.getByRole('row').filter({ has: page.getByRole('rowheader', { name }) });
  const click = (name: string) => page.getByRole('button', { name, exact: true }).click();
  const error = page.locator('.sign .error');
  await apply(
    node,
    { create_role: { name: 'inner', permissions: ['document.read'] } },
    { create_role: { name: 'outer', included_roles: { roles: ['inner'] } } },
  );
  await open(page, 'review?uri=/followed');
  await expect(page.getByText('No one has access')).toBeVisible();
  await apply(node, { grant: access('ada') }, { grant: access('bob') }, { grant: access('vic', 'outer') });
  await page.evaluate(() => document.dispatchEvent(new Event('visibilitychange')));
  await row('vic').getByLabel('remove').check();
  await click('Restart the review');
  await expect(page.getByText('3 of 3 undecided.')).toBeVisible();

  await row('ada').getByLabel('remove').check();
  await apply(node, { grant: access('mallory') }, { revoke: access('bob') });
  await click('Refresh');
  await expect(page.locator('.sign .warning')).toContainText('1 entry added (mallory); 1 entry removed (bob)');
  await expect(page.locator('.review tbody th')).toHaveText([/ada/, /mallory/, /vic/]);
  await expect(row('ada').getByLabel('remove')).toBeChecked();

  await page.getByLabel('Your name').fill('Grace');
  for (const [change, text] of [
    [inner('document.read', 'payroll.read'), '1 entry changed (vic); role outer gained payroll.read.'],
    [limit('amount <= 5'), 'role outer gained document.read if amount <= 5,'],
    [limit('amount <= 900'), 'role outer gained document.read if amount <= 900,'],
  ] as const) {
    await click('Keep all remaining');
    await overtake(page, changesPath, () => apply(node, change));
    await click('Sign review');
    await expect(error).toContainText(text);
    await expect(page.getByText('1 of 3 undecided.')).toBeVisible();
  }

  // Refresh must not skip the edit of a role that the reviewer cannot read.
  const denial = { status: 403, json: { error: { code: 7, message: 'denied', reason: 'PERMISSION_MISSING' } } };
  await page.route('**/roles/inner?*', (route) => route.fulfill(denial));
  await click('Keep all remaining');
  await apply(node, limit('amount <= 1000'), { revoke: access('mallory') });
  await click('Refresh');
  await expect(row('mallory')).toHaveCount(0);
  await click('Sign review');
  await expect(error).toContainText('1 entry with a role that you cannot read, which may have changed (vic)');

  // The node applies the signature, and no response says so.
  let isLost = true;
  await page.route(`**${changesPath}`, async (route) => {
    if (!isLost || !route.request().headers()['remit-request-id']) return route.fallback();
    await route.fetch();
    await route.fulfill({ status: 503, json: { error: { code: 14, message: 'lost', reason: 'OUTCOME_UNKNOWN' } } });
  });
  await click('Keep all remaining');
  await click('Sign review');
  await expect(error).toContainText('The outcome is unknown', { timeout: 15_000 });
  isLost = false;
  await open(page, 'history');
  await page.goBack();
  await expect(error).toContainText('The outcome is unknown');
  await expect(row('ada').getByLabel('keep')).toBeDisabled();
  await click('Sign review');
  await expect(page.getByText('1 entry kept, 1 removed')).toBeVisible();
  const { sha256 } = await saved(page, 'Download report');
  const { events } = await get(node, '/history-service/v1/events', { reviews: true, resource_uri: '/followed' });
  expect(events).toHaveLength(1);
  expect(events[0].changes[0].record.review.report_sha256).toBe(sha256);
});

test('a dialog gives no access that its preview has not shown', async ({ node, signedIn: page }) => {
  allowError(/status of 400/);
  const grant = (user_id: string, resource_uri: string) => ({
    grant: { user_id, resource_uri, roles: ['accountant'] },
  });
  const preview = page.getByRole('region', { name: 'Preview' });
  const giveReason = () => dialog(page).getByLabel('Reason', { exact: true }).fill('agreed');
  const confirmTwice = async (button: string, parent: string) => {
    await expect(preview).toContainText('Nobody gains or loses access');
    await giveReason();
    await apply(node, grant('latecomer', parent));
    await expectConflict(page, 'confirm again', button);
    await expect(preview).toContainText('latecomer gains payroll.read');
    await expectSaved(page, button);
  };
  const close = (resource_uri: string) => apply(node, { close_resource: { resource_uri } });

  await close('/late-opened/a');
  await open(page, 'resource?uri=/late-opened/a');
  await choose(page, 'Restore inheritance');
  await confirmTwice('Restore inheritance', '/late-opened');

  await close('/late-undone/a');
  await open(page, 'history?uri=/late-undone/a');
  await page.getByRole('button', { name: /^Undo/ }).first().click();
  await confirmTwice('Undo', '/late-undone');

  await open(page, 'resource?uri=/late-child');
  await choose(page, 'Link to a parent');
  await dialog(page).getByLabel('New parent').fill('/late-linked');
  await confirmTwice('Link', '/late-linked');

  await apply(node, { create_group: { name: 'group:late' } });
  await open(page, 'principal?id=group:late');
  await page.getByRole('button', { name: 'Add members' }).first().click();
  await addName(page, 'Members', 'joiner');
  await dialog(page).getByText('Preview who gains access').click();
  await expect(preview).toContainText('Nobody gains or loses access');
  await apply(node, grant('group:late', '/late-joined'));
  await expectConflict(page, 'confirm again', 'Add');
  await expect(preview).toContainText('joiner gains payroll.read');
  // A change of the same principal that makes no difference is no reason to ask again.
  await apply(node, grant('joiner', '/late-unrelated'));
  await expectSaved(page, 'Add');

  // A stop gets through whatever has changed, and a space after the name is no part of it.
  await open(page, 'resource?uri=/late-lifted/a');
  await choose(page, 'Stop access');
  await dialog(page).getByLabel('Principal', { exact: true }).fill('latecomer ');
  await expect(preview).toContainText('Nobody gains or loses access');
  await apply(node, { grant: { user_id: 'latecomer', resource_uri: '/late-elsewhere', roles: ['accountant'] } });
  await expectSaved(page, 'Place stop');
  await page.getByRole('button', { name: /^Start latecomer on/ }).click();
  await confirmTwice('Lift stop', '/late-lifted');

  // This move takes several calls, of which only the first can be conditional.
  const many = Array.from({ length: 600 }, (_, i) => grant('mover', `/late-from/${i}`));
  await apply(node, ...many);
  await open(page, 'resource?uri=/late-from');
  await choose(page, 'Move grants');
  await dialog(page).getByLabel('New path').fill('/late-to/a');
  await expect(preview.locator('strong')).toBeVisible();
  await apply(node, grant('latecomer', '/late-to'));
  await expectConflict(page, 'confirm again', 'Move');
  await expect(preview).toContainText('latecomer gains payroll.read');
  await expectSaved(page, 'Move');
  await expect(page.getByText('Moved 600 grants to /late-to/a.')).toBeVisible();

  // A role becomes sensitive while the preview is folded. A name with a space at its end stays, because it exists.
  const putRole = (...permissions: string[]) => apply(node, { create_role: { name: 'growing', permissions } });
  await putRole('document.read');
  await apply(node, grant('spaced ', '/late-elsewhere'));
  await open(page, 'resource?uri=/late-grown');
  await page.getByRole('button', { name: 'Grant access' }).first().click();
  await dialog(page).getByLabel('Principal', { exact: true }).fill('spaced ');
  await expect(dialog(page).locator('option[value="spaced "]')).toBeAttached();
  const isRead = page.waitForEvent('requestfinished', (request) => request.url().includes('/roles/growing'));
  await addName(page, 'Roles', 'growing');
  await isRead;
  await putRole('document.read', 'payroll.read');
  await expectConflict(page, 'confirm again', 'Grant');
  await expect(dialog(page)).toContainText('Includes sensitive permissions: payroll.read');
  await giveReason();
  await expectSaved(page, 'Grant');
  const { holders } = await get(node, '/access-service/v1/holders', { resource_uri: '/late-grown' });
  expect(holders).toMatchObject([{ principal_id: 'spaced ' }]);
});
