// Everybody who has something.
import { Globe, Plus, SearchX, User } from 'lucide';
import { useState } from 'preact/hooks';
import { Filter } from '../parts/fields';
import { GrantDialog } from '../parts/grant';
import { Icon } from '../parts/icon';
import { Link, PrincipalEntry } from '../parts/names';
import { Empty, Paged } from '../parts/states';
import { useNames } from '../parts/suggestions';
import { listOf, useDebounced, usePages } from '../reading';
import { useAddress, useSession } from '../session';

export function PrincipalsView() {
  const { api, project, can } = useSession();
  const { query, set } = useAddress();
  const [isGranting, setGranting] = useState(false);
  const search = useDebounced((query.search ?? '').trim());
  const principals = usePages(
    `principals ${search}`,
    listOf<string>(api, '/permissions-service/v1/permissions/principals', 'principals', {
      project_name: project,
      search,
      limit: 100,
    }),
  );
  // Who has access only through a group was granted nothing: the search finds them, too.
  const members = useNames(query.search ?? '', ['principals']).names.filter((name) => !principals.data?.includes(name));
  const grant = can('principal.assignment.create') && (
    <button type="button" class="primary" onClick={() => setGranting(true)}>
      <Icon of={Plus} />
      Grant access
    </button>
  );
  return (
    <>
      <header class="head">
        <div>
          <h1>Principals</h1>
          <p class="muted">Users, services and groups with grants. Filter by name to also find group members.</p>
        </div>
        <div class="buttons">
          <Link to="everyone" class="button">
            <Icon of={Globe} />
            Public access
          </Link>
          {grant}
        </div>
      </header>
      <div class="filters">
        <Filter value={query.search ?? ''} onInput={(text) => set({ search: text })} />
      </div>
      <Paged
        pages={principals}
        empty={
          search ? (
            members.length > 0 ? null : (
              <Empty title="No matching principals" icon={SearchX} />
            )
          ) : (
            <Empty title="No principals yet" icon={User}>
              <p>A principal appears here with its first grant. You do not need to create it.</p>
              {grant}
            </Empty>
          )
        }
      >
        {(items) => (
          <ul class="plain grid">
            {items.map((id) => (
              <li key={id}>
                <PrincipalEntry id={id} />
              </li>
            ))}
          </ul>
        )}
      </Paged>
      {members.length > 0 && (
        <section aria-labelledby="members">
          <h2 id="members">Group members without direct grants</h2>
          <ul class="plain grid">
            {members.map((id) => (
              <li key={id}>
                <PrincipalEntry id={id} />
              </li>
            ))}
          </ul>
        </section>
      )}
      {isGranting && <GrantDialog onClose={() => setGranting(false)} />}
    </>
  );
}
