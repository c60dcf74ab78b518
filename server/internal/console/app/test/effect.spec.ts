// Each change says first what it comes to, and can be taken back.
import type { Page } from '@playwright/test';
import { allowError, choose, expect, open, signIn, test } from './fixtures';
import { project, type Node } from './node';

const dialog = (page: Page) => page.getByRole('dialog');
const effect = (page: Page) => page.getByRole('region', { name: 'Preview' });
const button = (page: Page, name: string) => dialog(page).getByRole('button', { name, exact: true });

/** apply makes changes together. */
const apply = (node: Node, changes: object[], key?: string) =>
  node.call('POST', '/changes-service/v1/changes', { project_name: project, changes }, key);

const grant = (user: string, uri: string, roles = ['accountant']) => ({
  grant: { user_id: user, resource_uri: uri, roles },
});

/** holdersOf returns who can reach a resource, or something below it. */
async function holdersOf(node: Node, uri: string): Promise<string[]> {
  const asked = { project_name: project, resource_uri: uri, include_below: 'true', consistency: 'FULLY_CONSISTENT' };
  const { holders } = await node.call('GET', '/access-service/v1/holders', asked);
  return holders.map((holder: { principal_id: string; resource_uri: string }) => holder.principal_id);
}

test('an incomplete preview of a wider role counts custom roles, and speaks of no loss', async ({
  node,
  signedIn: page,
}) => {
  await apply(node, [{ create_role: { name: 'standard' } }]);
  const row = { permission: 'document.read', gained: true, conditions: [], other_conditions: [] };
  const roles = [
    { ...row, role: 'standard', count: '1', scoped: false },
    { ...row, role: '', count: '60000', scoped: true },
  ];
  const large = { gaining: '0', losing: '0', more: true, differences: [], only_adds: true, role_differences: roles };
  await page.route('**/changes-service/v1/changes', (route) => route.fulfill({ json: { effect: large } }));
  await open(page, 'role?name=standard');
  await page.getByRole('button', { name: 'Edit' }).click();
  await expect(effect(page).getByRole('status')).toHaveText(
    'An unknown number of principals gain access, the change only adds access',
  );
  await expect(effect(page).getByRole('listitem')).toHaveText([
    'Role standard gains document.read',
    '60,000 custom roles gain document.read',
  ]);
});

test('the headline names groups that have no stored members', async ({ node, signedIn: page }) => {
  await apply(node, [
    { create_permission: { name: 'empty.read' } },
    { create_role: { name: 'empty', permissions: ['empty.read'] } },
    { create_group: { name: 'group:empty-a' } },
    { create_group: { name: 'group:empty-b' } },
    grant('group:empty-a', '/empty/a', ['empty']),
    grant('group:empty-b', '/empty/b', ['empty']),
  ]);
  for (const [view, opens, words] of [
    ['principal?id=group:empty-b', 'Delete group', 'group:empty-b loses access'],
    ['role?name=empty', 'Delete', 'group:empty-a and other groups lose access'],
  ] as const) {
    await open(page, view);
    await page.getByRole('button', { name: opens, exact: true }).click();
    await expect(effect(page).getByRole('status'), view).toHaveText(words);
    await page.keyboard.press('Escape');
  }
});

