import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { freePorts, RemitNode, start, stop, stopAll, until } from './processes';

const guest = 'user:development/guest';
const type = '/backstage/catalog-entity';
const grants = 5_000;

// SQLite compares each entity with each grant, so it gets few entities. PostgreSQL gets all.
const postgres = process.env.REMIT_TEST_POSTGRES;
const entities = postgres ? grants : 100;

after(stopAll);

/** A Backstage backend, and a guest who calls it. */
class Backstage {
  private constructor(
    private readonly url: string,
    readonly process: ChildProcess,
    private readonly token: string,
  ) {}

  static async start(remit: RemitNode, folder: string, flags: string[]): Promise<Backstage> {
    const key = await remit.run('key', 'create', 'backstage', '--admin-role', 'viewer', '-o', 'json');
    const { api_key } = JSON.parse(key);
    await remit.run('admin', 'grant', `key:${api_key.id}`, '--permission', 'permission.create', '--on', '/');

    const [port] = await freePorts(1);
    const url = `http://127.0.0.1:${port}`;
    const names = [...Array.from({ length: entities }, (_, i) => `c${i}`), 'hidden'];
    await writeFile(join(folder, 'entities.yaml'), names.map(component).join('\n---\n'));
    const settings = {
      backend: {
        baseUrl: url,
        listen: `127.0.0.1:${port}`,
        ...(postgres && { database: { client: 'pg', connection: postgres } }),
      },
      permission: {
        remit: {
          url: remit.url,
          rules: [{ permission: 'catalog.entity.delete', rule: 'IS_ENTITY_OWNER', ownershipRefs: 'claims' }],
        },
      },
      catalog: { locations: [{ type: 'file', target: join(folder, 'entities.yaml') }] },
    };
    const config = join(folder, 'app-config.json');
    await writeFile(config, JSON.stringify(settings));
    const args = ['dist/example/index.js', '--config', 'example/app-config.yaml', '--config', config, ...flags];
    const child = start(process.execPath, args, { NODE_ENV: 'development', BACKSTAGE_REMIT_KEY: api_key.key });

    await until('Backstage is ready', 60, async () => (await fetch(`${url}/.backstage/health/v1/readiness`)).ok);
    const session: any = await (await fetch(`${url}/api/auth/guest/refresh`)).json();
    return new Backstage(url, child, session.backstageIdentity.token);
  }

  fetch(path: string, body?: object): Promise<Response> {
    return fetch(`${this.url}/api/${path}`, {
      method: body ? 'POST' : 'GET',
      headers: { authorization: `Bearer ${this.token}`, 'content-type': 'application/json' },
      body: body && JSON.stringify(body),
    });
  }

  async status(): Promise<number> {
    return (await this.fetch('example/test-me')).status;
  }

  /** Returns how many components the guest sees. */
  async components(): Promise<number> {
    const response = await this.fetch('catalog/entities/by-query?filter=kind=component&limit=0');
    return ((await response.json()) as any).totalItems;
  }

  /** Asks as Backstage's frontend does. */
  async authorize(name: string, resourceRef: string[]): Promise<string[]> {
    const permission = { type: 'resource', name, attributes: {}, resourceType: 'catalog-entity' };
    const response = await this.fetch('permission/authorize', { items: [{ id: '1', permission, resourceRef }] });
    const { result } = ((await response.json()) as any).items[0];
    return Array.isArray(result) ? result : resourceRef.map(() => result); // a decision without conditions stands for all
  }
}

function component(name: string): string {
  return JSON.stringify({
    apiVersion: 'backstage.io/v1alpha1',
    kind: 'Component',
    metadata: { name },
    spec: { type: 'service', lifecycle: 'production', owner: name === 'hidden' ? 'team-b' : 'team-a' },
  });
}

