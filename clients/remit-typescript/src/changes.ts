import { invalid, numbered } from './errors.js';
import { deleteLinkFields, type LinkChangeFields, linkFields, unlinkFields } from './link-changes.js';
import type { Link, LinkDeletion, NewLink } from './links.js';
import { type RulesFields, rulesFields, type RulesUpdate } from './requirements.js';
import { type ResourceStart, type ResourceStop, type StopFields, stopFields } from './stops.js';
import { everyone, name, type Principal, uri } from './subject.js';
import { quote } from './text.js';

export const maxChanges = 10_000;

type Names = readonly string[];

/** A principal's permissions and roles on a resource. */
export interface Revocation {
  principal: Principal;
  /** A `*` segment is a wildcard that matches any single segment. */
  resource: string;
  permissions?: Names | undefined;
  roles?: Names | undefined;
}

/** Grants permissions and roles on a resource and everything below it. */
export interface Grant extends Revocation {
  /** The expiry time. */
  until?: Date | undefined;
}

/** What a new role consists of. */
interface RoleContent {
  permissions?: Names | undefined;
  roles?: Names | undefined;
}

/** A role or group that can be used only on or below a resource. Other changes take its full name: see `scopedName`. */
interface Scoped {
  /** The name within the scope, such as `reviewer` or `group:eng`. */
  name: string;
  /** The resource, such as `/ws/1`. */
  scope: string;
  description?: string | undefined;
}

/** Replaces the definition of an existing permission or role. A renamed one keeps its grants. */
interface Update {
  name: string;
  newName?: string | undefined;
  description?: string | undefined;
}

/**
 * One change in a `Remit.apply` transaction. If the role already exists, `create_role` and `create_scoped_role` replace
 * its permissions and included roles. Creating or updating anything without a description removes the old one.
 */
export type Change =
  | { kind: 'create_permission'; name: string; description?: string | undefined }
  | ({ kind: 'update_permission' } & Update)
  | ({ kind: 'update_permission_rules' } & RulesUpdate)
  | ({ kind: 'update_role'; permissions: Names; roles: Names } & Update)
  | { kind: 'delete_permission' | 'delete_role' | 'delete_group'; name: string }
  | ({ kind: 'create_role'; name: string; description?: string | undefined } & RoleContent)
  | ({ kind: 'create_scoped_role' } & RoleContent & Scoped)
  | { kind: 'set_role_conditions'; name: string; conditions: Names }
  | ({ kind: 'grant' } & Grant)
  | ({ kind: 'revoke' } & Revocation)
  | { kind: 'create_group'; name: string; description?: string | undefined }
  | ({ kind: 'create_scoped_group' } & Scoped)
  | { kind: 'add_members'; name: string; members: Names; until?: Date | undefined }
  | { kind: 'remove_members'; name: string; members: Names }
  | { kind: 'remove_principal_from_resource'; principal: string; resource: string }
  | { kind: 'close_resource' | 'open_resource'; resource: string }
  | ({ kind: 'link_resource' } & NewLink)
  | ({ kind: 'unlink_resource' } & Link)
  | ({ kind: 'delete_link' } & LinkDeletion)
  | { kind: 'set_display_name'; resource: string; name: string }
  | { kind: 'set_principal_name'; principal: string; name: string }
  | { kind: 'stop_principal' | 'start_principal'; principal: string }
  | ({ kind: 'stop_on_resource' } & ResourceStop)
  | ({ kind: 'start_on_resource' } & ResourceStart)
  | { kind: 'remove_principal'; principal: string }
  | { kind: 'remove_resource'; resource: string; removeStops?: boolean | undefined }
  | { kind: 'move_resource'; resource: string; to: string }
  | Precondition;

/** Fails the whole transaction unless it holds after the preceding changes. */
export type Precondition =
  | ({ kind: 'require_grant' | 'require_no_grant'; principal: string } & Omit<Revocation, 'principal'>)
  | { kind: 'require_unchanged' | 'require_effect_unchanged'; token: string };

interface GrantFields {
  user_id?: string;
  everyone?: true;
  resource_uri: string;
  permissions: Names;
  roles: Names;
}

interface NamedFields {
  name: string;
  description?: string | undefined;
}