test('a dialog says who loses what before anything changes', async ({ node, signedIn: page }) => {
  const many = Array.from({ length: 60 }, (_, i) => `effect ${i + 100}`);
  await apply(node, [
    { create_permission: { name: 'effect.read' } },
    { create_role: { name: 'effect', permissions: ['effect.read', 'document.read'] } },
    { create_group: { name: 'group:effect' } },
    { add_members: { name: 'group:effect', members: many } },
    grant('group:effect', '/effect', ['effect']),
    grant('<b>solo</b>', '/effect/below', ['effect']),
  ]);
  // What is to be changed decides, as soon as somebody has chosen it.
  await open(page, 'role?name=effect');
  await page.getByRole('button', { name: 'Edit' }).click();
  await expect(effect(page)).toContainText('Nobody gains or loses access');
  await dialog(page).getByRole('button', { name: 'Remove document.read' }).click();
  await expect(effect(page)).toContainText('61 principals lose access');
  await expect(effect(page).getByRole('list', { name: 'Roles' })).toHaveText('Role effect loses document.read');
  await expect(effect(page).getByRole('listitem').nth(1)).toHaveText(
    '<b>solo</b> loses document.read on /effect/below',
  );
  await page.keyboard.press('Escape');

  for (const [view, opens, words] of [
    ['role?name=effect', 'Delete', '61 principals lose access'],
    ['permission?name=effect.read', 'Delete', '61 principals lose access'],
    ['principal?id=group:effect', 'Delete group', '60 principals lose access'],
    ['principal?id=group:effect', 'Remove effect 100', '1 principal loses access'],
    ['principal?id=group:effect', 'Remove all access', '60 principals lose access'],
    ['principal?id=<b>solo</b>', 'Revoke on /effect/below from <b>solo</b>', '1 principal loses access'],
    ['resource?uri=/effect', 'Remove all grants', '61 principals lose access'],
    ['principal?id=<b>solo</b>', 'Remove all access', '1 principal loses access'],
  ] as const) {
    await open(page, view);
    if (view.startsWith('resource')) await choose(page, opens);
    else await page.getByRole('button', { name: opens, exact: true }).click();
    await expect(effect(page).getByRole('status'), `${view}: ${opens}`).toHaveText(words);
    await expect(effect(page).getByRole('listitem').first()).toContainText('loses');
    await page.keyboard.press('Escape');
  }
  // There are more pages, each principal has one line for its two permissions, and names do not lead away.
  await open(page, 'principal?id=group:effect');
  await page.getByRole('button', { name: 'Delete group' }).click();
  await expect(effect(page).getByRole('listitem')).toHaveCount(25);
  await effect(page).getByRole('button', { name: 'Show more' }).click();
  await expect(effect(page).getByRole('listitem')).toHaveCount(50);
  await expect(effect(page).getByRole('link')).toHaveCount(0);
  await page.keyboard.press('Escape');

  // A review says it once all is decided.
  await open(page, 'review?uri=/effect/below');
  await page.getByRole('row', { name: /solo/ }).getByLabel('remove').check();
  await page.getByRole('button', { name: 'Keep all remaining' }).click();
  await expect(effect(page)).toContainText('1 principal loses access');

  // Who gives access can ask.
  await open(page, 'resource?uri=/effect/new');
  await page.getByRole('button', { name: 'Grant access' }).first().click();
  await dialog(page).getByLabel('Principal', { exact: true }).fill('group:effect');
  await dialog(page).getByLabel('Roles', { exact: true }).fill('accountant');
  await page.keyboard.press('Enter');
  await expect(effect(page)).toHaveCount(0);
  await dialog(page).getByText('Preview who gains access').click();
  await expect(effect(page)).toContainText('60 principals gain access');
  expect(await holdersOf(node, '/effect')).toContain('<b>solo</b>');
});

test('who may not see the effect can still make the change', async ({ node, page }) => {
  // No role has these rights alone.
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  const { api_key: key } = await node.call('POST', `/organisation-service/v1/organisation/${organisation.id}/api-key`, {
    project_name: project,
    name: 'deletes roles',
  });
  const rights = ['role.get', 'role.list', 'role.delete', 'permission.get', 'permission.list', 'project.get'];
  await node.call('POST', '/permissions-service/v1/permissions/assign', {
    project_name: 'remit',
    user_id: `key:${key.id}`,
    resource_uri: `/organisation/${organisation.id}`,
    permissions: rights,
  });
  await apply(node, [{ create_role: { name: 'unseen', permissions: ['document.read'] } }]);
  allowError(/status of 403/);
  await signIn(page, node, `/console/?project=${project}`, key.key);
  await open(page, 'role?name=unseen');
  await page.getByRole('button', { name: 'Delete' }).click();
  await expect(effect(page)).toHaveText('No preview: you do not have permission to list who has access.');
  await button(page, 'Delete').click();
  await expect(dialog(page)).toHaveCount(0);
  await expect(page.getByRole('heading', { name: 'Roles' })).toBeVisible();
});

