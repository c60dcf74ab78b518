// The mappings of a project as their relays last reported them: state, lag, problems and bad rows.
import { useEffect, useState } from 'preact/hooks';
import { Problem, Unreachable } from '../api';
import type { BadRow, Mapping, MappingReport } from '../messages';
import { Button } from '../parts/buttons';
import { Fact, Table } from '../parts/layout';
import { Link, Name, PathName, Time, withNames } from '../parts/names';
import { Warning } from '../parts/states';
import { useRead } from '../reading';
import { useSession } from '../session';
import { count, number, spelledOut, timeSpan } from '../words';

/** A relay reports a change within about this many milliseconds. */
const refreshInterval = 5000;

/** useMappings returns none if the caller may not read them, or if the node does not have the call. */
function useMappings(tenant?: string) {
  const { api, project, tenants, can } = useSession();
  const mayRead = can('principal.list') && can('principal.assignment.get') && (!!tenant || tenants.length === 0);
  const reading = useRead(`mappings ${tenant}`, async (signal) => {
    if (!mayRead) return [];
    try {
      const asked = { project_name: project, tenant };
      return (await api.get<{ mappings: Mapping[] }>('/mappings-service/v1/mappings', asked, signal)).mappings;
    } catch (problem) {
      if (problem instanceof Problem && problem.status === 403) return [];
      throw problem;
    }
  });
  // Only a project with mappings is polled.
  const hasMappings = !!reading.data?.length;
  useEffect(() => {
    if (!hasMappings) return;
    const timer = setTimeout(reading.reload, refreshInterval);
    return () => clearTimeout(timer);
  }, [reading.data, reading.error]);
  return reading;
}

/** Mappings is a section of a page, about the whole project or one tenant. It shows nothing if there are none. */
export function Mappings({ tenant }: { tenant?: string }) {
  const { data: mappings = [], error } = useMappings(tenant);
  const hasFailed = error && !(error instanceof Unreachable); // the frame says that the node does not respond
  if (mappings.length === 0 && !hasFailed) return null;
  return (
    <section aria-labelledby="mappings" class="mappings">
      <h2 id="mappings">Mappings</h2>
      {hasFailed && <Warning>Could not read the current state of the mappings: {error.message}</Warning>}
      {mappings.map((mapping) => (
        <MappingCard key={mapping.name} mapping={mapping} tenant={tenant} />
      ))}
    </section>
  );
}

const states: Record<Mapping['state'], [label: string, tone: string]> = {
  FOLLOWING: ['following', 'good'],
  CATCHING_UP: ['catching up', ''],
  NEEDS_ATTENTION: ['needs attention', 'warn'],
  NOT_REPORTING: ['not reporting', 'warn'],
};

function MappingCard({ mapping, tenant }: { mapping: Mapping; tenant?: string }) {
  const { name, state, report, reported_at: reportedAt } = mapping;
  const [label, tone] = states[state] ?? ['unknown state', 'warn'];
  return (
    <div class="card">
      <h3>
        {name ? <Name>{name}</Name> : 'Default mapping'} <span class={`tag ${tone}`}>{label}</span>
      </h3>
      {mapping.stale && (
        <p class="banner warn">
          No relay has made progress for over {timeSpan(mapping.max_lag_seconds)}. Checks and lists in this project
          fail, unless they come from an authorizer.
        </p>
      )}
      {report && reportedAt ? (
        <>
          {state === 'NOT_REPORTING' && (
            <p class="banner warn">
              This report is stale. The relay may be down, and changes in the database may not be reaching remit.
            </p>
          )}
          <Report report={report} at={reportedAt} tenant={tenant} />
        </>
      ) : (
        <p class="muted">No relay has reported on this mapping yet.</p>
      )}
    </div>
  );
}

function Report({ report, at, tenant }: { report: MappingReport; at: string; tenant?: string }) {
  const { relay, activity, problems, bad_rows: rows } = report;
  // An incomplete report can have a tenant's rows without its counts.
  const bad = Math.max(Number(report.bad), rows.length);
  return (
    <>
      <dl class="stats">
        {Object.entries({
          Lag: timeSpan(report.lag_seconds),
          'Pending changes': number(report.pending),
          'Bad rows': number(bad),
          'Last report': [<Time at={at} />, relay && <span class="muted">{withNames` by ${relay}`}</span>],
        }).map(([label, value]) => (
          <div key={label}>
            <Fact label={label} value={value} />
          </div>
        ))}
      </dl>
      {activity && (
        <p>
          In progress: <bdi>{activity}</bdi>
        </p>
      )}
      {report.blocked && problems.length === 0 && (
        <p class="banner warn">A problem with this mapping affects all tenants.</p>
      )}
      {problems.length > 0 && (
        <ul class="banner warn plain" aria-label="Problems">
          {problems.map((problem) => (
            <li>
              <bdi>{problem}</bdi>
            </li>
          ))}
        </ul>
      )}
      {report.incomplete && (
        <p class="banner warn">
          This report is incomplete, because too many tenants have bad rows or lag.{' '}
          {tenant ? 'This tenant may have problems that are not shown.' : 'A tenant’s page may not show its problems.'}
        </p>
      )}
      {rows.length > 0 && <BadRows rows={rows} tenant={tenant} />}
      {bad > rows.length && (
        <p class="muted">
          The report omits {count(bad - rows.length, 'bad row')}. For details, run <code>remit sync status</code>.
        </p>
      )}
    </>
  );
}

const shownRows = 5;

function BadRows({ rows, tenant }: { rows: BadRow[]; tenant?: string }) {
  const [isExpanded, setExpanded] = useState(false);
  const sorted = rows.toSorted((a, b) => Number(b.holds) - Number(a.holds));
  const none = (text: string) => <span class="muted">{text}</span>;
  const tenantOf = (row: BadRow) =>
    row.tenant ? (
      <Link to="tenant" with={{ tenant: row.tenant }}>
        <PathName uri={row.tenant} />
      </Link>
    ) : (
      none('Unknown')
    );
  return (
    <>
      <Table
        caption="Bad rows"
        rows={isExpanded ? sorted : sorted.slice(0, shownRows)}
        keyOf={(row) => String(rows.indexOf(row))} // one row can have several errors
        columns={{
          Table: (row) => (row.table ? <Name>{row.table}</Name> : none('No row')),
          Key: (row) => row.key && <code>{spelledOut(row.key)}</code>,
          Tenant: rows.some((row) => row.tenant !== tenant) && tenantOf,
          Error: (row) => (
            <>
              <bdi>{row.error}</bdi>
              {row.record && (
                <small>
                  <bdi>{row.record}</bdi>
                </small>
              )}
              {row.holds && <span class="tag warn">holds back access</span>}
            </>
          ),
        }}
      />
      {rows.some((row) => row.holds) && (
        <p class="muted">
          A row holds back access if its restriction is missing: principals that it could restrict get no new access
          until it is fixed.
        </p>
      )}
      {rows.length > shownRows && (
        <Button
          label={isExpanded ? 'Show fewer' : `Show ${number(rows.length - shownRows)} more`}
          aria-expanded={isExpanded}
          onClick={() => setExpanded(!isExpanded)}
        />
      )}
    </>
  );
}
