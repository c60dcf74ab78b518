// Somebody leaves: take all that they have, in every project.
import { useRef } from 'preact/hooks';
import { isMappedRecord, Problem, type Api, type Motive } from '../api';
import { assignmentsOf, type Granted } from '../parts/access';
import { ChangeDialog, Dialog } from '../parts/dialog';
import { EffectOf } from '../parts/effect';
import { Resembles } from '../parts/fields';
import { Name, Names, Principal, Resource, Unlinking } from '../parts/names';
import { latest, readRemaining, Staying, type RemainingAccess } from '../parts/remaining';
import { Failure, Loading } from '../parts/states';
import { changesOf, makeWhole, take } from '../parts/taking';
import { readAll, readGroups, useRead } from '../reading';
import { useSession } from '../session';
import { count } from '../words';
import type { Offboarding, Own } from './proof';

/** The built-in project, whose grants are admin permissions. */
const admin = 'remit';

/** readOwn lists the records behind the node's removable findings, for the preview and the report. */
async function readOwn(api: Api, project: string, id: string) {
  const access = await readRemaining(api, project, id, latest);
  const removable = access.findings.filter((finding) => finding.removable);
  const all: Own[] = [];
  for (const project of new Set(removable.map((finding) => finding.project_name)))
    all.push(await readStored(api, access, project, id));
  return { access, all };
}

/** without returns what a principal has lost in a project, given all that it has left. */
function without(before: Own, after: Own): Own {
  const remaining = new Map(after.grants.map((grant) => [grant.resource_uri, grant]));
  const lost = (grant: Granted, kind: 'roles' | 'permissions') =>
    grant[kind].filter(({ id }) => !remaining.get(grant.resource_uri)?.[kind].some((one) => one.id === id));
  const grants = before.grants
    .map((grant) => ({ ...grant, roles: lost(grant, 'roles'), permissions: lost(grant, 'permissions') }))
    .filter((grant) => grant.roles.length + grant.permissions.length > 0);
  const groups = before.groups.filter((group) => !after.groups.includes(group));
  return { project: before.project, grants, groups, hasName: before.hasName && !after.hasName };
}

/** joined adds a later list to an earlier one, so that each record is there once. */
const joined = (earlier: Own[], later: Own[]) => [
  ...earlier.map((one) => later.filter(({ project }) => project === one.project).reduce(without, one)),
  ...later,
];

/** readStored returns what a principal has of its own in a project, including mapped records. */
async function readStored(api: Api, access: RemainingAccess, project: string, id: string): Promise<Own> {
  const { all: grants } = await readAll(assignmentsOf(api, id, { project_name: project, limit: 100, ...latest }));
  const groups = (await readGroups(api, project, id, latest))
    .map((group) => group.name)
    .filter((name) => !name.startsWith(`group:${access.identity_provider}/`));
  const hasName = access.findings.some(
    (finding) => finding.project_name === project && finding.kind === 'FINDING_KIND_DISPLAY_NAME',
  );
  return { project, grants, groups, hasName };
}

const thingsOf = (all: Own[], principal: string) =>
  all.flatMap(({ project, grants, groups }) => [...groups, ...grants].map((what) => ({ project, principal, what })));

interface Props {
  id: string;
  onClose: () => void;
  onDone: (offboarding: Offboarding) => void;
}

