// What ends by itself soon, and a way to let it go on or to end it now.
import { KeyRound, Link2 } from 'lucide';
import { useState } from 'preact/hooks';
import type { Api } from '../api';
import { newest, retryConflicts, unchangedSince } from '../editing';
import { limitsText, linkKey } from '../links';
import type { Ending, ResourceLink } from '../messages';
import { RevokeDialog, type Granted } from '../parts/access';
import { Button, RowButton } from '../parts/buttons';
import { ChangeDialog } from '../parts/dialog';
import { Sensitive, useSensitive } from '../parts/grant';
import { Entity } from '../parts/icon';
import { Table } from '../parts/layout';
import { Edge } from '../parts/links';
import {
  Link,
  Moment,
  Name,
  NamedResource,
  PermissionName,
  Principal,
  PrincipalEntry,
  RoleName,
  Until,
} from '../parts/names';
import { ShowMore, Unread } from '../parts/states';
import { apply } from '../parts/taking';
import { UntilField, aWeekAfter } from '../parts/until';
import { listOf, readAll, usePages, useRead, type Pages, type ReadPage } from '../reading';
import { isInReach, unlessDenied } from '../scopes';
import { useSession } from '../session';
import { number } from '../words';
import { RemoveMember } from './groups';
import { InvalidateKey } from './keys';
import { LinkResource, UnlinkResource } from './linking';

type Found = Ending & { project: string };

const shownFirst = 5;
const pageSize = 100;
const readPause = 60_000;

/** useEndings returns what ends within a week in the project, and the keys of the organisation that do, the next first. */
function useEndings(): Pages<Found> {
  const { api, me, project } = useSession();
  const endingsIn =
    (name: string): ReadPage<Found> =>
    async (cursor, signal) => {
      const asked = { project_name: name, within: '7d', limit: pageSize };
      const list = unlessDenied(listOf<Ending>(api, '/access-service/v1/endings', 'endings', asked));
      const { items, next } = await list(cursor, signal);
      return { items: items.map((one) => ({ ...one, project: name })), next };
    };
  const pages = usePages('endings', endingsIn(project), { every: readPause });
  const keys = useRead(
    'endings of keys',
    async (signal) => {
      if (me.project_name !== 'remit') return [];
      const { all } = await readAll((cursor) => endingsIn('remit')(cursor, signal));
      return all.filter((one) => one.key_name);
    },
    { every: readPause },
  );
  const data = [...(pages.data ?? []), ...(keys.data ?? [])].sort((a, b) => Date.parse(a.until) - Date.parse(b.until));
  return { ...pages, data, error: pages.error ?? keys.error };
}

const keyOf = (one: Ending) =>
  one.link
    ? linkKey(one.link)
    : [one.principal_id, one.group, one.resource_uri, one.role?.id, one.permission?.id].join('\n');

export function Endings() {
  const { tenants, can } = useSession();
  const endings = useEndings();
  const [isLong, setLong] = useState(false);
  const [dialog, setDialog] = useState<{ extend: Found } | { end: Found }>();
  const close = () => setDialog(undefined);
  const all = endings.data ?? [];
  const failure = <Unread what="what expires in the next 7 days" error={endings.error} />;
  // The dialog stays until it is closed, also if what it is about ends meanwhile.
  if (all.length === 0 && !dialog) return failure;
  const isLinkInReach = ({ link }: Found) =>
    !link || (isInReach(tenants, link.resource_uri) && isInReach(tenants, link.parent_uri));
  const mayExtend = (one: Found) =>
    !one.key_name && isLinkInReach(one) && can(one.group ? 'group.update' : 'principal.assignment.create');
  const mayEnd = (one: Found) =>
    can(one.key_name ? 'apiKeys.invalidate' : one.group ? 'group.update' : 'principal.assignment.delete');
  return (
    <section aria-labelledby="endings">
      <h2 id="endings">Expiring in the next 7 days</h2>
      {failure}
      <Table
        caption="Expiring in the next 7 days"
        rows={isLong ? all : all.slice(0, shownFirst)}
        keyOf={keyOf}
        columns={{
          Principal: (one) =>
            one.key_name ? (
              <Entity icon={KeyRound}>
                <Name>{one.key_name}</Name>
              </Entity>
            ) : one.link ? (
              <Entity icon={Link2}>
                <span>Link</span>
              </Entity>
            ) : (
              <PrincipalEntry id={one.principal_id} />
            ),
          Access: (one) => <Has one={one} />,
          Expires: (one) => <Moment at={one.until} />,
        }}
        actions={(one) => (
          <>
            {mayExtend(one) && (
              <RowButton label="Extend" about={nameOf(one)} onClick={() => setDialog({ extend: one })} />
            )}
            {mayEnd(one) && <RowButton label="Revoke" about={nameOf(one)} onClick={() => setDialog({ end: one })} />}
          </>
        )}
      />
      {!isLong && all.length > shownFirst && (
        <Button label={`Show ${number(all.length - shownFirst)} more`} class="more" onClick={() => setLong(true)} />
      )}
      {endings.more && <p class="muted">These are the first. More expire in the next 7 days.</p>}
      {(isLong || all.length <= shownFirst) && <ShowMore pages={endings} class="more" />}
      {dialog &&
        'extend' in dialog &&
        (dialog.extend.link ? (
          <ExtendLink link={{ ...dialog.extend.link, until: dialog.extend.until }} onClose={close} />
        ) : (
          <Extend one={dialog.extend} onClose={close} />
        ))}
      {dialog && 'end' in dialog && <EndNow one={dialog.end} onClose={close} />}
    </section>
  );
}

