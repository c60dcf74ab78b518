// The node says what an offboarding has left and what a key can do. The console shows that, as the CLI does.
import { execFileSync } from 'node:child_process';
import type { Page } from '@playwright/test';
import { expectAccessible } from './accessible';
import { allowError, expect, open, saved, signIn, test } from './fixtures';
import { project, remit, rootKey, startNodes, type Node } from './node';

let node: Node;
let end: () => Promise<void>;

const run = (line: string) =>
  execFileSync(remit, line.split(' '), {
    env: { REMIT_ADDR: node.grpc, REMIT_KEY: rootKey },
    encoding: 'utf8',
    stdio: 'pipe',
  });

const apply = (changes: object[], name = project) =>
  node.call('POST', '/changes-service/v1/changes', { project_name: name, changes });

const grant = (user: string, uri: string) => ({ grant: { user_id: user, resource_uri: uri, permissions: ['read'] } });

/** deliver makes a grant the mapping's, as a relay does. */
const deliver = (user: string, uri: string) =>
  apply([grant(user, uri), { set_cursor: { name: 'mapping', expected_value: '1', value: '1' } }]);

let scimKey: string;

const provision = (kind: string, body: object) =>
  node.call(
    'POST',
    `/scim/v2/${kind}s`,
    { schemas: [`urn:ietf:params:scim:schemas:core:2.0:${kind}`], ...body },
    scimKey,
  );

test.describe.configure({ mode: 'serial' });
test.afterAll(() => end());
test.beforeAll(async () => {
  const started = await startNodes(1, ['--private-issuers', '127.0.0.1']);
  [node, end] = [started.nodes[0]!, started.end];
  run('project create other');
  for (const name of [project, 'other'])
    await apply([{ create_permission: { name: 'read' } }, { create_group: { name: 'group:staff' } }], name);
  run('grant --everyone --permission read --on /public --project other');
  await apply([{ set_cursor: { name: 'mapping', value: '1' } }]);
  const owned = 'grant\nuser\nuser:.+\n/ws/[^/]+\n.*';
  await node.call('PUT', '/mappings-service/v1/mappings', { project_name: project, digest: 'abc', owned });
  // Nobody signs in, so any issuer does.
  run(`login configure corp --cli-client-id app --issuer ${node.url}`);
  scimKey = run('login scim corp').trim();
});

const proof = (page: Page) => page.locator('.proof');
const dialog = (page: Page) => page.getByRole('dialog');

async function removeAll(page: Page, principal: string) {
  await open(page, `principal?id=${principal}`);
  await expect(page.getByRole('heading', { level: 1 })).toContainText(principal);
  await page.getByRole('button', { name: 'Remove all access' }).click();
  await expect(dialog(page)).toContainText(/This removes|that you can remove/);
  await dialog(page).getByRole('button', { name: 'Remove all access' }).click();
  await expect(proof(page)).toContainText(`for ${principal}`);
}

