// Deployments, and the definitions that they declare. One comes from remit deploy, and the tests record the others themselves.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from '@playwright/test';
import { expectAccessible } from './accessible';
import { allowError, expect, open, signIn, test } from './fixtures';
import { project, remit, rootKey, sample, startNodes, type Node } from './node';

const policy = `permissions:
  invoice.read: {}
  invoice.pay: {sensitive: true}
roles:
  payer:
    permissions: [invoice.read, invoice.pay]
`;
const digestOf = (text: string) => createHash('sha256').update(text).digest('hex');
let node: Node;
let end: () => Promise<void>;

function run(...args: string[]) {
  const env = { REMIT_ADDR: node.grpc, REMIT_KEY: rootKey, REMIT_PROJECT: project };
  return execFileSync(remit, args, { env, stdio: 'pipe' }).toString().trim();
}

const record = (name: string, values: object) =>
  node.call('POST', `/changes-service/v1/deployments/${name}`, { project_name: project, ...values });

const versionOfWiki = { policy_digest: digestOf('policy'), mapping_digest: digestOf('mapping') };

test.describe.configure({ mode: 'serial' });
test.afterAll(() => end());
test.beforeAll(async ({}, info) => {
  const started = await startNodes(1);
  [node, end] = [started.nodes[0]!, started.end];
  await sample(node);
  const dir = info.outputPath('billing');
  mkdirSync(dir, { recursive: true });
  writeFileSync(join(dir, 'remit.yaml'), 'deployment: billing\n');
  writeFileSync(join(dir, 'policy.yaml'), policy);
  run('deploy', '--dir', dir, '--yes');
  await record('default', { added: [{ kind: 'group', name: 'group:finance' }] });
  await record('wiki', {
    added: [
      { kind: 'mapping', name: 'pages' },
      { kind: 'type', name: 'page' },
    ],
    version: { ...versionOfWiki, unfinished: true },
  });
});

const deployments = (page: Page) => page.getByRole('region', { name: 'Deployments' });

async function shoot(page: Page, file: string) {
  if (!process.env.SCREENSHOTS) return;
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    await page.screenshot({ path: `${process.env.SCREENSHOTS}/${file}-${width}.png`, animations: 'disabled' });
  }
}

test('the overview lists the deployments, and notices when one finishes', async ({ page }) => {
  await signIn(page, node);
  const rows = deployments(page).locator('tbody tr');
  await expect(rows).toHaveText([
    new RegExp(`^billing .*by root2 permissions, 1 role${digestOf(policy).slice(0, 12)}$`),
    'default By an earlier release1 group',
    /^wiki running or interrupted.*1 resource type[0-9a-f]{12}pages[0-9a-f]{12}$/,
  ]);
  await expect(rows.last().getByTitle(versionOfWiki.mapping_digest)).toBeVisible();
  await expectAccessible(page, 'the deployments');
  await shoot(page, 'deployments-overview');

  await record('wiki', { version: versionOfWiki });
  await expect(deployments(page)).not.toContainText('running or interrupted');
});

test('a key that may not list them sees no error, but a failure is shown', async ({ page }) => {
  await signIn(page, node, undefined, run('key', 'create', 'acme', '--scope', '/ws/1'));
  await expect(page.getByRole('heading', { name: 'Overview' })).toBeVisible();
  await expect(deployments(page)).toHaveCount(0);

  // A key with the admin permission on only some resources asks, and is denied.
  allowError(/status of (403|500)/);
  for (const status of [403, 500]) {
    const path = '**/changes-service/v1/deployments?*';
    await page.route(path, (route) => route.fulfill({ status, json: { message: 'it failed' } }));
    const answered = page.waitForResponse(path);
    await signIn(page, node);
    await answered;
    await expect(page.getByRole('region', { name: 'Recent changes' })).toBeVisible();
    await expect(deployments(page)).toHaveText(status === 403 ? [] : [/Could not read the deployments/]);
  }
});

test('a declared role can be narrowed, but not widened or renamed', async ({ page }) => {
  allowError(/status of 4/);
  await signIn(page, node, `/console/roles?project=${project}`);
  const deploymentOf = (name: string) => page.getByRole('row', { name }).locator('[data-label=Deployment]');
  await expect(deploymentOf('payer')).toHaveText('billing');
  await expect(deploymentOf('accountant')).toBeEmpty();
  await shoot(page, 'deployments-roles');

  await page.getByRole('link', { name: 'payer' }).click();
  await expect(page.locator('.facts')).toContainText('Deploymentbilling');
  await shoot(page, 'deployments-role');
  const dialog = page.getByRole('dialog');
  const save = dialog.getByRole('button', { name: 'Save' });
  await page.getByRole('button', { name: 'Edit' }).click();
  await expect(dialog.getByRole('note')).toContainText('billing declares this role. You can only narrow it here');
  await dialog.getByRole('combobox', { name: 'Permissions' }).fill('payroll.read');
  await page.keyboard.press('Enter');
  await expect(dialog).toContainText(/This change would fail.*"billing".*cannot get the permission payroll.read/);
  await expect(save).toBeDisabled();
  await expectAccessible(page, 'a declared role');
  await shoot(page, 'deployments-widen');

  await dialog.getByRole('button', { name: 'Remove payroll.read' }).click();
  await dialog.getByRole('button', { name: 'Remove invoice.pay' }).click();
  await dialog.getByLabel('Name', { exact: true }).fill('clerk');
  await save.click();
  await expect(dialog.getByRole('alert')).toContainText(/"billing" names the role "payer", so no rename/);
  await shoot(page, 'deployments-rename');

  await dialog.getByLabel('Name', { exact: true }).fill('payer');
  await save.click();
  await expect(page.locator('.facts .chips')).toHaveText('invoice.read');

  await open(page, 'role?name=accountant');
  await expect(page.getByRole('heading', { name: 'accountant' })).toBeVisible();
  await page.getByRole('button', { name: 'Edit' }).click();
  await expect(save).toBeVisible();
  await expect(page.locator('main')).not.toContainText(/deployment/i);
});

test('a declared permission keeps its restrictions', async ({ page }) => {
  allowError(/status of 4/);
  await signIn(page, node, `/console/permissions?project=${project}`);
  await expect(page.getByRole('row', { name: 'invoice.pay' })).toContainText('billing');
  await expect(page.getByRole('row', { name: 'payroll.read' })).not.toContainText('billing');

  await page.getByRole('link', { name: 'invoice.pay' }).click();
  await expect(page.locator('.facts')).toContainText('Deploymentbilling');
  await page.getByRole('button', { name: 'Edit' }).click();
  const dialog = page.getByRole('dialog');
  await expect(dialog.getByRole('note')).toContainText('billing declares this permission');
  await dialog.getByRole('checkbox', { name: /^Sensitive/ }).uncheck();
  await dialog.getByRole('button', { name: 'Save' }).click();
  await expect(dialog.getByRole('alert')).toContainText('it must stay sensitive: change its policy file');
  await shoot(page, 'deployments-permission');
});
