// The accesses that a review decides about, and how its report words them.
import { everyone } from '../everyone';
import { expiryOf, limitsText } from '../links';
import type { Holder, Named, ResourceStop, Source } from '../messages';
import { endsOf, lastUseOf, newestOf, pathOf, type Described } from '../parts/access';
import { isLinked } from '../parts/links';
import type { Cell } from '../sheet';
import { fileNameOf, fullTime, hex, inText, spelledOut } from '../words';

export interface Access {
  id: string;
  /** What ends if it is removed. Several accesses through one group end together. */
  end: string;
  principal: string;
  source: Source;
  /** The grant once for each link that lets it in. */
  linked: Map<string, Source>;
  isStopped: boolean;
}

/** linksIn words the chain of a source, one line for each link. */
const linksIn = ({ links = [], more_links: isCut }: Source) => [
  ...links.map((link) =>
    link.resource_uri ? `${inText(link.resource_uri)} → ${inText(link.parent_uri)}${limitsText(link)}` : '(redacted)',
  ),
  ...(isCut ? ['(more links)'] : []),
];

/** accessesOf returns each way in which somebody has access once, however many resources below it reaches. */
export function accessesOf(holders: Holder[]): Access[] {
  const all = new Map<string, Access>();
  for (const { principal_id: principal, sources, stopped } of holders) {
    for (const source of sources) {
      const id = [principal, ...source.groups, source.resource_uri].join('\n');
      const linked = all.get(id)?.linked ?? new Map<string, Source>();
      if (isLinked(source)) linked.set(linksIn(source)[0]!, source);
      // Of several routes to one grant, the one that lasts longest says when the access expires.
      const other = all.get(id)?.source;
      all.set(id, {
        id,
        end: [principal, source.groups[0] ?? source.resource_uri].join('\n'),
        principal,
        source: other && expiryOf(other) > expiryOf(source) ? other : source,
        linked,
        isStopped: !!stopped,
      });
    }
  }
  return [...all.values()];
}

/** contentOf is all that a decision on an access is about: what it gives, until when, through which links, and whether it is stopped. */
function contentOf({ source, linked, isStopped }: Access): string {
  const given = [...source.roles, ...source.permissions].map((one) => [one.id, roleText(one), one.until].join('\n'));
  return JSON.stringify([given.sort(), source.until ?? '', [...linked.values()].flatMap(linksIn).sort(), isStopped]);
}

/** compareAccesses returns how a list has changed. */
export function compareAccesses(before: Access[], after: Access[]) {
  const known = new Map(before.map((access) => [access.id, contentOf(access)]));
  const remaining = new Set(after.map((access) => access.id));
  return {
    added: after.filter((access) => !known.has(access.id)),
    changed: after.filter((access) => known.has(access.id) && known.get(access.id) !== contentOf(access)),
    gone: before.filter((access) => !remaining.has(access.id)),
  };
}

/** roleText names a role for a report, with the conditions that restrict it. */
export const roleText = ({ name, conditions }: Named) =>
  conditions?.length ? `${name} if ${conditions.join(' and ')}` : name;

/** stopText words a stop on a resource for a report, in one line. */
export const stopText = ({ principal_id: who, resource_uri: uri, permissions }: ResourceStop) =>
  `${who === everyone ? everyone.replace('\n', ' ') + ',' : inText(who)} on ${inText(uri)}: ${permissions.join(', ') || 'all permissions'}`;

/** What the report says of each access. Only a report with links has a column for them. */
export const columnsOf = (hasLinks: boolean) => [
  'Principal',
  'Roles',
  'Permissions',
  'Granted on',
  'Via groups',
  ...(hasLinks ? ['Via links'] : []),
  'Expires',
  'Granted at',
  'Granted by',
  'On behalf of',
  'Reason',
  'Last used (UTC)',
  'Look-alike characters',
  'Decision',
];

/** endOf says when an access ends by itself, or each part of it that does. */
function endOf(source: Source): Cell {
  const { ends, isTogether } = endsOf(source);
  return isTogether ? fullTime(ends[0]!.until) : ends.map(({ one, until }) => `${one.name}: ${fullTime(until)}`);
}

/** written says how names are written that look like others, or have something that nobody sees. */
const written = (names: string[], twins: Set<string>) =>
  names.map((name) => spelledOut(name, twins)).filter((text, i) => text !== names[i]);

/** Who gave an access takes the right audit.get. */
const unseen = Array<string>(3).fill('requires audit.get');

/** lineOf is an access as the report has it. */
export function lineOf(
  { principal, source, linked }: Access,
  isRemoved: boolean,
  described: Described,
  twins: Set<string>,
  hasLinks: boolean,
): Cell[] {
  const path = pathOf(principal, source);
  const newest = newestOf(path, described);
  const { date, note } = lastUseOf(path, described);
  return [
    principal,
    source.roles.map(roleText),
    source.permissions.map((one) => one.name),
    source.resource_uri,
    source.groups,
    ...(hasLinks ? [[...new Set([...linked.values()].flatMap(linksIn))]] : []),
    endOf(source),
    newest ? fullTime(newest.time) : '',
    ...(newest && !newest.call ? unseen : [newest?.key_name ?? '', newest?.on_behalf_of ?? '', newest?.reason ?? '']),
    [date, note].filter(Boolean).join(' '),
    written([principal, ...source.roles.map((role) => role.name), source.resource_uri, ...source.groups], twins),
    !isRemoved
      ? 'kept'
      : source.groups[0]
        ? `removed from ${source.groups[0]}`
        : linked.size > 0
          ? `revoked on ${source.resource_uri}`
          : 'removed',
  ];
}

export const fileOf = (uri: string, time: string) => `access-review${fileNameOf(uri)}-${time.slice(0, 10)}.xlsx`;

export async function fingerprintOf(file: Uint8Array<ArrayBuffer>): Promise<string> {
  if (!crypto.subtle) {
    throw new Error('open the console over HTTPS or at localhost. Browsers require that to compute the checksum.');
  }
  return hex(new Uint8Array(await crypto.subtle.digest('SHA-256', file)));
}
