import { type Answer, field, isObjects, isString, nested } from '../answer.js';
import type { ChangeFields } from '../changes.js';
import { invalid } from '../errors.js';
import { deleteLinkFields } from '../link-changes.js';
import { parseLink } from '../links.js';
import { cursorOf } from '../pages.js';

/** About 400 years, which puts even a mocked date of 1970 far into the node's future. */
const delayMs = 400 * 365 * 24 * 3_600_000;
/** A node accepts no later expiry. */
const latest = Date.parse('9999-12-31T00:00:00Z');
const timestamps = /\d{4}-\d\d-\d\dT[\d:.]+Z/g;

/**
 * Makes the grants, memberships and links of a fake expire by `Date.now()`, which a test can mock, instead of by the
 * node's clock. The node stores each expiry with a delay that it never reaches, and still decides which one counts.
 */
export class Expiries {
  /** The times that were sent to the node, with the delay. */
  readonly #postponed = new Set<number>();

  /** Adds the delay to the expiries in a transaction. */
  postpone(changes: readonly ChangeFields[]): ChangeFields[] {
    return changes.map((change) => {
      const { until, grant, revoke, add_members, remove_members, put_link, delete_link } = change;
      const isAccess = [grant, revoke, add_members, remove_members, put_link, delete_link].some(Boolean);
      return until && isAccess ? { ...change, until: this.#postponeTime(until) } : change;
    });
  }

  /** Removes the delay from the expiries in a response. */
  restore(response: string): string {
    return response.replaceAll(timestamps, (text) => {
      const time = Date.parse(text);
      return this.#postponed.has(time) ? new Date(time - delayMs).toISOString() : text;
    });
  }

  /** Returns the changes that remove what has expired. */
  due(listEndings: (query: Record<string, string>) => Answer): ChangeFields[] {
    if (this.#postponed.size === 0) return [];
    const within = new Date(Math.min(Date.now() + delayMs, latest)).toISOString();
    const endings: Answer[] = [];
    let cursor = '';
    do {
      const page = listEndings({ within, limit: '100', cursor });
      endings.push(...field(page, 'endings', isObjects));
      cursor = cursorOf(page);
    } while (cursor !== '');
    // The node itself expires the others, such as API keys.
    return endings.filter((ending) => this.#postponed.has(Date.parse(field(ending, 'until', isString)))).map(removalOf);
  }

  #postponeTime(until: string): string {
    const time = Date.parse(until);
    if (time <= Date.now())
      throw invalid('INVALID_END', `invalid expiry ${until}: expected a time after Date.now()`, { until });
    const postponed = time + delayMs;
    if (Number.isNaN(postponed) || postponed > latest) return until;
    this.#postponed.add(postponed);
    return new Date(postponed).toISOString();
  }
}

function removalOf(ending: Answer): ChangeFields {
  const link = nested(ending, 'link', parseLink);
  if (link) return deleteLinkFields(link);
  const principal = field(ending, 'principal_id', isString);
  const group = field(ending, 'group', isString);
  if (group !== '') return { remove_members: { name: group, members: [principal] } };
  const namesIn = (kind: string): string[] => nested(ending, kind, (record) => [field(record, 'name', isString)]) ?? [];
  return {
    revoke: {
      ...(ending.everyone === true ? { everyone: true } : { user_id: principal }),
      resource_uri: field(ending, 'resource_uri', isString),
      permissions: namesIn('permission'),
      roles: namesIn('role'),
    },
  };
}
