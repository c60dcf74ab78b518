import { invalid, type RemitError } from './errors.js';
import { byteLength, mayBeRounded, quote } from './text.js';

const maxBytes = 2048;
const maxSegments = 64;
// Most paths have only printable ASCII, no asterisk, and no segment that starts with a dot.
const plainlyValid = new RegExp(`^(?:/(?!\\.)[ -)+-.0-~]+){1,${maxSegments}}$`);

/**
 * Builds a resource path with exactly one segment for each name, escaping special characters.
 *
 * @example resource('files', 'a/b.txt') // '/files/a%2Fb.txt'
 * @throws {RemitError} `INVALID_RESOURCE_URI` for an empty name, `.`, `..` and a number that is not finite or exceeds 2^53.
 */
export function resource(...names: readonly (string | number | bigint)[]): string {
  return `/${names.map(segment).join('/')}`;
}

export function segment(name: unknown): string {
  if (typeof name === 'bigint' || (Number.isFinite(name) && !mayBeRounded(name))) return String(name);
  if (typeof name === 'number') {
    const message = `invalid resource segment ${name}: the number is not a safe integer; pass a bigint or a string`;
    throw invalid('INVALID_RESOURCE_URI', message);
  }
  if (typeof name !== 'string' || name === '' || name === '.' || name === '..') {
    throw invalid('INVALID_RESOURCE_URI', `invalid resource segment ${quote(name)}: use the resource's own name`);
  }
  return escape(name);
}

export function escape(name: string): string {
  if (!/[%/*]/.test(name)) return name;
  return name.replaceAll('%', '%25').replaceAll('/', '%2F').replaceAll('*', '%2A');
}

/** Whether a text is one valid segment of a resource. */
export function isSegment(text: string): boolean {
  return text !== '' && text !== '.' && text !== '..' && !/[/*\p{Cc}]/u.test(text) && byteLength(text) < maxBytes;
}

/** Splits a canonical resource or pattern. The root has no segments. */
export function segments(uri: string): string[] {
  return uri === '/' ? [] : uri.slice(1).split('/');
}

/** The form without a slash at the end. */
export function canonical(uri: string): string {
  return uri.length > 1 && uri.endsWith('/') ? uri.slice(0, -1) : uri;
}

/** Says why a text is no resource, or no pattern: the resource of a grant, which may have wildcards. */
export function problemOf(uri: string, kind: 'resource' | 'pattern'): RemitError | undefined {
  const wrong = (problem: string, why: string, value = '') =>
    invalid('INVALID_RESOURCE_URI', `invalid resource URI ${quote(uri)}: ${why}`, { resource: uri, problem, value });

  if (!uri.startsWith('/')) return wrong('NOT_ABSOLUTE', "it must start with '/'");
  if (uri === '/' || (uri.length <= maxBytes && plainlyValid.test(uri))) return undefined;
  const bytes = byteLength(canonical(uri));
  if (bytes > maxBytes) return wrong('TOO_LONG', `${bytes} bytes exceeds the limit of ${maxBytes}`, String(bytes));
  if (/\p{Cc}/u.test(uri)) return wrong('CONTROL_CHARACTER', 'it contains a control character');
  const all = canonical(uri).slice(1).split('/');
  if (all.length > maxSegments) {
    return wrong('TOO_MANY_SEGMENTS', `${all.length} segments exceeds the limit of ${maxSegments}`, String(all.length));
  }
  for (const one of all) {
    if (one === '') return wrong('EMPTY_SEGMENT', "it has an empty segment ('//')");
    if (one === '.' || one === '..') return wrong('DOT_SEGMENT', `the segment ${quote(one)} is not allowed`, one);
    if (one === '*' && kind === 'resource') {
      return wrong('WILDCARD_NOT_HERE', "the wildcard '*' is only allowed in grants: specify a single resource");
    }
    if (one !== '*' && one.includes('*')) {
      return wrong('WILDCARD_NOT_ALONE', "the wildcard '*' must be a whole segment: write %2A for an asterisk", one);
    }
  }
  return undefined;
}

/** Whether a canonical resource is on a canonical pattern, or below it. */
export function covers(pattern: string, uri: string): boolean {
  if (!pattern.includes('*')) return pattern === '/' || uri === pattern || uri.startsWith(`${pattern}/`);
  const names = segments(uri);
  return segments(pattern).every((one, i) => i < names.length && (one === '*' || one === names[i]));
}

/** Those of the closed resources that a resource or pattern begins with, the nearest first. */
export function closedAbove(uri: string, closed: ReadonlySet<string>): string[] {
  const found = [];
  for (let above = uri; above.length > 1; above = above.slice(0, above.lastIndexOf('/'))) {
    if (closed.has(above)) found.push(above);
  }
  return found;
}

/** Returns the canonical form, or throws what is wrong. */
export function valid(uri: string, kind: 'resource' | 'pattern'): string {
  const problem = problemOf(uri, kind);
  if (problem) throw problem;
  return canonical(uri);
}
