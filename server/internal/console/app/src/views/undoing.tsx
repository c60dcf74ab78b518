// Taking back what the history has: one event, or all that a key did.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { Problem, staysRestricted, type Api, type Motive } from '../api';
import type { Change, Conflict, Effect, Event, Undone } from '../messages';
import { ChangeDialog } from '../parts/dialog';
import { Tried, givesMore, manyDifferences, type Try } from '../parts/effect';
import { Events, hasEndedByItself } from '../parts/events';
import { Checkbox } from '../parts/fields';
import { Link, Listed, Name, Names, Unlinking } from '../parts/names';
import { readAgain } from '../queries';
import { listOf, readAll, useDebounced, useRead } from '../reading';
import { isOwnStop } from '../rules';
import { isInReach, scopeIn } from '../scopes';
import { useSession, type Session } from '../session';
import { count, shellWord } from '../words';

/** rightsToUndo returns the rights of which the opposite of a change takes one. There are none if it has no opposite. */
function rightsToUndo({ type, action, comes_back: comesBack }: Change): string[] {
  switch (type) {
    case 'GRANT':
    case 'RESOURCE':
    case 'PRINCIPAL':
      return ['principal.assignment.create', 'principal.assignment.delete'];
    case 'LINK':
    case 'LIMITED_LINK':
      if (action === 'UPDATED') return ['principal.assignment.create', 'principal.assignment.delete'];
      return [action === 'LINKED' ? 'principal.assignment.delete' : 'principal.assignment.create'];
    case 'RESOURCE_STOP':
      return [action === 'STOPPED' ? 'principal.assignment.create' : 'principal.assignment.delete'];
    case 'DISPLAY_NAME':
    case 'PRINCIPAL_NAME':
      return ['principal.assignment.create'];
    case 'RESOURCE_TYPES':
      return ['permission.update'];
    case 'MEMBERSHIP':
      return ['group.update'];
    case 'GROUP':
      return action === 'DELETED' && !comesBack ? [] : ['group.update'];
    case 'API_KEY':
      return action === 'CREATED' ? ['apiKeys.invalidate'] : [];
    case 'PERMISSION':
    case 'ROLE': {
      const opposite = { CREATED: 'delete', DELETED: 'create', UPDATED: 'update' }[action as string];
      return opposite ? [`${type.toLowerCase()}.${opposite}`] : [];
    }
  }
  return [];
}

/** isShared says whether a change is of a definition that no tenant of the caller owns. It fails the undo of its whole event. */
const isShared = ({ type, record }: Change, tenants: string[]) =>
  ['PERMISSION', 'ROLE', 'GROUP'].includes(type) && !isInReach(tenants, scopeIn(record?.name ?? ''));

/** canUndo says whether a part of an event can be undone, and a key may do that somewhere. */
export const canUndo = (event: Event, { project, tenants, can }: Session) =>
  !event.changes.some((change) => isShared(change, tenants)) &&
  event.changes.some(
    (change) =>
      change.project_name === project &&
      !hasEndedByItself(event, change) &&
      rightsToUndo(change).some(can) &&
      (change.type !== 'RESOURCE_STOP' || isOwnStop(tenants, change)),
  );

interface UndoProps {
  title: string;
  /** What to undo, as the API takes it. */
  asked: { revisions: string[] } | { key: string; since: string };
  /** The events, as far as they are known before the API answers. */
  known?: Event[];
  children?: ComponentChildren;
  onClose: () => void;
  after: () => void;
}

const path = '/changes-service/v1/undo';

const shownConflicts = 100;

/** plan returns the first part of an undo from a cursor on, with all conflicts. It omits the effect, which can take too long. */
async function plan(api: Api, values: object, cursor: string, signal: AbortSignal) {
  const look = (cursor: string) =>
    api.ask<Undone>(path, { ...values, dry_run: true, skip_effect: true, cursor }, signal);
  const parts = [await look(cursor)];
  while ((cursor = parts.at(-1)!.next_cursor)) parts.push(await look(cursor));
  const first = parts.find((part) => part.undone.length > 0) ?? parts.at(-1)!;
  const warning = parts.find((part) => part.warning)?.warning;
  return { ...first, warning, conflicts: distinct(parts.flatMap((part) => part.conflicts)) };
}

const conflictKey = ({ revision, message }: Conflict) => `${revision} ${message}`;

const distinct = (all: Conflict[]) => [...new Map(all.map((one) => [conflictKey(one), one])).values()];

/** Progress is how far an undo has come. Each call undoes one part. */
interface Progress {
  cursor: string;
  /** The latest revision that is not completely undone. */
  revision?: string;
  /** The revisions that are undone fully or in part. One can be in any number of parts. */
  done: Set<string>;
  skipped: Conflict[];
  otherProjects: string[];
}

const noProgress: Progress = { cursor: '', done: new Set(), skipped: [], otherProjects: [] };

