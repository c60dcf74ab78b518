// Links with a pass, a role or an expiry: no dialog drops a limit unasked, and every view shows the limits.
import { execFileSync } from 'node:child_process';
import type { Page } from '@playwright/test';
import type { ResourceLink } from '../src/messages';
import { expectAccessible } from './accessible';
import { allowError, choose, expect, open, saved, signIn, test, unfold } from './fixtures';
import { remit, rootKey, type Node } from './node';

const space = '/ws/1/space/eng';
const team = '/ws/1/team/ops';
const plans = '/ws/1/page/plans';
const draft = '/ws/1/page/draft';

const put = (uri: string, parent: string, limits: object = {}, until?: string) => ({
  put_link: { resource_uri: uri, parent_uri: parent, ...limits },
  until,
});
const grant = (user: string, uri: string) => ({ grant: { user_id: user, resource_uri: uri, roles: ['writer'] } });
const pass = (user: string, uri: string) => ({
  grant: { user_id: user, resource_uri: uri, permissions: ['page.pass'] },
});

async function setUp(node: Node, ...more: object[]) {
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  const project = `limited-${crypto.randomUUID().slice(0, 8)}`;
  await node.call('POST', `/organisation-service/v1/organisation/${organisation.id}/project`, { name: project });
  const change = (...changes: object[]) =>
    node.call('POST', '/changes-service/v1/changes', { project_name: project, changes });
  await change(
    ...['page.read', 'page.edit', 'page.pass'].map((name) => ({ create_permission: { name } })),
    { create_role: { name: 'reader', permissions: ['page.read'] } },
    { create_role: { name: 'writer', permissions: ['page.read', 'page.edit'] } },
    grant('anna', space),
    grant('ben', space),
    grant('olga', team),
    pass('anna', plans),
  );
  if (more.length > 0) await change(...more);

  /** stored returns the links of a resource as the node has them, with the hours until each expires. */
  const stored = async (uri: string) => {
    const page = await node.call('GET', '/access-service/v1/links', { project_name: project, resource_uri: uri });
    return [...page.links, ...page.limited_links].map((link: ResourceLink) => {
      const hours = link.until && `${Math.round((Date.parse(link.until) - Date.now()) / 3_600_000)}h`;
      return [link.parent_uri, link.holders_of, link.up_to, hours].filter(Boolean).join(' ');
    });
  };
  return { project, change, stored, at: (path: string) => `${path}&project=${project}` };
}

const dialog = (page: Page) => page.getByRole('dialog');
const region = (page: Page, name: string) => page.getByRole('region', { name });
const field = (page: Page, label: string) => dialog(page).getByLabel(label, { exact: true });
const press = (page: Page, name: string | RegExp) => page.getByRole('button', { name }).click();
const send = (page: Page) => dialog(page).locator('[type=submit]').click();
const submit = async (page: Page) => {
  await send(page);
  await expect(dialog(page)).toBeHidden();
};

// The days of the presets have 24 hours there.
test.use({ timezoneId: 'UTC' });

