// A principal leaves one tenant, and keeps what it has in all others.
import { useState } from 'preact/hooks';
import { ChangeDialog } from '../parts/dialog';
import { EffectOf } from '../parts/effect';
import { LookAlikes, NameField, Resembles } from '../parts/fields';
import { Name } from '../parts/names';
import { makeWhole } from '../parts/taking';
import { useSession } from '../session';
import { count } from '../words';

interface Props {
  principal?: string;
  resource?: string;
  onClose: () => void;
}

export function RemoveFromResource({ principal = '', resource = '', onClose }: Props) {
  const { api, project, announce } = useSession();
  const [who, setWho] = useState(principal);
  const [uri, setUri] = useState(resource);
  const change = { remove_principal_from_resource: { project_name: project, principal_id: who, resource_uri: uri } };
  return (
    <ChangeDialog
      title="Remove from a resource"
      action="Remove"
      isDangerous
      onClose={onClose}
      run={async (motive, signal) => {
        const { total, isDone } = await api.all(() => makeWhole(api, change, motive, signal));
        announce(
          total === 0 && isDone ? (
            <>
              <Name>{who}</Name> has no grants or memberships on <Name>{uri}</Name>. Nothing was removed.
            </>
          ) : (
            <>
              Removed {count(total, 'grant or membership', 'grants and memberships')} of <Name>{who}</Name> from{' '}
              <Name>{uri}</Name>.{!isDone && ' Some remain.'}
            </>
          ),
        );
      }}
    >
      <p>
        This revokes the principal’s grants on and below the resource, and removes it from the groups whose scope is
        there. Access from parent resources, wildcards and other groups is not affected.
      </p>
      <NameField label="Principal" kinds={['principals']} required value={who} onInput={setWho} />
      <Resembles kinds={['principals']} name={who} />
      <NameField
        label="Resource"
        kinds={['resource_uris']}
        required
        value={uri}
        onInput={setUri}
        hint="For example, /ws/1"
      />
      <LookAlikes uri={uri} />
      {who && uri && <EffectOf changes={[change]} />}
    </ChangeDialog>
  );
}
