// What a resource's page and its dialogs say about rows, closed resources and grants outside of a tenant.
import { cli } from './cli';
import { choose, expect, open, signIn, test } from './fixtures';
import { grant, issues, setUpTracker } from './tracker';

test('a row decides the conditions, and a closed folder stays closed', async ({ node, page }) => {
  const { at, change } = await setUpTracker(node);
  const holders = page.locator('.access tbody th');
  const issue = (row: typeof issues.readable) =>
    at(`resource?${new URLSearchParams({ uri: `/ws/1/issue/${row.id}`, row: JSON.stringify(row) })}`);
  await signIn(page, node, `/console/${issue(issues.readable)}`);
  await expect(holders).toHaveText([/^user:6/, /^user:4/]);
  await open(page, issue(issues.confidential));
  await expect(page.locator('h1')).toContainText('124');
  await expect(page.getByLabel('confidential')).toHaveValue('true');
  await expect(holders).toHaveText([/^user:6/]);

  await change(grant('user:7', 'lead', '/ws/1/hr'), grant('user:8', 'lead', '/ws/1/hr/pay'));
  await open(page, at('resource?uri=/ws/1/hr/'));
  await choose(page, 'Block inheritance');
  const dialog = page.getByRole('dialog');
  await expect(dialog.getByRole('checkbox')).toHaveAccessibleName('Keep user:6');
  await expect(dialog.getByRole('region', { name: 'Grants that still apply' }).getByRole('listitem')).toHaveText([
    'user:7 lead on /ws/1/hr',
    'user:8 lead on /ws/1/hr/pay',
  ]);
  await dialog.getByRole('button', { name: 'Block inheritance' }).click();

  await expect(page.locator('.access td[data-label="Source"]')).toHaveText(['Direct grant']);
  await page.getByRole('button', { name: 'More actions' }).click();
  await expect(page.getByRole('button', { name: 'Restore inheritance' })).toBeVisible();

  await page.getByRole('button', { name: 'Move grants' }).click();
  await dialog.getByLabel('New path').fill('/ws/1/archive');
  const preview = dialog.getByRole('region', { name: 'Preview' });
  await expect(preview.getByRole('status')).toHaveText('Nobody gains or loses access');
  await expect(dialog).toContainText('Inheritance stays blocked at the new path.');
  await expect(preview.getByRole('listitem')).toHaveCount(0);
  await preview.getByText('Not counted').click();
  await expect(preview.getByText(/^user:6.* gains .* on \/ws\/1\/hr$/)).toBeVisible();
});

test('a tenant sees the details of its own grants beside one from above', async ({ node, page }) => {
  const { project, at, change } = await setUpTracker(node);
  await change(grant('robot', 'lead', '/ws/*'));
  const { stdout: key } = await cli(node, project, 'key', 'create', 'acme', '--scope', '/ws/1');
  await signIn(page, node, at('/console/resource?uri=/ws/1'), key.trim());
  await expect(page.locator('.access td[data-label="Granted"]')).toHaveText(['Outside your resources', /just now|ago/]);
  await expect(page.locator('.access').getByRole('button')).toHaveAccessibleName('Revoke on /ws/1 from user:6');
  await expect(page.locator('.access')).not.toContainText('Unknown');

  await open(page, at('review?uri=/ws/1/&below=false'));
  const decisions = (principal: string) => page.getByRole('row', { name: principal }).getByRole('radio');
  await expect(decisions('robot')).toHaveAccessibleName('Keep');
  await expect(decisions('user:6')).toHaveCount(2);
  await expect(page.getByRole('row', { name: 'user:6' })).toContainText('Direct grant');
});
