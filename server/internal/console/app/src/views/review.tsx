// The access review: look at everybody who can reach a resource, keep or remove each, sign, and take the report along.
import { useEffect, useMemo, useState } from 'preact/hooks';
import { newOperation } from '../api';
import type { Holder, ResourceLink, ResourceStop, Source } from '../messages';
import {
  SourceCells,
  Stopped,
  Unresolved,
  endsWithRow,
  sourceHeads,
  unresolvedOf,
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
import { Empty, Failure, Loading, Shown } from '../parts/states';
import { StopsTable } from '../parts/stops';
import { changesOf, take } from '../parts/taking';
import { providerOf, readAll, useDebounced, useRead } from '../reading';
import { stopsOf, withoutBelow } from '../rules';
import { useAddress, useKept, useSession } from '../session';
import { sheet, sheetType } from '../sheet';
import { bind, inheritingFromOutside, missingIn, withoutValues } from '../types';
import { count, cut, download, fullTime, inText, twinsIn } from '../words';
import { accessesOf, columnsOf, contentsOf, fileOf, fingerprintOf, lineOf, stopText, type Access } from './accesses';

type Decision = 'keep' | 'remove';

/** A Review is about a list that stays as it was when the review began, whatever it removes. */
interface Review {
  holders: Holder[];
  /** The closed resources in which some of it does not count. */
  closed: string[];
  /** The stops that suspend some of it. */
  stops: ResourceStop[];
  /** Whether the list lacks grants on linked resources that the reviewer cannot read. */
  isRedacted: boolean;
  token: string;
  /** The decisions by what they are about: a grant, or that somebody is in a group. */
  decisions: Record<string, Decision>;
  signed?: { by: string; time: string; report: Uint8Array<ArrayBuffer>; incomplete: string };
}

/** A longer list needs more than one review. */
const mostHolders = 5000;

/** What the report and the history say about a review with redacted grants. */
const redacted = 'redacted grants on linked resources were not reviewed.';

export function ReviewView() {
  const { api, me, project, can } = useSession();
  const { query, set } = useAddress();
  const uri = query.uri || '/';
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
  const read = async (signal?: AbortSignal) => {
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
        return {
          stops: stops.all,
          holders,
          closed: [...closed].sort(),
          isRedacted,
          token: page.token,
          decisions: {},
          isWhole: !cursor && !isCut && stops.isWhole,
        };
      }
    }
  };
  const list = useRead(about, read, { once: true });
  const shown = begun ? { ...list, data: { ...begun, isWhole: true } } : list;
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
        {({ isWhole, ...review }) => {
          // Without the types, nobody can tell whether the list is complete.
          if (schema.error) return <Failure error={schema.error} reload={schema.reload} />;
          if (!schema.isRead) return <Loading />;
          if (!isWhole) {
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
          return <Decisions key={about} scope={scope} review={review} onChange={setBegun} begin={begin} read={read} />;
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

/** covers says whether a stop has the principal, the resource and at least the permissions of another. */
const covers = (stop: ResourceStop, other: ResourceStop) =>
  stop.principal_id === other.principal_id &&
  stop.resource_uri === other.resource_uri &&
  (stop.permissions.length === 0 ||
    (other.permissions.length > 0 && other.permissions.every((name) => stop.permissions.includes(name))));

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
  scope: Scope;
  review: Review;
  onChange: (review: Review) => void;
  /** begin begins a new review. */
  begin: () => void;
  /** read reads the list as it is now. */
  read: () => Promise<Review>;
}

function Decisions({ scope, review, onChange, begin, read }: DecisionsProps) {
  const { api, me, project, can, announce } = useSession();
  const { uri, below, permission, parents, dependsOn, outside } = scope;
  const { holders, closed, stops, isRedacted, token, decisions, signed } = review;
  const gaps = [isRedacted && redacted, dependsOn && `access also depends on ${dependsOn}.`].filter(Boolean);
  const incomplete = gaps.map((gap) => `Incomplete: ${gap}`).join(' ');
  const accesses = useMemo(() => accessesOf(holders), [holders]);
  const described = useDescriptions(holders);
  const [reviewer, setReviewer] = useState('');
  const [note, setNote] = useState('');
  const [isAcknowledged, setAcknowledged] = useState(false);
  const operation = useMemo(newOperation, [token]); // who signs again after an error goes on with the same
  const isOpen = (access: Access) => !decisions[access.end];
  const isRemoved = (access: Access) => decisions[access.end] === 'remove';
  const open = accesses.filter(isOpen).length;
  const removed = accesses.filter(isRemoved);
  const things = removed.map(({ principal, source }) => ({ project, principal, what: source.groups[0] ?? source }));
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
  // What somebody has through a group ends when they leave it.
  const mayRemove = ({ groups: [group] }: Source) =>
    group ? can('group.update') && !pushed.includes(group) : can('principal.assignment.delete');
  const isMapped = ({ principal, source }: Access) => endsWithRow(principal, source, described);

  const sign = async () => {
    await fingerprintOf(new Uint8Array()); // before anything changes
    const mapped = removed.filter(isMapped); // decided before its description arrived
    if (mapped.length > 0) {
      const others = Object.entries(decisions).filter(([end]) => !mapped.some((access) => access.end === end));
      onChange({ ...review, decisions: Object.fromEntries(others) });
      throw new Error(`a mapping owns ${count(mapped.length, 'entry', 'entries')} that you chose to remove.`);
    }
    const known = new Set(accesses.flatMap(contentsOf));
    const { holders: now, stops: stopsNow, isRedacted: isRedactedNow } = await read();
    if (isRedactedNow && !isRedacted) {
      onChange({ ...review, isRedacted: true });
      throw new Error('a link now leads to grants that you cannot read. Confirm that the review is incomplete.');
    }
    // The reviewer may have kept an entry because it was suspended.
    if (stops.some((stop) => !stopsNow.some((other) => covers(other, stop)))) {
      onChange({ ...review, stops: stopsNow });
      throw new Error('a stop was lifted during the review. Check your decisions, and sign again.');
    }
    // A group that this review has emptied stands for itself now.
    const emptied = new Set(holders.flatMap((holder) => holder.sources.flatMap((source) => source.groups)));
    const given = accessesOf(now).filter(
      (access) => contentsOf(access).some((one) => !known.has(one)) && !emptied.has(access.principal),
    );
    if (given.length > 0) {
      onChange({
        ...review,
        // A decision was about what the grant or the membership gave then.
        decisions: Object.fromEntries(
          Object.entries(decisions).filter(([end]) => !given.some((access) => access.end === end)),
        ),
        holders: [...holders, ...now.filter((one) => given.some((access) => access.principal === one.principal_id))],
      });
      throw new Error(
        `access was granted during the review. Decide on ${count(given.length, 'new entry', 'new entries')}.`,
      );
    }
    const motive = {
      reason: cut(`access review of ${inText(uri)}${note && `: ${note}`}`, 256),
      onBehalfOf: reviewer,
      operation,
    };
    const twins = twinsIn(holders);
    const hasLinks = accesses.some((access) => access.linked.size > 0);
    // The report describes the grants as they are before the removals.
    const lines = accesses.map((access) => lineOf(access, isRemoved(access), described, twins, hasLinks));
    const time = new Date().toISOString();
    const report = sheet([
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
      ['Reviewer', reviewer],
      ['Signed at', fullTime(time)],
      ['Note', note],
      ['Revision token of the list', token],
      ['Groups without stored members', unresolvedOf(holders)],
      ['Inheritance blocked (closed)', closed],
      [
        'Stopped or deactivated (all checks denied)',
        [...new Set(accesses.filter((one) => one.isStopped).map((one) => one.principal))],
      ],
      ...(stopsNow.length > 0 ? [['Stops on resources', stopsNow.map(stopText)]] : []),
      [],
      columnsOf(hasLinks),
      ...lines,
    ]);
    await api.all(async () => {
      await take(api, things, motive);
      // The history keeps the fingerprint of the report, so that nobody can change the report unseen.
      const signature = { report_sha256: await fingerprintOf(report), kept: accesses.length - removed.length };
      const values = { project_name: project, resource_uri: uri, ...signature, removed: removed.length };
      const reason = incomplete ? cut(`${incomplete} ${note}`.trim(), 256) : note;
      await api.write('POST', '/access-service/v1/reviews', values, { reason, onBehalfOf: reviewer });
    });
    onChange({ ...review, signed: { by: reviewer, time, report, incomplete } });
    announce(incomplete ? 'Signed the review as incomplete.' : 'Signed the review.');
  };
  const { submit, isRunning: isSigning, error } = useSubmit(sign, (problem) => `Not signed yet: ${problem.message}`);
  return (
    <>
      {isRedacted && (
        <Redacted>
          Other principals may have access. For a complete review, ask someone who can read those resources.
        </Redacted>
      )}
      <Unresolved groups={unresolvedOf(holders)} />
      {pushed.length > 0 && (
        <p class="muted">
          Only the identity provider can remove members of <Names all={pushed} />. Remove them there, then restart the
          review.
        </p>
      )}
      {accesses.some(isMapped) && (
        <p class="muted">
          Access that a mapping owns ends only with its row. Remove it in your application, then restart the review.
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
                    <fieldset class="decision" disabled={!!signed || isSigning}>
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
          <TextField label="Your name" required value={reviewer} onInput={setReviewer} />
          <TextField label="Note" rows={1} value={note} onInput={setNote} placeholder="Q4 2026" />
          <button
            type="submit"
            class="primary"
            disabled={open > 0 || isSigning || !described.isDone || !can('principal.assignment.delete')}
          >
            {isSigning ? 'Signing…' : 'Sign review'}
          </button>
          <FormError error={error} />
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