interface ContentFields {
  permissions: Names;
  included_roles: { roles: Names };
}

interface ScopedFields {
  name: string;
  scope: string;
  description: string;
}

/** A change as the API has it: one of these fields, and maybe an end. */
export interface ChangeFields extends LinkChangeFields {
  create_permission?: NamedFields;
  update_permission?: NamedFields & { new_name: string | undefined };
  update_permission_rules?: RulesFields;
  delete_permission?: { name: string };
  update_role?: { id: string; name: string | undefined; description?: string | undefined } & ContentFields;
  delete_role?: { id: string };
  delete_group?: { name: string };
  create_role?: NamedFields & ContentFields;
  create_scoped_role?: ScopedFields & ContentFields;
  set_role_conditions?: { role: string; conditions: Names; always: boolean };
  grant?: GrantFields;
  revoke?: GrantFields;
  create_group?: NamedFields;
  create_scoped_group?: ScopedFields;
  add_members?: { name: string; members: Names };
  remove_members?: { name: string; members: Names };
  close_resource?: { resource_uri: string };
  open_resource?: { resource_uri: string };
  set_display_name?: { resource_uri: string; display_name: string };
  set_principal_name?: { principal_id: string; display_name: string };
  stop_principal?: { principal_id: string };
  start_principal?: { principal_id: string };
  stop_on_resource?: StopFields;
  start_on_resource?: StopFields & { keep_limited: boolean };
  remove_principal?: { principal_id: string };
  remove_principal_from_resource?: { principal_id: string; resource_uri: string };
  remove_resource?: { resource_uri: string; remove_stops: boolean };
  move_resource?: { resource_uri: string; new_resource_uri: string };
  require?: Record<string, string | object>;
  until?: string;
}

export function changeFields(changes: readonly Change[]): ChangeFields[] {
  return mapChanges(changes, (change) => ({ ...request(change), ...end(change) }));
}

/** Maps the changes of a transaction. If there are several, an error says which one it is about. */
function mapChanges<C, R>(changes: readonly C[], convert: (change: C) => R): R[] {
  return changes.map((change, i) => {
    try {
      return convert(change);
    } catch (error) {
      throw changes.length > 1 ? numbered(error, 'change', i + 1) : error;
    }
  });
}

/** Rejects options that belong to a change. */
export function rejectMisplaced(options: object): void {
  // Plain JavaScript has no compiler to say so, and the grant would last for ever.
  if ('until' in options) throw invalid('INVALID_END', 'until is not an option: set it on the grant or link');
  for (const key of ['previousParent', 'previous', 'holdersOf', 'upTo']) {
    if (key in options) throw invalid('INVALID_LINK', `${key} is not an option: set it on the link`);
  }
}

