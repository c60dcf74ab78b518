// People sign in at a real provider.
import { randomBytes } from 'node:crypto';
import { createServer, request, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Page } from '@playwright/test';
import { expectAccessible } from './accessible';
import { allowError, expect, open, signIn } from './fixtures';
import { logIn } from './idp';
import { project, rootKey } from './node';
import { configure, letAdminister, providers, signInAs, test as base } from './world';

const test = base.extend<{ serve: (answer: RequestListener) => Promise<string> }>({
  serve: async ({}, use) => {
    const server = createServer();
    await use(async (answer) => {
      await new Promise<void>((resolve) => server.on('request', answer).listen(0, '127.0.0.1', resolve));
      return `http://localhost:${(server.address() as AddressInfo).port}`;
    });
    server.closeAllConnections();
    server.close();
  },
});

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

async function createGroup(page: Page, name: string) {
  await button(page, 'New group').first().click();
  await page.getByRole('dialog').getByLabel('Name').fill(name);
  await button(page, 'Create').click();
  await expect(page.getByRole('heading', { name: `group:${name}`, level: 1 })).toBeVisible();
}

/** shot keeps a picture of the page, for who works on its looks. */
const shot = async (page: Page, name: string) =>
  process.env.SHOTS && (await page.screenshot({ path: `${process.env.SHOTS}/${name}.png` }));

async function expectGood(page: Page, what: string) {
  await expectAccessible(page, what);
  await shot(page, what);
}

test('sign in, act, be in the history, reload, lose a group, lose everything', async ({ world, page }) => {
  const here = await world(1, '2s');
  const { idp, url } = here;
  await configure(here);
  await letAdminister(here, 'group:corp/admins', 'editor');
  await letAdminister(here, 'group:corp/security', 'auditor');
  const others = Array.from({ length: 198 }, (_, i) => `${i}-${randomBytes(16).toString('hex')}`);
  await idp.set('anna', { groups: ['admins', 'security', ...others] });

  await signInAs(page, url, 'anna', `groups?project=${project}`);
  await expect(page.locator('.me')).toContainText('anna@example.com');
  await createGroup(page, 'legal');
  await open(page, 'history');
  await expect(page.locator('.events li').first()).toContainText('by anna@example.com (corp/anna)');

  await open(page, 'groups');
  await page.reload();
  await expect(button(page, 'New group')).toBeVisible();
  expect(await page.evaluate(() => [document.cookie, { ...localStorage }, sessionStorage.length])).toEqual([
    '',
    { 'remit provider': 'corp', 'remit organisation': '', 'remit project': project },
    0,
  ]);

  // Both tabs renew the session from now on, with refresh tokens that work once.
  const tab = await page.context().newPage();
  await tab.goto(page.url());
  await expect(button(tab, 'New group')).toBeVisible();
  await idp.set('anna', { groups: ['security'] });
  for (const one of [page, tab]) {
    await expect(button(one, 'New group')).toHaveCount(0);
    await expect(one.getByRole('link', { name: 'group:legal' })).toBeVisible();
  }
  await tab.close();

  await idp.set('anna', { groups: ['guests'] });
  await expect(page.getByRole('heading', { name: 'You are signed in, but have no admin permissions' })).toBeVisible();
  await expect(page.locator('.facts')).toContainText(/corp\/anna.*group:corp\/guests/);
  await expectGood(page, 'no rights');

  await idp.set('anna', { disabled: true });
  await expect(page.getByText('Your session has ended. Your identity provider rejected the request.')).toBeVisible();
  expect(await page.context().cookies()).toEqual([]);
  await expectGood(page, 'ended');
});

