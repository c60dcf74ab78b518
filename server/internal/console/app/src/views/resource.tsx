// Who can reach a resource, and what is below it.
import {
  Ban,
  CircleCheck,
  ClipboardCheck,
  FolderInput,
  Link2,
  Lock,
  LockOpen,
  Pencil,
  Plus,
  Trash2,
  UserMinus,
  Users,
} from 'lucide';
import { useRef, useState } from 'preact/hooks';
import { Button } from '../parts/buttons';
import { Closed, useHolders } from '../parts/closed';
import { MoreActions } from '../parts/dropdown';
import { GrantDialog } from '../parts/grant';
import { Checkbox, Filter, LookAlikes, PermissionFilter } from '../parts/fields';
import { Who, Why } from '../parts/events';
import { Holders } from '../parts/holders';
import { Icon } from '../parts/icon';
import { List } from '../parts/layout';
import { Among, Link, Name, PathName, Resource, ResourceEntry, Time, Trail, withNames } from '../parts/names';
import { Mismatch, RowForm, missingText, outsideText, useSchema } from '../parts/row';
import { ScopedNames, useScopedIn } from '../parts/scoped';
import { Empty, Failure, Paged } from '../parts/states';
import { StopDialog, Stops } from '../parts/stops';
import type { Event } from '../messages';
import { listOf, some, useDebounced, usePages, useRead } from '../reading';
import { isLinkable, useResource, withoutSlash } from '../resources';
import { stopsOf, withoutBelow } from '../rules';
import { isInReach } from '../scopes';
import { useAddress, useSession } from '../session';
import { bind, hasValues, inheritingFromOutside, missingIn } from '../types';
import { inText, lastSegment } from '../words';
import { CloseResource, OpenResource } from './closing';
import { RemoveFromResource } from './leaving';
import { LinkResource } from './linking';
import { Links } from './links';
import { MoveGrants, RemoveGrants } from './moving';
import { SetDisplayName } from './naming';

export function ResourceView() {
  const { tenants } = useSession();
  const { query } = useAddress();
  const uri = withoutSlash(query.uri ?? '') || (tenants.length === 1 ? tenants[0]! : '/');
  if (isInReach(tenants, uri)) return <OneResource uri={uri} />;
  return (
    <>
      <h1>Resources</h1>
      <Tenants />
    </>
  );
}

/** Tenants lists the resources to which the caller is confined. */
export function Tenants() {
  const { tenants } = useSession();
  return (
    <section aria-label="Your resources">
      <p class="muted">Your admin permissions cover only these resources, and everything below them.</p>
      <List class="plain grid" all={tenants} as={(uri) => <ResourceEntry uri={uri} />} />
    </section>
  );
}

