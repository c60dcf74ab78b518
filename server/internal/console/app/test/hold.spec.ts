import { execFileSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { allowError, expect, open, signIn, test } from './fixtures';
import { remit, rootKey, sample, startNodes } from './node';

test('a hold shows until it is released', async ({ page }) => {
  allowError(/503/);
  const { nodes, end } = await startNodes(1);
  const node = nodes[0]!;
  const run = (command: string) => execFileSync(remit, [command, '--addr', node.grpc, '--key', rootKey]);
  try {
    await sample(node);
    run('hold');
    await signIn(page, node);
    const banner = page.locator('.banner', { hasText: 'The cluster has been on hold since' });
    await expect(banner).toContainText('remit release');
    await open(page, 'cluster');
    await expect(page.getByText('All nodes are healthy.')).toBeVisible();
    await expect(banner).toBeVisible();
    run('release');
    await expect(banner).toBeHidden();
  } finally {
    await end();
  }
});

test('after a restore, the banner asks for the repair, and an unverified key learns why it cannot write', async ({
  page,
}) => {
  allowError(/503/);
  const { nodes, end } = await startNodes(1);
  const directory = await mkdtemp(join(tmpdir(), 'remit-console-'));
  const env = { REMIT_ADDR: nodes[0]!.grpc, REMIT_KEY: rootKey };
  const run = (...args: string[]) => execFileSync(remit, args, { env, encoding: 'utf8', stdio: 'pipe' });
  try {
    const before = join(directory, 'before');
    const withKey = join(directory, 'with-key');
    run('snapshot', 'save', before);
    const key = run('admin', 'key', 'create', 'second', '--admin-role', 'owner', '--cluster').trim();
    run('snapshot', 'save', withKey);
    // The first restore makes the cluster forget the key, so it cannot vouch for it in the second.
    run('snapshot', 'restore', before, '--yes', '--hold=false');
    run('snapshot', 'restore', withKey, '--yes');

    await signIn(page, nodes[0]!, undefined, key);
    await open(page, 'cluster');
    const banner = page.locator('.banner', { hasText: 'The cluster has been on hold since' });
    await expect(banner).toContainText('Run remit recover revocations, and then remit release.');

    await open(page, 'groups');
    await page.getByRole('button', { name: 'New group' }).first().click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('Name').fill('late');
    await dialog.getByRole('button', { name: 'Create', exact: true }).click();
    await expect(dialog.getByRole('alert')).toContainText('can therefore only take access away');
    await page.keyboard.press('Escape');
    await page.getByRole('button', { name: 'Discard' }).click();

    run('recover', 'revocations', '--yes');
    await open(page, 'cluster');
    await expect(banner).toContainText('When the data is repaired, run remit release.');
  } finally {
    await end();
    await rm(directory, { recursive: true });
  }
});
