// On random projects, the console and the command line give the same answers.
import type { Page } from '@playwright/test';
import type { Holder } from '../src/messages';
import { cli } from './cli';
import { expect, open, signIn, test } from './fixtures';
import type { Node } from './node';
import { Random, flagsOf, queryOf, randomQuestion, seeds, setUpRandom, type Question } from './random';

const questionsPerProject = 8;

/** visit opens a view by way of another, so that nothing of the last answer is left to agree by chance. */
async function visit(page: Page, project: string, view: string, question: Question) {
  await open(page, `nothing?project=${project}`);
  await expect(page.locator('h1')).toHaveText('Not found');
  await open(page, `${view}?${queryOf(question)}&project=${project}`);
}

async function expectSameDecision(page: Page, node: Node, project: string, question: Question) {
  const check = ['check', question.principal, question.permission, ...flagsOf(question)];
  const { code } = await cli(node, project, ...check);
  await visit(page, project, 'check', question);
  await expect(page.locator('.answer h2')).toHaveText(code === 0 ? 'Allowed' : /^(Denied|More information needed)$/);
  if (code === 0) return;
  // A busy node can cut its search of the history short, and then names a less specific cause.
  await expect(async () => {
    const [, cause] = (await cli(node, project, ...check, '--explain')).stdout.split('\n');
    await page.getByRole('button', { name: 'Check', exact: true }).click();
    await expect(page.getByRole('group', { name: 'Cause' }).locator('.cause')).toHaveText(cause!, { timeout: 5000 });
  }).toPass({ timeout: 60_000 });
}

/** shownHolders returns each role or permission in the table, after its principal. */
const shownHolders = (page: Page) =>
  page.locator('.access tbody').evaluateAll((holders) =>
    holders.flatMap((holder) => {
      const principal = new URL(holder.querySelector<HTMLAnchorElement>('th a')!.href).searchParams.get('id');
      const given = [...holder.querySelectorAll('td[data-label="Access"] a')];
      return given.map((link) => `${principal ?? 'everyone'} ${link.textContent}`);
    }),
  );

const distinct = (all: string[]) => [...new Set(all)].sort();

async function expectSameHolders(page: Page, node: Node, project: string, question: Question) {
  const json = ['-o', 'json', '--exceptions', '--stop-exceptions'];
  const { stdout, stderr } = await cli(node, project, 'who', question.permission, ...flagsOf(question), ...json);
  const listed = (JSON.parse(stdout).holders as Holder[]).flatMap(({ principal_id: principal, sources }) =>
    sources
      .flatMap((one) => [...one.roles, ...one.permissions])
      .map(({ name }) => `${principal || 'everyone'} ${name}`),
  );
  await visit(page, project, 'resource', question);
  const section = page.getByRole('region', { name: 'Who has access' });
  await expect(section.locator('.access, .state').first()).toBeVisible();
  await expect.poll(async () => distinct(await shownHolders(page))).toEqual(distinct(listed));
  const isIncomplete = stderr.includes('others may have access. The list');
  await expect(section.getByText('This list is incomplete')).toHaveCount(isIncomplete ? 1 : 0);
}

for (const seed of seeds) {
  test(`checks and lists agree with the command line, with seed ${seed}`, async ({ node, page }) => {
    const random = new Random(seed);
    const { project, at } = await setUpRandom(node, random);
    await signIn(page, node, at('/console/check'));
    for (let i = 0; i < questionsPerProject; i++) {
      const question = randomQuestion(random);
      await test.step(JSON.stringify(question), async () => {
        await expectSameDecision(page, node, project, question);
        await expectSameHolders(page, node, project, question);
      });
    }
  });
}