function OneResource({ uri }: { uri: string }) {
  const { api, project, tenants, can } = useSession();
  const { query, set } = useAddress();
  const isRoot = uri === '/';
  const [dialog, setDialog] = useState<
    'grant' | 'move' | 'remove' | 'leave' | 'close' | 'open' | 'link' | 'name' | 'stop'
  >();
  const close = () => setDialog(undefined);

  const permission = useDebounced(query.permission ?? '');
  const below = query.below === 'true';
  const asGranted = query.groups === 'true';
  const schema = useSchema();
  const carried = { row: query.row, request: query.request };
  const bound = bind(schema, uri, carried);
  // Child resources have rows of their own, so this one's values must not hide their conditional grants.
  const sent = { parents: bound.parents, values: below ? {} : bound.values };
  // With values, the node evaluates the conditions. Asked for conditional access too, it would add those who fail them.
  const listsConditions = below || !hasValues(bound);
  const asked = {
    project_name: project,
    resource_uri: uri,
    permission,
    include_below: below,
    expand_groups: !asGranted,
    include_conditional: listsConditions,
  };
  const holders = useHolders(JSON.stringify([asked, sent]), 'holders', asked, sent);
  const { closed, isRedacted, partial, omitted, type_error: mismatch } = holders;
  const missing = missingIn(bound, omitted);
  const dependsOn = schema.isRead && holders.pages.data && missingText(omitted?.type, missing);
  const isIncomplete = missing.columns.length > 0 || (!listsConditions && missing.requestValues.length > 0);
  // Otherwise request values add nobody to the list: those who need them are there with their conditions.
  const isConditional = holders.pages.data?.some(({ sources }) =>
    sources.some((source) => [...source.roles, ...source.permissions].some((one) => one.conditions?.length)),
  );
  const outside = below && outsideText(inheritingFromOutside(schema, uri));
  const isRejected = schema.isEnforced && mismatch?.kind === 'WRONG_PATH';
  const stops = stopsOf(api, project, uri);
  const described = useResource(uri);
  const name = described.data?.display_name ?? '';
  const isClosed = closed.above === uri;
  const mayOpen = can('principal.assignment.create');
  const mayGrant = mayOpen && !isRejected;
  const mayRevoke = can('principal.assignment.delete');
  const isOnlyTenant = tenants.length === 1 && tenants[0] === uri; // then there is nowhere to move it
  const mayMove = mayOpen && mayRevoke && !isOnlyTenant;
  const nobody = isRedacted
    ? 'No grants that you can read'
    : partial || isIncomplete || outside || holders.row_types?.length || holders.depends_on_parents
      ? 'No known principal has access'
      : isRoot
        ? 'No grants on the root resource'
        : permission
          ? withNames`No one has ${permission} here`
          : 'No one has access to this resource';
  return (
    <>
      <header class="head">
        <div>
          {!isRoot && <Trail uri={uri} />}
          <h1>
            {isRoot ? (
              'Resources'
            ) : name ? (
              <>
                <Name>{name}</Name>{' '}
                <span class="path muted">
                  <Name>{uri}</Name>
                </span>
              </>
            ) : (
              <PathName uri={uri} />
            )}
          </h1>
          {isRoot ? <p class="muted">Browse the resource paths that have grants.</p> : <LastReview uri={uri} />}
        </div>
        <div class="buttons">
          {!isRoot && (
            <MoreActions
              actions={[
                isClosed
                  ? mayOpen && { label: 'Restore inheritance', icon: LockOpen, run: () => setDialog('open') }
                  : mayRevoke && { label: 'Block inheritance', icon: Lock, run: () => setDialog('close') },
                (name ? mayOpen : mayGrant) &&
                  !!described.data && { label: 'Set display name', icon: Pencil, run: () => setDialog('name') },
                mayGrant &&
                  !!described.data && { label: 'Link to a parent', icon: Link2, run: () => setDialog('link') },
                mayMove && { label: 'Move grants', icon: FolderInput, run: () => setDialog('move') },
                mayRevoke && { label: 'Stop access', icon: Ban, isDangerous: true, run: () => setDialog('stop') },
                mayRevoke && {
                  label: 'Remove a member',
                  icon: UserMinus,
                  isDangerous: true,
                  run: () => setDialog('leave'),
                },
                mayRevoke && {
                  label: 'Remove all grants',
                  icon: Trash2,
                  isDangerous: true,
                  run: () => setDialog('remove'),
                },
              ]}
            />
          )}
          {bound.type && (
            <Link to="check" with={{ uri, permission: query.permission, ...carried }} class="button">
              <Icon of={CircleCheck} />
              Run a check
            </Link>
          )}
          {mayRevoke && (
            <Link to="review" with={{ uri, permission: query.permission, row: query.row }} class="button">
              <Icon of={ClipboardCheck} />
              Review access
            </Link>
          )}
          {mayGrant && <Button label="Grant access" icon={Plus} class="primary" onClick={() => setDialog('grant')} />}
        </div>
      </header>
      <Mismatch error={mismatch}>
        {isRejected
          ? 'Checks and new grants here are rejected. You can still revoke or move the stored grants.'
          : undefined}
      </Mismatch>
      {isRoot && <RowForm schema={{ ...schema, requestValues: [] }} />}
      {!isRoot && <LookAlikes uri={uri} link={(other) => <Resource uri={other} />} />}
      <Children uri={uri} />
      {described.error && !holders.pages.error && <Failure error={described.error} reload={described.reload} />}
      {described.data && <Links resource={described.data} />}
      <Stops about={`${below} ${uri}`} read={below ? stops : withoutBelow(stops, uri)} />
      <section aria-labelledby="holders">
        <h2 id="holders">{isRoot ? 'Who has access to all resources' : 'Who has access'}</h2>
        {isLinkable(uri) && uri.split('/').length <= 3 && (
          <p class="muted">
            If this is a tenant,{' '}
            <Link to="tenant" with={{ tenant: uri }}>
              its page
            </Link>{' '}
            lists all its people, including those with access only further down.
          </p>
        )}
        {!isRoot && <RowForm schema={schema} uri={uri} />}
        <div class="filters">
          <PermissionFilter />
          <Checkbox
            label="Include child resources"
            checked={below}
            onChange={(value) => set({ below: value || undefined })}
          />
          <Checkbox
            label="Show groups instead of members"
            checked={asGranted}
            onChange={(value) => set({ groups: value || undefined })}
          />
        </div>
        {dependsOn &&
          (isIncomplete ? (
            <p class="banner warn" role="status">
              <strong>This list is incomplete.</strong> Who has access depends on {dependsOn}.
            </p>
          ) : (
            isConditional && <p class="muted">Access that is listed with conditions can also depend on {dependsOn}.</p>
          ))}
        {outside && <p class="banner warn">{outside}</p>}
        {closed.above && (
          <p class="banner">
            <Closed uri={closed.above} />: grants on its parent resources do not apply here.
          </p>
        )}
        <Holders
          list={holders}
          of="principals"
          uri={uri}
          caption={`Who has access to ${inText(uri)}`}
          isExpanded={!asGranted}
          empty={
            <Empty title={nobody} icon={Users}>
              {mayGrant && !isIncomplete && !mismatch && (
                <Button label="Grant access" onClick={() => setDialog('grant')} />
              )}
            </Empty>
          }
        />
      </section>
      {!isRoot && <ScopedHere uri={uri} />}

      {dialog === 'grant' && <GrantDialog resource={isRoot ? '' : uri} onClose={close} />}
      {dialog === 'name' && <SetDisplayName kind="resource" of={uri} current={name} onClose={close} />}
      {dialog === 'link' && <LinkResource uri={uri} onClose={close} />}
      {dialog === 'close' && <CloseResource uri={uri} onClose={close} />}
      {dialog === 'open' && <OpenResource uri={uri} onClose={close} />}
      {dialog === 'move' && <MoveGrants uri={uri} onClose={close} />}
      {dialog === 'stop' && <StopDialog resource={uri} onClose={close} />}
      {dialog === 'leave' && <RemoveFromResource resource={uri} onClose={close} />}
      {dialog === 'remove' && <RemoveGrants uri={uri} onClose={close} />}
    </>
  );
}

