// The dialog that grants.
import { useState } from 'preact/hooks';
import { Problem, permissionPath, rolePath, type Api } from '../api';
import { everyone } from '../everyone';
import type { Permission, Role } from '../messages';
import { useRead } from '../reading';
import { isOnlyRequired, permissionsOf, requiring, usePermissions, useReserved } from '../rules';
import { useSession } from '../session';
import { ChangeDialog } from './dialog';
import { EffectIfAsked } from './effect';
import { Checkbox, LookAlikes, NameField, NamesField, Resembles, ResourceField } from './fields';
import { Name, Names, Until } from './names';
import { Warning } from './states';
import { apply } from './taking';
import { UntilField } from './until';
import { isLinkable } from '../resources';

interface GrantProps {
  principal?: string;
  resource?: string;
  permission?: string;
  onClose: () => void;
}

/** readSensitive returns the sensitive permissions among those that are to be given, and when the roles were read. */
async function readSensitive(api: Api, project: string, roles: string[], permissions: string[], signal: AbortSignal) {
  const named = { project_name: project };
  const [ofRoles, direct] = await Promise.all([
    Promise.all(roles.map((role) => api.get<Role & { token?: string }>(rolePath(role), named, signal))),
    Promise.all(permissions.map((name) => api.get<Permission>(permissionPath(name), named, signal))),
  ]);
  const all = [...ofRoles.flatMap((role) => role.permissions), ...direct];
  return {
    sensitive: [...new Set(all.flatMap((permission) => (permission.sensitive ? permission.name : [])))],
    tokens: ofRoles.flatMap((role) => role.token ?? []),
  };
}

/** useSensitive returns what readSensitive does. Giving such a permission is an escalation. */
export function useSensitive(roles: string[], permissions: string[]): { sensitive: string[]; tokens: string[] } {
  const { api, project } = useSession();
  const { data } = useRead(`sensitive ${roles} ${permissions}`, (signal) =>
    readSensitive(api, project, roles, permissions, signal),
  );
  return data ?? { sensitive: [], tokens: [] };
}

export const Sensitive = ({ all }: { all: string[] }) =>
  all.length === 0 ? null : (
    <Warning>
      Includes sensitive permissions: <Names all={all} />. This is recorded as an escalation and requires a reason.
    </Warning>
  );

/**
 * Public warns of a grant to everyone, unless its permissions exist only as requirements: each is required by another, and is
 * reserved or requires nothing itself. What cannot be read counts as public.
 */
function Public({ roles, permissions }: { roles: string[]; permissions: string[] }) {
  const { api, project } = useSession();
  const { data: all = [] } = usePermissions();
  const { data: given = [] } = useRead(`given ${roles} ${permissions}`, async (signal) => {
    const read = await Promise.all(
      roles.map((role) => api.get<Role>(rolePath(role), { project_name: project }, signal)),
    );
    return [...new Set([...permissions, ...read.flatMap(permissionsOf)])];
  });
  const required = all.filter((one) => given.includes(one.name) && isOnlyRequired(all, one));
  if (given.length === 0 || required.length < given.length)
    return <Warning>This grant is public: it applies to every principal and to anonymous users.</Warning>;
  return (
    <p class="muted" role="status">
      Everyone will meet the requirement of <Names all={given} />, and still needs a grant of what requires it. Where
      everyone already has <Names all={[...new Set(given.flatMap((name) => requiring(all, name)))]} />, that becomes
      public.
      {/* An application may check it too, like a permission to read that the one to edit requires. */}
      {required.some((one) => !one.reserved) &&
        ' Anonymous users will also pass a direct check of the required permission.'}
    </p>
  );
}

interface Assigned {
  token: string;
  results: { grant: { changed?: boolean } }[];
}

export function GrantDialog({ principal = '', resource = '', permission, onClose }: GrantProps) {
  const { api, project, tenants, announce } = useSession();
  const [name, setName] = useState(principal === everyone ? '' : principal);
  const [isEveryone, setEveryone] = useState(principal === everyone);
  const who = isEveryone ? everyone : name;
  const [where, setWhere] = useState(resource);
  const [roles, setRoles] = useState<string[]>([]);
  const [permissions, setPermissions] = useState<string[]>(permission ? [permission] : []);
  const [until, setUntil] = useState('');
  const { sensitive, tokens } = useSensitive(roles, permissions);
  const reserved = useReserved(tenants.length > 0);
  const grant = { user_id: who, resource_uri: where, roles, permissions };
  return (
    <ChangeDialog
      needsReason={sensitive.length > 0}
      title="Grant access"
      action="Grant"
      givesAccess
      onClose={onClose}
      run={async (motive, signal) => {
        if (roles.length + permissions.length === 0) throw new Error('Choose a role or a permission.');
        // The warning of sensitive permissions is reviewed even if the preview stays folded.
        const reviewed = [...(motive.reviewed ?? [])];
        if (tokens.length > 0) {
          const current = await readSensitive(api, project, roles, permissions, signal);
          if (current.sensitive.some((name) => !sensitive.includes(name)))
            throw new Problem('a role has gained a sensitive permission', 400, 'CHANGED_SINCE', {});
          reviewed.push(...current.tokens);
        }
        const changes = [{ grant, ...(until && { until }) }];
        const { results } = await apply<Assigned>(api, changes, { ...motive, reviewed }, project);
        announce(
          results[0]?.grant.changed === false ? (
            <>
              <Name>{who}</Name> already has this access{until && ', with the same or a later expiry'}.
            </>
          ) : (
            <>
              Granted access to <Name>{who}</Name> on <Name>{where}</Name>
              {until && ' '}
              <Until at={until} />.
            </>
          ),
        );
      }}
    >
      <NameField
        label="Principal"
        kinds={['principals', 'groups']}
        usableOn={where}
        required
        disabled={isEveryone}
        autofocus={!principal}
        value={isEveryone ? '' : name}
        onInput={setName}
        hint="A user, service or group, such as usr_123 or group:finance"
      />
      {!isEveryone && <Resembles kinds={['principals', 'groups']} name={name} />}
      <Checkbox label="Everyone (public access)" checked={isEveryone} onChange={setEveryone} />
      {isEveryone && <Public roles={roles} permissions={permissions} />}
      <ResourceField
        label="Resource"
        value={where}
        onInput={setWhere}
        hint="A path, such as /payroll. Everything below it inherits the grant."
      />
      <LookAlikes uri={where} />
      <div class="pair">
        <NamesField label="Roles" kinds={['roles']} usableOn={where} values={roles} onChange={setRoles} />
        <NamesField
          label="Permissions"
          kinds={['permissions']}
          values={permissions}
          onChange={setPermissions}
          without={reserved}
        />
      </div>
      <UntilField value={until} onChange={setUntil} />
      <Sensitive all={sensitive} />
      <EffectIfAsked
        changes={who && where && roles.length + permissions.length > 0 ? [{ grant }] : []}
        grants={
          who && isLinkable(where) && roles.length + permissions.length > 0
            ? [{ principal_id: who, resource_uri: where }]
            : []
        }
      />
    </ChangeDialog>
  );
}
