// Resource types and display names: support finds out why Dana cannot see an issue.
import type { Page } from '@playwright/test';
import type { ResourceType } from '../src/messages';
import { bind, columnsFrom, inheritingFromOutside, missingIn, parseRow, parseSchema, typeOf } from '../src/types';
import { expectAccessible } from './accessible';
import { allowError, expect, open, saved, signIn, test, unfold } from './fixtures';
import { grant, issues, setUpTracker } from './tracker';

const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).last().click();

const paste = (page: Page, row: object) => page.getByLabel('Or paste the row as JSON').fill(JSON.stringify(row));

test('why can Dana not see issue 123?', async ({ node, page }) => {
  const { at, change } = await setUpTracker(node);
  await signIn(page, node, at('/console/check'));
  await page.keyboard.press('/');
  await page.getByRole('combobox', { name: 'Search' }).fill("why can't Dana see issue 123?");
  await expect(page.locator('#hits li > span')).toHaveText([
    'Does user:4 (Dana Scully) have issue.read on issue 123?',
    'Does user:5 (Dana Wu) have issue.read on issue 123?',
  ]);
  await page.keyboard.press('Enter');
  await page.getByLabel('workspace_id').fill('1');
  await expect(page.getByLabel('Resource', { exact: true })).toHaveValue('/ws/1/issue/123');
  await press(page, 'Check');

  const [answer, verdict] = [page.locator('section.answer'), page.locator('.answer h2')];
  await expect(verdict).toHaveText('More information needed');
  await expect(answer).toContainText('depends on the issue’s team_id, confidential and reporter_id.');
  await expect(answer.locator('button')).toHaveCount(0);
  await expectAccessible(page, 'a check without a row');

  // The API reports a NULL as omitted too, but nothing is left to ask.
  await paste(page, issues.otherTeam);
  await press(page, 'Check');
  await expect(verdict).toHaveText('Denied');
  await expect(answer).toContainText(
    'The issue’s team /ws/1/team/8 (Billing) is not linked to anything on which user:4 (Dana Scully) has issue.read.',
  );
  await expect(answer.getByRole('button', { name: 'Grant access' })).toBeVisible();
  expect(page.url()).not.toContain('invoice');

  await answer.getByRole('link', { name: 'Who has access to this issue?' }).click();
  const holders = page.locator('.access tbody th');
  await expect(holders).toHaveText(['user:6 (<b>Walter</b>)', 'user:5 (Dana Wu)']);
  await expect(page.getByText('This list is incomplete')).toHaveCount(0);
  await page.getByLabel('team_id', { exact: true }).fill('');
  await press(page, 'Show access');
  await expect(page.locator('.banner')).toHaveText(/This list is incomplete.* depends on the issue’s team_id/);
  await expect(holders).toHaveCount(1);
  await expectAccessible(page, 'an incomplete list');
  await page.goBack();

  // An unmet condition on the path does not hide where the chain ends.
  await change(
    { create_role: { name: 'reporter', permissions: ['issue.read'] } },
    { set_role_conditions: { role: 'reporter', conditions: ['reporter is principal'] } },
    grant('user:4', 'reporter', '/ws/1'),
  );
  await open(
    page,
    at(`check?${new URLSearchParams({ principal: 'user:4', permission: 'issue.read', uri: '/ws/1/issue/123' })}`),
  );
  await paste(page, { ...issues.otherTeam, reporter_id: 9 });
  await press(page, 'Check');
  await expect(answer).toContainText(
    'reporter on /ws/1 applies only if reporter is principal, and reporter is user:9.',
  );
  await expect(answer).toContainText('The issue’s team /ws/1/team/8 (Billing) is not linked to anything');
  await expect(verdict).toHaveText('Denied');

  await change({
    update_permission_rules: { permission: 'issue.edit', add_requirements: [{ permission: 'issue.read' }] },
  });
  await page.getByLabel('Permission', { exact: true }).fill('issue.edit');
  await press(page, 'Check');
  await unfold(page);
  await expect(page.getByRole('list', { name: 'Requirements' })).toContainText(
    /The issue’s team \/ws\/1\/team\/8 .* has issue\.read\./,
  );

  await page.getByLabel('Permission', { exact: true }).fill('issue.read');
  await paste(page, issues.confidential);
  await press(page, 'Check');
  await expect(answer).toContainText('applies only if confidential = false, and confidential is true');
  await expect(verdict).toHaveText('Denied');

  await paste(page, issues.readable);
  await press(page, 'Check');
  await expect(verdict).toHaveText('Allowed');
  await expect(answer.locator('.path')).toHaveText(['/ws/1/department/2', '/ws/1/team/7', '/ws/1/issue/122']);

  // Another issue has another row, and a name is not an ID.
  await page.getByLabel('id', { exact: true }).fill('125');
  await page.getByLabel('Principal', { exact: true }).fill('dana');
  await expect(page.locator('option[value="user:5"]')).toHaveAttribute('label', 'Dana Wu (user:5)');
  await press(page, 'Check');
  await answer.getByRole('link', { name: 'user:4 (Dana Scully)' }).click();
  await expect(verdict).toHaveText('More information needed');
  await expect(page.getByLabel('confidential')).toHaveValue('');
});