function ScopedHere({ uri }: { uri: string }) {
  const { data } = useScopedIn(uri);
  if (!data?.length) return null;
  return (
    <section aria-labelledby="scoped">
      <h2 id="scoped">Roles and groups scoped here or below</h2>
      <ScopedNames uri={uri} all={data} />
    </section>
  );
}

/** LastReview says when somebody last signed a review of a resource, or of one above it. */
function LastReview({ uri }: { uri: string }) {
  const { api, project } = useSession();
  const asked = { project_name: project, resource_uri: uri, reviews: true, limit: 1 };
  const last = useRead(`last review ${uri}`, (signal) =>
    some(listOf<Event>(api, '/history-service/v1/events', 'events', asked), '', 1, signal),
  );
  const event = last.data?.items[0];
  // The line is always there, so that what is below it stays where it is.
  if (!event) return <p class="muted">{last.data ? 'No access review yet' : '\u00a0'}</p>;
  const reviewed = event.changes[0]!.resource_uri;
  return (
    <p class="muted">
      Reviewed <Time at={event.time} />
      {reviewed !== uri && (
        <>
          {' '}
          as part of <Resource uri={reviewed} />
        </>
      )}{' '}
      <Who event={event} />
      <Why event={event} />
    </p>
  );
}

const fewChildren = 12;

function Children({ uri }: { uri: string }) {
  const { api, project } = useSession();
  const [text, setText] = useState('');
  const search = useDebounced(text.trim());
  const children = usePages(
    `children ${uri} ${search}`,
    listOf<string>(api, '/access-service/v1/child-resources', 'resource_uris', {
      project_name: project,
      resource_uri: uri,
      search,
    }),
  );
  const isRoot = uri === '/';
  const isLong = !!text || !!children.more || (children.data?.length ?? 0) > fewChildren;
  // Once shown, the filter stays: it must not lose the focus while its results load.
  const hasFilter = useRef(isRoot);
  hasFilter.current ||= isLong;
  return (
    <aside class={isRoot ? 'side' : 'side strip'} aria-label={`Child resources of ${inText(uri)}`}>
      {!isRoot && <h2>Child resources</h2>}
      {hasFilter.current && <Filter value={text} onInput={setText} />}
      <Paged
        pages={children}
        empty={
          <p class="muted">
            {search
              ? 'No matching resources'
              : isRoot
                ? 'A resource appears here with its first grant.'
                : 'None with grants'}
          </p>
        }
      >
        {(items) => (
          <Among list={items.map(lastSegment)}>
            <List
              class={isRoot ? 'plain grid' : 'chips'}
              all={items}
              as={(child) => <ResourceEntry uri={child} label={lastSegment(child)} />}
            />
          </Among>
        )}
      </Paged>
    </aside>
  );
}
