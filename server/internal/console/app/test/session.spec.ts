// The life of a session at a real provider. make test-sign-in runs this.
import { allowError, expect } from './fixtures';
import { project } from './node';
import { configure, letAdminister, signInAs, test } from './world';

test('a session starts, is renewed, and ends at the provider too', async ({ world, page }) => {
  const here = await world(1, '2s');
  const { idp, url } = here;
  allowError(/status of 401/); // on a busy machine, so short a session expires before its renewal
  await configure(here);
  await letAdminister(here, 'group:corp/admins', 'editor');
  await letAdminister(here, 'group:corp/security', 'auditor');
  const groups = page.getByRole('link', { name: 'group:finance' });
  const newGroup = page.getByRole('button', { name: 'New group' });

  await signInAs(page, url, 'anna', `groups?project=${project}`);
  await expect(page.locator('.me')).toContainText('anna@example.com');
  await expect(newGroup).toBeVisible();

  // Only a renewal can tell the page of this. Each one replaces the refresh token.
  await idp.set('anna', { groups: ['security'] });
  await expect(newGroup).toHaveCount(0);
  await expect.poll(async () => (await idp.refreshTokens('anna')).issued).toBeGreaterThan(2);
  await page.reload();
  await expect(groups).toBeVisible();
  expect((await idp.refreshTokens('anna')).valid).toBe(1);

  await page.getByRole('button', { name: 'Sign out' }).click();
  await expect(page.getByLabel('API key')).toBeVisible();
  expect(await page.context().cookies()).toEqual([]);
  await expect.poll(async () => (await idp.refreshTokens('anna')).valid).toBe(0);

  await signInAs(page, url, 'ben', `groups?project=${project}`);
  await expect(page.locator('.me')).toContainText('ben@example.com');
  await idp.set('ben', { disabled: true });
  await expect(page.getByText('Your session has ended. Your identity provider rejected the request.')).toBeVisible();
  await expect(groups).toHaveCount(0);
  expect(await page.context().cookies()).toEqual([]);
});
