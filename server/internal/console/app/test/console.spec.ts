import { allowError, expect, open, saved, signIn, test } from './fixtures';
import { project } from './node';

test('find a person, read why, grant, see it, revoke, and read the history', async ({ node, signedIn: page }) => {
  await page.keyboard.press('/');
  await page.getByRole('combobox', { name: 'Search' }).fill('emi');
  await page.getByRole('option', { name: 'emil' }).click();
  await expect(page.getByRole('heading', { name: 'emil', level: 1 })).toBeVisible();
  const row = page.getByRole('row', { name: /accountant/ });
  await expect(row).toContainText('group:finance');
  await expect(row).toContainText('set up finance');

  await page.keyboard.press('/');
  await page.getByRole('combobox', { name: 'Search' }).fill('may emil do payroll.read on /payroll/2026?');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('heading', { name: 'Allowed', exact: true })).toBeVisible();
  await expect(page.locator('.path-steps li')).toHaveText([
    /emil/,
    /group:finance/,
    /accountant/,
    /payroll\.read/,
    /\/payroll/,
    /\/payroll\/2026/,
  ]);

  await open(page, 'check?principal=emil&permission=document.write&uri=/project/456');
  await expect(page.getByRole('heading', { name: 'Denied', exact: true })).toBeVisible();
  await page.getByRole('button', { name: 'Grant access' }).click();
  await page.getByLabel('Reason', { exact: true }).fill('writes the report');
  await page.getByRole('button', { name: 'Grant', exact: true }).click();
  await expect(page.getByRole('heading', { name: 'Allowed', exact: true })).toBeVisible();

  await open(page, 'resource?uri=/project/456');
  const revoke = page.getByRole('button', { name: 'Revoke on /project/456 from emil' });
  await revoke.click();
  await page.getByLabel('On behalf of').fill('Anna');
  await page.getByRole('dialog').getByRole('button', { name: 'Revoke', exact: true }).click();
  await expect(revoke).toHaveCount(0);

  await open(page, 'history?principal=emil');
  await expect(page.locator('.events li').first()).toBeVisible();
  await node.call('POST', '/permissions-service/v1/permissions/assign', {
    project_name: project,
    user_id: 'emil',
    resource_uri: '/meanwhile',
    roles: ['accountant'],
  });
  await expect(page.locator('.events li').first(), 'a new change appears by itself').toContainText('/meanwhile');
  await node.call('POST', '/permissions-service/v1/permissions/revoke', {
    project_name: project,
    user_id: 'emil',
    resource_uri: '/meanwhile',
    roles: ['accountant'],
  });
  await expect(page.locator('.events li').first()).toContainText('Revoked role accountant from emil on /meanwhile');
  await page.getByLabel('Resource').pressSequentially('/mean');
  await expect(page.getByLabel('Resource')).toHaveValue('/mean');
  await open(page, 'history?principal=emil&permission=document.write');
  await expect(page.locator('.events li').first()).toContainText('Revoked document.write from emil on /project/456');
  await expect(page.locator('.events li').first()).toContainText('Anna');
  await expect(page.locator('.events li').nth(1)).toContainText('writes the report');
});

