// Permissions: the single actions that can be allowed.
import { LockKeyhole, Plus, SearchX } from 'lucide';
import { useState } from 'preact/hooks';
import { permissionPath } from '../api';
import { lacking, newest, requireFreeName, unchangedSince, useEdit } from '../editing';
import type { Permission } from '../messages';
import { Button } from '../parts/buttons';
import { DeclaredNote, DeploymentFact, deploymentColumn } from '../parts/declared';
import { ChangeDialog } from '../parts/dialog';
import { EffectOf } from '../parts/effect';
import { Checkbox, Filter, Resembles, TextField } from '../parts/fields';
import { Entity } from '../parts/icon';
import { Fact, Head, Table } from '../parts/layout';
import { Link, Name, NamesFact, PermissionName, withNames } from '../parts/names';
import { DeleteRecord, GrantCount, HistoryLink, RecordHolders } from '../parts/records';
import { Requirements, RequirementsField, requestOf, typedOf } from '../parts/requirements';
import { Empty, Paged, Shown } from '../parts/states';
import { apply } from '../parts/taking';
import { listOf, useDebounced, usePages, useRead } from '../reading';
import { requiring, usePermissions } from '../rules';
import { startOf } from '../scopes';
import { useAddress, useSession } from '../session';
import { inText } from '../words';

const Tags = ({ of }: { of: Permission }) => (
  <>
    {of.sensitive && <span class="tag warn">sensitive</span>} {of.reserved && <span class="tag">reserved</span>}
  </>
);

export function PermissionsView() {
  const { api, project, tenants, can } = useSession();
  const { query, field } = useAddress();
  const search = useDebounced((query.search ?? '').trim());
  const [isCreating, setCreating] = useState(false);
  const permissions = usePages(
    `permissions ${search}`,
    listOf<Permission>(api, '/permissions-service/v1/permissions', 'permissions', {
      project_name: project,
      search,
      limit: 100,
    }),
  );
  const split = useRead('split', (signal) =>
    api.get<{ unfinished_split?: { name: string; like: string } | null }>(
      '/permissions-service/v1/permissions',
      { project_name: project, limit: 1 },
      signal,
    ),
  ).data?.unfinished_split;
  const create = can('permission.create') && tenants.length === 0 && (
    <Button label="New permission" icon={Plus} class="primary" onClick={() => setCreating(true)} />
  );
  return (
    <>
      <Head title="Permissions" hint="A permission is an action that your applications check.">
        {create}
      </Head>
      {split && (
        <p class="banner warn">
          {withNames`The split of ${split.name} from ${split.like} is unfinished. Run its command again to finish it.`}
        </p>
      )}
      <div class="filters">
        <Filter {...field('search')} />
      </div>
      <Paged
        pages={permissions}
        empty={
          search ? (
            <Empty title="No matching permissions" icon={SearchX} />
          ) : (
            <Empty title="No permissions yet" icon={LockKeyhole}>
              <p>
                Create one for each action in your application, such as <code>document.read</code>.
              </p>
              {create}
            </Empty>
          )
        }
      >
        {(items) => (
          <Table
            caption="Permissions"
            rows={items}
            keyOf={(one) => one.id}
            columns={{
              Name: (one) => (
                <Entity icon={LockKeyhole}>
                  <span>
                    <PermissionName name={one.name} /> <Tags of={one} />
                  </span>
                </Entity>
              ),
              Deployment: deploymentColumn(items),
              Description: (one) => <bdi>{one.description}</bdi>,
              Requires:
                items.some((one) => one.requirements?.length) &&
                ((one) => !!one.requirements?.length && <Requirements all={one.requirements} />),
            }}
          />
        )}
      </Paged>
      {isCreating && <EditPermission onClose={() => setCreating(false)} />}
    </>
  );
}

const fieldsOf = (permission?: Permission) => ({
  name: permission?.name ?? '',
  description: permission?.description ?? '',
  sensitive: !!permission?.sensitive,
  reserved: !!permission?.reserved,
  typed: (permission?.requirements ?? []).map(typedOf),
});

const labels = {
  name: 'Name',
  description: 'Description',
  sensitive: 'Sensitive',
  reserved: 'Reserved',
  typed: 'Requirements',
};

/** textOf words the value of a field, or a requirement. */
function textOf(value: unknown): string {
  if (!Array.isArray(value)) return inText(String(value));
  const alternatives = (value as ReturnType<typeof typedOf>).map(({ permission, on, lines }) =>
    lines ? `(${lines.replaceAll('\n', ' and ')})` : [permission, on].filter(Boolean).map(inText).join(' on '),
  );
  return alternatives.join(' or ');
}

type Saved = { token: string; results: { update_permission_rules?: { warnings?: string[] } }[] };

