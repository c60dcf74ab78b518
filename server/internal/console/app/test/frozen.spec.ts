// A frozen node accepts connections and never responds. The console must not pass off what it has as current.
import type { Page } from '@playwright/test';
import { expectAccessible } from './accessible';
import { allowError, expect, open, signIn, test as base } from './fixtures';
import { project, rootKey, sample, startNodes, type Node } from './node';

// Each test has its own cluster, which it may leave frozen.
const test = base.extend<{ cluster: (size: number) => Promise<Node[]> }>({
  cluster: async ({ page }, use) => {
    const ends: (() => Promise<void>)[] = [];
    allowError(/Failed to load resource/);
    await page.clock.install();
    await use(async (size) => {
      const { nodes, end } = await startNodes(size);
      ends.push(end);
      await sample(nodes[0]!);
      return nodes;
    });
    await Promise.all(ends.map((end) => end()));
  },
});

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const freshness = (page: Page) => page.locator('.freshness span');
const notResponding = (page: Page) => page.getByRole('alert').filter({ hasText: 'This node is not responding, so' });

/** expectAfterTimeout moves the page's clock on, so that the test need not wait for requests to time out. */
async function expectAfterTimeout(page: Page, text: string) {
  await expect(async () => {
    await page.clock.fastForward(10_000);
    await expect(page.getByText(text).first()).toBeVisible({ timeout: 1000 });
  }).toPass({ timeout: 60_000 });
}