test('take everything from somebody, and prove it', async ({ node, signedIn: page }) => {
  await node.call('POST', '/permissions-service/v1/permissions/assign', {
    project_name: project,
    user_id: 'leaver',
    resource_uri: '/project/1',
    roles: ['accountant'],
  });
  await node.call('POST', '/permissions-service/v1/permissions/assign', {
    project_name: project,
    user_id: 'leaver',
    resource_uri: '/project/2',
    permissions: ['document.read'],
  });
  await node.call('POST', '/access-service/v1/groups/group:finance/members', {
    project_name: project,
    members: ['leaver'],
  });
  await open(page, 'principal?id=leaver');
  await page.getByRole('button', { name: 'Remove all access' }).click();
  await expect(page.getByRole('dialog')).toContainText('2 grants and 1 membership');
  // The report has what there was at the confirmation.
  await node.call('POST', '/changes-service/v1/changes', {
    project_name: project,
    changes: [
      { grant: { user_id: 'leaver', resource_uri: '/project/3', roles: ['accountant'] } },
      { revoke: { user_id: 'leaver', resource_uri: '/project/1', roles: ['accountant'] } },
    ],
  });
  await page.getByRole('dialog').getByRole('button', { name: 'Remove all access' }).click();
  await expect(page.getByRole('heading', { name: 'All access removed' })).toBeVisible();
  await expect(page.getByText('leaver has no access in this project')).toBeVisible();
  const { name, rows } = await saved(page, 'Download report');
  expect(name).toBe('removed-leaver.xlsx');
  expect(rows).toContainEqual(['All access removed from', 'leaver', null, null]);
  expect(rows).toContainEqual([project, 'group:finance', null, null]);
  expect(rows).toContainEqual([project, '/project/3', 'accountant', null]);
  expect(rows.flat()).not.toContain('/project/1');
  expect(rows).toContainEqual([project, '/project/2', null, 'document.read']);
  const left = await node.call('GET', '/access-service/v1/resources', {
    project_name: project,
    principal_id: 'leaver',
    consistency: 'FULLY_CONSISTENT',
  });
  expect(left.resource_uris).toEqual([]);
});

test('if a role is gone, a removal takes one thing after the other, and can be stopped', async ({
  node,
  signedIn: page,
}) => {
  const group = 'group:stays';
  await node.call('POST', '/access-service/v1/groups', { project_name: project, name: group });
  for (let i = 0; i < 12; i++) {
    await node.call('POST', '/permissions-service/v1/permissions/assign', {
      project_name: project,
      user_id: group,
      resource_uri: `/kept/${i}`,
      roles: ['accountant'],
    });
  }
  // The transaction fails, and the first single revocation waits until Stop is pressed.
  allowError(/status of 404/);
  let release = () => {};
  const isStopped = new Promise<void>((resolve) => (release = resolve));
  await page.route('**/changes-service/v1/changes', async (route) => {
    const { changes, dry_run } = route.request().postDataJSON();
    if (dry_run) return route.continue();
    if (changes.length > 1)
      return route.fulfill({ status: 404, json: { error: { code: 5, message: 'gone', reason: 'ROLE_NOT_FOUND' } } });
    await isStopped;
    await route.continue();
  });
  await open(page, `principal?id=${group}`);
  await page.getByRole('button', { name: 'Remove all access' }).click();
  await expect(page.getByRole('dialog')).toContainText('12 grants');
  const isBegun = page.waitForRequest(
    (request) => request.url().endsWith('/v1/changes') && request.postDataJSON().changes.length === 1,
  );
  await page.getByRole('dialog').getByRole('button', { name: 'Remove all access' }).click();
  await isBegun;
  await page.getByRole('button', { name: 'Stop', exact: true }).click();
  release();
  await expect(page.getByText('Stopped. Choose Remove all access again to resume.')).toBeVisible();
  const { assignments } = await node.call('GET', `/permissions-service/v1/permissions/assignments/principal/${group}`, {
    project_name: project,
    limit: '100',
    consistency: 'FULLY_CONSISTENT',
  });
  expect(assignments).toHaveLength(11);
  await expect(page.getByRole('heading', { name: 'All access removed' })).toHaveCount(0);
});

test('a removal without a count is neither complete nor continued', async ({ node, signedIn: page }) => {
  await node.call('POST', '/permissions-service/v1/permissions/assign', {
    project_name: project,
    user_id: 'uncounted',
    resource_uri: '/kept',
    roles: ['accountant'],
  });
  let removals = 0;
  await page.route('**/changes-service/v1/changes', (route) => {
    if (route.request().postDataJSON().dry_run) return route.continue();
    removals++;
    return route.fulfill({ json: { token: '', results: [{ remove_principal: { more: false } }] } });
  });
  await open(page, 'principal?id=uncounted');
  await page.getByRole('button', { name: 'Remove all access' }).click();
  await expect(page.getByRole('dialog')).toContainText('1 grant');
  await page.getByRole('dialog').getByRole('button', { name: 'Remove all access' }).click();
  await expect(page.getByRole('dialog')).toContainText('upgrade every node');
  expect(removals).toBe(1);
});

