// The first page: the questions that people come with, and how things stand.
import { useState } from 'preact/hooks';
import { Problem } from '../api';
import type { Event as Happened } from '../messages';
import { Button } from '../parts/buttons';
import { Events } from '../parts/events';
import { NameField, ResourceField } from '../parts/fields';
import { GrantDialog } from '../parts/grant';
import { Head } from '../parts/layout';
import { Link, Names, withNames } from '../parts/names';
import { Shown, Unread } from '../parts/states';
import { chained, listOf, some, useRead, type ReadPage } from '../reading';
import { scopedList } from '../scopes';
import { useAddress, useSession } from '../session';
import { Hold, useMembers } from './cluster';
import { Deployments } from './deployments';
import { Endings } from './endings';
import { Mappings } from './mappings';
import { EditPermission } from './permissions';
import { Tenants } from './resource';
import { EditRole } from './roles';
import { Checks, useUsage } from './usage';

export function HomeView() {
  const { api, project, tenants, can } = useSession();
  // A project begins with its first permission, role and grant.
  const steps = useRead('begun', async (signal) => {
    if (tenants.length > 0) return [];
    const one = { project_name: project, limit: 1 };
    const list = (field: string, path = field) => listOf(api, `/permissions-service/v1/${path}`, field, one);
    const has = async (read: ReadPage<unknown>) => {
      try {
        return (await some(read, '', 1, signal)).items.length > 0;
      } catch (problem) {
        if (problem instanceof Problem && problem.status === 403) return true; // the key may not see them
        throw problem;
      }
    };
    const roles = chained([list('roles'), scopedList(api, 'roles', { ...one, scope: '/' })]);
    return Promise.all([list('permissions'), roles, list('principals', 'permissions/principals')].map(has));
  });
  // Grants need no role, so the last step alone decides.
  const isNew = steps.data?.at(-1) === false && can('permission.create');
  return (
    <>
      <Head title="Overview" hint={withNames`Project ${project}`} />
      <Troubles />
      <Shown reading={steps}>
        {(done) =>
          isNew ? (
            <>
              <Mappings />
              <Deployments />
              <FirstSteps done={done} />
            </>
          ) : (
            <>
              <Questions />
              <State />
            </>
          )
        }
      </Shown>
    </>
  );
}

/** Troubles shows what is wrong with the cluster, whatever the project has. */
function Troubles() {
  const members = useMembers();
  const troubled = members.data?.members.filter((member) => !member.healthy) ?? [];
  return (
    <>
      <Unread what="the cluster’s status" error={members.error} />
      <Hold since={members.data?.held_since} needsRepair={members.data?.needsRepair} />
      {troubled.length > 0 && (
        <p class="banner warn">
          <Names all={troubled.map((member) => member.name || member.id)} /> {troubled.length === 1 ? 'is' : 'are'}{' '}
          unhealthy. <Link to="cluster">View cluster status</Link>
        </p>
      )}
    </>
  );
}

function Questions() {
  const { go } = useAddress();
  const [uri, setUri] = useState('');
  const [principal, setPrincipal] = useState('');
  const ask = (view: string, values: object) => (event: Event) => {
    event.preventDefault();
    go(view, values as Record<string, string>);
  };
  return (
    <div class="thirds questions">
      <form class="card" onSubmit={ask('resource', { uri })}>
        <ResourceField label="Who can access a resource?" value={uri} onInput={setUri} placeholder="/payroll" />
        <button type="submit">Show</button>
      </form>
      <form class="card" onSubmit={ask('principal', { id: principal })}>
        <NameField
          label="What can a principal access?"
          kinds={['principals', 'groups']}
          required
          value={principal}
          onInput={setPrincipal}
          placeholder="usr_123"
        />
        <button type="submit">Show</button>
      </form>
      <div class="card">
        <p class="label">Why is a check allowed or denied?</p>
        <Link to="check" class="button">
          Run a check
        </Link>
      </div>
    </div>
  );
}

/** How many changes are shown. */
const latest = 8;

function State() {
  const { api, project, tenants } = useSession();
  const usage = useUsage();
  const asked = { project_name: project, limit: latest };
  const events = useRead('latest', async (signal) =>
    (await some(listOf<Happened>(api, '/history-service/v1/events', 'events', asked), '', latest, signal)).items.slice(
      0,
      latest,
    ),
  );
  return (
    <>
      <Mappings />
      <Deployments />
      {tenants.length > 0 ? <Tenants /> : <Endings />}
      <Unread what="the usage" error={usage.error} />
      {usage.data && <Checks usage={usage.data} title="Checks in all projects" />}
      <Unread what="the recent changes" error={events.error} />
      {events.data && events.data.length > 0 && (
        <section aria-labelledby="latest">
          <div class="head">
            <h2 id="latest">Recent changes</h2>
            <Link to="history">View history</Link>
          </div>
          <Events events={events.data} />
        </section>
      )}
    </>
  );
}

function FirstSteps({ done }: { done: boolean[] }) {
  const [dialog, setDialog] = useState<number>();
  const close = () => setDialog(undefined);
  const steps: [title: string, why: string, action: string][] = [
    [
      'Create a permission',
      'A permission is an action that your application checks, such as document.read.',
      'New permission',
    ],
    [
      'Create a role',
      'A role, such as document_viewer, is a set of permissions that are granted together.',
      'New role',
    ],
    [
      'Grant the role',
      'Choose a principal and a resource, such as /project/456. Everything below it inherits the grant.',
      'Grant access',
    ],
  ];
  const next = done.indexOf(false);
  return (
    <section class="steps" aria-labelledby="begin">
      <h2 id="begin">Get started</h2>
      <ol>
        {steps.map(([title, why, action], i) => (
          <li key={title} class={done[i] ? 'card done' : 'card'}>
            <div>
              <h3>
                {title}
                {done[i] && <span class="hidden"> (done)</span>}
              </h3>
              <p>{why}</p>
            </div>
            {!done[i] && (
              <Button
                label={action}
                class={i === next ? 'primary' : ''}
                disabled={i !== next}
                onClick={() => setDialog(i)}
              />
            )}
          </li>
        ))}
      </ol>
      {dialog === 0 && <EditPermission onClose={close} />}
      {dialog === 1 && <EditRole onClose={close} />}
      {dialog === 2 && <GrantDialog onClose={close} />}
    </section>
  );
}
