// Lets the tests of all clients play this one: see scripts/tests/clients/puppet.go. With --fetch, it works as outside of Node.
import { createInterface } from 'node:readline';

import {
  Authorizer,
  type Change,
  everyone,
  type Explanation,
  type Expression,
  type Link,
  type LinkLimits,
  noMapping,
  type Principal,
  Remit,
  RemitError,
  type Requirement,
  resource,
  type ScopedGroup,
  scopedName,
  type StoredLink,
  type TenantEvent,
} from '@remit-io/client';
import { Pool } from 'pg';

const codes = [
  'OK',
  'CANCELLED',
  'UNKNOWN',
  'INVALID_ARGUMENT',
  'DEADLINE_EXCEEDED',
  'NOT_FOUND',
  'ALREADY_EXISTS',
  'PERMISSION_DENIED',
  'RESOURCE_EXHAUSTED',
  'FAILED_PRECONDITION',
  'ABORTED',
  'OUT_OF_RANGE',
  'UNIMPLEMENTED',
  'INTERNAL',
  'UNAVAILABLE',
  'DATA_LOSS',
  'UNAUTHENTICATED',
];

function tenantLines(events: readonly TenantEvent[]): string[] {
  return events.flatMap(({ tenant, onBehalfOf, changes }) =>
    changes.map(({ action, type, principal, record, resource: on }) =>
      [tenant, onBehalfOf, action, type, String(principal), record?.name, on, record?.parent]
        .concat(type === 'LIMITED_LINK' ? [record?.holdersOf, record?.upTo] : [])
        .join('|'),
    ),
  );
}

function linkLine(link: StoredLink): string {
  return [link.resource, link.parent, link.holdersOf, link.upTo, link.until?.toISOString().slice(0, 10)].join('|');
}

function explanationLines({ sources, cause, denial }: Explanation): string[] {
  if (!cause) return sources[0]?.links.map(linkLine) ?? [];
  const line = [cause.code, cause.facts.on, cause.facts.parent, cause.facts.pass].join('|');
  const blocking = denial?.blockingLink;
  return blocking ? [line, linkLine(blocking.link), String(blocking.passMissing)] : [line];
}

interface Who {
  principal?: string;
  everyone?: boolean;
}

interface Asked extends Who {
  groups?: string[];
  actor?: string;
  permission?: string;
  resource?: string;
  parents?: string[];
  links?: Link[];
  values?: Record<string, string>;
}

interface Limits {
  holders_of?: string;
  up_to?: string;
}

interface Changed extends Who, Limits {
  kind:
    | Exclude<Change['kind'], `${'update' | 'delete' | 'require'}_${string}`>
    | 'update_permission_rules'
    | 'put_link'
    | 'delete_link';
  replaces?: Limits & { parent: string };
  at?: string;
  name?: string;
  scope?: string;
  description?: string;
  resource?: string;
  permissions?: string[];
  roles?: string[];
  members?: string[];
  conditions?: string[];
  parent?: string;
  previous?: string;
  until?: string;
  keep_limited?: boolean;
  add?: Requirement[];
  remove?: Requirement[];
  reserved?: boolean;
}

interface Settings {
  urls: string[];
  key: string;
  project?: string;
  ca?: string;
  timeout_ms?: number;
  cache_ms?: number;
}

interface AuthorizerSettings {
  call: 'check' | 'explain' | 'list_page' | 'who';
  database?: string;
  schema?: string;
  allow_stale?: boolean;
}

interface Command extends Asked {
  authorizer: AuthorizerSettings;
  fresh_mapping?: string;
  op: string;
  settings: Settings;
  questions?: Asked[];
  resources?: string[];
  below?: string;
  token?: string;
  consistent?: boolean;
  changes?: Changed[];
  fixed?: Record<string, string>;
  max_values?: number;
  rows?: object[];
  size?: number;
  to?: string;
  include_above?: boolean;
  remove_stops?: boolean;
  reason?: string;
  on_behalf_of?: string;
  request_id?: string;
  everywhere?: boolean;
  names?: string[];
  name?: string;
  scope?: string;
}

// The command `open` replaces it before any request.
let remit = open({ urls: ['https://unopened.invalid'], key: 'unused' });

function principalOf(who: Who): Principal {
  return who.everyone ? everyone : (who.principal ?? '');
}

function questionOf(asked: Asked) {
  const { groups, actor, permission = '', resource: uri = '', values } = asked;
  const parents = [...(asked.parents ?? []), ...(asked.links ?? [])];
  return { subject: { principal: principalOf(asked), groups, actor }, permission, resource: uri, values, parents };
}

function limitsOf({ holders_of, up_to }: Limits): LinkLimits {
  return { ...(holders_of !== undefined && { holdersOf: holders_of }), ...(up_to !== undefined && { upTo: up_to }) };
}

