// A resource is gone, or has another path: the grants on it and below it end, or go with it.
import { useState } from 'preact/hooks';
import { ChangeDialog, Preview } from '../parts/dialog';
import { EffectOf } from '../parts/effect';
import { Checkbox, LookAlikes, ResourceField } from '../parts/fields';
import { List } from '../parts/layout';
import { Edge } from '../parts/links';
import { Name, Resource } from '../parts/names';
import { ScopedNames, countOfScoped, useScopedIn } from '../parts/scoped';
import { Failure } from '../parts/states';
import { makeWhole } from '../parts/taking';
import { some, useRead } from '../reading';
import { linksOf, useResource, withoutSlash } from '../resources';
import { stopsOf } from '../rules';
import { useAddress, useSession } from '../session';
import { count } from '../words';

interface Props {
  uri: string;
  onClose: () => void;
}

export function RemoveGrants({ uri, onClose }: Props) {
  const { api, project, announce } = useSession();
  const [isLifting, setLifting] = useState(false);
  const change = {
    remove_resource: { project_name: project, resource_uri: uri, remove_stops: isLifting || undefined },
  };
  const hasStops = !!useRead(`stops within ${uri}`, (signal) =>
    some(stopsOf(api, project, uri, { include_above: false, limit: 1 }), '', 1, signal),
  ).data?.items.length;
  const scoped = useScopedIn(uri);
  return (
    <ChangeDialog
      title="Remove all grants"
      action="Remove all grants"
      isDangerous
      onClose={onClose}
      run={async (motive, signal) => {
        const { total, roles, groups, links, names, isDone } = await api.all(() =>
          makeWhole(api, change, motive, signal),
        );
        announce(
          <>
            Removed {count(total, 'grant')} on <Name>{uri}</Name> and below it.
            {roles + groups > 0 && ` Deleted ${count(roles, 'role')} and ${count(groups, 'group')}.`}
            {links + names > 0 && ` Removed ${count(links, 'link')} and ${count(names, 'display name')}.`}
            {!isDone && ' Stopped before the end: repeat it to resume.'}
          </>,
        );
      }}
    >
      <p>
        This revokes every grant on <Resource uri={uri} /> and below it, and deletes the roles and groups whose scope is
        there. It also removes the display names there, and the links in both directions. Grants on parent resources are
        not affected.
      </p>
      {!!scoped.data?.length && <p class="warning">This also deletes {countOfScoped(scoped.data)}:</p>}
      {!!scoped.data?.length && (
        <Preview label="Roles and groups to delete">
          <ScopedNames uri={uri} all={scoped.data} />
        </Preview>
      )}
      {scoped.error && <Failure error={scoped.error} reload={scoped.reload} />}
      <RemovedLinks uri={uri} />
      {hasStops && (
        <Checkbox
          label="Also lift the stops there. Otherwise they still apply if the path is used again."
          checked={isLifting}
          onChange={setLifting}
        />
      )}
      <EffectOf changes={[change]} />
    </ChangeDialog>
  );
}

/** RemovedLinks previews the first links that start or end on or below a resource. */
function RemovedLinks({ uri }: { uri: string }) {
  const { api, project } = useSession();
  const {
    data: pages = [],
    error,
    reload,
  } = useRead(`links within ${uri}`, (signal) =>
    Promise.all(
      [true, false].map((children) => linksOf(api, project, uri, { children, include_below: true })('', signal)),
    ),
  );
  if (error) return <Failure error={error} reload={reload} />;
  const links = new Map(pages.flatMap((page) => page.items).map((link) => [JSON.stringify(link), link]));
  if (links.size === 0) return null;
  return (
    <>
      <p class="warning">
        This removes {pages.some((page) => page.next) && 'at least '}
        {count(links.size, 'link')}. Linked children elsewhere lose the access that they inherit from here, and keep
        their own grants.
      </p>
      <Preview label="Links to remove">
        <List class="plain" all={[...links.keys()]} as={(key) => <Edge link={links.get(key)!} />} />
      </Preview>
    </>
  );
}

export function MoveGrants({ uri, onClose }: Props) {
  const { api, project, announce } = useSession();
  const { go } = useAddress();
  const [to, setTo] = useState('');
  const isClosed = useResource(uri).data?.closed;
  const change = { move_resource: { project_name: project, resource_uri: uri, new_resource_uri: to } };
  return (
    <ChangeDialog
      title="Move grants"
      action="Move"
      givesAccess
      onClose={onClose}
      run={async (motive, signal) => {
        const { total, isDone } = await api.all(() => makeWhole(api, change, motive, signal));
        announce(
          <>
            Moved {count(total, 'grant')} to <Name>{to}</Name>.{!isDone && ' Some grants remain.'}
          </>,
        );
        if (isDone) go('resource', { uri: withoutSlash(to) });
      }}
    >
      <p>
        This moves every grant on <Resource uri={uri} /> and below it to a new path. Existing grants on the new path are
        kept. Stops there move too, and those above it no longer apply.
      </p>
      {isClosed && (
        <p>
          Inheritance stays blocked at the new path. The old path inherits again, so move the resource in your
          application first.
        </p>
      )}
      <ResourceField label="New path" value={to} onInput={setTo} hint="For example, /archive/456" />
      {to && <LookAlikes uri={to} />}
      {to && <EffectOf changes={[change]} />}
    </ChangeDialog>
  );
}
