// Fills in the templates of a resource type from a row, exactly as a list filter reads them.
import { isObject } from './answer.js';
import { invalid, type RemitError } from './errors.js';
import { escape, isSegment, segments } from './resource.js';
import { decimal, mayBeRounded, quote } from './text.js';

/** An `int` column. Drivers return a 64-bit integer as a string or a bigint. */
export type IntColumn = number | bigint | string;
/** A `bool` column. MySQL and SQLite return 0 and 1. */
export type BoolColumn = boolean | 0 | 1;
/** A `decimal` column. The object is a decimal such as Prisma's. */
export type DecimalColumn = number | bigint | string | { toFixed(): string };

/** The type of a column or of a request value. */
export type Kind = keyof typeof kinds;

/** A path segment or a value in a template. */
export interface Part {
  readonly prefix: string;
  readonly column: { readonly name: string; readonly kind: Kind } | undefined;
  readonly suffix: string;
  /** Whether every value forms a valid segment, so that no row needs to be tested. */
  readonly isAlwaysSegment: boolean;
}

const maxDecimalLength = 60;
const boolTexts = new Map<unknown, string>([
  [true, 'true'],
  [1, 'true'],
  [1n, 'true'],
  [0n, 'false'],
  [false, 'false'],
  [0, 'false'],
]);

// A lone surrogate would reach the database as another character.
const asString = (value: unknown) => (typeof value === 'string' && !/\p{Surrogate}/u.test(value) ? value : undefined);
const matching = (text: string | undefined, form: RegExp) => (text !== undefined && form.test(text) ? text : undefined);

/** For each kind, what it takes, and the text of a value, which is undefined if it does not fit. */
const kinds = {
  text: ['a string', asString],
  escaped: ['a string', asString],
  ip: ['a string', asString],
  int: ['a 64-bit integer, as a safe number, a bigint or a string', intText],
  uuid: ['a lowercase UUID with hyphens', (v) => matching(asString(v), /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/)],
  bool: ['true or false', (value) => boolTexts.get(value)],
  decimal: [`a number of up to ${maxDecimalLength} characters`, decimalText],
} satisfies Record<string, [string, (value: unknown) => string | undefined]>;

/** For the kinds whose texts have only letters, digits and hyphens. */
const longestTexts: Partial<Record<Kind, string>> = {
  int: '-9223372036854775808',
  uuid: '00000000-0000-0000-0000-000000000000',
  bool: 'false',
};

function intText(value: unknown): string | undefined {
  if (Number.isSafeInteger(value)) return String(value);
  const text = matching(typeof value === 'bigint' ? String(value) : asString(value), /^(?:0|-?[1-9]\d{0,18})$/);
  if (text === undefined || text.length <= 18) return text; // 18 digits always fit
  return BigInt.asIntN(64, BigInt(text)) === BigInt(text) ? text : undefined;
}

export function decimalText(value: unknown): string | undefined {
  if (mayBeRounded(value)) return undefined;
  if (typeof value === 'number' || typeof value === 'bigint') return decimalText(decimal(value));
  if (Object.prototype.toString.call(value) === '[object Number]') return undefined; // its toFixed would round
  const text = asString(isObject(value) && typeof value.toFixed === 'function' ? value.toFixed() : value);
  return text && text.length <= maxDecimalLength ? matching(text, /^-?\d+(?:\.\d+)?$/) : undefined;
}

/** Returns the text that remit compares, or throws the error that `wrong` makes of the problem. */
export function textOf(kind: Kind, value: unknown, wrong: (problem: string) => RemitError): string {
  const [expected, convert] = kinds[kind];
  const text = convert(value);
  if (text === undefined) throw wrong(`is ${quote(value)}: expected ${expected}`);
  return text;
}

