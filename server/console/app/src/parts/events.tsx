// Changes in words: who did what, for whom and why.
import { Fragment, type ComponentChildren } from 'preact';
import { useId, useState } from 'preact/hooks';
import type { Cause, Change, Event, Named } from '../messages';
import { useSession } from '../session';
import { number } from '../words';
import { KeyName } from './keys';
import { If, Listed, Moment, Name, PermissionName, Principal, Resource, RoleName, Time, Until } from './names';

/** Rights names what was given. The roles of the administration have no pages. */
const Rights = ({ permissions, roles, isPlain }: { permissions: Named[]; roles: Named[]; isPlain: boolean }) => (
  <Listed>
    {[
      ...roles.map((role) => (
        <>
          role{' '}
          {isPlain ? (
            <b>
              <Name>{role.name}</Name>
            </b>
          ) : (
            <RoleName name={role.name} id={role.id} />
          )}
        </>
      )),
      ...permissions.map((permission) =>
        isPlain ? <code>{permission.name}</code> : <PermissionName name={permission.name} />,
      ),
    ]}
  </Listed>
);

const kinds: Record<Change['type'], string> = {
  CLUSTER: 'the cluster',
  ORGANISATION: 'organisation',
  PROJECT: 'project',
  PERMISSION: 'permission',
  ROLE: 'role',
  API_KEY: 'key',
  GRANT: 'grant',
  BACKUP: 'a backup to restore',
  GROUP: 'group',
  MEMBERSHIP: 'membership',
  REVIEW: 'review',
  RESOURCE: 'resource',
  PRINCIPAL: 'principal',
  PROVIDER: 'provider',
  PROVIDER_USER: 'user',
  PROVIDER_GROUP: 'group',
  PROVIDER_MEMBERSHIP: 'membership',
};

function Recorded({ change, record = change.record }: { change: Change; record?: Change['record'] }) {
  const name = record?.name ?? '';
  switch (change.type) {
    case 'PERMISSION':
      return (
        <>
          permission <PermissionName name={name} />
        </>
      );
    case 'ROLE':
      return (
        <>
          role <RoleName name={name} id={change.id} />
        </>
      );
    case 'GROUP':
      return <Principal id={name} />;
    case 'CLUSTER':
    case 'BACKUP':
      return <>{kinds[change.type]}</>;
  }
  return (
    <>
      {kinds[change.type]}{' '}
      <b>
        <Name>{name}</Name>
      </b>
    </>
  );
}

/** The parts that a role gained and lost. */
function Difference({ change }: { change: Change }) {
  const parts: [string, Named][] = [
    ...[...change.permissions, ...change.roles].map((one): [string, Named] => ['+', one]),
    ...[...change.removed_permissions, ...change.removed_roles].map((one): [string, Named] => ['−', one]),
  ];
  return parts.length === 0 ? null : (
    <span class="difference">
      {' '}
      {parts.map(([sign, one]) => (
        <span key={sign + one.id}>
          {sign} <Name>{one.name}</Name>{' '}
        </span>
      ))}
    </span>
  );
}

/** The name of what a grant in the administration is about. */
const administered = (uri: string) => uri.replace(/^\/organisation\/[^/]+/, '') || 'the organisation';

export function What({ change, hasEnded }: { change: Change; hasEnded: boolean }) {
  const { project } = useSession();
  const isElsewhere =
    change.project_name && ![project, 'remit'].includes(change.project_name) && change.type !== 'PROJECT';
  return (
    <>
      {deed(change, hasEnded)}
      {isElsewhere && (
        <>
          {' '}
          in project{' '}
          <b>
            <Name>{change.project_name}</Name>
          </b>
        </>
      )}
    </>
  );
}

/** hasEndedByItself says whether the cluster made a change because its time had come. Not every key sees the call. */
export const hasEndedByItself = (event: Event, { action, record }: Change) =>
  event.call
    ? event.call === 'EndAccess'
    : ['REVOKED', 'INVALIDATED'].includes(action) &&
      !!record?.until &&
      Date.parse(record.until) <= Date.parse(event.time);