const advanced = ({ revision, done, skipped, otherProjects }: Progress, part: Undone): Progress => ({
  cursor: part.next_cursor,
  // That of a pending response is only an upper bound.
  revision: part.undone.length > 0 && Number(part.next_revision) > 0 ? part.next_revision : revision,
  done: new Set([...done, ...part.undone.map((event) => event.revision)]),
  skipped: distinct([...skipped, ...part.conflicts]),
  otherProjects: [...new Set([...otherProjects, ...(part.other_projects ?? [])])],
});

const leftOf = ({ revision }: Progress) =>
  revision ? `Changes up to revision ${revision} remain.` : 'The undo is not complete yet.';

function UndoDialog({ title, asked, known, children, onClose, after }: UndoProps) {
  const { api, project, announce } = useSession();
  const [isRefused, setRefused] = useState(false);
  const [isSkipping, setSkipping] = useState(false);
  const about = useDebounced(JSON.stringify(asked));
  const valuesOf = (asked: object) => ({ project_name: project, ...asked, in_parts: true });
  // A cursor belongs to what was asked: another time begins anew.
  const [made, setMade] = useState({ about: '', progress: noProgress, stoppedAt: '' });
  const { progress, stoppedAt } = made.about === JSON.stringify(asked) ? made : { progress: noProgress, stoppedAt: '' };
  const planned = useRead(
    `undo ${about} ${stoppedAt}`,
    (signal) => plan(api, valuesOf(JSON.parse(about)), stoppedAt, signal),
    { once: true },
  );
  const tried = about === JSON.stringify(asked) ? planned.data : undefined;
  const isNothing = !stoppedAt && tried?.undone.length === 0;
  const conflicts = distinct([...progress.skipped, ...(tried?.conflicts ?? [])]);

  const previewOf =
    (asked: object): Try =>
    async (pagination, signal) => {
      const values = { ...valuesOf(asked), dry_run: true, pagination };
      let part = await api.ask<Undone>(path, { ...values, cursor: stoppedAt }, signal);
      // The node is still planning, or the part was undone before.
      while (part.next_cursor && !part.effect && part.undone.length + part.conflicts.length === 0)
        part = await api.ask<Undone>(path, { ...values, cursor: part.next_cursor }, signal);
      return part.effect ?? { gaining: '0', losing: '0', more: false, differences: [], pagination: null };
    };

  /** requireNoMore stands in for the precondition that Undo does not take. Further losses never hold an undo back. */
  const requireNoMore = async (previewed: Effect, signal: AbortSignal) => {
    const current = await previewOf(asked)({ limit: manyDifferences, cursor: '' }, signal).catch((problem) => {
      // If the preview fails too, the dialog says so, and the next attempt goes without it.
      readAgain();
      throw problem;
    });
    if (givesMore(previewed, current)) throw new Problem('the effect has changed', 400, 'CHANGED_SINCE', {});
  };

  const run = async (motive: Motive, signal: AbortSignal, previewed?: Effect) => {
    if (isNothing) throw new Error('There is nothing to undo.');
    // A conflict in a later part should not stop it halfway. If the dry run fails, the undo may still work.
    const ahead =
      tried ?? (planned.error ? undefined : await plan(api, valuesOf(asked), stoppedAt, signal).catch(() => undefined));
    if (signal.aborted) return;
    if (ahead?.conflicts.length && !isSkipping) {
      setRefused(true);
      throw new Error(
        `${count(ahead.conflicts.length, 'change')} cannot be undone. Select “Undo the rest” to continue without them.`,
      );
    }
    if (previewed && !previewed.only_removes) await requireNoMore(previewed, signal);
    const values = { ...valuesOf(asked), skip_conflicts: isSkipping, operation: motive.operation };
    let now = progress;
    let isRestricted = false;
    const show = (stoppedAt: string) => setMade({ about: JSON.stringify(asked), progress: now, stoppedAt });
    try {
      await api.all(async () => {
        do {
          const part = await api.write<Undone>('POST', path, { ...values, cursor: now.cursor }, motive);
          now = advanced(now, part);
          isRestricted ||= staysRestricted(part);
          show(stoppedAt);
        } while (now.cursor && !signal.aborted);
      });
    } catch (problem) {
      show(now.cursor);
      setRefused(isRefused || (problem instanceof Problem && problem.reason === 'UNDO_CONFLICT'));
      throw problem;
    }
    if (now.cursor) return announce(`Stopped. ${leftOf(now)} Undo again to resume.`);
    // The dialog stays if it has to show something that nobody has agreed to leave.
    const agreed = new Set(conflicts.map(conflictKey));
    if (now.skipped.some((one) => one.reason === 'HISTORY_INCOMPLETE' || !agreed.has(conflictKey(one))))
      throw new Error('The undo is incomplete: the changes listed above remain. All others were undone.');
    const exceptions = [
      now.skipped.length > 0 && count(now.skipped.length, 'change'),
      isRestricted && 'the restrictions that a mapping keeps',
    ].filter(Boolean);
    announce(
      <>
        {exceptions.length > 0 ? `Undone, except for ${exceptions.join(' and ')}.` : 'Undone.'} The undo is recorded as
        a new change.
        {now.otherProjects.length > 0 && (
          <>
            {' '}
            Not undone in <Names all={now.otherProjects} />: repeat the undo there.
          </>
        )}
      </>,
    );
    after();
  };
  return (
    <ChangeDialog title={title} action="Undo" onClose={onClose} run={run}>
      {children}
      <Unlinking>
        <section class={`preview ${known ? '' : 'awaited'}`} aria-label="Changes to undo" tabIndex={0}>
          <Events events={tried?.undone.length ? tried.undone : (known ?? [])} />
        </section>
      </Unlinking>
      <Tried about={`undo ${about} ${stoppedAt}`} read={previewOf(JSON.parse(about))} />
      {tried?.next_cursor && <p>There may be more changes. They are undone in batches.</p>}
      {tried?.warning && (
        <p class="warning">
          Warning: <bdi>{tried.warning}</bdi>
        </p>
      )}
      {known && !!tried?.other_projects?.length && (
        <p class="warning">
          This also changed <Names all={tried.other_projects} />. Undo those changes separately.
        </p>
      )}
      {(progress.done.size > 0 || progress.cursor) && (
        <p role="status">
          {progress.done.size > 0 && `Undone so far, fully or in part: ${count(progress.done.size, 'request')}. `}
          {progress.cursor && leftOf(progress)}
        </p>
      )}
      {isNothing && conflicts.length === 0 && (
        <p role="status">There is nothing to undo: none of these changes is still in effect.</p>
      )}
      {conflicts.length > 0 && (
        <section class="preview warning" aria-label="Conflicts" tabIndex={0}>
          <p role="status">{count(conflicts.length, 'change')} cannot be undone:</p>
          <ul>
            {conflicts.slice(0, shownConflicts).map((one) => (
              <li key={conflictKey(one)}>
                <bdi>{one.message}</bdi>
              </li>
            ))}
            {conflicts.length > shownConflicts && (
              <li>… and {count(conflicts.length - shownConflicts, 'more change')}</li>
            )}
          </ul>
        </section>
      )}
      {!isNothing && (isRefused || conflicts.length > 0) && (
        <Checkbox label="Undo the rest" required checked={isSkipping} onChange={setSkipping} />
      )}
    </ChangeDialog>
  );
}

