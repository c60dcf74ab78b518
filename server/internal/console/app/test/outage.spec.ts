import { allowError, expect, test } from './fixtures';
import { rootKey, startNodes } from './node';

test('a node that has restarted without a quorum names the missing voter', async ({ page }) => {
  allowError(/503|net::ERR_/); // the nodes end while the page still reads
  const { nodes, end } = await startNodes(2);
  const [survivor, missing] = [nodes[0]!, nodes[1]!];
  try {
    await missing.kill();
    await survivor.kill();
    await survivor.start('/console/');
    await page.goto(`${survivor.url}/console/`);
    await page.getByLabel('API key').fill(rootKey);
    await page.getByRole('button', { name: 'Sign in' }).click();
    await expect(page.getByText('The cluster has lost quorum')).toBeVisible();
    await expect(page.locator('.nodes li', { hasText: 'This node is unreachable.' })).toContainText('node2');

    await missing.start();
    await expect(page.getByText('All nodes are healthy.')).toBeVisible();
    await page.getByRole('button', { name: 'Try again' }).click();
    await expect(page.locator('#menu')).toBeAttached();
  } finally {
    await end();
  }
});