async function shoot(page: Page, name: string) {
  if (process.env.SCREENSHOTS)
    await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}.png`, fullPage: true });
}

test('an offboarding takes admin roles, and its verdict follows an undo and a new grant', async ({ page }) => {
  await provision('User', { userName: 'ada' });
  run('admin grant corp/ada --role owner --on /');
  for (const name of [project, 'other']) await apply([grant('corp/ada', '/docs')], name);
  await signIn(page, node);
  await open(page, 'principal?id=corp/ada');
  await expect(page.getByRole('region', { name: 'Admin permissions' })).toContainText('admin role owner');
  await expect(page.getByRole('region', { name: 'Access in other projects' })).toContainText('other');

  await removeAll(page, 'corp/ada');
  await expect(proof(page)).toContainText(/All access removed.*except what is granted to everyone/);
  expect(JSON.parse(run('admin grants corp/ada -o json')).assignments).toEqual([]);
  const { rows } = await saved(page, 'Download report');
  expect(rows).toContainEqual(['remit', expect.stringMatching(/^\/organisation\//), 'owner', null]);
  await expectAccessible(page, 'the proof');
  await shoot(page, 'removed');

  // Somebody else grants access while the page is open.
  await apply([grant('corp/ada', '/again')], 'other');
  await expect(proof(page)).toContainText(/Some access remains.*corp\/ada has 1 grant in project other/);
  expect((await saved(page, 'Download report')).rows[1]).toContain('some access remains for corp/ada');
  run('revoke corp/ada --permission read --on /again --project other');
  await expect(proof(page)).toContainText('All access removed');

  await open(page, 'history?principal=corp/ada');
  const removal = page.locator('main .events li').filter({ hasText: 'Removed corp/ada' }).first();
  await removal.getByRole('button', { name: /^Undo/ }).click();
  await expect(dialog(page)).toContainText('This also changed other, remit');
  await dialog(page).getByRole('button', { name: 'Undo', exact: true }).click();
  await expect(page.locator('.toast').last()).toContainText('Not undone in other, remit');
  await open(page, 'principal?id=corp/ada');
  await expect(proof(page)).toContainText(/Some access remains.*1 grant in project production/);
});

test('an admin role that the caller cannot remove, and a mapped grant, are named as remaining', async ({ page }) => {
  allowError(/status of 4/);
  run('admin grant corp/olga --role owner --on /');
  await deliver('user:max', '/ws/1');
  await signIn(page, node, undefined, run('admin key create helpdesk --admin-role editor').trim());
  await removeAll(page, 'corp/olga');
  await expect(proof(page)).toContainText(
    /Some access remains.*corp\/olga has the admin role owner.*Not removed in project remit/,
  );
  await shoot(page, 'denied');

  await removeAll(page, 'user:max');
  await expect(proof(page)).toContainText(/Some access remains.*read on \/ws\/1.*the mapping owns.*Delete its row/);
  const { rows } = await saved(page, 'Download report');
  expect(rows[0]).toContain('Offboarding of');
  expect(rows).toContainEqual(['Finding', expect.stringContaining('/ws/1'), null, null]);
});

test('the pages of unknown names, stopped users and keys say what the node says', async ({ page }) => {
  await apply([grant('paused', '/docs')]);
  run('stop paused --yes');
  const create = (flags: string) => JSON.parse(run(`key create ${flags} -o json`)).api_key.id;
  run(`admin grant key:${create('granter')} --permission principal.assignment.create --permission role.get --on /`);
  run(`stop key:${create('resting --admin-role editor')} --yes`);
  create('acme --scope /tenant/1');
  await signIn(page, node);

  const answered = page.waitForResponse(/remaining-access/);
  await open(page, 'principal?id=nobody');
  await answered;
  await expect(page.getByText('nobody has no access in this project')).toBeVisible();
  await expect(page.getByRole('region', { name: 'Access in other projects' })).toHaveCount(0);

  await open(page, 'principal?id=paused');
  await page.getByLabel('Show effective access').check();
  await expect(page.locator('main .state')).toHaveText('No access applies while paused is stopped');
  await expect(page.locator('main')).toContainText('every check is denied');

  await open(page, 'keys');
  await expect(page.getByRole('row', { name: /granter/ })).toContainText('principal.assignment.create, role.get');
  await expect(page.getByRole('row', { name: /resting/ })).toContainText(/editor.*stopped/);
  await expect(page.getByRole('row', { name: /acme/ })).toContainText(/tenant's key: .*editor on resource \/tenant\/1/);
  await shoot(page, 'keys');
});

/** randomOf returns a repeatable sequence of whole numbers below a limit (Park and Miller). */
function randomOf(seed: number) {
  let state = seed * 7919;
  return (limit: number) => {
    state = (state * 48271) % 2147483647;
    return state % limit;
  };
}

/** hire gives a new user random access. */
async function hire(seed: number) {
  const random = randomOf(seed);
  const isProvisioned = random(2) === 0;
  const name = `random${seed}`;
  const principal = isProvisioned ? `corp/${name}` : `user:${name}`;
  const holders = [principal];
  if (isProvisioned) {
    const { id } = await provision('User', { userName: name });
    await provision('Group', { displayName: name, members: [{ value: id }] });
    holders.push(`group:corp/${name}`);
    if (random(2) === 0) run(`admin grant ${holders[random(2)]} --role editor --on /`);
  } else if (random(2) === 0) await deliver(principal, `/ws/${random(3)}`);
  for (const name of [project, 'other']) {
    if (random(2) === 0) await apply([grant(holders[random(holders.length)]!, `/docs/${random(3)}`)], name);
    if (random(2) === 0) await apply([{ add_members: { name: 'group:staff', members: [principal] } }], name);
  }
  if (random(4) === 0) run(`stop ${principal} --yes`);
  return principal;
}

test('after random offboardings, the page and the CLI agree', async ({ page }) => {
  allowError(/status of 4/);
  test.setTimeout(process.env.REMIT_NIGHTLY ? 1_200_000 : 180_000);
  await signIn(page, node);
  const verdicts = new Set<string>();
  for (let seed = 1; seed <= (process.env.REMIT_NIGHTLY ? 100 : 6); seed++) {
    const principal = await hire(seed);
    await removeAll(page, principal);
    const [summary, ...findings] = run(`principal remaining ${principal}`).trim().split('\n  ');
    await expect(proof(page).locator('li'), `seed ${seed}`).toHaveText(findings);
    await expect(proof(page), `seed ${seed}`).toContainText(`${summary}.`, { ignoreCase: true });
    const isClean = summary!.startsWith('no access remains');
    await expect(proof(page), `seed ${seed}`).toHaveClass(isClean ? /good/ : /bad/);
    verdicts.add(summary!.split(' for ')[0]!);
  }
  expect([...verdicts]).toEqual(expect.arrayContaining(['no access remains', 'some access remains']));
});
