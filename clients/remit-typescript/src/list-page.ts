// Fills one page of a list or a search, with a filter or with checks. clients/DESIGN.md explains the strategy.
import type { Question } from './client.js';
import {
  type Filter,
  type FilterRequest,
  filterOrCandidates,
  type FixedColumns,
  fixedColumns,
  noCap,
  validCap,
} from './filter-request.js';
import type { ListFilterOptions, QuestionOptions } from './options.js';
import type { ListPageOptions } from './page-query.js';
import { RowBinder } from './page-rows.js';
import type { SearchKey, SearchPageOptions } from './page-search.js';
import type { PageSource } from './page-source.js';
import { canonical, covers } from './resource.js';
import type { Session } from './session.js';

type CheckMany = (questions: readonly Question[], options: QuestionOptions) => Promise<boolean[]>;

interface PagerOptions<Row> extends ListFilterOptions {
  columnsOf?: ((row: Row) => object) | undefined;
}

/** The caps before the last are fractions of it. */
const topCap = 256_000;
/** Reading and checking a row costs about as much as so many values of a filter. */
const valuesPerCheck = 8;
const maxHiddenRows = 100_000;

const part = (whole: number, share: number) => Math.max(1, Math.floor(whole / share));

export function isSearch<Hit, Key extends SearchKey, Row>(
  options: ListPageOptions<Row> | SearchPageOptions<Hit, Key, Row>,
): options is SearchPageOptions<Hit, Key, Row> {
  return Object(options).find !== undefined;
}

export class Pager<Row> {
  readonly #session: Session;
  readonly #checkMany: CheckMany;
  readonly #request: FilterRequest;
  #options: PagerOptions<Row>;
  #binder: RowBinder | undefined;

  constructor(session: Session, checkMany: CheckMany, request: FilterRequest, options: PagerOptions<Row>) {
    this.#session = session;
    this.#checkMany = checkMany;
    this.#request = request;
    this.#options = { ...options };
  }

  /** Gives the source ever larger filters, until it has a complete page. */
  async fillFrom<F extends Filter, Result>(source: PageSource<F, Row, Result>): Promise<Result[]> {
    const { maxValues: last = noCap } = this.#options;
    // A copy, since the caller may change its object while the call is under way.
    const fixed = source.isStale ? fixedColumns(this.#options) : undefined;
    const check = (rows: readonly Row[]) => this.#check(rows, fixed);
    for (const share of [64, 16, 4, 1]) {
      const maxValues = share > 1 ? part(Math.min(validCap(last), topCap), share) : last;
      const options = { ...this.#options, maxValues };
      const { filter, isCandidates } = await filterOrCandidates(this.#session, this.#request, source.format, options);
      this.#options = { ...this.#options, token: filter.token, consistent: false };
      const maxHidden = share > 1 ? part(maxValues, valuesPerCheck) : maxHiddenRows;
      const page = await source.scan({ filter, isCandidates, isLast: share === 1, maxHidden, check });
      if (page) return page;
    }
    throw source.failure();
  }

  /** @param fixed If it is set, rows must have these columns, and be on or below `below`. A check tests neither. */
  async #check(rows: readonly Row[], fixed: FixedColumns | undefined): Promise<boolean[]> {
    const questions = rows.map((row) => this.#question(row, fixed));
    const asked = questions.filter((question) => question !== undefined);
    const results = (await this.#checkMany(asked, this.#options)).values();
    return questions.map((question) => question !== undefined && results.next().value === true);
  }

  #question(row: Row, fixed: FixedColumns | undefined): Question | undefined {
    const { subject, permission, table } = this.#request;
    const { columnsOf, below } = this.#options;
    this.#binder ??= new RowBinder(table);
    const columns = columnsOf ? columnsOf(row) : row;
    const { resource, parents, values, texts } = this.#binder.bind(columns);
    if (resource === null) return undefined;
    if (fixed && !covers(canonical(below || '/'), resource)) return undefined;
    if (fixed?.some(([column, text]) => texts.get(column) !== text)) return undefined;
    return { subject, permission, resource, parents, values };
  }
}