test('the removal of somebody goes on where it was stopped', async ({ node, signedIn: page }) => {
  const things = Array.from({ length: 1100 }, (_, i) => grant('leaves', `/left/${i}`));
  await apply(node, things.slice(0, 900));
  await apply(node, [...things.slice(900), { add_members: { name: 'group:finance', members: ['leaves'] } }]);
  const calls: object[] = [];
  const operations: string[] = [];
  let goOn = () => {};
  const isHeld = new Promise<void>((resolve) => (goOn = resolve));
  await page.route('**/changes-service/v1/changes', async (route) => {
    const { dry_run: isTried, changes, operation } = route.request().postDataJSON();
    if (isTried || changes[0].remove_principal.project_name !== project) return route.continue();
    calls.push(changes);
    operations.push(operation);
    // The page is closed before the second call.
    if (calls.length === 2) return goOn();
    await route.continue();
  });
  await open(page, 'principal?id=leaves');
  await page.getByRole('button', { name: 'Remove all access' }).click();
  await expect(dialog(page)).toContainText('1100 grants and 1 membership');
  await expect(effect(page)).toContainText('At least 1 principal loses access');
  await button(page, 'Remove all access').click();
  await isHeld;
  await page.goto('about:blank');
  await signIn(page, node, `/console/principal?id=leaves&project=${project}`);
  await page.getByRole('button', { name: 'Remove all access' }).click();
  await expect(dialog(page)).toContainText('and 1 membership');
  await dialog(page).getByLabel('Reason', { exact: true }).fill('has left');
  await button(page, 'Remove all access').click();
  await expect(page.getByRole('heading', { name: 'All access removed' })).toBeVisible();
  expect(calls).toEqual(Array(3).fill([{ remove_principal: { project_name: project, principal_id: 'leaves' } }]));
  // Undoing one call of a removal undoes all of them.
  expect(operations[0]).toMatch(/^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
  expect(operations[1]).toBe(operations[0]);
  expect(operations[2]).not.toBe(operations[0]);
  expect(await holdersOf(node, '/left')).toEqual([]);
  await open(page, 'history?principal=leaves');
  const event = page.locator('.events li').first();
  await expect(event).toContainText('has left');
  await expect(event).toContainText('100 grants revoked');
  await expect(event).toContainText('1 member removed');
  await expect(event.locator('p')).toHaveCount(0);
  await event.getByRole('button', { name: 'Show 101 changes', exact: true }).click();
  await expect(event.locator('p')).toHaveCount(101);
});

test('the grants on a resource move with it, and end with it', async ({ node, signedIn: page }) => {
  await apply(node, [grant('mover', '/old'), grant('mover below', '/old/a'), grant('stays', '/old2')]);
  await open(page, 'resource?uri=/old');
  await choose(page, 'Move grants');
  await dialog(page).getByLabel('New path').fill('/old/a');
  await expect(effect(page)).toContainText('This change would fail');
  allowError(/status of 400/);
  await dialog(page).getByLabel('New path').fill('/new');
  await expect(effect(page)).toContainText('Nobody gains or loses access');
  await button(page, 'Move').click();
  await expect(page.getByRole('heading', { name: '/new', level: 1 })).toBeVisible();
  await expect(page.getByRole('row', { name: /mover/ })).toBeVisible();
  expect(await holdersOf(node, '/old')).toEqual([]);
  expect((await holdersOf(node, '/new')).toSorted()).toEqual(['mover', 'mover below']);

  await choose(page, 'Remove all grants');
  await expect(effect(page)).toContainText('2 principals lose access');
  await button(page, 'Remove all grants').click();
  await expect(page.getByText('Removed 2 grants on /new and below it.')).toBeVisible();
  await expect(page.getByText('No one has access to this resource')).toBeVisible();
  expect(await holdersOf(node, '/new')).toEqual([]);
  expect(await holdersOf(node, '/old2')).toEqual(['stays']);
});

test('the history takes changes back', async ({ node, signedIn: page }) => {
  await page.setViewportSize({ width: 390, height: 700 });
  await apply(node, [{ create_role: { name: 'undone', permissions: ['document.read'] } }]);
  await apply(node, [grant('victim', '/undone', ['undone'])]);
  await node.call('DELETE', '/permissions-service/v1/roles/undone', { project_name: project });
  await open(page, 'history');
  const events = page.locator('main .events li');
  await page.getByRole('button', { name: 'Undo Deleted role undone' }).press('Enter');
  await expect(dialog(page).getByRole('region', { name: 'Changes to undo' })).toContainText('Deleted role undone');
  await expect(effect(page)).toContainText('1 principal gains access');
  await expect(effect(page)).toContainText('victim gains document.read on /undone');
  await button(page, 'Undo').click();
  await expect(dialog(page)).toHaveCount(0);
  await expect(events.first()).toContainText('Created role undone');
  await expect(events.first()).toBeInViewport();
  await expect(page.locator('main')).toBeFocused();
  expect(await holdersOf(node, '/undone')).toEqual(['victim']);
});

test('what later changes contradict is only left out if somebody says so', async ({ node, signedIn: page }) => {
  await node.call('POST', '/access-service/v1/groups', { project_name: project, name: 'group:described twice' });
  const describe = (description: string) => ({ create_group: { name: 'group:described twice', description } });
  await apply(node, [describe('one'), grant('partly undone', '/conflict')]);
  await apply(node, [describe('two')]);
  await open(page, 'history?uri=/conflict');
  const undo = page.getByRole('button', { name: /^Undo .*partly undone/ });

  // Who cannot see that before is told when it does not work.
  allowError(/status of 40[03]/);
  const metadata = { permission: 'principal.list' };
  await page.route('**/changes-service/v1/undo', (route) =>
    route.request().postDataJSON().dry_run
      ? route.fulfill({
          status: 403,
          json: { error: { code: 7, message: 'no', reason: 'PERMISSION_MISSING', metadata } },
        })
      : route.continue(),
  );
  await undo.click();
  await expect(effect(page)).toContainText('No preview');
  await button(page, 'Undo').click();
  await expect(dialog(page).getByRole('alert')).toContainText('was changed again at revision');
  await expect(dialog(page).getByLabel('Undo the rest')).not.toBeChecked();
  await page.keyboard.press('Escape');
  await page.unroute('**/changes-service/v1/undo');

  await undo.click();
  await expect(dialog(page)).toContainText(
    '1 change cannot be undone:group "group:described twice" was changed again at revision',
  );
  await button(page, 'Undo').click();
  await expect(dialog(page)).toBeVisible();
  expect(await holdersOf(node, '/conflict')).toEqual(['partly undone']);
  await dialog(page).getByLabel('Undo the rest').check();
  await button(page, 'Undo').click();
  await expect(dialog(page)).toHaveCount(0);
  expect(await holdersOf(node, '/conflict')).toEqual([]);
});

test('all that a key did can be undone', async ({ node, page }) => {
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  const path = `/organisation-service/v1/organisation/${organisation.id}`;
  await node.call('POST', `${path}/project`, { name: 'beside' });
  const { api_key: key } = await node.call('POST', `${path}/api-key`, {
    project_name: 'remit',
    name: 'stolen',
    role: 'editor',
  });
  await apply(node, [grant('kept', '/stolen')]);
  await apply(node, [grant('thief', '/stolen')], key.key);
  await apply(node, [grant('friend', '/stolen/more')], key.key);
  await node.call('POST', '/access-service/v1/groups', { project_name: 'beside', name: 'group:x' }, key.key);
  await signIn(page, node);
  await open(page, 'history?key=stolen');
  await expect(page.locator('main .events li')).toHaveCount(2);
  await page.getByRole('button', { name: 'Undo changes by this key' }).click();
  await expect(dialog(page).locator('.events li')).toHaveText([/friend/, /thief/]);
  await expect(effect(page)).toContainText('2 principals lose access');
  await expect(dialog(page)).toContainText('This key also changed beside. Undo those changes separately.');
  await button(page, 'Undo').click();
  await expect(dialog(page)).toHaveCount(0);
  await expect(page.locator('main .events li').first()).toContainText('Revoked role accountant from friend');
  expect(await holdersOf(node, '/stolen')).toEqual(['kept']);
});

test('an operation of two calls is one event, and one undo takes it back', async ({ node, signedIn: page }) => {
  for (const who of ['first call', 'second call'])
    await node.call('POST', '/changes-service/v1/changes', {
      project_name: project,
      changes: [grant(who, '/operation')],
      operation: 'import 7',
    });
  await open(page, 'history?uri=/operation');
  const events = page.locator('main .events li');
  await expect(events).toHaveText([/second call.*first call/]);
  await events.getByRole('button', { name: /^Undo/ }).click();
  await expect(effect(page)).toContainText('2 principals lose access');
  await button(page, 'Undo').click();
  await expect(dialog(page)).toHaveCount(0);
  await expect(events).toHaveCount(2);
  expect(await holdersOf(node, '/operation')).toEqual([]);
});

test('a long undo says how far it is, and goes on after an error', async ({ node, signedIn: page }) => {
  await apply(node, [grant('in parts', '/parts')]);
  const { events } = await node.call('GET', '/history-service/v1/events', { project_name: project, limit: '1' });
  // Only thousands of changes take several calls, so the second one is not real.
  const calls: { cursor: string; operation: string }[] = [];
  allowError(/status of 400/);
  await page.route('**/changes-service/v1/undo', async (route) => {
    const call = route.request().postDataJSON();
    if (call.dry_run && !call.cursor) return route.continue();
    if (!call.dry_run) calls.push(call);
    if (calls.length === 2 && !call.dry_run)
      return route.fulfill({ status: 400, json: { error: { code: 9, message: 'not now', reason: 'X' } } });
    if (!call.cursor) {
      const undone = await (await route.fetch()).json();
      return route.fulfill({ json: { ...undone, next_cursor: 'the rest' } });
    }
    return route.fulfill({ json: { undone: events, conflicts: [], effect: null, token: '', next_cursor: '' } });
  });
  await open(page, 'history');
  await page.getByRole('button', { name: /^Undo .*in parts/ }).click();
  await expect(effect(page)).toContainText('1 principal loses access');
  await button(page, 'Undo').click();
  await expect(dialog(page).getByRole('alert')).toHaveText('not now');
  await expect(dialog(page)).toContainText('Undone so far, fully or in part: 1 request.');
  await button(page, 'Undo').click();
  await expect(dialog(page)).toHaveCount(0);
  expect(calls.map((call) => call.cursor)).toEqual(['', 'the rest', 'the rest']);
  expect(new Set(calls.map((call) => call.operation)).size).toBe(1);
});

test('a deleted group comes back with its members', async ({ node, signedIn: page }) => {
  await apply(node, [
    { create_group: { name: 'group:back' } },
    { add_members: { name: 'group:back', members: ['returns'] } },
    grant('group:back', '/back'),
  ]);
  await open(page, 'principal?id=group:back');
  await page.getByRole('button', { name: 'Delete group' }).click();
  await button(page, 'Delete').click();
  await expect(dialog(page)).toHaveCount(0);
  expect(await holdersOf(node, '/back')).toEqual([]);
  await open(page, 'history');
  const deletion = page.locator('main .events li').first();
  await expect(deletion).toContainText('Deleted group:back (restorable)');
  await deletion.getByRole('button', { name: /^Undo/ }).click();
  await expect(effect(page)).toContainText('returns gains payroll.read on /back');
  await button(page, 'Undo').click();
  await expect(dialog(page)).toHaveCount(0);
  expect(await holdersOf(node, '/back')).toEqual(['group:back']);
  await open(page, 'principal?id=group:back');
  await expect(page.getByRole('button', { name: 'Remove returns' })).toBeVisible();
});

test('a role counts only on its conditions', async ({ node, signedIn: page }) => {
  await apply(node, [
    { create_permission: { name: 'refund.create' } },
    { create_role: { name: 'refunder', permissions: ['refund.create'] } },
    grant('carla', '/refunds', ['refunder']),
  ]);
  await open(page, 'role?name=refunder');
  await page.getByRole('button', { name: 'Edit' }).click();
  await dialog(page).getByLabel('Conditions').fill('amount >= 0\namount <= 500');
  await expect(effect(page).getByRole('listitem')).toHaveText([
    /^Role refunder loses refund\.create/,
    'carla loses refund.create on /refunds, and keeps it if amount >= 0 and amount <= 500',
  ]);
  await button(page, 'Save').click();
  await expect(page.getByRole('definition').filter({ hasText: /^amount >= 0 and amount <= 500$/ })).toBeVisible();
  await open(page, 'history');
  await expect(page.getByRole('main').getByRole('listitem').first()).toContainText(
    'Updated role refunder to apply only if amount >= 0 and amount <= 500',
  );

  // Somebody who changes the rest leaves them as they are.
  await open(page, 'role?name=refunder');
  await page.getByRole('button', { name: 'Edit' }).click();
  await dialog(page).getByLabel('Description').fill('Pays back');
  await button(page, 'Save').click();
  await expect(page.getByText('Pays back')).toBeVisible();
  await expect(page.getByRole('definition').filter({ hasText: 'amount <= 500' })).toBeVisible();
});

test('a requirement that only a parent can meet is no proof of a denial', async ({ node, signedIn: page }) => {
  await apply(node, [
    { create_permission: { name: 'gated.read' } },
    { create_permission: { name: 'gated.enter' } },
    { update_permission_rules: { permission: 'gated.read', add_requirements: [{ permission: 'gated.enter' }] } },
    { create_role: { name: 'gated', permissions: ['gated.read'] } },
    { grant: { user_id: 'gated dana', resource_uri: '/gated/gate', permissions: ['gated.enter'] } },
    grant('gated dana', '/gated/team/1', ['gated']),
  ]);
  await open(page, 'check?principal=gated dana&permission=gated.read&uri=/gated/issue/8');
  await expect(page.getByRole('main')).toContainText('Allowed with gated.enter on/gated/team/1');
  await open(page, 'role?name=gated');
  await page.getByRole('button', { name: 'Delete', exact: true }).click();
  await expect(effect(page).getByRole('status')).toHaveText('Some principals may lose access');
});
