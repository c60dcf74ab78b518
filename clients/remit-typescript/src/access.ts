// Who has access and why, as reads return it.
import {
  type Answer,
  field,
  isBoolean,
  isObject,
  isObjects,
  isString,
  isStrings,
  namesOf,
  nested,
  optional,
  timeOf,
} from './answer.js';
import { type HistoryEvent, parseEvent, parsePrincipal } from './events.js';
import { type Link, parseLink, parseLinks, type StoredLink } from './links.js';
import type { Listing } from './pages.js';
import { parseRequirement, type Requirement } from './requirements.js';
import { parseStop, type ResourceStop } from './stops.js';
import { everyone, type Principal } from './subject.js';

/** A permission or role in a grant. */
export interface Granted {
  name: string;
  until: Date | undefined;
  /** For a role, the conditions under which it applies. */
  conditions: string[];
}

/** A grant as it was written. Its principal and resource are those that `revoke` takes. */
export interface StoredGrant {
  principal: Principal;
  /** It may contain wildcards. */
  resource: string;
  permissions: Granted[];
  roles: Granted[];
}

export interface ResourceGrant extends StoredGrant {
  /** The chain of links through which the grant is inherited. */
  links: StoredLink[];
  /** Whether the principal is stopped or deactivated, so that the grant has no effect. */
  stopped: boolean;
}

export interface ResourceGrants extends Listing<ResourceGrant> {
  /** Whether grants on linked resources are omitted because the API key cannot read them. */
  redacted: boolean;
}

/** A grant that provides access, and how it reaches the holder. */
export interface Source extends StoredGrant {
  /** The holder is a member of the first group, each is a member of the next, and the last has the grant. */
  groups: string[];
  /** The chain of links through which the grant is inherited. Empty if it applies by its path. */
  links: StoredLink[];
  /** Whether `links` is truncated. */
  moreLinks: boolean;
  /** The chain of included roles through which the first role has the permission. */
  includedRoles: string[];
  /** When this access expires, because the grant, a membership or a link does. */
  until: Date | undefined;
  /** In an explanation, the event that granted it, if the history has it. */
  granted: HistoryEvent | undefined;
}

export interface Holder {
  principal: Principal;
  sources: Source[];
  /** Whether `sources` is truncated. */
  moreSources: boolean;
  /** With `acceptStops`, the members of a group or of everyone that lack this access. */
  exceptions: string[];
  /** Whether `exceptions` is truncated. */
  moreExceptions: boolean;
}

export interface Holders extends Listing<Holder> {
  /** With `expandGroups`, the groups that have access but no members in remit. */
  unresolvedGroups: string[];
  /** The nearest closed resource at or above this one. */
  closedResource: string | undefined;
  /** Whether others may have access through linked resources whose grants the API key cannot read. */
  redacted: boolean;
  /** With `acceptIncomplete`, whether others may have access through `partialGroups`. */
  incomplete: boolean;
  /** The groups that have only some of the permission and its requirements, and whose members cannot be listed. */
  partialGroups: string[];
  /** Set if others may have access through parents or values that the request did not send. */
  omitted: Omitted | undefined;
  /** Set if the request does not fit the project's resource types. If they are enforced, a check fails. */
  typeError: TypeMismatch | undefined;
}

/** What a resource's type declares and a request did not send. There may be more access with it. */
export interface Omitted {
  type: string;
  /** The templates, as the type declares them. An empty `resource` is the one that was requested. */
  parents: Link[];
  /** The names of those that come from the row. */
  values: string[];
  requestValues: string[];
}

/** What does not fit the project's resource types. Fields that do not apply to its kind are empty. */
export interface TypeMismatch {
  /** `WRONG_PATH`, `WRONG_LINK` or `WRONG_VALUE`. */
  kind: string;
  message: string;
  resource: string;
  parent: string;
  name: string;
  value: string;
}

