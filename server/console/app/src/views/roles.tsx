// Roles: sets of permissions that are granted together.
import { Plus, SearchX, Shield } from 'lucide';
import { useEffect, useState } from 'preact/hooks';
import { segment } from '../api';
import { literalWarning, parseConditions } from '../conditions';
import type { Role } from '../messages';
import { AccessTable } from '../parts/access';
import { LeftOut, useHolders } from '../parts/closed';
import { ChangeDialog } from '../parts/dialog';
import { EffectOf } from '../parts/effect';
import { Filter, NamesField, Resembles, TextField, refuseChanged, refuseKnown } from '../parts/fields';
import { Entity, Icon } from '../parts/icon';
import { Redacted } from '../parts/links';
import { If, Link, Listed, Name, Names, PermissionName, Resource, RoleName } from '../parts/names';
import { DeleteRecord, GrantCount } from '../parts/records';
import { ScopeCell, ScopeField, ScopeFilter, useScopeField, useScopeFilter } from '../parts/scoped';
import { Empty, Paged, Shown } from '../parts/states';
import { listOf, useDebounced, usePages, useRead } from '../reading';
import { fullName, isInReach, localName, startOf } from '../scopes';
import { useAddress, useSession } from '../session';
import { inText } from '../words';

const rolePath = (idOrName: string) => `/permissions-service/v1/roles/${segment(idOrName)}`;

