// The dialogs that add, change and remove one link.
import { useState } from 'preact/hooks';
import { Problem, type Api } from '../api';
import { newest, unchangedSince } from '../editing';
import { changesToPut, changeToRemove, hasLimits, isSameLink, parentLinksOf } from '../links';
import type { ResourceLink } from '../messages';
import { ChangeDialog } from '../parts/dialog';
import { EffectOf } from '../parts/effect';
import { Checkbox, LookAlikes, NameField, ResourceField } from '../parts/fields';
import { Ineffective, Limits } from '../parts/links';
import { Name, NamedResource, Unlinking, withNames } from '../parts/names';
import { Warning } from '../parts/states';
import { apply } from '../parts/taking';
import { UntilField } from '../parts/until';
import { useDebounced } from '../reading';
import { isLinkable, readLinkPage, useResource, withoutSlash } from '../resources';
import { isInReach } from '../scopes';
import { useSession } from '../session';
import { count } from '../words';

interface Applied {
  token: string;
  results: Record<string, { changed?: boolean; closed?: boolean }>[];
}

/** outcomeOf sums up the results of a transaction. A retry does not tell whether anything has changed. */
function outcomeOf({ results }: Applied) {
  const all = results.flatMap((result) => Object.values(result));
  return {
    isUnchanged: all.length > 0 && all.every((one) => one?.changed === false),
    isClosed: all.some((one) => one?.closed),
  };
}

/** requireCurrent fails unless a link is still as it was shown, or saving it could undo its removal. It returns the read's token. */
async function requireCurrent(api: Api, project: string, shown: ResourceLink): Promise<string> {
  const asked = { project_name: project, resource_uri: shown.resource_uri, limit: 1000, ...newest };
  let cursor = '';
  do {
    const { items, next, token } = await readLinkPage(api, { ...asked, cursor });
    if (items.some((link) => isSameLink(link, shown) && link.until === shown.until)) return token;
    cursor = next;
  } while (cursor);
  api.renew();
  throw new Error(
    'This link was removed, or has other limits or another expiry by now. Nothing was changed. Cancel, and review the current links.',
  );
}

interface LimitProps {
  /** What the checkbox says. */
  choice: string;
  label: string;
  kind: 'permissions' | 'roles';
  usableOn?: string;
  hint: string;
  /** Without a value, there is no limit. */
  value?: string | null;
  onChange: (value?: string) => void;
}

/** LimitField has a checkbox, so that an empty field never means that there is no limit. */
function LimitField({ choice, kind, value, onChange, ...field }: LimitProps) {
  return (
    <div>
      <Checkbox label={choice} checked={value != null} onChange={(isOn) => onChange(isOn ? '' : undefined)} />
      {value != null && <NameField {...field} kinds={[kind]} required value={value} onInput={onChange} />}
    </div>
  );
}

const wordings = {
  add: { title: 'Link to a parent', action: 'Link', done: 'Linked' },
  move: { title: 'Move to another parent', action: 'Move', done: 'Moved' },
  edit: { title: 'Edit link', action: 'Save', done: 'Changed the link from' },
};

interface LinkProps {
  uri: string;
  /** The link that the new one replaces. Its limits and expiry stay unless the user changes them. */
  previous?: ResourceLink;
  /** Whether the replacement has another parent. */
  isMove?: boolean;
  onClose: () => void;
}