/** Only `cause.publicMessage` is safe to show to the denied user. */
export interface Explanation {
  /** With an actor, whether both have the permission. The other fields describe only the principal. */
  allowed: boolean;
  sources: Source[];
  /** Whether `sources` is truncated. */
  moreSources: boolean;
  denial: Denial | undefined;
  /** Undefined if the check is allowed, or the node runs an older release. */
  cause: DenialCause | undefined;
  /** The nearest closed resource at or above this one. */
  closedResource: string | undefined;
  /** Whether grants on linked resources are omitted because the API key cannot read them. */
  redacted: boolean;
  actor: Explanation | undefined;
  /** The permissions that this one requires, directly or through others. */
  requirements: RequirementResult[];
  /** Set for a denial that could depend on parents or values that the request did not send. */
  omitted: Omitted | undefined;
  /** Set if the request does not fit the project's resource types, while they are not enforced. */
  typeError: TypeMismatch | undefined;
  token: string;
}

/** The one obstacle that best explains a denial, of the principal or else of its actor. */
export interface DenialCause {
  /** A stable code, such as `GRANT_EXPIRED`. Later releases may add others. */
  code: string;
  /** One sentence with display names, for support staff and logs. */
  message: string;
  /** The only part that is safe to show to the denied user. */
  publicMessage: string;
  facts: CauseFacts;
  /** `GRANT`, `START` or `CHANGE_ROW`. */
  remedy: string | undefined;
  /** What to do, if there is more to say than the remedy. */
  advice: string | undefined;
}

/** What a cause is about. Fields that do not apply, or that the API key cannot read, are undefined. */
export interface CauseFacts {
  /** The principal or actor that lacks the permission. */
  principal: Principal | undefined;
  isActor: boolean;
  /** What is lacking on `resource`: the requested permission, or one that `requiredBy` requires. */
  permission: string | undefined;
  resource: string | undefined;
  requiredBy: string | undefined;
  /** The resource of the stop or grant, the closed one, or the child of the link. */
  on: string | undefined;
  /** Whose grant or membership it is: the principal, or one of its groups. */
  holder: string | undefined;
  group: string | undefined;
  role: string | undefined;
  /** The parent of the link that blocks, was removed or has expired. */
  parent: string | undefined;
  condition: UnmetCondition | undefined;
  stop: ResourceStop | undefined;
  /** The mapping that has placed the stop, or closed the resource. */
  mapping: string | undefined;
  /** The event that created the obstacle. */
  event: HistoryEvent | undefined;
  /** With `PASS_MISSING`, the permission that is lacking on `on`. */
  pass?: string;
}

/** Whether one requirement of an explained permission is met. Its own requirements are listed separately. */
export interface RequirementResult extends Requirement {
  requiredBy: string;
  /** Where it was checked. Undefined if no path matches `on`. */
  resource: string | undefined;
  met: boolean;
  /** Empty, like `denial`, if the API key cannot read the grants there. */
  sources: Source[];
  denial: Denial | undefined;
  /** A result for each, if the requirement has several. */
  alternatives?: RequirementResult[];
}

/** Why a check is denied, and the closest matches. */
export interface Denial {
  /**
   * `NO_SUCH_PERMISSION`, `HOLDS_NOTHING`, `HELD_ELSEWHERE`, `NOT_HELD`, `STOPPED`, `CONDITION_NOT_MET`,
   * `REQUIREMENT_NOT_MET`, `STOPPED_ON_RESOURCE` or `LINK_LIMITED`.
   */
  reason: string;
  similarPermissions: string[];
  similarPrincipals: string[];
  /** Other resources on which the principal has the permission, possibly with other values or parents. */
  heldOn: string[];
  /** Roles that would provide the permission. */
  roles: string[];
  unmetConditions: UnmetCondition[];
  /** A grant that would apply if `closedResource` were open. */
  closedOff: Source | undefined;
  /** A closed resource that keeps a grant from being inherited through links. */
  closedParent: { resource: string; source: Source } | undefined;
  /** The event that revoked the permission, if the history has it. */
  revoked: HistoryEvent | undefined;
  /** With `STOPPED_ON_RESOURCE`, the stop, if the API key can read it. */
  stop: ResourceStop | undefined;
  /** A grant that would apply without the stop or the requirement. */
  restricted: Source | undefined;
  /** Where the chains of links from the resource end, none of which leads to a grant. */
  chainEnds: ChainEnd[];
  /** Set with `LINK_LIMITED`, if the API key can read the grants of its resource. */
  blockingLink?: BlockingLink;
}

