// The events of the history.
import {
  type Answer,
  field,
  isDigits,
  isObjects,
  isString,
  isStrings,
  isTime,
  namesOf,
  nested,
  optional,
  timeOf,
} from './answer.js';
import { parseRules, type Requirement } from './requirements.js';
import { everyone, type Principal } from './subject.js';

/** One transaction. Who made it and why is empty unless the API key has the admin permission `audit.get`. */
export interface HistoryEvent {
  /** Its revision token. Pass it as `after` to resume a watch, or as `token` to a read. */
  token: string;
  revision: number;
  time: Date;
  changes: EventChange[];
  keyName: string;
  /** The signed-in user who made the call, if any. */
  person: string;
  reason: string;
  onBehalfOf: string;
  /** Shared by related events, such as the batches of a large removal. */
  operation: string;
}

/** What happened to one record. Fields that do not apply to its type are empty. Newer nodes may add actions and types. */
export interface EventChange {
  /** Such as `CREATED`, `UPDATED`, `DELETED`, `GRANTED`, `REVOKED` or `LINKED`. After `RESTORED`, reload everything. */
  action: string;
  /** Such as `GRANT`, `MEMBERSHIP`, `LINK`, `LIMITED_LINK`, `ROLE`, `GROUP`, `PERMISSION` or `RESOURCE_STOP`. */
  type: string;
  principal: Principal;
  resource: string;
  /** What was granted, revoked or added to a role, or the permissions to which a stop is limited. */
  permissions: string[];
  roles: string[];
  /** What was removed from a role. */
  removedPermissions: string[];
  removedRoles: string[];
  /** The record after the change, or the last state of a deleted one. */
  record: EventRecord | undefined;
  /** The record before an update. */
  before: EventRecord | undefined;
  escalation: boolean;
}

export interface EventRecord {
  /** For a membership, the group. */
  name: string;
  description: string;
  until: Date | undefined;
  conditions: string[];
  /** For a link, the parent. */
  parent: string | undefined;
  /** For a `LIMITED_LINK`, its limits. */
  holdersOf?: string;
  upTo?: string;
  /** For a permission, its rules. */
  requirements: Requirement[];
  reserved: boolean;
}

export function parsePrincipal(record: Answer): Principal {
  return record.everyone === true ? everyone : field(record, 'principal_id', isString);
}

export function parseEvent(event: Answer): HistoryEvent {
  const text = (name: string) => optional(event, name, isString) ?? '';
  return {
    token: field(event, 'token', isString),
    revision: Number(field(event, 'revision', isDigits)),
    time: new Date(field(event, 'time', isTime)),
    changes: field(event, 'changes', isObjects).map(parseChange),
    keyName: text('key_name'),
    person: text('person'),
    reason: text('reason'),
    onBehalfOf: text('on_behalf_of'),
    operation: text('operation'),
  };
}

export function parseChange(change: Answer): EventChange {
  return {
    action: field(change, 'action', isString),
    type: field(change, 'type', isString),
    principal: parsePrincipal(change),
    resource: field(change, 'resource_uri', isString),
    permissions: namesOf(change, 'permissions'),
    roles: namesOf(change, 'roles'),
    removedPermissions: namesOf(change, 'removed_permissions'),
    removedRoles: namesOf(change, 'removed_roles'),
    record: nested(change, 'record', parseRecord),
    before: nested(change, 'before', parseRecord),
    escalation: change.escalation === true,
  };
}

function parseRecord(record: Answer): EventRecord {
  const holdersOf = nested(record, 'holders_of', (pass) => field(pass, 'name', isString));
  const upTo = nested(record, 'up_to', (role) => field(role, 'name', isString));
  return {
    name: field(record, 'name', isString),
    description: field(record, 'description', isString),
    until: timeOf(record, 'until'),
    conditions: optional(record, 'conditions', isStrings) ?? [],
    parent: optional(record, 'parent_uri', isString),
    ...(holdersOf !== undefined && { holdersOf }),
    ...(upTo !== undefined && { upTo }),
    ...parseRules(record, 'name'),
  };
}
