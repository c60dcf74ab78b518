// The access review: look at everybody who can reach a resource, keep or remove each, sign, and take the report along.
import { useEffect, useMemo, useState } from 'preact/hooks';
import { OutcomeUnknown, newRequestId, settles, type Motive } from '../api';
import { isConflict, lacking, retryConflicts } from '../editing';
import type { Holder, ResourceLink, ResourceStop, Source } from '../messages';
import {
  SourceCells,
  Stopped,
  Unresolved,
  endsWithRow,
  sourceHeads,
  unresolvedOf,
  useBeyondTenant,
  useDescriptions,
} from '../parts/access';
import { Button } from '../parts/buttons';
import { LeftOut, readStored } from '../parts/closed';
import { EffectOf } from '../parts/effect';
import { Checkbox, LookAlikes, PermissionFilter, TextField } from '../parts/fields';
import { FormError, useSubmit } from '../parts/form';
import { TableHead } from '../parts/layout';
import { Chain, Redacted, isLinked } from '../parts/links';
import { Among, Name, Names, PathName, Principal, PrincipalEntry, Resource, Trail } from '../parts/names';
import { RowForm, missingText, outsideText, useSchema } from '../parts/row';
import { Empty, Failure, Loading, Shown, Warning } from '../parts/states';
import { StopsTable } from '../parts/stops';
import { apply, changesOf } from '../parts/taking';
import { providerOf, readAll, useDebounced, useRead } from '../reading';
import { withoutSlash } from '../resources';
import { stopsOf, withoutBelow } from '../rules';
import { useAddress, useKept, useSession } from '../session';
import { sheet, sheetType } from '../sheet';
import { bind, inheritingFromOutside, missingIn, withoutValues } from '../types';
import { count, cut, download, fullTime, inText, twinsIn } from '../words';
import {
  accessesOf,
  columnsOf,
  compareAccesses,
  fileOf,
  fingerprintOf,
  lineOf,
  stopText,
  type Access,
} from './accesses';
import { editedRoles, readRoleContents, rolesIn, type RoleContents } from './contents';

type Decision = 'keep' | 'remove';

/** A Signature is a report with the request that signs it. The node applies that request at most once. */
interface Signature {
  by: string;
  time: string;
  report: Uint8Array<ArrayBuffer>;
  incomplete: string;
  changes: object[];
  motive: Motive;
}

/**
 * A Review is a list with decisions. Each newer read replaces the list and drops the decisions that no longer apply, until a
 * signature is sent: from then on, a read could show the review's own removals.
 */
interface Review {
  holders: Holder[];
  roles: RoleContents;
  /** Whether the list was short enough to be read to its end. */
  isWhole: boolean;
  /** When the read of the list began. */
  readAt: number;
  /** The closed resources in which some of it does not count. */
  closed: string[];
  /** The stops that suspend some of it. */
  stops: ResourceStop[];
  /** Whether the list lacks grants on linked resources that the reviewer cannot read. */
  isRedacted: boolean;
  token: string;
  /** The decisions by what they are about: a grant, or that somebody is in a group. */
  decisions: Record<string, Decision>;
  /** What newer reads have changed since the first decision, in words. */
  notices: string[];
  /** A signature that the node has neither confirmed nor rejected. */
  sent?: Signature;
  signed?: Signature;
}

/** A longer list needs more than one review. */
const mostHolders = 5000;

/** What the report and the history say about a review with redacted grants. */
const redacted = 'redacted grants on linked resources were not reviewed.';

const unconfirmed =
  'The outcome is unknown: the node may have recorded the signature, so its report is in your downloads. ' +
  'Choose Sign review again to find out. That repeats the same request, and cannot sign twice.';