/** moved says how the end of something has changed, or nothing if it has not. */
function moved({ action, record, before }: Change, what: ComponentChildren): ComponentChildren {
  const [from, to] = [before?.until, record?.until];
  if (action !== 'UPDATED' || (from ?? '') === (to ?? '')) return null;
  return (
    <>
      {from && to ? 'moved' : to ? 'set' : 'removed'} the end of {what}
      {from && to && (
        <>
          {' '}
          from <Moment at={from} />
        </>
      )}
      {to && (
        <>
          {' '}
          to <Moment at={to} />
        </>
      )}
    </>
  );
}

/** Pushed names a user or a group of a provider. Its principal may be an id that tells nobody anything. */
const Pushed = ({ record }: { record: Change['record'] }) => (
  <>
    <Principal id={record?.name ?? ''} />
    {record?.description && !record.name.endsWith(`/${record.description}`) && (
      <>
        {' '}
        (<Name>{record.description}</Name>)
      </>
    )}
  </>
);

/** pushed words what a provider has done to its users and groups. That counts in all projects. */
function pushed({ type, action, record, before, principal_id: member }: Change): ComponentChildren {
  const it = <Pushed record={record ?? before} />;
  if (type === 'PROVIDER_MEMBERSHIP')
    return (
      <>
        the provider {action === 'GRANTED' ? 'added' : 'removed'} <Principal id={member} />{' '}
        {action === 'GRANTED' ? 'to' : 'from'} {it}
      </>
    );
  if (before && record && (before.name !== record.name || before.description !== record.description))
    return (
      <>
        the provider renamed {kinds[type]} <Pushed record={before} /> to {it}
      </>
    );
  const verbs: Partial<Record<Change['action'], string>> = {
    CREATED: 'added',
    UPDATED: 'changed',
    STOPPED: 'deactivated',
    STARTED: 'activated',
  };
  return (
    <>
      the provider {verbs[action] ?? action.toLowerCase()} {kinds[type]} {it}
    </>
  );
}

/** Settings has those of a provider that have changed. Its record has one in each line. */
function Settings({ change }: { change: Change }) {
  const [from = [], to = []] = [change.before, change.record].map((one) => one?.description.split('\n'));
  const only = (sign: string, lines: string[], others: string[]) =>
    lines
      .filter((line) => line && !others.includes(line))
      .map((line) => (
        <small class="setting">
          {sign} <bdi>{line}</bdi>
        </small>
      ));
  return <>{change.action !== 'DELETED' && [only('−', from, to), only('+', to, from)]}</>;
}

