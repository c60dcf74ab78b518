// Mappings as support sees them. The tests make a relay's calls themselves, so they need no database.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import type { Page } from '@playwright/test';
import { expectAccessible } from './accessible';
import { allowError, choose, expect, open, signIn, test } from './fixtures';
import { project, remit, rootKey, startNodes, type Node } from './node';

const [acme, globex] = ['/ws/1', '/ws/2'];
const dana = "user:d'ana $HOME";
const markup = '<img src=x onerror=alert(1)>';
const cursor = 'mapping';
let node: Node;
let end: () => Promise<void>;

const apply = (changes: object[]) =>
  node.call('POST', '/changes-service/v1/changes', { project_name: project, changes });

/** deliver ends a transaction with the mapping's cursor, which makes it the relay's. */
const deliver = (changes: object[]) =>
  apply([...changes, { set_cursor: { name: cursor, expected_value: '1', value: '1' } }]);

/** claim makes a restriction the mapping's. */
function claim(principal: string, uri: string) {
  const digest = createHash('sha256').update(`${principal}\n${uri}\n`).digest('hex');
  return { set_cursor: { name: `claim\t${digest.slice(0, 32)}`, value: cursor } };
}

const badRows = [
  { table: 'public.members', key: '["1","ben"]', tenant: acme, error: `unknown role "${markup}"` },
  {
    table: 'public.suspensions',
    key: '["1","4711"]',
    tenant: acme,
    record: 'stop of user:eli on /ws/1',
    error: 'permission "issue.archive" not found',
    holds: true,
  },
  { table: 'public.members', key: '["2","gus"]', tenant: globex, error: 'unknown role "globex_admin"' },
];

const report = (more: object = {}) =>
  node.call('PUT', '/mappings-service/v1/mappings', {
    project_name: project,
    digest: 'abc',
    owned: 'grant\nuser\nuser:.+\n/ws/[^/]+\n.*',
    report: {
      relay: 'relay-1',
      problems: ['3 rows cannot be delivered'],
      pending: 12,
      lag_seconds: 95,
      bad: 3,
      bad_rows: badRows,
      tenants: [
        { tenant: acme, bad: 2, pending: 2, lag_seconds: 1.5 },
        { tenant: globex, bad: 1, pending: 10, lag_seconds: 95 },
      ],
      ...more,
    },
  });

test.describe.configure({ mode: 'serial' });
test.afterAll(() => end());
test.beforeAll(async () => {
  const started = await startNodes(1);
  [node, end] = [started.nodes[0]!, started.end];
  await apply([
    { create_permission: { name: 'issue.read' } },
    { create_role: { name: 'member', permissions: ['issue.read'] } },
    { set_display_name: { resource_uri: acme, display_name: 'Acme' } },
    { set_cursor: { name: cursor, value: '1' } },
  ]);
  await report();
  await deliver([{ grant: { user_id: dana, resource_uri: acme, roles: ['member'] } }]);
});

const mappings = (page: Page) => page.getByRole('region', { name: 'Mappings' });
const rows = (page: Page) => mappings(page).locator('tbody tr');

async function shoot(page: Page, file: string) {
  if (!process.env.SCREENSHOTS) return;
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    for (const colorScheme of ['dark', 'light'] as const) {
      await page.emulateMedia({ colorScheme });
      const path = `${process.env.SCREENSHOTS}/${file}-${width}-${colorScheme}.png`;
      await page.screenshot({ path, fullPage: true, animations: 'disabled' });
    }
  }
}

test("a bad row is found from the tenant's page, and mapped access leads to the command", async ({ page }) => {
  await signIn(page, node);
  await expect(mappings(page)).toContainText(/needs attention.*95 s.*12.*relay-1.*3 rows cannot be delivered/);
  await expect(rows(page)).toHaveCount(3);
  await shoot(page, 'mappings-overview');

  await mappings(page).getByRole('link', { name: acme }).first().click();
  await expect(rows(page)).toContainText([/public.suspensions\["1","4711"\].*not found.*holds back access/, markup]);
  await expect(rows(page)).toHaveCount(2);
  await expect(mappings(page)).toContainText(/Lag1.5 sPending changes2Bad rows2/);
  await expect(page.getByRole('region', { name: 'Recent changes' })).toContainText('by a mapping’s relay');
  await expectAccessible(page, 'a tenant with bad rows');
  await shoot(page, 'mappings-tenant');

  const why = String.raw`remit sync why 'user:d'\''ana $HOME'`;
  await page.getByRole('button', { name: /^mapped/ }).click();
  await expect(page.getByRole('dialog').locator('code')).toHaveText(why);
  await shoot(page, 'mappings-why');
  await page.keyboard.press('Escape');
  await open(page, `check?${new URLSearchParams({ principal: dana, permission: 'issue.read', uri: acme })}`);
  await expect(page.locator('.answer .command code')).toHaveText(`${why} issue.read ${acme}`);
  await shoot(page, 'mappings-check');
});

