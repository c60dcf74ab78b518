// The dialog that sets or removes the display name of a resource.
import { useState } from 'preact/hooks';
import { ChangeDialog } from '../parts/dialog';
import { TextField } from '../parts/fields';
import { Name } from '../parts/names';
import { apply } from '../parts/taking';
import { useSession } from '../session';

export function SetDisplayName({ uri, current, onClose }: { uri: string; current: string; onClose: () => void }) {
  const { api, project, announce } = useSession();
  const [text, setText] = useState(current);
  const name = text.trim();
  return (
    <ChangeDialog
      title="Set display name"
      action="Save"
      onClose={onClose}
      run={async (motive) => {
        await apply(api, [{ set_display_name: { resource_uri: uri, display_name: name } }], motive, project);
        announce(
          <>
            {name ? 'Set' : 'Removed'} the display name of <Name>{uri}</Name>.
          </>,
        );
      }}
    >
      <p>
        A display name helps people find <Name>{uri}</Name>. It does not affect access.
      </p>
      <TextField label="Display name" value={text} onInput={setText} hint="Leave it empty to remove the name." />
    </ChangeDialog>
  );
}
