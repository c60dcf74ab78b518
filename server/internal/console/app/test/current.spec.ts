// What a page shows is current, complete and of the right project, or it says that it is not.
import { execFileSync } from 'node:child_process';
import type { Page } from '@playwright/test';
import { allowError, expect, open, signIn, test as base } from './fixtures';
import { logIn, startIdp } from './idp';
import { project, remit, rootKey, sample, startNodes, type Node } from './node';

// These tests add projects and hold the cluster, so each has its own node.
const test = base.extend<{ own: Node }>({
  own: async ({}, use) => {
    const { nodes, end } = await startNodes(1, ['--private-issuers', '127.0.0.1']);
    await sample(nodes[0]!);
    await use(nodes[0]!);
    await end();
  },
});

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

const apply = (node: Node, changes: object[], name = project) =>
  node.call('POST', '/changes-service/v1/changes', { project_name: name, changes });

const grant = (user_id: string, resource_uri: string, permission = 'document.read') => ({
  grant: { user_id, resource_uri, permissions: [permission] },
});

const named = (resource_uri: string, display_name: string) => ({ set_display_name: { resource_uri, display_name } });

const unavailable = { status: 503, json: { error: { code: 14, message: 'too old', reason: 'STATE_TOO_OLD' } } };

test('Refresh reads again, and a list that is cut off or has failed says so', async ({ own: node, page }) => {
  const expiring = Array.from({ length: 130 }, (_, i) => ({ ...grant(`temp${i}`, '/lobby'), until: '2d' }));
  await apply(node, expiring);
  await signIn(page, node);
  const endings = page.getByRole('region', { name: 'Expiring in the next 7 days' });
  await expect(endings).toContainText('More expire in the next 7 days.');
  await button(page, 'Show 95 more').click();
  await button(page, 'Show more').click();
  await expect(endings.locator('tbody tr')).toHaveCount(130);
  await expect(endings).not.toContainText('More expire');

  await apply(node, [{ ...grant('latecomer', '/lobby'), until: '1d' }]);
  await button(page, 'Refresh').click();
  await expect(endings.locator('tbody tr')).toHaveCount(131);

  allowError(/status of 404/);
  for (const [view, create, path] of [
    ['role?name=doomed', { create_role: { name: 'doomed' } }, '/permissions-service/v1/roles'],
    ['permission?name=doomed', { create_permission: { name: 'doomed' } }, '/permissions-service/v1/permissions'],
    ['principal?id=group:doomed', { create_group: { name: 'group:doomed' } }, '/access-service/v1/groups'],
  ] as const) {
    await apply(node, [create]);
    await open(page, view);
    const deletion = page.getByRole('button', { name: /^Delete/ });
    await expect(deletion).toBeVisible();
    await node.call('DELETE', `${path}/${view.split('=')[1]}`, { project_name: project });
    await button(page, 'Refresh').click();
    await expect(page.locator('main')).toContainText(/been deleted/);
    await expect(deletion).toHaveCount(0);
    await expect(page.locator('.freshness span')).not.toHaveText(/Not up to date|Updating/);
  }
  await open(page, '');
  await expect(endings).toBeVisible();

  allowError(/status of 503/);
  await page.route(/v1\/(endings|events)\?/, (route) => route.fulfill(unavailable));
  await button(page, 'Refresh').click();
  await expect(page.getByRole('alert')).toContainText('Part of this page could not be read');
  await expect(page.locator('.freshness span')).toHaveText('Not up to date');
  await expect(endings).toContainText('Could not read what expires in the next 7 days: too old');

  await open(page, 'roles');
  await expect(page.locator('.freshness span')).toHaveText(/^Updated/);
  await page.goBack();
  await expect(page.getByText('Could not read what expires in the next 7 days: too old')).toBeVisible();
  await expect(page.getByText('Could not read the recent changes: too old')).toBeVisible();
  await expect(endings).toHaveCount(0);
});