/** The nearest link whose limit keeps a grant from being inherited. */
export interface BlockingLink {
  link: StoredLink;
  /** Whether the principal lacks the link's pass. Otherwise the link's role lacks the permission. */
  passMissing: boolean;
  /** A grant that would apply if no link had limits, if the API key can read it. */
  source: Source | undefined;
}

/** A resource from which another inherits, and which has no further parents. */
export interface ChainEnd {
  resource: string;
  type: string | undefined;
  /** The links that lead to it, up to 100. */
  links: StoredLink[];
  closed: boolean;
}

export interface UnmetCondition {
  role: string;
  resource: string;
  condition: string;
  /** The name of the value that the condition tests, and that value in the request. */
  name: string;
  value: string | undefined;
}

function parseGranted(record: Answer): Granted {
  return {
    name: field(record, 'name', isString),
    until: timeOf(record, 'until'),
    conditions: optional(record, 'conditions', isStrings) ?? [],
  };
}

export function parseGrant(record: Answer, principal: Principal): StoredGrant {
  return {
    principal,
    resource: field(record, 'resource_uri', isString),
    permissions: field(record, 'permissions', isObjects).map(parseGranted),
    roles: field(record, 'roles', isObjects).map(parseGranted),
  };
}

function parseSource(source: Answer, holder: Principal): Source {
  const groups = field(source, 'groups', isStrings);
  return {
    ...parseGrant(source, source.everyone === true ? everyone : (groups.at(-1) ?? holder)),
    groups,
    links: parseLinks(source),
    moreLinks: source.more_links === true,
    includedRoles: namesOf(source, 'included_roles'),
    until: timeOf(source, 'until'),
    granted: nested(source, 'granted', parseEvent),
  };
}

function parseSources(record: Answer, holder: Principal): Pick<Holder, 'sources' | 'moreSources'> {
  return {
    sources: field(record, 'sources', isObjects).map((source) => parseSource(source, holder)),
    moreSources: record.more_sources === true,
  };
}

export function parseHolder(holder: Answer): Holder {
  const principal = parsePrincipal(holder);
  const exceptions = (optional(holder, 'exceptions', isObjects) ?? []).map((exception) =>
    field(exception, 'principal_id', isString),
  );
  return { principal, ...parseSources(holder, principal), exceptions, moreExceptions: holder.more_exceptions === true };
}

/** In a list of stored grants, each holder has one source. */
export function parseResourceGrant(holder: Answer): ResourceGrant {
  const [source = {}] = field(holder, 'sources', isObjects);
  return { ...parseGrant(source, parsePrincipal(holder)), links: parseLinks(source), stopped: holder.stopped === true };
}

export function parseTypeFindings(answer: Answer): Pick<Explanation, 'omitted' | 'typeError'> {
  return {
    omitted: nested(answer, 'omitted', (omitted) => ({
      type: field(omitted, 'type', isString),
      parents: parseLinks(omitted, 'parents'),
      values: field(omitted, 'values', isStrings),
      requestValues: field(omitted, 'request_values', isStrings),
    })),
    typeError: nested(answer, 'type_error', (error) => ({
      kind: field(error, 'kind', isString),
      message: field(error, 'message', isString),
      resource: field(error, 'resource_uri', isString),
      parent: field(error, 'parent_uri', isString),
      name: field(error, 'value_name', isString),
      value: field(error, 'value', isString),
    })),
  };
}

export function parseExplanation(answer: Answer, principal: Principal, actor = ''): Explanation {
  const token = field(answer, 'token', isString);
  return {
    allowed: field(answer, 'allowed', isBoolean),
    ...parseSources(answer, principal),
    denial: nested(answer, 'denial', (denial) => parseDenial(denial, principal)),
    cause: nested(answer, 'cause', parseCause),
    closedResource: optional(answer, 'closed_resource', isString) || undefined,
    redacted: answer.redacted === true,
    actor: nested(answer, 'actor', (ofActor) => parseExplanation({ ...ofActor, token }, actor)),
    requirements: (optional(answer, 'requirements', isObjects) ?? []).map((result) =>
      parseRequirementResult(result, principal),
    ),
    ...parseTypeFindings(answer),
    token,
  };
}

