// The deployments of a project: who has deployed which files, and how much they declare.
import { useEffect } from 'preact/hooks';
import { Problem, Unreachable } from '../api';
import type { Deployment } from '../messages';
import { Table } from '../parts/layout';
import { Name, Time } from '../parts/names';
import { Warning } from '../parts/states';
import { useRead } from '../reading';
import { useSession } from '../session';
import { count } from '../words';

/** How often to look whether a running deployment has finished, in milliseconds. */
const refreshInterval = 5000;

/** useDeployments returns none if the caller may not list them, or if the node does not have the call. */
function useDeployments() {
  const { api, project, tenants, can } = useSession();
  const mayRead = can('principal.assignment.get') && tenants.length === 0;
  const reading = useRead('deployments', async (signal) => {
    if (!mayRead) return [];
    try {
      const asked = { project_name: project };
      return (await api.get<{ deployments: Deployment[] }>('/changes-service/v1/deployments', asked, signal))
        .deployments;
    } catch (problem) {
      if (problem instanceof Problem && [403, 501].includes(problem.status)) return [];
      throw problem;
    }
  });
  const isRunning = reading.data?.some(({ version }) => version?.unfinished);
  useEffect(() => {
    if (!isRunning) return;
    const timer = setTimeout(reading.reload, refreshInterval);
    return () => clearTimeout(timer);
  }, [reading.data, reading.error]);
  return reading;
}

/** Deployments is a section of the overview. It shows nothing if there are none. */
export function Deployments() {
  const { data: all = [], error } = useDeployments();
  const hasFailed = error && !(error instanceof Unreachable); // the frame says that the node does not respond
  if (all.length === 0 && !hasFailed) return null;
  return (
    <section aria-labelledby="deployments">
      <h2 id="deployments">Deployments</h2>
      {hasFailed && <Warning>Could not read the deployments: {error.message}</Warning>}
      {all.length > 0 && (
        <Table
          caption="Deployments"
          rows={all}
          keyOf={({ name }) => name}
          columns={{
            Name: ({ name, version }) => (
              <>
                <Name>{name}</Name> {version?.unfinished && <span class="tag warn">running or interrupted</span>}
              </>
            ),
            Deployed: (one) => <Deployed of={one} />,
            Declares: countsOf,
            'Policy digest': ({ version }) => <Digest of={version?.policy_digest} />,
            Mapping: all.some(({ mappings }) => mappings.length > 0) && ((one) => <MappingOf deployment={one} />),
          }}
        />
      )}
    </section>
  );
}

function Deployed({ of: { deployed_at: at, author, on_behalf_of: person } }: { of: Deployment }) {
  if (!at) return <span class="muted">By an earlier release</span>;
  return (
    <span>
      <Time at={at} />
      {author && (
        <small>
          by <Name>{author}</Name>
          {person && (
            <>
              {' '}
              for <Name>{person}</Name>
            </>
          )}
        </small>
      )}
    </span>
  );
}

function countsOf({ permissions, roles, groups, types }: Deployment) {
  const counts = Object.entries({ permission: permissions, role: roles, group: groups, 'resource type': types });
  return counts.flatMap(([kind, n]) => (n > 0 ? count(n, kind) : [])).join(', ') || 'No definitions';
}

const shownDigits = 12;

const Digest = ({ of }: { of?: string }) => (of ? <code title={of}>{of.slice(0, shownDigits)}</code> : null);

const MappingOf = ({ deployment: { mappings, version } }: { deployment: Deployment }) =>
  mappings.length > 0 ? (
    <span>
      <bdi>{mappings.map((name) => name || 'Default mapping').join(', ')}</bdi>
      <small>
        <Digest of={version?.mapping_digest} />
      </small>
    </span>
  ) : null;