export function RolesView() {
  const { api, project, can } = useSession();
  const { query, set } = useAddress();
  const search = useDebounced((query.search ?? '').trim());
  const [isCreating, setCreating] = useState(false);
  const unscoped = listOf<Role>(api, '/permissions-service/v1/roles', 'roles', { project_name: project, search });
  const { scope, read } = useScopeFilter('roles', unscoped, { search });
  const roles = usePages(`roles ${scope}\n${search}`, read);
  const hasScopes = roles.data?.some((role) => role.scope);
  const create = can('role.create') && (
    <button type="button" class="primary" onClick={() => setCreating(true)}>
      <Icon of={Plus} />
      New role
    </button>
  );
  return (
    <>
      <header class="head">
        <div>
          <h1>Roles</h1>
          <p class="muted">A role is a set of permissions that you grant together.</p>
        </div>
        <div class="buttons">{create}</div>
      </header>
      <div class="filters">
        <Filter value={query.search ?? ''} onInput={(text) => set({ search: text })} />
        <ScopeFilter />
      </div>
      <Paged
        pages={roles}
        empty={
          search || scope ? (
            <Empty title="No matching roles" icon={SearchX} />
          ) : (
            <Empty title="No roles yet" icon={Shield}>
              <p>Create a role for each job function, such as viewer or editor.</p>
              {create}
            </Empty>
          )
        }
      >
        {(items) => (
          <table>
            <caption class="hidden">Roles</caption>
            <thead>
              <tr>
                <th scope="col">Name</th>
                {hasScopes && <th scope="col">Scope</th>}
                <th scope="col">Description</th>
                <th scope="col">Permissions</th>
              </tr>
            </thead>
            <tbody>
              {items.map((role) => (
                <tr key={role.id}>
                  <th scope="row">
                    <Entity icon={Shield}>
                      <RoleName name={role.name} />
                    </Entity>
                  </th>
                  {hasScopes && <ScopeCell scope={role.scope} />}
                  <td data-label="Description">
                    <bdi>{role.description}</bdi>
                  </td>
                  <td data-label="Permissions" class="muted">
                    <Some
                      names={[
                        ...role.permissions.map((one) => one.name),
                        ...conditionalOf(role).map((one) => `${one} (conditional)`),
                      ]}
                    />
                    <If all={role.conditions} />
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
      </Paged>
      {isCreating && <EditRole onClose={() => setCreating(false)} />}
    </>
  );
}

/** conditionalOf returns the permissions that a role has only on the conditions of included roles. */
const conditionalOf = (role: Role) => role.included_roles?.conditional_permissions ?? [];

function LiteralWarning({ conditions }: { conditions: string[] }) {
  const warning = conditions.map(literalWarning).find(Boolean);
  return warning ? (
    <p class="warning" role="status">
      {warning}
    </p>
  ) : null;
}

const someNames = 4;

function Some({ names }: { names: string[] }) {
  return (
    <>
      <Names all={names.slice(0, someNames)} />
      {names.length > someNames && ` and ${names.length - someNames} more`}
    </>
  );
}

type Saved = { token: string; results: { set_role_conditions?: { warnings?: string[] } }[] };

export function EditRole({ role, onClose }: { role?: Role; onClose: () => void }) {
  const { api, project, announce, warn } = useSession();
  const { go } = useAddress();
  const [began] = useState(role);
  const [local, setLocal] = useState(role ? localName(role) : '');
  const { scope, field } = useScopeField(role);
  const name = fullName(local, scope);
  const [description, setDescription] = useState(role?.description ?? '');
  const included = role?.included_roles?.roles ?? [];
  const inherited = new Set(role?.included_roles?.permissions);
  const [permissions, setPermissions] = useState(
    role?.permissions.map((one) => one.name).filter((one) => !inherited.has(one)) ?? [],
  );
  const [roles, setRoles] = useState(included);
  const had = role?.conditions ?? [];
  const [conditions, setConditions] = useState(had.join('\n'));
  const lines = conditions
    .split('\n')
    .filter((line) => line.trim())
    .map((line) => (had.includes(line) ? { all: [line], isAmbiguous: false } : parseConditions(line)));
  const limits = lines.flatMap((line) => line.all);
  const limiting = (idOrName: string) =>
    `${limits}` === `${had}`
      ? []
      : [{ set_role_conditions: { role: idOrName, conditions: limits, always: !limits.length } }];
  return (
    <ChangeDialog
      title={role ? 'Edit role' : 'New role'}
      action={role ? 'Save' : 'Create'}
      onClose={onClose}
      run={async (motive) => {
        if (lines.some((line) => line.isAmbiguous)) {
          throw new Error(
            'Write one condition per line. For “or”, list the values: region in eu, us. To exclude the user, write author is not principal. Quote any other text.',
          );
        }
        const values = {
          name,
          description,
          permissions,
          ...(roles.length + included.length > 0 && { included_roles: { roles } }),
        };
        if (began) {
          const fresh = { project_name: project, consistency: 'FULLY_CONSISTENT' };
          refuseChanged(api, began, await api.get<Role>(rolePath(began.id), fresh));
        } else await refuseKnown(api, project, 'roles', name);
        const creation = scope ? { create_scoped_role: { ...values, name: local, scope } } : { create_role: values };
        const change = began ? { update_role: { id: began.id, ...values } } : creation;
        const changes = [change, ...limiting(began?.id ?? name)];
        const request = { project_name: project, changes };
        const { results } = await api.write<Saved>('POST', '/changes-service/v1/changes', request, motive);
        warn(results.flatMap((result) => result.set_role_conditions?.warnings ?? []));
        announce(
          <>
            Saved <Name>{name}</Name>.
          </>,
        );
        if (role && name !== role.name) go('role', { name });
      }}
    >
      <TextField label="Name" required autofocus value={local} onInput={setLocal} hint="For example, document_editor" />
      {!role && <Resembles kinds={['roles']} name={local && name} />}
      <ScopeField {...field} />
      <TextField label="Description" rows={2} value={description} onInput={setDescription} />
      <NamesField label="Permissions" kinds={['permissions']} values={permissions} onChange={setPermissions} />
      <NamesField
        label="Included roles"
        kinds={['roles']}
        usableOn={scope}
        values={roles}
        onChange={setRoles}
        hint="The role inherits their permissions, with their conditions."
      />
      <TextField
        label="Conditions"
        rows={2}
        value={conditions}
        onInput={setConditions}
        hint="One per line, such as amount <= 500 or author is principal. The role applies only if a check meets all of them."
      />
      <LiteralWarning conditions={limits} />
      {began && (
        <EffectOf
          changes={[{ update_role: { id: began.id, permissions, included_roles: { roles } } }, ...limiting(began.id)]}
        />
      )}
    </ChangeDialog>
  );
}

export function RoleView() {
  const { api, project, tenants, can } = useSession();
  const { query, go, set } = useAddress();
  const name = query.name ?? '';
  const [dialog, setDialog] = useState<'edit' | 'delete'>();
  const role = useRead(`role ${name}`, (signal) => api.get<Role>(rolePath(name), { project_name: project }, signal));
  useEffect(() => {
    if (role.data && role.data.name !== name) set({ name: role.data.name });
  }, [role.data]);
  return (
    <Shown reading={role}>
      {(one) => (
        <>
          <header class="head">
            <div>
              <p class="trail">
                <Link to="roles">Roles</Link>
              </p>
              <h1>
                <Name>{one.name}</Name>
              </h1>
              {one.description && (
                <p class="muted">
                  <bdi>{one.description}</bdi>
                </p>
              )}
            </div>
            <div class="buttons">
              {can('role.update') && isInReach(tenants, one.scope) && (
                <button type="button" onClick={() => setDialog('edit')}>
                  Edit
                </button>
              )}
              {can('role.delete') && isInReach(tenants, one.scope) && (
                <button type="button" class="danger" onClick={() => setDialog('delete')}>
                  Delete
                </button>
              )}
            </div>
          </header>
          <dl class="facts">
            {one.scope && (
              <>
                <dt>Scope</dt>
                <dd>
                  <Resource uri={one.scope} />
                </dd>
              </>
            )}
            <dt>Used in</dt>
            <dd>
              <GrantCount path={rolePath(one.id)} />
            </dd>
            <dt>Permissions</dt>
            <dd>
              {one.permissions.length === 0 ? (
                'None'
              ) : (
                <ul class="chips">
                  {one.permissions.map((permission) => (
                    <li key={permission.id}>
                      <PermissionName name={permission.name} />
                    </li>
                  ))}
                </ul>
              )}
            </dd>
            {conditionalOf(one).length > 0 && (
              <>
                <dt>Conditional permissions</dt>
                <dd>
                  <Listed>
                    {conditionalOf(one).map((permission) => (
                      <PermissionName name={permission} />
                    ))}
                  </Listed>
                </dd>
              </>
            )}
            {!!one.included_roles?.roles.length && (
              <>
                <dt>Included roles</dt>
                <dd>
                  <Listed>
                    {one.included_roles.roles.map((inner) => (
                      <RoleName name={inner} />
                    ))}
                  </Listed>
                </dd>
              </>
            )}
            {!!one.conditions?.length && (
              <>
                <dt>Conditions</dt>
                <dd>
                  <Name>{one.conditions.join(' and ')}</Name>
                  <LiteralWarning conditions={one.conditions} />
                </dd>
              </>
            )}
            <dt>History</dt>
            <dd>
              <Link to="history" with={{ role: one.id }}>
                View changes and grants
              </Link>
            </dd>
          </dl>
          <Holders role={one} />
          {dialog === 'edit' && <EditRole role={one} onClose={() => setDialog(undefined)} />}
          {dialog === 'delete' && (
            <DeleteRecord
              kind="role"
              name={one.name}
              path={rolePath(one.id)}
              change={{ delete_role: { id: one.id } }}
              after={() => go('roles')}
              onClose={() => setDialog(undefined)}
            >
              revokes
            </DeleteRecord>
          )}
        </>
      )}
    </Shown>
  );
}

function Holders({ role }: { role: Role }) {
  const { project, tenants } = useSession();
  const { pages, closed, isRedacted } = useHolders(`with role ${role.id}`, 'holders', {
    project_name: project,
    role: role.id,
    resource_uri: startOf(tenants, role.scope),
    include_below: true,
    stored: true,
  });
  return (
    <section aria-labelledby="holders">
      <h2 id="holders">Principals with this role</h2>
      {isRedacted && <Redacted />}
      <Paged pages={pages} empty={<Empty title="This role is not granted to anyone" />}>
        {(items) => (
          <>
            <LeftOut {...closed} />
            <AccessTable holders={items} of="principals" uri="" caption={`Who has the role ${inText(role.name)}`} />
          </>
        )}
      </Paged>
    </section>
  );
}
