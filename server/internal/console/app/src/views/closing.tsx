// A resource that is closed to whoever was granted something above it, and opened again.
import { useState } from 'preact/hooks';
import type { Api } from '../api';
import { everyone } from '../everyone';
import { copying, isRule } from '../keeping';
import { expiryOf } from '../links';
import type { Holder, Named, Source } from '../messages';
import { Given, Stopped } from '../parts/access';
import { readStored, storedGrants } from '../parts/closed';
import { ChangeDialog, Preview } from '../parts/dialog';
import { EffectOf } from '../parts/effect';
import { Checkbox } from '../parts/fields';
import { Sensitive, useSensitive } from '../parts/grant';
import { Redacted, isLimited, isLinked } from '../parts/links';
import { NamedResource, Names, Principal, Resource, withNames } from '../parts/names';
import { Failure, Paged, Warning } from '../parts/states';
import { apply } from '../parts/taking';
import { readAll, usePages, useRead } from '../reading';
import { requiring, usePermissions } from '../rules';
import { isWithin } from '../scopes';
import { useSession } from '../session';
import { inText } from '../words';

interface Props {
  uri: string;
  onClose: () => void;
}

/**
 * outside returns what does not count once a resource is closed: wildcards do not stand for it, either. The links of the resources
 * below it keep their effect.
 */
const outside = (holder: Holder, uri: string) =>
  holder.sources.filter((source) =>
    isLinked(source) ? isWithin(uri, holder.resource_uri) : !isWithin(source.resource_uri, uri),
  );

/** placeOf returns where a grant held: on the closed resource or, if it applied by a path with more segments, below it. */
const placeOf = (source: Source, closed: string) =>
  isLinked(source) ? closed : [closed, ...source.resource_uri.split('/').slice(closed.split('/').length)].join('/');

/** copyable returns those of them that a grant can replace. A copy would have none of the limits of a link. */
const copyable = (holder: Holder, uri: string) => outside(holder, uri).filter((source) => !isLimited(source));

/** endOf returns when a role or permission of a source expires: with its grant, or with a link before that. */
function endOf(part: Named, source: Source): string {
  const ends = isLinked(source) ? [part, source, ...source.links!] : [part];
  return ends.sort((a, b) => expiryOf(a) - expiryOf(b))[0]!.until ?? '';
}

/** kept grants there what a source gives, each part until the end that it has. */
const kept = (principal: string, source: Source, place: string) =>
  [...new Set([...source.roles, ...source.permissions].map((one) => endOf(one, source)))].map((until) => {
    const ids = (all: Named[]) => all.filter((one) => endOf(one, source) === until).map((one) => one.id);
    const grant = {
      user_id: principal,
      resource_uri: place,
      roles: ids(source.roles),
      permissions: ids(source.permissions),
    };
    return { grant, ...(until && { until }) };
  });

type Grant = ReturnType<typeof kept>[number];

/** readKept reads all grants of those who keep access: the dialog may not have the pages with some of them. */
async function readKept(api: Api, project: string, principals: string[], uri: string) {
  const grants: Grant[] = [];
  const { withoutRules, checkStops, checkGains } = copying(api, project, uri);
  for (const principal of principals) {
    const asked = {
      project_name: project,
      principal_id: principal,
      below: uri,
      consistency: 'FULLY_CONSISTENT',
      limit: 500,
    };
    const { all } = await readAll(storedGrants(api, 'resources', asked));
    const isOwn = (source: Source) => source.groups.length === 0 && !!source.everyone === (principal === everyone);
    const sources = await withoutRules(principal, all.flatMap((holder) => copyable(holder, uri)).filter(isOwn));
    for (const source of sources) await checkStops(principal, source);
    grants.push(...sources.flatMap((source) => kept(principal, source, placeOf(source, uri))));
  }
  // Several parents can give the same role. The copy that lasts longest comes last, so that its expiry wins.
  grants.sort((a, b) => expiryOf(a) - expiryOf(b));
  await checkGains([{ close_resource: { resource_uri: uri } }, ...grants]);
  return grants;
}

/** isCheckedWithin says whether a requirement with this pattern, which may be empty, can be checked on or below a resource. */
function isCheckedWithin(on: string, uri: string) {
  const pattern = on.split('/');
  return !on || uri.split('/').every((segment, i) => pattern[i] === segment || pattern[i] === '*');
}

