// The call for a list filter.
import { type Answer, field, isObject, isString } from './answer.js';
import { invalid, RemitError, unimplemented } from './errors.js';
import { type ListFilter, parseExpression, type TableDescription, tableFields } from './list-filter.js';
import type { ListFilterOptions } from './options.js';
import { indexFields, type SearchFilter, searchFilterOf, type SearchIndex } from './search-filter.js';
import { listFilterPath, type Session } from './session.js';
import { name, type Subject, subjectFields, valueText } from './subject.js';
import { quote } from './text.js';

export interface FilterRequest {
  readonly subject: Subject;
  readonly permission: string;
  readonly table: TableDescription;
}

/** A list filter in any format. */
export interface Filter {
  readonly token: string;
}

/** The form in which a node returns a filter. */
export interface FilterFormat<F extends Filter> {
  /** What it adds to the request. */
  readonly fields: object;
  read(answer: Answer, request: { isCandidates: boolean; hasFixedColumns: boolean }): F;
}

export type FixedColumns = readonly (readonly [column: string, text: string])[];

export const noCap = 2 ** 31 - 1;

export const treeFormat: FilterFormat<Required<ListFilter>> = {
  fields: {},
  read(answer, { isCandidates, hasFixedColumns }) {
    const expression = parseExpression(field(answer, isCandidates ? 'candidates' : 'filter', isObject));
    // A node that sends no candidates has ignored the fixed columns, so its filter selects too many rows.
    if (hasFixedColumns && !answer.candidates) throw unimplemented();
    return { expression, token: field(answer, 'token', isString) };
  },
};

export function searchFormat(index: SearchIndex): FilterFormat<SearchFilter> {
  return {
    fields: { search_index: indexFields(index) },
    read(answer, { isCandidates }) {
      if (!answer.search_filter) throw unimplemented(); // the node has ignored the index
      const json = field(answer, isCandidates ? 'search_candidates' : 'search_filter', isJsonText);
      return searchFilterOf(json, field(answer, 'token', isString));
    },
  };
}

const isJsonText = (value: unknown): value is string => isString(value) && value !== '';

export async function listFilter<F extends Filter>(
  session: Session,
  request: FilterRequest,
  format: FilterFormat<F>,
  options: ListFilterOptions,
): Promise<F> {
  const { filter, isCandidates } = await filterOrCandidates(session, request, format, options);
  if (!isCandidates) return filter;
  const limit = String(options.maxValues);
  const message = `the list filter is too large for the cap of ${limit} values: fix a column, or use listPage`;
  throw new RemitError('RESOURCE_EXHAUSTED', 'FILTER_TOO_LARGE', message, { limit, unit: 'values' });
}

/** Returns the candidates in place of a filter that is too large. They include rows that are not allowed. */
export async function filterOrCandidates<F extends Filter>(
  session: Session,
  { subject, permission, table }: FilterRequest,
  format: FilterFormat<F>,
  options: ListFilterOptions,
): Promise<{ filter: F; isCandidates: boolean }> {
  if ('parents' in options) throw invalid('INVALID_LINK', 'parents is not an option: set it in the table description');
  const fixed = fixedColumns(options);
  // V8 is slow to add properties after a spread.
  const body = Object.assign(subjectFields(subject, options.values), tableFields(table), format.fields, {
    permission: name(permission, 'permission'),
    below: options.below,
    fixed_columns: Object.fromEntries(fixed),
    max_values: options.maxValues === undefined ? undefined : validCap(options.maxValues),
  });
  const answer = await session.read(listFilterPath, body, options);
  const isCandidates = answer.too_large === true;
  return { filter: format.read(answer, { isCandidates, hasFixedColumns: fixed.length > 0 }), isCandidates };
}

export function fixedColumns({ fixed }: ListFilterOptions): FixedColumns {
  return Object.entries(fixed ?? {}).map(([column, value]) => [column, fixedText(column, value)]);
}

export function validCap(cap: number): number {
  if (Number.isInteger(cap) && cap >= 1) return Math.min(cap, noCap);
  throw invalid('INVALID_VALUE', `maxValues is ${quote(cap)}: expected an integer of at least 1`, {
    name: 'maxValues',
  });
}

// Undefined is an error too, because leaving the column out would select more rows.
function fixedText(column: string, value: unknown): string {
  if (typeof value === 'string' && /\p{Surrogate}/u.test(value))
    throw invalid('INVALID_VALUE', `the fixed value of the column ${column} is not valid Unicode`, { name: column });
  if (value !== null) return valueText(column, value);
  const advice = `leave out the templates that use it, and add ${column} IS NULL to your query`;
  throw invalid('INVALID_VALUE', `the column ${column} cannot be fixed to NULL: ${advice}`, { name: column });
}
