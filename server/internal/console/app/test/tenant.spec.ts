// Support's questions about one tenant, from names alone, among 5,000 tenants that each have a Dana.
import { execFileSync } from 'node:child_process';
import type { Page } from '@playwright/test';
import { expect, open, signIn, test } from './fixtures';
import { project, remit, rootKey, startNodes, type Node } from './node';

const acme = '/ws/4711';
let node: Node;
let end: () => Promise<void>;

const run = (line: string, ...more: string[]) =>
  execFileSync(remit, [...line.split(' '), ...more], {
    env: { REMIT_ADDR: node.grpc, REMIT_KEY: rootKey },
    stdio: 'pipe',
  })
    .toString()
    .trim();
const apply = (changes: object[], more = {}) =>
  node.call('POST', '/changes-service/v1/changes', { project_name: project, changes, ...more });
const grant = (user_id: string, role: string, resource_uri: string) => ({
  grant: { user_id, resource_uri, roles: [role] },
});
const name = (id: string, display_name: string) =>
  id.startsWith('/')
    ? { set_display_name: { resource_uri: id, display_name } }
    : { set_principal_name: { principal_id: id, display_name } };

test.use({ viewport: { width: 1280, height: 940 } });
test.describe.configure({ mode: 'serial' });
test.afterAll(() => end());
test.beforeAll(async () => {
  test.setTimeout(300_000);
  const started = await startNodes(1);
  [node, end] = [started.nodes[0]!, started.end];
  for (const permission of [
    'plan.insights --reserved',
    'issue.read',
    'issue.edit',
    'billing.manage --sensitive',
    'insights.read',
  ])
    run(`permission create ${permission}`);
  run('permission update insights.read --add-requirement plan.insights --yes');
  for (const role of [
    'guest',
    'member --permission issue.edit',
    'owner --permission billing.manage',
    `triager --scope ${acme}`,
  ])
    run(`role create ${role} --permission issue.read`);
  for (let first = 1; first <= 5000; first += 250) {
    const ids = Array.from({ length: 250 }, (_, i) => first + i);
    await apply(
      ids.flatMap((id) => [
        name(`/ws/${id}`, `Company ${id}`),
        name(`/ws/${id}/folder/1`, 'Acme'),
        name(`user:${id}`, 'Dana Novak'),
        grant(`user:${id}`, 'member', `/ws/${id}/team/1`),
      ]),
    );
  }
  const people = ['Olga Berg', 'Ben Okafor', 'Chen Wei', 'Eli Cohen', 'Farah Aziz', 'Gus Lind', 'Hana Sato'];
  await apply([
    name(acme, 'Acme'),
    name('/ws/7', 'Globex'),
    name('/ws/8', 'Globex'),
    name(`${acme}/team/1`, 'Platform'),
    name(`${acme}/team/2`, 'Mobile'),
    name(`${acme}/folder/1`, 'Roadmap'),
    ...people.map((person, i) => name(`user:900${i}`, person)),
    grant('user:9000', 'owner', acme),
    grant('user:9001', 'member', acme),
    grant('user:9004', 'member', `${acme}/team/2`),
    ...[1, 2, 3].map((issue) => grant('user:9005', 'guest', `${acme}/issue/${issue}`)),
  ]);
  run(`group create oncall user:4711 user:9002 user:9003 --scope ${acme}`);
  run('group create support user:9006');
  await apply([
    grant(`group:oncall@${acme}`, `triager@${acme}`, `${acme}/team/2`),
    grant('group:support', 'guest', acme),
  ]);
  run(`grant --everyone --permission plan.insights --on ${acme}`);
  run(`resource link ${acme}/team/2 --to ${acme}/team/1 --yes`);
  run(`resource link ${acme}/folder/1 --to /ws/7 --yes --for user:9000`);
  run(`stop --everyone --on ${acme} --permission issue.edit --yes --reason`, 'Invoice overdue');
  run(`stop user:9004 --on ${acme} --for user:9000`);
});

async function ask(page: Page, question: string) {
  await page.getByRole('button', { name: /^Search/ }).click();
  await page.getByRole('combobox', { name: 'Search' }).fill(question);
  await expect(page.getByRole('option')).toHaveCount(1);
  await page.keyboard.press('Enter');
}

