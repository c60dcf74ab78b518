import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { after, test } from 'node:test';
import { promisify } from 'node:util';

import { startNode } from '@remit-io/client/fixture';
import { permitted } from '@remit-io/client/sql';
import Database from 'better-sqlite3';

const node = await startNode({ policy: '../../test/node/policy.yaml' });
const broken = createServer((request) => request.destroy()).unref();
await once(broken.listen(0, '127.0.0.1'), 'listening');
after(node.stop);
mkdirSync('build', { recursive: true });
writeFileSync('build/main.js', "import { run } from '../program.js'; await run(JSON.parse(process.argv[2]));");

const env = { PATH: process.env.PATH, DENO_DIR: 'build/deno', DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' };
const run = (name, ...args) => promisify(execFile)(`node_modules/.bin/${name}`, args, { env, timeout: 120_000 });

const runtimes = {
  Bun: (settings) => run('bun', '--no-install', 'build/main.js', settings),
  Deno: (settings) =>
    run('deno', 'run', '--no-lock', '--allow-env', '--allow-net=127.0.0.1', 'build/main.js', settings),
  async workerd(settings) {
    await run('esbuild', 'program.js', '--bundle', '--format=esm', '--conditions=workerd', '--outdir=build');
    const config = `
      using Workerd = import "/workerd/workerd.capnp";
      const config :Workerd.Config = (services = [
        (name = "internet", network = (allow = ["127.0.0.1/32"])),
        (name = "main", worker = (
          modules = [(name = "program.js", esModule = embed "program.js")],
          bindings = [(name = "settings", json = ${JSON.stringify(settings)})],
          compatibilityDate = "2025-01-01"))]);`;
    writeFileSync('build/config.capnp', config);
    await run('workerd', 'test', 'build/config.capnp');
  },
};

for (const [name, start] of Object.entries(runtimes)) {
  test(name, async () => {
    const { url, key, project, client } = await node.newProject();
    await start(
      JSON.stringify({ url: [`http://127.0.0.1:${broken.address().port}`, url], key, project, timeoutMs: 60_000 }),
    );
    assert.equal(await client.check('anna', 'read', '/doc/7'), true);
  });
}

test('better-sqlite3', async () => {
  const db = new Database(':memory:').defaultSafeIntegers();
  db.exec(`CREATE TABLE docs (id INTEGER, team TEXT COLLATE NOCASE, open BOOLEAN);
    INSERT INTO docs VALUES (1, 'a', 1), (2, 'A', 1), (3, 'a', 0), (9007199254740992, 'b', 0), (9007199254740993, 'b', 0)`);
  for (const resource of ['/a/true', '/b/false/9007199254740993'])
    await node.client.grant({ principal: 'anna', resource, roles: ['reader'] });
  const query = (filter) => {
    const { text, values } = permitted(filter, 'sqlite');
    return db.prepare(`SELECT * FROM docs WHERE ${text} ORDER BY id`).all(values);
  };
  const rows = await node.client.listPage(
    'anna',
    'read',
    { resource: '/{team}/{open:bool}/{id:int}' },
    { size: 9, query },
  );
  assert.deepEqual(
    rows.map(({ id }) => id),
    [1n, 9007199254740993n],
  );
});