export function ReviewView() {
  const { api, me, project, can } = useSession();
  const { query, set } = useAddress();
  const uri = withoutSlash(query.uri || '/');
  const below = query.below !== 'false';
  const permission = useDebounced(query.permission ?? '');
  // Stored grants are listed whatever their conditions, so only the parents of a row matter.
  const schema = useSchema();
  const bound = bind(schema, uri, query);
  const dependsOn = missingText(bound.type?.name, missingIn(bound, { parents: bound.type?.parents }));
  const outside = below ? outsideText(inheritingFromOutside(schema, uri)) : '';
  const { parents } = bound;
  const about = `review ${project} ${uri} ${below} ${permission} ${JSON.stringify(parents)}`;
  const [begun, setBegun] = useKept<Review | undefined>(about, undefined);
  const read = async (signal?: AbortSignal): Promise<Review> => {
    const readAt = Date.now();
    const asked = {
      project_name: project,
      resource_uri: uri,
      permission,
      include_below: below,
      expand_groups: true,
      limit: 500,
      max_closed_resources: mostHolders,
      consistency: 'FULLY_CONSISTENT',
    };
    const holders: Holder[] = [];
    const closed = new Set<string>();
    let isRedacted = false;
    for (let cursor = ''; ;) {
      const page = await readStored(api, 'holders', { ...asked, cursor }, signal, parents);
      holders.push(...page.holders);
      isRedacted ||= !!page.redacted;
      page.closed_resources?.forEach((one) => closed.add(one));
      cursor = page.pagination?.next_cursor ?? '';
      // The report names every closed resource.
      const isCut = !!page.more_closed_resources;
      if (!cursor || isCut || holders.length > mostHolders) {
        const all = stopsOf(api, project, uri, { limit: 100, consistency: asked.consistency });
        const stops = await readAll((cursor) => (below ? all : withoutBelow(all, uri))(cursor, signal), mostHolders);
        const isWhole = !cursor && !isCut && stops.isWhole;
        return {
          stops: stops.all,
          holders,
          roles: await readRoleContents(api, project, isWhole ? holders : [], signal),
          readAt,
          closed: [...closed].sort(),
          isRedacted,
          token: page.token,
          decisions: {},
          notices: [],
          isWhole,
        };
      }
    }
  };
  const list = useRead(about, read);
  const latest = useMemo(() => refreshed(begun, list.data), [begun, list.data]);
  const shown = { ...list, data: latest };
  return (
    <>
      <header class="head">
        <div>
          <Trail uri={uri} />
          <h1>
            Access review of <PathName uri={uri} />
          </h1>
          {!can('principal.assignment.delete') && (
            <p class="warning">This review is read-only. Signing requires the editor or owner role.</p>
          )}
          <p class="muted">
            Keep or remove each entry. Nothing changes until you sign {me.person ? 'as' : 'with API key'}{' '}
            <Name>{me.api_key.name}</Name>.
          </p>
        </div>
      </header>
      {uri !== '/' && <LookAlikes uri={uri} link={(other) => <Resource uri={other} />} />}
      {!!bound.type?.parents.length && <RowForm schema={withoutValues(schema)} uri={uri} />}
      <div class="filters">
        <PermissionFilter />
        <Checkbox
          label="Include child resources"
          checked={below}
          onChange={(value) => set({ below: value ? undefined : 'false' })}
        />
      </div>
      {dependsOn && (
        <p class="banner warn" role="status">
          <strong>This list is incomplete.</strong> Who has access depends on {dependsOn}.
        </p>
      )}
      {outside && <p class="banner warn">{outside}</p>}
      <Shown reading={shown}>
        {(review) => {
          // Without the types, nobody can tell whether the list is complete.
          if (schema.error) return <Failure error={schema.error} reload={schema.reload} />;
          if (!schema.isRead) return <Loading />;
          if (!review.isWhole) {
            return (
              <Empty title={`More than ${count(mostHolders, 'entry', 'entries')}`}>
                <p>
                  Filter by permission to split the review, starting with the sensitive permissions, or review a child
                  resource.
                </p>
              </Empty>
            );
          }
          if (review.holders.length === 0 && !review.isRedacted)
            return (
              <Empty
                title={dependsOn || outside ? 'No known principal has access' : 'No one has access to this resource'}
              />
            );
          const begin = () => {
            setBegun(undefined);
            list.reload();
          };
          const scope = { uri, below, permission, parents, dependsOn, outside };
          return (
            <Decisions
              key={about}
              about={about}
              scope={scope}
              review={review}
              onChange={setBegun}
              begin={begin}
              read={read}
            />
          );
        }}
      </Shown>
    </>
  );
}

/** usePushedGroups returns those groups of a list whose members a provider has pushed. */
function usePushedGroups(holders: Holder[]): string[] {
  const { me } = useSession();
  const groups = [...new Set(holders.flatMap(({ sources }) => sources.flatMap((source) => source.groups[0] ?? [])))];
  const starts = [...new Set(groups.map((group) => group.slice(0, group.indexOf('/') + 1)))];
  const { data } = useRead(`providers of ${starts}`, () => Promise.all(starts.map((start) => providerOf(me, start))), {
    once: true,
  });
  return groups.filter((group) => data?.some((provider) => provider && group.startsWith(`group:${provider}/`)));
}

