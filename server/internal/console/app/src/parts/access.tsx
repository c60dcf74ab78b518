// Access: who has what where, through what, since when, by whom, and whether anybody needs it.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { groupPath, segment, type Api, type Motive, type Values } from '../api';
import type { GrantDescriptions, GrantName, Holder, Named, Source } from '../messages';
import { everyone } from '../everyone';
import { listOf, useRead } from '../reading';
import { useReserved } from '../rules';
import { isInReach, scopeIn } from '../scopes';
import { useSession } from '../session';
import { day, inText, number } from '../words';
import { RowButton } from './buttons';
import { ChangeDialog } from './dialog';
import { EffectOf } from './effect';
import { Who, Why } from './events';
import { TableHead } from './layout';
import { Chain, isLinked } from './links';
import {
  Expires,
  If,
  Listed,
  Name,
  NamedResource,
  Names,
  PermissionName,
  Principal,
  PrincipalEntry,
  Resource,
  ResourceEntry,
  RoleName,
  Time,
  withNames,
} from './names';
import { Mapped } from './mapped';

/** pathOf returns how somebody has a source: their memberships in order, and the grant of the last group. */
export function pathOf(principal: string, source: Source): GrantName[] {
  const chain = [source.everyone ? everyone : principal, ...source.groups];
  return [
    ...source.groups.map((group, i) => ({ principal_id: chain[i]!, group })),
    { principal_id: chain.at(-1)!, resource_uri: source.resource_uri },
  ];
}

/** throughOf returns the groups through which somebody has a source, or everyone. It is empty for a grant of their own. */
const throughOf = (principal: string, source: Source) =>
  pathOf(principal, source)
    .map((grant) => grant.principal_id)
    .filter((name) => name !== principal);

const keyOf = (grant: GrantName) => `${grant.principal_id}\n${grant.group ?? grant.resource_uri}`;

type Description = GrantDescriptions['grants'][number];

export interface Described {
  of(grant: GrantName): Description | undefined;
  /** isHidden says whether a grant or a group is outside of the caller's tenants. */
  isHidden(grant: GrantName): boolean;
  /** Whether a request for descriptions failed. */
  hasFailed: boolean;
  /** Whether the node tells the caller anything about the use of grants. */
  tellsUse: boolean;
  /** Whether everything is described that can be. */
  isDone: boolean;
  /** A grant without an event is older than this. */
  searchedSince: string | null;
  /** Whether a grant that no check needed is really unused, as far as all nodes know. */
  isUseKnown: boolean;
}

/** endsWithRow says whether a mapping owns what somebody would have to lose: their grant, or their membership in its group. */
export const endsWithRow = (principal: string, source: Source, described: Described) =>
  !!described.of(pathOf(principal, source)[0]!)?.mapped;

const manyNames = 500;

/** useDescriptions describes grants as they appear in a list. */
export function useDescriptions(holders: Holder[]): Described {
  const { api, project, tenants, changes } = useSession();
  const known = useRef(new Map<string, Description>());
  const [about, setAbout] = useState({
    isDone: false,
    hasFailed: false,
    tellsUse: tenants.length === 0,
    searchedSince: null as string | null,
    isUseKnown: false,
  });
  // The node rejects a whole batch that has one of these.
  const isHidden = (grant: GrantName) => !isInReach(tenants, grant.group ? scopeIn(grant.group) : grant.resource_uri);
  useEffect(() => known.current.clear(), [changes, project]);
  useEffect(() => {
    const abort = new AbortController();
    const names = new Map<string, GrantName>();
    for (const holder of holders) {
      for (const grant of holder.sources.flatMap((source) => pathOf(holder.principal_id, source))) {
        if (!known.current.has(keyOf(grant)) && !isHidden(grant)) names.set(keyOf(grant), grant);
      }
    }
    if (names.size > 0) setAbout((old) => ({ ...old, isDone: false }));
    const read = async () => {
      const all = [...names.values()];
      for (let i = 0; i < all.length; i += manyNames) {
        const grants = all.slice(i, i + manyNames);
        const answer = await api.ask<GrantDescriptions>(
          '/access-service/v1/grant-descriptions',
          { project_name: project, grants },
          abort.signal,
        );
        answer.grants.forEach((description, j) => known.current.set(keyOf(grants[j]!), description));
        setAbout({
          isDone: false,
          hasFailed: false,
          tellsUse: !!answer.watched_since || [...known.current.values()].some((one) => one.last_needed),
          searchedSince: answer.searched_since,
          isUseKnown: !!answer.watched_since && answer.missing_nodes.length === 0,
        });
      }
    };
    // A list is of use without its descriptions.
    const finish = (hasFailed: boolean) => {
      if (!abort.signal.aborted) setAbout((old) => ({ ...old, isDone: true, hasFailed }));
    };
    read().then(
      () => finish(false),
      () => finish(true),
    );
    return () => abort.abort();
  }, [holders, changes, project]);
  return { of: (grant) => known.current.get(keyOf(grant)), isHidden, ...about };
}

