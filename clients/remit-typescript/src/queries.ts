import {
  type Explanation,
  type Holders,
  parseExplanation,
  parseGrant,
  parseHolder,
  parseResourceGrant,
  parseTypeFindings,
  type ResourceGrants,
  type StoredGrant,
} from './access.js';
import { field, isObject, isString, isStrings, optional } from './answer.js';
import {
  type Group,
  type Member,
  parseGroup,
  parseMember,
  parsePermission,
  parseRole,
  type Permission,
  type Role,
} from './definitions.js';
import { RemitError } from './errors.js';
import { parentsField } from './links.js';
import type {
  GroupsOptions,
  MembersOptions,
  PrincipalGrantsOptions,
  QuestionOptions,
  ReadOptions,
  ResourceGrantsOptions,
  ResourceStopsOptions,
  RolesOptions,
  WhoOptions,
} from './options.js';
import { getPages, type Listing, listingOf, type Pages, postPages, stringsOf } from './pages.js';
import { valid } from './resource.js';
import { validScope } from './scopes.js';
import type { Session } from './session.js';
import { parseStop, type ResourceStop } from './stops.js';
import { everyone, name, type Principal, type Subject, subjectFields, uri } from './subject.js';
import { quote } from './text.js';
import { filterText, pathSegment } from './url.js';

const accessService = 'access-service/v1';
const permissionsService = 'permissions-service/v1';

/** The methods of `Remit` that describe access and definitions. They bypass the cache. */
export abstract class Queries {
  readonly #session: Session;

  protected constructor(session: Session) {
    this.#session = session;
  }

  /** Lists who has a permission, or any permission, on a resource, with the grants that provide it. */
  async who(resource: string, permission?: string, options: WhoOptions = {}): Promise<Holders> {
    const fields = {
      permission: filterText(permission, 'permission'),
      expand_groups: options.expandGroups,
      include_conditional: options.includeConditional,
      actor_id: filterText(options.actor, 'actor'),
      principal_prefix: options.principalPrefix || undefined, // an older node rejects even an empty one
      values: subjectFields(everyone, options.values).values,
      accept_stops: true,
      omit_stops_below: true,
    };
    const pages = await this.#holders(resource, fields, options);
    const holders = listingOf(pages, 'holders', parseHolder);
    if (!options.acceptStops && holders.items.some((holder) => holder.exceptions.length > 0 || holder.moreExceptions)) {
      const message = `a group or everyone has access to ${quote(resource)}, but some members are stopped: pass acceptStops, and read the exceptions`;
      throw new RemitError('FAILED_PRECONDITION', 'STOPPED_RESOURCES', message);
    }
    const incomplete = pages.some((page) => page.incomplete === true);
    if (incomplete && !options.acceptIncomplete) {
      const message = `others may have access to ${quote(resource)} through groups whose members cannot be listed: pass acceptIncomplete, and read partialGroups`;
      throw new RemitError('FAILED_PRECONDITION', 'LIST_INCOMPLETE', message);
    }
    return {
      ...holders,
      unresolvedGroups: [...new Set(stringsOf(pages, 'unresolved_groups'))],
      closedResource: optional(pages[0], 'closed_resource', isString) || undefined,
      redacted: pages.some((page) => page.redacted === true),
      incomplete,
      partialGroups: [...new Set(pages.flatMap((page) => optional(page, 'partial_groups', isStrings) ?? []))],
      ...parseTypeFindings(pages[0]),
    };
  }

  /** Returns why a check is allowed or denied. */
  async explain(
    subject: Subject,
    permission: string,
    resource: string,
    options: QuestionOptions = {},
  ): Promise<Explanation> {
    const body = { ...about(subject, resource, options), permission: name(permission, 'permission') };
    const answer = await this.#session.read(`${accessService}/explanation`, body, options);
    return parseExplanation(answer, (body.acting ?? body).principal_id ?? everyone, body.acting?.actor_id);
  }

