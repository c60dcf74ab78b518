import { endOf } from '../layers.js';
import type { ColumnType } from '../list-filter.js';
import { decimal } from '../text.js';
import { compareDecimals, rounded } from './decimals.js';
import { canonical, type Column, Dialect, shortList } from './dialect.js';
import { chunks } from './lists.js';
import { and, oneOf, parenthesized } from './text.js';

export class SQLite extends Dialect {
  override readonly isUntyped = true;

  /** Drivers bind numbers as floats, and not all take a bigint. With +, the cast has no affinity, like a parameter. */
  value(type: ColumnType, value: string): string {
    return type === 'INT' || type === 'BOOL' ? `+CAST(${this.bind(json(type, value))} AS INTEGER)` : this.bind(value);
  }

  in(c: Column, values: readonly string[]): string {
    if (values.length <= shortList)
      return oneOf(
        c.sql,
        values.map((value) => this.value(c.type, value)),
      );
    const list = this.bind(`[${values.map((value) => json(c.type, value)).join()}]`);
    return `${c.sql} IN (SELECT +value FROM json_each(${list}))`; // with +, the column's affinity applies, as in a list
  }

  /** Compares rows. With a list for each column, SQLite would look up every combination. */
  override candidates(columns: readonly Column[], values: readonly string[]): string {
    if (columns.length === 1) return super.candidates(columns, values);
    const fields = columns.map((_, i) => `json_extract(value, '$[${i}]')`).join(', ');
    const items = values.map((value, i) => json(columns[i % columns.length]?.type, value));
    const list = this.bind(`[[${chunks(items, columns.length).join('],[')}]]`);
    return `(${columns.map((c) => c.sql).join(', ')}) IN (SELECT ${fields} FROM json_each(${list}))`;
  }

  recheck(condition: string): string {
    return `${parenthesized(condition)} IS TRUE`;
  }

  text(c: Column): string {
    return `CAST(${canonical(c)} AS TEXT) COLLATE BINARY`;
  }

  joined(texts: readonly string[]): string {
    return texts.join(' || char(31) || ');
  }

  textIn(text: string, values: readonly string[]): string {
    return this.in({ sql: text, type: 'TEXT' }, values);
  }

  /** Looks for NUL separately, because GLOB stops there. */
  isSegment({ sql }: Column): string {
    return `${sql} NOT GLOB '*[' || char(42, 47, 1, 45, 31, 127, 45, 159) || ']*' AND instr(${sql}, char(0)) = 0`;
  }

  /** Drops the column's affinity, so that text is greater than every number. */
  number(c: Column): string {
    return `+${c.sql}`;
  }

  /** Has one bound for integers and one for floats. A float stands for the shortest decimal that identifies it. */
  compareDecimal({ sql }: Column, sign: string, bound: string): string {
    const nearest = Number(bound);
    const order = compareDecimals(decimal(nearest), bound);
    const isNearestIncluded = sign.startsWith('<') ? order < 0 : order > 0;
    const floatSign = order === 0 ? sign : `${sign[0]}${isNearestIncluded ? '=' : ''}`;
    const [intSign, whole] = rounded(sign, bound, 0);
    const fits = BigInt.asIntN(64, BigInt(whole)) === BigInt(whole);
    const intBound = fits ? this.value('INT', whole) : this.bind(2 * nearest); // beyond all integers
    return `CASE typeof(${sql}) WHEN 'integer' THEN ${sql} ${intSign} ${intBound} ELSE ${sql} ${floatSign} ${this.bind(nearest)} END`;
  }

  /** Uses a range, because LIKE ignores case and uses no index. */
  startsWith({ sql }: Column, prefix: string, isBroad: boolean): string {
    const [from, to] = [`${sql} >= ${this.bind(prefix)}`, `${sql} < ${this.bind(endOf(prefix))}`];
    // Without likely, SQLite would read and sort the whole range for the first page.
    // Without likelihood, it would scan the table for about ten ranges or more.
    return isBroad ? `likely(${from}) AND likely(${to})` : and(`likelihood(${from}, 0.001)`, to);
  }

  segment(path: Column, n: number): string {
    return extract(path, [n]);
  }

  /** Parses the path once: for several positions, json_extract returns a JSON array. */
  segmentsIn(path: Column, positions: readonly number[], keys: readonly string[]): string {
    const extracted = positions.length > 1 ? keys.map((key) => JSON.stringify(key.split('/'))) : keys;
    return this.textIn(extract(path, positions), extracted);
  }
}

function extract(path: Column, positions: readonly number[]): string {
  const fields = positions.map((n) => `'$[${n}]'`).join(', ');
  return `json_extract('[' || replace(json_quote(${path.sql}), '/', '","') || ']', ${fields})`;
}

/** An integer keeps its digits, which a number could not hold. */
function json(type: ColumnType | undefined, value: string): string {
  if (type === 'BOOL') return value === 'true' ? '1' : '0';
  return type === 'INT' ? value : JSON.stringify(value);
}