function parseCause(cause: Answer): DenialCause {
  return {
    code: field(cause, 'code', isString),
    message: field(cause, 'message', isString),
    publicMessage: field(cause, 'public_message', isString),
    facts: parseCauseFacts(field(cause, 'facts', isObject)),
    remedy: optional(cause, 'remedy', isString) || undefined,
    advice: optional(cause, 'advice', isString) || undefined,
  };
}

function parseCauseFacts(facts: Answer): CauseFacts {
  const text = (name: string) => optional(facts, name, isString) || undefined;
  const pass = text('pass');
  return {
    principal: facts.everyone === true ? everyone : text('principal_id'),
    isActor: facts.actor === true,
    permission: text('permission'),
    resource: text('resource_uri'),
    requiredBy: text('required_by'),
    on: text('on'),
    holder: text('holder'),
    group: text('group'),
    role: text('role'),
    parent: text('parent_uri'),
    condition: nested(facts, 'condition', parseUnmetCondition),
    stop: nested(facts, 'stop', parseStop),
    mapping: text('mapping'),
    event: nested(facts, 'event', parseEvent),
    ...(pass !== undefined && { pass }),
  };
}

function parseUnmetCondition(unmet: Answer): UnmetCondition {
  return {
    // The condition of a requirement has no role.
    role: nested(unmet, 'role', (role) => field(role, 'name', isString)) ?? '',
    resource: field(unmet, 'resource_uri', isString),
    condition: field(unmet, 'condition', isString),
    name: field(unmet, 'name', isString),
    value: optional(unmet, 'value', isString),
  };
}

function parseRequirementResult(result: Answer, principal: Principal): RequirementResult {
  const alternatives = (optional(result, 'alternatives', isObjects) ?? []).map((one) =>
    parseRequirementResult(one, principal),
  );
  return {
    ...parseRequirement(result),
    requiredBy: field(result, 'required_by', isString),
    resource: field(result, 'resource_uri', isString) || undefined,
    met: field(result, 'met', isBoolean),
    sources: parseSources(result, principal).sources,
    denial: nested(result, 'denial', (denial) => parseDenial(denial, principal)),
    ...(alternatives.length > 0 && { alternatives }),
  };
}

function parseDenial(denial: Answer, principal: Principal): Denial {
  const blockingLink = nested(denial, 'blocking_link', (blocking) => parseBlockingLink(blocking, principal));
  return {
    reason: field(denial, 'reason', isString),
    similarPermissions: field(denial, 'similar_permissions', isStrings),
    similarPrincipals: field(denial, 'similar_principals', isStrings),
    heldOn: field(denial, 'held_on', isStrings),
    roles: namesOf(denial, 'roles'),
    unmetConditions: (optional(denial, 'unmet_conditions', isObjects) ?? []).map(parseUnmetCondition),
    closedOff: nested(denial, 'closed_off', (source) => parseSource(source, principal)),
    closedParent: nested(denial, 'closed_parent', (closed) => ({
      resource: field(closed, 'resource_uri', isString),
      source: parseSource(field(closed, 'source', isObject), principal),
    })),
    revoked: nested(denial, 'revoked', parseEvent),
    stop: nested(denial, 'stop', parseStop),
    restricted: nested(denial, 'blocked', (source) => parseSource(source, principal)),
    chainEnds: (optional(denial, 'chain_ends', isObjects) ?? []).map((end) => ({
      resource: field(end, 'resource_uri', isString),
      type: field(end, 'type', isString) || undefined,
      links: parseLinks(end),
      closed: field(end, 'closed', isBoolean),
    })),
    ...(blockingLink && { blockingLink }),
  };
}

function parseBlockingLink(blocking: Answer, principal: Principal): BlockingLink {
  return {
    link: parseLink(field(blocking, 'link', isObject)),
    passMissing: field(blocking, 'pass_missing', isBoolean),
    source: nested(blocking, 'source', (source) => parseSource(source, principal)),
  };
}
