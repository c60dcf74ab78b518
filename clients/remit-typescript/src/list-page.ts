// Fills one page of a list, with a filter or with checks. clients/DESIGN.md explains the strategy.
import type { Question } from './client.js';
import { invalid, RemitError } from './errors.js';
import { type FilterRequest, filterOrCandidates, noCap, validCap } from './filter-request.js';
import type { ListFilter } from './list-filter.js';
import type { ListFilterOptions, QuestionOptions } from './options.js';
import { RowBinder } from './page-rows.js';
import type { Session } from './session.js';
import { quote } from './text.js';

/** Describes one page of a list. `maxValues` limits the filters that the query gets, and `timeoutMs` each call to remit. */
export interface ListPageOptions<Row> extends ListFilterOptions {
  /** The number of rows. */
  size: number;
  /** The last row of the previous page. Only `query` reads it. */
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
      const maxHidden = share > 1 ? part(maxValues, valuesPerCheck) : maxHiddenRows;
      if (await this.#scan(filter, isCandidates, maxHidden, checkMany)) return this.#rows;
    }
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
      const rows = await this.#read(filter, limit);
      if (rows.length === 0) return true;
      const questions = rows.map((row) => this.#question(row));
      const asked = questions.filter((question) => question !== undefined);
      const results = await checkMany(asked, this.#options);
      const allowed = rows.filter((_, i) => questions[i]).filter((_, i) => results[i]);
      this.#rows.push(...allowed.slice(0, missing));
      this.#hidden += rows.length - allowed.length;
      if (allowed.length >= missing) return true;
      // Otherwise, a short batch does not prove the end: the query can have a limit of its own.
      if (!isCandidates && allowed.length === rows.length && rows.length < limit) return true;
    }
    return false;
  }

  /** Runs the query, and moves the cursor. */
  async #read(filter: ListFilter, limit: number): Promise<Row[]> {
    const rows = (await this.#options.query(filter, this.#after, limit)).slice(0, limit);
    if (rows.length === 0) return rows;
    const seen = new Set([this.#first, this.#rows[0], this.#after].map(contentOf));
    if ([rows[0], rows.at(-1)].map(contentOf).some((content) => content !== undefined && seen.has(content))) {
      const advice = 'return only the rows that follow after, in an order without ties';
      throw invalid('CURSOR_IGNORED', `the query returned a row again: ${advice}`);
    }
    this.#first ??= rows[0];
    this.#after = rows.at(-1);
    return rows;
  }

  #question(row: Row): Question | undefined {
    const { subject, permission, table } = this.#request;
    const { columnsOf } = this.#options;
    const { resource, ...about } = (this.#binder ??= new RowBinder(table)).bind(columnsOf ? columnsOf(row) : row);
    return resource === null ? undefined : { subject, permission, resource, ...about };
  }
}

/** Returns what tells rows apart, or undefined if a row does not show it. */
function contentOf(row: unknown): string | undefined {
  try {
    const text = JSON.stringify(row, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value));
    return text === '{}' ? undefined : text;
  } catch {
    return undefined; // it has a cycle
  }
}