test('nodes behind one address share a session, and other pages cannot use it', async ({ world, serve, page }) => {
  const here = await world(3, '1h');
  await configure(here);
  await letAdminister(here, 'corp/ben', 'editor');
  const catchUp = () =>
    Promise.all(here.nodes.map((node) => node.call('GET', providers, { consistency: 'FULLY_CONSISTENT' })));
  await catchUp();
  let turn = 0;
  let fromElsewhere: object | undefined;
  const proxy = await serve((incoming, answer) => {
    if (!incoming.url!.startsWith('/remit/')) return void answer.writeHead(404).end();
    const to = here.nodes[turn++ % 3]!.url + incoming.url!.slice('/remit'.length);
    const headers = { ...incoming.headers, host: 'localhost' };
    const passed = request(to, { method: incoming.method, headers }, (got) => {
      if (incoming.headers['sec-fetch-site'] === 'same-site')
        fromElsewhere = { status: got.statusCode, hasCookie: !!incoming.headers.cookie?.includes('remit-session=') };
      got.pipe(answer.writeHead(got.statusCode!, got.headers));
    });
    passed.on('error', () => answer.destroy());
    incoming.pipe(passed);
  });
  const url = `${proxy}/remit`;
  await signInAs(page, url, 'ben', 'groups');
  await expect(page.getByRole('link', { name: 'group:finance' })).toBeVisible();

  // New settings end all sessions. The page renews its own, and calls again.
  allowError(/status of 401/);
  await configure(here, { name_claim: 'name' });
  await catchUp();
  await createGroup(page, 'legal');

  // Another port is the same site, so its requests have the cookies.
  const other = await page.context().newPage();
  await other.goto(`${here.url}/livez`);
  const groups = '/access-service/v1/groups';
  const tries = [
    { to: `${url}${groups}?project_name=${project}`, method: 'GET', status: 401 },
    { to: url + groups, method: 'POST', status: 401 },
    { to: `${url}/console/session/end`, method: 'POST', status: 403 },
  ];
  for (const { to, method, status } of tries) {
    const body = method === 'POST' ? JSON.stringify({ project_name: project, name: 'group:forged' }) : undefined;
    fromElsewhere = undefined;
    await other.evaluate(
      ([to, request]) =>
        fetch(to, { ...request, mode: 'no-cors', credentials: 'include' })
          .catch(() => undefined)
          .then(() => {}),
      [to, { method, body }] as const,
    );
    expect(fromElsewhere, `${method} ${to}`).toEqual({ status, hasCookie: true });
  }
  const withHeader = await other.evaluate(
    ([to, site]) =>
      fetch(to, { credentials: 'include', headers: { 'Remit-Console': site } }).then(
        () => 'answered',
        () => 'refused',
      ),
    [tries[0]!.to, url] as const,
  );
  expect(withHeader).toBe('refused');
  await other.close();

  await page.reload();
  await expect(page.locator('.me')).toContainText('ben Example');
  await button(page, 'Sign out').click();
  await expect(page.getByLabel('API key')).toBeVisible();
  expect(await page.context().cookies()).toEqual([]);
});

test('a session waits for a provider that does not answer', async ({ world, page }) => {
  const here = await world(1, '2s');
  await configure(here);
  await letAdminister(here, 'corp/carla', 'viewer');
  await signInAs(page, here.url, 'carla', 'roles');
  await expect(page.getByRole('link', { name: 'accountant' })).toBeVisible();
  here.idp.end();
  await expect(page.getByText('Your identity provider is not responding. Retrying automatically.')).toBeVisible();
  await page.getByRole('link', { name: 'accountant' }).click();
  await expect(page.getByRole('heading', { name: 'accountant' })).toBeVisible();
  await shot(page, 'unreachable');
});

