// The dialog that sets or removes the display name of a resource or a principal.
import type { Api } from '../api';
import { newest, unchangedSince, useEdit } from '../editing';
import { ChangeDialog } from '../parts/dialog';
import { TextField } from '../parts/fields';
import { Name } from '../parts/names';
import { apply } from '../parts/taking';
import { useSession } from '../session';

interface Props {
  kind: 'resource' | 'principal';
  /** The path or the ID. */
  of: string;
  current: string;
  onClose: () => void;
}

type Descriptions = Record<'resources' | 'principals', { display_name: string }[] | undefined> & { token: string };

async function readDisplayName(api: Api, project: string, kind: Props['kind'], of: string) {
  const named = kind === 'resource' ? { resource_uris: [of] } : { principal_ids: [of] };
  const asked = { project_name: project, ...named, ...newest };
  const answer = await api.ask<Descriptions>(`/access-service/v1/${kind}-descriptions`, asked);
  return { fields: { text: answer[`${kind}s`]?.[0]?.display_name ?? '' }, token: answer.token };
}

export function SetDisplayName({ kind, of, current, onClose }: Props) {
  const { api, project, announce } = useSession();
  const read = () => readDisplayName(api, project, kind, of);
  const { fields, set, save } = useEdit({ shown: { text: current }, labels: { text: 'Display name' }, read });
  const name = fields.text.trim();
  const change =
    kind === 'resource'
      ? { set_display_name: { resource_uri: of, display_name: name } }
      : { set_principal_name: { principal_id: of, display_name: name } };
  return (
    <ChangeDialog
      title="Set display name"
      action="Save"
      onClose={onClose}
      run={async (motive) => {
        await save((token) => apply(api, [unchangedSince(token), change], motive, project));
        announce(
          <>
            {name ? 'Set' : 'Removed'} the display name of <Name>{of}</Name>.
          </>,
        );
      }}
    >
      <p>
        A display name helps people find <Name>{of}</Name>. It does not affect access.
      </p>
      <TextField
        label="Display name"
        value={fields.text}
        onInput={set('text')}
        hint="Leave it empty to remove the name."
      />
    </ChangeDialog>
  );
}
