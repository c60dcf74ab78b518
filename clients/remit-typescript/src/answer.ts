import { codes, RemitError } from './errors.js';
import { parseToken, type Token } from './token.js';

/** An object in the JSON of a node. Nothing in it is trusted before it is checked. */
export type Answer = Readonly<Record<string, unknown>>;

export function unexpected(what: string): RemitError {
  return new RemitError('INTERNAL', 'UNEXPECTED_ANSWER', `${what}: check that the URL points to remit's REST API`);
}

export function isObject(value: unknown): value is Answer {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export const isString = (value: unknown): value is string => typeof value === 'string';
export const isBoolean = (value: unknown): value is boolean => typeof value === 'boolean';
export const isStrings = (value: unknown): value is string[] => Array.isArray(value) && value.every(isString);
export const isObjects = (value: unknown): value is Answer[] => Array.isArray(value) && value.every(isObject);

export function parseAnswer(text: string): Answer | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

export function field<T>(answer: Answer, name: string, is: (value: unknown) => value is T): T {
  const value = answer[name];
  if (!is(value)) throw unexpected(`the response has no valid field "${name}"`);
  return value;
}

/** Reads a field that a node omits, or sends as null, if it is unset. */
export function optional<T>(answer: Answer, name: string, is: (value: unknown) => value is T): T | undefined {
  return answer[name] === undefined || answer[name] === null ? undefined : field(answer, name, is);
}

/** Converts a nested message, if it is set. */
export function nested<T>(answer: Answer, name: string, convert: (message: Answer) => T): T | undefined {
  const message = optional(answer, name, isObject);
  return message && convert(message);
}

export const isTime = (value: unknown): value is string => isString(value) && !Number.isNaN(Date.parse(value));
/** 64-bit integers are strings in JSON. */
export const isDigits = (value: unknown): value is string => isString(value) && /^\d+$/.test(value);

export function timeOf(answer: Answer, name: string): Date | undefined {
  const text = optional(answer, name, isTime);
  return text === undefined ? undefined : new Date(text);
}

export function namesOf(answer: Answer, name: string): string[] {
  return field(answer, name, isObjects).map((record) => field(record, 'name', isString));
}

export function tokenOf(answer: Answer): Token {
  const token = parseToken(field(answer, 'token', isString));
  if (!token) throw unexpected('the response has no valid revision token');
  return token;
}

/** Reads the error of a node. What a proxy sends has another form. */
export function errorOf({ error }: Answer): RemitError | undefined {
  if (!isObject(error) || typeof error.code !== 'number' || !isString(error.reason)) return undefined;
  const code = codes[error.code];
  if (code === undefined || code === 'OK') return undefined;
  const metadata = Object.entries(isObject(error.metadata) ? error.metadata : {});
  const texts = metadata.filter((entry): entry is [string, string] => isString(entry[1]));
  return new RemitError(
    code,
    error.reason,
    isString(error.message) ? error.message : error.reason,
    Object.fromEntries(texts),
  );
}
