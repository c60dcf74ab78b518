import { invalid } from './errors.js';
import type { LinkFields } from './links.js';
import { decimal, mayBeRounded, quote } from './text.js';

// No unique symbol: in an object literal, TypeScript would widen that to any symbol.
export type Everyone = symbol & { readonly brand: 'everyone' };

/** All principals and anonymous users. It is a symbol, so that no user input can be mistaken for it. */
// oxlint-disable-next-line typescript/no-unsafe-type-assertion
export const everyone = Symbol.for('remit.everyone') as Everyone;

export type Principal = string | Everyone;

/** The subject whose access is checked. */
export type Subject =
  | Principal
  | {
      principal: Principal;
      /** Additional groups of the principal, such as those from your identity provider. Each starts with `group:`. */
      groups?: readonly string[] | undefined;
      /** An actor, such as an agent, that acts on behalf of the principal. Both must have the permission. */
      actor?: string | undefined;
    };

/** The request attributes against which role conditions are evaluated. Null and undefined are missing values. */
export type Values = Readonly<Record<string, string | number | bigint | boolean | null | undefined>>;

/** A subject, values and parents, as the API has them. */
export interface SubjectFields {
  principal_id?: string;
  everyone?: true;
  acting?: { principal_id?: string; everyone?: true; actor_id: string };
  groups?: readonly string[];
  values?: Record<string, string>;
  parents?: LinkFields[];
}

export function subjectFields(subject: Subject, values: Values | null | undefined): SubjectFields {
  const { principal, groups, actor } =
    typeof subject === 'object' && subject !== null ? subject : { principal: subject };
  const who = principal === everyone ? { everyone: true as const } : { principal_id: name(principal, 'principal') };
  const fields: SubjectFields = actor === undefined ? who : { acting: { ...who, actor_id: name(actor, 'actor') } };
  if (groups && !Array.isArray(groups)) {
    throw invalid('INVALID_NAME', `invalid groups ${quote(groups)}: expected an array of strings`, { field: 'groups' });
  }
  // A copy, since the cache files the answer under these groups when it comes.
  if (groups?.length) fields.groups = [...groups];
  if (values) fields.values = valueTexts(values);
  return fields;
}

/** Guards against callers without types: JSON would leave out `undefined` without a word. Nodes judge the text. */
export function name(value: unknown, field: string): string {
  if (typeof value === 'string') return value;
  throw invalid('INVALID_NAME', `invalid ${field} ${quote(value)}: expected a string`, { field });
}

function valueTexts(values: Values): Record<string, string> {
  const texts: Record<string, string> = {};
  for (const key of Object.keys(values)) {
    const value = values[key];
    if (value !== undefined && value !== null) setValue(texts, key, valueText(key, value));
  }
  return texts;
}

/** An assignment would ignore the name `__proto__`. */
export function setValue<T>(values: Record<string, T>, key: string, value: T): void {
  if (key === '__proto__') Object.defineProperty(values, key, { value, enumerable: true, configurable: true });
  else values[key] = value;
}

export function valueText(key: string, value: unknown): string {
  if (typeof value === 'string' || typeof value === 'boolean') return String(value);
  if (mayBeRounded(value)) {
    const message = `value ${quote(key)} is ${quote(value)}, which is not a safe integer: pass a bigint or a string`;
    throw invalid('INVALID_VALUE', message, { name: key });
  }
  if (typeof value === 'bigint' || (typeof value === 'number' && Number.isFinite(value))) return decimal(value);
  throw invalid('INVALID_VALUE', `value ${quote(key)} is ${quote(value)}: expected a string or a finite number`, {
    name: key,
  });
}

/** Like `name`, for a resource. */
export function uri(resource: unknown): string {
  if (typeof resource === 'string') return resource;
  throw invalid(
    'INVALID_RESOURCE_URI',
    `invalid resource ${quote(resource)}: expected a string such as "/documents/7"`,
  );
}
