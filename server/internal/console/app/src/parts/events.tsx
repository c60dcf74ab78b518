// Changes in words: who did what, for whom and why.
import { ClipboardCheck, Clock, Layers, Minus, Pencil, Plus, Undo2, type IconNode } from 'lucide';
import { Fragment, type ComponentChildren } from 'preact';
import { useId, useState } from 'preact/hooks';
import { hasLimits, isSameLink, linkIn } from '../links';
import type { Cause, Change, Event, Named, ResourceTypes } from '../messages';
import { requirementText } from '../rules';
import { useSession } from '../session';
import { count, number, spelledOut } from '../words';
import { Icon } from './icon';
import { KeyName } from './keys';
import { Limits } from './links';
import {
  BoldName,
  If,
  InProject,
  Listed,
  Moment,
  Name,
  NamedResource,
  PermissionName,
  Principal,
  PrincipalName,
  Resource,
  RoleName,
  Time,
  Until,
  withNames,
} from './names';

/** Rights names what was given. The roles of the administration have no pages. */
const Rights = ({ permissions, roles, isPlain }: { permissions: Named[]; roles: Named[]; isPlain: boolean }) => (
  <Listed>
    {[
      ...roles.map((role) => (
        <>role {isPlain ? <BoldName name={role.name} /> : <RoleName name={role.name} id={role.id} />}</>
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
  API_KEY: 'API key',
  GRANT: 'grant',
  BACKUP: 'a pending restore',
  GROUP: 'group',
  MEMBERSHIP: 'membership',
  REVIEW: 'review',
  RESOURCE: 'resource',
  PRINCIPAL: 'principal',
  PROVIDER: 'identity provider',
  PROVIDER_USER: 'user',
  PROVIDER_GROUP: 'group',
  PROVIDER_MEMBERSHIP: 'membership',
  LINK: 'link',
  LIMITED_LINK: 'link',
  DISPLAY_NAME: 'display name',
  RESOURCE_STOP: 'stop',
  RESOURCE_TYPES: 'type declaration',
  PRINCIPAL_NAME: 'display name',
  NODE: 'node',
};

/** The verbs for those actions that are not worded as their own names. */
type Verbs = Partial<Record<Change['action'], string>>;

const capitalized = (word: string) => word[0]!.toUpperCase() + word.slice(1).toLowerCase();

function Recorded({ change, record = change.record }: { change: Change; record?: Change['record'] }) {
  const name = record?.name ?? '';
  switch (change.type) {
    case 'PERMISSION':
      return (
        <>
          permission <PermissionName name={name} />
          {record?.like && withNames` like ${record.like.name}, in all roles, grants and stops that had it`}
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
      {change.record?.backup ? 'backup key' : kinds[change.type]} <BoldName name={name} />
    </>
  );
}

/** rulesOf words the rules of a permission or role, by keys that stay the same when a required one is renamed. */
const rulesOf = (record: Change['record']): Named[] => [
  ...(record?.requirements ?? []).map(({ id, name, on }) => ({
    id: id + on,
    name: `requires ${requirementText({ permission: name, on })}`,
  })),
  ...(record?.reserved ? [{ id: 'reserved', name: 'reserved' }] : []),
  ...(record?.tenant_grantable ? [{ id: 'tenant_grantable', name: 'tenant-grantable' }] : []),
];

/** The parts that a role gained and lost, or the rules of a permission. */
function Difference({ change }: { change: Change }) {
  const { action, before, record } = change;
  const [had, has] = action === 'DELETED' ? [rulesOf(record), []] : [rulesOf(before), rulesOf(record)];
  const only = (rules: Named[], others: Named[]) => rules.filter(({ id }) => !others.some((one) => one.id === id));
  const parts: [string, Named][] = [
    ...[...change.permissions, ...change.roles, ...only(has, had)].map((one): [string, Named] => ['+', one]),
    ...[...change.removed_permissions, ...change.removed_roles, ...only(had, has)].map((one): [string, Named] => [
      '−',
      one,
    ]),
  ];
  return parts.length === 0 ? null : (
    <span class="difference">
      {' '}
      {parts.map(([sign, one]) => (
        <span key={sign + one.id}>
          {sign} {change.type === 'PERMISSION' ? <bdi>{spelledOut(one.name)}</bdi> : <Name>{one.name}</Name>}{' '}
        </span>
      ))}
    </span>
  );
}

/** administered names the scope of an admin grant. */
function administered(uri: string) {
  const scope = uri.replace(/^\/organisation\/[^/]+/, '');
  return scope ? <Name>{scope}</Name> : 'the organisation';
}

export function What({ change, hasEnded }: { change: Change; hasEnded: boolean }) {
  const { project } = useSession();
  const isElsewhere =
    change.project_name && ![project, 'remit'].includes(change.project_name) && change.type !== 'PROJECT';
  return (
    <>
      <InProject name={change.project_name}>{deed(change, hasEnded)}</InProject>
      {isElsewhere && (
        <>
          {' '}
          in project <BoldName name={change.project_name} />
        </>
      )}
    </>
  );
}

/** hasEndedByItself says whether the cluster made a change because its time had come. Not every key sees the call. */
export const hasEndedByItself = (event: Event, { action, record }: Change) =>
  event.call
    ? event.call === 'EndAccess'
    : ['REVOKED', 'INVALIDATED', 'UNLINKED'].includes(action) &&
      !!record?.until &&
      Date.parse(record.until) <= Date.parse(event.time);

/** moved says how the end of something has changed, or nothing if it has not. */
function moved({ action, record, before }: Change, what: ComponentChildren): ComponentChildren {
  const [from, to] = [before?.until, record?.until];
  if (action !== 'UPDATED' || (from ?? '') === (to ?? '')) return null;
  return (
    <>
      {from && to ? 'Changed' : to ? 'Set' : 'Removed'} the expiry of {what}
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
    <Principal id={record?.name ?? ''} isBare />
    {record?.description && !record.name.endsWith(`/${record.description}`) && withNames` (${record.description})`}
  </>
);

/** pushed words what a provider has done to its users and groups. That counts in all projects. */
function pushed({ type, action, record, before, principal_id: member }: Change): ComponentChildren {
  const it = <Pushed record={record ?? before} />;
  const kind = type === 'PROVIDER_USER' ? 'user ' : ''; // the name of a group says what it is
  if (type === 'PROVIDER_MEMBERSHIP')
    return (
      <>
        The provider {action === 'GRANTED' ? 'added' : 'removed'} <Principal id={member} />{' '}
        {action === 'GRANTED' ? 'to' : 'from'} {it}
      </>
    );
  if (before && record && (before.name !== record.name || before.description !== record.description))
    return (
      <>
        The provider renamed {kind}
        <Pushed record={before} /> to {it}
      </>
    );
  const verbs: Verbs = { CREATED: 'added', STOPPED: 'deactivated', STARTED: 'activated' };
  return (
    <>
      The provider {verbs[action] ?? action.toLowerCase()} {kind}
      {it}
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

export const isOfLink = (type: Change['type']) => type === 'LINK' || type === 'LIMITED_LINK';

/** A Merged change can stand for two. Then before is a whole link, and not only its expiry. */
type Merged = Change & { isReplacement?: boolean };

/** withMoves merges the two changes of each move or change of limits, an unlink and then a link of one resource, into one update. */
function withMoves(event: Event): Event {
  const changes: Merged[] = [];
  for (const change of event.changes) {
    const last = changes.at(-1);
    const isSame = last?.resource_uri === change.resource_uri && last.project_name === change.project_name;
    if (isSame && last.action === 'UNLINKED' && !last.cause && change.action === 'LINKED') {
      const type = last.type === 'LIMITED_LINK' ? last.type : change.type;
      changes[changes.length - 1] = { ...change, type, action: 'UPDATED', before: last.record, isReplacement: true };
    } else {
      changes.push(change);
    }
  }
  return { ...event, changes };
}

function linked(change: Merged, hasEnded: boolean): ComponentChildren {
  const { action, resource_uri: uri, project_name: project, record, before } = change;
  const link = linkIn(uri, record);
  const previous = linkIn(uri, before);
  const [child, parent, previousParent] = [uri, link.parent_uri, previous.parent_uri].map((one) =>
    one ? <NamedResource uri={one} project={project} /> : 'a resource',
  );
  const limits = <Limits link={link} />;
  const subject = (
    <>
      the link from {child} to {parent}
      <Limits link={{ ...link, until: undefined }} />
    </>
  );
  if (hasEnded) return <>Expired: {subject}</>;
  if (action !== 'UPDATED')
    return (
      <>
        {capitalized(action)} {child} {action === 'LINKED' ? 'to' : 'from'} {parent}
        {limits}
      </>
    );
  const newExpiry = (!change.isReplacement || isSameLink(link, previous)) && moved(change, subject);
  if (newExpiry) return newExpiry;
  if (link.parent_uri && link.parent_uri === previous.parent_uri)
    return (
      <>
        {!hasLimits(link) ? 'Removed the limits of' : hasLimits(previous) ? 'Changed the limits of' : 'Limited'} the
        link from {child} to {parent}
        {limits}
        {(hasLimits(previous) || previous.until) && [', previously', <Limits link={previous} />]}
      </>
    );
  return (
    <>
      Moved {child} from {previousParent}
      <Limits link={previous} /> to {parent}
      {limits}
    </>
  );
}

function named({ type, action, resource_uri: uri, principal_id: id, record, before }: Change): ComponentChildren {
  const [name, previous] = [record, before].map((one) => <BoldName name={one?.name ?? ''} />);
  const subject = type === 'PRINCIPAL_NAME' ? <Principal id={id} isBare /> : <Resource uri={uri} />;
  if (action === 'DELETED')
    return (
      <>
        Removed the display name {name} from {subject}
      </>
    );
  if (action === 'UPDATED')
    return (
      <>
        Changed the display name of {subject} from {previous} to {name}
      </>
    );
  return (
    <>
      Set the display name of {subject} to {name}
    </>
  );
}

/** declarationsIn returns the JSON of each type and request value of a record, by its name. */
function declarationsIn(record: Change['record']) {
  const { types = [], request_values: values = {} }: Partial<ResourceTypes> = JSON.parse(
    record?.resource_types || '{}',
  );
  return new Map([
    ...types.map((type) => [type.name, JSON.stringify(type)] as const),
    ...Object.entries(values).map(([name, kind]) => [`request value ${name}`, kind] as const),
  ]);
}

function typed({ action, record, before }: Change): ComponentChildren {
  const [from, to] = action === 'DELETED' ? [record, null] : [before, record];
  const [had, has] = [declarationsIn(from), declarationsIn(to)];
  const differences = [...new Set([...has.keys(), ...had.keys()])]
    .filter((name) => had.get(name) !== has.get(name))
    .map((name) => `${!had.has(name) ? '+' : has.has(name) ? '~' : '−'} ${name}`);
  const switched = to && !to.enforced !== !from?.enforced && (to.enforced ? 'started' : 'stopped');
  if (switched && differences.length === 0) return `${capitalized(switched)} enforcing the resource types`;
  return (
    <>
      {!from ? 'Declared' : to ? 'Changed' : 'Removed'} the resource types
      {switched && ` and ${switched} enforcing them`} <span class="difference">{differences.join(' ')}</span>
    </>
  );
}

const nodeVerbs: Verbs = {
  JOINED: 'Added',
  LEFT: 'Removed',
  TRANSFERRED: 'Transferred leadership to',
  DOWNLOADED: 'Downloaded a snapshot from',
  RECOVERED: 'Recovered the cluster from',
};

function ofNode({ action, id, record }: Change): ComponentChildren {
  return (
    <>
      {nodeVerbs[action] ?? capitalized(action)} node <BoldName name={record?.name || id} />
      {record?.description && ` (${record.description})`}
    </>
  );
}

/** held words a hold, a release or a repair. It returns nothing for other changes to the cluster. */
function held({ action, id, record }: Change): string | undefined {
  if (action === 'STOPPED') return 'Put the cluster on hold';
  if (action === 'STARTED' && record?.name === 'unrepaired')
    return 'Released the cluster from its hold without repeating the lost removals';
  if (action === 'STARTED') return 'Released the cluster from its hold';
  if (record?.name === 'repaired') return `Repeated the lost removals of organisation ${record.description || id}`;
  return undefined;
}

function deed(change: Change, hasEnded: boolean): ComponentChildren {
  const { record, before } = change;
  if (isOfLink(change.type)) return linked(change, hasEnded);
  if (change.type === 'NODE') return ofNode(change);
  if (change.type === 'DISPLAY_NAME' || change.type === 'PRINCIPAL_NAME') return named(change);
  if (change.type === 'RESOURCE_TYPES') return typed(change);
  if (change.type.startsWith('PROVIDER_')) return pushed(change);
  if (change.type === 'PROVIDER')
    return (
      <>
        {capitalized(change.action)} <Recorded change={change} record={record ?? before} />
        <Settings change={change} />
      </>
    );
  const isAdministration = change.project_name === 'remit';
  const who = isAdministration ? (
    <KeyName principal={change.principal_id} />
  ) : (
    <Principal id={change.principal_id} project={change.project_name} />
  );
  const where = isAdministration ? (
    <b>{administered(change.resource_uri)}</b>
  ) : (
    <NamedResource uri={change.resource_uri} project={change.project_name} />
  );
  if (change.type === 'MEMBERSHIP') {
    const group = <Principal id={record?.name ?? ''} />;
    const membership = (
      <>
        the membership of {who} in {group}
      </>
    );
    if (hasEnded) return <>Expired: {membership}</>;
    if (change.action === 'UPDATED') return moved(change, membership);
    return change.action === 'GRANTED' ? (
      <>
        Added {who} to {group} <Until at={record?.until} />
      </>
    ) : (
      <>
        Removed {who} from {group}
      </>
    );
  }
  if (record?.review) {
    return (
      <>
        Reviewed access to {where}: {number(record.review.kept)} kept, {number(record.review.removed)} removed
        <br />
        <small>
          Report SHA-256 <code>{record.review.report_sha256}</code>
        </small>
      </>
    );
  }
  // A restriction is updated when an operator lifts it, and it stays in force because a mapping has placed it too.
  const isWithdrawn = change.action === 'UPDATED';
  if (change.type === 'RESOURCE') {
    if (isWithdrawn) return <>Withdrew from closing {where}, which a mapping keeps closed</>;
    return change.action === 'CLOSED' ? (
      <>Blocked inheritance at {where} (closed)</>
    ) : (
      <>Restored inheritance at {where} (opened)</>
    );
  }
  if (change.type === 'CLUSTER' && held(change)) return held(change);
  if (change.type === 'PRINCIPAL' && isWithdrawn) return <>Withdrew from the stop of {who}, which a mapping keeps</>;
  if (change.type === 'PRINCIPAL')
    return change.action === 'STOPPED' ? (
      <>Stopped {who}: all its checks are denied</>
    ) : (
      <>Started {who}: its grants apply again</>
    );
  const rights = <Rights {...change} isPlain={isAdministration} />;
  if (change.type === 'RESOURCE_STOP')
    return (
      <>
        {isWithdrawn ? 'Withdrew from the stop of' : capitalized(change.action)} {who} on {where} for{' '}
        {change.permissions.length > 0 ? rights : 'all permissions'}
        {isWithdrawn && ', which a mapping keeps'}
      </>
    );
  if (change.type === 'GRANT') {
    const grant = (
      <>
        {rights} for {who} on {where}
      </>
    );
    if (hasEnded) return <>Expired: {grant}</>;
    if (change.action === 'UPDATED') return moved(change, grant);
  }
  if (hasEnded)
    return (
      <>
        Expired: <Recorded change={change} />
      </>
    );
  switch (change.action) {
    case 'GRANTED':
      return (
        <>
          Granted {rights} to {who} on {where} <Until at={record?.until} />
        </>
      );
    case 'REVOKED':
      return (
        <>
          Revoked {rights} from {who} on {where}
        </>
      );
    case 'RESTORED':
      return <>Restored a backup, replacing all data</>;
    case 'UPDATED':
      if (before && record && before.name !== record.name)
        return (
          <>
            Renamed <Recorded change={change} record={before} /> to <BoldName name={record.name} />
            <Difference change={change} />
          </>
        );
      return (
        moved(change, <Recorded change={change} />) ?? (
          <>
            Updated <Recorded change={change} />
            <Difference change={change} />
            {`${record?.conditions}` !== `${before?.conditions}` && (
              <>
                <If all={record?.conditions} word="to apply only if" />
                <If all={before?.conditions} word=", previously if" />
              </>
            )}
          </>
        )
      );
  }
  return (
    <>
      {capitalized(change.action)} <Recorded change={change} />{' '}
      {change.action === 'CREATED' && <Until at={record?.until} />}
      <Difference change={change} />
      <If all={record?.conditions} word="that applies only if" />
      {change.action === 'DELETED' && ['PERMISSION', 'ROLE', 'GROUP'].includes(change.type) && (
        <span class="muted">{change.comes_back ? '(restorable)' : '(not restorable)'}</span>
      )}
    </>
  );
}

export function Who({ event }: { event: Event }) {
  if (!event.call) return null;
  return (
    <span class="who">
      by {event.mapped && 'a mapping’s relay, with '}
      {event.person ? (
        <>
          <Name title={event.address && `from ${event.address}`}>{event.key_name || event.person}</Name>
          {event.key_name && event.key_name !== event.person && withNames` (${event.person})`}
        </>
      ) : event.key_id ? (
        <>
          API key <Name title={event.address && `from ${event.address}`}>{event.key_name || event.key_id}</Name>
        </>
      ) : (
        'the cluster'
      )}
      {event.on_behalf_of && [
        ' for ',
        <PrincipalName id={event.on_behalf_of} project={event.changes[0]?.project_name} />,
      ]}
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

/** An event with more changes than this is summarized: a transaction can have a thousand. */
const shownChanges = 5;

const Caused = ({ cause, changes }: { cause: Cause; changes: Change[] }) => (
  <div class="cause">
    <InProject name={changes[0]?.project_name}>{caused(cause, changes)}</InProject>:
  </div>
);

/** caused words a request that changed many records. */
function caused({ type, from, to }: Cause, changes: Change[]): ComponentChildren {
  const resource = (uri: string, hidden: string) => (uri ? <Resource uri={uri} /> : hidden);
  const principal = (id: string, hidden: string) => (id ? <Principal id={id} /> : hidden);
  switch (type) {
    case 'RESOURCE_MOVED':
      return (
        <>
          Moved {resource(from, 'a resource')} to {resource(to, 'another path')}
        </>
      );
    case 'RESOURCE_REMOVED': {
      const hadScoped = changes.some((one) => one.cause?.from === from && ['ROLE', 'GROUP'].includes(one.type));
      return (
        <>
          Removed {resource(from, 'a resource')} with its grants{hadScoped && ', roles and groups'}
        </>
      );
    }
    case 'PRINCIPAL_RENAMED':
      return (
        <>
          Renamed {principal(from, 'a principal')} to {principal(to, 'another name')}
        </>
      );
    case 'PRINCIPAL_REMOVED':
      return <>Removed {principal(from, 'a principal')} with its grants and memberships</>;
    case 'PRINCIPAL_REMOVED_FROM_RESOURCE':
      return (
        <>
          Removed {principal(from, 'a principal')} from {resource(to, 'a resource')}
        </>
      );
  }
}

const causeKey = ({ cause }: Change) => (cause ? [cause.type, cause.from, cause.to].join('\n') : '');

const shownRevisions = 5;

const summaryVerbs: Partial<Record<Change['type'], Verbs>> = {
  LINK: { LINKED: 'added', UNLINKED: 'removed', UPDATED: 'moved' },
  LIMITED_LINK: { LINKED: 'added', UNLINKED: 'removed', UPDATED: 'changed' },
  RESOURCE_STOP: { STOPPED: 'placed', STARTED: 'lifted', UPDATED: 'kept by a mapping' },
  PRINCIPAL: { UPDATED: 'kept stopped by a mapping' },
  RESOURCE: { UPDATED: 'kept closed by a mapping' },
};

/** summaryOf counts changes by kind: "100 grants revoked, 1 member removed". */
function summaryOf(changes: Change[]): string {
  const counts = new Map<string, number>();
  for (const { type, action } of changes) {
    const isMember = type.endsWith('MEMBERSHIP');
    const verb = action === 'GRANTED' ? 'added' : action === 'REVOKED' && isMember ? 'removed' : action.toLowerCase();
    const key = `${isMember ? 'member' : kinds[type]}\n${summaryVerbs[type]?.[action] ?? verb}`;
    counts.set(key, (counts.get(key) ?? 0) + 1);
  }
  return [...counts]
    .map(([key, n]) => {
      const [kind, verb] = key.split('\n');
      return `${count(n, kind!)} ${verb}`;
    })
    .join(', ');
}

function Changes({ event, note }: { event: Event; note?: Note }) {
  const [isExpanded, setExpanded] = useState(false);
  const { changes, undoes = [] } = event;
  const isLarge = changes.length > shownChanges;
  const [first] = changes;
  // A cause that all changes share stays visible above their summary.
  const shared = changes.every((change) => causeKey(change) === causeKey(first!)) ? first?.cause : undefined;
  const list = () =>
    changes.map((change, i) => (
      <Fragment key={i}>
        {change.cause && !shared && (i === 0 || causeKey(change) !== causeKey(changes[i - 1]!)) && (
          <Caused cause={change.cause} changes={changes} />
        )}
        <p class={isLarge || change.cause || undoes.length > 0 ? 'caused' : undefined}>
          <What change={change} hasEnded={hasEndedByItself(event, change)} />{' '}
          {change.escalation && !note && <Escalation />}
          {note?.(change)}
        </p>
      </Fragment>
    ));
  return (
    <>
      {undoes.length > 0 && (
        <div class="cause">
          Undid {undoes.length === 1 ? 'revision' : 'revisions'} {undoes.slice(0, shownRevisions).join(', ')}
          {undoes.length > shownRevisions && ` and ${number(undoes.length - shownRevisions)} more`}:
        </div>
      )}
      {shared && <Caused cause={shared} changes={changes} />}
      {isLarge ? (
        <>
          <div class="summary">
            {summaryOf(changes)} {!note && changes.some((change) => change.escalation) && <Escalation />}
          </div>
          <button type="button" class="quiet" aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>
            {isExpanded ? 'Hide' : 'Show'} {count(changes.length, 'change')}
          </button>
          {isExpanded && (
            <div class="all" role="group" aria-label="Changes" tabIndex={0}>
              {list()}
            </div>
          )}
        </>
      ) : (
        list()
      )}
      {!!event.omitted_changes && <p class="muted">and {count(event.omitted_changes, 'more change')}</p>}
    </>
  );
}

const Escalation = () => <strong class="tag warn">escalation</strong>;

/** markOf returns the icon of an event, and its colour. */
function markOf(event: Event): { of: IconNode; class?: string } {
  const { changes, undoes } = event;
  const areAll = (...actions: Change['action'][]) => changes.every(({ action }) => actions.includes(action));
  if (undoes?.length) return { of: Undo2 };
  if (changes.some(({ type }) => type === 'REVIEW')) return { of: ClipboardCheck };
  if (changes.every((change) => hasEndedByItself(event, change))) return { of: Clock };
  if (areAll('GRANTED', 'CREATED', 'LINKED')) return { of: Plus, class: 'good' };
  if (areAll('REVOKED', 'DELETED', 'INVALIDATED', 'STOPPED', 'UNLINKED')) return { of: Minus, class: 'bad' };
  return { of: changes.length > 1 ? Layers : Pencil };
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
        omitted_changes: (last.omitted_changes ?? 0) + (event.omitted_changes ?? 0),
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
      {joined(events.map(withMoves)).map((event) => (
        <li key={`${event.revision} ${event.time}`}>
          <Icon {...markOf(event)} />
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