test('a project that was created after the sign-in has its own names, links and overview', async ({
  own: node,
  page,
}) => {
  await signIn(page, node, '/console/roles');
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  await node.call('POST', `/organisation-service/v1/organisation/${organisation.id}/project`, { name: 'lab' });
  await node.call('POST', '/permissions-service/v1/permissions', { project_name: 'lab', name: 'mix', sensitive: true });
  await apply(node, [grant('frank', '/payroll', 'mix'), named('/payroll', 'Lab wages')], 'lab');
  await apply(node, [
    named('/payroll', 'Company wages'),
    { stop_on_resource: { principal_id: 'frank', resource_uri: '/payroll' } },
  ]);
  await apply(node, [{ start_on_resource: { principal_id: 'frank', resource_uri: '/payroll' } }]);
  await node.call('POST', '/permissions-service/v1/permissions/check', {
    project_name: 'lab',
    principal_id: 'frank',
    permissions: ['mix'],
    resource_uris: ['/payroll'],
  });
  execFileSync(remit, ['hold', '--addr', node.grpc, '--key', rootKey]);

  // It has a grant, but no role.
  await open(page, '?project=lab');
  await expect(page.getByText('Who can access a resource?')).toBeVisible();
  await expect(page.getByText('The cluster has been on hold')).toBeVisible();
  await expect(page.getByText('Get started')).toHaveCount(0);

  // The first address named no project.
  await page.goBack();
  await expect(page.getByRole('link', { name: 'accountant' })).toBeVisible();

  await open(page, 'usage');
  const resources = page.getByRole('region', { name: 'Resources' });
  await expect(resources.getByRole('listitem')).toHaveText('/payroll1');
  await expect(resources.getByRole('link')).toHaveCount(0);
  await expect(page.getByRole('heading', { name: /Most checked in all projects/ })).toBeVisible();

  await page.setViewportSize({ width: 390, height: 844 });
  await open(page, 'escalations');
  const inLab = page.locator('.events p', { hasText: 'in project lab' });
  await expect(inLab).toContainText('Lab wages');
  await expect(inLab.getByRole('link')).toHaveCount(3);
  await expect(inLab.locator('a[href*="project=lab"]')).toHaveCount(3);
  await expect(page.getByText('1 routine escalation')).toBeVisible();
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(390);
});

test('the search finds all similar names, and resources and tenants by display name', async ({ own: node, page }) => {
  await apply(node, [
    ...Array.from({ length: 8 }, (_, i) => grant(`kim${i}`, '/lobby')),
    ...Array.from({ length: 12 }, (_, i) => grant(`lee${i}`, '/lobby')),
    grant('alice', '/ws/1/folder/2'),
    named('/ws/1', 'Initech Ltd'),
    named('/ws/1/folder/2', 'Specs'),
    named('/ws/1/folder/3', 'Old Specs'),
  ]);
  await signIn(page, node);
  await page.keyboard.press('/');
  const search = (text: string) => page.getByRole('combobox', { name: 'Search' }).fill(text);
  const hits = page.locator('#hits li > span');
  await search('kim');
  await expect(hits).toHaveCount(8);
  await search('lee');
  await expect(page.getByText('There may be more results.')).toBeVisible();
  await search('can alice read Old Specs?');
  await expect(hits).toHaveText(['Does alice have document.read on Old Specs /ws/1/folder/3?', /payroll.read on Old/]);
  await search('why can alice not read Specs');
  await expect(hits.first()).toHaveText('Does alice have document.read on Specs /ws/1/folder/2?');
  await search('who has access to specs');
  await expect(hits).toHaveText(['Who has access to Specs /ws/1/folder/2?']);
  await search('who is in Initech');
  await expect(hits).toHaveText(['Initech Ltd /ws/1']);
  await search('Initech');
  await expect(page.getByRole('option')).toHaveText([/Initech Ltd.*resource$/, /Initech Ltd.*tenant$/]);
  await search('who can read Specs');
  await page.getByRole('option', { name: 'Who has document.read on Specs' }).click();
  await expect(page.getByRole('row', { name: /alice/ })).toBeVisible();
});

