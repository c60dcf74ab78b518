// Random projects, and questions about them. The same seed gives the same project and questions.
import { randomUUID } from 'node:crypto';
import { expect } from '@playwright/test';
import type { Node } from './node';

/** seeds are those in SEEDS, such as "7 8", or else a few fixed ones. */
export const seeds = process.env.SEEDS
  ? process.env.SEEDS.split(' ').map(Number)
  : Array.from({ length: process.env.REMIT_NIGHTLY ? 20 : 1 }, (_, i) => i + 1);

/** Random is the generator Mulberry32, since Math.random takes no seed. */
export class Random {
  constructor(private state: number) {}

  next(): number {
    this.state = (this.state + 0x6d2b79f5) | 0;
    let bits = Math.imul(this.state ^ (this.state >>> 15), this.state | 1);
    bits ^= bits + Math.imul(bits ^ (bits >>> 7), bits | 61);
    return ((bits ^ (bits >>> 14)) >>> 0) / 2 ** 32;
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  pick<T>(all: readonly T[]): T {
    return all[Math.floor(this.next() * all.length)]!;
  }
}

const userIds = ['1', '2', '3', '4', '5'];
export const users = userIds.map((id) => `user:${id}`);
export const groups = ['group:a', 'group:b', 'group:c'];
export const permissions = ['doc.read', 'doc.edit'];
const roles = ['reader', 'editor', 'member', 'author', 'verified'];
const folderIds = ['1', '2', '3', '4'];
const folders = folderIds.map((id) => `/ws/1/folder/${id}`);
const docs = ['/ws/1/doc/1', '/ws/1/doc/2'];
const places = ['/ws/1', ...folders, ...docs];

const types = [
  { name: 'folder', path: '/ws/{workspace_id:int}/folder/{id:int}', links: ['folder'] },
  {
    name: 'doc',
    path: '/ws/{workspace_id:int}/doc/{id:int}',
    parents: [{ parent_uri: '/ws/{workspace_id}/folder/{folder_id:int}' }],
    values: { confidential: '{confidential:bool}', author: 'user:{author_id:int}' },
  },
];

const policy = [
  ...permissions.map((name) => ({ create_permission: { name } })),
  { create_role: { name: 'reader', permissions: ['doc.read'] } },
  { create_role: { name: 'editor', permissions } },
  { create_role: { name: 'member', permissions: ['doc.read'] } },
  { set_role_conditions: { role: 'member', conditions: ['confidential = false'] } },
  { create_role: { name: 'author', permissions } },
  { set_role_conditions: { role: 'author', conditions: ['author is principal'] } },
  { create_role: { name: 'verified', permissions: ['doc.edit'] } },
  { set_role_conditions: { role: 'verified', conditions: ['mfa = true'] } },
  { set_resource_types: { resource_types: { types, request_values: { mfa: 'bool' } }, enforced: false } },
  ...groups.map((name) => ({ create_group: { name } })),
  { set_principal_name: { principal_id: 'user:1', display_name: 'Mia' } },
  { set_display_name: { resource_uri: folders[0], display_name: 'HR only' } },
];

const times = <T>(count: number, make: () => T) => Array.from({ length: count }, make);

/** expiry is none, a distant one, or one that passes before the project is used. */
const expiry = (random: Random) => random.pick([{}, {}, {}, {}, { until: '30d' }, { until: soon }]);

const soon = '2s';

function grant(random: Random) {
  const holder = random.chance(0.08) ? { everyone: true } : { user_id: random.pick([...users, ...groups]) };
  const given = random.chance(0.2) ? { permissions: [random.pick(permissions)] } : { roles: [random.pick(roles)] };
  const uri = random.pick([...places, '/ws/1', '/ws/*', '/ws/1/folder/*']);
  return { grant: { ...holder, ...given, resource_uri: uri }, ...expiry(random) };
}

/** A group is only a member of earlier groups, so that there is no cycle. */
function membership(random: Random) {
  const name = random.pick(groups);
  return { name, members: [random.pick([...users, ...groups.slice(groups.indexOf(name) + 1)])] };
}

/** A folder is only linked to earlier folders, for the same reason. */
function link(random: Random) {
  const child = random.pick(folders.slice(1));
  return { resource_uri: child, parent_uri: random.pick(folders.slice(0, folders.indexOf(child))) };
}

function stop(random: Random) {
  const holder = random.chance(0.15) ? { everyone: true } : { principal_id: random.pick(users) };
  const stopped = random.pick([[], ['doc.read'], ['doc.edit']]);
  return { stop_on_resource: { ...holder, resource_uri: random.pick(places.slice(1)), permissions: stopped } };
}

/** transactionsOf returns the history of a project. Later transactions take back some of what earlier ones gave. */
function transactionsOf(random: Random): object[][] {
  const memberships = times(8, () => membership(random));
  const links = times(4, () => link(random));
  const requirement = { permission: 'doc.edit', add_requirements: [{ permission: 'doc.read' }] };
  const access = [
    ...memberships.map((one) => ({ add_members: one, ...expiry(random) })),
    ...links.map((one) => ({ link_resource: one })),
    ...times(16, () => grant(random)),
  ];
  const restrictions = [
    { close_resource: { resource_uri: random.pick(places.slice(1)) } },
    ...times(2, () => stop(random)),
    ...(random.chance(0.5) ? [{ stop_principal: { principal_id: random.pick(users) } }] : []),
    ...(random.chance(0.5) ? [{ update_permission_rules: requirement }] : []),
  ];
  const removals = [{ remove_members: random.pick(memberships) }, { unlink_resource: random.pick(links) }];
  return [policy, access, restrictions, removals];
}

export interface Question {
  principal: string;
  permission: string;
  uri: string;
  /** The columns that are known. */
  row: Record<string, string | null>;
  request: Record<string, string>;
}

export function randomQuestion(random: Random): Question {
  const uri = random.pick([...folders, ...docs, ...docs]);
  const columns = {
    folder_id: random.pick([...folderIds, null]),
    confidential: random.pick(['true', 'false']),
    author_id: random.pick([...userIds, null]),
  };
  const known = docs.includes(uri) ? Object.entries(columns).filter(() => random.chance(0.85)) : [];
  return {
    principal: random.pick(users),
    permission: random.pick(permissions),
    uri,
    row: Object.fromEntries(known),
    request: random.pick<Question['request']>([{}, { mfa: 'true' }, { mfa: 'false' }]),
  };
}

/** flagsOf returns the resource and the values of a question for the command line. */
export const flagsOf = ({ uri, row, request }: Question) => [
  '--on',
  uri,
  ...Object.entries(row).flatMap(([name, value]) => ['--row', `${name}=${value ?? ''}`]),
  ...Object.entries(request).flatMap(([name, value]) => ['--value', `${name}=${value}`]),
];

/** queryOf returns a question for the address of a view. */
export const queryOf = ({ row, request, ...names }: Question) =>
  new URLSearchParams({ ...names, row: JSON.stringify(row), request: JSON.stringify(request) });

/** setUpRandom creates a project with groups, links, closed resources, stops, conditions, typed rows and expiries. */
export async function setUpRandom(node: Node, random: Random) {
  const project = `random-${randomUUID().slice(0, 8)}`;
  const { organisation } = await node.call('GET', '/organisation-service/v1/whoami');
  await node.call('POST', `/organisation-service/v1/organisation/${organisation.id}/project`, { name: project });
  const change = (...changes: object[]) =>
    node.call('POST', '/changes-service/v1/changes', { project_name: project, changes });
  const transactions = transactionsOf(random);
  for (const changes of transactions) await change(...changes);

  // This grant expires last, so nothing changes by itself once it is gone.
  await change({ grant: { user_id: 'clock', roles: ['reader'], resource_uri: '/ws/2' }, until: soon });
  const path = '/permissions-service/v1/permissions/assignments/principal/clock';
  await expect.poll(async () => (await node.call('GET', path, { project_name: project })).assignments).toEqual([]);

  const at = (view: string) => `${view}${view.includes('?') ? '&' : '?'}project=${project}`;
  return { project, transactions, change, at };
}