async function shoot(page: Page, file: string) {
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/${file}.png` });
}

test('who is in Acme, what can Dana do there, and what changed there yesterday', async ({ page }) => {
  await signIn(page, node);
  await ask(page, 'who is in Acme?');
  const rows = page.locator('.people tbody tr');
  await expect(rows).toHaveText([
    /^Ben Okafor/,
    /^Chen Wei/,
    /^Dana Novak.*member on Platform.*triager on Mobile through oncall/,
    /^Eli Cohen/,
    /^Farah Aziz.*suspended/,
    /^Gus Lind.*guest on issue.1 and on 2 more/,
    /^Hana Sato.*group:support/,
    /^Olga Berg.*owner/,
  ]);
  await expect(page.getByRole('region', { name: 'Overview' })).toHaveText(
    /Plan.*plan.insights.*Public access.*None.*triager.*oncall/,
  );
  await expect(page.locator('.banner')).toHaveText(/Frozen.*issue.edit/);
  await expect(page.getByRole('region', { name: 'Shared with' }).locator('tbody tr')).toHaveText([/Roadmap.*Globex/]);
  await expect(page.getByRole('region', { name: 'Recent changes' })).toContainText('for user:9000 (Olga Berg)');
  await shoot(page, 'tenant');

  await ask(page, 'what can Dana do there?');
  await expect(page.locator('h1')).toHaveText('Dana Novak user:4711');
  await expect(page.locator('.access tbody tr:visible')).toHaveText([/Platform.*member/, /Mobile.*triager/]);
  await expect(page.locator('.banner')).toHaveText(/Frozen.*issue.edit/);
  await shoot(page, 'tenant-person');

  const { events } = await node.call('GET', '/history-service/v1/events', { project_name: project, limit: 1 });
  await page.clock.setFixedTime(Date.parse(events[0].time) + 86_400_000);
  await ask(page, 'what changed there yesterday?');
  await expect(page.locator('.events > li').first()).toHaveText(/Farah Aziz.*Olga Berg/);
  await expect(page.locator('.events')).not.toContainText('/ws/4710');
  await shoot(page, 'tenant-history');
  await ask(page, 'what changed in Acme today');
  await expect(page.getByText('No changes match')).toBeVisible();
});

test('the check form takes names within an unambiguous tenant', async ({ page }) => {
  await signIn(page, node, `/console/check?project=${project}`);
  await page.getByLabel('Tenant').fill('Globex');
  await expect(page.getByText('Several tenants match this name. Enter a path: /ws/7, /ws/8')).toBeVisible();
  await page.getByLabel('Tenant').fill('acme');
  await expect(page).toHaveURL(/4711/);
  await page.getByLabel('Principal').fill('Dana');
  await page.getByLabel('Permission').fill('issue.read');
  await page.getByLabel('Resource').fill(`${acme}/team/1`);
  await page.getByRole('button', { name: 'Check', exact: true }).click();
  await expect(page.locator('.answer h2')).toHaveText('Allowed');
  await shoot(page, 'tenant-check');
});

test('a plan is not public access, and a new team is a routine escalation', async ({ page }) => {
  await signIn(page, node, `/console/resource?project=${project}&uri=${acme}`);
  await expect(page.getByText('These grants give no access by themselves')).toBeVisible();
  await expect(page.getByText('anonymous')).toHaveCount(0);
  await open(page, 'escalations');
  await expect(page.locator('details')).toHaveText(/^1 routine escalation.*team.2/);
  await expect(page.locator('.events > li:visible').first()).toContainText('/ws/7');
});

test("a tenant's key is told what is hidden", async ({ page }) => {
  await signIn(page, node, `/console/tenant?project=${project}`, run(`key create acme --scope ${acme}`));
  await expect(page.locator('.people tbody tr')).toHaveCount(7);
  await expect(page.getByText('people are listed by ID')).toBeVisible();
  await expect(page.getByText('have access too')).toContainText('group:support');
  await expect(page.getByRole('region', { name: 'Recent changes' })).toContainText('user:9004');
  await expect(page.locator('main')).not.toContainText(/Dana|9006|Globex/);
  await shoot(page, 'tenant-key');
});

test('a permission that is not reserved is public, although another requires it', async ({ page }) => {
  run('permission update issue.edit --add-requirement issue.read --yes');
  run('grant --everyone --permission issue.read --on /ws/9');
  await signIn(page, node, `/console/tenant?project=${project}&tenant=/ws/9`);
  await expect(page.getByRole('region', { name: 'Overview' })).toHaveText(/Plan.*None.*Public access.*issue.read/);
});