export function RemoveAll({ id, onClose, onDone }: Props) {
  const { api, me, project, announce } = useSession();
  const own = useRead(`own ${id}`, () => readOwn(api, project, id), { once: true });
  const access = own.data?.access;
  const all = own.data?.all ?? [];
  // What there was before each attempt. One that has failed may have removed a part.
  const found = useRef<Own[]>([]);
  // Groups and keys do not leave: they lose one thing after the other.
  const isPerson = !/^(group|key):/.test(id);

  const nothingFound = access && all.length === 0 && (
    <>
      <p>
        <Name>{id}</Name> has no grants or memberships that you can remove.
        {access.verdict === 'ACCESS_VERDICT_NONE' && ' Check the spelling of the name.'}
      </p>
      <Resembles kinds={['principals']} name={id} />
    </>
  );
  if (nothingFound && !isPerson) {
    return (
      <Dialog title="Nothing to remove" onClose={onClose}>
        {nothingFound}
        <Staying access={access} />
      </Dialog>
    );
  }
  const ordinary = all.filter((one) => one.project !== admin);
  const things = thingsOf(ordinary, id);
  const removalIn = (project: string) => ({ remove_principal: { project_name: project, principal_id: id } });
  const changes = isPerson ? ordinary.map((one) => removalIn(one.project)) : changesOf(things);

  /** remove returns the denials. Neither they nor a mapping's records may spare the access in other projects. */
  const remove = async (held: Own[], examined: string[], motive: Motive, signal: AbortSignal) => {
    const ordinary = held.filter((one) => one.project !== admin);
    const administration = held.filter((one) => one.project === admin);
    const denied: string[] = [];
    const attempt = async (project: string, removal: Promise<unknown>) => {
      try {
        await removal;
      } catch (error) {
        if (error instanceof Problem && error.status === 403)
          denied.push(`Not removed in project ${project}. ${error.message}.`);
        else if (!isMappedRecord(error)) throw error;
      }
    };
    // Admin permissions go last, since the caller may depend on them.
    if (isPerson) {
      // The other projects record the request too, since an undo or a restore could bring access back there.
      const projects = new Set([...ordinary.map((one) => one.project), ...examined.filter((name) => name !== admin)]);
      if (administration.length > 0) projects.add(admin);
      for (const project of projects) await attempt(project, makeWhole(api, removalIn(project), motive, signal));
    } else {
      await take(api, thingsOf(ordinary, id), motive, signal);
      await attempt(admin, take(api, thingsOf(administration, id), motive, signal));
    }
    return denied;
  };
  const run = async (motive: Motive, signal: AbortSignal) => {
    if (!access) throw new Error('The list of grants is still loading. Try again in a moment.');
    // The dialog's list is as old as the dialog. But a read that fails must not hold back the removal.
    const current = await readOwn(api, project, id).catch(() => ({ access, all }));
    found.current = joined(found.current, current.all);
    await api.all(async () => {
      const denied = await remove(current.all, current.access.project_names, motive, signal);
      if (signal.aborted) return announce('Stopped. Choose Remove all access again to resume.');
      const after = await readRemaining(api, project, id, latest);
      const removed: Own[] = [];
      for (const before of found.current)
        removed.push(without(before, await readStored(api, after, before.project, id)));
      const key = me.person ? me.principal : me.api_key.name;
      onDone({ principal: id, time: new Date().toISOString(), key, isByPerson: !!me.person, motive, removed, denied });
    });
  };
  return (
    <ChangeDialog title="Remove all access" action="Remove all access" isDangerous onClose={onClose} run={run}>
      {!access && (own.error ? <Failure error={own.error} reload={own.reload} /> : <Loading />)}
      {nothingFound}
      {nothingFound && (
        <p>If this user has left, continue anyway, so that an undo or a recovery does not give earlier access back.</p>
      )}
      {all.length > 0 && (
        <p>
          This removes the grants and memberships of <Principal id={id} /> in {count(all.length, 'project')}.
        </p>
      )}
      <Unlinking>{access && all.map((one) => <Held key={one.project} own={one} access={access} />)}</Unlinking>
      {changes.length > 0 && <EffectOf changes={changes} hasMore={!isPerson && changes.length < things.length} />}
      {access && <Staying access={access} />}
    </ChangeDialog>
  );
}

const shownGrants = 20;
const shownGroups = 100;

/** Held previews what a principal has in one project. */
function Held({ own: { project, grants, groups, hasName }, access }: { own: Own; access: RemainingAccess }) {
  const counted = access.findings.find((one) => one.project_name === project && one.kind === 'FINDING_KIND_OWN');
  return (
    <div class="preview" role="group" aria-label={project} tabIndex={0}>
      <h3>{project === admin ? 'Admin permissions' : <Name>{project}</Name>}</h3>
      {counted && (
        <p class="muted">
          <bdi>{counted.message}</bdi>
        </p>
      )}
      <ul class="plain">
        {hasName && <li>Display name</li>}
        {groups.slice(0, shownGroups).map((group) => (
          <li key={group}>
            Member of <Principal id={group} />
          </li>
        ))}
        {groups.length > shownGroups && (
          <li class="muted">… and {count(groups.length - shownGroups, 'more membership')}</li>
        )}
        {grants.slice(0, shownGrants).map((grant) => (
          <li key={grant.resource_uri}>
            <Resource uri={grant.resource_uri} />{' '}
            <span class="muted">
              <Names all={[...grant.roles, ...grant.permissions].map((one) => one.name)} />
            </span>
          </li>
        ))}
        {grants.length > shownGrants && <li class="muted">… and {count(grants.length - shownGrants, 'more grant')}</li>}
      </ul>
    </div>
  );
}
