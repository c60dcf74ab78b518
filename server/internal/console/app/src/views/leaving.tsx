// A principal leaves one tenant, and keeps what it has in all others.
import { useState } from 'preact/hooks';
import { ChangeDialog } from '../parts/dialog';
import { EffectOf } from '../parts/effect';
import { LookAlikes, NameField, Resembles, ResourceField } from '../parts/fields';
import { Name } from '../parts/names';
import { latest, readRemaining, sentence, Staying } from '../parts/remaining';
import { makeWhole } from '../parts/taking';
import { useDebounced, useRead } from '../reading';
import { isLinkable } from '../resources';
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
  const typedWho = useDebounced(who);
  const typedUri = useDebounced(uri.replace(/\/$/, ''));
  const change = { remove_principal_from_resource: { project_name: project, principal_id: who, resource_uri: uri } };
  return (
    <ChangeDialog
      title="Remove from a resource"
      action="Remove"
      isDangerous
      onClose={onClose}
      run={async (motive, signal) => {
        const { total, isDone } = await api.all(() => makeWhole(api, change, motive, signal));
        const rest = !isDone
          ? ' Some remain.'
          : await readRemaining(api, project, who, { resource_uri: uri, ...latest }).then(
              ({ summary }) => ` ${sentence(summary)}`,
              () => ' Could not check whether other access remains.',
            );
        announce(
          total === 0 && isDone ? (
            <>
              <Name>{who}</Name> has no grants or memberships on <Name>{uri}</Name>. Nothing was removed.{rest}
            </>
          ) : (
            <>
              Removed {count(total, 'grant or membership', 'grants and memberships')} of <Name>{who}</Name> from{' '}
              <Name>{uri}</Name>.{rest}
            </>
          ),
        );
      }}
    >
      <p>
        This revokes the principal’s grants on and below the resource, and removes it from the groups whose scope is
        there. Access from parent resources, links, wildcards and other groups is not affected.
      </p>
      <NameField label="Principal" kinds={['principals']} required value={who} onInput={setWho} />
      <Resembles kinds={['principals']} name={who} />
      <ResourceField label="Resource" value={uri} onInput={setUri} hint="For example, /ws/1" />
      <LookAlikes uri={uri} />
      {typedWho && isLinkable(typedUri) && <Remaining principal={typedWho} uri={typedUri} />}
      {who && uri && <EffectOf changes={[change]} />}
    </ChangeDialog>
  );
}

function Remaining({ principal, uri }: { principal: string; uri: string }) {
  const { api, project } = useSession();
  const { data, error } = useRead(
    `remaining ${principal}\n${uri}`,
    (signal) => readRemaining(api, project, principal, { resource_uri: uri }, signal),
    { once: true },
  );
  if (error) return <p class="warning">Could not list the access that remains: {error.message}</p>;
  return data ? <Staying access={data} /> : null;
}
