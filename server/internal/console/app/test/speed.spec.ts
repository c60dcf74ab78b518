// How soon each view shows its first content with a million grants. It prints the times, and judges none.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, signIn, test } from './fixtures';
import { project, remit, rootKey, sample, startNodes } from './node';

const views: [path: string, content: string][] = [
  ['', '.questions'],
  ['resource?uri=/', '.side li'],
  ['resource?uri=/payroll', '.access tbody tr'],
  ['resource?uri=/wide', '.side li'],
  ['resource?uri=/&permission=payroll.read&below=true', '.access tbody tr'],
  ['principals', '.grid li'],
  ['principal?id=busy', '.access tbody tr'],
  ['principal?id=usr_000001', '.access tbody tr'],
  ['groups', 'tbody tr'],
  ['check?principal=usr_000001&permission=document.read&uri=/payroll/x', '.answer h2'],
  ['check?principal=usr_000001&permission=document.write&uri=/payroll/x', '.answer h2'],
  ['roles', 'tbody tr'],
  ['role?name=accountant', '.facts'],
  ['permissions', 'tbody tr'],
  ['permission?name=document.read', '.facts'],
  ['escalations', '.events li'],
  ['history', '.events li'],
  ['keys', 'tbody tr'],
  ['usage', '.chart'],
  ['limits', 'meter'],
  ['cluster', '.nodes li'],
];

test('first content with a million grants', async ({ page }) => {
  test.skip(!process.env.REMIT_NIGHTLY, 'takes minutes');
  test.setTimeout(600_000);
  const { nodes, end } = await startNodes(1);
  const folder = mkdtempSync(join(tmpdir(), 'remit-console-speed-'));
  try {
    const [node] = nodes as [(typeof nodes)[0] & {}];
    await sample(node);
    const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
    const snapshot = join(folder, 'snapshot');
    const env = { ...process.env, REMIT_ADDR: node.grpc, REMIT_KEY: rootKey };
    execFileSync(remit, ['snapshot', 'save', snapshot], { env });
    execFileSync('go', ['run', './scripts/framework/populate', '-organisation', organisation.id, snapshot], {
      env,
      cwd: join(remit, '../..'),
    });
    execFileSync(remit, ['snapshot', 'restore', snapshot, '--yes', '--hold=false'], { env });
    await signIn(page, node);
    const times: Record<string, number[]> = {};
    for (let round = 0; round < 5; round++) {
      for (const [path, content] of views) {
        const time = await page.evaluate(
          async ([path, content]) => {
            const show = async (path: string, content: string) => {
              const link = document.createElement('a');
              link.href = path;
              document.querySelector('main')!.append(link);
              const start = performance.now();
              link.click();
              link.remove();
              while (!document.querySelector(`main ${content}`)) {
                if (performance.now() - start > 20_000) return NaN;
                await new Promise(requestAnimationFrame);
              }
              return performance.now() - start;
            };
            await show('/console/nowhere', '.state');
            return show(path, content);
          },
          [`/console/${path}${path.includes('?') ? '&' : '?'}project=${project}`, content] as const,
        );
        (times[path] ??= []).push(Math.round(time));
      }
    }
    for (const [path, all] of Object.entries(times)) {
      const sorted = all.toSorted((a, b) => a - b);
      console.log(`${String(sorted[2]).padStart(6)} ms  (${sorted[0]} to ${sorted[4]})  /console/${path}`);
      expect.soft(all.every(Number.isFinite), `${path} shows something`).toBe(true);
    }
  } finally {
    await end();
    rmSync(folder, { recursive: true, force: true });
  }
});
