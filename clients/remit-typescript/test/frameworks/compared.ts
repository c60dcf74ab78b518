// The routes of test/benchmarks/routes.ts: with an authorizer, and by hand with one freshness query and one call.
import type { Authorizer, IntColumn } from '@remit-io/client';

import { loadPage, pageType, pool } from './pages.js';
import { rawClient } from './raw.js';

interface Tree {
  operator: string;
  values: string[];
}

const { REMIT_URL = 'http://localhost', REMIT_KEY = '', REMIT_PROJECT = '' } = process.env;
const call = rawClient(REMIT_URL, REMIT_KEY, REMIT_PROJECT);

// As docs/reference/mapping.md has it.
const freshnessSql = `SELECT token, coalesce(horizon::jsonb ->> 'mapping', '.') AS fresh_mapping
  FROM remit_sync.freshness($1, $2) WHERE revoking IS FALSE AND token IS NOT NULL`;

async function freshCall<Response>(path: string, tenant: string, user: string, fields: object): Promise<Response> {
  const [fresh] = (await pool.query<{ token: string; fresh_mapping: string }>(freshnessSql, [tenant, user])).rows;
  if (!fresh) throw new Error('the relay is behind');
  const body = { principal_id: user, consistency: 'AT_LEAST_AS_FRESH', token: fresh.token, ...fields };
  return call(path, body, { 'remit-fresh-mapping': fresh.fresh_mapping });
}

export async function readPage(authorizer: Authorizer, id: unknown): Promise<object> {
  const page = await loadPage(id);
  await authorizer.require(pageType, 'page.read', page);
  return page;
}

export async function readPageByHand(user: unknown, id: unknown): Promise<object> {
  const page = await loadPage(id);
  const tenant = `/ws/${page.workspace_id}`;
  const fields = { permissions: ['page.read'], resource_uris: [`${tenant}/page/${page.id}`] };
  const path = '/permissions-service/v1/permissions/check';
  const { passed } = await freshCall<{ passed: boolean }>(path, tenant, `user:${String(user)}`, fields);
  if (!passed) throw new Error('access denied');
  return page;
}

/** Knows only the filter of a member of the workspace. */
export async function listPagesByHand(user: unknown, workspace: unknown): Promise<IntColumn[]> {
  const tenant = `/ws/${String(workspace)}`;
  const fields = { permission: 'page.read', resource_template: '/ws/{workspace_id:int}/page/{id:int}', below: tenant };
  const path = '/access-service/v1/list-filter';
  const { filter } = await freshCall<{ filter: Tree & { operands: Tree[] } }>(
    path,
    tenant,
    `user:${String(user)}`,
    fields,
  );
  const workspaces = [filter, ...filter.operands].find(({ operator }) => operator === 'IN')?.values;
  const { rows } = await pool.query<{ id: IntColumn }>(
    'SELECT id FROM pages WHERE workspace_id = $1 ORDER BY id',
    workspaces,
  );
  return rows.map((page) => page.id);
}