const manyGrants = 500;

/** CutOff warns of the required permissions that are granted above a resource, to principals that do not keep their grants. */
function CutOff({ uri, kept }: { uri: string; kept: string[] }) {
  const { api, project } = useSession();
  const { data: all = [], error } = usePermissions();
  const requirements = all
    .flatMap((one) => one.requirements ?? [])
    .filter(({ on, any, conditions }) => !any?.length && !conditions?.length && isCheckedWithin(on, uri));
  const names = [...new Set(requirements.map((one) => one.permission))];
  const granted = useRead(`cut off ${uri} ${names}`, async (signal) => {
    const found: { permission: string; principals?: string[]; isWhole?: boolean }[] = [];
    for (const permission of names) {
      const asked = { project_name: project, resource_uri: uri, permission, include_below: true, limit: manyGrants };
      // A tenant may be unable to ask about a reserved permission.
      const page = await storedGrants(api, 'holders', asked)('', signal).catch(() => undefined);
      const principals = page?.items.filter((one) => outside(one, uri).length > 0).map((one) => one.principal_id);
      found.push({ permission, principals, isWhole: page && !page.next });
    }
    return found;
  });
  if (error) return <Warning>Could not check whether this cuts off a required permission: {error.message}</Warning>;
  return (
    <>
      {granted.data?.map(({ permission, principals, isWhole }) => {
        const isUncopied = principals?.includes(everyone) && isRule(all, permission);
        const isCut = isUncopied || principals?.some((name) => !kept.includes(name));
        return (
          (isCut || !isWhole) && (
            <Warning key={permission}>
              This {isCut ? 'also cuts' : 'may also cut'} off {withNames`${permission}, where it is granted above`}.
              Without it, grants of <Names all={requiring(all, permission)} /> have no effect here, even those on this
              resource.{' '}
              {isUncopied
                ? 'Its grants to everyone are not copied, so grant it here again.'
                : 'Keep its grants, or grant it here.'}
            </Warning>
          )
        );
      })}
    </>
  );
}

/** Unaffected lists the grants that still apply once a resource is closed. The preview has only what changes. */
function Unaffected({ uri }: { uri: string }) {
  const { api, project } = useSession();
  const list = storedGrants(api, 'holders', {
    project_name: project,
    resource_uri: uri,
    include_below: true,
    limit: 50,
  });
  const holders = usePages(`unaffected ${uri}`, async (cursor, signal) => {
    const { items, next } = await list(cursor, signal);
    return { items: items.filter((holder) => outside(holder, uri).length < holder.sources.length), next };
  });
  return (
    <Paged pages={holders} empty={null}>
      {(all) => (
        <>
          <p class="warning">These principals also keep access, through grants on this resource or below it:</p>
          <Preview label="Grants that still apply">
            <ul class="plain">
              {all.map((holder) => (
                <li>
                  <Principal id={holder.principal_id} /> {holder.stopped && <Stopped />}{' '}
                  {holder.sources.map((source) => (
                    <GrantedOn source={source} />
                  ))}
                </li>
              ))}
            </ul>
          </Preview>
        </>
      )}
    </Paged>
  );
}

const GrantedOn = ({ source }: { source: Source }) => (
  <small>
    <Given source={source} /> on <NamedResource uri={source.resource_uri} />
    {isLinked(source) && ', through a link'}
    {isLimited(source) && ' with limits'}{' '}
  </small>
);

