// The nodes, for those who run them.
import { type Api, Problem } from '../api';
import type { Member } from '../messages';
import { Fact, Head } from '../parts/layout';
import { Name } from '../parts/names';
import { Empty, Shown } from '../parts/states';
import { useRead } from '../reading';
import { useSession } from '../session';
import { bytes, command, count, fullTime, number } from '../words';

const clusterPause = 2000;

/** A Lineage has the states that restores and recoveries have continued from. */
interface Lineage {
  ancestors: { needs_repair: boolean }[];
}

/** readNeedsRepair says whether lost revocations are still to be repeated. For a cluster key, that covers all organisations. */
async function readNeedsRepair(api: Api, signal: AbortSignal): Promise<boolean> {
  try {
    const me = await api.get<{ lineage?: Lineage | null }>('/organisation-service/v1/whoami', {}, signal);
    return !!me.lineage?.ancestors.some((ancestor) => ancestor.needs_repair);
  } catch (problem) {
    if (problem instanceof Problem && problem.status === 503) return false; // without a quorum, the members matter more
    throw problem;
  }
}

export function useMembers() {
  const { api, me, kept } = useSession();
  return useRead(
    'members',
    async (signal) => {
      if (!me.operator) return null;
      const cluster = await api.get<{ members: Member[]; held_since?: string }>(
        '/cluster-service/v1/members',
        {},
        signal,
      );
      kept.set('members', cluster.members); // for when this node does not answer any more
      const needsRepair = !!cluster.held_since && (await readNeedsRepair(api, signal));
      return { ...cluster, needsRepair };
    },
    { every: clusterPause },
  );
}

/**
 * hasDirectLinks says whether the browser reaches the nodes themselves. If it came through a proxy, nobody knows whether it
 * can, and whether they have TLS.
 */
export const hasDirectLinks = (members: Member[]) =>
  members.some((member) => member.reached && new URL(`http://${member.http_address}`).port === location.port);

export const consoleOf = (member: Member) => `${location.protocol}//${member.http_address}/console/`;

const place = (member: Member) =>
  member.leader
    ? 'leader'
    : member.suffrage === 'voter'
      ? 'voter'
      : member.disposable
        ? 'disposable replica'
        : 'replica';

export function ClusterView() {
  const { isReached } = useSession();
  const members = useMembers();
  return (
    <>
      <Head title="Cluster" hint="The status of every node, read every two seconds." />
      <Hold since={members.data?.held_since} needsRepair={members.data?.needsRepair} />
      <Shown reading={members}>
        {(all) =>
          all ? (
            <Nodes members={all.members} isCurrent={isReached && !members.error} />
          ) : (
            <Empty title="Cluster status requires a cluster key" />
          )
        }
      </Shown>
    </>
  );
}

/** Hold is the banner of a cluster that is on hold. */
export function Hold({ since, needsRepair }: { since?: string; needsRepair?: boolean }) {
  if (!since) return null;
  return (
    <p class="banner bad" role="status">
      The cluster has been on hold since {fullTime(since)}, so every node rejects checks.{' '}
      {needsRepair ? (
        <>
          A restore or recovery has lost revocations that are still to be repeated. Run{' '}
          <code>remit recover revocations</code>, and then <code>remit release</code>.
        </>
      ) : (
        <>
          Changes still work. When the data is repaired, run <code>remit release</code>.
        </>
      )}
    </p>
  );
}

/** stateOf says in words how the cluster stands, and how bad that is. */
function stateOf(members: Member[]): [level: 'good' | 'warn' | 'bad', words: string] {
  const voters = members.filter((member) => member.suffrage === 'voter');
  const spare = voters.filter((member) => member.reached).length - (Math.floor(voters.length / 2) + 1);
  if (spare < 0) return ['bad', 'The cluster has lost quorum and cannot accept writes. Restart the missing nodes.'];
  const away = members.filter((member) => !member.reached).length;
  const troubled = members.filter((member) => !member.healthy).length - away;
  const state = [
    away > 0 && `${away} of ${count(members.length, 'node')} ${away === 1 ? 'is' : 'are'} unreachable.`,
    troubled > 0 && `${troubled} of ${count(members.length, 'node')} ${troubled === 1 ? 'is' : 'are'} unhealthy.`,
    away + troubled === 0 && 'All nodes are healthy.',
  ].filter((words) => !!words);
  let future = `The cluster can tolerate ${count(spare, 'node failure')}.`;
  if (spare === 0) future = 'The cluster loses quorum if one more node fails.';
  if (voters.length === 1) future = 'The cluster has a single voter. Run three to tolerate a node failure.';
  return [away + troubled > 0 ? 'warn' : 'good', [...state, future].join(' ')];
}

function Nodes({ members, isCurrent }: { members: Member[]; isCurrent: boolean }) {
  const [level, words] = stateOf(members);
  return (
    <>
      {isCurrent && (
        <p class={`banner ${level}`} role="status">
          {words}
        </p>
      )}
      <ul class={isCurrent ? 'nodes' : 'nodes old'}>
        {members.map((member) => (
          <Node key={member.id} member={member} isLinked={hasDirectLinks(members)} />
        ))}
      </ul>
    </>
  );
}

function Node({ member, isLinked }: { member: Member; isLinked: boolean }) {
  const name = member.name || member.id;
  return (
    <li class={member.healthy ? '' : 'troubled'}>
      <h2>
        <i class={`dot ${member.healthy ? 'good' : member.reached ? 'warn' : 'bad'}`} />{' '}
        <Name title={member.id}>{name}</Name> <span class="tag">{place(member)}</span>
      </h2>
      {!member.reached && (
        <>
          <p class="warning" title={member.problems.join('; ')}>
            This node is unreachable.
          </p>
          <p>Restart its process, and it catches up automatically. If the node is permanently lost, remove it:</p>
          <code>{command('leave', name)}</code>
        </>
      )}
      {member.reached &&
        [...member.problems, ...(member.notes ?? []), ...adviceOn(member)].map((text) => (
          <p key={text} class="warning">
            {text}
          </p>
        ))}
      {member.reached && (
        <dl class="facts">
          <Fact label="Replication lag" value={member.lag === '0' ? 'None' : `${number(member.lag)} changes`} />
          <Fact label="Free disk" value={bytes(member.free_disk_bytes)} />
          <dt>Data in memory</dt>
          <dd>
            {bytes(member.state_bytes)}
            {member.memory_limit_bytes !== '0' && ` of ${bytes(member.memory_limit_bytes)}`}
          </dd>
          <Fact label="Log on disk" value={bytes(member.log_bytes)} />
          <Fact label="Version" value={member.version} />
          <Fact
            label="Console"
            value={isLinked ? <a href={consoleOf(member)}>{member.http_address}</a> : member.http_address}
          />
        </dl>
      )}
    </li>
  );
}

const lowDisk = 2 ** 30;

/** adviceOn says what to do about a node that answers. What is wrong comes from the node. */
function adviceOn(member: Member): string[] {
  const advice = [];
  if (!member.healthy && Number(member.free_disk_bytes) < lowDisk) {
    advice.push('Free up disk space, or enlarge the disk.');
  }
  if (Number(member.lag) > 10_000) {
    advice.push('This node is catching up. If the lag keeps growing, its disk or network is too slow.');
  }
  return advice;
}