/** nameOf says what ends, without markup. */
function nameOf(one: Found): string {
  if (one.key_name) return `key ${one.key_name}`;
  if (one.link) return `link from ${one.link.resource_uri} to ${one.link.parent_uri}${limitsText(one.link)}`;
  return `${one.principal_id}, ${one.group || `${(one.role ?? one.permission)?.name} on ${one.resource_uri}`}`;
}

function Has({ one }: { one: Found }) {
  if (one.link) return <Edge link={{ ...one.link, until: undefined }} />;
  if (one.key_name)
    return (
      <Link to="keys" class="name">
        API key
      </Link>
    );
  if (one.group)
    return (
      <>
        membership in <Principal id={one.group} />
      </>
    );
  return (
    <>
      {one.role ? <RoleName name={one.role.name} /> : <PermissionName name={one.permission!.name} />} on{' '}
      <NamedResource uri={one.resource_uri} />
    </>
  );
}

const grantOf = ({ resource_uri, role, permission }: Found): Granted => ({
  resource_uri,
  roles: role ? [role] : [],
  permissions: permission ? [permission] : [],
});

/** requireCurrent fails unless an expiry is still as it was shown, or extending it would undo a revocation. It returns the read's token. */
async function requireCurrent(api: Api, one: Found): Promise<string> {
  type Page = { endings: Ending[]; token: string; pagination: { next_cursor: string } | null };
  const asked = { project_name: one.project, within: '7d', limit: pageSize, ...newest };
  let cursor = '';
  do {
    const page = await api.get<Page>('/access-service/v1/endings', { ...asked, cursor });
    const isListed = page.endings.some((other) => keyOf(other) === keyOf(one) && other.until === one.until);
    if (isListed) return page.token;
    cursor = page.pagination?.next_cursor ?? '';
  } while (cursor);
  api.renew();
  throw new Error('This access was revoked, has expired, or has another expiry by now. Nothing was changed.');
}

/** Extend gives somebody the same again, for longer. */
function Extend({ one, onClose }: { one: Found; onClose: () => void }) {
  const { api, project, announce } = useSession();
  const [until, setUntil] = useState(aWeekAfter(one.until));
  const roles = one.role ? [one.role.id] : [];
  const permissions = one.permission ? [one.permission.id] : [];
  const { sensitive } = useSensitive(roles, permissions);
  return (
    <ChangeDialog
      title="Extend access"
      action="Extend"
      needsReason={sensitive.length > 0}
      onClose={onClose}
      run={async (motive) => {
        if (until && Date.parse(until) <= Date.parse(one.until))
          throw new Error('Choose an expiry later than the current one.');
        const { principal_id: principal, resource_uri, group } = one;
        const change = group
          ? { add_members: { name: group, members: [principal] } }
          : { grant: { user_id: principal, resource_uri, roles, permissions } };
        await retryConflicts(async () => {
          const token = await requireCurrent(api, one);
          await apply(api, [unchangedSince(token), { ...change, ...(until && { until }) }], motive, project);
        });
        announce(
          <>
            <Name>{one.principal_id}</Name> keeps this access {until ? <Until at={until} /> : 'with no expiry'}.
          </>,
        );
      }}
    >
      <p>
        <Principal id={one.principal_id} /> has <Has one={one} /> <Until at={one.until} />.
      </p>
      <UntilField value={until} onChange={setUntil} present={one.until} />
      <Sensitive all={sensitive} />
    </ChangeDialog>
  );
}

const ExtendLink = ({ link, onClose }: { link: ResourceLink; onClose: () => void }) => (
  <LinkResource uri={link.resource_uri} previous={link} onClose={onClose} />
);

function EndNow({ one, onClose }: { one: Found; onClose: () => void }) {
  if (one.link) return <UnlinkResource link={{ ...one.link, until: one.until }} onClose={onClose} />;
  if (one.key_name) {
    const id = one.principal_id.replace(/^key:/, '');
    return <InvalidateKey project={one.project} id={id} name={one.key_name} onClose={onClose} />;
  }
  if (one.group) return <RemoveMember group={one.group} member={one.principal_id} onClose={onClose} />;
  return <RevokeDialog principal={one.principal_id} source={grantOf(one)} onClose={onClose} />;
}
