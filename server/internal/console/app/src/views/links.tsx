// The linked parents and children of a resource.
import { useState } from 'preact/hooks';
import { limitsText, linkKey, parentLinksOf } from '../links';
import type { ResourceDescription, ResourceLink } from '../messages';
import { RowButton } from '../parts/buttons';
import { Ineffective, LimitTags } from '../parts/links';
import { ResourceEntry } from '../parts/names';
import { Paged } from '../parts/states';
import { usePages } from '../reading';
import { linksOf } from '../resources';
import { isInReach } from '../scopes';
import { useSession } from '../session';
import { inText } from '../words';
import { LinkResource, UnlinkResource } from './linking';

type Action = 'Edit' | 'Move' | 'Unlink';

/** Links shows nothing for a resource that has none. */
export function Links({ resource }: { resource: ResourceDescription }) {
  const { api, project, tenants, can } = useSession();
  const uri = resource.resource_uri;
  const parents = parentLinksOf(resource);
  const children = usePages(`linked children ${uri}`, linksOf(api, project, uri, { children: true }));
  const [dialog, setDialog] = useState<{ action: Action; link: ResourceLink }>();
  const close = () => setDialog(undefined);
  const actionsOf = (link: ResourceLink): Action[] => {
    if (!can('principal.assignment.delete')) return [];
    const mayLink = can('principal.assignment.create') && isInReach(tenants, link.resource_uri);
    if (!mayLink) return ['Unlink'];
    return isInReach(tenants, link.parent_uri) ? ['Edit', 'Move', 'Unlink'] : ['Move', 'Unlink'];
  };
  const list = (links: ResourceLink[], end: 'resource_uri' | 'parent_uri') => (
    <ul class="links">
      {links.map((link) => (
        <li key={linkKey(link)}>
          <div>
            <ResourceEntry uri={link[end]} />
            <LimitTags link={link} />
          </div>
          {actionsOf(link).map((action) => (
            <RowButton
              key={action}
              label={action}
              about={`${inText(link.resource_uri)} from ${inText(link.parent_uri)}${limitsText(link)}`}
              onClick={() => setDialog({ action, link })}
            />
          ))}
        </li>
      ))}
    </ul>
  );
  return (
    <>
      {(parents.length > 0 || !!children.data?.length || children.error) && (
        <div class="relatives">
          <section aria-labelledby="parents">
            <h2 id="parents">Linked parents</h2>
            {parents.length > 0 ? list(parents, 'parent_uri') : <p class="muted">None</p>}
            {parents.length > 0 && resource.closed && <Ineffective />}
          </section>
          <section aria-labelledby="linked">
            <h2 id="linked">Linked children</h2>
            <Paged pages={children} empty={<p class="muted">None</p>}>
              {(links) => list(links, 'resource_uri')}
            </Paged>
          </section>
        </div>
      )}
      {dialog?.action === 'Unlink' && <UnlinkResource link={dialog.link} onClose={close} />}
      {dialog && dialog.action !== 'Unlink' && (
        <LinkResource
          uri={dialog.link.resource_uri}
          previous={dialog.link}
          isMove={dialog.action === 'Move'}
          onClose={close}
        />
      )}
    </>
  );
}
