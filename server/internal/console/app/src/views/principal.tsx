// What a principal has, everywhere and why.
import { History, Pencil, Plus } from 'lucide';
import { useState } from 'preact/hooks';
import { isNameable, useDisplayName } from '../display';
import { Button } from '../parts/buttons';
import { useHolders } from '../parts/closed';
import { Checkbox, Choice, Resembles } from '../parts/fields';
import { GrantDialog } from '../parts/grant';
import { Holders } from '../parts/holders';
import { Icon } from '../parts/icon';
import { Expires, Link, Listed, Name, NamedResource, Names, Principal, withNames } from '../parts/names';
import { Findings, readRemaining, type RemainingAccess } from '../parts/remaining';
import { useSchema } from '../parts/row';
import { Empty, Loading, Warning } from '../parts/states';
import { StopDialog, Stops } from '../parts/stops';
import { providerOf, readGroups, useRead } from '../reading';
import { stopsOf } from '../rules';
import { isWithin, scopeIn } from '../scopes';
import { useAddress, useKept, useSession } from '../session';
import { inText } from '../words';
import { GroupParts } from './groups';
import { RemoveFromResource } from './leaving';
import { SetDisplayName } from './naming';
import { Proof, type Offboarding } from './proof';
import { RemoveAll } from './removal';
import { Freeze } from './tenant';

const isGroup = (name: string) => name.startsWith('group:');

