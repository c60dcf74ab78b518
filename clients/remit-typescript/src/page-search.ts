// The hits of a search as the source of a page. An index lags behind the database, so the current rows decide.
import { invalid, type RemitError } from './errors.js';
import { type FilterFormat, searchFormat } from './filter-request.js';
import type { ListFilterOptions } from './options.js';
import { maxBatch, pageIncomplete, type PageSource, type Round } from './page-source.js';
import type { SearchFilter, SearchIndex } from './search-filter.js';
import { mayBeRounded, quote } from './text.js';

/** Identifies a row. As in a `Map`, `5`, `5n` and `'5'` are different keys. */
export type SearchKey = string | number | bigint;

/** Describes one page of a search. `maxValues` limits the filters that `find` gets, and `timeoutMs` each call to remit. */
export interface SearchPageOptions<Hit, Key extends SearchKey, Row> extends ListFilterOptions {
  index: SearchIndex;
  /**
   * Returns the best `limit` hits that match the filter, best first, and always from the top. It can be called several
   * times, and its hits are not verified yet, so it must only return them.
   */
  find: (where: SearchFilter, limit: number) => PromiseLike<readonly Hit[]> | readonly Hit[];
  /** Returns the key of a hit's row. Several hits can have one key. A hit without a key is hidden. */
  key: (hit: Hit) => Key | null | undefined;
  /** Returns the current rows of up to 1,000 keys from your database. It leaves out those that have been deleted. */
  load: (keys: Key[]) => PromiseLike<ReadonlyMap<Key, Row>> | ReadonlyMap<Key, Row>;
  /** The number of results. */
  size: number;
  /** The number of results to skip. With `size`, it can be at most 10,000. */
  offset?: number | undefined;
  /** Returns a loaded row's columns by their names in the templates, unless the row has them as properties. */
  columnsOf?: ((row: Row) => object) | undefined;
}

/** A hit, and its current row, on which the subject has the permission. */
export interface SearchResult<Hit, Row> {
  hit: Hit;
  row: Row;
}

/** OpenSearch returns no more by default. */
const maxHits = 10_000;

export class SearchSource<Hit, Key extends SearchKey, Row> implements PageSource<
  SearchFilter,
  Row,
  SearchResult<Hit, Row>
