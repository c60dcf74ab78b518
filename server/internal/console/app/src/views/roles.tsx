// Roles: sets of permissions that are granted together.
import { Plus, SearchX, Shield } from 'lucide';
import { useEffect, useState } from 'preact/hooks';
import { Problem, rolePath } from '../api';
import { parseConditions } from '../conditions';
import { newest, requireFreeName, unchangedSince, useEdit } from '../editing';
import type { Role } from '../messages';
import { Button } from '../parts/buttons';
import { DeclaredNote, DeploymentFact, deploymentColumn } from '../parts/declared';
import { ChangeDialog } from '../parts/dialog';
import { EffectOf } from '../parts/effect';
import { Checkbox, Filter, NamesField, Resembles, TextField } from '../parts/fields';
import { Entity } from '../parts/icon';
import { Fact, Head, List, Table } from '../parts/layout';
import { If, Link, Name, Names, NamesFact, PermissionName, Resource, RoleName, withNames } from '../parts/names';
import { DeleteRecord, GrantCount, HistoryLink, RecordHolders } from '../parts/records';
import { ScopeField, ScopeFilter, scopeColumn, useScopeField, useScopeFilter } from '../parts/scoped';
import { Empty, Paged, Shown, Warning } from '../parts/states';
import { apply } from '../parts/taking';
import { listOf, useDebounced, usePages, useRead } from '../reading';
import { useReserved } from '../rules';
import { fullName, isInReach, localName } from '../scopes';
import { useAddress, useSession } from '../session';

export function RolesView() {
  const { api, project, can } = useSession();
  const { query, field } = useAddress();
  const search = useDebounced((query.search ?? '').trim());
  const [isCreating, setCreating] = useState(false);
  const unscoped = listOf<Role>(api, '/permissions-service/v1/roles', 'roles', { project_name: project, search });
  const { scope, read } = useScopeFilter('roles', unscoped, { search });
  const roles = usePages(`roles ${scope}\n${search}`, read);
  const create = can('role.create') && (
    <Button label="New role" icon={Plus} class="primary" onClick={() => setCreating(true)} />
  );
  return (
    <>
      <Head title="Roles" hint="A role is a set of permissions that you grant together.">
        {create}
      </Head>
      <div class="filters">
        <Filter {...field('search')} />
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
          <Table
            caption="Roles"
            rows={items}
            keyOf={(role) => role.id}
            muted="Permissions"
            columns={{
              Name: (role) => (
                <Entity icon={Shield}>
                  <RoleName name={role.name} />
                </Entity>
              ),
              Scope: scopeColumn(items),
              Deployment: deploymentColumn(items),
              Description: (role) => <bdi>{role.description}</bdi>,
              Permissions: (role) => <Summary role={role} />,
            }}
          />
        )}
      </Paged>
      {isCreating && <EditRole onClose={() => setCreating(false)} />}
    </>
  );
}

/** conditionalOf returns the permissions that a role has only on the conditions of included roles. */
const conditionalOf = (role: Role) => role.included_roles?.conditional_permissions ?? [];

/** LiteralWarning points out a stored condition that would be read otherwise, or rejected, if it was typed. */
function LiteralWarning({ condition }: { condition: string }) {
  const { api, project } = useSession();
  const { data, error } = useRead(`parsed ${condition}`, (signal) =>
    parseConditions(api, project, condition, [], signal),
  );
  const isRejected = error instanceof Problem && error.reason.endsWith('_CONDITION');
  return isRejected || (data && data.length > 1) ? (
    <Warning>
      “{condition}” is one comparison with literal text. {error?.message}
    </Warning>
  ) : null;
}

const someNames = 4;

/** Summary names the first permissions of a role, and its conditions. */
function Summary({ role }: { role: Role }) {
  const names = [
    ...role.permissions.map((one) => one.name),
    ...conditionalOf(role).map((one) => `${one} (conditional)`),
  ];
  return (
    <>
      <Names all={names.slice(0, someNames)} />
      {names.length > someNames && ` and ${names.length - someNames} more`}
      <If all={role.conditions} />
      {role.tenant_grantable && <span class="tag">tenant-grantable</span>}
    </>
  );
}

type Saved = { token: string; results: { set_role_conditions?: { warnings?: string[] } }[] };

function fieldsOf(role?: Role) {
  const inherited = new Set(role?.included_roles?.permissions);
  return {
    local: role ? localName(role) : '',
    description: role?.description ?? '',
    permissions: role?.permissions.map((one) => one.name).filter((one) => !inherited.has(one)) ?? [],
    roles: role?.included_roles?.roles ?? [],
    grantable: !!role?.tenant_grantable,
    lines: role?.conditions ?? [],
  };
}

const labels = {
  local: 'Name',
  description: 'Description',
  permissions: 'Permissions',
  roles: 'Included roles',
  grantable: 'Tenants can grant it',
  lines: 'Conditions',
};

