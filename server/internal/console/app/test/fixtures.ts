// What the tests share: a node with sample data for each worker, and a page whose errors fail the test.
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { expect, test as base, type Page } from '@playwright/test';
import { readSheet } from 'read-excel-file/node';
import { project, rootKey, sample, startNodes, type Node } from './node';

export const test = base.extend<{ page: Page; signedIn: Page }, { node: Node }>({
  node: [
    async ({}, use) => {
      const { nodes, end } = await startNodes(1);
      await sample(nodes[0]!);
      await use(nodes[0]!);
      await end();
    },
    { scope: 'worker' },
  ],

  page: async ({ page }, use) => {
    const errors: string[] = [];
    allowed.length = 0;
    page.on('console', (message) => ['error', 'warning'].includes(message.type()) && errors.push(message.text()));
    page.on('pageerror', (error) => errors.push(String(error)));
    page.on('dialog', (dialog) => {
      errors.push(`a dialog: ${dialog.message()}`);
      void dialog.dismiss();
    });
    await use(page);
    // A view that polls may have a request in a route handler when the test ends.
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    expect(
      errors.filter((text) => !allowed.some((pattern) => pattern.test(text))),
      'errors in the browser',
    ).toEqual([]);
  },

  signedIn: async ({ page, node }, use) => {
    await signIn(page, node);
    await use(page);
  },
});

/** The browser itself logs answers that are errors. Tests that cause some name them here. */
const allowed: RegExp[] = [];
export const allowError = (pattern: RegExp) => allowed.push(pattern);

export async function signIn(page: Page, node: { url: string }, path = `/console/?project=${project}`, key = rootKey) {
  await page.goto(node.url + path);
  await page.getByLabel('API key').fill(key);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await expect(page.locator('#menu')).toBeAttached();
}

/** open follows a link within the page, as the key is gone after a reload. */
export async function open(page: Page, path: string) {
  if (!path.includes('project=')) path += `${path.includes('?') ? '&' : '?'}project=${project}`;
  await page.evaluate((path) => {
    const link = document.createElement('a');
    link.href = path;
    document.querySelector('main')!.append(link);
    link.click();
    link.remove();
  }, `/console/${path}`);
}

/** unfold opens the full explanation of a denial. */
export const unfold = (page: Page) => page.getByText('Full explanation').click();

/** choose picks one of the less common actions of a view. */
export async function choose(page: Page, action: string) {
  await page.getByRole('button', { name: 'More actions' }).click();
  await page.getByRole('button', { name: action }).click();
}

/** saved presses a button that saves a table, and reads the file as a spreadsheet does. */
export async function saved(page: Page, button: string) {
  const download = page.waitForEvent('download');
  await page.getByRole('button', { name: button }).click();
  const content = await readFile(await (await download).path());
  return {
    name: (await download).suggestedFilename(),
    rows: await readSheet(content, { trim: false }),
    sha256: createHash('sha256').update(content).digest('hex'),
  };
}

export { expect };