const ways = [
  { name: 'the policy module', flags: [] },
  { name: 'the permission plugin', flags: ['--exact'] },
];
for (const { name, flags } of ways) {
  test(name, { timeout: 400_000 }, async t => {
    const folder = await mkdtemp(join(tmpdir(), 'remit-backstage-'));
    t.after(() => rm(folder, { recursive: true, force: true }));
    const remit = await RemitNode.start();
    const backstage = await Backstage.start(remit, folder, flags);

    await t.test('creates the permissions of the plugins', () =>
      until('remit has the permissions', 120, async () => {
        const list = await remit.run('permission', 'list');
        return list.includes('example.test-me') && list.includes('catalog.entity.read');
      }),
    );

    await t.test('follows grants and revocations, also those of groups', async () => {
      for (const principal of [guest, 'group:default/team-a']) {
        const grant = [principal, '--permission', 'example.test-me', '--on', '/backstage'];
        assert.equal(await backstage.status(), 403);
        await remit.run('grant', ...grant);
        assert.equal(await backstage.status(), 200, `granted to ${principal}`);
        await remit.run('revoke', ...grant);
        assert.equal(await backstage.status(), 403);
      }
    });

    await t.test('shows exactly the entities that are granted', async () => {
      const all = [guest, '--permission', 'catalog.entity.read', '--on', type];
      assert.equal(await backstage.components(), 0);
      await remit.run('grant', ...all);
      await until('the catalog has all entities', 240, async () => (await backstage.components()) === entities + 1);
      await remit.run('revoke', ...all);

      const resources = Array.from({ length: grants }, (_, i) => `${type}/component/default/c${i}`);
      await remit.grantAll(guest, 'catalog.entity.read', resources);
      const times = [];
      for (let i = 0; i < 5; i++) {
        const begin = performance.now();
        assert.equal(await backstage.components(), entities);
        times.push(Math.round(performance.now() - begin));
      }
      t.diagnostic(`with ${grants} grants, lists of ${entities} entities took ${times.join(', ')} ms`);
      assert.equal((await backstage.fetch('catalog/entities/by-name/component/default/c7')).status, 200);
      assert.equal((await backstage.fetch('catalog/entities/by-name/component/default/hidden')).status, 404);
    });

    await t.test('leaves out closed resources', async () => {
      const all = [guest, '--permission', 'catalog.entity.read', '--on', type];
      await remit.run('grant', ...all);
      assert.equal(await backstage.components(), entities + 1);
      const hidden = { resource_uri: `${type}/component/default/hidden` };
      await remit.post('/changes-service/v1/resources/close', hidden);
      assert.equal(await backstage.components(), entities);
      assert.equal((await backstage.fetch('catalog/entities/by-name/component/default/c7')).status, 200);
      assert.equal((await backstage.fetch('catalog/entities/by-name/component/default/hidden')).status, 404);
      await remit.post('/changes-service/v1/resources/open', hidden);
      assert.equal(await backstage.components(), entities + 1);
      await remit.run('revoke', ...all);
    });

    await t.test('applies requirements and stops, in lists and to single resources', async () => {
      const apply = (...changes: object[]) => remit.post('/changes-service/v1/changes', { changes });
      const expect = async (components: number, c7: 'ALLOW' | 'DENY') => {
        assert.equal(await backstage.components(), components);
        assert.deepEqual(await backstage.authorize('catalog.entity.read', ['component:default/c7']), [c7]);
        const response = await backstage.fetch('catalog/entities/by-name/component/default/c7');
        assert.equal(response.status, c7 === 'ALLOW' ? 200 : 404);
      };
      const permission = 'catalog.entity.read';
      const all = { user_id: guest, resource_uri: type, permissions: [permission] };
      const requirements = [{ permission: 'cleared', on: `${type}/*` }];
      const stopped = { principal_id: guest, resource_uri: `${type}/component/default/c7` };
      await apply(
        { grant: all },
        { create_permission: { name: 'cleared' } },
        { update_permission_rules: { permission, add_requirements: requirements } },
      );
      await expect(0, 'DENY');
      await apply({ grant: { user_id: 'group:default/team-a', resource_uri: type, permissions: ['cleared'] } });
      await expect(entities + 1, 'ALLOW');
      await apply({ stop_on_resource: stopped });
      await expect(entities, 'DENY');
      await apply(
        { start_on_resource: stopped },
        { update_permission_rules: { permission, remove_requirements: requirements } },
        { revoke: all },
      );
    });

    await t.test('decides about single resources, by remit and by a rule of the catalog', async () => {
      const refs = ['component:default/hidden', 'Component:default/C7', 'component:default/no-such'];
      assert.deepEqual(await backstage.authorize('catalog.entity.read', refs), ['DENY', 'ALLOW', 'DENY']);
      assert.deepEqual(await backstage.authorize('catalog.entity.delete', refs), ['DENY', 'ALLOW', 'DENY']);
    });

    await t.test('denies everything without remit', async () => {
      await remit.run('grant', guest, '--permission', 'example.test-me', '--on', '/backstage');
      assert.equal(await backstage.status(), 200);
      await stop(remit.process);
      const response = await backstage.fetch('example/test-me');
      assert.equal(response.status, 403);
      assert.ok(!(await response.text()).includes(remit.url));
      assert.equal(await backstage.components(), 0);
    });
    await stop(backstage.process);
  });
}