export function PrincipalView() {
  const { api, me, project, tenants, can } = useSession();
  const { query, set } = useAddress();
  const id = query.id ?? '';
  const scope = isGroup(id) ? scopeIn(id) : undefined;
  // A caller that is confined sees the principal within one of its tenants.
  const tenant = tenants.find((uri) => isWithin(query.tenant ?? scope ?? '', uri)) ?? tenants[0] ?? query.tenant;
  const rowTypes = useSchema().types.filter((type) => type.columns.some((one) => !one.isInPath));
  const [dialog, setDialog] = useState<'grant' | 'remove' | 'leave' | 'stop' | 'name'>();
  const close = () => setDialog(undefined);
  const [offboarding, setOffboarding] = useKept<Offboarding | undefined>(`offboarding ${id}`, undefined);
  // Stored grants are listed where they are stored. Effective access also has each resource that inherits them through links.
  const stored = !query.effective;
  const isOpen = !stored && rowTypes.length > 0;
  const asked = {
    project_name: project,
    principal_id: id,
    below: tenant,
    include_sources: true,
    stored,
    accept_limited_links: true,
  };
  const access = useHolders(`access ${stored} ${id}\n${tenant}`, 'resources', asked);
  const shownGroups = 100; // a consultant can be in a team of every tenant
  const groups = useRead(`groups of ${id}\n${tenant}`, () =>
    readGroups(api, project, id, { scope: tenant }, shownGroups + 1),
  );
  const provider = useRead(`provider of ${id}`, () => providerOf(me, id), { once: true }).data;
  const remaining = useRead(`remaining ${id}\n${tenant}`, (signal) =>
    readRemaining(api, project, id, { resource_uri: tenant }, signal),
  );
  const isStopped = remaining.data?.stopped;
  const isPerson = isNameable(id);
  const name = useDisplayName('principal', id);
  const mayRemove = !tenant && (can('principal.assignment.delete') || can('group.update'));
  const noAccess = (
    <Empty
      title={
        isOpen || access.depends_on_parents
          ? withNames`${id} has no known access`
          : tenant
            ? withNames`${id} has no access here`
            : withNames`${id} has no access in this project`
      }
    >
      {can('principal.assignment.create') && <Button label="Grant access" onClick={() => setDialog('grant')} />}
    </Empty>
  );
  // A stop empties the list, and a grant would not help.
  let noEffectiveAccess = noAccess;
  if (isStopped) noEffectiveAccess = <Empty title={withNames`No access applies while ${id} is stopped`} />;
  else if (!remaining.data && !remaining.error) noEffectiveAccess = <Loading />;
  return (
    <>
      <header class="head">
        <div>
          <p class="trail">
            {isGroup(id) ? (
              <Link to="groups">Groups</Link>
            ) : tenant ? (
              <NamedResource uri={tenant} />
            ) : (
              <Link to="principals">Principals</Link>
            )}
          </p>
          <div class="title">
            <h1>
              <Name>{name || id}</Name>
              {name && <span class="path muted">{withNames` ${id}`}</span>}
            </h1>
            {isPerson && !tenant && can('principal.assignment.create') && (
              <Button
                icon={Pencil}
                class="quiet"
                aria-label="Set display name"
                title="Set display name"
                onClick={() => setDialog('name')}
              />
            )}
          </div>
          {/* It is always there, so that the buttons stay where they are. */}
          <p class="muted">
            {groups.data && !groups.data.length && !provider && `Not a member of any group${tenant ? ' here' : ''}`}
            {groups.data && groups.data.length > 0 && (
              <>
                Member of{' '}
                <Listed>
                  {groups.data.slice(0, shownGroups).map((group) => (
                    <>
                      <Principal id={group.name} /> <Expires at={group.until} />
                    </>
                  ))}
                </Listed>
                {groups.data.length > shownGroups && ', and more'}
              </>
            )}
            &nbsp;
          </p>
        </div>
        <div class="buttons">
          <Link to="history" with={{ principal: id }} class="button">
            <Icon of={History} />
            History
          </Link>
          {can('principal.assignment.delete') && isPerson && (
            <>
              <Button label="Stop on a resource" onClick={() => setDialog('stop')} />
              <Button label="Remove from a resource" onClick={() => setDialog('leave')} />
            </>
          )}
          {mayRemove && <Button label="Remove all access" class="danger" onClick={() => setDialog('remove')} />}
          {can('principal.assignment.create') && (
            <Button label="Grant access" icon={Plus} class="primary" onClick={() => setDialog('grant')} />
          )}
        </div>
      </header>
      <Resembles kinds={['principals', 'groups']} name={id} link={(other) => <Principal id={other} />} />
      {provider && !isGroup(id) && (
        <p class="banner">
          This user signs in with <Name>{provider}</Name> and also inherits access from their groups there. To revoke
          that access, remove them from those groups or deactivate them in the identity provider.
        </p>
      )}
      {isStopped && (
        <p class="banner">
          <Name>{id}</Name> is stopped or deactivated, so every check is denied. Its grants are still stored, and apply
          again when it is started or reactivated.
        </p>
      )}
      {query.tenant && <Freeze tenant={tenant!} />}
      {offboarding && <Proof offboarding={offboarding} />}
      {isGroup(id) && <GroupParts name={id} />}
      {isPerson && (
        <Stops about={`of ${id}\n${tenant}`} read={stopsOf(api, project, tenant ?? '/', { principal_id: id })} />
      )}
      <section aria-labelledby="has">
        <h2 id="has">
          Access {tenant ? 'on' : 'in project'} <Name>{tenant ?? project}</Name>
        </h2>
        <div class="filters">
          {tenants.length > 1 && (
            <Choice
              label="Tenant"
              value={tenant!}
              options={tenants.map((uri) => [uri, uri])}
              onChange={(uri) => set({ tenant: uri })}
            />
          )}
          <Checkbox
            label="Show effective access, including linked resources"
            checked={!stored}
            onChange={(effective) => set({ effective })}
          />
        </div>
        {query.tenant && tenants.length === 0 && (
          <p class="muted">
            <Link to="tenant">Back to the tenant</Link> ·{' '}
            <Link to="principal" with={{ id, tenant: undefined }}>
              Show all tenants
            </Link>
          </p>
        )}
        {isOpen && (
          <p class="muted">
            Access to resources of type <Names all={rowTypes.map((type) => type.name)} /> also depends on their rows.
          </p>
        )}
        <Holders
          list={access}
          of="resources"
          caption={`Access of ${inText(id)}`}
          empty={stored ? noAccess : noEffectiveAccess}
        />
      </section>
      {remaining.error && !access.pages.error && (
        <Warning>Could not read stops and access in other projects: {remaining.error.message}</Warning>
      )}
      {!tenant && remaining.data && !remaining.error && <Elsewhere id={id} access={remaining.data} />}
      {dialog === 'grant' && <GrantDialog principal={id} resource={scope ?? tenant} onClose={close} />}
      {dialog === 'name' && <SetDisplayName kind="principal" of={id} current={name} onClose={close} />}
      {dialog === 'stop' && <StopDialog principal={id} resource={tenant} onClose={close} />}
      {dialog === 'leave' && <RemoveFromResource principal={id} resource={tenant} onClose={close} />}
      {dialog === 'remove' && <RemoveAll id={id} onClose={close} onDone={setOffboarding} />}
    </>
  );
}

/** Elsewhere says in which other projects a principal has access, and which admin permissions. */
function Elsewhere({ id, access }: { id: string; access: RemainingAccess }) {
  const { project } = useSession();
  const stored = access.findings.filter(
    ({ verdict }) => verdict === 'ACCESS_VERDICT_REMAINS' || verdict === 'ACCESS_VERDICT_BLOCKED',
  );
  const admin = stored.filter((finding) => finding.project_name === 'remit');
  const others = [...new Set(stored.map((finding) => finding.project_name))].filter(
    (name) => name !== project && name !== 'remit',
  );
  return (
    <>
      {others.length > 0 && (
        <section aria-labelledby="elsewhere">
          <h2 id="elsewhere">Access in other projects</h2>
          <ul class="plain grid">
            {others.map((other) => (
              <li key={other}>
                <Link to="principal" with={{ id, project: other }}>
                  <Name>{other}</Name>
                </Link>
              </li>
            ))}
          </ul>
        </section>
      )}
      {admin.length > 0 && (
        <section aria-labelledby="admin">
          <h2 id="admin">Admin permissions</h2>
          <Findings all={admin} />
        </section>
      )}
    </>
  );
}
