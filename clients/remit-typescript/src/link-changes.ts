// The changes that add and remove links.
import { isObject, isString } from './answer.js';
import { invalid } from './errors.js';
import type { Link, LinkDeletion, LinkLimits, NewLink, PreviousLink } from './links.js';
import { quote } from './text.js';

interface EndFields {
  resource_uri: string;
  parent_uri: string;
}

interface LimitFields {
  holders_of?: string;
  up_to?: string;
}

export interface LinkChangeFields {
  link_resource?: EndFields & { previous_parent_uri?: string | undefined };
  unlink_resource?: EndFields & { keep_limited?: true };
  put_link?: EndFields & LimitFields & { previous?: ({ parent_uri: string } & LimitFields) | undefined };
  delete_link?: EndFields & LimitFields;
}

export function linkFields(link: NewLink): LinkChangeFields {
  const limits = limitFields(link);
  const previousParent = link.previousParent ?? undefined;
  const previous = link.previous ?? undefined;
  if (isEmpty(limits) && link.until === undefined && previous === undefined) {
    // This works at any feature level.
    return { link_resource: { ...endFields(link), previous_parent_uri: previousParent } };
  }
  if (previousParent !== undefined) {
    throw invalid('FIELDS_EXCLUSIVE', 'previousParent moves only a link without limits or expiry: set previous');
  }
  return {
    put_link: {
      ...endFields(link),
      ...limits,
      previous: previous === undefined ? undefined : previousFields(previous),
    },
  };
}

export function unlinkFields(link: Link): LinkChangeFields {
  return { unlink_resource: endFields(link) };
}

export function deleteLinkFields(link: LinkDeletion): LinkChangeFields {
  const limits = limitFields(link);
  if (isEmpty(limits) && link.at === undefined) {
    // This works at any feature level.
    return { unlink_resource: { ...endFields(link), keep_limited: true } };
  }
  return { delete_link: { ...endFields(link), ...limits } };
}

function endFields(link: Link): EndFields {
  return { resource_uri: link.resource ?? '', parent_uri: link.parent ?? '' };
}

function previousFields(previous: PreviousLink): { parent_uri: string } & LimitFields {
  const given: unknown = previous;
  if (!isObject(given)) throw invalid('INVALID_LINK', `invalid previous ${quote(given)}: expected { parent }`);
  return { parent_uri: previous.parent ?? '', ...limitFields(previous) };
}

function limitFields(link: LinkLimits): LimitFields {
  // Plain JavaScript has no compiler to reject the API's spelling, and the link would have no limit.
  if ('holders_of' in link || 'up_to' in link) {
    throw invalid('INVALID_LINK', 'unknown limit: the fields are holdersOf and upTo');
  }
  const fields: LimitFields = {};
  if ('holdersOf' in link) fields.holders_of = limitName(link.holdersOf, 'holdersOf');
  if ('upTo' in link) fields.up_to = limitName(link.upTo, 'upTo');
  return fields;
}

/** Rejects even undefined, which is what a misspelt column gives. */
function limitName(limit: unknown, field: string): string {
  if (isString(limit) && limit.trim() !== '') return limit;
  throw invalid('INVALID_LINK', `invalid ${field} ${quote(limit)}: pass a name, or omit the field`);
}

function isEmpty(limits: LimitFields): boolean {
  return Object.keys(limits).length === 0;
}
