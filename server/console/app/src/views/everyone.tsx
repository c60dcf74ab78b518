// What everyone has, also somebody without an account.
import { useState } from 'preact/hooks';
import { everyone } from '../everyone';
import { AccessTable } from '../parts/access';
import { LeftOut, useHolders } from '../parts/closed';
import { GrantDialog } from '../parts/grant';
import { Link } from '../parts/names';
import { Empty, Paged } from '../parts/states';
import { useSession } from '../session';

export function EveryoneView() {
  const { project, can } = useSession();
  const [isGranting, setGranting] = useState(false);
  const asked = { project_name: project, principal_id: everyone, include_sources: true, stored: true };
  const { pages, closed } = useHolders('access of everyone', 'resources', asked);
  return (
    <>
      <header class="head">
        <div>
          <p class="trail">
            <Link to="principals">Principals</Link>
          </p>
          <h1>What does everyone have?</h1>
          <p class="muted">Each principal has this, also those that nobody has heard of, and who has no account.</p>
        </div>
        {can('principal.assignment.create') && (
          <div class="buttons">
            <button type="button" class="primary" onClick={() => setGranting(true)}>
              Grant access
            </button>
          </div>
        )}
      </header>
      <Paged pages={pages} empty={<Empty title="Everyone has nothing here" />}>
        {(items) => (
          <>
            <LeftOut closed={closed.below} />
            <AccessTable holders={items} of="resources" caption="What everyone has" />
          </>
        )}
      </Paged>
      {isGranting && <GrantDialog principal={everyone} onClose={() => setGranting(false)} />}
    </>
  );
}
