// The client's CPU time for five permissions on 100 rows, beside the same batch check without the SDK.
import assert from 'node:assert/strict';

import { Authorizer, noMapping } from '@remit-io/client';

import { rawClient } from '../frameworks/raw.js';
import { compare, sampleOf } from './compare.js';
import { issues, issueType, permissions, startIssuesNode } from './issues.js';

const node = await startIssuesNode();
const call = rawClient(node.url, node.key, node.project);
const rows = issues(100);
const authorizer = () => new Authorizer(node.client, noMapping, 'user:1');
const countAllowed = (decisions: readonly object[]) =>
  decisions.reduce((sum, row) => sum + Object.values(row).filter(Boolean).length, 0);

async function raw(): Promise<number> {
  const checks = [];
  for (const row of rows) {
    const resource_uri = `/ws/${row.workspaceId}/issue/${row.id}`;
    const parents = [{ resource_uri, parent_uri: `/ws/${row.workspaceId}/team/${row.teamId}` }];
    const values = { confidential: String(row.confidential), reporter: `user:${row.reporterId}` };
    for (const permission of permissions)
      checks.push({ permission, resource_uri, principal_id: 'user:1', values, parents });
  }
  const { results } = await call<{ results: { allowed: boolean }[] }>('/access-service/v1/batch-check', { checks });
  return results.filter(({ allowed }) => allowed).length;
}

async function prefetched(): Promise<number> {
  const access = authorizer();
  await access.prefetch(issueType, rows);
  let allowed = 0;
  for (const row of rows) {
    for (const permission of permissions) allowed += Number(await access.check(issueType, permission, row));
  }
  return allowed;
}

const sample = (count: () => Promise<number>) => sampleOf(10, async () => assert.equal(await count(), 300));
try {
  await compare('five permissions on 100 rows', {
    'raw call': sample(raw),
    'type.permissionsMany': sample(async () =>
      countAllowed(await issueType.permissionsMany(node.client, 'user:1', rows)),
    ),
    'authorizer.permissionsMany': sample(async () => countAllowed(await authorizer().permissionsMany(issueType, rows))),
    'authorizer.prefetch, and 500 checks': sample(prefetched),
  });
} finally {
  await node.stop();
}
