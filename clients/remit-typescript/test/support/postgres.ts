import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve as absolute } from 'node:path';

/** Relative to the SDK's directory, in which make runs all tests. */
const script = absolute('../../scripts/framework/postgres');

/** Starts PostgreSQL on a socket in a new folder. Its collation does not sort by bytes, as in most installations. */
export async function startPostgres() {
  const dir = mkdtempSync(join(tmpdir(), 'postgres'));
  const env = { ...process.env, POSTGRES_INITDB_ARGS: '--locale-provider=icu --icu-locale=en-US' };
  const server = spawn(script, ['serve', dir, '-c', 'fsync=off', '-c', 'jit=off'], { env });
  const exit = once(server, 'exit');
  let log = '';
  await new Promise((resolve, reject) => {
    server.stderr.on('data', (chunk) => (log += chunk).includes('ready to accept connections') && resolve(undefined));
    server.on('exit', () => reject(new Error(`PostgreSQL has ended: ${log}`)));
  });
  return {
    connection: { host: dir, user: 'postgres' },
    async stop() {
      server.kill('SIGINT');
      await exit;
      rmSync(dir, { recursive: true });
    },
  };
}
