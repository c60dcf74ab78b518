// A list filter that a node has rendered for a search index.
import { isObject, isString } from './answer.js';
import { invalid } from './errors.js';
import { unsupportedFilter } from './list-filter.js';
import { quote } from './text.js';

/** An index that has a table's columns as fields of its documents. */
export interface SearchIndex {
  readonly store: 'opensearch' | 'qdrant';
  /** The field of each column that has another name in the index, such as `{ id: 'metadata.page_id' }`. */
  readonly fields?: Readonly<Record<string, string>> | undefined;
}

/** Selects the documents whose indexed fields checks would allow. Send `query` or `json`, and not this object. */
export interface SearchFilter {
  /** The filter as JSON text: a query for OpenSearch, or a filter for Qdrant. */
  readonly json: string;
  /**
   * A new parsed copy of `json`. Its type fits the parameters of each store's client.
   *
   * @throws {RemitError} `UNSUPPORTED_FILTER` if the filter has an integer that JavaScript would round.
   */
  // oxlint-disable-next-line typescript/no-explicit-any
  readonly query: Record<string, any>;
  /** The revision token of the data that was read. */
  readonly token: string;
}

/** Also matches strings and the bounds of ranges, to skip their digits. A large bound is a float, however it is written. */
const tokens = /"[gl]te?":-?\d[\d.eE+-]*|"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Checks only what JSON would drop silently. The node validates the store and the fields. */
export function indexFields(index: SearchIndex): object {
  const { store, fields = {}, ...rest } = isObject(index) ? index : { store: undefined };
  const hasFields = isObject(fields) && !(Symbol.iterator in fields) && Object.values(fields).every(isString);
  if (isString(store) && hasFields && Object.keys(rest).length === 0) return { store, fields };
  const example = "{ store: 'qdrant', fields: { id: 'metadata.page_id' } }";
  const message = `invalid search index (${quote(index)}): expected a store and optional fields, such as ${example}`;
  throw invalid('INVALID_SEARCH_INDEX', message);
}

export function searchFilterOf(json: string, token: string): SearchFilter {
  const filter = {
    json,
    token,
    get query() {
      requireExactIntegers(json);
      return JSON.parse(json);
    },
    // A store that ignores unknown keys would read this object as no filter. A spread copies an own method too.
    toJSON(): never {
      throw unsupportedFilter('a search filter cannot be serialized: send its query, or its json as text');
    },
  };
  // Otherwise, a logger or a spread would parse the filter, and could throw.
  return Object.defineProperty(filter, 'query', { enumerable: false });
}

function requireExactIntegers(json: string): void {
  if (!/\d{16}/.test(json)) return; // every shorter integer is safe
  for (const [text] of json.matchAll(tokens)) {
    if (!/^-?\d+$/.test(text) || Number.isSafeInteger(Number(text))) continue;
    const advice = 'send its json as text, in place of its query';
    throw unsupportedFilter(`the search filter has the integer ${text}, which JavaScript would round: ${advice}`);
  }
}
