// Each test runs in a transaction that is rolled back, and none calls the fixture.
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { mkdtempSync, readFileSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');

const { Authorizer, Remit } = require('@remit-io/client');
const { startMappingFixture } = require('@remit-io/client/fixture');
const { Client } = require('pg');

const [files, host] = ['../../../testdata/generated', mkdtempSync(`${tmpdir()}/postgres`)];
const [remit, db] = [new Remit({ key: 'unused' }), new Client({ host, user: 'postgres' })];
let node, server;

beforeAll(async () => {
  server = spawn('../../../../scripts/framework/postgres', ['serve', host, '-F']);
  let log = '';
  await new Promise((resolve) =>
    server.stderr.on('data', (chunk) => (log += chunk).includes('ready to accept') && resolve()),
  );
  await db.connect();
  await db.query(readFileSync(`${files}/tables.sql`, 'utf8'));
  node = await startMappingFixture(remit, { policy: `${files}/policy.yaml`, mapping: `${files}/mapping.yaml` });
}, 120_000);

afterAll(async () => {
  await Promise.all([node?.stop(), db.end()]);
  server.kill('SIGINT');
  await once(server, 'exit');
  rmSync(host, { recursive: true });
}, 60_000);

beforeEach(() => db.query('BEGIN'));
afterEach(() => db.query('ROLLBACK'));

test.each([1, 2])(
  'only the member of tenant %d has access',
  async (own) => {
    await db.query('INSERT INTO members VALUES ($1, 1)', [own]);
    const authz = new Authorizer(remit, db, 'user:1', { values: { confidential: false } });
    for (const ws of [1, 2]) expect(await authz.checkPath('issue.read', `/ws/${ws}/team/a`)).toBe(ws === own);
  },
  60_000,
);