interface Props {
  onClose: () => void;
  /** What follows when it is undone. */
  after: () => void;
}

export const UndoEvent = ({ event, ...props }: Props & { event: Event }) => (
  <UndoDialog title="Undo change" asked={{ revisions: [event.revision] }} known={[event]} {...props} />
);

/** UndoKey undoes all that was done with a key since a time: a script that went wrong, or a thief. */
export function UndoKey({ name, day, ...props }: Props & { name: string; day?: string }) {
  const { project } = useSession();
  const [field, setField] = useState(`${day || new Date().toISOString().slice(0, 10)}T00:00`);
  const since = `${field || '1970-01-01T00:00'}:00Z`;
  return (
    <UndoDialog title="Undo changes by an API key" asked={{ key: name, since }} {...props}>
      <p>
        This undoes every change made with the API key{' '}
        <b>
          <Name>{name}</Name>
        </b>{' '}
        in project <Name>{project}</Name>. If the key is still active, <Link to="keys">invalidate it</Link> first so
        that it cannot repeat them.
      </p>
      <label class="field">
        <span>Since (UTC)</span>
        <input type="datetime-local" required value={field} onInput={(event) => setField(event.currentTarget.value)} />
      </label>
      <Elsewhere name={name} since={since} />
    </UndoDialog>
  );
}

const manyEvents = 1000;

/** Elsewhere says what else a key changed: an undo is about one project. */
function Elsewhere({ name, since }: { name: string; since: string }) {
  const { api, project, projects } = useSession();
  const later = useDebounced(since);
  const others = useRead(
    `elsewhere by ${name} ${later}`,
    async () => {
      const list = listOf<Event>(api, '/history-service/v1/events', 'events', { key: name, since: later, limit: 100 });
      const { all } = await readAll(list, manyEvents);
      const changes = all.flatMap((event) => event.changes);
      // The rights of keys that it created end with them.
      const created = new Set(changes.filter((one) => one.type === 'API_KEY').map((one) => `key:${one.id}`));
      return new Set(changes.filter((one) => !created.has(one.principal_id)).map((one) => one.project_name));
    },
    { once: true },
  );
  const known = projects.filter((other) => other !== project && others.data?.has(other));
  return (
    <>
      {known.length > 0 && (
        <p class="warning">
          This key also changed{' '}
          <Listed>
            {known.map((other) => (
              <Link to="history" with={{ project: other, key: name }}>
                <Name>{other}</Name>
              </Link>
            ))}
          </Listed>
          . Undo those changes separately.
        </p>
      )}
      {others.data?.has('remit') && (
        <p class="warning">
          This key also changed API keys or admin permissions. To undo those changes, run{' '}
          <code>{`remit undo ${shellWord(`--by=${name}`)} --since ${later} --project remit`}</code>
        </p>
      )}
    </>
  );
}