const namedPrincipals = 5;

/** entriesText counts some entries, and names the first principals. */
function entriesText(label: string, accesses: Access[]): string[] {
  const principals = [...new Set(accesses.map((access) => inText(access.principal)))];
  const names = principals.slice(0, namedPrincipals).join(', ') + (principals.length > namedPrincipals ? ', …' : '');
  return accesses.length > 0 ? [`${count(accesses.length, 'entry', 'entries')} ${label} (${names})`] : [];
}

/**
 * updated returns a review of the current list, with the decisions that still apply, and says what has changed. Only the
 * node can tell that a role has not changed if the reviewer cannot read it. So a review with such a role keeps its token
 * until the node reports a conflict, and then asks again.
 */
function updated(review: Review, current: Review, hasConflict: boolean): { review: Review; changes: string[] } {
  const accesses = accessesOf(current.holders);
  const { added, changed, gone } = compareAccesses(accessesOf(review.holders), accesses);
  const edits = editedRoles(review.roles, current.roles);
  const different = new Set([...added, ...changed]);
  const others = accesses.filter((access) => !different.has(access));
  const withRole = (test: (id: string) => boolean) =>
    others.filter(({ source, linked }) => [source, ...linked.values()].flatMap(rolesIn).some(test));
  const edited = withRole((id) => edits.has(id));
  const unknown = withRole((id) => !review.roles.has(id) || !current.roles.has(id));
  const doubtful = hasConflict ? unknown : [];
  const token = unknown.length > 0 && !hasConflict ? review.token : current.token;
  const outdated = new Set([...different, ...edited, ...doubtful].map((access) => access.end));
  const decided = accesses.filter(({ end }) => review.decisions[end] && !outdated.has(end));
  const decisions = Object.fromEntries(decided.map(({ end }) => [end, review.decisions[end]!]));
  const [stopsBefore, stopsNow] = [review.stops.map(stopText), current.stops.map(stopText)];
  const changes = [
    ...entriesText('added', added),
    ...entriesText('changed', [...changed, ...edited]),
    ...entriesText('removed', gone),
    ...new Set(edits.values()),
    ...entriesText('with a role that you cannot read, which may have changed', doubtful),
    // The reviewer may have kept an entry because it was suspended, or blocked.
    ...lacking(stopsBefore, stopsNow).map((stop) => `a stop was lifted (${stop})`),
    ...lacking(stopsNow, stopsBefore).map((stop) => `a stop was placed (${stop})`),
    ...lacking(review.closed, current.closed).map((uri) => `${inText(uri)} was opened`),
    ...lacking(current.closed, review.closed).map((uri) => `${inText(uri)} was closed`),
    ...(current.isRedacted && !review.isRedacted ? ['a link now leads to grants that you cannot read'] : []),
  ];
  return { review: { ...current, token, decisions }, changes };
}

/** refreshed returns the review to show, given the one that has decisions and the last read of the list. */
function refreshed(begun?: Review, current?: Review): Review | undefined {
  if (!begun) return current;
  if (!current || begun.sent || begun.signed || current.readAt <= begun.readAt) return begun;
  const { review, changes } = updated(begun, current, false);
  return { ...review, notices: [...begun.notices, ...changes] };
}

/** The form itself explains an unknown outcome, since that must outlast a visit to the history. */
const failureText = (problem: Error) => (problem instanceof OutcomeUnknown ? '' : `Not signed yet: ${problem.message}`);

const maxReasonBytes = 256;
const minSubjectBytes = 40;

/** reasonOf is what the history says of a review. The note is never cut: the node rejects one that is too long. */
function reasonOf(uri: string, incomplete: string, note: string): string {
  const subject = `${incomplete} access review of ${inText(uri)}`.trim();
  const ending = note && `: ${note}`;
  const room = maxReasonBytes - new TextEncoder().encode(ending).length;
  return cut(subject, Math.max(room, minSubjectBytes)) + ending;
}

interface Scope {
  uri: string;
  below: boolean;
  permission: string;
  /** The parents that the resource's row gives it. */
  parents: ResourceLink[];
  /** The columns of further parents that are not given, in words. */
  dependsOn: string;
  /** What child resources can inherit beyond the list, in words. */
  outside: string;
}

