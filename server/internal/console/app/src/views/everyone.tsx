// What everyone has, also somebody without an account.
import { Globe, Plus } from 'lucide';
import { useState } from 'preact/hooks';
import { everyone } from '../everyone';
import { Button } from '../parts/buttons';
import { useHolders } from '../parts/closed';
import { GrantDialog } from '../parts/grant';
import { Holders } from '../parts/holders';
import { Head } from '../parts/layout';
import { Link } from '../parts/names';
import { Empty } from '../parts/states';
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
    accept_limited_links: true,
  };
  const list = useHolders('access of everyone', 'resources', asked);
  return (
    <>
      <Head
        trail={<Link to="principals">Principals</Link>}
        title="Public access"
        hint="Grants to everyone apply to every principal and to anonymous users."
      >
        {can('principal.assignment.create') ? (
          <Button label="Grant access" icon={Plus} class="primary" onClick={() => setGranting(true)} />
        ) : undefined}
      </Head>
      <Holders
        list={list}
        of="resources"
        caption="Public grants"
        empty={<Empty title="No public grants" icon={Globe} />}
      />
      {isGranting && <GrantDialog principal={everyone} onClose={() => setGranting(false)} />}
    </>
  );
}