export function EditRole({ role, onClose }: { role?: Role; onClose: () => void }) {
  const { api, project, announce, warn } = useSession();
  const { go } = useAddress();
  const [began] = useState(role);
  const { scope, field } = useScopeField(role);
  const read = async () => {
    if (!began) return { fields: fieldsOf(), token: await requireFreeName(api, project, 'roles', name) };
    const current = await api.get<Role & { token: string }>(rolePath(began.id), { project_name: project, ...newest });
    return { fields: fieldsOf(current), token: current.token };
  };
  const { base, fields, set, save } = useEdit({ shown: fieldsOf(role), labels, read });
  const { local, description, permissions, roles, grantable } = fields;
  const name: string = fullName(local, scope);
  const reserved = useReserved(true);
  const listedReserved = permissions.filter((one) => reserved.includes(one));
  const had = base.lines;
  const conditions = fields.lines.join('\n');
  const included = { roles, listed_are_direct: true };
  const typed = useDebounced(conditions);
  const parsed = useRead(`conditions ${typed}`, (signal) => parseConditions(api, project, typed, had, signal));
  const limiting = (idOrName: string, limits: string[]) =>
    `${limits}` === `${had}`
      ? []
      : [{ set_role_conditions: { role: idOrName, conditions: limits, always: !limits.length } }];
  return (
    <ChangeDialog
      title={role ? 'Edit role' : 'New role'}
      action={role ? 'Save' : 'Create'}
      onClose={onClose}
      run={async (motive) => {
        const limits = await parseConditions(api, project, conditions, had);
        const values = {
          name,
          description,
          permissions,
          ...(roles.length + base.roles.length > 0 && { included_roles: included }),
          ...(!scope && grantable !== base.grantable && { tenant_grantable: grantable }),
        };
        const creation = scope ? { create_scoped_role: { ...values, name: local, scope } } : { create_role: values };
        const change = began ? { update_role: { id: began.id, ...values } } : creation;
        const changes = [change, ...limiting(began?.id ?? name, limits)];
        const { results } = await save((token) =>
          apply<Saved>(api, [unchangedSince(token), ...changes], motive, project),
        );
        warn(results.flatMap((result) => result.set_role_conditions?.warnings ?? []));
        announce(withNames`Saved ${name}.`);
        if (role && name !== role.name) go('role', { name });
      }}
    >
      <DeclaredNote kind="role" of={role} />
      <TextField
        label="Name"
        required
        autofocus
        value={local}
        onInput={set('local')}
        hint="For example, document_editor"
      />
      {!role && <Resembles kinds={['roles']} name={local && name} />}
      <ScopeField {...field} />
      <TextField label="Description" rows={2} value={description} onInput={set('description')} />
      <NamesField
        label="Permissions"
        kinds={['permissions']}
        values={permissions}
        onChange={set('permissions')}
        without={scope ? reserved : []}
      />
      {scope && listedReserved.length > 0 && (
        <Warning>
          A scoped role cannot list reserved permissions: <Names all={listedReserved} />.
        </Warning>
      )}
      <NamesField
        label="Included roles"
        kinds={['roles']}
        usableOn={scope}
        values={roles}
        onChange={set('roles')}
        hint="The role inherits their permissions, with their conditions."
      />
      {!scope && (reserved.length > 0 || role?.tenant_grantable) && (
        <Checkbox
          label="Tenants can grant it, even if it has reserved permissions"
          checked={grantable}
          onChange={set('grantable')}
        />
      )}
      <TextField
        label="Conditions"
        rows={2}
        value={conditions}
        onInput={(text) => set('lines')(text.split('\n'))}
        hint="One per line, such as amount <= 500, author is principal or ip within 10.0.0.0/8. The role applies only if a check meets all of them."
      />
      {parsed.error && <Warning>{parsed.error.message}</Warning>}
      {began && parsed.data && (
        <EffectOf
          changes={[
            { update_role: { id: began.id, permissions, included_roles: included } },
            ...limiting(began.id, parsed.data),
          ]}
        />
      )}
    </ChangeDialog>
  );
}

const permissionName = (name: string) => <PermissionName name={name} />;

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
          <Head
            trail={<Link to="roles">Roles</Link>}
            title={<Name>{one.name}</Name>}
            hint={one.description && <bdi>{one.description}</bdi>}
          >
            {can('role.update') && isInReach(tenants, one.scope) && (
              <Button label="Edit" onClick={() => setDialog('edit')} />
            )}
            {can('role.delete') && isInReach(tenants, one.scope) && (
              <Button label="Delete" class="danger" onClick={() => setDialog('delete')} />
            )}
          </Head>
          <dl class="facts">
            {one.scope && <Fact label="Scope" value={<Resource uri={one.scope} />} />}
            <DeploymentFact of={one} />
            <Fact label="Used in" value={<GrantCount path={rolePath(one.id)} />} />
            <dt>Permissions</dt>
            <dd>
              {one.permissions.length === 0 ? (
                'None'
              ) : (
                <List class="chips" all={one.permissions.map(({ name }) => name)} as={permissionName} />
              )}
            </dd>
            <NamesFact label="Conditional permissions" all={conditionalOf(one)} as={permissionName} />
            <NamesFact label="Included roles" all={one.included_roles?.roles} as={(name) => <RoleName name={name} />} />
            {!!one.conditions?.length && (
              <>
                <dt>Conditions</dt>
                <dd>
                  <Name>{one.conditions.join(' and ')}</Name>
                  {one.conditions.map((condition) => (
                    <LiteralWarning key={condition} condition={condition} />
                  ))}
                </dd>
              </>
            )}
            <Fact label="History" value={<HistoryLink of={{ role: one.id }} />} />
          </dl>
          <RecordHolders kind="role" record={one} />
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
              the links that it limits, and revokes
            </DeleteRecord>
          )}
        </>
      )}
    </Shown>
  );
}
