// The client's CPU time for each method that takes many rows, at a usual size and at ten times that. A ratio of 10 is linear.
import { Authorizer, type Change, type Expression, noMapping, Remit, ResourceList } from '@remit-io/client';
import { permitted as drizzlePermitted } from '@remit-io/client/drizzle';
import { permitted, postgres, sqlite } from '@remit-io/client/sql';
import { integer, pgTable, text } from 'drizzle-orm/pg-core';

import { compare, sampleOf } from './compare.js';
import { type Issue, issues, issueType, startIssuesNode, table, timeoutMs } from './issues.js';

/** Prepares the input of a size, and returns the work to time. */
type Case = (size: number) => () => unknown;

const node = await startIssuesNode();
const remit = node.client;
const authorizer = () => new Authorizer(remit, noMapping, 'user:1');
const pathsOf = (count: number, kind = 'issue') => Array.from({ length: count }, (_, i) => `/ws/1/${kind}/${i}`);
const drizzleTable = pgTable('issues', { id: integer(), path: text() });

function withInput<Input>(prepare: (size: number) => Input, work: (input: Input) => unknown): Case {
  return (size) => {
    const input = prepare(size);
    return () => work(input);
  };
}

function filterOf(size: number) {
  const ids = Array.from({ length: size }, (_, i) => String(i));
  const operands: Expression[] = [
    { operator: 'IN', columns: [{ name: 'id', type: 'INT' }], values: ids },
    { operator: 'UNDER', columns: [{ name: 'path', type: 'TEXT' }], values: pathsOf(size) },
  ];
  return { expression: { operator: 'OR', operands } } as const;
}

const listOf = (size: number) => new ResourceList([...pathsOf(size), '/ws/*/team/a'], pathsOf(size / 10, 'team'));
const grantsOf = (size: number): Change[] =>
  pathsOf(size).map((resource) => ({ kind: 'grant', principal: 'user:2', resource, permissions: ['issue.read'] }));

function queryPage(rows: Issue[]): Promise<unknown> {
  const query = (_: unknown, after: Issue | undefined, limit: number) => {
    const start = after ? rows.indexOf(after) + 1 : 0;
    return rows.slice(start, start + limit);
  };
  return remit.listPage('user:1', 'issue.read', table, { size: rows.length, query });
}

function searchPage(rows: Issue[]): Promise<unknown> {
  const byId = new Map(rows.map((row) => [row.id, row]));
  return remit.listPage('user:1', 'issue.edit', table, {
    index: { store: 'qdrant' },
    size: rows.length / 2,
    find: (_, limit) => rows.slice(0, limit),
    key: (hit) => hit.id,
    load: (ids) => new Map(ids.map((id) => [id, byId.get(id)])),
  });
}

/** Leaves out the database, whose driver would hide the growth. Each tenant is a scope of its own, and is up to date. */
function prefetchAcrossTenants(rows: Issue[]): Promise<void> {
  const query = (_: string, [path = '']: string[]) => {
    const scope = path.split('/', 3).join('/');
    const result = { token: remit.token, scope, horizon: '{}', pending: false, revoking: false, recent: false };
    return Promise.resolve({ rows: [{ result: JSON.stringify(result) }] });
  };
  return new Authorizer(remit, { query }, 'user:1').prefetch(issueType, rows);
}

const cachedClients: Remit[] = [];

/** Every check is new, so each one evicts another from a cache that holds as many as the call has. */
const fullCache: Case = (size) => {
  const client = new Remit({
    url: node.url,
    key: node.key,
    project: node.project,
    timeoutMs,
    cache: { maxAgeMs: 60_000, maxEntries: size },
  });
  cachedClients.push(client);
  let calls = 0;
  return () => client.filter('user:1', 'issue.read', pathsOf(size, `kind-${calls++}`));
};

const cases: [name: string, usualSize: number, Case][] = [
  ['type.checkMany', 300, withInput(issues, (rows) => issueType.checkMany(remit, 'user:1', 'issue.read', rows))],
  ['type.permissionsMany', 100, withInput(issues, (rows) => issueType.permissionsMany(remit, 'user:1', rows))],
  ['authorizer.prefetch', 100, withInput(issues, (rows) => authorizer().prefetch(issueType, rows))],
  [
    'authorizer.prefetch, with a tenant for each row',
    100,
    withInput((size) => issues(size).map((row) => ({ ...row, workspaceId: row.id })), prefetchAcrossTenants),
  ],
  ['authorizer.prefetchPaths', 300, withInput(pathsOf, (paths) => authorizer().prefetchPaths(['issue.read'], paths))],
  ['filter', 1000, withInput(pathsOf, (paths) => remit.filter('user:1', 'issue.read', paths))],
  [
    'filter, with parents',
    300,
    withInput(pathsOf, (paths) => remit.filter('user:1', 'issue.read', paths, { parents: () => ['/ws/1/team/a'] })),
  ],
  ['filter, with a full cache', 1000, fullCache],
  ['listPage', 100, withInput(issues, queryPage)],
  ['listPage, with a search', 100, withInput(issues, searchPage)],
  ['apply', 300, withInput(grantsOf, (changes) => remit.apply(changes))],
  ['describeResources', 300, withInput(pathsOf, (paths) => remit.describeResources(paths))],
  [
    'ResourceList.covers, for as many paths as the list has',
    300,
    withInput(
      (size) => ({ list: listOf(size), paths: pathsOf(size, 'team') }),
      ({ list, paths }) => paths.filter((path) => list.covers(path)),
    ),
  ],
  ['permitted, for PostgreSQL', 1000, withInput(filterOf, (filter) => permitted(filter, 'postgresql'))],
  ['permitted, for MySQL', 1000, withInput(filterOf, (filter) => permitted(filter, 'mysql'))],
  ['permitted, for SQLite', 1000, withInput(filterOf, (filter) => permitted(filter, 'sqlite'))],
  ['permitted, for Drizzle', 1000, withInput(filterOf, (filter) => drizzlePermitted(filter, drizzleTable))],
  [
    'postgres and sqlite, for a list',
    1000,
    withInput(listOf, (list) => [postgres(list, 'path'), sqlite(list, 'path')]),
  ],
];

try {
  for (const [name, size, prepare] of cases) {
    const samples = { [`${size}`]: sampleOf(10, prepare(size)), [`${10 * size}`]: sampleOf(1, prepare(10 * size)) };
    await compare(name, samples, 1);
    for (const client of cachedClients.splice(0)) client.close();
  }
} finally {
  await node.stop();
}
