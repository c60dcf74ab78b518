// Links and display names: as the project's administrator sees them, and as a tenant that cannot read a linked parent.
import { execFileSync } from 'node:child_process';
import type { Page } from '@playwright/test';
import { expectAccessible } from './accessible';
import { allowError, choose, expect, open, saved, signIn, test } from './fixtures';
import { remit, rootKey, type Node } from './node';

const markup = 'Salaries <img src=x onerror=alert(1)>';

const link = (uri: string, parent: string) => ({ link_resource: { resource_uri: uri, parent_uri: parent } });
const grant = (user: string, uri: string) => ({
  grant: { user_id: user, resource_uri: uri, permissions: ['doc.read'] },
});

async function setUp(node: Node, more: object[]) {
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  const project = `links-${crypto.randomUUID().slice(0, 8)}`;
  await node.call('POST', `/organisation-service/v1/organisation/${organisation.id}/project`, { name: project });
  const change = (...changes: object[]) =>
    node.call('POST', '/changes-service/v1/changes', { project_name: project, changes });
  await change(
    { create_permission: { name: 'doc.read' } },
    { set_display_name: { resource_uri: '/ws/1/f/2', display_name: 'Finance' } },
    link('/ws/1/f/2', '/ws/1/team/a/root'),
    grant('lina', '/ws/1/team/a/root'),
    grant('otto', '/ws/7/f/9'),
    ...more,
  );
  return { project, change, at: (path: string) => `${path}&project=${project}` };
}

const dialog = (page: Page) => page.getByRole('dialog');
const region = (page: Page, name: string) => page.getByRole('region', { name });
const press = (page: Page, name: string | RegExp) => page.getByRole('button', { name }).click();
const submit = async (page: Page) => {
  await dialog(page).locator('[type=submit]').click();
  await expect(dialog(page)).toBeHidden();
};

test('a resource is named, linked, moved, closed and removed', async ({ node, page }) => {
  const children = Array.from({ length: 51 }, (_, i) => link(`/ws/1/f/${100 + i}`, '/ws/1/f/3'));
  const { project, at, change } = await setUp(node, children);
  await signIn(page, node, at('/console/resource?uri=/ws/1/f/3'));
  await press(page, 'Show more');
  await expect(region(page, 'Linked children').locator('li')).toHaveCount(51);
  await change(...children.slice(1).map((one) => ({ unlink_resource: one.link_resource })));
  await choose(page, 'Set display name');
  await dialog(page).getByLabel('Display name').fill(markup);
  await submit(page);
  await expect(page.locator('h1')).toHaveText(`${markup} /ws/1/f/3`);

  await choose(page, 'Link to a parent');
  await page.getByLabel('New parent').fill('finan');
  await expect(dialog(page).locator('option')).toHaveAttribute('value', '/ws/1/f/2');
  await page.getByLabel('New parent').fill('/ws/1/f/2');
  await expect(region(page, 'Preview')).toContainText(`lina gains doc.read on /ws/1/f/3 (${markup})`);
  await submit(page);
  await expect(page.locator('.chain')).toHaveText(
    /via link \/ws\/1\/f\/3 → \/ws\/1\/f\/2 \(Finance\).*→ \/ws\/1\/team\/a\/root/,
  );
  await expectAccessible(page, 'a linked resource');

  await press(page, 'Move /ws/1/f/3 from /ws/1/f/2');
  await page.getByLabel('New parent').fill('/ws/7/f/9');
  await expect(region(page, 'Preview')).toContainText('1 principal gains access, 1 principal loses access');
  await expectAccessible(page, 'a move');
  await submit(page);
  await open(page, `history?project=${project}`);
  await press(page, /^Undo Moved .*Salaries.* from .*Finance.* to /);
  await submit(page);

  await open(page, at('check?principal=lina&permission=doc.read&uri=/c/1&parents=/d/a%3Db%0A/d/a%3Db%3D/ws/1/f/3'));
  await expect(page.locator('.path-steps .path')).toHaveText([
    '/ws/1/team/a/root',
    '/ws/1/f/2',
    '/ws/1/f/3',
    '/d/a=b',
    '/c/1',
  ]);
  await open(page, at('principal?id=lina&effective=true'));
  await expect(page.locator('.chain')).toHaveCount(3);

  // A copy goes on the closed resource, however deep the grant was. What only a resource below it inherits is not copied.
  await change(link('/ws/1/f/3/part', '/ws/7/f/9'));
  await change(link('/ws/1/f/3', '/ws/1/z'), { ...grant('lina', '/ws/1/z'), until: '24h' });
  await page.keyboard.press('Control+k');
  await dialog(page).getByRole('combobox').fill('salaries');
  await page.getByRole('option', { name: 'Salaries' }).click();
  await choose(page, 'Block inheritance');
  await expect(region(page, 'Inherited grants').locator('label')).toHaveText(['Keep lina']);
  await page.getByLabel('Keep lina').check();
  await submit(page);
  await expect(page.getByRole('row', { name: 'lina' })).toHaveText([/Direct grant/]);
  await expect(page.getByRole('row', { name: 'lina' })).not.toContainText('expires');
  await expect(region(page, 'Linked parents')).toContainText('have no effect');

  await choose(page, 'Remove all grants');
  await expect(region(page, 'Links to remove').locator('li')).toHaveCount(4);
  await submit(page);
  await expect(page.locator('.toast')).toContainText('Removed 4 links and 1 display name.');
});