  /** Lists the permissions that the subject has on a resource, sorted. */
  async heldPermissions(subject: Subject, resource: string, options: QuestionOptions = {}): Promise<Listing<string>> {
    const body = about(subject, resource, options);
    const pages = await postPages(this.#session, `${accessService}/held-permissions`, body, options);
    return {
      items: stringsOf(pages, 'permissions'),
      token: field(pages[0], 'token', isString),
    };
  }

  /** Lists a principal's own stored grants, without those of its groups, sorted by resource. */
  async principalGrants(principal: Principal, options: PrincipalGrantsOptions = {}): Promise<Listing<StoredGrant>> {
    const who =
      principal === everyone ? 'everyone' : `principal/${pathSegment(name(principal, 'principal'), 'principal')}`;
    const query = { below: filterText(options.below, 'below') };
    const pages = await getPages(this.#session, `${permissionsService}/permissions/assignments/${who}`, query, options);
    return listingOf(pages, 'assignments', (record) => parseGrant(record, principal));
  }

  /** Lists the grants stored on a resource, including conditional ones and those of stopped principals. */
  async resourceGrants(resource: string, options: ResourceGrantsOptions = {}): Promise<ResourceGrants> {
    const canonical = valid(uri(resource), 'resource');
    const pages = await this.#holders(canonical, { stored: true }, options);
    const { items, token } = listingOf(pages, 'holders', parseResourceGrant);
    if (options.inherited) return { items, token, redacted: pages.some((page) => page.redacted === true) };
    return { items: items.filter((grant) => grant.resource === canonical), token, redacted: false };
  }

  /** Lists the stops on and below a resource. A principal can have two on one: of all permissions, and of some. */
  async resourceStops(resource: string, options: ResourceStopsOptions = {}): Promise<Listing<ResourceStop>> {
    const { principal } = options;
    const query = {
      ...(typeof principal === 'symbol' ? { everyone: 'true' } : { principal_id: filterText(principal, 'principal') }),
      resource_uri: filterText(valid(uri(resource), 'resource'), 'resource'),
      permission: filterText(options.permission, 'permission'),
      include_above: String(options.includeAbove ?? false),
    };
    const pages = await getPages(this.#session, `${accessService}/resource-stops`, query, options);
    return listingOf(pages, 'stops', parseStop);
  }

  /** Lists the permissions of the project, sorted by name. */
  async permissions(options: ReadOptions = {}): Promise<Listing<Permission>> {
    const pages = await getPages(this.#session, `${permissionsService}/permissions`, {}, options);
    return listingOf(pages, 'permissions', parsePermission);
  }

  /** Lists the unscoped roles, or those of a scope. */
  async roles(options: RolesOptions = {}): Promise<Listing<Role>> {
    const path = options.scope === undefined ? `${permissionsService}/roles` : `${accessService}/scoped-roles`;
    const query = { ...scopeField(options), search: options.search ?? '' };
    return listingOf(await getPages(this.#session, path, query, options), 'roles', parseRole);
  }

  /** Returns a role by its full name, or fails with `ROLE_NOT_FOUND`. */
  async role(role: string, options: ReadOptions = {}): Promise<Role & { token: string }> {
    const path = `${permissionsService}/roles/${pathSegment(role, 'role')}`;
    const answer = await this.#session.get(path, {}, options);
    return { ...parseRole(answer), token: field(answer, 'token', isString) };
  }

  /** Lists the groups of a scope, of a member, or both. With neither, it lists the unscoped groups. */
  async groups(options: GroupsOptions = {}): Promise<Listing<Group>> {
    const path = `${accessService}/${options.scope === undefined ? 'groups' : 'scoped-groups'}`;
    const query = { ...scopeField(options), member: filterText(options.member, 'member') };
    return listingOf(await getPages(this.#session, path, query, options), 'groups', parseGroup);
  }

  /** Returns a group by its full name, or fails with `GROUP_NOT_FOUND`. */
  async group(group: string, options: ReadOptions = {}): Promise<Group & { token: string }> {
    const path = `${accessService}/groups/${pathSegment(group, 'group')}`;
    const answer = await this.#session.get(path, {}, options);
    return { ...parseGroup(field(answer, 'group', isObject)), token: field(answer, 'token', isString) };
  }

  /** Lists the members of a group. */
  async members(group: string, options: MembersOptions = {}): Promise<Listing<Member>> {
    const path = `${accessService}/groups/${pathSegment(group, 'group')}/members`;
    const query = { recursive: String(options.recursive ?? false) };
    return listingOf(await getPages(this.#session, path, query, options), 'members', parseMember);
  }

  #holders(resource: string, fields: object, options: QuestionOptions): Promise<Pages> {
    // The list is about one resource, so the closed resources below it do not matter.
    const closed = { accept_closed_resources: true, max_closed_resources: 1 };
    const body = { ...fields, ...closed, ...parentsField(options.parents), resource_uri: uri(resource) };
    return postPages(this.#session, `${accessService}/holders`, body, options);
  }
}

function about(subject: Subject, resource: string, { values, parents }: QuestionOptions) {
  return { ...subjectFields(subject, values), ...parentsField(parents), resource_uri: uri(resource) };
}

function scopeField({ scope }: { scope?: string | undefined }): Record<string, string> {
  return scope === undefined ? {} : { scope: validScope(scope) };
}
