// Stops on resources: their table, and the dialogs that place and lift them.
import { useState } from 'preact/hooks';
import { everyone } from '../everyone';
import type { ResourceStop } from '../messages';
import { usePages, type ReadPage } from '../reading';
import { isLinkable } from '../resources';
import { isOwnStop, stopKey } from '../rules';
import { unlessDenied } from '../scopes';
import { useSession } from '../session';
import { inText } from '../words';
import { RowButton } from './buttons';
import { ChangeDialog } from './dialog';
import { EffectOf } from './effect';
import { Checkbox, Choice, LookAlikes, NameField, NamesField, Resembles, ResourceField } from './fields';
import { Table } from './layout';
import { NamedResource, Names, PermissionName, Principal, PrincipalEntry, Unlinking, withNames } from './names';
import { Paged, Warning } from './states';
import { apply } from './taking';
import { Mapped } from './mapped';

export const StoppedPermissions = ({ stop }: { stop: ResourceStop }) =>
  stop.permissions.length > 0 ? (
    <Names all={stop.permissions} as={(name) => <PermissionName name={name} />} />
  ) : (
    <>all permissions</>
  );

export function useMayStart() {
  const { tenants, can } = useSession();
  return (stop: ResourceStop) => can('principal.assignment.create') && isOwnStop(tenants, stop);
}

export const StopsTable = ({ stops, onStart }: { stops: ResourceStop[]; onStart?: (stop: ResourceStop) => void }) => {
  const mayStart = useMayStart();
  return (
    <Table
      caption="Stops"
      rows={stops}
      keyOf={stopKey}
      columns={{
        Principal: (stop) => <PrincipalEntry id={stop.principal_id} />,
        Resource: (stop) => <NamedResource uri={stop.resource_uri} />,
        Denies: (stop) => [
          <StoppedPermissions stop={stop} />,
          stop.mapped && [' ', <Mapped principal={stop.principal_id} />],
        ],
      }}
      actions={
        onStart &&
        ((stop) =>
          mayStart(stop) && (
            <RowButton
              label="Start"
              about={`${inText(stop.principal_id)} on ${inText(stop.resource_uri)} for ${stop.permissions.join(', ') || 'all permissions'}`}
              onClick={() => onStart(stop)}
            />
          ))
      }
    />
  );
};

/** Stops is a section of a page. It shows nothing if there are none, or if the caller may not list them. */
export function Stops({ about, read }: { about: string; read: ReadPage<ResourceStop> }) {
  const pages = usePages(`stops ${about}`, unlessDenied(read));
  const [started, setStarted] = useState<ResourceStop>();
  return (
    <>
      {(!!pages.data?.length || pages.error) && (
        <section aria-labelledby="stops">
          <h2 id="stops">Stops</h2>
          <p class="muted">A stop denies access on and below its resource, whatever is granted.</p>
          <Paged pages={pages} empty={null}>
            {(stops) => <StopsTable stops={stops} onStart={setStarted} />}
          </Paged>
        </section>
      )}
      {started && <StartDialog stop={started} onClose={() => setStarted(undefined)} />}
    </>
  );
}

interface Receipt {
  token: string;
  changed?: boolean | null;
  remaining: { resource_uri: string; permissions: string[] }[];
  more_remaining: boolean;
}

interface StopProps {
  principal?: string;
  resource?: string;
  onClose: () => void;
}

