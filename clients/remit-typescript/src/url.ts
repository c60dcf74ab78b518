// Puts callers' text into URLs without changing its meaning.
import { invalid } from './errors.js';
import { name } from './subject.js';
import { quote } from './text.js';

/** Validates a filter. A node treats an empty one as "all", and a URL would replace a lone surrogate. */
export function filterText(value: string | undefined, field: string): string {
  if (value === undefined) return '';
  if (name(value, field) !== '' && !/\p{Surrogate}/u.test(value)) return value;
  throw invalid('INVALID_NAME', `invalid ${field} ${quote(value)}: expected non-empty, valid Unicode text`, { field });
}

/** Escapes a name as one path segment. URL parsers resolve dot segments even if they are escaped. */
export function pathSegment(value: string, field: string): string {
  if (value === '.' || value === '..') {
    throw invalid('INVALID_NAME', `the ${field} ${quote(value)} cannot be part of a URL: use another name`, { field });
  }
  return encodeURIComponent(filterText(name(value, field), field));
}

/** Appends a query. An array repeats its parameter, and undefined is omitted. */
export function withQuery(path: string, fields: Readonly<Record<string, unknown>>): string {
  const query = new URLSearchParams();
  for (const [parameter, values] of Object.entries(fields)) {
    if (values !== undefined) for (const value of [values].flat()) query.append(parameter, queryText(parameter, value));
  }
  return `${path}?${query.toString()}`;
}

function queryText(parameter: string, value: unknown): string {
  if (typeof value === 'string' && !/\p{Surrogate}/u.test(value)) return value;
  if (typeof value === 'number' || typeof value === 'bigint' || typeof value === 'boolean') return String(value);
  const message = `query parameter ${quote(parameter)} is ${quote(value)}: expected valid Unicode text, a number or a boolean`;
  throw invalid('INVALID_PARAMETER', message, { parameter });
}
