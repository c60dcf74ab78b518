// A cluster with a real provider. The console is at localhost and the provider at 127.0.0.1: to a browser, these are two sites.
import { randomBytes } from 'node:crypto';
import type { Page } from '@playwright/test';
import { allowError, test as base } from './fixtures';
import { logIn, startIdp, type Idp } from './idp';
import { sample, startNodes, type Node } from './node';

export interface World {
  nodes: Node[];
  node: Node;
  idp: Idp;
  url: string;
}

// Each test has its own cluster: a provider changes the first page for all.
export const test = base.extend<{
  world: (size: number, lifetime: string, privateIssuers?: string) => Promise<World>;
}>({
  world: async ({}, use) => {
    const ends: (() => unknown)[] = [];
    await use(async (size, lifetime, privateIssuers = '127.0.0.1') => {
      allowError(/status of 404/); // the provider has no icon
      const idp = await startIdp(lifetime);
      ends.push(idp.end);
      const key = size > 1 ? ['--gossip-key', randomBytes(32).toString('base64')] : [];
      const { nodes, end } = await startNodes(size, ['--private-issuers', privateIssuers, ...key]);
      ends.push(end);
      await sample(nodes[0]!);
      return { nodes, node: nodes[0]!, idp, url: nodes[0]!.url.replace('127.0.0.1', 'localhost') };
    });
    await Promise.all(ends.map((end) => end()));
  },
});

export const providers = '/identity-service/v1/providers';

export const configure = ({ node, idp }: World, more = {}) =>
  node.call('PUT', providers, {
    provider: {
      name: 'corp',
      issuer: idp.issuer,
      client_id: 'console',
      client_secret: 'console-secret',
      groups_claim: 'groups',
      ...more,
    },
  });

export async function letAdminister({ node }: World, principal: string, role: string, below = '') {
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  await node.call('POST', '/permissions-service/v1/permissions/assign', {
    project_name: 'remit',
    user_id: principal,
    resource_uri: `/organisation/${organisation.id}${below}`,
    roles: [role],
  });
}

export async function signInAs(page: Page, url: string, name: string, view = '') {
  await page.goto(`${url}/console/${view}`);
  await page.getByRole('button', { name: 'Continue with corp' }).click();
  await logIn(page, name);
}