function deed(change: Change, hasEnded: boolean): ComponentChildren {
  const { record, before } = change;
  if (change.type.startsWith('PROVIDER_')) return pushed(change);
  if (change.type === 'PROVIDER')
    return (
      <>
        {change.action === 'UPDATED' ? 'changed' : change.action.toLowerCase()}{' '}
        <Recorded change={change} record={record ?? before} />
        <Settings change={change} />
      </>
    );
  const isAdministration = change.project_name === 'remit';
  const who = isAdministration ? <KeyName principal={change.principal_id} /> : <Principal id={change.principal_id} />;
  const where = isAdministration ? (
    <b>
      <Name>{administered(change.resource_uri)}</Name>
    </b>
  ) : (
    <Resource uri={change.resource_uri} />
  );
  if (change.type === 'MEMBERSHIP') {
    const group = <Principal id={record?.name ?? ''} />;
    const membership = (
      <>
        the membership of {who} in {group}
      </>
    );
    if (hasEnded) return <>{membership} ended by itself</>;
    if (change.action === 'UPDATED') return moved(change, membership);
    return change.action === 'GRANTED' ? (
      <>
        added {who} to {group} <Until at={record?.until} />
      </>
    ) : (
      <>
        removed {who} from {group}
      </>
    );
  }
  if (record?.review) {
    return (
      <>
        reviewed who can reach {where}: {number(record.review.kept)} kept, {number(record.review.removed)} removed
        <br />
        <small>
          SHA-256 of the report <code>{record.review.report_sha256}</code>
        </small>
      </>
    );
  }
  if (change.type === 'RESOURCE') {
    return change.action === 'CLOSED' ? (
      <>closed {where}: only what was granted there counts</>
    ) : (
      <>opened {where}, which was closed</>
    );
  }
  if (change.type === 'PRINCIPAL')
    return change.action === 'STOPPED' ? (
      <>stopped {who}: every check of it is denied</>
    ) : (
      <>started {who}, which was stopped</>
    );
  if (change.type === 'GRANT') {
    const grant = (
      <>
        <Rights {...change} isPlain={isAdministration} /> of {who} on {where}
      </>
    );
    if (hasEnded) return <>{grant} ended by itself</>;
    if (change.action === 'UPDATED') return moved(change, grant);
  }
  if (hasEnded)
    return (
      <>
        <Recorded change={change} /> ended by itself
      </>
    );
  switch (change.action) {
    case 'GRANTED':
      return (
        <>
          granted <Rights {...change} isPlain={isAdministration} /> to {who} on {where} <Until at={record?.until} />
        </>
      );
    case 'REVOKED':
      return (
        <>
          revoked <Rights {...change} isPlain={isAdministration} /> from {who} on {where}
        </>
      );
    case 'RESTORED':
      return <>restored a backup, which replaced all data</>;
    case 'UPDATED':
      if (before && record && before.name !== record.name)
        return (
          <>
            renamed <Recorded change={change} record={before} /> to{' '}
            <b>
              <Name>{record.name}</Name>
            </b>
            <Difference change={change} />
          </>
        );
      return (
        moved(change, <Recorded change={change} />) ?? (
          <>
            changed <Recorded change={change} />
            <Difference change={change} />
            {`${record?.conditions}` !== `${before?.conditions}` && (
              <>
                <If all={record?.conditions} word="to count only if" />
                <If all={before?.conditions} word=", until now if" />
              </>
            )}
          </>
        )
      );
  }
  return (
    <>
      {change.action.toLowerCase()} <Recorded change={change} />{' '}
      {change.action === 'CREATED' && <Until at={record?.until} />}
      <Difference change={change} />
      <If all={record?.conditions} word="that counts only if" />
      {change.action === 'DELETED' && ['PERMISSION', 'ROLE', 'GROUP'].includes(change.type) && (
        <span class="muted">Undo brings {change.comes_back ? 'it' : 'nothing'} back.</span>
      )}
    </>
  );
}

export function Who({ event }: { event: Event }) {
  if (!event.call) return null;
  return (
    <span class="who">
      {event.on_behalf_of && (
        <>
          <b>
            <Name>{event.on_behalf_of}</Name>
          </b>{' '}
          {event.person ? 'through' : 'with'}{' '}
        </>
      )}
      {event.person ? (
        <>
          {event.on_behalf_of ? '' : 'by '}
          <Name title={event.address && `from ${event.address}`}>{event.key_name || event.person}</Name>
          {event.key_name && event.key_name !== event.person && (
            <>
              {' '}
              (<Name>{event.person}</Name>)
            </>
          )}
        </>
      ) : event.key_id ? (
        <>
          {event.on_behalf_of ? '' : 'with '}key{' '}
          <Name title={event.address && `from ${event.address}`}>{event.key_name || event.key_id}</Name>
        </>
      ) : (
        'the cluster'
      )}
    </span>
  );
}

/** Why is the reason that was given. */
export const Why = ({ event }: { event: Event }) =>
  event.reason ? (
    <>
      {' '}
      <q>
        <bdi>{event.reason}</bdi>
      </q>
    </>
  ) : null;