test('a review without the row is incomplete, and what fits no type can be revoked', async ({ node, page }) => {
  const { at, change } = await setUpTracker(node);
  await change(grant('user:4', 'lead', '/wss/1'));
  await signIn(page, node, at('/console/review?uri=/ws/1/issue/123'));
  await page.getByRole('radio', { name: 'Keep' }).check();
  await page.getByLabel('Your name').fill('Grace');
  await page.getByLabel('Sign as incomplete, without the issue’s team_id').check();
  await press(page, 'Sign review');
  const { rows } = await saved(page, 'Download report');
  expect(rows[1]!.slice(0, 2)).toEqual(['Result', 'Incomplete: access also depends on the issue’s team_id.']);
  await page.getByLabel('team_id', { exact: true }).fill('8');
  await press(page, 'Show access');
  await expect(page.getByRole('radio', { name: 'Keep' })).toHaveCount(2);
  await expect(page.getByText(/incomplete/i)).toHaveCount(0);

  await open(page, at('types'));
  await expect(page.getByText('1 request did not fit')).toContainText('Counts restart when the types change.');
  await expect(page.getByText('1 stored record does not fit.')).toBeVisible();
  await expectAccessible(page, 'the types');
  await press(page, 'Enforce types');
  await expect(page.getByRole('dialog')).toContainText('Such requests will fail.');
  await press(page, 'Enforce types');
  await expect(page.locator('h1')).toHaveText('Resource types enforced');
  await page.getByRole('link', { name: '/wss/1' }).click();
  await expect(page.locator('.banner')).toContainText('You can still revoke');
  await press(page, 'Revoke on /wss/1 from user:4');
  await press(page, 'Revoke');
  await expect(page.getByText('No one has access to this resource')).toBeVisible();
  await expect(page.getByRole('button', { name: 'Grant access' })).toHaveCount(0);
});

test('a display name is set and removed, and a caller who may not read names or types sees IDs', async ({
  node,
  page,
}) => {
  const { at } = await setUpTracker(node);
  await signIn(page, node, at('/console/principal?id=user:4'));
  await expect(page.locator('h1')).toHaveText('Dana Scully user:4');
  for (const name of ['Dana K. Scully', '']) {
    await press(page, 'Set display name');
    await page.getByRole('textbox', { name: 'Display name' }).fill(name);
    await press(page, 'Save');
    await expect(page.locator('h1')).toHaveText(`${name} user:4`.trim());
  }

  allowError(/403/);
  await page.route(/\/(principal-descriptions|resource-types)/, (route) =>
    route.fulfill({ status: 403, json: { error: { reason: 'PERMISSION_DENIED', message: 'denied' } } }),
  );
  await signIn(page, node, at('/console/resource?uri=/ws/1/issue/123'));
  await expect(page.locator('.access tbody th')).toHaveText(['user:6']);
  await expect(page.locator('.banner')).toContainText(
    '/ws/{workspace_id}/team/{team_id:int}, confidential and reporter',
  );
});

for (const reason of ['UNKNOWN_PATH', 'UNKNOWN_METHOD']) {
  test(`an older node's ${reason} is reported, and does not look like a project without types`, async ({
    node,
    page,
  }) => {
    const { at } = await setUpTracker(node);
    allowError(/404/);
    await page.route(/\/resource-types/, (route) => {
      const metadata = { path: new URL(route.request().url()).pathname };
      return route.fulfill({ status: 404, json: { error: { reason, message: 'unknown', metadata } } });
    });
    await signIn(page, node, at('/console/types'));
    await expect(page.getByText('does not support this request: upgrade every node')).toBeVisible();
  });
}

