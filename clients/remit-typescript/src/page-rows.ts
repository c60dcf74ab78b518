// Turns the rows of any table into checks, for `listPage`. Unlike the methods of a resource type, it does not fail for
// data that a list filter passes over, because one such row would break the list for everyone.
import { isObject } from './answer.js';
import { invalid } from './errors.js';
import { parentsField } from './links.js';
import type { TableDescription } from './list-filter.js';
import { canonical, escape, problemOf, segments } from './resource.js';
import { decimalText, isKind, literal, textOf } from './row.js';
import { byteLength, quote } from './text.js';

interface Part {
  readonly prefix: string;
  readonly column: string;
  readonly suffix: string;
}

/** The text of each column, or null for NULL. */
type Texts = ReadonlyMap<string, string | null>;

const maxValueBytes = 1024;
const partForm = /^((?:[^{}]|\{\{|\}\})*)(?:\{([\w.]+)(?::(\w+))?\}((?:[^{}]|\{\{|\}\})*))?$/;

/** The parsed templates of a table, which a node has accepted. */
export class RowBinder {
  readonly #kinds = new Map<string, string | undefined>();
  readonly #resource: Part[];
  readonly #links: { child: Part[] | undefined; parent: Part[] }[];
  readonly #values: (readonly [string, Part])[];

  constructor({ resource, parents, values = {} }: TableDescription) {
    this.#resource = this.#path(resource);
    this.#links = (parentsField(parents).parents ?? []).map((link) => ({
      child: link.resource_uri === undefined ? undefined : this.#path(link.resource_uri),
      parent: this.#path(link.parent_uri),
    }));
    this.#values = Object.entries(values).map(([name, template]) => [name, this.#part(template)]);
  }

  /** The resource is null if the row has none. */
  bind(row: unknown) {
    if (!isObject(row)) throw invalid('INVALID_ROW', `the row is ${quote(row)}: expected an object`);
    const texts = new Map([...this.#kinds].map(([name, kind]) => [name, columnText(name, kind, row[name])]));
    const resource = this.#fill(this.#resource, texts);
    const parents = this.#links
      .map(({ child, parent }) => ({
        resource: child ? this.#fill(child, texts) : resource,
        parent: this.#fill(parent, texts),
      }))
      .filter((link) => link.resource !== '/' && link.parent !== '/'); // the root has no links
    const values = this.#values.map(([name, { prefix, column, suffix }]) => {
      const text = texts.get(column) ?? null;
      const value = prefix + text + suffix;
      return [name, text === null || byteLength(value) > maxValueBytes ? null : value] as const;
    });
    return { resource, parents, values: Object.fromEntries(values), texts };
  }

  #part(text: string): Part {
    const [found, prefix = '', column = '', kind, suffix = ''] = partForm.exec(text) ?? [];
    if (found === undefined) throw tooNew(text);
    if (column) this.#kinds.set(column, this.#kinds.get(column) ?? kind);
    return { prefix: literal(prefix), column, suffix: literal(suffix) };
  }

  #path(template: string): Part[] {
    if (template.startsWith('/')) return segments(canonical(template)).map((text) => this.#part(text));
    const whole = this.#part(template);
    this.#kinds.set(whole.column, 'path');
    return [whole];
  }

  /** Returns null if a column is NULL, or does not form a valid resource. */
  #fill(parts: readonly Part[], texts: Texts): string | null {
    let uri = '';
    for (const { prefix, column, suffix } of parts) {
      const [kind, text = ''] = [this.#kinds.get(column), texts.get(column)];
      if (text === null) return null;
      const segment = prefix + (kind === 'escaped' ? escape(text) : text) + suffix;
      if (kind !== 'path' && (segment === '' || segment.includes('/'))) return null;
      uri += kind === 'path' ? segment : `/${segment}`;
    }
    return problemOf(uri, 'resource') || canonical(uri) !== uri ? null : uri;
  }
}

function columnText(column: string, declared: string | undefined, value: unknown): string | null {
  const wrong = (problem: string) => invalid('INVALID_ROW', `the column ${column} of the row ${problem}`, { column });
  if (value === null) return null;
  if (value === undefined) throw wrong('is missing: select it under that name, or pass columnsOf');
  const kind = declared === undefined || declared === 'path' ? 'text' : declared;
  if (!isKind(kind)) throw tooNew(`{${column}:${kind}}`);
  const isNumber = typeof value === 'number' || typeof value === 'bigint';
  // NaN meets no condition, like NULL.
  if (kind === 'decimal' && (isNumber || typeof value === 'string' || (isObject(value) && 'toFixed' in value)))
    return decimalText(value) ?? null;
  // Templates need not declare that a column is an integer.
  return textOf(isNumber && (kind === 'text' || kind === 'escaped') ? 'int' : kind, value, wrong);
}

function tooNew(template: string): Error {
  return invalid('INVALID_TEMPLATE', `invalid template ${quote(template)}: upgrade @remit-io/client`);
}
