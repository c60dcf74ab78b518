// Permissions: the single actions that can be allowed.
import { LockKeyhole, Plus, SearchX } from 'lucide';
import { useState } from 'preact/hooks';
import { segment } from '../api';
import type { Permission } from '../messages';
import { AccessTable } from '../parts/access';
import { LeftOut, useHolders } from '../parts/closed';
import { ChangeDialog } from '../parts/dialog';
import { Checkbox, Filter, Resembles, TextField, refuseChanged, refuseKnown } from '../parts/fields';
import { Entity, Icon } from '../parts/icon';
import { Redacted } from '../parts/links';
import { Link, Name, PermissionName } from '../parts/names';
import { DeleteRecord, GrantCount } from '../parts/records';
import { Empty, Paged, Shown } from '../parts/states';
import { listOf, useDebounced, usePages, useRead } from '../reading';
import { startOf } from '../scopes';
import { useAddress, useSession } from '../session';
import { inText } from '../words';

const permissionPath = (name: string) => `/permissions-service/v1/permissions/${segment(name)}`;

export function PermissionsView() {
  const { api, project, tenants, can } = useSession();
  const { query, set } = useAddress();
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
  const create = can('permission.create') && tenants.length === 0 && (
    <button type="button" class="primary" onClick={() => setCreating(true)}>
      <Icon of={Plus} />
      New permission
    </button>
  );
  return (
    <>
      <header class="head">
        <div>
          <h1>Permissions</h1>
          <p class="muted">A permission is an action that your applications check.</p>
        </div>
        <div class="buttons">{create}</div>
      </header>
      <div class="filters">
        <Filter value={query.search ?? ''} onInput={(text) => set({ search: text })} />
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
          <table>
            <caption class="hidden">Permissions</caption>
            <thead>
              <tr>
                <th scope="col">Name</th>
                <th scope="col">Description</th>
              </tr>
            </thead>
            <tbody>
              {items.map((one) => (
                <tr key={one.id}>
                  <th scope="row">
                    <Entity icon={LockKeyhole}>
                      <span>
                        <PermissionName name={one.name} /> {one.sensitive && <span class="tag warn">sensitive</span>}
                      </span>
                    </Entity>
                  </th>
                  <td data-label="Description">
                    <bdi>{one.description}</bdi>
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
      </Paged>
      {isCreating && <EditPermission onClose={() => setCreating(false)} />}
    </>
  );
}

export function EditPermission({ permission, onClose }: { permission?: Permission; onClose: () => void }) {
  const { api, project, announce } = useSession();
  const { go } = useAddress();
  const [began] = useState(permission);
  const [name, setName] = useState(permission?.name ?? '');
  const [description, setDescription] = useState(permission?.description ?? '');
  const [sensitive, setSensitive] = useState(!!permission?.sensitive);
  return (
    <ChangeDialog
      title={permission ? 'Edit permission' : 'New permission'}
      action={permission ? 'Save' : 'Create'}
      onClose={onClose}
      run={async (motive) => {
        if (began) {
          const fresh = { project_name: project, consistency: 'FULLY_CONSISTENT' };
          refuseChanged(api, began, await api.get<Permission>(permissionPath(began.name), fresh));
          await api.write(
            'PUT',
            permissionPath(began.name),
            { project_name: project, new_name: name, description, sensitive },
            motive,
          );
        } else {
          await refuseKnown(api, project, 'permissions', name);
          await api.write(
            'POST',
            '/permissions-service/v1/permissions',
            { project_name: project, name, description, sensitive },
            motive,
          );
        }
        announce(
          <>
            Saved <Name>{name}</Name>.
          </>,
        );
        if (permission && name !== permission.name) go('permission', { name });
      }}
    >
      <TextField
        label="Name"
        required
        autofocus
        value={name}
        onInput={setName}
        hint="For example, document.read. Renaming a permission keeps its grants."
      />
      {!permission && <Resembles kinds={['permissions']} name={name} />}
      <TextField label="Description" rows={2} value={description} onInput={setDescription} />
      <Checkbox
        label="Sensitive: granting it is recorded as an escalation"
        checked={sensitive}
        onChange={setSensitive}
      />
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
  return (
    <Shown reading={permission}>
      {(one) => (
        <>
          <header class="head">
            <div>
              <p class="trail">
                <Link to="permissions">Permissions</Link>
              </p>
              <h1>
                <Name>{one.name}</Name> {one.sensitive && <span class="tag warn">sensitive</span>}
              </h1>
              {one.description && (
                <p class="muted">
                  <bdi>{one.description}</bdi>
                </p>
              )}
            </div>
            <div class="buttons">
              <Link to="resource" with={{ uri: startOf(tenants), permission: one.name, below: 'true' }} class="button">
                View effective access
              </Link>
              {can('permission.update') && tenants.length === 0 && (
                <button type="button" onClick={() => setDialog('edit')}>
                  Edit
                </button>
              )}
              {can('permission.delete') && tenants.length === 0 && (
                <button type="button" class="danger" onClick={() => setDialog('delete')}>
                  Delete
                </button>
              )}
            </div>
          </header>
          <dl class="facts">
            <dt>Used in</dt>
            <dd>
              <GrantCount path={permissionPath(one.id)} />
            </dd>
            <dt>History</dt>
            <dd>
              <Link to="history" with={{ permission: one.id }}>
                View changes and grants
              </Link>
            </dd>
          </dl>
          <Holders permission={one.name} />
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

function Holders({ permission }: { permission: string }) {
  const { project, tenants } = useSession();
  const asked = {
    project_name: project,
    permission,
    resource_uri: startOf(tenants),
    include_below: true,
    stored: true,
  };
  const { pages, closed, isRedacted } = useHolders(`with permission ${permission}`, 'holders', asked);
  return (
    <section aria-labelledby="holders">
      <h2 id="holders">Principals with this permission</h2>
      {isRedacted && <Redacted />}
      <Paged pages={pages} empty={<Empty title="This permission is not granted to anyone" />}>
        {(items) => (
          <>
            <LeftOut {...closed} />
            <AccessTable
              holders={items}
              of="principals"
              uri=""
              caption={`Who has the permission ${inText(permission)}`}
            />
          </>
        )}
      </Paged>
    </section>
  );
}
