// One tenant: its people, plan, freeze, own roles, what it shares, and what has changed.
import { Building2, CircleCheck, FolderTree, History } from 'lucide';
import { useEffect } from 'preact/hooks';
import { useDisplayName } from '../display';
import { everyone } from '../everyone';
import { linkKey } from '../links';
import type { Event, ResourceLink, Source } from '../messages';
import { Given } from '../parts/access';
import { storedGrants } from '../parts/closed';
import { Events } from '../parts/events';
import { Icon } from '../parts/icon';
import { Fact, Head, Table } from '../parts/layout';
import { LimitTags } from '../parts/links';
import { Expires, Link, Listed, Name, NamedResource, Resource, withNames } from '../parts/names';
import { ScopedNames, useScopedIn } from '../parts/scoped';
import { Empty, Shown } from '../parts/states';
import { StoppedPermissions } from '../parts/stops';
import { TenantField } from '../parts/tenant';
import { listOf, readAll, some, useRead } from '../reading';
import { isLinkable, linksOf } from '../resources';
import { stopsOf, useOnlyRequired, withoutBelow } from '../rules';
import { isWithin } from '../scopes';
import { useAddress, useSession } from '../session';
import { useTenant } from '../tenants';
import { number } from '../words';
import { Mappings } from './mappings';
import { People } from './people';

interface Props {
  tenant: string;
}

export function TenantView() {
  const { tenants } = useSession();
  const { set } = useAddress();
  const tenant = useTenant();
  const name = useDisplayName('resource', tenant ?? '');
  const only = tenants.length === 1 ? tenants[0] : undefined;
  useEffect(() => void (only && !tenant && set({ tenant: only })), [tenant]);
  return (
    <>
      <Head
        title={
          tenant
            ? [<Name>{name || tenant}</Name>, name && <span class="path muted">{withNames` ${tenant}`}</span>]
            : 'Tenants'
        }
      >
        {tenant && (
          <>
            <Link to="resource" with={{ uri: tenant }} class="button">
              <Icon of={FolderTree} />
              Browse
            </Link>
            <Link to="check" class="button">
              <Icon of={CircleCheck} />
              Run a check
            </Link>
            <Link to="history" class="button">
              <Icon of={History} />
              All changes
            </Link>
          </>
        )}
      </Head>
      {!only && (
        <div class="filters">
          <TenantField />
        </div>
      )}
      {tenant && isLinkable(tenant) ? (
        <div key={tenant} class="tenant-page">
          <Freeze tenant={tenant} />
          <Overview tenant={tenant} />
          <Mappings tenant={tenant} />
          <People tenant={tenant} />
          <Shared tenant={tenant} />
          <Recent tenant={tenant} />
        </div>
      ) : (
        <Empty title="Choose a tenant" icon={Building2}>
          <p>A tenant is a customer of your application. Enter its display name, or its path, such as /ws/1.</p>
        </Empty>
      )}
    </>
  );
}

export function Freeze({ tenant }: Props) {
  const { api, project } = useSession();
  const stops = useRead(`freeze ${tenant}`, () =>
    readAll(withoutBelow(stopsOf(api, project, tenant, { principal_id: everyone }), tenant)),
  );
  return (
    <Shown reading={stops}>
      {({ all }) =>
        all.map((stop) => (
          <p class="banner warn">
            <strong>Frozen.</strong> Everyone is stopped on <Resource uri={stop.resource_uri} />:{' '}
            <StoppedPermissions stop={stop} />
          </p>
        ))
      }
    </Shown>
  );
}

const shownGrants = 10;

/** Overview has the grants to everyone. Those that only meet requirements are how a plan is stored. */
function Overview({ tenant }: Props) {
  const { api, project } = useSession();
  const asked = { project_name: project, principal_id: everyone, below: tenant, include_sources: true, limit: 100 };
  const grants = useRead(`plan ${tenant}`, (signal) => some(storedGrants(api, 'resources', asked), '', 100, signal));
  const sources = grants.data?.items.flatMap((holder) => holder.sources) ?? [];
  const isOnlyRequired = useOnlyRequired(sources);
  const scoped = useScopedIn(tenant);
  const list = (all: Source[]) => (
    <>
      <Listed>
        {all.slice(0, shownGrants).map((source) => (
          <>
            <Given source={source} />
            {source.resource_uri !== tenant && [' on ', <NamedResource uri={source.resource_uri} />]}{' '}
            <Expires at={[...source.roles, ...source.permissions].find((one) => one.until)?.until} />
          </>
        ))}
      </Listed>
      {all.length > shownGrants || grants.data?.next ? ' …' : all.length === 0 && <span class="muted">None</span>}
    </>
  );
  return (
    <section aria-label="Overview">
      <Shown reading={grants}>
        {() =>
          isOnlyRequired && (
            <dl class="facts">
              <Fact
                label="Plan"
                value={list(sources.filter((one) => isOnlyRequired(one) && isWithin(one.resource_uri, tenant)))}
              />
              <Fact label="Public access" value={list(sources.filter((one) => !isOnlyRequired(one)))} />
            </dl>
          )
        }
      </Shown>
      <Shown reading={scoped}>{(all) => <ScopedNames uri={tenant} all={all} />}</Shown>
    </section>
  );
}

/** No index has only the links that leave a tenant, so this many are read in each direction. */
const readLinks = 10_000;
const shownLinks = 50;

function Shared({ tenant }: Props) {
  const { api, project } = useSession();
  const links = useRead(`shared ${tenant}`, async (signal) => {
    const read = (children: boolean) =>
      some(linksOf(api, project, tenant, { children, include_below: true, limit: 1000 }), '', readLinks, signal);
    const both = await Promise.all([read(false), read(true)]);
    const crosses = (link: ResourceLink) => isWithin(link.resource_uri, tenant) !== isWithin(link.parent_uri, tenant);
    return { all: both.flatMap((one) => one.items).filter(crosses), isCut: both.some((one) => one.next) };
  });
  const end = (uri: string) => (uri ? <NamedResource uri={uri} /> : <span class="muted">Hidden</span>);
  return (
    <section aria-labelledby="shared">
      <h2 id="shared">Shared with other tenants</h2>
      <Shown reading={links}>
        {({ all, isCut }) => (
          <>
            {all.length > 0 && (
              <Table
                rows={all.slice(0, shownLinks)}
                keyOf={linkKey}
                columns={{
                  Resource: (link) => end(link.resource_uri),
                  'Inherits access from': (link) => [end(link.parent_uri), <LimitTags link={link} />],
                }}
              />
            )}
            <p class="muted">
              {all.length > shownLinks && `${number(all.length - shownLinks)} more are not shown. `}
              {isCut
                ? `Only the first ${number(readLinks)} links were read, so more may be shared.`
                : all.length === 0 && 'No stored link that you can see leads into or out of this tenant.'}
            </p>
          </>
        )}
      </Shown>
    </section>
  );
}

function Recent({ tenant }: Props) {
  const { api, project } = useSession();
  const asked = { project_name: project, resource_uri: tenant, max_changes: 5, limit: 5 };
  const events = useRead(`recent ${tenant}`, (signal) =>
    some(listOf<Event>(api, '/history-service/v1/events', 'events', asked), '', 5, signal),
  );
  return (
    <section aria-labelledby="recent">
      <h2 id="recent">Recent changes</h2>
      <Shown reading={events}>
        {({ items }) => (items.length > 0 ? <Events events={items} /> : <p class="muted">The history has none.</p>)}
      </Shown>
    </section>
  );
}