/** newestOf returns the event that completed a path. */
export const newestOf = (path: GrantName[], described: Described) =>
  path
    .map((grant) => described.of(grant)?.granted)
    .filter((event) => !!event)
    .sort((a, b) => Date.parse(b.time) - Date.parse(a.time))[0];

/** What was granted on one resource. */
export type Granted = Pick<Source, 'resource_uri' | 'permissions' | 'roles'>;

/** Given names what a source gives. */
export const Given = ({ source }: { source: Pick<Source, 'permissions' | 'roles'> }) => (
  <Listed>
    {[
      ...source.roles.map((role) => (
        <>
          <RoleName name={role.name} />
          <If all={role.conditions} />
        </>
      )),
      ...source.permissions.map((permission) => (
        <>
          <PermissionName name={permission.name} />
          <If all={permission.conditions} />
        </>
      )),
    ]}
  </Listed>
);

/** once drops the repeats of a role or permission, which a source has for each way to meet its requirements. */
const once = (all: Named[]) => [...new Map(all.map((one) => [one.id, one])).values()];

/** endsOf returns what of a source ends by itself, and when: with its grant, or with a membership before that. */
export function endsOf(source: Source): { ends: { one: Named; until: string }[]; isTogether: boolean } {
  const all = once([...source.roles, ...source.permissions]);
  const ends = all.flatMap((one) => {
    const [until] = [one.until, source.until].filter((end) => !!end).sort((a, b) => Date.parse(a!) - Date.parse(b!));
    return until ? [{ one, until }] : [];
  });
  return { ends, isTogether: ends.length === all.length && new Set(ends.map(({ until }) => until)).size === 1 };
}

function Ends({ source }: { source: Source }) {
  const { ends, isTogether } = endsOf(source);
  return (
    <>
      {(isTogether ? ends.slice(0, 1) : ends).map(({ one, until }) => (
        <small key={one.id}>
          {!isTogether && <Name>{one.name}</Name>} <Expires at={until} />
        </small>
      ))}
    </>
  );
}

function Through({ principal, source, uri }: { principal: string; source: Source; uri: string }) {
  const isHere = source.resource_uri === uri && !isLinked(source);
  const through = throughOf(principal, source);
  if (through.length === 0 && isHere) return <span class="muted">Direct grant</span>;
  // Without links, a path that is not above the resource of the page is a grant on one of its descendants.
  const isInherited = isLinked(source) || (!!uri && source.resource_uri.split('/').length <= uri.split('/').length);
  return (
    <>
      {through.map((group, i) => (
        <>
          {i > 0 && ' → '}
          <Principal id={group} />
        </>
      ))}
      {through.length === 0 && <span class="muted">{isInherited ? 'Inherited' : 'Direct grant'}</span>}
      {!isHere && (
        <small>
          {' '}
          {isInherited && through.length === 0 ? 'from' : 'on'} <NamedResource uri={source.resource_uri} />
        </small>
      )}
      <Chain source={source} />
    </>
  );
}

