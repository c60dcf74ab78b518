// What the pager of `listPage` needs from a query or a search, and what it gives them.
import { RemitError } from './errors.js';
import type { Filter, FilterFormat } from './filter-request.js';

/** The most rows that are read and checked at once. */
export const maxBatch = 1000;

/** One attempt to fill a page, with one filter. */
export interface Round<F, Row> {
  readonly filter: F;
  /** Whether the filter also selects rows that are not allowed, because the exact one is too large. */
  readonly isCandidates: boolean;
  /** Whether no larger filter follows. */
  readonly isLast: boolean;
  /** After so many hidden rows, a larger filter is cheaper. */
  readonly maxHidden: number;
  /** Returns whether each row is allowed, at the filter's revision or later. */
  readonly check: (rows: readonly Row[]) => Promise<boolean[]>;
}

/** Reads the rows of one page. It keeps its progress from round to round. */
export interface PageSource<F extends Filter, Row, Result> {
  readonly format: FilterFormat<F>;
  /** Whether a row can have changed since the filter selected it, so that it may be outside `below` and `fixed`. */
  readonly isStale: boolean;
  /** Returns the complete page, or undefined to get a larger filter. */
  scan(round: Round<F, Row>): Promise<Result[] | undefined>;
  /** Returns the error for a page that the last round has not completed. */
  failure(): RemitError;
}

export function pageIncomplete(message: string): RemitError {
  return new RemitError('RESOURCE_EXHAUSTED', 'PAGE_INCOMPLETE', message);
}
