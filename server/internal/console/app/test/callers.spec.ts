// Every view, as callers see it who may do only some things. SHOTS=DIRECTORY keeps a picture of each.
import type { Page } from '@playwright/test';
import { cli } from './cli';
import { allowError, expect, open, signIn } from './fixtures';
import type { Node } from './node';
import { grant, issues, setUpTracker } from './tracker';
import { configure, letAdminister, signInAs, test } from './world';

const row = encodeURIComponent(JSON.stringify(issues.readable));

const views = [
  '',
  'tenant',
  'tenant?tenant=/ws/1',
  'resource',
  'resource?uri=/ws/1&below=true',
  'resource?uri=/ws/1/team/7',
  `resource?uri=/ws/1/issue/122&row=${row}`,
  'principals',
  'principal?id=user:4',
  'principal?id=group:eng@/ws/1',
  'principal?id=group:support',
  'everyone',
  'groups',
  `check?principal=user:4&permission=issue.read&uri=/ws/1/issue/122&row=${row}`,
  'check?principal=user:4&permission=issue.edit&uri=/ws/1/team/8',
  'review?uri=/ws/1',
  'roles',
  'role?name=lead',
  'role?name=reviewer@/ws/1',
  'permissions',
  'permission?name=issue.read',
  'types',
  'escalations',
  'history',
  'keys',
  'providers',
  'usage',
  'limits',
  'cluster',
];

/** setUp creates the tenant /ws/1 with records of each kind, some of which only the project's administrators can change. */
async function setUp(node: Node) {
  const tracker = await setUpTracker(node);
  await tracker.change(
    { create_permission: { name: 'billing.read', sensitive: true } },
    { create_permission: { name: 'plan.pro' } },
    { update_permission_rules: { permission: 'plan.pro', reserved: true } },
    { create_scoped_role: { scope: '/ws/1', name: 'reviewer', permissions: ['issue.read'] } },
    { create_scoped_group: { scope: '/ws/1', name: 'group:eng' } },
    { create_group: { name: 'group:support' } },
    { add_members: { name: 'group:eng@/ws/1', members: ['user:4', 'user:5'] } },
    { add_members: { name: 'group:support', members: ['user:4', 'user:9'] } },
    { set_display_name: { resource_uri: '/ws/1', display_name: 'Acme' } },
    grant('group:eng@/ws/1', 'reviewer@/ws/1', '/ws/1/team/7'),
    grant('group:support', 'member', '/ws/1'),
    grant('auditor', 'lead', '/'),
    grant('robot', 'lead', '/ws/*'),
    grant('outsider', 'lead', '/ws/2'),
    { ...grant('user:7', 'lead', '/ws/1/team/7'), until: '3d' },
    { grant: { user_id: 'user:5', permissions: ['billing.read'], resource_uri: '/ws/1' } },
    { grant: { user_id: 'user:6', permissions: ['plan.pro'], resource_uri: '/ws/1/team/7' } },
    { close_resource: { resource_uri: '/ws/1/team/9' } },
    { stop_on_resource: { principal_id: 'user:7', resource_uri: '/ws/1/team/7', permissions: ['issue.edit'] } },
  );
  await tracker.change(grant('user:8', 'lead', '/ws/1/team/8')); // which a tenant can undo
  return tracker;
}

const faults = /The request failed|Not found|Failed to load|would fail|out of date|\bUnknown\b|\bundefined\b/;

const isLongPoll = (url: string) => url.includes('/events/next');

/** watch returns a function that waits until the page has all its responses, and has drawn them. */
function watch(page: Page) {
  const pending = new Set<object>();
  let last = Date.now();
  page.on('request', (request) => isLongPoll(request.url()) || pending.add(request));
  for (const event of ['requestfinished', 'requestfailed'] as const) {
    page.on(event as 'requestfinished', (request) => {
      pending.delete(request);
      last = Date.now();
    });
  }
  // Previews and filters are debounced for less than this.
  const quiet = 300;
  return async () => {
    last = Date.now();
    await expect.poll(() => pending.size === 0 && Date.now() - last > quiet, { intervals: [100] }).toBe(true);
    await expect(page.locator('.loading')).toHaveCount(0);
  };
}

