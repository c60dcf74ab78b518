import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve as absolute } from 'node:path';
import { promisify } from 'node:util';

/** Relative to the SDK's directory, in which make runs all tests. */
const script = absolute('../../scripts/framework/postgres');

/** Starts PostgreSQL on a socket in a new folder. Its collation does not sort by bytes, as in most installations. */
export function startPostgres() {
  return serve(mkdtempSync(join(tmpdir(), 'postgres')));
}

/** Starts a streaming standby of the server whose socket is in a directory. Stop it before that server. */
export async function startStandby(primary: string) {
  const dir = join(primary, 'standby');
  const backup = ['pg_basebackup', '-h', primary, '-p', '5432', '-U', 'postgres', '-D', join(dir, 'data')];
  await promisify(execFile)(script, ['exec', ...backup, '-R', '--checkpoint=fast', '--no-sync']);
  return serve(dir);
}

async function serve(dir: string) {
  const env = { ...process.env, POSTGRES_INITDB_ARGS: '--locale-provider=icu --icu-locale=en-US' };
  const server = spawn(script, ['serve', dir, '-c', 'fsync=off', '-c', 'jit=off'], { env });
  const exit = once(server, 'exit');
  let log = '';
  await new Promise((resolve, reject) => {
    server.stderr.on('data', (chunk) => {
      log += chunk;
      if (/ready to accept (read.only )?connections/.test(log)) resolve(undefined);
    });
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