test('a dialog takes a long pasted list, keeps it, and needs a real reason', async ({ own: node, page }) => {
  await signIn(page, node, `/console/principal?project=${project}&id=group:finance`);
  const dialog = page.getByRole('dialog');
  await button(page, 'Add members').click();
  const names = [...Array.from({ length: 1198 }, (_, i) => `user${i}`), 'ben@example.com ', 'аlice']; // a Cyrillic а
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await page.evaluate((text) => navigator.clipboard.writeText(text), names.join('\n'));
  await dialog.getByLabel('Members', { exact: true }).focus();
  await page.keyboard.press('Control+V');
  await expect(dialog.getByText('is a new name that looks like')).toBeInViewport();
  await expect(dialog).toContainText('1,200 names. Only 20 were checked for look-alikes.');

  await page.mouse.click(5, 5);
  await expect(dialog.getByText('Discard what you have entered?')).toBeInViewport();
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/pasted.png` });
  await dialog.getByText('Keep editing').click();
  await dialog.locator('button[type=submit]').click();
  await expect(page.getByText('Added members to group:finance.')).toBeVisible();
  for (const member of ['user0', 'user1197', 'ben@example.com']) {
    const { groups } = await node.call('GET', '/access-service/v1/groups', { project_name: project, member });
    expect(groups, member).toHaveLength(1);
  }

  await open(page, 'check?principal=alice&permission=payroll.read&uri=/payroll');
  await button(page, 'Grant access').click();
  await expect(dialog).toContainText('Required. Recorded in the history.');
  await dialog.getByLabel('Reason').fill('   ');
  await button(page, 'Grant').click();
  await expect(dialog).toContainText('Enter a reason that is not only spaces.');
  await expect(dialog.getByLabel('Reason')).toBeFocused();
  await page.mouse.click(5, 5);
  await button(page, 'Discard').click();
  await expect(dialog).toHaveCount(0);
  await expect(page.getByRole('heading', { name: 'Denied', exact: true })).toBeVisible();
});

test('a group that administers one tenant leads there, and Sign out does not hang', async ({ own: node, page }) => {
  allowError(/status of 40[34]/); // the provider has no icon, and the user may not list projects
  const idp = await startIdp('1h');
  try {
    const client = { client_id: 'console', client_secret: 'console-secret' };
    const provider = { name: 'corp', issuer: idp.issuer, groups_claim: 'groups', ...client };
    await node.call('PUT', '/identity-service/v1/providers', { provider });
    await apply(node, [
      grant('alice', '/ws/1'),
      named('/ws/1', 'Acme'),
      grant('bob', '/ws/2'),
      named('/ws/2', 'Globex'),
    ]);
    const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
    await node.call('POST', '/permissions-service/v1/permissions/assign', {
      project_name: 'remit',
      user_id: 'group:corp/acme-admins',
      resource_uri: `/organisation/${organisation.id}/project/${project}/resource/ws/1`,
      roles: ['editor'],
    });
    await idp.set('anna', { groups: ['acme-admins', 'staff'] });
    await page.goto(`${node.url.replace('127.0.0.1', 'localhost')}/console/`);
    await button(page, 'Continue with corp').click();
    await logIn(page, 'anna');
    await expect(page.getByText(`Project ${project}`, { exact: true })).toBeVisible();
    await expect(page.getByRole('link', { name: '/ws/1 (Acme)' }).first()).toBeVisible();
    await expect(page.getByText(/Get started|Globex/)).toHaveCount(0);
    if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/group.png` });
    await page.getByRole('link', { name: 'Tenants' }).click();
    await expect(page.getByRole('heading', { level: 1 })).toHaveText('Acme /ws/1');

    await page.clock.install();
    node.freeze();
    await button(page, 'Sign out').click();
    await page.clock.fastForward(10_000);
    await expect(page.getByText('You are still signed in: the node is not responding.')).toBeVisible();
  } finally {
    idp.end();
  }
});
