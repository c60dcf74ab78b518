// Renders a list filter as a Prisma `where` object, or fails if that would not be exact.
import { isObject } from '../answer.js';
import { invalid, type RemitError } from '../errors.js';
import {
  type ColumnType,
  type Comparison,
  type Expression,
  type FilterColumn,
  unsupportedFilter,
} from '../list-filter.js';
import { quote } from '../text.js';
import type { Database } from './condition.js';
import { isInt32, isSafe } from './decimals.js';
import { chunks, groupBy } from './lists.js';
import { unknownColumn } from './names.js';
import { anyOf } from './prisma-paths.js';

/** A field reference, such as `prisma.document.fields.id`. */
export interface FieldReference {
  readonly name: string;
  readonly typeName: unknown;
  readonly isList: boolean;
  readonly isEnum?: boolean;
}

// They leave room for the rest of the query. Beyond its limit, Prisma fails, or splits the query and pages in memory.
const maxParameters = { postgresql: 32_000, mysql: 64_000, sqlite: 900 };
const orders = { LESS: 'lt', AT_MOST: 'lte', GREATER: 'gt', AT_LEAST: 'gte' };
const doubleDigits = 15;

const fieldTypes: Record<ColumnType, unknown[]> = {
  TEXT: ['String'],
  UUID: ['String'],
  INT: ['Int', 'BigInt'],
  BOOL: ['Boolean'],
  DECIMAL: ['Decimal', 'Float'],
};

const notInSegment = Array.from({ length: 0xa0 }, (_, i) => String.fromCodePoint(i)).filter((c) =>
  /[*/\p{Cc}]/u.test(c),
);

export class PrismaWhere {
  readonly #fields: ReadonlyMap<string, FieldReference>;
  readonly #provider: Database;
  readonly #exactText: ReadonlySet<string>;

  constructor(fields: ReadonlyMap<string, FieldReference>, provider: Database, exactText: readonly string[]) {
    this.#fields = fields;
    this.#provider = provider;
    this.#exactText = new Set(exactText);
  }