function dateOf(time: string | undefined): Date | undefined {
  return time === undefined ? undefined : new Date(time);
}

function changeOf(changed: Changed): Change {
  const { kind, until, previous, replaces, at, ...rest } = changed;
  const link = { resource: changed.resource ?? '', parent: changed.parent ?? '', ...limitsOf(changed) };
  if (kind === 'delete_link') return { kind, ...link, at: dateOf(at) };
  if (kind === 'put_link') {
    const replaced = replaces && { parent: replaces.parent, ...limitsOf(replaces) };
    return { kind: 'link_resource', ...link, until: dateOf(until), previous: replaced };
  }
  const fields = {
    name: '',
    scope: '',
    principal: '',
    resource: '',
    parent: '',
    previousParent: previous,
    to: '',
    members: [],
    conditions: [],
    keepLimited: changed.keep_limited,
    addRequirements: changed.add,
    removeRequirements: changed.remove,
    ...rest,
    ...(until === undefined ? {} : { until: new Date(until) }),
  };
  return kind === 'grant' || kind === 'revoke' || kind === 'stop_on_resource' || kind === 'start_on_resource'
    ? { ...fields, kind, principal: principalOf(changed) }
    : { ...fields, kind };
}

/** Converts a role or group to what all puppets print: without empty fields. */
function recordOf({ localName, ...rest }: ScopedGroup): object {
  return Object.fromEntries(Object.entries({ ...rest, local_name: localName }).filter(([, value]) => value.length > 0));
}

function open({ urls, key, project = '', ca = '', timeout_ms, cache_ms }: Settings): Remit {
  const transport = process.argv.includes('--fetch') ? { fetch } : { ca };
  return new Remit({
    url: urls,
    key,
    project,
    timeoutMs: timeout_ms,
    cache: cache_ms ? { maxAgeMs: cache_ms } : undefined,
    ...transport,
  });
}

function valuesIn(node: Expression): string[] {
  if ('operands' in node) return node.operands.flatMap(valuesIn);
  return 'values' in node ? [...node.values] : [];
}

function replace(next: Remit): void {
  remit.close();
  remit = next;
}

async function authorize({ call, database, schema, allow_stale }: AuthorizerSettings, asked: Asked): Promise<boolean> {
  const { subject, permission, resource: uri } = questionOf(asked);
  const pool = database ? new Pool({ connectionString: database }) : undefined;
  const authz = new Authorizer(remit, pool ?? noMapping, subject, { waitMs: 0, schema, allowStale: allow_stale });
  try {
    if (call === 'check') return await authz.checkPath(permission, uri);
    if (call === 'explain') return (await authz.explainPath(permission, uri)).allowed;
    if (call === 'list_page') {
      const rows = await authz.listPage({ resource: `${uri}/{id}` }, permission, {
        size: 1,
        query: () => [{ id: '1' }],
      });
      return rows.length > 0;
    }
    const fresh = { token: await authz.token(), freshMapping: await authz.freshMapping() };
    return (await remit.who(uri, permission, fresh)).items.length > 0;
  } finally {
    await pool?.end();
  }
}

