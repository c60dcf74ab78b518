// What the organisation uses its permissions for.
import type { Counted, Day, Usage } from '../messages';
import { Bars, Lines } from '../parts/chart';
import { Fact, Head, type Render } from '../parts/layout';
import { Link, Name, NamedResource, PermissionName, Principal } from '../parts/names';
import { Empty, Shown } from '../parts/states';
import { useRead } from '../reading';
import { useSession } from '../session';
import { count, day, duration, number } from '../words';

const shownDays = 30;
const usagePause = 3000;

export function useUsage() {
  const { api, me } = useSession();
  return useRead(
    'usage',
    async (signal) =>
      me.project_name === 'remit' ? api.get<Usage>('/usage-service/v1/usage', { days: shownDays }, signal) : null,
    { every: usagePause },
  );
}

/** byDay returns the dates of a chart, and a way to read a field on each of them. It fills in the days on which nothing happened. */
function byDay({ days }: Usage) {
  const known = new Map(days.map((one) => [one.date, one]));
  const today = Date.parse(days.at(-1)?.date ?? new Date().toISOString().slice(0, 10));
  const dates = Array.from({ length: shownDays }, (_, i) =>
    new Date(today - (shownDays - 1 - i) * 86_400_000).toISOString().slice(0, 10),
  );
  return { dates, values: (field: keyof Day) => dates.map((date) => Number(known.get(date)?.[field] ?? 0)) };
}

export function Checks({ usage, title = 'Checks' }: { usage: Usage; title?: string }) {
  const { dates, values } = byDay(usage);
  return (
    <Bars
      title={title}
      days={dates}
      format={number}
      series={[
        { name: 'allowed', class: 'good', values: values('allowed') },
        { name: 'denied', class: 'bad', values: values('denied') },
      ]}
    />
  );
}

export function UsageView() {
  const usage = useUsage();
  return (
    <>
      <Head
        title="Usage"
        hint={`The last ${shownDays} days, across all projects and nodes. Today’s numbers are read every few seconds.`}
      />
      <Shown reading={usage}>
        {(all) => (all ? <Figures usage={all} /> : <Empty title="Usage requires an organisation key" />)}
      </Shown>
    </>
  );
}

function Figures({ usage }: { usage: Usage }) {
  const { dates, values } = byDay(usage);
  const today = usage.days.at(-1);
  const { projects, can } = useSession();
  // The node counts a name across projects, so with several it has no one page or display name.
  const hasOneProject = projects.length === 1 && can('project.get');
  const named = (inProject: Render<string>): Render<string> =>
    hasOneProject ? inProject : (name) => <Name>{name}</Name>;
  return (
    <>
      <dl class="figures thirds">
        <div class="card">
          <Fact label="Principals with access" value={number(today?.principals)} />
        </div>
        <div class="card">
          <Fact label="Grants" value={number(today?.assignments)} />
        </div>
        <div class="card">
          <Fact label="Checks today" value={number(Number(today?.allowed) + Number(today?.denied))} />
        </div>
      </dl>
      <Checks usage={usage} />
      <Lines
        title="Check latency"
        days={dates}
        format={duration}
        series={[
          { name: 'p50', class: 'one', values: values('p50_microseconds') },
          { name: 'p95', class: 'two', values: values('p95_microseconds') },
          { name: 'p99', class: 'three', values: values('p99_microseconds') },
        ]}
      />
      <Bars
        title="Changes"
        days={dates}
        format={number}
        series={[
          { name: 'grants', class: 'one', values: values('grants') },
          { name: 'revocations', class: 'two', values: values('revokes') },
        ]}
      />
      {usage.ranked_since && (
        <h2>
          Most checked {!hasOneProject && 'in all projects '}since {day(usage.ranked_since)} UTC
        </h2>
      )}
      <div class="thirds">
        <Ranked
          title="Principals"
          all={usage.principals}
          as={named((name) => (
            <Principal id={name} isBare />
          ))}
        />
        <Ranked
          title="Permissions"
          all={usage.permissions}
          as={named((name) => (
            <PermissionName name={name} />
          ))}
        />
        <Ranked
          title="Resources"
          all={usage.resources}
          as={named((name) => (
            <NamedResource uri={name} />
          ))}
        />
      </div>
      {usage.missing_nodes.length > 0 && (
        <p class="warning">
          These numbers are incomplete: {count(usage.missing_nodes.length, 'node')} did not respond, or left without
          handing over counts. <Link to="cluster">View cluster status</Link>
        </p>
      )}
    </>
  );
}

function Ranked({ title, all, as }: { title: string; all: Counted[]; as: Render<string> }) {
  const most = Number(all[0]?.count ?? 1);
  return (
    <section class="card" aria-label={title}>
      <h3>{title}</h3>
      {all.length === 0 && <p class="muted">None yet.</p>}
      <ol class="ranked">
        {all.slice(0, 10).map((one) => (
          <li key={one.name}>
            {as(one.name)}
            <span>{number(one.count)}</span>
            <i style={{ width: `${(100 * Number(one.count)) / most}%` }} />
          </li>
        ))}
      </ol>
    </section>
  );
}