/** LinkResource adds a link, or replaces one in a single write. */
export function LinkResource({ uri, previous, isMove, onClose }: LinkProps) {
  const { api, project, announce } = useSession();
  const isEdit = !!previous && !isMove;
  const { title, action, done } = wordings[isEdit ? 'edit' : isMove ? 'move' : 'add'];
  const [parent, setParent] = useState(isEdit ? previous.parent_uri : '');
  const [pass, setPass] = useState(previous?.holders_of);
  const [role, setRole] = useState(previous?.up_to);
  const [until, setUntil] = useState(previous?.until ?? '');
  const typed = useDebounced(parent);
  const resource = useResource(uri).data;
  const existing = resource ? parentLinksOf(resource) : [];

  const link = { resource_uri: uri, parent_uri: withoutSlash(parent), holders_of: pass, up_to: role, until };
  const changes = changesToPut(link, previous, existing);
  const isComplete = parent.startsWith('/') && pass !== '' && role !== '';
  const dropsLimit = (!!previous?.holders_of && pass == null) || (!!previous?.up_to && role == null);
  const others = existing.filter(
    (one) => one.parent_uri === link.parent_uri && !(previous && isSameLink(one, previous)),
  );
  const isBypassed = hasLimits(link) && others.some((one) => !hasLimits(one));
  return (
    <ChangeDialog
      title={title}
      action={action}
      givesAccess
      needsReason={dropsLimit}
      onClose={onClose}
      run={async (motive) => {
        const preconditions = previous ? [unchangedSince(await requireCurrent(api, project, previous))] : [];
        const applied = await apply<Applied>(api, [...preconditions, ...changes], motive, project).catch((problem) => {
          if (problem instanceof Problem && problem.reason === 'LINK_NOT_FOUND') api.renew();
          throw problem;
        });
        const { isUnchanged, isClosed } = outcomeOf({
          ...applied,
          results: applied.results.slice(preconditions.length),
        });
        announce(
          <>
            {isUnchanged ? 'Already linked' : done} <Name>{uri}</Name> to <Name>{parent}</Name>.
            {isClosed && ' It is closed, so the link has no effect yet.'}
          </>,
        );
      }}
    >
      <Unlinking>
        <p>
          <NamedResource uri={uri} /> and everything below it will inherit {!hasLimits(link) && 'all '}present and
          future access to {isEdit ? <NamedResource uri={parent} /> : 'the new parent'}
          {hasLimits(link) && ' within these limits'}
          {previous && isMove && [', instead of ', <NamedResource uri={previous.parent_uri} />]}. Its path and its own
          grants do not change. You can undo this from the history.
        </p>
        {resource?.closed && <Ineffective />}
        {!isEdit && (
          <ResourceField
            label="New parent"
            value={parent}
            onInput={setParent}
            hint={isLinkable(typed) ? <NamedResource uri={typed} /> : 'Enter a path, or search by display name.'}
          />
        )}
      </Unlinking>
      {!isEdit && parent.startsWith('/') && <LookAlikes uri={parent} />}
      <div class="pair">
        <LimitField
          choice="Only for holders of a pass"
          label="Pass"
          kind="permissions"
          hint="A permission. The link works only for principals who have it on this resource, by path."
          value={pass}
          onChange={setPass}
        />
        <LimitField
          choice="At most a role"
          label="Role"
          kind="roles"
          usableOn={uri}
          hint="The link passes on only the unconditional permissions of this role."
          value={role}
          onChange={setRole}
        />
      </div>
      <UntilField value={until} onChange={setUntil} present={previous?.until ?? undefined} />
      {dropsLimit && <Warning>This removes a limit of the link, and requires a reason.</Warning>}
      {isBypassed && (
        <Warning>
          A link without limits to this parent stays, and still passes on everything. To limit access, edit or remove
          that link.
        </Warning>
      )}
      {isComplete && <EffectOf changes={changes} />}
    </ChangeDialog>
  );
}

/** UnlinkResource removes one link, and keeps any others between the two resources. */
export function UnlinkResource({ link, onClose }: { link: ResourceLink; onClose: () => void }) {
  const { api, project, tenants, announce } = useSession();
  const { resource_uri: uri, parent_uri: parent } = link;
  const resource = useResource(uri).data;
  const existing = resource ? parentLinksOf(resource) : [];
  const others = existing.filter((one) => one.parent_uri === parent && !isSameLink(one, link));
  const changes = [changeToRemove(link)];
  return (
    <ChangeDialog
      title="Unlink from a parent"
      action="Unlink"
      isDangerous
      onClose={onClose}
      run={async (motive) => {
        const { isUnchanged } = outcomeOf(await apply<Applied>(api, changes, motive, project));
        announce(
          isUnchanged
            ? withNames`Nothing was removed: the link from ${uri} to ${parent} is already gone, or has other limits by now.`
            : withNames`Removed the link from ${uri} to ${parent}.`,
        );
      }}
    >
      <Unlinking>
        <p>
          <NamedResource uri={uri} /> will no longer inherit access through its link to <NamedResource uri={parent} />
          <Limits link={link} />. No grants are revoked.
        </p>
      </Unlinking>
      {others.length > 0 && <p class="warning">It keeps {count(others.length, 'other link')} to this parent.</p>}
      {isInReach(tenants, uri) && isInReach(tenants, parent) ? (
        <p class="muted">You can undo this from the history.</p>
      ) : (
        <p class="warning">You cannot undo this yourself: linking requires admin permissions on both resources.</p>
      )}
      <EffectOf changes={changes} />
    </ChangeDialog>
  );
}
