import { isObject } from './answer.js';
import { invalid } from './errors.js';
import { segment, valid } from './resource.js';
import { quote } from './text.js';

const placeholder = /\{([^{}/]+?)(\.\.\.)?\}/g;

/** Turns a template such as `/documents/{id}` into a function of a route's parameters. A wrong one fails at once. */
export function parseTemplate(template: string): (params: unknown) => string {
  const sample = template.replaceAll(placeholder, 'x');
  if (/[{}]|\/:/.test(sample)) {
    const message = `invalid template ${quote(template)}: write parameters as {id}, or as {path...} for several segments`;
    throw invalid('INVALID_RESOURCE_URI', message);
  }
  valid(sample, 'resource');

  function textOf(params: unknown, name: string, hasSeveral: boolean): string {
    const value = isObject(params) ? params[name] : undefined;
    // That is a mistake of the program and not of the request, so it is no RemitError, and gets logged.
    if (value === undefined) throw new Error(`the route has no parameter ${quote(name)} for the template ${template}`);
    if (!hasSeveral) return oneSegment(value);
    const names: unknown[] = Array.isArray(value) ? value : typeof value === 'string' ? value.split('/') : [value];
    return (names.length > 0 ? names : ['']).map(oneSegment).join('/');
  }

  // After the first text, each parameter has three parts: its name, its dots, and the text that follows it.
  const [start = '', ...parts] = template.split(placeholder);
  return (params) => {
    let path = start;
    for (let i = 0; i < parts.length; i += 3) {
      path += textOf(params, parts[i] ?? '', parts[i + 1] !== undefined) + (parts[i + 2] ?? '');
    }
    return path;
  };
}

function oneSegment(value: unknown): string {
  // The application may take it for a path, and open something else than what was checked.
  if (typeof value === 'string' && value.includes('/')) {
    throw invalid('INVALID_RESOURCE_URI', `the parameter ${quote(value)} must be one segment, but contains a slash`);
  }
  return segment(value);
}
