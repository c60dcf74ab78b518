// Resource types: which one a path has, and what a check of a row sends. fsm/internal/schema is the reference.
import { isAddress } from './conditions';
import type { Omitted, ResourceLink, ResourceType, ResourceTypes } from './messages';

/** A Part is a path segment or a value in a template: a column between two texts, or only a prefix. */
interface Part {
  prefix: string;
  column: string;
  kind: string;
  suffix: string;
}

export interface Column {
  name: string;
  kind: string;
  /** Otherwise it can be NULL. */
  isInPath?: boolean;
}

export interface Type extends ResourceType {
  resource: Part[];
  edges: { declared: ResourceLink; child: Part[]; parent: Part[] }[];
  rowValues: Map<string, Part>;
  columns: Column[];
}

export interface Schema {
  types: Type[];
  requestValues: Column[];
}

/** A Row has the text of each column, or null for NULL. A column that it lacks is not known yet. */
export type Row = Map<string, string | null>;

function parsePart(text: string): Part {
  const [, prefix = '', column = '', kind = '', suffix = ''] =
    /^((?:[^{}]|\{\{|\}\})*)(?:\{(\w+):?(\w*)\}(.*))?$/s.exec(text) ?? [];
  const literal = (text: string) => text.replace(/([{}])\1/g, '$1');
  return { prefix: literal(prefix), column, kind, suffix: literal(suffix) };
}

const segmentsOf = (uri: string) => uri.replace(/\/$/, '').split('/').slice(1);

function parseType(declaration: ResourceType): Type {
  const template = (text: string) => segmentsOf(text || declaration.path).map(parsePart);
  const resource = template('');
  const edges = declaration.parents.map((declared) => ({
    declared,
    child: template(declared.resource_uri),
    parent: template(declared.parent_uri),
  }));
  const rowValues = new Map(Object.entries(declaration.values).map(([name, text]) => [name, parsePart(text)]));
  const parts = [...resource, ...edges.flatMap(({ child, parent }) => [...child, ...parent]), ...rowValues.values()];
  const columns = columnsIn(parts).map((name) => {
    // Any mention of a column can declare its kind.
    const mentions = parts.filter((part) => part.column === name);
    const kind = mentions.find((part) => part.kind)?.kind ?? 'text';
    for (const part of mentions) part.kind = kind;
    return { name, kind, isInPath: resource.includes(mentions[0]!) };
  });
  return { ...declaration, resource, edges, rowValues, columns };
}

const columnsIn = (parts: Part[]) => [...new Set(parts.flatMap((part) => part.column || []))];

export const parseSchema = (declared?: ResourceTypes | null): Schema => ({
  types: (declared?.types ?? []).map(parseType),
  requestValues: Object.entries(declared?.request_values ?? {}).map(([name, kind]) => ({ name, kind })),
});

/** The kinds that do not accept every text, with what they expect. */
export const kinds: Record<string, [expected: string, accepts: (text: string) => boolean]> = {
  int: ['an integer', (text) => /^(?:0|-?[1-9]\d*)$/.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text)],
  uuid: ['a lowercase UUID with hyphens', (text) => /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/.test(text)],
  bool: ['true or false', (text) => text === 'true' || text === 'false'],
  decimal: ['a number', (text) => /^-?\d+(?:\.\d+)?$/.test(text)],
  ip: ['an IP address', isAddress],
};

export const accepts = (kind: string, text: string) => kinds[kind]?.[1](text) ?? true;

/** match returns the columns in some segments, if they match the start of a template. */
function match(template: Part[], segments: string[]): Row | undefined {
  const row: Row = new Map();
  for (const [i, { prefix, column, kind, suffix }] of template.slice(0, segments.length).entries()) {
    const segment = segments[i]!;
    const value = segment.slice(prefix.length, segment.length - suffix.length);
    if (segment !== prefix + value + suffix || (column ? !accepts(kind, value) : value)) return undefined;
    if (column) row.set(column, kind === 'escaped' ? value.replace(/%2[5FA]/g, decodeURIComponent) : value);
  }
  return row;
}