test('a link is added with limits, moved with them, edited and undone', async ({ node, page }) => {
  const { at, stored, project } = await setUp(node);
  await signIn(page, node, at(`/console/resource?uri=${plans}`));
  await choose(page, 'Link to a parent');
  await field(page, 'New parent').fill(space);
  await field(page, 'Only for holders of a pass').check();
  await field(page, 'At most a role').check();
  await field(page, 'Role').fill('reader');
  await press(page, '1 day');

  // A blank pass is an error, not a link without one.
  allowError(/status of 400/);
  await field(page, 'Pass').fill(' ');
  await send(page);
  await expect(dialog(page).locator('footer .error')).toContainText('Enter a pass, or clear its checkbox');
  expect(await stored(plans)).toEqual([]);

  await field(page, 'Pass').fill('page.pass');
  await expect(region(page, 'Preview').locator('li')).toHaveText([
    /^anna gains page.read on \/ws\/1\/page\/plans until/,
  ]);
  await expectAccessible(page, 'a new link with limits');
  await submit(page);
  expect(await stored(plans)).toEqual([`${space} page.pass reader 24h`]);
  await expect(region(page, 'Linked parents').locator('.tag')).toHaveText([
    'for holders of page.pass',
    'up to reader',
    /^expires /,
  ]);
  await expect(page.locator('.chain')).toContainText('(for holders of page.pass, up to reader, until ');
  await expectAccessible(page, 'a resource with a limited link');

  await press(page, /^Move \/ws/);
  await field(page, 'New parent').fill(team);
  await expect(region(page, 'Preview')).toContainText('1 principal loses access');
  await submit(page);
  expect(await stored(plans)).toEqual([`${team} page.pass reader 24h`]);

  await press(page, /^Edit .* from \/ws\/1\/team/);
  await field(page, 'Only for holders of a pass').uncheck();
  await press(page, 'Never');
  await expect(region(page, 'Preview')).toContainText('olga gains page.read');
  await expect(field(page, 'Reason')).toHaveAttribute('required');
  await field(page, 'Reason').fill('open to the team');
  await submit(page);
  expect(await stored(plans)).toEqual([`${team} reader`]);

  await open(page, `history?project=${project}`);
  await expect(page.locator('ol.events')).toContainText(
    /Moved \/ws\/1\/page\/plans from \/ws\/1\/space\/eng \(for holders of page.pass, up to reader, until .*\) to \/ws\/1\/team\/ops \(for/,
  );
  await press(page, /^Undo Changed the limits of the link from .* previously \(for holders of page.pass/);
  await submit(page);
  expect(await stored(plans)).toEqual([`${team} page.pass reader 24h`]);
});

test('each of several links to one parent is changed and removed alone', async ({ node, page }) => {
  const { at, stored, change } = await setUp(node, put(space, team), put(space, team, { up_to: 'reader' }));
  await signIn(page, node, at(`/console/resource?uri=${team}`));
  const children = region(page, 'Linked children').locator('li');
  const plain = (action: string) => children.filter({ hasNotText: 'up to' }).getByRole('button', { name: action });
  await expect(children).toHaveCount(2);

  await plain('Edit').click();
  await press(page, '8 hours');
  await submit(page);
  expect((await stored(space)).sort()).toEqual([`${team} 8h`, `${team} reader`]);
  await expect(children.filter({ hasText: 'expires' })).toHaveCount(1);
  await plain('Edit').click();
  await press(page, 'Never');
  await submit(page);
  await expect(children.filter({ hasText: 'expires' })).toHaveCount(0);

  await press(page, /^Edit .*up to reader/);
  await expect(dialog(page)).toContainText('A link without limits to this parent stays');
  await press(page, 'Cancel');

  await plain('Unlink').click();
  await expect(dialog(page)).toContainText('It keeps 1 other link to this parent.');
  await expect(region(page, 'Preview').locator('li')).toHaveText([`olga loses page.edit on ${space}`]);
  await submit(page);
  expect(await stored(space)).toEqual([`${team} reader`]);

  await change(put(space, team));
  await press(page, 'Refresh');
  await plain('Move').click();
  await field(page, 'New parent').fill('/ws/1/team/qa');
  await expect(region(page, 'Preview')).toContainText('olga loses page.edit');
  await submit(page);
  expect(await stored(space)).toEqual(['/ws/1/team/qa', `${team} reader`]);

  await change(put(space, team));
  await press(page, /^Unlink .*up to reader/);
  await submit(page);
  expect(await stored(space)).toEqual([team, '/ws/1/team/qa']);
});

test('an expiring link is extended, unless it was removed meanwhile', async ({ node, page }) => {
  const share = put(space, team, { up_to: 'reader' }, '2h');
  const { project, stored, change } = await setUp(node, share, put(plans, space, {}, '3h'));
  await signIn(page, node, `/console/?project=${project}`);
  const endings = region(page, 'Expiring in the next 7 days');
  await expect(endings.locator('tbody tr')).toContainText([`${space} → ${team} (up to reader)`, `${plans} → ${space}`]);
  await expectAccessible(page, 'expiring links');
  await press(page, `Revoke link from ${plans}`);
  await submit(page);
  expect(await stored(plans)).toEqual([]);

  await press(page, `Extend link from ${space}`);
  await press(page, '+ 1 day');
  await submit(page);
  expect(await stored(space)).toEqual([`${team} reader 26h`]);

  await press(page, 'Refresh');
  await press(page, `Extend link from ${space}`);
  await press(page, '+ 1 week');
  await change({ delete_link: share.put_link });
  await send(page);
  await expect(dialog(page).locator('footer .error')).toContainText('This link was removed');
  expect(await stored(space)).toEqual([]);
});

test('a check names the limits on its path, and the link that blocks', async ({ node, page }) => {
  const { at } = await setUp(
    node,
    put(draft, plans),
    put(plans, space, { holders_of: 'page.pass' }),
    put(space, team, { up_to: 'reader' }),
    pass('olga', plans),
  );
  await signIn(page, node, at(`/console/check?principal=olga&permission=page.read&uri=${draft}`));
  await expect(page.locator('.path-steps .tag')).toHaveText(['up to reader', 'for holders of page.pass']);
  await expectAccessible(page, 'a path with limits');
  await open(page, at(`resource?uri=${draft}`));
  await expect(page.getByRole('row', { name: 'olga' }).locator('summary')).toHaveText('2 more links, with limits');

  await open(page, at(`check?principal=olga&permission=page.edit&uri=${draft}`));
  await unfold(page);
  await expect(page.locator('.reasons')).toContainText(
    `The link ${space} → ${team} (up to reader) blocks it: its role does not pass on page.edit.`,
  );

  await open(page, at(`check?principal=ben&permission=page.read&uri=${draft}`));
  await expect(page.getByRole('group', { name: 'Cause' })).toContainText('page.pass');
  await expect(page.locator('.reasons')).toContainText(
    `The link ${plans} → ${space} (for holders of page.pass) blocks it: ben does not have the pass on ${plans}.`,
  );
  await expect(page.locator('.reasons')).toContainText(`Without limits, this grant would allow it: writer on ${space}`);
});

test('closing copies nothing past a limit, and keeps the expiry of a link', async ({ node, page }) => {
  const { at, project } = await setUp(node, put(plans, team, { up_to: 'reader' }), put(plans, space, {}, '5h'));
  await signIn(page, node, at(`/console/resource?uri=${plans}`));
  await choose(page, 'Block inheritance');
  await expect(region(page, 'Inherited grants').locator('label')).toHaveText(['Keep anna', 'Keep ben']);
  await expect(region(page, 'Inherited grants')).toContainText(`olga writer on ${team}, through a link with limits`);
  await page.getByLabel('Keep ben').check();
  await submit(page);
  const { endings } = await node.call('GET', '/access-service/v1/endings', { project_name: project, within: '6h' });
  expect(endings).toContainEqual(expect.objectContaining({ principal_id: 'ben', resource_uri: plans }));

  await choose(page, 'Remove all grants');
  await expect(region(page, 'Links to remove').locator('li')).toContainText(['(until ', '(up to reader)']);
});

test('an escalation says whether its link still has the same limits', async ({ node, page }) => {
  const limits = { up_to: 'payer' };
  const share = put(plans, '/ws/7/team/audit', limits);
  const { project, change } = await setUp(
    node,
    { create_permission: { name: 'page.pay', sensitive: true } },
    { create_role: { name: 'payer', permissions: ['page.pay'] } },
  );
  await change(share);
  await signIn(page, node, `/console/escalations?project=${project}`);
  const state = page.locator('ol.events > li', { hasText: '(up to payer)' }).locator('.tag');
  await expect(state).toHaveText('still linked');
  await change(
    put(plans, '/ws/7/team/audit', { up_to: 'reader', previous: { parent_uri: '/ws/7/team/audit', ...limits } }),
  );
  await press(page, 'Refresh');
  await expect(state).toHaveText('still linked, with other limits');
});

test('a tenant limits its links, sees its shares, and reviews them', async ({ node, page }) => {
  const { project, at, stored, change } = await setUp(
    node,
    put(space, team),
    put(plans, '/ws/7/team/audit', { up_to: 'reader' }, '30d'),
  );
  const env = { ...process.env, REMIT_ADDR: node.grpc, REMIT_KEY: rootKey };
  const key = execFileSync(remit, ['key', 'create', 'acme', '--scope', '/ws/1', '--project', project], {
    env,
    stdio: 'pipe',
  });
  await signIn(page, node, at(`/console/resource?uri=${space}`), String(key).trim());
  await press(page, /^Edit \/ws/);
  await field(page, 'At most a role').check();
  await field(page, 'Role').fill('reader');
  await expect(region(page, 'Preview')).toContainText('olga loses page.edit');
  await submit(page);
  expect(await stored(space)).toEqual([`${team} reader`]);

  await open(page, at('tenant?tenant=/ws/1'));
  await expect(region(page, 'Shared with other tenants').locator('.tag')).toHaveText(['up to reader', /^expires /]);
  await expectAccessible(page, 'a tenant with a limited share');

  await open(page, at(`review?uri=${space}`));
  await expect(page.getByRole('row', { name: 'olga' })).toContainText('(up to reader)');
  for (const name of ['anna', 'ben', 'olga']) await page.getByRole('row', { name }).getByLabel('Keep').check();
  await page.getByLabel('Your name').fill('Grace');
  await change({ update_role: { id: 'reader', permissions: ['page.read', 'page.edit'] } });
  allowError(/status of 4(00|09|12)/);
  await press(page, 'Sign review');
  await expect(page.locator('.sign .error')).toContainText('1 entry changed (olga); role reader gained page.edit');
  await page.getByRole('row', { name: 'olga' }).getByLabel('Keep').check();
  await press(page, 'Sign review');
  const { rows } = await saved(page, 'Download report');
  expect(rows.find(([name]) => name === 'olga')).toContain(`${space} → ${team} (up to reader)`);

  await open(page, at(`resource?uri=${plans}`));
  await expect(region(page, 'Linked parents').getByRole('button')).toHaveText(['Move', 'Unlink']);
  await press(page, /^Unlink \/ws/);
  await submit(page);
  expect(await stored(plans)).toEqual([]);
});