test('a tenant is told what is redacted, and signs its review as incomplete', async ({ node, page }) => {
  const { project, at, change } = await setUp(node, []);
  const env = { ...process.env, REMIT_ADDR: node.grpc, REMIT_KEY: rootKey };
  const key = execFileSync(remit, ['key', 'create', 'acme', '--scope', '/ws/1', '--project', project], {
    env,
    stdio: 'pipe',
  });
  await signIn(page, node, at('/console/review?uri=/ws/1/f/2'), String(key).trim());
  await page.getByRole('radio', { name: 'Remove' }).check();
  await expect(page.locator('tr.remove')).toContainText('Revokes the grant on another resource, /ws/1/team/a/root');
  await page.getByLabel('Your name').fill('Grace');
  await change(link('/ws/1/f/2', '/ws/7/f/9'));
  allowError(/status of 4(00|09|12)/);
  await press(page, 'Sign review');
  await expect(page.locator('.sign .error')).toContainText('a link now leads to grants that you cannot read');
  await expectAccessible(page, 'a redacted review');
  await page.locator('.sign input:invalid').check();
  await press(page, 'Sign review');
  const { rows } = await saved(page, 'Download report');
  expect(rows[1]![1]).toMatch(/^Incomplete/);
  expect(rows.at(-1)![rows.at(-2)!.indexOf('Via links')]).toBe('/ws/1/f/2 → /ws/1/team/a/root');
  const { events } = await node.call('GET', '/history-service/v1/events', { project_name: project, reviews: true });
  expect(events[0].reason).toMatch(/^Incomplete/);

  await open(page, at('check?principal=otto&permission=doc.read&uri=/ws/1/f/2'));
  await expect(page.locator('.answer')).toHaveText(/^Allowed.*redacted/);
  await open(page, at('principal?id=otto'));
  await expect(page.getByRole('row', { name: 'Finance' })).toContainText('The grant is redacted');
  await press(page, 'Remove from a resource');
  await expect(region(page, 'What remains')).toContainText(
    '/ws/1/f/2 through a linked resource whose grants you cannot',
  );
  await submit(page);
  await expect(page.locator('.toast')).toContainText('Some access remains');

  await open(page, at('resource?uri=/ws/1/f/2'));
  await expect(region(page, 'Who has access')).toContainText('Other principals may have access');
  await press(page, 'Unlink /ws/1/f/2 from /ws/7/f/9');
  await expect(region(page, 'Preview')).toContainText('Other principals may lose access');
  await submit(page);
  await expect(region(page, 'Who has access')).toContainText('No one has access');

  allowError(/status of 4(00|09|12)/);
  await press(page, 'Move /ws/1/f/2');
  await change({ unlink_resource: link('/ws/1/f/2', '/ws/1/team/a/root').link_resource });
  await page.getByLabel('New parent').fill('/ws/1/f/4');
  await expect(region(page, 'Preview')).toContainText('/ws/1/f/2 is no longer linked to /ws/1/team/a/root');
});
