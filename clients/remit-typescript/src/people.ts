// The people of a tenant.
import { type Answer, field, isBoolean, isObjects, isString, isStrings, timeOf } from './answer.js';
import type { ReadOptions } from './options.js';
import { cursorOf } from './pages.js';
import type { Session } from './session.js';
import { parseStop, type ResourceStop } from './stops.js';
import { filterText } from './url.js';

/** A summary of the grants of one role or permission. */
export interface PersonAccess {
  role: string | undefined;
  permission: string | undefined;
  /** The group that has the grants. Undefined for the person's own. */
  group: string | undefined;
  /** The shortest of the resources on which it is granted. */
  resource: string;
  resources: number;
  /** The expiry of the grant on `resource`. */
  until: Date | undefined;
}

/** What is stored for a principal in a tenant. */
export interface Person {
  principal: string;
  displayName: string | undefined;
  access: PersonAccess[];
  groups: string[];
  stops: ResourceStop[];
  /** All its checks in the tenant are denied. */
  suspended: boolean;
  /** One of the lists was cut. */
  truncated: boolean;
  /** A mapping owns one of its grants or memberships. */
  mapped: boolean;
}

export interface PeopleOptions extends ReadOptions {
  /** A part of an ID or a display name. */
  search?: string | undefined;
  /** Lists only those whose ID starts with this, such as `user:`. */
  principalPrefix?: string | undefined;
  /** Up to 100, which is the default. */
  limit?: number | undefined;
  /** The `nextCursor` of the previous page. */
  cursor?: string | undefined;
}

/** A page of a tenant's people, sorted by principal. */
export interface PeoplePage {
  people: Person[];
  /** Empty on the last page. */
  nextCursor: string;
  /** The key may not read display names. */
  namesHidden: boolean;
  /** Groups with access whose members the key may not see. */
  hiddenGroups: string[];
  /** Groups with access whose members are supplied by checks. */
  unresolvedGroups: string[];
  token: string;
}

export async function people(session: Session, tenant: string, options: PeopleOptions): Promise<PeoplePage> {
  const { search = '', principalPrefix, limit = 100, cursor = '' } = options;
  // An older node rejects even an empty prefix.
  const prefix = principalPrefix ? { principal_prefix: filterText(principalPrefix, 'principalPrefix') } : undefined;
  const query = { resource_uri: tenant, search, limit: String(limit), cursor, ...prefix };
  const page = await session.get('access-service/v1/people', query, options, session.begin(options));
  return {
    people: field(page, 'people', isObjects).map(parsePerson),
    nextCursor: cursorOf(page),
    namesHidden: field(page, 'names_hidden', isBoolean),
    hiddenGroups: field(page, 'hidden_groups', isStrings),
    unresolvedGroups: field(page, 'unresolved_groups', isStrings),
    token: field(page, 'token', isString),
  };
}

function parsePerson(person: Answer): Person {
  return {
    principal: field(person, 'principal_id', isString),
    displayName: field(person, 'display_name', isString) || undefined,
    access: field(person, 'access', isObjects).map((access) => ({
      role: field(access, 'role', isString) || undefined,
      permission: field(access, 'permission', isString) || undefined,
      group: field(access, 'group', isString) || undefined,
      resource: field(access, 'resource_uri', isString),
      resources: Number(access.resources),
      until: timeOf(access, 'until'),
    })),
    groups: field(person, 'groups', isStrings),
    stops: field(person, 'stops', isObjects).map(parseStop),
    suspended: field(person, 'suspended', isBoolean),
    truncated: field(person, 'truncated', isBoolean),
    mapped: field(person, 'mapped', isBoolean),
  };
}
