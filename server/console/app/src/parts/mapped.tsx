// Records that follow the application's tables.
import type { GrantDescriptions, GrantName } from '../messages';
import { useDebounced, useRead } from '../reading';
import { useSession } from '../session';
import { Warning } from './states';

export const Mapped = () => (
  <span class="tag" title="A mapping owns this. Change it in your application.">
    mapped
  </span>
);

export const RevertWarning = () => (
  <Warning>
    A mapping owns this, so its relay will revert the change. Make it in your application instead. In an emergency, use
    a stop.
  </Warning>
);

/** WarnIfMapped is for a dialog that shows no preview unless it is asked to. */
export function WarnIfMapped({ grants }: { grants: GrantName[] }) {
  const { api, project } = useSession();
  const text = useDebounced(JSON.stringify(grants));
  const { data } = useRead(`mapped ${text}`, async (signal) => {
    const asked = { project_name: project, grants: JSON.parse(text) as GrantName[] };
    return asked.grants.length > 0
      ? api.ask<GrantDescriptions>('/access-service/v1/grant-descriptions', asked, signal)
      : undefined;
  });
  return data?.grants.some((one) => one.mapped) ? <RevertWarning /> : null;
}