export function StopDialog({ principal = '', resource = '', onClose }: StopProps) {
  const { api, project, tenants, announce, warn } = useSession();
  const [name, setName] = useState(principal);
  const [isEveryone, setEveryone] = useState(false);
  const [uri, setUri] = useState(resource);
  const [extent, setExtent] = useState<'all' | 'some'>('all');
  const [permissions, setPermissions] = useState<string[]>([]);
  const who = isEveryone ? everyone : name;
  // To the API, no permissions means all.
  const isChosen = extent === 'all' || permissions.length > 0;
  const stop = { principal_id: who, resource_uri: uri, permissions: extent === 'all' ? [] : permissions };
  return (
    <ChangeDialog
      title="Stop on a resource"
      action="Place stop"
      isDangerous
      onClose={onClose}
      run={async (motive) => {
        if (!isChosen) throw new Error('Choose a permission.');
        // Unlike a transaction, this call waits until every node denies, and reports the access that remains.
        const path = '/access-service/v1/resources/stop';
        const receipt = await api.write<Receipt>('POST', path, { project_name: project, ...stop }, motive);
        announce(
          receipt.changed === false
            ? withNames`${who} is already stopped on ${uri}.`
            : [withNames`Stopped ${who} on ${uri}`, ` for ${stop.permissions.join(', ') || 'all permissions'}.`],
        );
        warn([
          ...receipt.remaining.map(
            (one) =>
              `${isEveryone ? 'Somebody' : inText(who)} still has ${one.permissions.join(', ')} on the linked resource ${inText(one.resource_uri)}, by another route.`,
          ),
          ...(receipt.more_remaining ? ['Access may remain on linked resources that could not be listed.'] : []),
        ]);
      }}
    >
      <p>
        A stop suspends access on and below a resource, and what is inherited through it by links. Grants are kept, and
        apply again when you lift the stop.
      </p>
      <NameField
        label="Principal"
        kinds={['principals']}
        required
        disabled={isEveryone}
        value={isEveryone ? '' : name}
        onInput={setName}
        hint="A user or service. Groups cannot be stopped."
      />
      {!isEveryone && <Resembles kinds={['principals']} name={name} />}
      {tenants.length === 0 && <Checkbox label="Everyone" checked={isEveryone} onChange={setEveryone} />}
      <ResourceField label="Resource" value={uri} onInput={setUri} hint="For example, /ws/1" />
      <LookAlikes uri={uri} />
      <Choice
        label="Deny"
        value={extent}
        options={[
          ['all', 'All permissions'],
          ['some', 'Selected permissions'],
        ]}
        onChange={setExtent}
      />
      {extent === 'some' && (
        <NamesField
          label="Permissions"
          kinds={['permissions']}
          values={permissions}
          onChange={setPermissions}
          hint="Press Enter to add each name. Permissions that require them are denied too."
        />
      )}
      {who && isLinkable(uri) && isChosen && <EffectOf changes={[{ stop_on_resource: stop }]} />}
    </ChangeDialog>
  );
}

interface StartProps {
  stop: ResourceStop;
  /** The only permission to select at first, if the stop names it. */
  permission?: string;
  onClose: () => void;
}

export function StartDialog({ stop, permission = '', onClose }: StartProps) {
  const { api, project, announce } = useSession();
  const { principal_id: who, resource_uri: uri, permissions: stopped } = stop;
  const [permissions, setPermissions] = useState(stopped.includes(permission) ? [permission] : stopped);
  const isChosen = stopped.length === 0 || permissions.length > 0;
  // The principal can have a stop of each kind there, and only this one is lifted.
  const start = { principal_id: who, resource_uri: uri, permissions, keep_limited: stopped.length === 0 };
  const changes = [{ start_on_resource: start }];
  return (
    <ChangeDialog
      title="Start on a resource"
      action="Lift stop"
      givesAccess
      needsReason // It can be an escalation, and somebody had a reason to place it.
      onClose={onClose}
      run={async (motive) => {
        if (!isChosen) throw new Error('Choose a permission.');
        await apply(api, changes, motive, project);
        announce(withNames`Lifted the stop of ${who} on ${uri}.`);
      }}
    >
      <Unlinking>
        <p>
          This lifts the stop of <Principal id={who} /> on <NamedResource uri={uri} /> for{' '}
          {stopped.length > 1 ? 'the selected permissions' : <StoppedPermissions stop={stop} />}. Other stops still
          apply.
        </p>
      </Unlinking>
      {stop.mapped && (
        <Warning>A mapping has placed this stop. What its rows deny stays denied until you change them.</Warning>
      )}
      {stopped.length > 1 &&
        stopped.map((name) => (
          <Checkbox
            key={name}
            label={name}
            checked={permissions.includes(name)}
            onChange={(isOn) =>
              setPermissions(isOn ? [...permissions, name] : permissions.filter((one) => one !== name))
            }
          />
        ))}
      {isChosen && <EffectOf changes={changes} />}
    </ChangeDialog>
  );
}
