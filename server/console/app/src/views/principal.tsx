// What a principal has, everywhere and why.
import { useState } from 'preact/hooks';
import { AccessTable } from '../parts/access';
import { LeftOut, storedGrants, useHolders } from '../parts/closed';
import { Resembles } from '../parts/fields';
import { GrantDialog } from '../parts/grant';
import { Link, Listed, Name, Principal, Until } from '../parts/names';
import { Empty, Paged } from '../parts/states';
import { providerOf, readGroups, some, useRead } from '../reading';
import { useAddress, useKept, useSession } from '../session';
import { inText } from '../words';
import { GroupParts } from './groups';
import { ProofOf, RemoveAll, type Proof } from './removal';

const isGroup = (name: string) => name.startsWith('group:');

export function PrincipalView() {
  const { api, me, project, can } = useSession();
  const { query } = useAddress();
  const id = query.id ?? '';
  const [dialog, setDialog] = useState<'grant' | 'remove'>();
  const [proof, setProof] = useKept<Proof | undefined>(`proof ${id}`, undefined);
  const asked = { project_name: project, principal_id: id, include_sources: true, stored: true };
  const { pages: access, closed } = useHolders(`access ${id}`, 'resources', asked);
  const groups = useRead(`groups of ${id}`, () => readGroups(api, project, id));
  const provider = useRead(`provider of ${id}`, () => providerOf(me, id), { once: true }).data;
  const mayRemove = can('principal.assignment.delete') || can('group.update');
  return (
    <>
      <header class="head">
        <div>
          <p class="trail">{isGroup(id) ? <Link to="groups">Groups</Link> : <Link to="principals">Principals</Link>}</p>
          <h1>
            What does <Name>{id}</Name> have?
          </h1>
          {/* It is always there, so that the buttons stay where they are. */}
          <p class="muted">
            {groups.data && !groups.data.length && !provider && 'In no group'}
            {groups.data && groups.data.length > 0 && (
              <>
                Member of{' '}
                <Listed>
                  {groups.data.map((group) => (
                    <>
                      <Principal id={group.name} /> <Until at={group.until} />
                    </>
                  ))}
                </Listed>
              </>
            )}
            &nbsp;
          </p>
        </div>
        <div class="buttons">
          {can('principal.assignment.create') && (
            <button type="button" class="primary" onClick={() => setDialog('grant')}>
              Grant access
            </button>
          )}
          {mayRemove && (
            <button type="button" class="danger" onClick={() => setDialog('remove')}>
              Remove everything
            </button>
          )}
          <Link to="history" with={{ principal: id }} class="button">
            History
          </Link>
        </div>
      </header>
      <Resembles kinds={['principals', 'groups']} name={id} link={(other) => <Principal id={other} />} />
      {provider && !isGroup(id) && (
        <p class="banner">
          This person signs in at <Name>{provider}</Name>, and also has what their groups there have. To end that,
          remove them from those groups, or deactivate them there.
        </p>
      )}
      {access.data?.some((holder) => holder.stopped) && (
        <p class="banner">
          <Name>{id}</Name> is stopped or deactivated, so every check is denied. The grants below are still stored, and
          apply again once that is lifted.
        </p>
      )}
      {proof && <ProofOf proof={proof} />}
      {isGroup(id) && <GroupParts name={id} />}
      <section aria-labelledby="has">
        <h2 id="has">
          In project <Name>{project}</Name>
        </h2>
        <Paged
          pages={access}
          empty={
            <Empty
              title={
                <>
                  <Name>{id}</Name> has nothing here
                </>
              }
            >
              {can('principal.assignment.create') && (
                <button type="button" onClick={() => setDialog('grant')}>
                  Grant access
                </button>
              )}
            </Empty>
          }
        >
          {(items) => (
            <>
              <LeftOut closed={closed.below} />
              <AccessTable holders={items} of="resources" caption={`What ${inText(id)} has`} />
            </>
          )}
        </Paged>
      </section>
      <Elsewhere id={id} />
      {dialog === 'grant' && <GrantDialog principal={id} onClose={() => setDialog(undefined)} />}
      {dialog === 'remove' && <RemoveAll id={id} onClose={() => setDialog(undefined)} onProof={setProof} />}
    </>
  );
}

/** Elsewhere says in which other projects a principal has something. */
function Elsewhere({ id }: { id: string }) {
  const { api, project, projects } = useSession();
  const [found, setFound] = useState<string[]>([]);
  const search = useRead(
    `elsewhere ${id}`,
    async (signal) => {
      const all: string[] = [];
      for (const other of projects.filter((other) => other !== project)) {
        const list = storedGrants(api, 'resources', { project_name: other, principal_id: id, limit: 1 });
        const { items } = await some(list, '', 1, signal);
        if (items.length > 0) all.push(other);
        setFound([...all]);
      }
      return all;
    },
    { once: true },
  );
  if (found.length === 0) return null;
  return (
    <section aria-labelledby="elsewhere">
      <h2 id="elsewhere">In other projects</h2>
      <ul class="plain grid">
        {found.map((other) => (
          <li key={other}>
            <Link to="principal" with={{ id, project: other }}>
              <Name>{other}</Name>
            </Link>
          </li>
        ))}
      </ul>
      {!search.data && <p class="muted">Still looking …</p>}
    </section>
  );
}