/** rowAbove returns the columns in a path that resources of the type can be below. */
export const rowAbove = ({ resource }: Type, uri: string) => match(resource, segmentsOf(uri));

/** rowOf returns the columns in a path, if that is on or below a resource of the type. */
export function rowOf({ resource }: Type, uri: string) {
  const segments = segmentsOf(uri);
  return uri.startsWith('/') && segments.length >= resource.length ? match(resource, segments) : undefined;
}

/** typeOf prefers a type with exactly that path, then the one with more specific segments, then the deepest. */
export function typeOf({ types }: Schema, uri: string): Type | undefined {
  const depth = segmentsOf(uri).length;
  const specificity = ({ prefix, column, kind, suffix }: Part) =>
    column ? 2 * (prefix + suffix).length + (kinds[kind] ? 1 : 0) : 0xffff;
  const rank = ({ resource }: Type) => String.fromCharCode(+(resource.length === depth), ...resource.map(specificity));
  return types
    .filter((type) => (type.subpaths || type.resource.length === depth) && rowOf(type, uri))
    .reduce<Type | undefined>((best, type) => (best && rank(best) >= rank(type) ? best : type), undefined);
}

/** fill returns the resource of a row, or nothing. As in a list filter, a value that forms no valid segment counts as NULL. */
export function fill(template: Part[], row: Row): string {
  let uri = '';
  for (const { prefix, column, kind, suffix } of template) {
    let value = column && row.get(column);
    if (value == null || !accepts(kind, value)) return '';
    if (kind === 'escaped') value = value.replace(/[%/]/g, encodeURIComponent).replaceAll('*', '%2A');
    const segment = prefix + value + suffix;
    if (/^\.{0,2}$|[/*\p{Cc}]/u.test(segment)) return '';
    uri += `/${segment}`;
  }
  return uri;
}

/** parseRow reads a JSON object. Numbers keep their digits, which JSON.parse would round beyond 2^53. */
export function parseRow(json = ''): Row | undefined {
  const quoted = json.replace(/"(?:[^"\\]|\\.)*"|-?\d[\d.e+-]*/gi, (token) =>
    token[0] === '"' ? token : `"${token}"`,
  );
  try {
    // Database clients export a result as an array.
    const [object, ...more] = [JSON.parse(quoted)].flat();
    if (typeof object !== 'object' || more.length > 0) return undefined;
    const scalars = Object.entries(object).filter(([, value]) => !value || typeof value !== 'object');
    return new Map(scalars.map(([name, value]) => [name, value === null ? null : String(value)]));
  } catch {
    return undefined;
  }
}

export const formatRow = (row: Row) => (row.size > 0 ? JSON.stringify(Object.fromEntries(row)) : undefined);

/** columnsFrom picks a type's columns from a row as a database or an ORM prints it: teamId is team_id, and 1 is true. */
export function columnsFrom(type: Type, pasted: Row): Row {
  const plain = (name: string) => name.replaceAll('_', '').toLowerCase();
  const row: Row = new Map();
  for (const { name, kind } of type.columns) {
    let value = pasted.get(pasted.has(name) ? name : [...pasted.keys()].find((key) => plain(key) === plain(name))!);
    if (value && kind === 'bool') value = value.replace(/^(?:1|t)$/, 'true').replace(/^(?:0|f)$/, 'false');
    if (value !== undefined) row.set(name, value && kind === 'uuid' ? value.toLowerCase() : value);
  }
  return row;
}

/** rowFor adds the columns of a path to a row. A row whose columns name another resource says nothing about this one. */
export function rowFor(type: Type, uri: string, json?: string): Row {
  const row: Row = parseRow(json) ?? new Map();
  const inPath = [...(rowOf(type, uri) ?? [])];
  return new Map([...(inPath.some(([name, value]) => row.has(name) && row.get(name) !== value) ? [] : row), ...inPath]);
}

/** Sent is what a request sends besides the resource. */
export interface Sent {
  parents: ResourceLink[];
  values: Record<string, string>;
}

export interface Bound extends Sent {
  type?: Type;
  row: Row;
  request: Row;
}

/** bind fills in the templates of a resource's type. A value of the wrong kind counts as not known. */
export function bind(schema: Schema, uri: string, given: { row?: string; request?: string }): Bound {
  const valid = (columns: Column[], row?: Row): Row =>
    new Map(
      columns.flatMap(({ name, kind }) => {
        const value = row?.get(name);
        return value === null || (value !== undefined && accepts(kind, value)) ? [[name, value] as const] : [];
      }),
    );
  const type = typeOf(schema, uri);
  const row: Row = type ? valid(type.columns, rowFor(type, uri, given.row)) : new Map();
  const request = valid(schema.requestValues, parseRow(given.request));
  const parents = (type?.edges ?? [])
    .map(({ child, parent }) => ({ resource_uri: fill(child, row), parent_uri: fill(parent, row) }))
    .filter((link) => link.resource_uri && link.parent_uri);
  const values = [...request].filter(([, value]) => value !== null);
  for (const [name, { prefix, column, suffix }] of type?.rowValues ?? []) {
    if (row.get(column) != null) values.push([name, prefix + row.get(column) + suffix]);
  }
  return { type, row, request, parents, values: Object.fromEntries(values) as Sent['values'] };
}

/** hasValues says whether somebody gave a value that conditions can test. A NULL counts, although no request has it. */
export function hasValues({ type, row, request }: Bound): boolean {
  const isGiven = (name: string) => row.has(name) && !type!.columns.some((one) => one.name === name && one.isInPath);
  return request.size > 0 || [...(type?.rowValues.values() ?? [])].some((part) => isGiven(part.column));
}

/**
 * missingIn returns the columns and request values on which a response still depends. The API also reports those as omitted
 * that are known to be NULL. What the console knows no template for keeps the name that the API gave it.
 */
export function missingIn({ type, row, request }: Bound, omitted?: Partial<Omitted> | null) {
  const unknown = (columns: string[]) =>
    columns.some((name) => row.get(name) === null) ? [] : columns.filter((name) => !row.has(name));
  const parents = (omitted?.parents ?? []).flatMap((link) => {
    const edge = type?.edges.find(
      ({ declared }) => declared.parent_uri === link.parent_uri && declared.resource_uri === link.resource_uri,
    );
    return edge ? unknown(columnsIn([...edge.child, ...edge.parent])) : link.parent_uri;
  });
  const values = (omitted?.values ?? []).flatMap((name) => {
    const part = type?.rowValues.get(name);
    return part ? unknown([part.column]) : name;
  });
  return {
    columns: [...new Set([...parents, ...values])],
    requestValues: (omitted?.request_values ?? []).filter((name) => !request.has(name)),
  };
}

export type Missing = ReturnType<typeof missingIn>;

/** inheritingFromOutside names the types below a resource whose rows can have a parent outside of it. */
export function inheritingFromOutside({ types }: Schema, uri: string): string[] {
  const segments = segmentsOf(uri);
  const start = (template: Part[]) => JSON.stringify(template.slice(0, segments.length));
  return types
    .filter(({ resource }) => resource.length > segments.length && match(resource, segments))
    .filter(({ resource, edges }) => edges.some(({ parent }) => start(parent) !== start(resource)))
    .map((type) => type.name);
}

/** withoutValues keeps only the columns that paths and parents need. */
export const withoutValues = ({ types }: Schema): Schema => ({
  types: types.map((type) => {
    const needed = columnsIn(type.edges.flatMap(({ child, parent }) => [...child, ...parent]));
    return { ...type, columns: type.columns.filter((one) => one.isInPath || needed.includes(one.name)) };
  }),
  requestValues: [],
});
