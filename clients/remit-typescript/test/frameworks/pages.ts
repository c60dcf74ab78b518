// What the applications for scripts/tests/frameworks share: one pool, and the queries on it.
import { setTimeout as sleep } from 'node:timers/promises';

import { type Authorizer, type IntColumn, noMapping, resourceType } from '@remit-io/client';
import { permitted } from '@remit-io/client/sql';
import { Pool, type PoolClient } from 'pg';

interface Page {
  readonly workspace_id: IntColumn;
  readonly id: IntColumn;
}

export const pagePath = '/ws/{ws}/page/{id}';
export const pageType = resourceType<Page, 'page.read', object>({
  name: 'page',
  path: '/ws/{workspace_id:int}/page/{id:int}',
  permissions: ['page.read'],
});

export const pool = new Pool({ connectionString: process.env.DATABASE_URL, max: 3 });
export const database = process.env.NO_MAPPING ? noMapping : pool;

export function subjectOf(header: unknown): string | undefined {
  return typeof header === 'string' ? `user:${header}` : undefined;
}

export async function loadPage(id: unknown, db: Pool | PoolClient = pool): Promise<Page> {
  const [page] = (await db.query<Page>('SELECT * FROM pages WHERE id = $1', [id])).rows;
  if (!page) throw Object.assign(new Error('no such page'), { status: 404 });
  return page;
}

export async function readInTransaction(authorizer: Authorizer, id: unknown): Promise<Page> {
  const tx = await pool.connect();
  try {
    await tx.query('BEGIN');
    const page = await loadPage(id, tx);
    await sleep(20);
    await authorizer.using(tx).require(pageType, 'page.read', page);
    await tx.query('COMMIT');
    return page;
  } catch (error) {
    await tx.query('ROLLBACK');
    throw error;
  } finally {
    tx.release();
  }
}

export async function listPages(authorizer: Authorizer): Promise<IntColumn[]> {
  const { text, values } = permitted(await authorizer.listFilter(pageType, 'page.read'), 'postgresql');
  const { rows } = await pool.query<Page>(`SELECT id FROM pages WHERE ${text} ORDER BY id`, values);
  return rows.map((page) => page.id);
}
