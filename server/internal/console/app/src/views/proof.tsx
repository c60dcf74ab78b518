// The outcome of an offboarding: what it removed, and what the node says is left now.
import type { Motive } from '../api';
import type { Named } from '../messages';
import type { Granted } from '../parts/access';
import { Button } from '../parts/buttons';
import { Fact } from '../parts/layout';
import { Name } from '../parts/names';
import { Findings, latest, readRemaining, sentence, type RemainingAccess, type Verdict } from '../parts/remaining';
import { Failure, Loading } from '../parts/states';
import { useRead } from '../reading';
import { useSession } from '../session';
import { sheet, sheetType } from '../sheet';
import { count, download, fileNameOf, fullTime } from '../words';
import { roleText } from './accesses';

/** What a principal was granted itself in a project, and the groups that it is in. */
export interface Own {
  project: string;
  grants: Granted[];
  groups: string[];
  hasName: boolean;
}

/** An Offboarding records what was done. It has no verdict, which the next change could make false. */
export interface Offboarding {
  principal: string;
  time: string;
  key: string;
  /** Whether key is the name of a person who was signed in. */
  isByPerson: boolean;
  motive: Motive;
  removed: Own[];
  /** The removals that the node has denied, as a sentence each. */
  denied: string[];
}

interface Verification extends RemainingAccess {
  time: string;
}

const headings: Record<Verdict, string> = {
  ACCESS_VERDICT_NONE: 'All access removed',
  ACCESS_VERDICT_REMAINS: 'Some access remains',
  ACCESS_VERDICT_UNKNOWN: 'Some access may remain',
  ACCESS_VERDICT_BLOCKED: 'The remaining access is blocked',
};

/** How often the verdict is read again, in milliseconds: others can grant access at any time. */
const verifyInterval = 5000;

export function Proof({ offboarding }: { offboarding: Offboarding }) {
  const { api, project } = useSession();
  const { principal } = offboarding;
  const { data, error, reload } = useRead(
    `proof ${principal} ${offboarding.time}`,
    async (signal): Promise<Verification> => {
      const time = new Date().toISOString();
      return { ...(await readRemaining(api, project, principal, latest, signal)), time };
    },
    { every: verifyInterval },
  );
  if (error)
    return (
      <section class="proof bad" aria-labelledby="proof">
        <h2 id="proof">The removal could not be verified</h2>
        <Failure error={error} reload={reload} />
      </section>
    );
  if (!data) return <Loading />;
  const isClean = data.verdict === 'ACCESS_VERDICT_NONE';
  const fileName = `removed-${fileNameOf(principal)}.xlsx`;
  return (
    <section class={`proof ${isClean ? 'good' : 'bad'}`} aria-labelledby="proof">
      <h2 id="proof">{headings[data.verdict]}</h2>
      <p>
        <bdi>{sentence(data.summary)}</bdi>
      </p>
      <Findings all={data.findings} />
      {!isClean &&
        offboarding.denied.map((denial) => (
          <p key={denial} class="warning">
            {denial}
          </p>
        ))}
      <dl class="facts">
        <Fact label="Removed at" value={fullTime(offboarding.time)} />
        <dt>Removed {offboarding.isByPerson ? 'by' : 'with'}</dt>
        <dd>
          {!offboarding.isByPerson && 'API key '}
          <Name>{offboarding.key}</Name>
        </dd>
        <Fact label="Verified at" value={`${fullTime(data.time)}, in ${count(data.project_names.length, 'project')}`} />
        <Fact label="Revision token" value={<code>{data.token}</code>} />
      </dl>
      <Button
        label="Download report"
        onClick={async () => download(fileName, sheetType, await reportOf(offboarding, data))}
      />
    </section>
  );
}

/** withExpiry adds the expiry to what a report says of a role or a permission. */
const withExpiry = (text: string, { until }: Named) => (until ? `${text} until ${fullTime(until)}` : text);

/** reportOf is the proof as a table for the files of an auditor. */
const reportOf = ({ principal, time, key, isByPerson, motive, removed }: Offboarding, now: Verification) =>
  sheet([
    [now.verdict === 'ACCESS_VERDICT_NONE' ? 'All access removed from' : 'Offboarding of', principal],
    ['Result', now.summary],
    ['Verified at', fullTime(now.time)],
    ['Revision token', now.token],
    ['Projects', now.project_names],
    ['Removed at', fullTime(time)],
    [isByPerson ? 'Removed by' : 'Removed with API key', key],
    ['On behalf of', motive.onBehalfOf ?? ''],
    ['Reason', motive.reason ?? ''],
    ...now.findings.map(({ verdict, message }) => [verdict === 'ACCESS_VERDICT_NONE' ? 'Note' : 'Finding', message]),
    [],
    ['Project', 'Removed from', 'Roles', 'Permissions'],
    ...removed.flatMap(({ project, grants, groups, hasName }) => [
      ...(hasName ? [[project, 'Display name', '', '']] : []),
      ...groups.map((group) => [project, group, '', '']),
      ...grants.map((grant) => [
        project,
        grant.resource_uri,
        grant.roles.map((role) => withExpiry(roleText(role), role)),
        grant.permissions.map((permission) => withExpiry(permission.name, permission)),
      ]),
    ]),
  ]);