function Since({ path, described }: { path: GrantName[]; described: Described }) {
  const newest = newestOf(path, described);
  if (newest)
    return (
      <>
        <Time at={newest.time} />{' '}
        <small>
          <Who event={newest} />
          <Why event={newest} />
        </small>
      </>
    );
  if (path.some(described.isHidden)) return <span class="muted">Outside your resources</span>;
  if (!described.isDone) return <span class="muted">…</span>;
  if (described.hasFailed) return <span class="muted">Failed to load</span>;
  return (
    <span class="muted">
      {described.searchedSince ? `Before ${day(described.searchedSince.slice(0, 10))} UTC` : 'Unknown'}
    </span>
  );
}

/** lastUseOf returns the last day (UTC) on which a check used the grant at the end of a path, or else why there is none. */
export function lastUseOf(path: GrantName[], described: Described): { date?: string; note?: string } {
  const description = described.of(path.at(-1)!);
  if (!described.tellsUse) return { note: 'Not available' };
  if (!description) return { note: described.isDone ? 'Failed to load' : '…' };
  if (!description.last_needed) return { note: described.isUseKnown ? 'No recorded use' : 'Unknown' };
  // Usage is tracked by grant, so a group's grant does not tell which member used it.
  return { date: description.last_needed, note: path.length > 1 ? 'by a group member' : undefined };
}

function LastUsed({ path, described }: { path: GrantName[]; described: Described }) {
  const { date, note } = lastUseOf(path, described);
  if (!date) return <span class="muted">{note}</span>;
  return (
    <>
      <span title={`${day(date)} (UTC)`}>{date === new Date().toISOString().slice(0, 10) ? 'Today' : day(date)}</span>{' '}
      {note && <small>{note}</small>}
    </>
  );
}

/** sourceHeads returns the heads of the cells that follow. */
export const sourceHeads = (described: Described) => [
  'Access',
  'Source',
  'Granted',
  ...(described.tellsUse ? ['Last used'] : []),
];

/** SourceCells are the cells about one way in which somebody has access to a resource. */
export function SourceCells({
  principal,
  source,
  uri,
  described,
  children,
}: {
  principal: string;
  source: Source;
  uri: string;
  described: Described;
  /** More about the source. */
  children?: ComponentChildren;
}) {
  const path = pathOf(principal, source);
  return (
    <>
      <td data-label="Access">
        <Given source={source} />
        {path.some((grant) => described.of(grant)?.mapped) && [' ', <Mapped principal={principal} />]}
        <Ends source={source} />
      </td>
      <td data-label="Source">
        <Through principal={principal} source={source} uri={uri} />
        {children}
      </td>
      <td data-label="Granted">
        <Since path={path} described={described} />
      </td>
      {described.tellsUse && (
        <td data-label="Last used">
          <LastUsed path={path} described={described} />
        </td>
      )}
    </>
  );
}

/** unresolvedOf returns the groups that a list with members in place of groups still has: remit stores no members for them. */
export const unresolvedOf = (holders: Holder[]) => [
  ...new Set(holders.map((holder) => holder.principal_id).filter((name) => name.startsWith('group:'))),
];

/** Unresolved says that others have access, too, through groups that an identity provider knows. */
export function Unresolved({ groups: all }: { groups: string[] }) {
  const { tenants } = useSession();
  // A tenant gets the groups of the whole project unexpanded, whether or not they have members.
  const groups = all.filter((group) => isInReach(tenants, scopeIn(group)));
  return groups.length === 0 ? null : (
    <p class="muted">
      remit stores no members for <Names all={groups} as={(group) => <Principal id={group} />} />. A principal gets this
      access when an application passes {groups.length === 1 ? 'this group' : 'these groups'} in a check.
    </p>
  );
}

export interface AccessTableProps {
  holders: Holder[];
  /** Whether the list is of principals on one resource, or of resources of one principal. */
  of: 'principals' | 'resources';
  caption: string;
  /** The resource of the page: grants on others say so. */
  uri?: string;
  /** Whether its grants only meet requirements. */
  isOnlyRequired?: boolean;
}