  render(e: Expression): object {
    const where = this.#expression(e);
    const [count, most] = [countParameters(where), maxParameters[this.#provider]];
    if (count > most) throw inexpressible(`${count} parameters (the limit is ${most})`);
    return where;
  }

  #expression(e: Expression): object {
    if ('columns' in e) return this.#comparison(e);
    if ('operands' in e) return { [e.operator]: e.operands.map((operand) => this.#expression(operand)) };
    return this.#constant(e.operator === 'ALWAYS');
  }

  /** Prisma drops an empty AND or OR from within other filters, so a constant needs a field. */
  #constant(isTrue: boolean): object {
    const field = [...this.#fields.values()].find(
      (f) => !f.isList && f.typeName !== 'Boolean' && f.typeName !== 'Json',
    );
    if (!field) throw inexpressible('a constant for this model');
    return { [field.name]: isTrue ? { notIn: [] } : { in: [] } };
  }

  #comparison({ operator, columns: [first, ...others], values }: Comparison): object {
    const f = this.#field(first);
    const fields = [f, ...others.map((column) => this.#field(column))] as const;
    switch (operator) {
      case 'IN':
        return this.#in(fields, chunks(values, fields.length));
      case 'NOT_IN':
        return { AND: [...fields.map(hasValue), { NOT: this.#in(fields, chunks(values, fields.length)) }] };
      case 'NOT_NULL':
        return hasValue(f);
      case 'SEGMENT':
        return this.#isSegment(f);
      case 'EQUAL':
        return compareFields(fields, 'equals');
      case 'NOT_EQUAL':
        return { AND: [...fields.map(hasValue), { NOT: compareFields(fields, 'equals') }] };
      case 'UNDER':
        return this.#under(f, values);
      case 'NOT_UNDER':
        return { NOT: this.#under(f, values) };
      default: {
        const [[bound], order] = [values, orders[operator]];
        const compared = bound === undefined ? compareFields(fields, order) : this.#compare(f, order, bound);
        return { AND: [compared, ...fields.flatMap((one) => this.#isNumber(one))] };
      }
    }
  }

  #field({ name, type }: FilterColumn): FieldReference {
    const f = this.#fields.get(name);
    if (!f) throw unknownColumn(name, [...this.#fields.keys()]);
    // Prisma itself rejects a value that is not exactly a member.
    if (f.isEnum && type === 'TEXT') return f;
    if (f.isList || !fieldTypes[type].includes(f.typeName)) {
      const problem = `${name} is ${type.toLowerCase()} in the templates, but ${String(f.typeName)} in the model`;
      throw unsupportedFilter(`${problem}: declare its type as in {id:int}, or ${instead}`);
    }
    if (type === 'TEXT' && !this.#exactText.has(name)) {
      const remedy = `if the column compares byte for byte, pass { exactText: ['${name}'] }; otherwise, ${instead}`;
      throw invalid('UNSUPPORTED_FILTER', `Prisma does not know the collation of ${name}: ${remedy}`, { column: name });
    }
    return f;
  }

  #in([f, next, ...rest]: Fields, tuples: readonly string[][]): object {
    const groups = groupBy(tuples, ([value = '']) => value);
    if (!next) return this.#oneOf(f, [...groups.keys()]);
    return {
      OR: [...groups].map(([value, same]) => {
        const tails = same.map((tuple) => tuple.slice(1));
        return { AND: [this.#oneOf(f, [value]), this.#in([next, ...rest], tails)] };
      }),
    };
  }

  #oneOf(f: FieldReference, values: readonly string[]): object {
    if (f.typeName === 'Boolean') return { OR: values.map((value) => ({ [f.name]: value === 'true' })) };
    return { [f.name]: { in: values.filter((value) => this.#fits(f, value)).map((value) => this.#value(f, value)) } };
  }

  #compare(f: FieldReference, order: string, bound: string): object {
    if (this.#fits(f, bound)) return { [f.name]: { [order]: this.#value(f, bound) } };
    return bound.startsWith('-') === order.startsWith('gt') ? hasValue(f) : this.#constant(false);
  }

  /** PostgreSQL rejects a parameter that is out of the column's range. */
  #fits(f: FieldReference, value: string): boolean {
    return this.#provider !== 'postgresql' || f.typeName !== 'Int' || isInt32(value);
  }

  #value({ name, typeName }: FieldReference, value: string): string | number | bigint {
    if (fieldTypes.INT.includes(typeName)) {
      if (isSafe(value)) return Number(value);
      // MySQL gets a string, which it may compare as a double.
      if (typeName === 'BigInt' && this.#provider !== 'mysql') return BigInt(value);
    } else if (!fieldTypes.DECIMAL.includes(typeName) || (typeName === 'Decimal' && this.#provider === 'postgresql')) {
      return value;
    } else if (this.#provider !== 'mysql' && value.replaceAll(/\D/g, '').length <= doubleDigits) {
      return Number(value);
    }
    throw inexpressible(`an exact comparison of ${name} with ${value}`);
  }

  /** Excludes NaN, the infinities and, in SQLite, text. For a check, they are not numbers. */
  #isNumber({ name, typeName }: FieldReference): object[] {
    if (fieldTypes.DECIMAL.includes(typeName)) return [{ [name]: { gt: -1e60, lt: 1e60 } }];
    if (this.#provider !== 'sqlite') return [];
    return [{ [name]: { lte: typeName === 'Int' ? Number.MAX_SAFE_INTEGER : 2n ** 63n - 1n } }];
  }

  #isSegment({ name, isEnum }: FieldReference): object {
    // SQLite's LIKE stops at NUL. PostgreSQL stores none, and rejects it in a parameter.
    if (this.#provider === 'sqlite' || isEnum)
      throw inexpressible(`that ${name} is a valid path segment (which {${name}:escaped} does not require)`);
    const characters = notInSegment.filter((c) => c !== '\0' || this.#provider === 'mysql');
    return { NOT: characters.map((contains) => ({ [name]: { contains } })) };
  }

  #under(f: FieldReference, patterns: readonly string[]): object {
    const wildcard = patterns.find((pattern) => pattern.includes('*'));
    if (wildcard !== undefined) throw inexpressible(`the wildcard in ${quote(wildcard)}`);
    if (this.#provider === 'mysql') throw inexpressible(`a comparison of the path ${f.name} in MySQL`);
    return anyOf(f.name, patterns, this.#provider);
  }
}

type Fields = readonly [FieldReference, ...FieldReference[]];

/** Prisma rejects `not: null` for a required field, and does not say which are. Only NULL does not equal itself. */
function hasValue(f: FieldReference): object {
  return f.typeName === 'Boolean' ? { OR: [{ [f.name]: true }, { [f.name]: false }] } : { [f.name]: { equals: f } };
}

function compareFields([left, right]: Fields, operator: string): object {
  if (left.typeName === right?.typeName) return { [left.name]: { [operator]: right } };
  throw inexpressible(`a comparison of ${left.name} and ${right?.name}, whose types differ`);
}

function countParameters(where: unknown): number {
  if (Array.isArray(where)) return where.reduce((sum: number, item) => sum + countParameters(item), 0);
  if (!isObject(where)) return 1;
  const isReference = Object.getPrototypeOf(where) !== Object.prototype;
  return isReference ? 0 : countParameters(Object.values(where));
}

const instead = 'use permittedSql() with $queryRaw';

function inexpressible(what: string): RemitError {
  return unsupportedFilter(`a Prisma where object cannot express ${what}: ${instead}`);
}
