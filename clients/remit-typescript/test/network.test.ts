// The transports, with real sockets.
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import dns from 'node:dns/promises';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test, type TestContext } from 'node:test';
import { promisify } from 'node:util';

import { Remit } from '@remit-io/client';

import { grant, key, question, token, untyped } from './support/nodes.js';
import { listen } from './support/servers.js';

const dir = mkdtempSync(join(tmpdir(), 'remit-client'));
after(() => rmSync(dir, { recursive: true }));
const ca = join(dir, 'remit.pem');
const tls = selfSigned('remit', 'remit.test');

function selfSigned(name: string, host: string): { cert: Buffer; key: Buffer } {
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out ${name}.pem -subj /CN=${name}`;
  execFileSync('openssl', [...request.split(' '), '-addext', `subjectAltName=DNS:${host}`], {
    cwd: dir,
    stdio: 'pipe',
  });
  return { cert: readFileSync(join(dir, `${name}.pem`)), key: readFileSync(join(dir, 'key.pem')) };
}

const yes: http.RequestListener = (_, response) => response.end(JSON.stringify({ passed: true, token: token(1) }));
const patient = { key, timeoutMs: 60_000 };

function resolveTo(t: TestContext, addresses: (name: string) => string[] | Promise<string[]>) {
  return t.mock.method(dns, 'lookup', async (name: string) =>
    (await addresses(name)).map((address) => ({ address, family: 4 })),
  );
}

test("a gateway's Retry-After reaches the client", async (t) => {
  const gateway = http.createServer((_, response) => response.writeHead(429, { 'Retry-After': '600' }).end());
  const remit = new Remit({ ...patient, url: `http://127.0.0.1:${await listen(t, gateway)}` });
  await assert.rejects(remit.check(...question), { reason: 'NO_ANSWER', metadata: { retry_after: '600' } });
});

test('a name with several addresses fails over when one accepts and hangs', async (t) => {
  const hosts: unknown[] = [];
  let hung = 0;
  const good = https.createServer(tls, yes).on('request', (request) => hosts.push(request.headers.host));
  const port = await listen(t, good);
  await listen(
    t,
    https.createServer(tls, () => {}).on('connection', () => hung++),
    '127.0.0.2',
    port,
  );
  resolveTo(t, () => ['127.0.0.2', '127.0.0.1']);

  const remit = new Remit({ ...patient, url: `https://remit.test:${port}`, ca });
  for (let i = 0; i < 4; i++) assert.equal(await remit.check(...question), true);
  assert.ok(hung > 0);
  assert.deepEqual(new Set(hosts), new Set([`remit.test:${port}`]));
});

test('a handshake that outlasts its attempt is used by a later one', async (t) => {
  const secure = https.createServer(tls, yes);
  const sockets: net.Socket[] = [];
  // Only the first connection ever gets a handshake, and only once the client has given up on it.
  const slow = net.createServer({ pauseOnConnect: true }, (socket) => {
    if (sockets.push(socket.on('error', () => {})) === 2) secure.emit('connection', sockets[0]);
  });
  const closeAllConnections = () => sockets.forEach((socket) => socket.destroy());
  const port = await listen(t, untyped(Object.assign(slow, { closeAllConnections })));
  resolveTo(t, () => ['127.0.0.1']);
  assert.equal(await new Remit({ ...patient, url: `https://remit.test:${port}`, ca }).check(...question), true);
});

test('the certificate has to be trusted, and to have the name', async (t) => {
  let requests = 0;
  let now = 0;
  const server = https.createServer(tls, yes).on('request', () => requests++);
  const port = await listen(t, server);
  // When its only address has failed, the client looks the name up again. Then the deadline comes.
  t.mock.method(performance, 'now', () => now);
  const lookup = resolveTo(t, () => {
    if (lookup.mock.callCount() % 2 === 1) now += patient.timeoutMs;
    return ['127.0.0.1'];
  });
  t.mock.timers.enable({ apis: ['setTimeout'] }); // so that no attempt ends early on a busy machine

  for (const [host, trusted, message] of [
    ['other.test', ca, /altnames/],
    ['remit.test', '', /self.signed/],
  ] as const) {
    const remit = new Remit({ ...patient, url: `https://${host}:${port}`, ca: trusted });
    await assert.rejects(remit.grant(grant), { reason: 'NO_ANSWER', message });
  }
  assert.equal(requests, 0);
});