/** merged makes one holder of those with the same principal and resource: a list of stored grants has one for each grant. */
function merged(holders: Holder[]) {
  // A row without a source stands for the redacted ones.
  const all = new Map<string, Holder & { rows: Set<Source | undefined> }>();
  for (const holder of holders) {
    const key = `${holder.principal_id}\n${holder.resource_uri}`;
    if (!all.has(key)) all.set(key, { ...holder, rows: new Set() });
    for (const source of holder.sources.length > 0 ? holder.sources : [undefined]) all.get(key)!.rows.add(source);
  }
  return [...all.values()];
}

/** Stopped marks a principal whose grants give it nothing for now. */
export const Stopped = () => <span class="tag warn">stopped or deactivated</span>;

const shownExceptions = 5;

/** Exceptions says who lacks a holder's access where. */
function Exceptions({ holder: { exceptions = [], more_exceptions: isCut } }: { holder: Holder }) {
  const lines = exceptions.map(({ principal_id: who, resource_uri: uri }) => (
    <small class="exception">
      except {who && [<Principal id={who} />, ' ']}on <Resource uri={uri} /> (stopped)
    </small>
  ));
  return (
    <>
      {lines.slice(0, shownExceptions)}
      {lines.length > shownExceptions && (
        <details>
          <summary>
            {isCut && 'over '}
            {number(lines.length - shownExceptions)} more
          </summary>
          {lines.slice(shownExceptions)}
        </details>
      )}
    </>
  );
}

/** useBeyondTenant returns a test for the grants that a tenant cannot revoke: those outside of it, and those of reserved permissions. */
export function useBeyondTenant() {
  const { tenants } = useSession();
  const reserved = useReserved(tenants.length > 0);
  return (grant: Granted) =>
    !isInReach(tenants, grant.resource_uri) || grant.permissions.some(({ name }) => reserved.includes(name));
}

/** AccessTable lists holders, with a row for each source. */
export function AccessTable({ holders, of, caption, uri, isOnlyRequired }: AccessTableProps) {
  const { can } = useSession();
  const described = useDescriptions(holders);
  const isBeyondTenant = useBeyondTenant();
  const heads = sourceHeads(described);
  const [revoked, setRevoked] = useState<{ principal: string; source: Source }>();
  const mayRevoke = can('principal.assignment.delete');
  const isRevocable = (principal: string, source: Source) =>
    throughOf(principal, source).length === 0 && !endsWithRow(principal, source, described) && !isBeyondTenant(source);
  return (
    <>
      <table class="access">
        <caption class="hidden">{caption}</caption>
        <TableHead heads={[of === 'principals' ? 'Principal' : 'Resource', ...heads]} hasActions={mayRevoke} />
        {merged(holders).map((holder) => (
          <tbody key={`${holder.principal_id}\n${holder.resource_uri}`}>
            {[...holder.rows].map((source, i) => (
              <tr key={source ? pathOf(holder.principal_id, source).map(keyOf).join('\n') : 'redacted'}>
                {i === 0 && (
                  <th scope="rowgroup" rowSpan={holder.rows.size}>
                    {of === 'principals' ? (
                      <PrincipalEntry id={holder.principal_id} />
                    ) : (
                      <ResourceEntry uri={holder.resource_uri} />
                    )}
                    {holder.principal_id === everyone && of === 'principals' && !isOnlyRequired && (
                      <small>including anonymous users</small>
                    )}
                    {holder.stopped && of === 'principals' && <Stopped />}
                    <Exceptions holder={holder} />
                    {holder.more_sources && <small>More sources are not shown.</small>}
                  </th>
                )}
                {source ? (
                  <SourceCells
                    principal={holder.principal_id}
                    source={source}
                    uri={uri ?? holder.resource_uri}
                    described={described}
                  />
                ) : (
                  <td colSpan={heads.length} class="muted">
                    Inherited through a link. The grant is redacted.
                  </td>
                )}
                {mayRevoke && (
                  <td class="actions">
                    {source && isRevocable(holder.principal_id, source) && (
                      <RowButton
                        label="Revoke"
                        about={`on ${inText(source.resource_uri)} from ${inText(holder.principal_id)}`}
                        onClick={() => setRevoked({ principal: holder.principal_id, source })}
                      />
                    )}
                  </td>
                )}
              </tr>
            ))}
          </tbody>
        ))}
      </table>
      {revoked && <RevokeDialog {...revoked} onClose={() => setRevoked(undefined)} />}
    </>
  );
}