const partForm = /^((?:[^{}]|\{\{|\}\})*)(?:\{(\w+):(\w+)\}((?:[^{}]|\{\{|\}\})*))?$/;
export const literal = (text: string) => text.replaceAll(/([{}])\1/g, '$1');
export const isKind = (kind: string): kind is Kind => Object.hasOwn(kinds, kind);

/** Parses a text such as `user:{authorId:int}`. Generated code has the kind in every placeholder. */
export function parsePart(text: string): Part {
  const [found, prefix = '', name, kind = 'text', suffix = ''] = partForm.exec(text) ?? [];
  if (found === undefined || !isKind(kind)) {
    const message = `invalid template ${quote(text)}: upgrade @remit-io/client, and run remit generate again`;
    throw invalid('INVALID_TEMPLATE', message);
  }
  const part = { prefix: literal(prefix), column: name ? { name, kind } : undefined, suffix: literal(suffix) };
  const longest = name ? longestTexts[kind] : '';
  return { ...part, isAlwaysSegment: longest !== undefined && isSegment(part.prefix + longest + part.suffix) };
}

export function parsePath(template: string): Part[] {
  return segments(template).map(parsePart);
}

type Replacement = readonly [column: string, value: unknown];

/** Returns a random value for the last column of a path. A number is negative, unlike those of sequences. */
export function randomId(type: string, path: readonly Part[]): Replacement {
  const last = path.flatMap((part) => part.column ?? []).at(-1);
  if (!last) throw invalid('INVALID_ROW', `the type ${type} has no ID in its path: check the row itself`);
  const bits = new DataView(crypto.getRandomValues(new Uint8Array(8)).buffer).getBigUint64(0);
  return [last.name, last.kind === 'int' ? ~(bits >> 1n) : crypto.randomUUID()];
}

/** One row of a type. It reads only the columns that are asked for. */
export class RowReader {
  readonly #type: string;
  readonly #row: Readonly<Record<string, unknown>>;
  readonly #id: Replacement | undefined;

  constructor(type: string, row: unknown, id?: Replacement) {
    if (!isObject(row)) throw invalid('INVALID_ROW', `the ${type} row is ${quote(row)}: expected an object`);
    this.#type = type;
    this.#row = row;
    this.#id = id;
  }

  /** Returns null if the column is NULL. */
  value(part: Part, encode?: (text: string) => string): string | null {
    if (!part.column) return part.prefix;
    const { name, kind } = part.column;
    const value = this.#id?.[0] === name ? this.#id[1] : this.#row[name];
    if (value === null) return null;
    if (value === undefined) throw this.#wrong(name, 'is missing: select it, and pass null for NULL');
    const text = textOf(kind, value, (problem) => this.#wrong(name, problem));
    return part.prefix + (encode ? encode(text) : text) + part.suffix;
  }

  /** Returns null if a column is NULL, or does not form a valid segment. It still validates the other columns. */
  parent(parts: readonly Part[]): string | null {
    let uri: string | null = '';
    for (const part of parts) {
      const segment = this.#segment(part);
      uri = uri === null || segment === null ? null : `${uri}/${segment}`;
    }
    return uri === '' ? '/' : uri;
  }

  /** Like `parent`, but throws instead. */
  path(parts: readonly Part[]): string {
    let uri = '';
    for (const part of parts) {
      const segment = this.#segment(part);
      if (segment === null) {
        const name = part.column?.name ?? '';
        throw this.#wrong(name, `is ${quote(this.#row[name])}: it is in the path, so it must form a valid segment`);
      }
      uri += `/${segment}`;
    }
    return uri || '/';
  }

  #segment(part: Part): string | null {
    const text = this.value(part, part.column?.kind === 'escaped' ? escape : undefined);
    return text !== null && (part.isAlwaysSegment || isSegment(text)) ? text : null;
  }

  #wrong(column: string, problem: string): RemitError {
    return invalid('INVALID_ROW', `the column ${column} of the ${this.#type} row ${problem}`, { column });
  }
}