> {
  readonly format: FilterFormat<SearchFilter>;
  readonly isStale = true;
  readonly #search: SearchPageOptions<Hit, Key, Row>;
  readonly #offset: number;
  /** The results of this page and of those before it. */
  readonly #wanted: number;
  /** The row of each key that has been verified, or undefined if its hits are hidden. */
  readonly #verified = new Map<Key, Row | undefined>();

  constructor(search: SearchPageOptions<Hit, Key, Row>) {
    requireValid(search);
    this.format = searchFormat(search.index);
    this.#search = { ...search };
    this.#offset = search.offset ?? 0;
    this.#wanted = this.#offset + search.size;
  }

  /** Builds the page from the latest hits alone, because an approximate search can reorder them at a larger limit. */
  async scan(round: Round<SearchFilter, Row>): Promise<SearchResult<Hit, Row>[] | undefined> {
    const { filter, isCandidates, isLast, maxHidden } = round;
    const wanted = this.#wanted;
    let limit = Math.min(maxHits, isCandidates ? 2 * wanted : wanted);
    let previousHits = 0;
    while (true) {
      const hits = await this.#find(filter, limit);
      const allowed = await this.#allowed(hits, round);
      // Otherwise, a short list does not prove the end: an approximate search can find more at a larger limit.
      const isConclusive = limit === maxHits || (!isCandidates && allowed.length === hits.length);
      const hasEnded = hits.length <= previousHits || (hits.length < limit && isConclusive);
      const page = allowed.slice(this.#offset, wanted);
      if (allowed.length >= wanted) return page;
      if (hasEnded) {
        // find may have a limit of its own, as a hybrid query does. An exact filter then finds more.
        const mayFindMore = isCandidates && hits.length >= wanted && !isLast;
        return mayFindMore ? undefined : page;
      }
      if (limit === maxHits && !isCandidates) throw staleIndex();
      if (limit === maxHits) return undefined;

      previousHits = hits.length;
      const needed = Math.ceil((2 * wanted * hits.length) / (allowed.length + 1));
      limit = Math.min(maxHits, Math.max(2 * limit, needed));
      if (isCandidates && limit > wanted + maxHidden) return undefined;
    }
  }

  failure(): RemitError {
    return pageIncomplete(
      `the list filter is too large, and the page is not full after ${maxHits} hits: ` +
        'fix a column, or narrow the search or its subtree',
    );
  }

  async #find(filter: SearchFilter, limit: number): Promise<Hit[]> {
    const hits = await this.#search.find(filter, limit);
    if (!Array.isArray(hits)) throw invalid('INVALID_ROW', `find returned ${quote(hits)}: expected an array of hits`);
    return hits.slice(0, limit);
  }

  async #allowed(hits: readonly Hit[], round: Round<SearchFilter, Row>): Promise<SearchResult<Hit, Row>[]> {
    const keyed = hits.flatMap((hit) => {
      const key = this.#keyOf(hit);
      return key === undefined ? [] : [{ hit, key }];
    });
    const open = [...new Set(keyed.map(({ key }) => key))].filter((key) => !this.#verified.has(key));
    while (open.length > 0) await this.#verify(open.splice(0, maxBatch), round);
    return keyed.flatMap(({ hit, key }) => {
      const row = this.#verified.get(key);
      return row === undefined ? [] : [{ hit, row }];
    });
  }

  #keyOf(hit: Hit): Key | undefined {
    const key = this.#search.key(hit) ?? undefined;
    // The row of a neighbouring ID would decide whether this hit is shown.
    if (mayBeRounded(key)) {
      const advice = 'store the ID as a string too, and return that';
      throw invalid('INVALID_ROW', `key returned ${quote(key)}, which is not a safe integer: ${advice}`);
    }
    return key;
  }

  async #verify(keys: readonly Key[], { check }: Round<SearchFilter, Row>): Promise<void> {
    const loaded = await this.#load(keys);
    const allowed = await check(loaded.map(([, row]) => row));
    for (const key of keys) this.#verified.set(key, undefined);
    for (const [i, [key, row]] of loaded.entries()) {
      if (allowed[i]) this.#verified.set(key, row);
    }
  }

  /** Returns the rows that exist, with their keys. */
  async #load(keys: readonly Key[]): Promise<[Key, Row][]> {
    const rows = await this.#search.load([...keys]);
    // instanceof would reject a Map of another realm, as in Jest.
    if (typeof rows?.get !== 'function' || typeof rows[Symbol.iterator] !== 'function')
      throw invalid('INVALID_ROW', `load returned ${quote(rows)}: expected a Map from each key to its row`);
    const requested = new Set(keys);
    const entries = [...rows];
    const unknown = entries.find(([key]) => !requested.has(key));
    if (unknown) {
      const problem = `load returned the key ${withType(unknown[0])}, which is not among its keys, such as ${withType(keys[0])}`;
      throw invalid('INVALID_ROW', `${problem}: key and load must use the same type`);
    }
    return entries.filter(([, row]) => row !== undefined && row !== null);
  }
}

function requireValid<Hit, Key extends SearchKey, Row>(search: SearchPageOptions<Hit, Key, Row>): void {
  const { find, key, load, size } = search;
  const offset = search.offset ?? 0;
  if ([find, key, load].some((step) => typeof step !== 'function'))
    throw incomplete('a search needs the functions find, key and load');
  if ('query' in search && search.query !== undefined)
    throw incomplete('a page takes either a query or a search, not both');
  if ('after' in search && search.after !== undefined && search.after !== null)
    throw incomplete('a search has no cursor: pass offset in place of after');
  if (!Number.isSafeInteger(size) || size < 1)
    throw incomplete(`a page needs a size of at least 1 (got ${quote(size)})`);
  if (!Number.isSafeInteger(offset) || offset < 0)
    throw incomplete(`offset is ${quote(offset)}: expected an integer of at least 0`);
  if (offset + size > maxHits)
    throw incomplete(
      `offset and size add up to ${offset + size}, which exceeds the limit of ${maxHits}: narrow the search`,
    );
}

function incomplete(message: string): RemitError {
  return invalid('INCOMPLETE_REQUEST', message);
}

function staleIndex(): RemitError {
  const advice = 'reindex the rows that have changed, and check that find applies its filter';
  return pageIncomplete(`the page is not full after ${maxHits} hits, since their current rows are hidden: ${advice}`);
}

function withType(key: unknown): string {
  return `${quote(key)} (${typeof key})`;
}
