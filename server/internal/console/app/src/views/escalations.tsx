// Who was given something dangerous, and who could give it.
import { ShieldCheck } from 'lucide';
import { isSameLink, linkIn, parentLinksOf } from '../links';
import type { Change, Event } from '../messages';
import { Stopped, readGrant } from '../parts/access';
import { Events, isOfLink } from '../parts/events';
import { KeyName, readAdmins } from '../parts/keys';
import { Head } from '../parts/layout';
import { Link } from '../parts/names';
import { Empty, Paged, Shown } from '../parts/states';
import { readGroups, useRead } from '../reading';
import { describe } from '../resources';
import { scopeIn } from '../scopes';
import { useSession } from '../session';
import { useEvents } from './history';
import { count } from '../words';
import { everyone } from '../everyone';

export function EscalationsView() {
  const { me, tenants } = useSession();
  // In all projects, and in the administration, if the key sees them.
  const events = useEvents({
    project_name: me.project_name === 'remit' ? undefined : me.project_name,
    escalations: true,
  });
  return (
    <>
      <Head title="Escalations" hint="Changes that granted a sensitive or admin permission, or weakened a safeguard." />
      <div class="columns">
        <section aria-label="Escalations">
          <Paged
            pages={events}
            empty={
              <Empty title="No escalations" icon={ShieldCheck}>
                <p>
                  Mark high-risk permissions as <Link to="permissions">sensitive</Link> to track who receives them.
                </p>
              </Empty>
            }
          >
            {(items) => {
              const routine = items.filter(isRoutine);
              return (
                <>
                  <Escalations events={items.filter((event) => !isRoutine(event))} />
                  {routine.length > 0 && (
                    <details>
                      <summary>
                        {count(routine.length, 'routine escalation')}: links within a tenant, and lifted suspensions
                      </summary>
                      <Escalations events={routine} />
                    </details>
                  )}
                </>
              );
            }}
          </Paged>
        </section>
        {tenants.length === 0 && <Givers />}
      </div>
    </>
  );
}

/** tenantOf assumes that a path of pairs, such as /ws/1/team/2, begins with its tenant. Other paths stay in view. */
const tenantOf = (uri?: string | null) => /^(\/[^/]+\/[^/]+)(\/[^/]+\/[^/]+)*$/.exec(uri ?? '')?.[1];

/** isRoutine finds what a node flags in every project that has a sensitive permission, whoever gains what. */
const isRoutine = ({ changes }: Event) =>
  changes
    .filter((change) => change.escalation)
    .every(({ type, principal_id: who, resource_uri: uri, record }) =>
      isOfLink(type)
        ? !!tenantOf(uri) && tenantOf(uri) === tenantOf(record?.parent_uri)
        : type === 'RESOURCE_STOP' && who !== everyone,
    );

const Escalations = ({ events }: { events: Event[] }) => (
  <Events
    events={events.map((event) => ({ ...event, changes: event.changes.filter((change) => change.escalation) }))}
    note={(change) =>
      isOfLink(change.type) ? (
        <StillLinked change={change} />
      ) : (
        ['GRANT', 'MEMBERSHIP'].includes(change.type) && <Still change={change} />
      )
    }
  />
);

/** Still says whether somebody still has what they were given. */
function Still({ change }: { change: Change }) {
  const { api, tenants } = useSession();
  const { principal_id: principal, resource_uri: uri, project_name: project } = change;
  const group = change.record?.name ?? '';
  const has = useRead(`still ${project} ${principal} ${uri} ${group}`, async (signal) => {
    if (change.type === 'MEMBERSHIP')
      return (await readGroups(api, project, principal, { scope: tenants.length > 0 && scopeIn(group) })).some(
        (one) => one.name === group,
      );
    const held = await readGrant(api, project, principal, uri, signal);
    const ids = new Set([...held.roles, ...held.permissions].map((one) => one.id));
    return [...change.roles, ...change.permissions].some((one) => ids.has(one.id));
  });
  if (has.data === undefined) return null;
  return has.data ? <span class="tag warn">still granted</span> : <span class="tag">no longer granted</span>;
}

function StillLinked({ change: { project_name: project, resource_uri: uri, record } }: { change: Change }) {
  const { api } = useSession();
  const resource = useRead(`still linked ${project} ${uri}`, (signal) => describe(api, project, [uri], signal))
    .data?.[0];
  if (!resource) return null;
  const link = linkIn(uri, record);
  const current = parentLinksOf(resource).filter((one) => one.parent_uri === link.parent_uri);
  if (current.length === 0) return <span class="tag">no longer linked</span>;
  const isSame = current.some((one) => isSameLink(one, link));
  return <span class="tag warn">still linked{!isSame && ', with other limits'}</span>;
}

/** What a key can do that gives somebody more. */
const waysToGive: [right: string, words: string][] = [
  ['principal.assignment.create', 'grant access'],
  ['group.update', 'edit groups'],
  ['role.update', 'edit roles'],
  ['apiKeys.create', 'create API keys'],
];

/** Givers lists the keys that could escalate. They are principals of the administration, so the API knows them as any other. */
function Givers() {
  const { api, me } = useSession();
  const keys = useRead('givers', async () => {
    const ways = new Map<string, string[]>();
    const stopped = new Set<string>();
    for (const [permission, words] of waysToGive) {
      for (const holder of await readAdmins(api, me, { permission })) {
        if (holder.stopped) stopped.add(holder.principal_id);
        const known = ways.get(holder.principal_id) ?? [];
        if (!known.includes(words)) ways.set(holder.principal_id, [...known, words]);
      }
    }
    return [...ways].map(([principal, ways]) => ({ principal, ways, isStopped: stopped.has(principal) }));
  });
  return (
    <aside class="side" aria-labelledby="givers">
      <h2 id="givers">Who can escalate</h2>
      {me.project_name !== 'remit' ? (
        <p class="muted">This list requires an organisation key.</p>
      ) : (
        <Shown reading={keys}>
          {(all) => (
            <ul class="plain">
              {all.map(({ principal, ways, isStopped }) => (
                <li key={principal}>
                  {principal.startsWith('key:') && 'API key '}
                  <KeyName principal={principal} /> {isStopped && <Stopped />}
                  <small class="muted">Can {ways.join(', ')}</small>
                </li>
              ))}
            </ul>
          )}
        </Shown>
      )}
    </aside>
  );
}
