// The CPU time of an application's process for one request, with the SDK and by hand. Arguments: the frameworks.
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import { createServer } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

import { Authorizer } from '@remit-io/client';
import { startNode } from '@remit-io/client/fixture';
import { Client } from 'pg';

import { startPostgres } from '../support/postgres.js';
import { compare, type Sample } from './compare.js';

const commands: Record<string, string[]> = {
  express: ['build/test/frameworks/express.js'],
  fastify: ['build/test/frameworks/fastify.js'],
  next: ['slow/node_modules/next/dist/bin/next', 'start', 'slow/scenarios', '-H', '127.0.0.1'],
};
const frameworks = process.argv.length > 2 ? process.argv.slice(2) : ['express', 'fastify'];
const testdata = '../../scripts/tests/frameworks/testdata';
/** As many as the pool of an application has, so that no request times out while it waits for one. */
const connections = 3;
const requestsPerConnection = 50;
/** V8 optimizes a route during its first thousands of requests, and that counts as CPU time too. */
const warmUpRounds = 30;

async function stop(child: ChildProcess): Promise<void> {
  if (child.kill()) await once(child, 'exit');
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = Object(server.address());
  await once(server.close(), 'close');
  return port;
}

async function measure(framework: string, env: Record<string, string | undefined>): Promise<void> {
  const command = commands[framework];
  assert.ok(command, `unknown framework ${framework}`);
  const port = await freePort();
  const application = spawn(process.execPath, command, {
    env: { ...env, PORT: String(port) },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const options = { host: '127.0.0.1', port, agent: new http.Agent({ keepAlive: true }), headers: { 'x-user': '1' } };

  async function get(path: string): Promise<unknown> {
    const [response] = await once(http.get({ ...options, path }), 'response');
    assert.equal(response.statusCode, 200, path);
    return json(response);
  }

  async function cpuMicros(): Promise<number> {
    const { user, system } = Object(await get('/cpu'));
    return user + system;
  }

  function sampleOf(path: string, expected: unknown): Sample {
    const send = async () => {
      for (let i = 0; i < requestsPerConnection; i++) assert.deepEqual(await get(path), expected);
    };
    return async () => {
      const began = await cpuMicros();
      await Promise.all(Array.from({ length: connections }, send));
      return ((await cpuMicros()) - began) / (connections * requestsPerConnection);
    };
  }

  try {
    while (!(await get('/cpu').catch(() => undefined))) {
      assert.equal(application.exitCode, null, 'the application has ended');
      await sleep(200);
    }
    const page = { id: 1, workspace_id: 1, is_public: false };
    const row = {
      'by hand': sampleOf('/ws/1/by-hand/1', page),
      'handler and require': sampleOf('/ws/1/checked/1', page),
      'guard, handler and require': sampleOf('/ws/1/guarded/1', page),
    };
    await compare(`${framework}: one row`, row, warmUpRounds);
    const list = { 'by hand': sampleOf('/ws/1/by-hand', [1, 2]), listFilter: sampleOf('/ws/1/pages', [1, 2]) };
    await compare(`${framework}: a list`, list, warmUpRounds);
  } finally {
    await stop(application);
  }
}

const node = await startNode({ policy: `${testdata}/policy.yaml` });
const postgres = await startPostgres();
const database = `postgres:///postgres?${new URLSearchParams(postgres.connection).toString()}`;
const db = new Client(postgres.connection);
let relay: ChildProcess | undefined;
try {
  await db.connect();
  await db.query(readFileSync(`${testdata}/tables.sql`, 'utf8'));
  await node.cli('sync', 'init', '--database', database, '--mapping', `${testdata}/mapping.yaml`);
  relay = spawn(process.env.REMIT_BINARY ?? 'remit', ['sync', '--database', database], {
    env: node.env,
    stdio: 'ignore',
  });
  await new Authorizer(node.client, db, 'user:1', { waitMs: 60_000 }).refresh();
  for (const framework of frameworks) await measure(framework, { ...node.env, DATABASE_URL: database });
} finally {
  if (relay) await stop(relay);
  await db.end();
  await Promise.all([node.stop(), postgres.stop()]);
}