function request(change: Change): ChangeFields {
  switch (change.kind) {
    case 'create_permission':
    case 'create_group':
      return { [change.kind]: namedFields(change) };
    case 'update_permission':
      return { update_permission: { ...namedFields(change), new_name: change.newName } };
    case 'update_permission_rules':
      return { update_permission_rules: rulesFields(change) };
    case 'update_role': {
      const { newName, description, permissions, roles } = change;
      // A rename that omits them would empty the role.
      if (!Array.isArray(permissions) || !Array.isArray(roles)) {
        throw invalid(
          'INCOMPLETE_REQUEST',
          'update_role replaces the role: pass permissions and roles, which may be empty',
        );
      }
      return { update_role: { id: name(change.name, 'name'), name: newName, description, ...contentFields(change) } };
    }
    case 'delete_role':
      return { delete_role: { id: name(change.name, 'name') } };
    case 'delete_permission':
    case 'delete_group':
      return { [change.kind]: { name: name(change.name, 'name') } };
    case 'create_role':
      return { create_role: { ...namedFields(change), ...contentFields(change) } };
    case 'create_scoped_role':
      return { create_scoped_role: { ...scopedFields(change), ...contentFields(change) } };
    case 'create_scoped_group':
      return { create_scoped_group: scopedFields(change) };
    case 'set_role_conditions': {
      const { conditions } = change;
      // Only an empty list makes a role count always, and not one that was forgotten.
      const always = Array.isArray(conditions) && conditions.length === 0;
      return { set_role_conditions: { role: name(change.name, 'name'), conditions: conditions ?? [], always } };
    }
    case 'grant':
    case 'revoke': {
      const { principal, permissions = [], roles = [] } = change;
      const who = principal === everyone ? { everyone: true } : { user_id: name(principal, 'principal') };
      return { [change.kind]: { ...who, resource_uri: change.resource ?? '', permissions, roles } };
    }
    case 'add_members':
    case 'remove_members':
      return { [change.kind]: { name: name(change.name, 'name'), members: change.members ?? [] } };
    case 'remove_principal_from_resource':
      return {
        [change.kind]: { principal_id: name(change.principal, 'principal'), resource_uri: change.resource ?? '' },
      };
    case 'move_resource':
      return { move_resource: { resource_uri: uri(change.resource), new_resource_uri: uri(change.to) } };
    case 'remove_resource':
      return { remove_resource: removalFields(change.resource ?? '', change.removeStops) };
    case 'close_resource':
    case 'open_resource':
      return { [change.kind]: { resource_uri: change.resource ?? '' } };
    case 'link_resource':
      return linkFields(change);
    case 'unlink_resource':
      return unlinkFields(change);
    case 'delete_link':
      return deleteLinkFields(change);
    case 'set_display_name':
      return { set_display_name: { resource_uri: change.resource ?? '', ...displayNameField(change) } };
    case 'set_principal_name':
      return { set_principal_name: { principal_id: name(change.principal, 'principal'), ...displayNameField(change) } };
    case 'remove_principal':
    case 'stop_principal':
    case 'start_principal':
      return { [change.kind]: { principal_id: name(change.principal, 'principal') } };
    case 'stop_on_resource':
      return { stop_on_resource: stopFields(change) };
    case 'start_on_resource':
      return { start_on_resource: { ...stopFields(change), keep_limited: change.keepLimited ?? false } };
    case 'require_grant':
    case 'require_no_grant': {
      const { permissions = [], roles = [] } = change;
      const grant = {
        principal_id: name(change.principal, 'principal'),
        resource_uri: uri(change.resource),
        permissions,
        roles,
      };
      return { require: { [change.kind === 'require_grant' ? 'grant_exists' : 'grant_missing']: grant } };
    }
    case 'require_unchanged':
      return { require: { unchanged_since: requiredToken(change.token) } };
    case 'require_effect_unchanged':
      return { require: { effect_unchanged_since: requiredToken(change.token) } };
    default: {
      const { kind }: { kind: unknown } = change;
      throw invalid('INCOMPLETE_REQUEST', `unknown change kind ${quote(kind)}: expected one such as "grant"`);
    }
  }
}

export function removalFields(resource_uri: string, removeStops = false): NonNullable<ChangeFields['remove_resource']> {
  return { resource_uri, remove_stops: removeStops };
}

function requiredToken(token: unknown): string {
  if (typeof token === 'string' && token !== '') return token;
  throw invalid('INVALID_REVISION_TOKEN', `invalid token ${quote(token)}: pass the token of a read or a dry run`);
}

/** A request cannot carry half of an emoji, as slice() leaves it. */
function displayNameField(change: { name: string }): { display_name: string } {
  return { display_name: name(change.name, 'name').replace(/\p{Surrogate}/gu, '') };
}

function namedFields(change: NamedFields): NamedFields {
  return { name: name(change.name, 'name'), description: change.description };
}

function contentFields({ permissions = [], roles = [] }: RoleContent): ContentFields {
  return { permissions, included_roles: { roles } };
}

function scopedFields(change: Scoped): ScopedFields {
  return { name: name(change.name, 'name'), scope: change.scope ?? '', description: change.description ?? '' };
}

function end(change: Change): ChangeFields {
  // A link from a result has its expiry in until, which must not postpone its removal.
  if (change.kind === 'unlink_resource') return {};
  if (change.kind === 'delete_link') return untilField(change.at, 'at');
  return 'until' in change ? untilField(change.until, 'until') : {};
}

function untilField(time: unknown, field: string): ChangeFields {
  if (time === undefined) return {};
  if (!(time instanceof Date) || Number.isNaN(time.getTime())) {
    throw invalid('INVALID_END', `invalid ${field} ${quote(time)}: pass a valid Date, or omit it`);
  }
  return { until: time.toISOString() };
}