test("a tenant's key sees only its own rows, and what the report lacks", async ({ page }) => {
  await report({ incomplete: true, blocked: true });
  const env = { REMIT_ADDR: node.grpc, REMIT_KEY: rootKey };
  const key = execFileSync(remit, ['key', 'create', 'acme', '--scope', acme], { env, stdio: 'pipe' }).toString().trim();
  await signIn(page, node, `/console/tenant?project=${project}`, key);
  await expect(rows(page)).toHaveCount(2);
  await expect(mappings(page)).toContainText(/affects all tenants.*This report is incomplete/);
  await expect(page.locator('main')).not.toContainText(/globex|gus|\/ws\/2|relay-1|3 rows/);

  const path = '**/mappings-service/v1/mappings?*';
  await page.route(path, async (route) => {
    const json = await (await route.fetch()).json();
    json.mappings[0].state = 'NOT_REPORTING'; // which takes a node minutes
    await route.fulfill({ json });
  });
  const reload = () => page.evaluate(() => document.dispatchEvent(new Event('visibilitychange')));
  await reload();
  await expect(mappings(page)).toContainText(/not reporting.*This report is stale/);
  await shoot(page, 'mappings-stale');

  allowError(/status of 403/);
  await page.unroute(path);
  const denied = page.waitForResponse(path);
  await open(page, `tenant?tenant=${globex}`);
  expect((await denied).status()).toBe(403);
  await expect(page.locator('.loading')).toHaveCount(0);
  await expect(mappings(page)).toHaveCount(0);
});

test('a restriction that a mapping keeps stays, and no success is reported', async ({ page }) => {
  const stop = { stop_on_resource: { principal_id: dana, resource_uri: acme } };
  await deliver([claim(dana, acme), stop, claim('', globex), { close_resource: { resource_uri: globex } }]);
  await apply([stop, { close_resource: { resource_uri: globex } }]);

  allowError(/status of 4/);
  const dialog = page.getByRole('dialog');
  async function confirm(action: string) {
    await expect(dialog).toContainText('This change would be incomplete');
    await dialog.getByLabel('Reason').fill('ticket 7');
    await dialog.getByRole('button', { name: action, exact: true }).click();
    await expect(dialog.locator('footer')).toContainText('the mapping');
    expect(await page.locator('.toast').textContent()).toBe('');
    await dialog.getByRole('button', { name: 'Cancel' }).click();
  }
  await signIn(page, node, `/console/principal?${new URLSearchParams({ project, id: dana })}`);
  await page.getByRole('button', { name: /^Start/ }).click();
  await confirm('Lift stop');

  await open(page, `resource?uri=${globex}`);
  await choose(page, 'Restore inheritance');
  await confirm('Restore inheritance');

  await open(page, 'history');
  await expect(page.locator('.events > li')).toContainText([
    `Withdrew from closing ${globex}, which a mapping keeps closed`,
    `Withdrew from the stop of ${dana} on ${acme} (Acme) for all permissions, which a mapping keeps`,
  ]);
  await shoot(page, 'mappings-history');
});

test('a change of a mapped record is not offered, and a denial points to the rows', async ({ page }) => {
  await deliver([{ grant: { user_id: 'user:finn', resource_uri: acme, roles: ['member'] } }]);
  await apply([{ grant: { user_id: 'user:finn', resource_uri: '/billing', roles: ['member'] } }]);
  await signIn(page, node, `/console/principal?project=${project}&id=user:finn`);
  await expect(page.getByRole('button', { name: /^mapped/ })).toBeVisible();
  await expect(page.getByRole('button', { name: /^Revoke/ })).toHaveAccessibleName(/billing/);

  await open(page, `review?uri=${acme}`);
  await expect(page.locator('main')).toContainText('Access that a mapping owns ends only with its row');
  await expect(page.getByRole('radio', { name: 'Remove' })).toHaveCount(0);

  allowError(/status of 4/);
  await open(page, `resource?uri=${acme}`);
  await choose(page, 'Remove all grants');
  await expect(page.getByRole('dialog')).toContainText(/This change would fail.*the mapping/);
  await expect(page.getByRole('dialog').getByRole('button', { name: 'Remove all grants' })).toBeDisabled();
  await page.keyboard.press('Escape');

  await open(page, 'check?principal=user:finn&permission=issue.read&uri=/docs');
  await expect(page.locator('.answer .command code')).toHaveText('remit sync why user:finn');
  await expect(page.locator('.answer').getByRole('button', { name: 'Grant access' })).toHaveCount(0);
});

test('an offboarding removes what it can, and says what remains', async ({ page }) => {
  allowError(/status of 4/);
  await signIn(page, node, `/console/principal?project=${project}&id=user:finn`);
  await page.getByRole('button', { name: 'Remove all access' }).click();
  await expect(page.getByRole('dialog')).toContainText(/This change would be incomplete.*\/ws\/1/);
  await page.getByRole('dialog').getByRole('button', { name: 'Remove all access' }).click();
  await expect(page.getByRole('region', { name: 'Some access remains' })).toContainText(/\/ws\/1.*remit stop/);
  await expect(page.locator('table.access')).not.toContainText('/billing');
});

test('a stale mapping is shown, and a check says why it fails', async ({ page }) => {
  allowError(/status of 503/);
  const mappings = '/mappings-service/v1/mappings';
  await node.call('PUT', `${mappings}/max-lag`, { project_name: project, max_lag_seconds: 5 });
  await node.call('PUT', mappings, { project_name: project, progress: 'DELIVERING' });
  await signIn(page, node);
  await expect(page.locator('.mappings')).toContainText('No relay has made progress', { timeout: 30_000 });

  await open(page, 'check?principal=user:finn&permission=issue.read&uri=/docs');
  await expect(page.locator('main')).toContainText('revocations may be missing');
});
