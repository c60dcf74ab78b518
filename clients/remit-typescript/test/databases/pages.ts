import { everyone, type ListPageOptions, Remit } from '@remit-io/client';

import { type PageCase, shared } from './cases.js';
import type { Rows } from './prisma.js';

/** Returns the rows of all pages. */
export async function readPages(
  { request, size }: PageCase,
  query: ListPageOptions<Rows[number]>['query'],
): Promise<Rows> {
  const { principal_id: principal, actor_id: actor } = request.acting ?? request;
  const subject = { principal: principal || everyone, groups: request.groups, actor };
  const resource = request.resource_template;
  const parents = request.parent_templates.map((link) => ({
    resource: link.resource_uri || resource,
    parent: link.parent_uri,
  }));
  const table = { resource, parents, values: request.value_templates };
  const { below, values, fixed_columns: fixed, max_values: cap } = request;
  const options = { size, query, below, values, fixed, maxValues: cap || undefined };
  const remit = new Remit({ ...shared.remit, project: request.project_name });
  try {
    for (const rows: Rows = []; ;) {
      const page = await remit.listPage(subject, 'read', table, { ...options, after: rows.at(-1) });
      rows.push(...page);
      if (page.length !== size) return rows;
    }
  } finally {
    remit.close();
  }
}
