// The linked parents and children of a resource, and the dialogs that link, move and unlink.
import { useState } from 'preact/hooks';
import { Problem } from '../api';
import type { ResourceLink } from '../messages';
import { RowButton } from '../parts/buttons';
import { ChangeDialog } from '../parts/dialog';
import { EffectOf } from '../parts/effect';
import { LookAlikes, ResourceField } from '../parts/fields';
import { Name, NamedResource, ResourceEntry, Unlinking } from '../parts/names';
import { Paged } from '../parts/states';
import { apply } from '../parts/taking';
import { useDebounced, usePages } from '../reading';
import { isLinkable, linksOf, useResource } from '../resources';
import { isInReach } from '../scopes';
import { useSession } from '../session';
import { inText } from '../words';

/** Links shows nothing for a resource that has none. */
export function Links({ uri, parents, isClosed }: { uri: string; parents: string[]; isClosed: boolean }) {
  const { api, project, tenants, can } = useSession();
  const children = usePages(`linked children ${uri}`, linksOf(api, project, uri, { children: true }));
  const [moved, setMoved] = useState<ResourceLink>();
  const [unlinked, setUnlinked] = useState<ResourceLink>();
  const mayUnlink = can('principal.assignment.delete');
  const list = (links: ResourceLink[], end: keyof ResourceLink) => (
    <ul class="links">
      {links.map((link) => {
        const about = `${inText(link.resource_uri)} from ${inText(link.parent_uri)}`;
        const mayLink = can('principal.assignment.create') && isInReach(tenants, link.resource_uri);
        return (
          <li key={link[end]}>
            <ResourceEntry uri={link[end]} />
            {mayUnlink && mayLink && <RowButton label="Move" about={about} onClick={() => setMoved(link)} />}
            {mayUnlink && <RowButton label="Unlink" about={about} onClick={() => setUnlinked(link)} />}
          </li>
        );
      })}
    </ul>
  );
  const toParents = parents.map((parent) => ({ resource_uri: uri, parent_uri: parent }));
  return (
    <>
      {(parents.length > 0 || !!children.data?.length || children.error) && (
        <div class="relatives">
          <section aria-labelledby="parents">
            <h2 id="parents">Linked parents</h2>
            {parents.length > 0 ? list(toParents, 'parent_uri') : <p class="muted">None</p>}
            {parents.length > 0 && isClosed && <Ineffective />}
          </section>
          <section aria-labelledby="linked">
            <h2 id="linked">Linked children</h2>
            <Paged pages={children} empty={<p class="muted">None</p>}>
              {(links) => list(links, 'resource_uri')}
            </Paged>
          </section>
        </div>
      )}
      {moved && <LinkResource uri={moved.resource_uri} from={moved.parent_uri} onClose={() => setMoved(undefined)} />}
      {unlinked && <UnlinkResource link={unlinked} onClose={() => setUnlinked(undefined)} />}
    </>
  );
}

const Ineffective = () => (
  <p class="warning">This resource is closed, so its links to parents have no effect until you restore inheritance.</p>
);

interface Linked {
  token: string;
  results: Record<string, { changed?: boolean; closed?: boolean }>[];
}

/** LinkResource adds a parent. With from, it is a move: the new parent replaces that one. */
export function LinkResource({ uri, from, onClose }: { uri: string; from?: string; onClose: () => void }) {
  const { api, project, announce } = useSession();
  const [parent, setParent] = useState('');
  const typed = useDebounced(parent);
  const resource = useResource(uri).data;
  const changes = [{ link_resource: { resource_uri: uri, parent_uri: parent, previous_parent_uri: from } }];
  return (
    <ChangeDialog
      title={from ? 'Move to another parent' : 'Link to a parent'}
      action={from ? 'Move' : 'Link'}
      givesAccess
      onClose={onClose}
      run={async (motive) => {
        const { results } = await apply<Linked>(api, changes, motive, project).catch((problem) => {
          if (problem instanceof Problem && problem.reason === 'LINK_NOT_FOUND') api.renew();
          throw problem;
        });
        const { changed, closed } = results[0]?.link_resource ?? {};
        announce(
          <>
            {changed === false ? 'Already linked' : from ? 'Moved' : 'Linked'} <Name>{uri}</Name> to{' '}
            <Name>{parent}</Name>.{closed && ' It is closed, so the link has no effect yet.'}
          </>,
        );
      }}
    >
      <Unlinking>
        <p>
          <NamedResource uri={uri} /> and everything below it will inherit all present and future access to the new
          parent
          {from && (
            <>
              , instead of <NamedResource uri={from} />
            </>
          )}
          . Its path and its own grants do not change. You can undo this from the history.
        </p>
        {resource?.closed && <Ineffective />}
        <ResourceField
          label="New parent"
          value={parent}
          onInput={setParent}
          hint={isLinkable(typed) ? <NamedResource uri={typed} /> : 'Enter a path, or search by display name.'}
        />
      </Unlinking>
      {parent.startsWith('/') && (
        <>
          <LookAlikes uri={parent} />
          <EffectOf changes={changes} />
        </>
      )}
    </ChangeDialog>
  );
}

function UnlinkResource({ link, onClose }: { link: ResourceLink; onClose: () => void }) {
  const { api, project, tenants, announce } = useSession();
  const { resource_uri: uri, parent_uri: parent } = link;
  const changes = [{ unlink_resource: link }];
  return (
    <ChangeDialog
      title="Unlink from a parent"
      action="Unlink"
      isDangerous
      onClose={onClose}
      run={async (motive) => {
        const { results } = await apply<Linked>(api, changes, motive, project);
        announce(
          <>
            {results[0]?.unlink_resource?.changed === false ? 'Already unlinked' : 'Unlinked'} <Name>{uri}</Name> from{' '}
            <Name>{parent}</Name>.
          </>,
        );
      }}
    >
      <Unlinking>
        <p>
          <NamedResource uri={uri} /> will no longer inherit access through its link to <NamedResource uri={parent} />.
          No grants are revoked.
        </p>
      </Unlinking>
      {isInReach(tenants, uri) && isInReach(tenants, parent) ? (
        <p class="muted">You can undo this from the history.</p>
      ) : (
        <p class="warning">You cannot undo this yourself: linking requires admin permissions on both resources.</p>
      )}
      <EffectOf changes={changes} />
    </ChangeDialog>
  );
}