type Note = (change: Change) => ComponentChildren;

/** Changes that were made together can be a thousand. */
const shownChanges = 5;

/** Caused words a request that changed many records. */
function Caused({ cause: { type, from, to } }: { cause: Cause }) {
  const resource = (uri: string, hidden: string) => (uri ? <Resource uri={uri} /> : hidden);
  const principal = (id: string, hidden: string) => (id ? <Principal id={id} /> : hidden);
  switch (type) {
    case 'RESOURCE_MOVED':
      return (
        <>
          moved {resource(from, 'a resource')} to {resource(to, 'another path')}
        </>
      );
    case 'RESOURCE_REMOVED':
      return <>removed {resource(from, 'a resource')} with its grants</>;
    case 'PRINCIPAL_RENAMED':
      return (
        <>
          renamed {principal(from, 'a principal')} to {principal(to, 'another name')}
        </>
      );
    case 'PRINCIPAL_REMOVED':
      return <>removed {principal(from, 'a principal')} with its grants and memberships</>;
  }
}

const causeKey = ({ cause }: Change) => (cause ? [cause.type, cause.from, cause.to].join('\n') : '');

const shownRevisions = 5;

function Changes({ event, note }: { event: Event; note?: Note }) {
  const [isAsked, setAsked] = useState(false);
  const isLong = isAsked || event.changes.length <= shownChanges + 1;
  const undoes = event.undoes ?? [];
  return (
    <>
      {undoes.length > 0 && (
        <div class="cause">
          undid {undoes.length === 1 ? 'revision' : 'revisions'} {undoes.slice(0, shownRevisions).join(', ')}
          {undoes.length > shownRevisions && ` and ${number(undoes.length - shownRevisions)} more`}:
        </div>
      )}
      {event.changes.slice(0, isLong ? undefined : shownChanges).map((change, i, all) => (
        <Fragment key={i}>
          {change.cause && (i === 0 || causeKey(change) !== causeKey(all[i - 1]!)) && (
            <div class="cause">
              <Caused cause={change.cause} />:
            </div>
          )}
          <p class={change.cause || undoes.length > 0 ? 'caused' : undefined}>
            {change.escalation && !note && <strong class="tag warn">escalation</strong>}{' '}
            <What change={change} hasEnded={hasEndedByItself(event, change)} /> {note?.(change)}
          </p>
        </Fragment>
      ))}
      {!isLong && (
        <button type="button" class="quiet" onClick={() => setAsked(true)}>
          and {number(event.changes.length - shownChanges)} more
        </button>
      )}
    </>
  );
}

/** joined makes one event of those that stand next to each other and belong to one operation: the newest, with all changes. */
function joined(events: Event[]): Event[] {
  const all: Event[] = [];
  for (const event of events) {
    const last = all.at(-1);
    if (event.operation && event.operation === last?.operation && event.key_id === last.key_id)
      all[all.length - 1] = {
        ...last,
        changes: [...last.changes, ...event.changes],
        undoes: [...new Set([...(last.undoes ?? []), ...(event.undoes ?? [])])],
      };
    else all.push(event);
  }
  return all;
}

interface EventsProps {
  events: Event[];
  /** The note says more about a change. */
  note?: Note;
  /** What stands beside an event. The id is that of the words about what happened. */
  action?: (event: Event, id: string) => ComponentChildren;
}

/** Events lists events. Those of one operation are one. */
export function Events({ events, note, action }: EventsProps) {
  const list = useId();
  return (
    <ol class="events">
      {joined(events).map((event) => (
        <li key={`${event.revision} ${event.time}`}>
          <Time at={event.time} />
          <div>
            <div id={`${list}-${event.revision}`}>
              <Changes event={event} note={note} />
            </div>
            <small>
              <Who event={event} />
              <Why event={event} />
            </small>
          </div>
          {action?.(event, `${list}-${event.revision}`)}
        </li>
      ))}
    </ol>
  );
}