test('a long list goes on, and stays as long after a change', async ({ node, signedIn: page }) => {
  for (let i = 0; i < 120; i++) {
    await node.call('POST', '/permissions-service/v1/permissions/assign', {
      project_name: project,
      user_id: `many_${String(i).padStart(3, '0')}`,
      resource_uri: '/long',
      roles: ['accountant'],
    });
  }
  await open(page, 'resource?uri=/long');
  const rows = page.locator('.access tbody');
  await expect(rows).toHaveCount(50);
  await page.getByRole('button', { name: 'Show more' }).dblclick();
  await expect(rows).toHaveCount(100);
  await page.getByRole('button', { name: 'Revoke on /long from many_060' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Revoke', exact: true }).click();
  await expect(page.getByText('many_060', { exact: true })).toHaveCount(0);
  await expect(rows).toHaveCount(100);
  expect(new Set(await rows.locator('th').allTextContents()).size, 'each once').toBe(100);
});

test('review who can reach a resource, and take the report along', async ({ node, signedIn: page }) => {
  const roles = ['Billing Viewer', 'Billing', 'Viewer'];
  for (const name of roles)
    await node.call('POST', '/permissions-service/v1/roles', {
      project_name: project,
      name,
      permissions: ['payroll.read'],
    });
  // Spreadsheets would take some for a number, a date or a formula.
  const odd = [
    '00123',
    '1e5',
    '3/4',
    '=1+1',
    '+49 151 123',
    '-x',
    '@file',
    'Zo\u00eb',
    'Zoe\u0308',
    'Anna  Berg',
    'Anna\u00a0Berg',
    '_x0041_',
    'a]]>&<b>',
  ];
  for (const [user, given] of [
    ...['anna', 'ben', ...odd].map((name) => [name, ['Billing', 'Viewer']]),
    ['carl', ['Billing Viewer']],
  ])
    await node.call('POST', '/permissions-service/v1/permissions/assign', {
      project_name: project,
      user_id: user,
      resource_uri: '/reviewed',
      roles: given,
    });
  await open(page, 'review?uri=/reviewed');
  // Who looks the same can be told apart.
  await expect(page.locator('tbody th u[title="U+0065 U+0308"]')).toHaveText('e\u0308');
  await page.getByRole('row', { name: /ben/ }).getByLabel('remove').check();
  await page.getByLabel('Your name').fill('Grace');
  await page.getByLabel('Note').fill('Q4');
  // Decisions outlive a look at somebody.
  await page.getByRole('link', { name: 'ben' }).click();
  await expect(page.getByRole('heading', { name: 'ben', level: 1 })).toBeVisible();
  await page.goBack();
  await expect(page.getByRole('row', { name: /ben/ }).getByLabel('remove')).toBeChecked();
  await expect(page.getByLabel('Your name')).toHaveValue('Grace');
  await expect(page.getByLabel('Note')).toHaveValue('Q4');
  await expect(page.locator('.freshness span')).toHaveText(/^Updated/);
  await expect(page.getByRole('button', { name: 'Sign review' })).toBeDisabled();
  await page.getByRole('button', { name: 'Keep all remaining' }).click();
  await page.getByLabel('Your name').fill('   ');
  await page.getByRole('button', { name: 'Sign review' }).click();
  await expect(page.getByText('Enter a name that is not only spaces.')).toBeVisible();
  await expect(page.getByLabel('Your name')).toBeFocused();
  await page.getByLabel('Your name').fill('Grace, security');
  await node.call('POST', '/permissions-service/v1/permissions/assign', {
    project_name: project,
    user_id: 'late',
    resource_uri: '/reviewed',
    roles: ['accountant'],
  });
  allowError(/status of 4(00|09|12)/);
  await page.getByRole('button', { name: 'Sign review' }).click();
  await expect(page.getByText('1 entry added (late)')).toBeVisible();
  await page.getByRole('row', { name: /late/ }).getByLabel('remove').check();
  await page.getByRole('button', { name: 'Sign review' }).click();
  await expect(page.getByRole('heading', { name: 'Signed by Grace, security with API key root' })).toBeVisible();
  const { rows, sha256 } = await saved(page, 'Download report');
  const line = (text: string) => rows.find(([first]) => first === text);
  expect(line('Reviewer')![1]).toBe('Grace, security');
  for (const name of odd) expect(line(name)?.slice(0, 2), name).toEqual([name, 'Billing\nViewer']);
  expect(line('Zoe\u0308')!.at(-2)).toBe('Zo[U+0065 U+0308]');
  expect(line('Zo\u00eb')!.at(-2)).toBeNull();
  expect(line('Anna\u00a0Berg')!.at(-2)).toBe('Anna[U+00A0]Berg');
  expect(line('carl')![1]).toBe('Billing Viewer');
  expect(line('anna')!.at(-1)).toBe('kept');
  expect(line('ben')!.at(-1)).toBe('removed');
  // The history proves that nobody has changed the report.
  const { events } = await node.call('GET', '/history-service/v1/events', {
    project_name: project,
    reviews: 'true',
    resource_uri: '/reviewed',
  });
  expect(events[0].changes[0].record.review).toEqual({
    report_sha256: sha256,
    kept: String(odd.length + 2),
    removed: '2',
  });
  await open(page, 'resource?uri=/reviewed');
  await expect(page.getByText(/^Reviewed (just now|\d+ min ago)/)).toContainText('Grace, security');
  const { holders } = await node.call('GET', '/access-service/v1/holders', {
    project_name: project,
    resource_uri: '/reviewed',
    limit: '100',
    consistency: 'FULLY_CONSISTENT',
  });
  const left = holders.map((holder: { principal_id: string }) => holder.principal_id);
  expect(left.toSorted()).toEqual(['anna', 'carl', ...odd].toSorted());
});

test('what ends together is decided together, and a failed signature loses nothing', async ({
  node,
  signedIn: page,
}) => {
  allowError(/status of 40[03]/);
  const api = (path: string, values: object) => node.call('POST', path, { project_name: project, ...values });
  await api('/access-service/v1/groups', { name: 'group:twice' });
  await api('/access-service/v1/groups/group:twice/members', { members: ['gina'] });
  for (const uri of ['/twice', '/twice/a']) {
    await api('/permissions-service/v1/permissions/assign', {
      user_id: 'group:twice',
      resource_uri: uri,
      roles: ['accountant'],
    });
  }
  await api('/permissions-service/v1/permissions/assign', {
    user_id: 'otto',
    resource_uri: '/twice',
    roles: ['accountant'],
  });
  await open(page, 'review?uri=/twice');
  await expect(page.locator('.review tbody tr')).toHaveCount(3);
  await page.getByRole('row', { name: /gina/ }).first().getByLabel('remove').check();
  await expect(page.getByRole('row', { name: /gina/ }).nth(1).getByLabel('remove')).toBeChecked();
  await page.getByRole('button', { name: 'Keep all remaining' }).click();
  await page.getByLabel('Your name').fill('Grace');
  let isRefused = true;
  await page.route('**/changes', (route) =>
    isRefused && !route.request().postDataJSON().dry_run
      ? route.fulfill({ status: 403, json: { error: { code: 7, message: 'not now', reason: 'X' } } })
      : route.continue(),
  );
  await page.getByRole('button', { name: 'Sign review' }).click();
  await expect(page.getByText('Not signed yet: not now')).toBeVisible();
  isRefused = false;
  await open(page, 'history');
  await page.goBack();
  await page.getByLabel('Your name').fill('Grace');
  await page.getByRole('button', { name: 'Sign review' }).click();
  await expect(page.getByText('1 entry kept, 2 removed')).toBeVisible();
  await page.getByRole('button', { name: 'Start a new review' }).click();
  await expect(page.getByText(/^\d of \d undecided/)).toBeVisible();
});

test('create a key, use it, and invalidate it', async ({ node, signedIn: page }) => {
  await open(page, 'keys');
  await page
    .getByRole('region', { name: `Project keys (${project})` })
    .getByRole('button', { name: 'New API key' })
    .click();
  await page.getByLabel('Name').fill('a program');
  await page.getByLabel('Admin role').selectOption('viewer');
  // Back loses the secret neither while the request is under way, nor while it is shown.
  await page.route('**/api-key', async (route) => {
    if (route.request().method() === 'POST') await page.goBack();
    await route.continue();
  });
  await page.getByRole('button', { name: 'Create' }).click();
  const secret = await page.locator('.secret').textContent();
  await page.goForward();
  expect((await node.call('GET', '/organisation-service/v1/whoami', {}, secret!)).api_key.name).toBe('a program');
  await page.getByRole('button', { name: 'Done' }).click();
  await expect(page.locator('.secret')).toHaveCount(0);
  await page.getByRole('button', { name: 'Invalidate a program' }).click();
  await page.getByRole('button', { name: 'Invalidate', exact: true }).click();
  await expect(page.getByRole('row', { name: /a program/ })).toContainText('invalid');
  await expect(node.call('GET', '/organisation-service/v1/whoami', {}, secret!)).rejects.toThrow('API_KEY');
});

test('an empty project leads through the first permission, role and grant', async ({ node, page }) => {
  await node.call(
    'POST',
    `/organisation-service/v1/organisation/${(await node.call('GET', '/organisation-service/v1/whoami')).organisation.id}/project`,
    { name: 'fresh' },
  );
  await signIn(page, node, '/console/?project=fresh');
  await page.getByRole('button', { name: 'New permission' }).click();
  await page.getByLabel('Name').fill('ticket.read');
  await page.getByRole('button', { name: 'Create' }).click();
  await page.getByRole('button', { name: 'New role' }).click();
  await page.getByLabel('Name').fill('support');
  await page.getByLabel('Permissions', { exact: true }).fill('ticket.read');
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Create' }).click();
  await page.getByRole('button', { name: 'Grant access' }).click();
  await page.getByLabel('Principal', { exact: true }).fill('usr_1');
  await page.getByLabel('Resource', { exact: true }).fill('/ticket');
  await page.getByLabel('Roles', { exact: true }).fill('support');
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Grant', exact: true }).click();
  await expect(page.getByLabel('Who can access a resource?')).toBeVisible();
  await expect(page.locator('.events')).toContainText('Granted role support to usr_1 on /ticket');
});

test('a chart moves while somebody looks', async ({ node, signedIn: page }) => {
  await open(page, 'usage');
  const denied = page.locator('.chart', { hasText: 'Checks' }).first().locator('.legend.bad strong');
  const before = Number(await denied.textContent());
  const bar = page.locator('.bars .bad').nth(29);
  const height = (await bar.boundingBox())?.height ?? 0;
  for (let i = 0; i < 40; i++) {
    await node.call('POST', '/permissions-service/v1/permissions/check', {
      project_name: project,
      principal_id: 'nobody',
      resource_uris: ['/x'],
      permissions: ['document.read'],
    });
  }
  await expect(denied).toHaveText(String(before + 40));
  await expect.poll(async () => (await bar.boundingBox())?.height).toBeGreaterThan(height);
});

test('names are text, whatever they are', async ({ node, signedIn: page }) => {
  const names = [
    '<img src=x onerror=alert(1)>',
    '"><script>alert(1)</script>',
    'javascript:alert(1)',
    '= 1+1',
    'ع'.repeat(128),
    '名'.repeat(85),
    '🚀 %2F & ?project=x#y',
  ];
  for (const name of names) {
    await node.call('POST', '/permissions-service/v1/permissions/assign', {
      project_name: project,
      user_id: name,
      resource_uri: `/hostile/${encodeURIComponent(name).slice(0, 900)}`,
      roles: ['accountant'],
      reason: name,
    });
    await open(page, `principal?id=${encodeURIComponent(name)}`);
    await expect(page.locator('h1 bdi')).toHaveText(name);
    await expect(page.locator('.access q').first()).toHaveText(name);
  }
  await open(page, 'resource?uri=/hostile&below=true');
  for (const name of names)
    await expect(page.locator('.access tbody th').getByText(name, { exact: true }).first()).toBeVisible();
  expect(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), 'fits the width').toBe(true);
});