test('an owner adds a provider, tries a token, lets it push, and deletes it', async ({ world, page }) => {
  const here = await world(1, '1h');
  const { node, idp, url } = here;
  const dialog = page.getByRole('dialog');
  await signIn(page, { url }, '/console/providers');
  await button(page, 'New provider').click();
  await expect(dialog).toContainText(`${url}/console/session/callback`);
  await dialog.getByLabel('Name', { exact: true }).fill('corp');
  await dialog.getByLabel('Issuer').fill(idp.issuer);
  await dialog.getByLabel('Client ID', { exact: true }).fill('console');
  await dialog.getByLabel('Client secret', { exact: true }).fill('console-secret');
  await expectGood(page, 'new provider');
  await button(page, 'Create').click();
  await button(page, 'Edit').click();
  await dialog.getByLabel('Groups claim').fill('groups');
  await button(page, 'Save').click();
  await expect(page.getByRole('region', { name: 'corp' })).toContainText('Groups claimgroups');

  allowError(/status of 40[13]/);
  await button(page, 'Test a token').click();
  const token = await idp.idToken('ben');
  await dialog.getByLabel('Token').fill(token);
  await button(page, 'Test token').click();
  await expect(dialog).toContainText(/Valid for corp\/ben.*group:corp\/security/);
  await shot(page, 'try');
  await dialog.getByLabel('Token').fill(`${token.slice(0, -8)}AAAAAAAA`);
  await button(page, 'Test token').click();
  await expect(dialog.getByRole('alert')).toContainText(/Token rejected: .*signature/);
  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: 'Discard' }).click();

  // Back goes to another view, and the secret stays.
  await open(page, 'roles');
  await open(page, 'providers');
  await button(page, 'New SCIM key').click();
  await button(page, 'Create').click();
  const key = (await dialog.locator('.secret').textContent())!;
  await page.goBack();
  await expect(page).toHaveTitle(/^Roles/);
  await button(page, 'Done').click();
  const scim = (method: string, path: string, body: object) => node.call(method, `/scim/v2${path}`, body, key);
  const schemas = (kind: string) => [`urn:ietf:params:scim:schemas:core:2.0:${kind}`];
  const ben = { schemas: schemas('User'), userName: 'ben' };
  const { id } = await scim('POST', '/Users', ben);
  await scim('POST', '/Groups', { schemas: schemas('Group'), displayName: 'pushed', members: [{ value: id }] });
  await letAdminister(here, 'group:corp/pushed', 'viewer');
  await open(page, 'principal?id=group:corp/pushed');
  await expect(page.getByRole('list', { name: 'Members' })).toHaveText('corp/ben');
  await expect(page.getByRole('button', { name: /Add members|Remove corp|Delete group/ })).toHaveCount(0);
  await node.call('POST', '/permissions-service/v1/permissions/assign', {
    project_name: project,
    user_id: 'group:corp/pushed',
    resource_uri: '/pushed',
    roles: ['accountant'],
  });
  await open(page, 'review?uri=/pushed');
  await expect(page.getByText('Only the identity provider can remove members of group:corp/pushed')).toBeVisible();
  await expect(page.getByRole('radio')).toHaveCount(1);
  await open(page, 'providers');
  await expect(page.getByText('1 user and 1 group')).toBeVisible();
  await expectGood(page, 'providers');

  // The secret has survived both changes. With two providers, people say which is theirs.
  await configure(here, { name: 'other', client_id: 'another' });
  await button(page, 'Sign out').click();
  await page.getByLabel('Provider').fill('corp');
  await expectGood(page, 'sign in');
  await button(page, 'Continue with your provider').click();
  await logIn(page, 'ben');
  await expect(page.locator('.me')).toContainText('ben@example.com');
  await scim('PUT', `/Users/${id}`, { ...ben, active: false });
  await page.evaluate(() => document.dispatchEvent(new Event('visibilitychange'))); // the page reads again
  await expect(page.getByText('You were signed out')).toBeVisible();
  await expect.poll(() => page.context().cookies()).toEqual([]);

  await page.getByLabel('API key').fill(rootKey);
  await button(page, 'Sign in').click();
  await page.getByRole('main').getByRole('link', { name: 'History' }).click();
  await expect(page.getByLabel('Include other projects, API keys and providers')).toBeChecked();
  for (const words of [
    'The provider deactivated user corp/ben',
    'The provider added corp/ben to group:corp/pushed',
    'The provider added group:corp/pushed',
    'Updated identity provider corp+ groups claim: groups',
  ])
    await expect(page.locator('.events')).toContainText(words);
  await shot(page, 'history');

  await open(page, 'providers');
  await page.getByRole('region', { name: 'corp' }).getByRole('button', { name: 'Delete' }).click();
  await dialog.getByLabel('Type the provider name to confirm').fill('corp');
  await dialog.getByRole('button', { name: 'Delete' }).click();
  await expect(page.getByRole('main').getByRole('heading', { level: 2 })).toHaveText(['other']);
});

test('a sign-in that fails says so, and rights on one project lead there', async ({ world, page }) => {
  const here = await world(1, '1h');
  await configure(here, { required_claims: ['email=anna@example.com'] });
  await signInAs(page, here.url, 'ben', 'roles');
  await expect(page.getByText('Sign-in failed. remit rejected the token from your identity provider.')).toBeVisible();
  expect(page.url()).toBe(`${here.url}/console/roles`);
  await expect.poll(() => here.node.output).toMatch(/sign-in failed.*email/);

  allowError(/status of 403/);
  await letAdminister(here, 'corp/anna', 'viewer', `/project/${project}`);
  await signInAs(page, here.url, 'anna');
  await expect(page.getByText(`Project ${project}`, { exact: true })).toBeVisible();
});

test('a provider at an address that the node does not allow is named as that', async ({ world, page }) => {
  const here = await world(1, '1h', '127.0.0.2');
  await expect(configure(here)).rejects.toThrow(
    /INVALID_PROVIDER.*--private-issuers|--private-issuers.*INVALID_PROVIDER/s,
  );

  // The address of a name is known only when the node connects.
  await configure(here, { issuer: here.idp.issuer.replace('127.0.0.1', 'localhost') });
  await page.goto(`${here.url}/console/`);
  await button(page, 'Continue with corp').click();
  await expect(page.getByRole('alert')).toContainText('An operator can allow that with --private-issuers');
});