test('new connections follow the CA file', async (t) => {
  const [next, misnamed] = [selfSigned('next', 'remit.test'), selfSigned('misnamed', 'other.test')];
  const [oldPem, newPem] = [tls.cert.toString(), next.cert.toString()];
  let requests = 0;
  const server = https.createServer(tls, (request, response) => {
    requests++;
    yes(request, response.setHeader('connection', 'close'));
  });
  resolveTo(t, () => ['127.0.0.1']);
  const file = join(dir, 'rotated.pem');
  writeFileSync(file, oldPem);
  const remit = new Remit({ ...patient, url: `https://remit.test:${await listen(t, server)}`, ca: file });
  const connects = async () => assert.equal(await remit.check(...question), true);
  const rejects = async () => {
    requests = 0;
    await assert.rejects(remit.check(...question, { timeoutMs: 200 }), { reason: 'NO_ANSWER' });
    assert.equal(requests, 0);
  };
  await connects();
  writeFileSync(file, newPem);
  await rejects(); // although the server would resume the session

  writeFileSync(file, oldPem + newPem);
  server.setSecureContext(next);
  await connects();
  for (const partial of ['', oldPem.slice(0, 100), ...[7, 100, -3].map((end) => oldPem + newPem.slice(0, end))]) {
    writeFileSync(file, partial);
    await connects();
  }
  rmSync(file);
  await connects();
  server.setSecureContext(misnamed);
  await rejects();
  writeFileSync(file, misnamed.cert);
  await rejects();
});

test('a name is looked up again when its addresses fail, and keeps them when that fails', async (t) => {
  const port = await listen(t, https.createServer(tls, yes));
  const results = [[], ['127.0.0.2'], ['127.0.0.1']];
  const lookup = resolveTo(t, () => results.shift() ?? assert.fail('the resolver is down'));
  const remit = new Remit({ ...patient, url: `https://remit.test:${port}`, ca: tls.cert.toString() });
  assert.equal(await remit.check(...question), true);

  const lookups = lookup.mock.callCount();
  const now = performance.now.bind(performance);
  t.mock.method(performance, 'now', () => now() + 30_000);
  for (let i = 0; i < 2; i++) assert.equal(await remit.check(...question), true);
  assert.ok(lookup.mock.callCount() > lookups);
});

test('a lookup that hangs does not hold up other names, and counts for the deadline', async (t) => {
  const port = await listen(t, https.createServer(tls, yes));
  resolveTo(t, (name) => (name === 'remit.test' ? ['127.0.0.1'] : new Promise(() => {})));
  const url = [`https://slow.test:${port}`, `https://remit.test:${port}`];
  assert.equal(await new Remit({ ...patient, url, ca }).check(...question), true);
  await assert.rejects(new Remit({ key, url: url[0], timeoutMs: 50 }).check(...question), { reason: 'NO_ANSWER' });
});

for (const [name, transport] of [
  ['node:http', {}],
  ['fetch', { fetch }],
] as const) {
  test(`with ${name}, an answer that breaks off is asked for again, and an endless one is refused`, async (t) => {
    let count = 0;
    const server = http.createServer((request, response) => {
      const more = () => void response.write(Buffer.alloc(1 << 20, ' '), (error) => error || more());
      if (request.url?.endsWith('filter')) more();
      else if (++count === 1) response.write('{"passed":', () => response.destroy());
      else yes(request, response);
    });
    const remit = new Remit({ ...patient, url: `http://127.0.0.1:${await listen(t, server)}`, ...transport });
    assert.equal(await remit.check(...question), true);
    await assert.rejects(remit.filter('anna', 'read', ['/a']), {
      reason: 'UNEXPECTED_ANSWER',
      message: /exceeds \d+ bytes/,
    });
  });

  test(`with ${name}, an aborted call closes its connection`, { timeout: 20_000 }, async (t) => {
    const controller = new AbortController();
    let closed: Promise<unknown> | undefined;
    const server = http.createServer((_, response) => {
      closed = once(response, 'close');
      response.write('{', () => controller.abort());
    });
    const remit = new Remit({ ...patient, url: `http://127.0.0.1:${await listen(t, server)}`, ...transport });
    await assert.rejects(remit.check(...question, { signal: controller.signal }), { name: 'AbortError' });
    await closed;
  });
}

function runScript(script: string, flags: string[], env: object = {}) {
  return promisify(execFile)(process.execPath, [...flags, '--eval', script], { env: { ...env }, timeout: 60_000 });
}

test('a CommonJS program ends without close, although the follower of its cache waits', async (t) => {
  const server = http.createServer((request, response) => request.method === 'POST' && yes(request, response));
  const script = `
    const remit = new (require('@remit-io/client').Remit)({ cache: { maxAgeMs: 60000 }, timeoutMs: 600000 });
    remit.check('anna', 'read', '/a').then(console.log);`;
  const { stdout } = await runScript(script, [], {
    REMIT_KEY: key,
    REMIT_URL: `http://127.0.0.1:${await listen(t, server)}`,
  });
  assert.equal(stdout, 'true\n');
});

test('at the edge, the client uses fetch', async () => {
  const script = `
    import { Remit } from '@remit-io/client';
    globalThis.fetch = async () => Response.json({ passed: true, token: '${token(1)}' });
    console.log(await new Remit({ key: 'x', url: 'http://127.0.0.1:0' }).check('anna', 'read', '/a'));`;
  assert.equal((await runScript(script, ['--conditions=edge-light', '--input-type=module'])).stdout, 'true\n');
});