/** These open a dialog that previews the change, so the node says whether it would reject it. */
const previewed = /^(Revoke|Unlink|Start|Undo|Remove|Delete|Block inheritance|Restore inheritance)/;

interface Caller {
  name: string;
  /** The actions that the node rejects only once their form is filled in. */
  rejected: RegExp;
}

async function openEveryView(page: Page, at: (view: string) => string, { name, rejected }: Caller) {
  allowError(/status of 40[34]/);
  page.setDefaultTimeout(30_000);
  const settled = watch(page);
  const main = page.getByRole('main');
  const dialog = page.getByRole('dialog');
  const links = await page.locator('#menu a').evaluateAll((all: HTMLAnchorElement[]) => all.map((one) => one.pathname));
  const inMenu = links.map((path) => path.replace('/console/', ''));
  expect(views.map((view) => view.split('?')[0])).toEqual(expect.arrayContaining(inMenu));

  for (const [i, view] of views.entries()) {
    await open(page, at(view));
    await settled();
    const viewName = view.split('?')[0]!;
    if (process.env.SHOTS)
      await page.screenshot({ path: `${process.env.SHOTS}/${name} ${i} ${viewName}.png`, fullPage: true });
    const text = await main.innerText();
    expect.soft(text, view).not.toMatch(faults);
    if (inMenu.includes(viewName)) expect.soft(text, view).not.toContain('Permission denied');

    const more = main.getByRole('button', { name: 'More actions' });
    const hasMore = (await more.count()) > 0;
    if (hasMore) await more.click();
    const labels = await main
      .getByRole('button')
      .evaluateAll((all) => all.map((one) => one.ariaLabel ?? one.textContent.trim()));
    if (hasMore) await more.click();
    expect
      .soft(
        labels.filter((label) => rejected.test(label)),
        view,
      )
      .toEqual([]);

    for (const label of new Set(labels.filter((label) => previewed.test(label)))) {
      const button = main.getByRole('button', { name: label }).first();
      if (hasMore && !(await button.isVisible())) await more.click();
      await button.click();
      await settled();
      const said = await dialog.innerText();
      // Only the preview knows that the project has placed a stop.
      if (said.includes("ask the project's staff")) await expect.soft(dialog.locator('[type=submit]')).toBeDisabled();
      else expect.soft(said, `${view}: ${label}`).not.toMatch(faults);
      await page.keyboard.press('Escape');
      await expect(dialog).toHaveCount(0);
    }
  }
}

// Each opens about 30 views and 30 dialogs.
test.describe.configure({ timeout: 600_000 });

const ofProjects = /^(New (API key|key|permission|provider)|Enforce types|Remove all access|Edit limits)/;

test('a tenant’s key opens every view', async ({ world, page }) => {
  const { node } = await world(1, '1h');
  const { project, at } = await setUp(node);
  const { stdout: key } = await cli(node, project, 'key', 'create', 'acme', '--scope', '/ws/1');
  await signIn(page, node, at('/console/'), key.trim());
  await openEveryView(page, at, { name: 'tenant key', rejected: ofProjects });
});

test('a user whose group administers a tenant opens every view', async ({ world, page }) => {
  const here = await world(1, '1h');
  const { project, at } = await setUp(here.node);
  await configure(here);
  await letAdminister(here, 'group:corp/admins', 'editor', `/project/${project}/resource/ws/1`);
  await letAdminister(here, 'group:corp/admins', 'viewer', '/permission');
  await letAdminister(here, 'group:corp/admins', 'viewer', '/role');
  await signInAs(page, here.url, 'anna', at(''));
  await expect(page.locator('#menu')).toBeVisible();
  await openEveryView(page, at, { name: 'tenant group', rejected: ofProjects });
});

test('a user whose group audits the organisation opens every view', async ({ world, page }) => {
  const here = await world(1, '1h');
  const { at } = await setUp(here.node);
  await configure(here);
  await letAdminister(here, 'group:corp/security', 'auditor');
  await signInAs(page, here.url, 'ben', at(''));
  await expect(page.locator('#menu')).toBeVisible();
  const changes =
    /^(New|Add|Grant|Edit|Set|Stop|Move|Link|Enforce|Extend|Invalidate|Revoke|Unlink|Start|Undo|Remove|Delete|Block)/;
  await openEveryView(page, at, { name: 'auditor group', rejected: changes });
});
