import type { ColumnType } from '../list-filter.js';
import { isSafe, placesOf, rounded } from './decimals.js';
import { canonical, type Column, Dialect, notInSegment, shortList } from './dialect.js';
import { oneOf } from './text.js';

/**
 * Up to so many values, a filter has a parameter for each, or two for text. The limit is 65,535 parameters. Larger
 * filters send JSON, for which MySQL uses no index.
 */
const maxInline = 25_000;
const maxPlaces = 30;
const floatDiffers = 'remit: drivers round FLOAT differently, so use DOUBLE or DECIMAL';
const notASCII = /\P{ASCII}/u;

/** Even utf8mb4_bin ignores trailing spaces. */
const asBinary = (text: string) => `CAST(CONVERT(${text} USING utf8mb4) AS BINARY)`;

export class MySQL extends Dialect {
  override ranges = 1000;
  readonly #valuesInTree: number;

  constructor(valuesInTree: number) {
    super();
    this.#valuesInTree = valuesInTree;
  }

  value(type: ColumnType, value: string): string {
    if (type === 'INT') return isSafe(value) ? this.bind(Number(value)) : this.#bigint(value);
    return this.bind(type === 'BOOL' ? Number(value === 'true') : value);
  }

  in(c: Column, values: readonly string[]): string {
    if (!this.#isInline(values))
      return c.type === 'INT' ? this.#inJSON(c.sql, 'v', 'BIGINT', values) : this.textIn(this.text(c), values);
    // Drivers send numbers as doubles, and one double could make MySQL compare the whole list that way.
    const isLarge = c.type === 'INT' && !values.every(isSafe);
    const items = values.map((value) => {
      const item = isLarge ? this.#bigint(value) : this.value(c.type, value);
      // MySQL converts each parameter without a collation to the column's character set, which can lack a character.
      return notASCII.test(value) ? `${item} COLLATE utf8mb4_bin` : item;
    });
    return oneOf(c.sql, items);
  }

  override candidates(columns: readonly Column[], values: readonly string[]): string {
    return this.#isInline(values) ? super.candidates(columns, values) : '';
  }

  recheck(condition: string): string {
    return condition;
  }

  /**
   * CONCAT stops constant propagation. Given "id = ?" anywhere in a prepared statement, MySQL otherwise replaces a
   * numeric column with that parameter, so the row with the ID 7 would have the text "7f3a".
   */
  text(c: Column): string {
    return asBinary(`CONCAT(${canonical(c)})`);
  }

  joined(texts: readonly string[]): string {
    return `CONCAT(${texts.join(', CHAR(31), ')})`;
  }

  textIn(text: string, values: readonly string[]): string {
    if (this.#isInline(values))
      return oneOf(
        text,
        values.map((value) => this.bind(value)),
      );
    // A subquery is materialized with an index only if its values are short.
    return this.#inJSON(`UNHEX(SHA2(${text}, 256))`, 'UNHEX(SHA2(v, 256))', 'TEXT CHARACTER SET utf8mb4', values);
  }

  isSegment(c: Column): string {
    return `CONVERT(${c.sql} USING utf8mb4) COLLATE utf8mb4_bin NOT REGEXP ${this.bind(notInSegment)}`;
  }

  number(c: Column): string {
    return c.sql;
  }

  /** Casts the bound, since a string would be compared as a float. */
  compareDecimal(c: Column, sign: string, bound: string): string {
    const places = Math.min(placesOf(bound), maxPlaces);
    const [newSign, newBound] = rounded(sign, bound, places);
    const cast = `CAST(${this.bind(newBound)} AS DECIMAL(65, ${places}))`;
    // Drivers read a FLOAT with 6 to 17 digits. Where that matters, an overflow fails the query, and shows the message.
    const differs = `ABS(${c.sql} + 0e0 - ${cast}) <= ABS(${c.sql} * 1e-5) AND CONCAT(${c.sql}) + 0e0 <> ${c.sql} + 0e0`;
    const wider = newSign.startsWith('<') ? `<= ${cast} +` : `>= ${cast} -`; // for an index
    return `${c.sql} ${wider} ABS(${cast} * 2e-5) AND CASE WHEN ${differs} THEN ~0 + LENGTH(CONCAT('${floatDiffers}', ${c.sql})) ELSE ${c.sql} ${newSign} ${cast} END`;
  }

  /** Compares only the start that every character set has. The meaning of a backslash would depend on the SQL mode. */
  startsWith(c: Column, prefix: string): string {
    const [start = ''] = prefix.split(notASCII, 1);
    return `${c.sql} LIKE ${this.bind(`${start.replaceAll(/[!%_]/g, '!$&')}%`)} ESCAPE '!'`;
  }

  segment(path: Column, n: number): string {
    return `SUBSTRING_INDEX(SUBSTRING_INDEX(CONCAT(${asBinary(path.sql)}, '${'/'.repeat(n)}'), '/', ${n + 1}), '/', -1)`;
  }

  segmentsIn(path: Column, positions: readonly number[], keys: readonly string[]): string {
    if (positions.at(-1) === positions.length)
      return this.textIn(`SUBSTRING(SUBSTRING_INDEX(${asBinary(path.sql)}, '/', ${positions.length + 1}), 2)`, keys);
    return this.textIn(`CONCAT(${positions.map((n) => this.segment(path, n)).join(", '/', ")})`, keys);
  }

  #isInline(values: readonly string[]): boolean {
    return values.length <= shortList || this.#valuesInTree <= maxInline;
  }

  #bigint(value: string): string {
    return `CAST(${this.bind(value)} AS SIGNED)`;
  }

  /** "= 1" prevents a semijoin, which would compare each row with each value: the planner expects only a few. */
  #inJSON(left: string, selected: string, type: string, values: readonly string[]): string {
    const list = this.bind(JSON.stringify(values));
    return `(${left} IN (SELECT ${selected} FROM JSON_TABLE(${list}, '$[*]' COLUMNS (v ${type} PATH '$')) AS j)) = 1`;
  }
}
