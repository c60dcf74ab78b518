// A query with a cursor as the source of a page.
import { invalid, type RemitError } from './errors.js';
import { treeFormat } from './filter-request.js';
import { cursorRow, type ListFilter, type PageFilter } from './list-filter.js';
import type { ListFilterOptions } from './options.js';
import { cursorIgnored, isRowOf, isSameRow, requireExactCursor } from './page-cursor.js';
import { maxBatch, pageIncomplete, type PageSource, type Round } from './page-source.js';
import { quote } from './text.js';

/** Describes one page of a list. `maxValues` limits the filters that the query gets, and `timeoutMs` each call to remit. */
export interface ListPageOptions<Row> extends ListFilterOptions {
  /** The number of rows. */
  size: number;
  /** The last row of the previous page. It needs only the columns of the order. */
  after?: Row | undefined;
  /**
   * Returns up to `limit` rows that match the filter and follow `after`, in an order without ties. It can be called
   * several times, and its filter can select rows that are not allowed, so it must only return the rows.
   */
  query: (filter: ListFilter, after: Row | undefined, limit: number) => PromiseLike<readonly Row[]> | readonly Row[];
  /** Returns a row's columns by their names in the templates, unless the row has them as properties. */
  columnsOf?: ((row: Row) => object) | undefined;
}

export class QuerySource<Row> implements PageSource<Required<ListFilter>, Row, Row> {
  readonly format = treeFormat;
  readonly isStale = false;
  readonly #options: ListPageOptions<Row>;
  /** The first and the last row that have been read. */
  #first: Row | undefined;
  #after: Row | undefined;
  #rows: Row[] = [];
  #hidden = 0;
  /** Whether the query ignores `after`, as one with an offset does. Only an exact filter gives it the right rows. */
  #hasNoCursor = false;

  constructor(options: ListPageOptions<Row>) {
    if (!Number.isSafeInteger(options?.size) || options.size < 1 || typeof options.query !== 'function') {
      const message = `a page needs a query function, and a size of at least 1 (got ${quote(options?.size)})`;
      throw invalid('INCOMPLETE_REQUEST', message);
    }
    this.#options = { ...options };
    this.#after = options.after ?? undefined;
  }

  async scan(round: Round<Required<ListFilter>, Row>): Promise<Row[] | undefined> {
    if (round.isCandidates && this.#hasNoCursor) return undefined;
    if (!round.isCandidates) {
      // A cursor can rely on its row being selected, and this filter leaves out the denied ones.
      this.#first = undefined;
      this.#after = this.#rows.at(-1) ?? this.#options.after ?? undefined;
    }
    const isComplete = await this.#fill(round);
    return isComplete ? this.#rows : undefined;
  }

  failure(): RemitError {
    if (this.#hasNoCursor) return cursorIgnored();
    return pageIncomplete(
      `the list filter is too large, and the page is not full after ${this.#hidden} rows that are not allowed: fix a column, or narrow the query`,
    );
  }

  /**
   * Checks rows until so many are hidden, and returns whether the page is complete. The rows of an exact filter are
   * checked too, in case the query misapplies it.
   */
  async #fill({ filter, isCandidates, maxHidden, check }: Round<ListFilter, Row>): Promise<boolean> {
    while (this.#hidden < maxHidden) {
      const missing = this.#options.size - this.#rows.length;
      const limit = Math.min(maxBatch, isCandidates ? 2 * missing + this.#hidden : missing);
      const query = (after: Row | undefined, count: number) => this.#query(filter, after, count);
      const before = this.#after;
      const rows = await query(before, limit);
      if (rows.length === 0) return true;
      const isSample = isCandidates && this.#first === undefined;
      if (isSample) {
        this.#hasNoCursor = isSameRow((await query(rows[0], limit))[0], rows[0]);
        if (this.#hasNoCursor) return false;
      }
      this.#advance(rows);
      const results = await check(rows);
      const allowed = rows.filter((_, i) => results[i]);
      this.#rows.push(...allowed.slice(0, missing));
      this.#hidden += rows.length - allowed.length;
      const last = allowed[missing - 1];
      // Otherwise, a short batch does not prove the end: the query can have a limit of its own.
      if (!isCandidates && allowed.length === rows.length && rows.length < limit) return true;
      await requireExactCursor(query, before, rows, last === undefined ? rows.length - 1 : rows.indexOf(last));
      if (allowed.length >= missing) return true;
      // At the rate of the first batch, a larger filter is cheaper.
      if (isSample && (missing - allowed.length) * this.#hidden > 2 * maxHidden * (allowed.length + 1)) break;
    }
    return false;
  }

  async #query(filter: ListFilter, after: Row | undefined, limit: number): Promise<Row[]> {
    const extended: PageFilter = { ...filter, [cursorRow]: () => after && this.#columnsOfCursor(after) };
    const rows = await this.#options.query(extended, after, limit);
    if (!rows?.slice) throw invalid('INVALID_ROW', `the query returned ${quote(rows)}: expected an array of rows`);
    return rows.slice(0, limit);
  }

  #columnsOfCursor(row: Row): unknown {
    try {
      return this.#options.columnsOf?.(row) ?? row;
    } catch {
      return undefined; // the caller's cursor need not be a whole row
    }
  }

  /** Moves the cursor. */
  #advance(rows: readonly Row[]): void {
    const seen = [this.#first, this.#rows[0], this.#after];
    if ([rows[0], rows.at(-1)].some((row) => seen.some((other) => isSameRow(row, other)))) throw cursorIgnored();
    if (rows.some((row) => isRowOf(this.#options.after, row))) throw cursorIgnored();
    this.#first ??= rows[0];
    this.#after = rows.at(-1);
  }
}