test('a removal includes the projects that have only a display name', async ({ node, page }) => {
  const [first, second] = [await setUpTracker(node), await setUpTracker(node)];
  const id = `leaver-${first.project}`;
  for (const { change } of [first, second])
    await change({ set_principal_name: { principal_id: id, display_name: 'Lee' } });
  await signIn(page, node, first.at(`/console/principal?id=${id}`));
  await press(page, 'Remove all access');
  await expect(page.getByRole('group', { name: second.project })).toContainText('Display name');
  await press(page, 'Remove all access');
  await expect(page.getByRole('heading', { name: 'All access removed' })).toBeVisible();
  const { rows } = await saved(page, 'Download report');
  for (const { project } of [first, second]) {
    expect(rows).toContainEqual([project, 'Display name', null, null]);
    const asked = { project_name: project, principal_ids: [id], consistency: 'FULLY_CONSISTENT' };
    expect((await node.call('POST', '/access-service/v1/principal-descriptions', asked)).principals).toEqual([]);
  }
});

test('a row is bound as the server does it', () => {
  const type = (name: string, path: string, more: Partial<ResourceType> = {}) => ({
    name,
    path,
    parents: [],
    links: [],
    values: {},
    permissions: [],
    subpaths: false,
    ...more,
  });
  const parents = [
    { resource_uri: '', parent_uri: '/dir/{dir:escaped}' },
    { resource_uri: '/dir/{dir}', parent_uri: '/org/o-{org}' },
  ];
  const schema = parseSchema({
    request_values: { ip: 'ip' },
    types: [
      type('doc', '/doc/{id:int}', { parents, values: { by: '{{{by:int}}}', open: '{is_open:bool}' }, subpaths: true }),
      type('draft', '/doc/new'),
      type('page', '/doc/{doc:int}/page/{n}'),
      type('slug', '/doc/{slug}'),
    ],
  });
  const types = {
    '/doc/7/': 'doc',
    '/doc/007': 'slug',
    '/doc/new': 'draft',
    '/doc/7/page/x': 'page',
    '/doc/7/page': 'doc',
  };
  for (const [uri, name] of [...Object.entries(types), ['/doc'], ['/doc/x/y'], ['doc/7'], [`/doc/${2n ** 63n}/x`]])
    expect(typeOf(schema, uri!)?.name, uri).toBe(name);

  const omitted = { parents, values: ['by', 'open'] };
  for (const [row, links, values, missing] of [
    ['', [], {}, ['dir', 'org', 'by', 'is_open']],
    [
      '{"dir":"a/*%","org":"x","by":9007199254740993}',
      ['/dir/a%2F%2A%25', '/org/o-x'],
      { by: '{9007199254740993}' },
      ['is_open'],
    ],
    ['{"dir":null,"by":null,"is_open":false}', [], { open: 'false' }, []],
    ['{"dir":"..","org":"a/b","by":"07","is_open":"yes"}', [], {}, ['by', 'is_open']],
    ['{"id":8,"dir":"of another row"}', [], {}, ['dir', 'org', 'by', 'is_open']],
  ] as const) {
    const bound = bind(schema, '/doc/7/notes', { row });
    expect([bound.parents.map((link) => link.parent_uri), bound.values], row).toEqual([links, values]);
    expect(missingIn(bound, omitted).columns, row).toEqual(missing);
  }
  expect(bind(schema, '/doc', { request: '{"ip":"::1","other":"x"}' }).values).toEqual({ ip: '::1' });
  expect([...columnsFrom(schema.types[0]!, parseRow('[{"isOpen":0,"ID":7,"title":"1 \\" 2"}]')!)]).toEqual([
    ['id', '7'],
    ['is_open', 'false'],
  ]);
  for (const text of ['null', '7', '[]', '[{},{}]', '{"id":']) expect(parseRow(text), text).toBeUndefined();
  expect(['/', '/doc', '/dir'].map((uri) => inheritingFromOutside(schema, uri))).toEqual([[], ['doc'], []]);
});
