// What changes come to, before they are made: who gains and who loses access.
import { useContext, useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { Problem, Unreachable, isDeclaredRecord, isMappedRecord, leavesMapped } from '../api';
import { lacking } from '../editing';
import type { Difference, Effect, GrantName } from '../messages';
import { messageOf } from '../problems';
import { useDebounced, usePages, type Pages } from '../reading';
import { useSession } from '../session';
import { bytes, count, inText } from '../words';
import { SetPreviewed, SetRejected, type Previewed } from './dialog';
import { Redacted } from './links';
import { useIsMapped } from './mapped';
import {
  Among,
  If,
  NamedResource,
  Names,
  PermissionName,
  Principal,
  Resource,
  Unlinking,
  Until,
  withNames,
} from './names';
import { ShowMore } from './states';

/** counts says whether a difference counts as a gain, or as a loss. */
const counts = (one: Difference, gained: boolean) => one.gained === gained && !one.path_only;

/**
 * groupsAmong names the groups that gain, or lose, in some differences. The counts leave groups out, but callers can name
 * one in a check, so people are affected even if it has no stored members.
 */
function groupsAmong(differences: Difference[], gained: boolean): string[] {
  const ids = differences.filter((one) => counts(one, gained)).map((one) => one.principal_id);
  const [first, second] = new Set(ids.filter((id) => id.startsWith('group:')));
  // A page may not have all of them, so they are not counted.
  return first ? [inText(first), ...(second ? ['other groups'] : [])] : [];
}

/** wordsOf says how many gain and lose access, as the command line does. */
function wordsOf(effect: Effect): string {
  const { gaining, losing, more, everyone_gains: allGain, everyone_loses: allLose } = effect;
  const parts = (
    [
      [allGain, Number(gaining), 'gain'],
      [allLose, Number(losing), 'lose'],
    ] as const
  ).flatMap(([isAll, n, verb]) => {
    if (isAll) return [`everyone ${verb}s access`];
    const groups = groupsAmong([...(effect.moved_differences ?? []), ...effect.differences], verb === 'gain');
    const who = n ? `${more ? 'at least ' : ''}${count(n, 'principal')}` : groups.join(' and ');
    if (who) return [`${who} ${verb}${(n || groups.length) === 1 ? 's' : ''} access`];
    const isPossible = effect.unmet_differences?.some((one) => counts(one, verb === 'gain'));
    return isPossible ? [`some principals may ${verb} access`] : [];
  });
  for (const [n, when] of [
    [effect.expiring_earlier, 'earlier'],
    [effect.expiring_later, 'later'],
  ]) {
    const groups = groupsAmong(effect.expiry_differences ?? [], when === 'later');
    const who = Number(n) ? count(Number(n), 'principal') : groups.join(' and ');
    if (who) parts.push(`access expires ${when} for ${who}`);
  }
  if (more && !effect.only_adds !== !effect.only_removes) {
    if (!parts.length) parts.push(`an unknown number of principals ${effect.only_adds ? 'gain' : 'lose'} access`);
    if (effect.only_adds) parts.push('the change only adds access');
  }
  if (effect.timed_out) return [...parts, 'the preview timed out and may be incomplete'].join(', ');
  return (
    parts.join(', ') ||
    `nobody gains or loses access${more && !isNeutral(effect) ? ' in the part that was previewed' : ''}`
  );
}

function tooLarge({ history_max_bytes: limit, incomplete, groups }: NonNullable<Effect['too_large_to_undo']>): string {
  if (groups.length)
    return `This is too large to undo: the history cannot keep all members and grants of ${groups.map(inText).join(', ')}.`;
  return `This ${incomplete ? 'may be' : 'is'} too large to undo: the cluster keeps ${bytes(limit ?? 0)} of history.`;
}

const isNeutral = (effect: Effect) => effect.only_adds && effect.only_removes;

/** others says what can happen to the principals that an incomplete effect omits. */
const others = (effect: Effect) => (effect.only_adds ? 'gain' : effect.only_removes ? 'lose' : 'gain or lose');

/** sentence capitalizes the first word, unless it is the name of a group. */
const sentence = (text: string) => text.replace(/^(?!group:)[a-z]/, (letter) => letter.toUpperCase());

/** The rights to see who has access. */
const rights = ['principal.list', 'principal.assignment.list'];

const takesRight = (error: Error) => error instanceof Problem && rights.includes(error.metadata.permission ?? '');

/** isOfProject says whether a tenant tried to lift a restriction that the project has placed. No list says which those are. */
const isOfProject = (error: unknown) => error instanceof Problem && error.reason === 'PROJECT_RESTRICTION';

export const manyDifferences = 50;

const differencesOf = (page: Effect) =>
  [page.differences, page.moved_differences, page.expiry_differences, page.unmet_differences].flatMap(
    (all) => all ?? [],
  );

/** givesMore compares the first pages of two previews of a change, and says whether the later has a gain that the earlier lacks. */
export function givesMore(earlier: Effect, later: Effect): boolean {
  const gainsOf = (effect: Effect) =>
    [...differencesOf(effect), ...(effect.role_differences ?? [])].filter((one) => one.gained);
  const counts = ['gaining', 'expiring_later', 'everyone_gains'] as const;
  return (
    counts.some((name) => Number(later[name] ?? 0) > Number(earlier[name] ?? 0)) ||
    lacking(gainsOf(later), gainsOf(earlier)).length > 0
  );
}

/** Try tries something without a change, and returns a page of what it would come to. */
export type Try = (pagination: { limit: number; cursor: string }, signal?: AbortSignal) => Promise<Previewed>;

/** Tried shows what something would come to. It reads again when about says that it is something else. */
export function Tried({ about, read }: { about: string; read: Try }) {
  const { can } = useSession();
  const [effect, setEffect] = useState<Previewed>();
  const mayKnow = rights.every(can);
  const pages = usePages<Difference>(
    `effect ${mayKnow} ${about}`,
    async (cursor, signal) => {
      if (!mayKnow) return { items: [], next: '' };
      const page = await read({ limit: manyDifferences, cursor }, signal).catch((error) => {
        // Otherwise the change would stay conditional on a preview that cannot be renewed.
        if (!cursor && !signal?.aborted) setEffect(undefined);
        throw error;
      });
      if (!cursor) setEffect(page);
      return { items: differencesOf(page), next: page.pagination?.next_cursor ?? '' };
    },
    { once: true },
  );
  const confirm = async (shown: Effect, signal: AbortSignal) => {
    const current = await read({ limit: manyDifferences, cursor: '' }, signal).catch(() => undefined);
    return current && !current.timed_out && !givesMore(shown, current) ? current.token : undefined;
  };
  const setPreviewed = useContext(SetPreviewed);
  useLayoutEffect(() => {
    // One that timed out has promised nothing, and its precondition could time out every time too.
    setPreviewed(effect && !effect.timed_out ? { ...effect, confirm: (signal) => confirm(effect, signal) } : undefined);
    return () => setPreviewed(undefined);
  }, [effect]);
  const setRejected = useContext(SetRejected);
  const isRejected =
    isDeclaredRecord(pages.error) ||
    isOfProject(pages.error) ||
    (isMappedRecord(pages.error) && !leavesMapped(pages.error));
  useEffect(() => {
    setRejected(isRejected);
    return () => setRejected(false);
  }, [isRejected]);
  return (
    // It can be longer than its place, which the keyboard has to reach.
    <section class="effect" aria-label="Preview" tabIndex={0}>
      <p role="status">
        {!mayKnow || (pages.error && takesRight(pages.error)) ? (
          'No preview: you do not have permission to list who has access.'
        ) : pages.error ? (
          <Failed error={pages.error} />
        ) : pages.data && effect ? (
          <strong>{sentence(wordsOf(effect))}</strong>
        ) : (
          <span class="muted">Previewing who gains and loses access…</span>
        )}
      </p>
      {pages.data && effect?.redacted && !isNeutral(effect) && (
        <Redacted>{`Other principals may ${others(effect)} access.`}</Redacted>
      )}
      {pages.data && effect?.depends_on_groups && !isNeutral(effect) && (
        <p class="warning">
          This is exact only for stored memberships. Other principals may {others(effect)} access through groups that
          are sent with a check.
        </p>
      )}
      {pages.data && effect?.depends_on_parents && !isNeutral(effect) && (
        <p class="warning">
          This is exact only for stored links. Other principals may {others(effect)} access through parents that are
          sent with a check.
        </p>
      )}
      {pages.data && effect?.too_large_to_undo && <p class="warning">{tooLarge(effect.too_large_to_undo)}</p>}
      {pages.data && effect && <Roles effect={effect} />}
      <Differences pages={pages} />
    </section>
  );
}

function Failed({ error }: { error: Error }) {
  if (error instanceof Problem && error.status === 504)
    return <>The preview timed out. The change itself may still succeed.</>;
  if (error instanceof Unreachable) return <>The node is not responding.</>;
  if (leavesMapped(error)) return <span class="warning">This change would be incomplete: {messageOf(error)}</span>;
  return <span class="warning">This change would fail: {messageOf(error)}</span>;
}

/** A Line is the differences that differ only in their permission. */
type Line<T = Difference> = T & { permissions: string[] };

function linesOf<T extends { permission: string }>(differences: T[]): [key: string, line: Line<T>][] {
  const lines = new Map<string, Line<T>>();
  for (const one of differences) {
    const key = JSON.stringify({ ...one, permission: '' });
    lines.set(key, { ...one, permissions: [...(lines.get(key)?.permissions ?? []), one.permission] });
  }
  return [...lines];
}

function Different({ one }: { one: Line }) {
  const what = (
    <>
      <Names all={one.permissions} as={(name) => <PermissionName name={name} />} /> on{' '}
      <NamedResource uri={one.resource_uri} project={one.project_name} />
      <If all={one.conditions} />
    </>
  );
  const ifMet = one.unmet_requirement && (
    <>
      {' '}
      only in a check whose parents or groups provide the required <PermissionName name={one.unmet_requirement} />
    </>
  );
  if (one.until || one.previous_until) {
    const expiry = (at?: string | null) => (at ? <Until at={at} /> : 'with no expiry');
    return (
      <>
        <Principal id={one.principal_id} /> has {what} {expiry(one.until)} (currently {expiry(one.previous_until)})
        {ifMet}
      </>
    );
  }
  if (ifMet)
    return (
      <>
        <Principal id={one.principal_id} /> would {one.gained ? 'gain' : 'lose'} {what}
        {ifMet}
      </>
    );
  return (
    <>
      <Principal id={one.principal_id} /> {one.gained ? 'gains' : 'loses'} {what}
      {one.gained_until && (
        <>
          {' '}
          <Until at={one.gained_until} />
        </>
      )}
      <If all={one.other_conditions} word={one.gained ? ', and had it if' : ', and keeps it if'} />
      {one.previous_resource_uri && (
        <>
          , compared with <Resource uri={one.previous_resource_uri} />
        </>
      )}
    </>
  );
}

/** Roles says which roles gain and lose which permissions. */
function Roles({ effect: { role_differences: all = [], more_roles: more } }: { effect: Effect }) {
  if (!all.length && !more) return null;
  return (
    <ul class="plain" aria-label="Roles">
      {linesOf(all).map(([key, one]) => {
        const s = one.count === '1' ? 's' : '';
        return (
          <li key={key}>
            {one.role
              ? `Role ${inText(one.role)}`
              : (more ? 'At least ' : '') + count(Number(one.count), one.scoped ? 'custom role' : 'other role')}{' '}
            {(one.gained ? 'gain' : 'lose') + s}{' '}
            <Unlinking>
              <Names all={one.permissions} as={(name) => <PermissionName name={name} />} />
            </Unlinking>
            <If all={one.conditions} />
            <If all={one.other_conditions} word={one.gained ? ', and had it if' : `, and keep${s} it if`} />
          </li>
        );
      })}
      {more && <li>The list of roles is incomplete.</li>}
    </ul>
  );
}

function Lines({ all }: { all: Difference[] }) {
  const { project } = useSession();
  return (
    <ul class="plain">
      {linesOf(all).map(([key, one]) => (
        <li key={key}>
          <Different one={one} />
          {one.project_name !== project && withNames` in project ${one.project_name}`}
        </li>
      ))}
    </ul>
  );
}

function Differences({ pages }: { pages: Pages<Difference> }) {
  if (!pages.data?.length) return null;
  const counted = pages.data.filter((one) => !one.path_only);
  const ofPaths = pages.data.filter((one) => one.path_only);
  return (
    <Unlinking>
      <Among list={pages.data}>
        {counted.length > 0 && <Lines all={counted} />}
        {ofPaths.length > 0 && (
          <details>
            <summary>Not counted: for anything that stays at the old path, or is already at the new one</summary>
            <Lines all={ofPaths} />
          </details>
        )}
      </Among>
      <ShowMore pages={pages} />
    </Unlinking>
  );
}

/** EffectOf shows what changes would come to that one call makes. There may be more than it can have. */
export function EffectOf({ changes, hasMore }: { changes: object[]; hasMore?: boolean }) {
  const { api, project } = useSession();
  const about = useDebounced(JSON.stringify(changes));
  return (
    <Tried
      about={about}
      read={async (pagination, signal) => {
        const tried = { project_name: project, changes: JSON.parse(about), dry_run: true, pagination };
        const { effect, token } = await api.ask<{ effect: Effect; token: string }>(
          '/changes-service/v1/changes',
          tried,
          signal,
        );
        return hasMore ? { ...effect, more: true, only_adds: false, only_removes: false } : { ...effect, token };
      }}
    />
  );
}

/**
 * EffectIfAsked shows the same to those who want to know: who gives access mostly knows who gets it. If a mapping could own
 * one of the grants, only the preview tells whether the change is possible, so it is shown at once.
 */
export function EffectIfAsked({ changes, grants = [] }: { changes: object[]; grants?: GrantName[] }) {
  const [isAsked, setAsked] = useState(false);
  const isMapped = useIsMapped(grants);
  if (isMapped && changes.length > 0) return <EffectOf changes={changes} />;
  return (
    <details onToggle={(event) => setAsked(event.currentTarget.open)}>
      <summary>Preview who gains access</summary>
      {isAsked &&
        (changes.length > 0 ? (
          <EffectOf changes={changes} />
        ) : (
          <p class="muted">Complete the form to see a preview.</p>
        ))}
    </details>
  );
}