interface DecisionsProps {
  /** The key under which the review is kept. */
  about: string;
  scope: Scope;
  review: Review;
  onChange: (review: Review) => void;
  /** begin begins a new review. */
  begin: () => void;
  /** read reads the list as it is now. */
  read: () => Promise<Review>;
}

function Decisions({ about, scope, review, onChange, begin, read }: DecisionsProps) {
  const { api, me, project, can, announce } = useSession();
  const { uri, below, permission, parents, dependsOn, outside } = scope;
  const { holders, closed, stops, isRedacted, decisions, notices, sent, signed } = review;
  const gaps = [isRedacted && redacted, dependsOn && `access also depends on ${dependsOn}.`].filter(Boolean);
  const incomplete = gaps.map((gap) => `Incomplete: ${gap}`).join(' ');
  const accesses = useMemo(() => accessesOf(holders), [holders]);
  const described = useDescriptions(holders);
  const [reviewer, setReviewer] = useKept(`reviewer of ${about}`, '');
  const [note, setNote] = useKept(`note of ${about}`, '');
  const by = reviewer.trim();
  const [isAcknowledged, setAcknowledged] = useState(false);
  const isOpen = (access: Access) => !decisions[access.end];
  const isRemoved = (access: Access) => decisions[access.end] === 'remove';
  const open = accesses.filter(isOpen).length;
  const removed = accesses.filter(isRemoved);
  const endings = [...new Map(removed.map((access) => [access.end, access])).values()];
  const things = endings.map(({ principal, source }) => ({ project, principal, what: source.groups[0] ?? source }));
  const tried = open === 0 && !signed ? changesOf(things) : [];
  const isBegun = open < accesses.length && !signed;
  useEffect(() => {
    if (!isBegun) return;
    const warn = (event: BeforeUnloadEvent) => event.preventDefault();
    addEventListener('beforeunload', warn);
    return () => removeEventListener('beforeunload', warn);
  }, [isBegun]);

  const decide = (more: Record<string, Decision>) => onChange({ ...review, decisions: { ...decisions, ...more } });
  const keepOthers = () => decide(Object.fromEntries(accesses.filter(isOpen).map((access) => [access.end, 'keep'])));
  const pushed = usePushedGroups(holders);
  const isBeyondTenant = useBeyondTenant();
  // What somebody has through a group ends when they leave it.
  const mayRemove = (source: Source) => {
    const [group] = source.groups;
    if (group) return can('group.update') && !pushed.includes(group);
    return can('principal.assignment.delete') && !isBeyondTenant(source);
  };
  const isMapped = ({ principal, source }: Access) => endsWithRow(principal, source, described);

  const reportOf = (token: string, time: string) => {
    const twins = twinsIn(holders);
    const hasLinks = accesses.some((access) => access.linked.size > 0);
    // The report describes the grants as they are before the removals.
    const lines = accesses.map((access) => lineOf(access, isRemoved(access), described, twins, hasLinks));
    return sheet([
      ['Access review of', uri],
      ...(incomplete ? [['Result', incomplete]] : []),
      ['Scope', below ? 'the resource and its child resources' : 'the resource only'],
      ...(outside ? [['Not covered', outside]] : []),
      ...(parents.length > 0
        ? [
            [
              'Parents given by the reviewer',
              parents.map((link) => `${inText(link.resource_uri)} → ${inText(link.parent_uri)}`),
            ],
          ]
        : []),
      ['Permission', permission || 'any'],
      ['Project', project],
      ['Organisation', me.organisation.name || me.organisation.id],
      me.person ? ['Signed in as', me.principal] : ['Signed with API key', me.api_key.name],
      ['Reviewer', by],
      ['Signed at', fullTime(time)],
      ['Note', note],
      ['Revision token of the list', token],
      ['Groups without stored members', unresolvedOf(holders)],
      ['Inheritance blocked (closed)', closed],
      [
        'Stopped or deactivated (all checks denied)',
        [...new Set(accesses.filter((one) => one.isStopped).map((one) => one.principal))],
      ],
      ...(stops.length > 0 ? [['Stops on resources', stops.map(stopText)]] : []),
      [],
      columnsOf(hasLinks),
      ...lines,
    ]);
  };

  /** currentToken reads the list again. If that is not what was reviewed, it fails and asks again for what has changed. */
  const currentToken = async () => {
    const current = await read();
    if (!current.isWhole)
      throw new Error(`the list has grown beyond ${count(mostHolders, 'entry', 'entries')}. Split the review.`);
    const { review: next, changes } = updated(review, current, true);
    if (changes.length === 0) return current.token;
    onChange(next);
    throw new Error(`access changed during the review: ${changes.join('; ')}. Check your decisions, and sign again.`);
  };

  /** signatureAt puts the removals and the signature in one transaction, which requires that the list of a token is current. */
  const signatureAt = async (token: string): Promise<Signature> => {
    const time = new Date().toISOString();
    const report = await reportOf(token, time);
    // The history keeps the fingerprint of the report, so that nobody can change the report unseen.
    const signature = { report_sha256: await fingerprintOf(report), kept: accesses.length - removed.length };
    const changes = [
      { require: { access_unchanged: { since: token, resource_uri: uri, include_below: below, parents } } },
      { sign_review: { resource_uri: uri, ...signature, removed: removed.length } },
      ...things.flatMap((thing) => changesOf([thing])),
    ];
    const motive = { reason: reasonOf(uri, incomplete, note), onBehalfOf: by, requestId: newRequestId() };
    return { by, time, report, incomplete, changes, motive };
  };

  const send = async (signature: Signature) => {
    const isRepeated = signature === sent;
    const save = () => download(fileOf(uri, signature.time), sheetType, signature.report);
    onChange({ ...review, sent: signature });
    try {
      await apply(api, signature.changes, signature.motive, project);
    } catch (problem) {
      if (isRepeated && !settles(problem)) throw new OutcomeUnknown();
      // It may be signed, and nothing else has the report.
      if (problem instanceof OutcomeUnknown) save();
      else onChange({ ...review, sent: undefined });
      throw problem;
    }
    save();
    onChange({ ...review, sent: undefined, signed: signature });
    announce(`Signed the review${signature.incomplete && ' as incomplete'}. Its report is in your downloads.`);
  };

  const sign = async () => {
    if (sent) {
      try {
        return await send(sent);
      } catch (problem) {
        // After a conflict, it is certain that the request was not applied, and never will be.
        if (!isConflict(problem)) throw problem;
      }
    }
    const mapped = removed.filter(isMapped); // decided before its description arrived
    if (mapped.length > 0) {
      const others = Object.entries(decisions).filter(([end]) => !mapped.some((access) => access.end === end));
      onChange({ ...review, sent: undefined, decisions: Object.fromEntries(others) });
      throw new Error(`a mapping owns ${count(mapped.length, 'entry', 'entries')} that you chose to remove.`);
    }
    await retryConflicts(async (isRetry) => send(await signatureAt(isRetry ? await currentToken() : review.token)));
  };
  const { submit, isRunning: isSigning, error } = useSubmit(sign, failureText);
  const isUnconfirmed = !!sent && !isSigning;
  const isFrozen = !!sent || !!signed || isSigning;
  return (
    <>
      <p class="muted">
        This list was read at {fullTime(new Date(review.readAt).toISOString())}.{' '}
        {!signed && (
          <>
            Refresh keeps your decisions, and a restart discards them.{' '}
            <Button label="Restart the review" disabled={!isBegun || isFrozen} onClick={begin} />
          </>
        )}
      </p>
      {isRedacted && (
        <Redacted>
          Other principals may have access. For a complete review, ask someone who can read those resources.
        </Redacted>
      )}
      <Unresolved groups={unresolvedOf(holders)} />
      {pushed.length > 0 && (
        <p class="muted">
          Only the identity provider can remove members of <Names all={pushed} />. Remove them there, then choose
          Refresh.
        </p>
      )}
      {accesses.some(isMapped) && (
        <p class="muted">
          Access that a mapping owns ends only with its row. Remove it in your application, then choose Refresh.
        </p>
      )}
      <LeftOut below={closed} />
      {stops.length > 0 && (
        <section aria-label="Stops">
          <p class="muted">
            These stops suspend access. The grants are still listed, since they apply again afterwards.
          </p>
          <StopsTable stops={stops} />
        </section>
      )}
      <table class="access review">
        <caption class="hidden">Access to review</caption>
        <TableHead heads={['Principal', ...sourceHeads(described), 'Decision']} />
        <Among list={holders}>
          <tbody>
            {accesses.map((access) => {
              const { id, end, principal, source, linked, isStopped } = access;
              return (
                <tr key={id} class={decisions[end] ?? ''}>
                  <th scope="row">
                    <PrincipalEntry id={principal} />
                    {isStopped && <Stopped />}
                  </th>
                  <SourceCells principal={principal} source={source} uri={uri} described={described}>
                    <OtherLinks sources={[...linked.values()].filter((other) => other !== source)} />
                  </SourceCells>
                  <td>
                    <fieldset class="decision" disabled={isFrozen}>
                      <legend class="hidden">
                        {inText(principal)}, {inText(source.resource_uri)}
                      </legend>
                      {(['keep', 'remove'] as const)
                        .filter((one) => one === 'keep' || (mayRemove(source) && !isMapped(access)))
                        .map((one) => (
                          <label key={one}>
                            <input
                              type="radio"
                              name={id}
                              checked={decisions[end] === one}
                              onChange={() => decide({ [end]: one })}
                            />{' '}
                            {one === 'keep' ? 'Keep' : 'Remove'}
                          </label>
                        ))}
                    </fieldset>
                    {isRemoved(access) && (
                      <small>
                        <Removal source={source} uri={uri} />
                      </small>
                    )}
                  </td>
                </tr>
              );
            })}
          </tbody>
        </Among>
      </table>
      {tried.length > 0 && <EffectOf changes={tried} hasMore={tried.length < things.length} />}
      {signed ? (
        <section class="proof good" aria-labelledby="signed">
          <h2 id="signed">
            Signed by <Name>{signed.by}</Name> {me.person ? 'as' : 'with API key'} <Name>{me.api_key.name}</Name>
          </h2>
          <p>
            {count(accesses.length - removed.length, 'entry', 'entries')} kept, {removed.length} removed at{' '}
            {fullTime(signed.time)}. The history records the signature, each removal and the SHA-256 of the report.
          </p>
          {signed.incomplete && (
            <p>
              <strong>{signed.incomplete}</strong>
            </p>
          )}
          <div class="buttons">
            <Button
              label="Download report"
              class="primary"
              onClick={() => download(fileOf(uri, signed.time), sheetType, signed.report)}
            />
            <Button label="Start a new review" onClick={begin} />
          </div>
        </section>
      ) : (
        <form class="sign" onSubmit={submit}>
          {incomplete && (
            <Checkbox
              label={`Sign as incomplete, without ${[isRedacted && 'the redacted grants', dependsOn].filter(Boolean).join(' and ')}`}
              required
              checked={isAcknowledged}
              onChange={setAcknowledged}
            />
          )}
          <p role="status">
            <strong>{open === 0 ? 'All decided.' : `${open} of ${accesses.length} undecided.`}</strong>{' '}
            {removed.length > 0 && `${removed.length} to remove.`}
          </p>
          {open > 0 && <Button label="Keep all remaining" onClick={keepOthers} />}
          <TextField
            label="Your name"
            required
            disabled={isUnconfirmed}
            error={reviewer && !by ? 'Enter a name that is not only spaces.' : undefined}
            value={reviewer}
            onInput={setReviewer}
          />
          <TextField
            label="Note"
            rows={1}
            disabled={isUnconfirmed}
            value={note}
            onInput={setNote}
            placeholder="Q4 2026"
          />
          <button
            type="submit"
            class="primary"
            disabled={open > 0 || isSigning || !described.isDone || !can('principal.assignment.delete')}
          >
            {isSigning ? 'Signing…' : 'Sign review'}
          </button>
          {notices.length > 0 && <Warning>Access changed during the review: {notices.join('; ')}.</Warning>}
          <FormError error={isUnconfirmed ? unconfirmed : error} />
        </form>
      )}
    </>
  );
}

const shownLinks = 3;

/** OtherLinks names the further links that let the same grant in. */
const OtherLinks = ({ sources }: { sources: Source[] }) => (
  <>
    {sources.slice(0, shownLinks).map((source) => (
      <Chain source={source} />
    ))}
    {sources.length > shownLinks && <small>The report lists {count(sources.length - shownLinks, 'other link')}.</small>}
  </>
);

/** Removal says what else somebody loses, if that is more than the access to this resource. */
function Removal({ source, uri }: { source: Source; uri: string }) {
  if (source.groups[0]) {
    return (
      <>
        Leaves <Principal id={source.groups[0]} /> and loses all access from it
      </>
    );
  }
  if (isLinked(source))
    return (
      <span class="warning">
        Revokes the grant on another resource, <Resource uri={source.resource_uri} />, and for everything that inherits
        from it. The link stays.
      </span>
    );
  if (source.resource_uri === uri) return null;
  return (
    <>
      Revoked on <Resource uri={source.resource_uri} /> and everything below it
    </>
  );
}
