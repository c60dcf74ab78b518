// Records that follow the application's tables.
import { useState } from 'preact/hooks';
import { everyone } from '../everyone';
import type { GrantDescriptions, GrantName } from '../messages';
import { useDebounced, useRead } from '../reading';
import { useSession } from '../session';
import { command, inText } from '../words';
import { Button, CopyButton } from './buttons';
import { Dialog } from './dialog';

/** WhyCommand shows the command that finds the rows behind access. It takes a principal, or those of a check. */
export function WhyCommand({ of }: { of: [string] | [principal: string, permission: string, uri: string] }) {
  const text = command('sync why', ...of);
  return (
    <div class="command">
      <code>{text}</code>
      <CopyButton text={text} />
    </div>
  );
}

const owned = 'A mapping owns this. Change it in your application.';

/** Mapped marks an entry of a list, and leads to the command. That takes a name, which everyone does not have. */
export function Mapped({ principal }: { principal: string }) {
  const [isOpen, setOpen] = useState(false);
  if (principal === everyone)
    return (
      <span class="tag" title={owned}>
        mapped
      </span>
    );
  return (
    <>
      <Button
        label="mapped"
        class="tag"
        title={owned}
        aria-label={`mapped: find the rows of ${inText(principal)}`}
        onClick={() => setOpen(true)}
      />
      {isOpen && (
        <Dialog title="Find the row" onClose={() => setOpen(false)}>
          <p>{owned} For the table and key of each row, run:</p>
          <WhyCommand of={[principal]} />
        </Dialog>
      )}
    </>
  );
}

const grantsPerRequest = 500;

/** useIsMapped says whether a mapping owns one of some grants or memberships, as far as that is known. */
export function useIsMapped(grants: GrantName[]) {
  const { api, project, can } = useSession();
  const text = useDebounced(JSON.stringify(grants));
  const { data } = useRead(`mapped ${text}`, async (signal) => {
    const all = can('principal.list') ? (JSON.parse(text) as GrantName[]) : [];
    for (let first = 0; first < all.length; first += grantsPerRequest) {
      const asked = { project_name: project, grants: all.slice(first, first + grantsPerRequest) };
      const described = await api.ask<GrantDescriptions>('/access-service/v1/grant-descriptions', asked, signal);
      if (described.grants.some((one) => one.mapped)) return true;
    }
    return false;
  });
  return !!data;
}