async function run(command: Command): Promise<unknown> {
  const { token, consistent, below, resources = [], scope = '', reason, everywhere } = command;
  const { subject, permission, resource: uri, values, parents } = questionOf(command);
  const asked = { values, parents, token, consistent, freshMapping: command.fresh_mapping };
  const listed = { below, fixed: command.fixed, maxValues: command.max_values };
  const origin = { reason, everywhere, onBehalfOf: command.on_behalf_of, requestId: command.request_id };
  const changes = (command.changes ?? []).map(changeOf);
  const [first] = changes;

  if (command.op === 'grant' && first?.kind === 'grant') return remit.grant(first, origin);
  if (command.op === 'revoke' && first?.kind === 'revoke') return remit.revoke(first, origin);
  if (command.op === 'link' && first?.kind === 'link_resource') return remit.link(first, origin);
  if (command.op === 'put_link' && first?.kind === 'link_resource') return remit.link(first, origin);
  if (command.op === 'delete_link' && first?.kind === 'delete_link') return remit.deleteLink(first, origin);
  if (command.op === 'unlink' && first?.kind === 'unlink_resource') return remit.unlink(first, origin);
  if (command.op === 'set_display_name' && first?.kind === 'set_display_name')
    return remit.setDisplayName(first.resource, first.name, origin);
  if (command.op === 'set_principal_name' && first?.kind === 'set_principal_name')
    return remit.setPrincipalName(first.principal, first.name, origin);
  if (command.op === 'start_on_resource' && first?.kind === 'start_on_resource')
    return remit.startOnResource(first, origin);
  if (command.op === 'update_permission_rules' && first?.kind === 'update_permission_rules')
    return remit.updatePermissionRules(first, origin);
  if (command.op === 'stop_on_resource' && first?.kind === 'stop_on_resource')
    return (await remit.stopOnResource(first, origin)).remaining.map((access) => Object.values(access));
  switch (command.op) {
    case 'open':
      return replace(open(command.settings));
    case 'authorize':
      return authorize(command.authorizer, command);
    case 'check':
      return remit.check(subject, permission, uri, asked);
    case 'check_many':
      return remit.checkMany((command.questions ?? []).map(questionOf), { token, consistent });
    case 'filter':
      return remit.filter(subject, permission, resources, asked);
    case 'where': {
      const list = await remit.where(subject, permission, { ...asked, below });
      return resources.filter((one) => list.covers(one));
    }
    case 'list_filter':
      return valuesIn(
        (await remit.listFilter(subject, permission, { resource: uri, parents }, listed)).expression,
      ).toSorted();
    case 'list_page': {
      const { rows = [], size = 0 } = command;
      return remit.listPage<number>(
        subject,
        permission,
        { resource: uri, parents },
        {
          ...listed,
          size,
          query: (_, after = -1, limit) => [...rows.keys()].slice(after + 1, after + 1 + limit),
          columnsOf: (place) => rows[place] ?? {},
        },
      );
    }
    case 'scoped_roles':
      return (await remit.scopedRoles(scope, asked)).map(recordOf);
    case 'scoped_groups':
      return (await remit.scopedGroups(scope, asked)).map(recordOf);
    case 'describe_resources':
      return (await remit.describeResources(resources, asked)).map(({ limitedLinks = [], ...rest }) => [
        ...Object.values(rest),
        ...limitedLinks.map(linkLine),
      ]);
    case 'describe_principals':
      return (await remit.describePrincipals(command.names ?? [], asked)).map((one) => Object.values(one));
    case 'linked_children':
      return remit.linkedChildren(uri, asked);
    case 'links_from':
      return (await remit.linksFrom(uri, asked)).items.map(linkLine);
    case 'links_to':
      return (await remit.linksTo(uri, asked)).items.map(linkLine);
    case 'explain_links':
      return explanationLines(await remit.explain(subject, permission, uri, asked));
    case 'resource_stops': {
      const selected = { principal: principalOf(command) || undefined, permission: command.permission };
      const { items } = await remit.resourceStops(uri, { ...asked, ...selected, includeAbove: command.include_above });
      return items.map((stop) => [
        stop.principal === everyone ? '' : stop.principal,
        stop.resource,
        stop.permissions ?? [],
      ]);
    }
    case 'apply':
      return remit.apply(changes, origin);
    case 'remove_principal':
      return remit.removePrincipal(command.principal ?? '', origin);
    case 'remove_principal_from_resource':
      return remit.removePrincipalFromResource(command.principal ?? '', uri, origin);
    case 'remove_resource':
      return remit.removeResource(uri, { ...origin, removeStops: command.remove_stops });
    case 'move_resource':
      return remit.moveResource(uri, command.to ?? '', origin);
    case 'watch': {
      const reasons = [];
      for await (const event of await remit.watch({ after: token, onBehalfOf: origin.onBehalfOf })) {
        reasons.push(event.reason);
        if (event.reason === reason) break;
      }
      return reasons;
    }
    case 'tenant_history': {
      const filters = { principal: command.principal, resource: command.resource, onBehalfOf: origin.onBehalfOf };
      const events: TenantEvent[] = [];
      for (let cursor: string | undefined; cursor !== '';) {
        const page = await remit.tenantHistory(scope, { ...filters, limit: 2, cursor });
        events.push(...page.events);
        cursor = page.nextCursor;
      }
      return tenantLines(events);
    }
    case 'watch_tenant_history': {
      const whose = scope.includes('*') ? { pattern: scope } : { tenant: scope };
      const batches = await remit.watchTenantHistory({ ...whose, after: token, fromOldest: true });
      const next = await batches[Symbol.asyncIterator]().next();
      return next.done ? [] : tenantLines(next.value.events);
    }
    case 'token':
      return remit.token ?? '';
    case 'resource':
      return resource(...(command.names ?? []));
    case 'scoped_name':
      return scopedName(command.name ?? '', scope);
    default:
      throw new Error(`unknown command: ${JSON.stringify(command)}`);
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  try {
    console.log(JSON.stringify({ result: await run(JSON.parse(line)) }));
  } catch (error) {
    if (!(error instanceof RemitError)) throw error;
    const { code, reason, message, metadata } = error;
    console.log(JSON.stringify({ error: { code: codes.indexOf(code), reason, message, metadata } }));
  }
}