export function EditPermission({ permission, onClose }: { permission?: Permission; onClose: () => void }) {
  const { api, project, announce, warn } = useSession();
  const { go } = useAddress();
  const [began] = useState(permission);
  const read = async () => {
    if (!began) return { fields: fieldsOf(), token: await requireFreeName(api, project, 'permissions', name) };
    const asked = { project_name: project, ...newest };
    const current = await api.get<Permission & { token: string }>(permissionPath(began.id), asked);
    return { fields: fieldsOf(current), token: current.token };
  };
  const { base, fields, set, save } = useEdit({ shown: fieldsOf(permission), labels, read, textOf });
  const { description, sensitive, reserved, typed } = fields;
  const name: string = fields.name;
  const [had, has] = [base.typed.map(requestOf), typed.map(requestOf)];
  const isComplete = typed.flat().every((one) => one.permission || one.lines);
  const rules = {
    permission: began?.id ?? name,
    add_requirements: lacking(has, had),
    remove_requirements: lacking(had, has),
    reserved: reserved === base.reserved ? undefined : reserved,
  };
  const changesRules =
    rules.add_requirements.length + rules.remove_requirements.length > 0 || rules.reserved !== undefined;
  return (
    <ChangeDialog
      title={permission ? 'Edit permission' : 'New permission'}
      action={permission ? 'Save' : 'Create'}
      needsReason={rules.remove_requirements.length > 0} // That lifts a restriction.
      onClose={onClose}
      run={async (motive) => {
        const ruleChanges = changesRules ? [{ update_permission_rules: rules }] : [];
        const changes = began
          ? [...ruleChanges, { update_permission: { name: base.name, new_name: name, description, sensitive } }]
          : [{ create_permission: { name, description, sensitive } }, ...ruleChanges];
        const { results } = await save((token) =>
          apply<Saved>(api, [unchangedSince(token), ...changes], motive, project),
        );
        warn(results.flatMap((result) => result.update_permission_rules?.warnings ?? []));
        announce(withNames`Saved ${name}.`);
        if (permission && name !== permission.name) go('permission', { name });
      }}
    >
      <DeclaredNote kind="permission" of={permission} />
      <TextField
        label="Name"
        required
        autofocus
        value={name}
        onInput={set('name')}
        hint={
          permission?.deployment ? undefined : 'For example, document.read. Renaming a permission keeps its grants.'
        }
      />
      {!permission && <Resembles kinds={['permissions']} name={name} />}
      <TextField label="Description" rows={2} value={description} onInput={set('description')} />
      <Checkbox
        label="Sensitive: granting it is recorded as an escalation"
        checked={sensitive}
        onChange={set('sensitive')}
      />
      <Checkbox
        label="Reserved: tenants cannot list it in a scoped role, or grant it directly"
        checked={reserved}
        onChange={set('reserved')}
      />
      <RequirementsField all={typed} onChange={set('typed')} />
      {began && changesRules && isComplete && <EffectOf changes={[{ update_permission_rules: rules }]} />}
    </ChangeDialog>
  );
}

export function PermissionView() {
  const { api, project, tenants, can } = useSession();
  const { query, go } = useAddress();
  const name = query.name ?? '';
  const [dialog, setDialog] = useState<'edit' | 'delete'>();
  const permission = useRead(`permission ${name}`, (signal) =>
    api.get<Permission>(permissionPath(name), { project_name: project }, signal),
  );
  const { data: all = [] } = usePermissions();
  return (
    <Shown reading={permission}>
      {(one) => (
        <>
          <Head
            trail={<Link to="permissions">Permissions</Link>}
            title={
              <>
                <Name>{one.name}</Name> <Tags of={one} />
              </>
            }
            hint={one.description && <bdi>{one.description}</bdi>}
          >
            <Link to="resource" with={{ uri: startOf(tenants), permission: one.name, below: 'true' }} class="button">
              View effective access
            </Link>
            {can('permission.update') && tenants.length === 0 && (
              <Button label="Edit" onClick={() => setDialog('edit')} />
            )}
            {can('permission.delete') && tenants.length === 0 && (
              <Button label="Delete" class="danger" onClick={() => setDialog('delete')} />
            )}
          </Head>
          <dl class="facts">
            <DeploymentFact of={one} />
            {!!one.requirements?.length && <Fact label="Requires" value={<Requirements all={one.requirements} />} />}
            <NamesFact
              label="Required by"
              all={requiring(all, one.name)}
              as={(name) => <PermissionName name={name} />}
            />
            <Fact label="Used in" value={<GrantCount path={permissionPath(one.id)} />} />
            <Fact label="History" value={<HistoryLink of={{ permission: one.id }} />} />
          </dl>
          <RecordHolders kind="permission" record={one} />
          {dialog === 'edit' && <EditPermission permission={one} onClose={() => setDialog(undefined)} />}
          {dialog === 'delete' && (
            <DeleteRecord
              kind="permission"
              name={one.name}
              path={permissionPath(one.name)}
              change={{ delete_permission: { name: one.id } }}
              after={() => go('permissions')}
              onClose={() => setDialog(undefined)}
            >
              removes it from
            </DeleteRecord>
          )}
        </>
      )}
    </Shown>
  );
}