export function CloseResource({ uri, onClose }: Props) {
  const { api, project, can, announce } = useSession();
  const [chosen, setChosen] = useState<string[]>([]);
  const [token, setToken] = useState('');
  const [isRedacted, setRedacted] = useState(false);
  const values = { project_name: project, resource_uri: uri, include_below: true, limit: 50 };
  const holders = usePages(
    `before closing ${uri}`,
    async (cursor, signal) => {
      const page = await readStored(api, 'holders', { ...values, cursor }, signal);
      setToken(page.token);
      if (page.redacted) setRedacted(true);
      const { withoutRules } = copying(api, project, uri);
      const inherited = page.holders.filter((holder) => outside(holder, uri).length > 0);
      const items = inherited.map(async (holder) => ({
        ...holder,
        isKeepable: (await withoutRules(holder.principal_id, copyable(holder, uri))).length > 0,
      }));
      return { items: await Promise.all(items), next: page.pagination?.next_cursor ?? '' };
    },
    { once: true },
  );
  const losing = new Map<string, Map<string, Source>>();
  for (const holder of holders.data ?? []) {
    const sources = losing.get(holder.principal_id) ?? new Map<string, Source>();
    outside(holder, uri).forEach((source) => sources.set(source.resource_uri, source));
    losing.set(holder.principal_id, sources);
  }
  const stopped = new Set(holders.data?.filter((holder) => holder.stopped).map((holder) => holder.principal_id));
  const keepable = new Set(holders.data?.filter((holder) => holder.isKeepable).map((holder) => holder.principal_id));
  // The copies are read again with the list: old ones must never be sent with a newer token.
  const keeping = useRead(`kept ${uri} ${token} ${JSON.stringify(chosen)}`, () => readKept(api, project, chosen, uri), {
    once: true,
  });
  const given = (kind: 'roles' | 'permissions') => [...new Set(keeping.data?.flatMap(({ grant }) => grant[kind]))];
  const { sensitive } = useSensitive(given('roles'), given('permissions'));
  const changesWith = (grants: Grant[]) => [
    // Who lost something since the list was read does not get it back.
    ...(grants.length > 0 ? [{ require: { unchanged_since: token } }] : []),
    { close_resource: { project_name: project, resource_uri: uri } },
    ...grants,
  ];
  return (
    <ChangeDialog
      title="Block inheritance"
      action="Block inheritance"
      isDangerous
      needsReason={sensitive.length > 0}
      onClose={onClose}
      run={async (motive) => {
        // This checks the stops again: one may have been placed while the dialog was open.
        const fresh = await readKept(api, project, chosen, uri);
        await apply(api, changesWith(keeping.data ?? fresh), motive, project);
        announce(withNames`Blocked inheritance at ${uri}.`);
      }}
    >
      <p>
        This closes <Resource uri={uri} />: it no longer inherits grants from its parents, by path or by link. The links
        of resources below it still apply. Select the principals that keep their access, and their grants are copied
        here.
      </p>
      {holders.data?.some((holder) => outside(holder, uri).some(isLimited)) && (
        <p class="warning">
          Access through a link with limits is not copied, because a copy would have no limits. Grant what should remain
          here instead.
        </p>
      )}
      {isRedacted && <Redacted>They cannot be copied, so their principals may lose access.</Redacted>}
      <Paged pages={holders} empty={!isRedacted && <p class="muted">No grants are inherited here.</p>}>
        {() => (
          <Preview label="Inherited grants">
            <ul class="plain">
              {[...losing].map(([name, sources]) => (
                <li key={name}>
                  {can('principal.assignment.create') && keepable.has(name) ? (
                    <Checkbox
                      label={`Keep ${inText(name)}`}
                      checked={chosen.includes(name)}
                      onChange={(isKept) =>
                        setChosen(isKept ? [...chosen, name] : chosen.filter((other) => other !== name))
                      }
                    />
                  ) : (
                    <Principal id={name} />
                  )}{' '}
                  {stopped.has(name) && <Stopped />}{' '}
                  {[...sources.values()].map((source) => (
                    <GrantedOn key={source.resource_uri} source={source} />
                  ))}
                </li>
              ))}
            </ul>
          </Preview>
        )}
      </Paged>
      <Unaffected uri={uri} />
      <CutOff uri={uri} kept={chosen} />
      <Sensitive all={sensitive} />
      {keeping.error && <Failure error={keeping.error} reload={keeping.reload} />}
      {keeping.data && <EffectOf changes={changesWith(keeping.data)} />}
    </ChangeDialog>
  );
}

export function OpenResource({ uri, onClose }: Props) {
  const { api, project, announce } = useSession();
  const changes = [{ open_resource: { project_name: project, resource_uri: uri } }];
  return (
    <ChangeDialog
      title="Restore inheritance"
      action="Restore inheritance"
      givesAccess
      needsReason // It can be an escalation, and somebody had a reason to close it.
      onClose={onClose}
      run={async (motive) => {
        await apply(api, changes, motive, project);
        announce(withNames`Restored inheritance at ${uri}.`);
      }}
    >
      <p>
        This opens <Resource uri={uri} />: grants on its parent resources apply to it again, including linked ones.
      </p>
      <EffectOf changes={changes} />
    </ChangeDialog>
  );
}
