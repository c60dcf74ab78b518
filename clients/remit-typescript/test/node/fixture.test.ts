import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';

import { startNode } from '@remit-io/client/fixture';

import { policy } from '../support/fixture.js';
import { question } from '../support/nodes.js';

const dir = mkdtempSync(join(tmpdir(), 'fixture'));
const missing = join(dir, 'missing');
Object.assign(process.env, { TMPDIR: dir, REMIT_CONFIG: missing, REMIT_TLS_CA: missing, REMIT_PROJECT: 'other' });
after(() => rmSync(dir, { recursive: true }));

test("the fixture ignores the developer's settings, isolates projects and cleans up", async (t) => {
  const node = await startNode({ policy });
  t.after(node.stop);
  const other = await node.newProject();
  await other.cli('grant', 'anna', '--role', 'reader', '--on', '/a');
  assert.deepEqual([await node.client.check(...question), await other.client.check(...question)], [false, true]);
  await node.stop();
  assert.deepEqual(readdirSync(dir), []);
});

test('a failed start says why and leaves nothing', async () => {
  for (const [options, message] of [
    [{ binary: missing }, /set REMIT_BINARY/],
    [{ binary: 'false' }, /exited with 1/],
    [{ policy: missing }, /remit apply failed.*missing/],
  ] as const) {
    await assert.rejects(startNode(options), { reason: 'FIXTURE_FAILED', message });
    assert.deepEqual(readdirSync(dir), []);
  }
});

for (const [name, end] of [
  ['never calls stop', ''],
  ['is killed', 'process.kill(process.pid, "SIGKILL")'],
]) {
  test(`the fixture cleans up after a process that ${name}`, { timeout: 60_000 }, async ({ signal }) => {
    const script = `import('@remit-io/client/fixture').then((m) => m.startNode()).then(() => { console.log('started'); ${end} })`;
    const printed = await new Promise((resolve) =>
      execFile(process.execPath, ['-e', script], { signal }, (_, stdout) => resolve(stdout)),
    );
    assert.equal(printed, 'started\n');
    while (readdirSync(dir).length > 0) await setTimeout(10, undefined, { signal });
  });
}
