// What everyone has, also somebody without an account.
import { Globe, Plus } from 'lucide';
import { useState } from 'preact/hooks';
import { everyone } from '../everyone';
import { AccessTable } from '../parts/access';
import { LeftOut, useHolders } from '../parts/closed';
import { GrantDialog } from '../parts/grant';
import { Icon } from '../parts/icon';
import { Redacted } from '../parts/links';
import { Link } from '../parts/names';
import { Empty, Paged } from '../parts/states';
import { useSession } from '../session';

export function EveryoneView() {
  const { project, tenants, can } = useSession();
  const [isGranting, setGranting] = useState(false);
  const asked = {
    project_name: project,
    principal_id: everyone,
    below: tenants[0],
    include_sources: true,
    stored: true,
  };
  const { pages, closed, isRedacted } = useHolders('access of everyone', 'resources', asked);
  return (
    <>
      <header class="head">
        <div>
          <p class="trail">
            <Link to="principals">Principals</Link>
          </p>
          <h1>Public access</h1>
          <p class="muted">Grants to everyone apply to every principal and to anonymous users.</p>
        </div>
        {can('principal.assignment.create') && (
          <div class="buttons">
            <button type="button" class="primary" onClick={() => setGranting(true)}>
              <Icon of={Plus} />
              Grant access
            </button>
          </div>
        )}
      </header>
      {isRedacted && <Redacted>The resources that inherit them are still listed.</Redacted>}
      <Paged pages={pages} empty={<Empty title="No public grants" icon={Globe} />}>
        {(items) => (
          <>
            <LeftOut {...closed} />
            <AccessTable holders={items} of="resources" caption="Public grants" />
          </>
        )}
      </Paged>
      {isGranting && <GrantDialog principal={everyone} onClose={() => setGranting(false)} />}
    </>
  );
}
