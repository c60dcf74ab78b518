// Who changed what, and why.
import { History } from 'lucide';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Values } from '../api';
import type { Event } from '../messages';
import { Button } from '../parts/buttons';
import { Events } from '../parts/events';
import { Checkbox, LookAlikes, NameField, Resembles, TextField } from '../parts/fields';
import { Head } from '../parts/layout';
import { Link, Name } from '../parts/names';
import { Empty, Paged } from '../parts/states';
import { useDebounced, usePages } from '../reading';
import { useAddress, useSession } from '../session';
import { UndoEvent, UndoKey, canUndo } from './undoing';
import { TenantField } from '../parts/tenant';

interface EventPage {
  events: Event[];
  pagination: { next_cursor: string };
  token: string;
}

const retryPause = 5000;

const filters = ['principal', 'uri', 'permission', 'role', 'key', 'since', 'until'] as const;

/** useEvents lists events, the newest first, and looks again when there are new ones. */
export function useEvents(asked: Values) {
  const { api } = useSession();
  const key = JSON.stringify(asked);
  // Where the list ends: events after this are not in it yet.
  const [newest, setNewest] = useState('');
  const pages = usePages<Event>(`events ${key}`, async (cursor, signal) => {
    const page = await api.get<EventPage>('/history-service/v1/events', { ...asked, limit: 50, cursor }, signal);
    if (!cursor) setNewest(page.token);
    return { items: page.events, next: page.pagination.next_cursor };
  });
  useEffect(() => {
    if (!newest) return;
    const abort = new AbortController();
    const follow = async (after: string): Promise<void> => {
      const { since: _, until: __, ...followed } = asked;
      const next = await api.poll<EventPage>('/history-service/v1/events/next', { ...followed, after }, abort.signal);
      return next.events.length > 0 ? pages.reload() : follow(next.token);
    };
    const repeat = () => {
      follow(newest).catch(() => setTimeout(() => abort.signal.aborted || repeat(), retryPause));
    };
    repeat();
    return () => abort.abort();
  }, [newest, key]);
  return pages;
}

export function HistoryView() {
  const session = useSession();
  const { me, project, can } = session;
  const seesWho = can('audit.get');
  const { query, set, field } = useAddress();
  const later = useDebounced(JSON.stringify(filters.map((name) => query[name] ?? '')));
  const [principal, uri, permission, role, key, since, until] = JSON.parse(later) as string[];
  const at = (day?: string) => day && `${day}T00:00:00Z`;
  const events = useEvents({
    project_name: query.all ? undefined : project,
    principal_id: principal,
    resource_uri: uri || query.tenant,
    permission,
    role,
    key,
    since: at(since),
    until: at(until),
  });
  const isRare = useRef(filters.slice(2).some((name) => query[name])).current;
  const [undone, setUndone] = useState<Event | 'by key'>();
  const [undos, setUndos] = useState(0);
  const undoing = {
    onClose: () => setUndone(undefined),
    after: () => {
      setUndone(undefined);
      set({ key: undefined, until: undefined }); // the new event is not by that key
      setUndos(undos + 1);
    },
  };
  // It is at the top, also for those who hear it.
  useEffect(() => {
    if (undos === 0) return;
    document.querySelector('main')!.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [undos]);
  const isFiltered = query.tenant || filters.some((name) => query[name]);
  const purpose = seesWho
    ? 'An audit log of who changed what, and why.'
    : 'A log of all changes. Seeing who made them requires the auditor or owner role.';
  const linkTo = (filter: string) => (name: string) => (
    <Link to="history" with={{ ...query, [filter]: name }}>
      <Name>{name}</Name>
    </Link>
  );
  return (
    <>
      <Head title="History" hint={`${purpose} New changes appear automatically.`}>
        {seesWho && key && can('principal.assignment.delete') ? (
          <Button label="Undo changes by this key" onClick={() => setUndone('by key')} />
        ) : undefined}
      </Head>
      <div class="filters">
        <TenantField />
        <NameField label="Principal" kinds={['principals', 'groups']} {...field('principal')} />
        <NameField label="Resource" kinds={['resource_uris']} {...field('uri')} />
        {me.project_name === 'remit' && (
          <Checkbox
            label="Include other projects, API keys and providers"
            checked={!!query.all}
            onChange={(all) => set({ all })}
          />
        )}
        <details class="filters" open={isRare}>
          <summary>More filters</summary>
          <NameField label="Role" kinds={['roles']} {...field('role')} />
          <NameField label="Permission" kinds={['permissions']} {...field('permission')} />
          {seesWho && <TextField label="Changed by API key" {...field('key')} />}
          <DayField label="From (UTC)" {...field('since')} />
          <DayField label="Before (UTC)" {...field('until')} />
        </details>
      </div>
      {principal && <Resembles kinds={['principals', 'groups']} name={principal} link={linkTo('principal')} />}
      {uri && <LookAlikes uri={uri} link={linkTo('uri')} />}
      <Paged
        pages={events}
        empty={<Empty icon={History} title={isFiltered ? 'No changes match these filters' : 'No changes yet'} />}
      >
        {(items) => (
          <Events
            events={items}
            action={(event, what) =>
              canUndo(event, session) && (
                <Button
                  label="Undo"
                  class="quiet"
                  id={`${what}-undo`}
                  aria-labelledby={`${what}-undo ${what}`}
                  onClick={() => setUndone(event)}
                />
              )
            }
          />
        )}
      </Paged>
      {undone === 'by key' && key && <UndoKey name={key} day={since} {...undoing} />}
      {typeof undone === 'object' && <UndoEvent event={undone} {...undoing} />}
    </>
  );
}

function DayField({ label, value, onInput }: { label: string; value: string; onInput: (value: string) => void }) {
  return (
    <label class="field">
      <span>{label}</span>
      <input type="date" value={value} onInput={(event) => onInput(event.currentTarget.value)} />
    </label>
  );
}