async function shoot(page: Page, name: string) {
  if (process.env.SCREENSHOTS)
    await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name.replace(/\W+/g, '-')}.png` });
}

const views = [
  '',
  'tenant?tenant=/project/456',
  'resource?uri=/payroll',
  'principals',
  'principal?id=frank',
  'principal?id=group:finance',
  'everyone',
  'groups',
  'check?principal=frank&permission=payroll.read&uri=/payroll',
  'review?uri=/payroll',
  'roles',
  'role?name=accountant',
  'permissions',
  'permission?name=payroll.read',
  'types',
  'escalations',
  'history',
  'keys',
  'providers',
  'usage',
  'limits',
  'cluster',
];

test('no view claims to be current while the node is frozen', async ({ cluster, page }) => {
  test.slow();
  const [node] = (await cluster(1)) as [Node];
  await signIn(page, node);
  const inMenu = await page
    .locator('#menu a')
    .evaluateAll((links) => links.map((a) => (a as HTMLAnchorElement).pathname));
  expect(views.map((view) => `/console/${view.split('?')[0]}`)).toEqual(expect.arrayContaining(inMenu));

  // The node freezes while the view is open.
  for (const view of views) {
    await open(page, view);
    await expect(page.locator('.loading')).toHaveCount(0);
    await expect(freshness(page), view).toHaveText(/^Updated \d\d:\d\d:\d\d UTC$/);
    node.freeze();
    await button(page, 'Refresh').click();
    await expectAfterTimeout(page, 'This node is not responding, so');
    await expect(freshness(page), view).toHaveText('Not up to date');
    await expect(page.getByText('All nodes are healthy')).toHaveCount(0);
    await shoot(page, `stale ${view}`);
    node.thaw();
    await page.clock.fastForward(2000);
    await expect(notResponding(page), view).toHaveCount(0);
  }

  // The view is opened after that. It has nothing from its earlier visit, and does not take that for an empty list.
  node.freeze();
  await expectAfterTimeout(page, 'This node is not responding, so');
  for (const view of views) {
    await open(page, view);
    await expect(page.getByText('Waiting for the node').first(), view).toBeVisible();
    await expect(notResponding(page), view).toBeVisible();
    await expect(freshness(page), view).toHaveText('Not up to date');
    await expect.soft(page.locator('main').locator('tbody tr, .events li, .nodes li, .answer'), view).toHaveCount(0);
    await expect
      .soft(page.locator('main').getByText(/^(No |None|Nobody|Allowed|Denied|Get started)/), view)
      .toHaveCount(0);
    await shoot(page, `unread ${view}`);
  }
  await expectAccessible(page, 'a frozen node');
});

test('Cluster notices a frozen node by itself, and is there for who signs in without a quorum', async ({
  cluster,
  page,
}) => {
  const [serving, second, third] = (await cluster(3)) as [Node, Node, Node];
  await signIn(page, serving, `/console/cluster?project=${project}`);
  await expect(page.getByText('All nodes are healthy.')).toBeVisible();
  serving.freeze();
  await second.kill();
  await expectAfterTimeout(page, 'This node is not responding, so');
  await expect(page.getByText('All nodes are healthy.')).toHaveCount(0);
  await button(page, 'Sign out').click();
  await expect(page.getByLabel('API key')).toBeVisible();

  const whoami = () => third.call('GET', '/organisation-service/v1/whoami').then(() => '', String);
  await expect.poll(whoami, { timeout: 120_000 }).toContain('"code":14');
  await page.goto(`${third.url}/console/`);
  await page.getByLabel('API key').fill(rootKey);
  await button(page, 'Sign in').click();
  await expect(page.getByText('The cluster has lost quorum')).toBeVisible();
  await shoot(page, 'no quorum');
});

test('Stop ends the retries, and reports the outcome or that it is unknown', async ({ cluster, page }) => {
  const [node] = (await cluster(1)) as [Node];
  const dialog = page.getByRole('dialog');
  const writes: string[] = [];
  page.on('request', (request) => {
    if (request.headers()['remit-request-id']) writes.push(request.url());
  });
  const submitFrozen = async (action: string) => {
    const sent = writes.length;
    node.freeze();
    await dialog.getByRole('button', { name: action, exact: true }).click();
    await expect.poll(() => writes.length).toBe(sent + 1);
  };
  const newKey = async (name: string) => {
    await button(page, 'New API key').first().click();
    await dialog.getByLabel('Name').fill(name);
    await submitFrozen('Create');
  };
  await signIn(page, node, `/console/check?project=${project}&principal=frank&permission=document.read&uri=/payroll`);

  await button(page, 'Grant access').click();
  await expect(dialog.getByRole('list', { name: /chosen/ })).toBeVisible();
  await submitFrozen('Grant');
  await button(page, 'Stop').click();
  await expectAfterTimeout(page, 'The outcome is unknown');
  await shoot(page, 'unknown outcome');
  await page.clock.fastForward(60_000);
  node.thaw();
  await button(page, 'Cancel').click();
  await open(page, 'keys');
  await expect(freshness(page)).toHaveText(/^Updated/);
  expect(writes).toHaveLength(1);

  // The request that was under way succeeds after all.
  await newKey('late');
  await button(page, 'Stop').click();
  await expect(dialog).toContainText('Stopping.');
  node.thaw();
  await expect(page.getByText('Stop came too late')).toBeVisible();
  await expect(page.locator('.secret')).toHaveText(/\S{20}/);
  // The two dialogs open together, so either can be on top.
  await page
    .locator('dialog:focus-within')
    .getByRole('button', { name: /^(OK|Done)$/ })
    .click();
  await expect(dialog).toHaveCount(1);
  await dialog.getByRole('button', { name: /^(OK|Done)$/ }).click();

  await newKey('unknown');
  await button(page, 'Stop').click();
  await expectAfterTimeout(page, 'invalidate it: its secret cannot be shown');
  node.thaw();
  await button(page, 'Cancel').click();
  expect(writes).toHaveLength(3);

  // Without Stop, a retry finds that the first attempt has created the key.
  await page.route(
    (url) => url.pathname.endsWith('/api-key'),
    async (route) => {
      if (route.request().method() !== 'POST' || writes.length > 4) return route.continue();
      await route.fetch();
      await route.abort();
    },
  );
  await button(page, 'New API key').first().click();
  await dialog.getByLabel('Name').fill('lost');
  await button(page, 'Create').click();
  await expect(dialog).toContainText('The key was created, but the response with its secret was lost.');
  await button(page, 'Cancel').click();
  await expect(page.getByRole('row', { name: /lost/ })).toHaveCount(1);
});