/** assignmentsOf lists what a principal itself was granted, as it is stored. */
export const assignmentsOf = (api: Api, principal: string, values: Values) =>
  listOf<Granted>(
    api,
    `/permissions-service/v1/permissions/assignments/${principal === everyone ? 'everyone' : `principal/${segment(principal)}`}`,
    'assignments',
    values,
  );

/** readGrant returns what is stored for a principal on exactly one resource. */
export async function readGrant(api: Api, project: string, principal: string, uri: string, signal: AbortSignal) {
  const list = assignmentsOf(api, principal, { project_name: project, below: uri, limit: 100 });
  for (let cursor = ''; ;) {
    const { items, next } = await list(cursor, signal);
    const grant = items.find((one) => one.resource_uri === uri);
    // The list is in order of resource, so only grants with wildcards come before, and a longer path means that there is none.
    if (grant || !next || items.some((one) => one.resource_uri.startsWith(uri === '/' ? uri : `${uri}/`)))
      return grant ?? { resource_uri: uri, roles: [], permissions: [] };
    cursor = next;
  }
}

interface RevokeProps {
  principal: string;
  source: Granted & Pick<Source, 'links'>;
  onClose: () => void;
}

export function RevokeDialog({ principal, source, onClose }: RevokeProps) {
  const { api, project, announce } = useSession();
  // A source can be a part of its grant: that with one permission, or what is in effect now.
  const { data: grant } = useRead(
    `grant ${principal} ${source.resource_uri}`,
    (signal) => readGrant(api, project, principal, source.resource_uri, signal),
    { once: true },
  );
  const others = (kind: 'roles' | 'permissions') =>
    grant![kind].filter((one) => !source[kind].some(({ id }) => id === one.id));
  const rest = grant && { roles: others('roles'), permissions: others('permissions') };
  return (
    <ChangeDialog
      title="Revoke access"
      action="Revoke"
      isDangerous
      onClose={onClose}
      run={async (motive) => {
        await revoke(api, project, principal, source, motive);
        announce(withNames`Revoked access from ${principal} on ${source.resource_uri}.`);
      }}
    >
      <p>
        <Principal id={principal} /> loses <Given source={source} /> on <NamedResource uri={source.resource_uri} /> and
        everything below it.
      </p>
      {isLinked(source) && (
        <p class="warning">
          This grant is on another resource. Revoking it also removes the access to{' '}
          <Resource uri={source.resource_uri} /> and to everything else that is linked there.
        </p>
      )}
      {rest && rest.roles.length + rest.permissions.length > 0 && (
        <p class="warning">
          The principal keeps <Given source={rest} /> on the same resource.
        </p>
      )}
      <p class="muted">Access from groups, public grants and parent resources is not affected.</p>
      <EffectOf changes={[{ revoke: revocation(project, principal, source) }]} />
    </ChangeDialog>
  );
}

/** revocation words that all is revoked that a source gives. */
export const revocation = (project: string, principal: string, source: Granted) => ({
  project_name: project,
  user_id: principal,
  resource_uri: source.resource_uri,
  permissions: once(source.permissions).map((permission) => permission.id),
  roles: once(source.roles).map((role) => role.id),
});

/** revoke takes back all that a source gives. */
export const revoke = (api: Api, project: string, principal: string, source: Granted, motive: Motive) =>
  api.write('POST', '/permissions-service/v1/permissions/revoke', revocation(project, principal, source), motive);

/** assign grants roles and permissions. */
export const assign = (api: Api, grant: object, motive: Motive) =>
  api.write<{ token: string; changed?: boolean }>('POST', '/permissions-service/v1/permissions/assign', grant, motive);

/** leave takes somebody out of a group. */
export const leave = (api: Api, project: string, principal: string, group: string, motive: Motive) =>
  api.write('DELETE', `${groupPath(group)}/members`, { project_name: project, members: [principal] }, motive);
