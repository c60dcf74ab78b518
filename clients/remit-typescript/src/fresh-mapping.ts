// The header that exempts a read from a mapping's lag bound, because its caller has run the freshness query.
import { isString } from './answer.js';
import { invalid } from './errors.js';
import { quote } from './text.js';

export const unnamedMapping = '.';

export function isMappingName(name: unknown): name is string {
  return isString(name) && /^[a-z0-9_-]{1,63}$/.test(name);
}

/** Returns the value of the header, or an empty string for none. */
export function validFreshMapping(given: string | undefined): string {
  if (!given) return '';
  if (given === unnamedMapping) return given;
  if (isString(given) && given.split(',').every((name) => name === unnamedMapping || isMappingName(name))) return given;
  const expected = `a mapping's name, "." for the mapping without one, or several of these with commas`;
  throw invalid('INVALID_SETTING', `invalid freshMapping ${quote(given)}: expected ${expected}`);
}

export function freshMappingHeaders(value: string | undefined): Record<string, string> {
  return value ? { 'remit-fresh-mapping': value } : {};
}
