// Fills one page of a list, with a filter or with checks. clients/DESIGN.md explains the strategy.
import type { Question } from './client.js';
import { invalid, RemitError } from './errors.js';
import { type FilterRequest, filterOrCandidates, noCap, validCap } from './filter-request.js';
import { cursorRow, type ListFilter, type PageFilter } from './list-filter.js';
import type { ListFilterOptions, QuestionOptions } from './options.js';
import { cursorIgnored, isRowOf, isSameRow, requireExactCursor } from './page-cursor.js';
import { RowBinder } from './page-rows.js';
import type { Session } from './session.js';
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

type CheckMany = (questions: readonly Question[], options: QuestionOptions) => Promise<boolean[]>;

/** The caps before the last are fractions of it. */
const topCap = 256_000;
/** Reading and checking a row costs about as much as so many values of a filter. */
const valuesPerCheck = 8;
const maxHiddenRows = 100_000;
const maxBatch = 1000;

const part = (whole: number, share: number) => Math.max(1, Math.floor(whole / share));

export class Pager<Row> {
  readonly #request: FilterRequest;
  #options: ListPageOptions<Row>;
  #binder: RowBinder | undefined;
  /** The first and the last row that have been read. */
  #first: Row | undefined;
  #after: Row | undefined;
  #rows: Row[] = [];
  #hidden = 0;
  /** Whether the query ignores `after`, as one with an offset does. Only an exact filter gives it the right rows. */
  #hasNoCursor = false;

  constructor(request: FilterRequest, options: ListPageOptions<Row>) {
    if (!Number.isSafeInteger(options?.size) || options.size < 1 || typeof options.query !== 'function') {
      const message = `a page needs a query function, and a size of at least 1 (got ${quote(options?.size)})`;
      throw invalid('INCOMPLETE_REQUEST', message);
    }
    this.#request = request;
    this.#options = { ...options };
    this.#after = options.after ?? undefined;
  }

  async fill(session: Session, checkMany: CheckMany): Promise<Row[]> {
    const { maxValues: last = noCap } = this.#options;
    for (const share of [64, 16, 4, 1]) {
      const maxValues = share > 1 ? part(Math.min(validCap(last), topCap), share) : last;
      const { filter, isCandidates } = await filterOrCandidates(session, this.#request, {
        ...this.#options,
        maxValues,
      });
      this.#options = { ...this.#options, token: filter.token, consistent: false };
      if (isCandidates && this.#hasNoCursor) continue;
      if (!isCandidates) {
        // A cursor can rely on its row being selected, and this filter leaves out the denied ones.
        [this.#first, this.#after] = [undefined, this.#rows.at(-1) ?? this.#options.after ?? undefined];
      }
      const maxHidden = share > 1 ? part(maxValues, valuesPerCheck) : maxHiddenRows;
      if (await this.#scan(filter, isCandidates, maxHidden, checkMany)) return this.#rows;
    }
    if (this.#hasNoCursor) throw cursorIgnored();
    const message = `the list filter is too large, and the page is not full after ${this.#hidden} rows that are not allowed: fix a column, or narrow the query`;
    throw new RemitError('RESOURCE_EXHAUSTED', 'PAGE_INCOMPLETE', message);
  }

  /**
   * Checks rows until so many are hidden, and returns whether the page is complete. The rows of an exact filter are
   * checked too, in case the query misapplies it.
   */
  async #scan(filter: ListFilter, isCandidates: boolean, maxHidden: number, checkMany: CheckMany): Promise<boolean> {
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
      const questions = rows.map((row) => this.#question(row));
      const asked = questions.filter((question) => question !== undefined);
      const results = await checkMany(asked, this.#options);
      const allowed = rows.filter((_, i) => questions[i]).filter((_, i) => results[i]);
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

  #question(row: Row): Question | undefined {
    const { subject, permission, table } = this.#request;
    const { columnsOf } = this.#options;
    const { resource, ...about } = (this.#binder ??= new RowBinder(table)).bind(columnsOf ? columnsOf(row) : row);
    return resource === null ? undefined : { subject, permission, resource, ...about };
  }
}
