// The runtime of the code that `remit generate` writes.
import type { Holders } from './access.js';
import type { Question, Remit } from './client.js';
import { questionOf, type Target } from './decisions.js';
import { invalid, shareAcrossCopies } from './errors.js';
import { explainDecision, type ExplainedDecision, shadowDecision } from './explained-decision.js';
import type { Link, Parents } from './links.js';
import type { ListFilter, TableDescription } from './list-filter.js';
import type { ExpectedOption, ListFilterOptions, ReadOptions, WhoOptions } from './options.js';
import type { ListPageOptions } from './page-query.js';
import type { SearchKey, SearchPageOptions, SearchResult } from './page-search.js';
import { valid } from './resource.js';
import { type Kind, parsePart, parsePath, randomId, RowReader, textOf } from './row.js';
import type { SearchFilter, SearchIndex } from './search-filter.js';
import { compare, isInShadow } from './session.js';
import { decisionOf } from './shadow.js';
import { setValue, type Subject } from './subject.js';
import { quote } from './text.js';

/** The options of a call, with the declared request values. Parents come only from the row. */
export type TypedOptions<Options, Values> = Omit<Options, 'values' | 'parents'> & { values?: Values | undefined };

/** The columns in the path, which are those that cannot be null. */
export type PathColumns<Row> = { [Name in keyof Row as null extends Row[Name] ? never : Name]: Row[Name] };

/** A resource type of a policy file. Its methods throw `INVALID_ROW` if a column is missing or does not fit its type. */
export interface ResourceType<Row, Permission extends string, Values> {
  /** Returns the row's resource, for grants, links and `below`. */
  path: (row: PathColumns<Row>) => string;
  /** Returns whether the subject has the permission on the row. */
  check: Ask<Permission, Row, Values, boolean, CheckOptions>;
  /** Like `check`, but throws an `AccessDeniedError` instead of returning false. */
  require: Ask<Permission, Row, Values, void, CheckOptions>;
  /** Like `check`, but also returns why. The API key must be allowed to read grants. */
  explain: Ask<Permission, Row, Values, ExplainedDecision, CheckOptions>;
  /** Checks a permission on any number of rows, and returns the results in their order. */
  checkMany: Ask<Permission, readonly Row[], Values, boolean[]>;
  /** Checks all permissions of the type on a row, as for the buttons of a page. */
  permissions: AskAll<Row, Values, Record<Permission, boolean>>;
  /** Like `permissions`, for each of the rows. It makes one call for up to 1,000 checks. */
  permissionsMany: AskAll<readonly Row[], Values, Record<Permission, boolean>[]>;
  /** Lists who has the permission on the row. The API key must be allowed to read grants. */
  who: (remit: Remit, permission: Permission, row: Row, options?: TypedOptions<WhoOptions, Values>) => Promise<Holders>;
  /** Returns a filter for `permitted` that selects the rows that checks allow. The key must be allowed to read grants. */
  listFilter: (
    remit: Remit,
    subject: Subject,
    permission: Permission,
    options?: TypedOptions<ListFilterOptions, Values>,
  ) => Promise<Required<ListFilter>>;
  /** Like `listFilter`, for a search index. To show results, use `listPage`, which verifies them. */
  searchFilter: (
    remit: Remit,
    subject: Subject,
    permission: Permission,
    index: SearchIndex,
    options?: TypedOptions<ListFilterOptions, Values>,
  ) => Promise<SearchFilter>;
  listPage: {
    /** Returns the best hits of a search whose current rows checks allow, like `Remit.listPage`. */
    <Hit, Key extends SearchKey, Loaded extends Row>(
      remit: Remit,
      subject: Subject,
      permission: Permission,
      options: TypedOptions<Omit<SearchPageOptions<Hit, Key, Loaded>, 'columnsOf'>, Values>,
    ): Promise<SearchResult<Hit, Loaded>[]>;
    /** Returns the next rows that checks allow, like `Remit.listPage`. */
    <Selected extends Row>(
      remit: Remit,
      subject: Subject,
      permission: Permission,
      options: TypedOptions<Omit<ListPageOptions<Selected>, 'columnsOf'>, Values>,
    ): Promise<Selected[]>;
  };
}

export interface RowCheckOptions extends ExpectedOption {
  /**
   * Adds to the row's parents, as for a link that is not committed yet. Take them from your rows, never from the request.
   * Restrictions that are not committed do not apply.
   */
  extraParents?: Parents | undefined;
}

interface CheckOptions extends ReadOptions, RowCheckOptions {}

/** A row that may lack its ID. The other columns of its path are still required at run time. */
export type Unsaved<Row> = Omit<Row, keyof PathColumns<Row>> & Partial<PathColumns<Row>>;

/** What `remit generate` writes for each type. */
export interface GeneratedType<Row, Permission extends string, Values> extends ResourceType<Row, Permission, Values> {
  /**
   * Returns the type for checking rows that have no ID yet. The last column of the path gets a random value in each call,
   * so the grants of no existing row apply.
   */
  unsaved: () => ResourceType<Unsaved<Row>, Permission, Values> & { readonly binder: Binder<Unsaved<Row>, Permission> };
  /** For `Authorizer`. Do not use it yourself. */
  readonly binder: Binder<Row, Permission>;
}

export interface Binder<Row, Permission extends string> {
  readonly table: TableDescription;
  readonly permissions: readonly Permission[];
  readonly requestKinds: ReadonlyMap<string, Kind>;
  declared: (permission: Permission) => Permission;
  requestValues: (options: { values?: object | undefined }) => Record<string, string>;
  bind: (row: Row, values: Record<string, string>, extraParents?: Parents) => Target;
  denial: (permission: Permission, row: Row) => AccessDeniedError;
}

type Ask<Permission, Rows, Values, Result, Options = ReadOptions> = (
  remit: Remit,
  subject: Subject,
  permission: Permission,
  rows: Rows,
  options?: TypedOptions<Options, Values>,
) => Promise<Result>;

type AskAll<Rows, Values, Result> = (
  remit: Remit,
  subject: Subject,
  rows: Rows,
  options?: TypedOptions<ReadOptions, Values>,
) => Promise<Result>;

/** A resource type as generated code declares it. */
export interface Declaration<Permission extends string> {
  readonly name: string;
  readonly path: string;
  readonly parents?: readonly (string | Link)[];
  readonly values?: Readonly<Record<string, string>>;
  readonly permissions: readonly Permission[];
  readonly requestValues?: Readonly<Record<string, Kind>>;
}

/** A denial in `require`. It is not a `RemitError`, which means that a call failed. */
export class AccessDeniedError extends Error {
  static {
    shareAcrossCopies(this, 'AccessDeniedError');
  }

  override readonly name = 'AccessDeniedError';
  /** Express and Fastify respond with this status. */
  readonly status = 403;
  readonly permission: string;
  readonly resource: string;

  constructor(permission: string, resource: string) {
    // Fastify sends the message to the caller, who may not know the IDs in the path.
    super(`access denied: ${permission} is required`);
    this.permission = permission;
    this.resource = resource;
  }
}

/** For generated code. Do not call it yourself. */
export function resourceType<Row, Permission extends string, Values extends object>(
  declaration: Declaration<Permission>,
  isUnsaved = false,
): GeneratedType<Row, Permission, Values> {
  const { name, path, parents = [], values = {}, permissions } = declaration;
  const table = { resource: path, parents, values };
  const resource = parsePath(path);
  const links = parents.map((link) =>
    typeof link === 'string'
      ? { resource, parent: parsePath(link) }
      : { resource: parsePath(link.resource), parent: parsePath(link.parent) },
  );
  const rowValues = Object.entries(values).map(([key, template]) => ({ key, part: parsePart(template) }));
  const requestKinds = new Map(Object.entries(declaration.requestValues ?? {}));

  // Callers without types could pass anything, and to `who`, no permission means any.
  function declared(permission: Permission): Permission {
    if (permissions.includes(permission)) return permission;
    const message = `the type ${name} has no permission ${quote(permission)}: expected one of ${permissions.join(', ')}`;
    throw invalid('INVALID_NAME', message, { field: 'permission' });
  }

  function requestValues(options: { values?: object | undefined }): Record<string, string> {
    if ('parents' in options)
      throw invalid('INVALID_LINK', `parents is not an option: declare them in the type ${name}, or use extraParents`);
    const all = Object.entries(options.values ?? {});
    if (all.length === 0) return {};
    const given = all.filter(([, value]) => value !== undefined && value !== null);
    const texts = given.map(([key, value]) => {
      const wrong = (problem: string) => invalid('INVALID_VALUE', `value ${quote(key)} ${problem}`, { name: key });
      const kind = requestKinds.get(key);
      if (!kind) throw wrong('is not a request value: declare it in request_values, and run remit generate');
      return [key, textOf(kind, value, wrong)] as const;
    });
    return Object.fromEntries(texts);
  }

  const readerOf = (row: unknown) => new RowReader(name, row, isUnsaved ? randomId(name, resource) : undefined);

  function denial(permission: Permission, row: Row): AccessDeniedError {
    try {
      return new AccessDeniedError(permission, readerOf(row).path(resource));
    } catch {
      return new AccessDeniedError(permission, ''); // in shadow mode, the previous system can deny an invalid row
    }
  }

  function bind(row: Row, shared: Record<string, string>, extraParents?: Parents) {
    const reader = readerOf(row);
    const uri = reader.path(resource);
    const own: Parents = links.map((link) => ({
      resource: link.resource === resource ? uri : reader.parent(link.resource),
      parent: reader.parent(link.parent),
    }));
    const all: Record<string, string | null> = { ...shared };
    for (const { key, part } of rowValues) setValue(all, key, reader.value(part));
    return { resource: uri, parents: extraParents === undefined ? own : own.concat(extraParents), values: all };
  }

  function checkAll(
    remit: Remit,
    subject: Subject,
    asked: readonly Permission[],
    rows: readonly Row[],
    options: TypedOptions<ReadOptions, Values>,
  ): Promise<boolean[]> {
    const shared = requestValues(options);
    // map would skip a hole in the list, and each later row would get the result of another.
    const questions: Question[] = [];
    for (const row of rows) {
      const target = bind(row, shared);
      for (const permission of asked) questions.push(questionOf(subject, permission, target));
    }
    return remit.checkMany(questions, { ...options, values: undefined });
  }

  const type: GeneratedType<Row, Permission, Values> = {
    binder: { table, permissions, requestKinds, declared, requestValues, bind, denial },
    unsaved: () => resourceType(declaration, true),
    path: (row) => valid(readerOf(row).path(resource), 'resource'),

    check: async (remit, subject, permission, row, options = {}) =>
      compare(remit, decisionOf(options), () => {
        const { resource: uri, ...about } = bind(row, requestValues(options), options.extraParents);
        return remit.check(subject, declared(permission), uri, { ...options, ...about });
      }),

    async require(remit, subject, permission, row, options) {
      if (await type.check(remit, subject, permission, row, options)) return;
      throw denial(permission, row);
    },

    async explain(remit, subject, permission, row, options = {}) {
      if (isInShadow(remit, decisionOf(options)))
        return shadowDecision(await type.check(remit, subject, permission, row, options));
      const { resource: uri, ...about } = bind(row, requestValues(options), options.extraParents);
      const allowed = await remit.check(subject, declared(permission), uri, { ...options, ...about });
      return explainDecision(allowed, remit.explain(subject, permission, uri, { ...options, ...about }));
    },

    checkMany: async (remit, subject, permission, rows, options = {}) =>
      checkAll(remit, subject, [declared(permission)], rows, options),

    permissions: async (remit, subject, row, options = {}) =>
      byPermission(permissions, await checkAll(remit, subject, permissions, [row], options), 0),

    async permissionsMany(remit, subject, rows, options = {}) {
      const { length } = rows; // the caller may change its list while the call is under way
      const allowed = await checkAll(remit, subject, permissions, rows, options);
      return Array.from({ length }, (_, i) => byPermission(permissions, allowed, i * permissions.length));
    },

    async who(remit, permission, row, options = {}) {
      const { resource: uri, ...about } = bind(row, requestValues(options));
      return remit.who(uri, declared(permission), { ...options, ...about });
    },

    async listFilter(remit, subject, permission, options = {}) {
      return remit.listFilter(subject, declared(permission), table, { ...options, values: requestValues(options) });
    },

    searchFilter: async (remit, subject, permission, index, options = {}) =>
      remit.searchFilter(subject, declared(permission), table, index, { ...options, values: requestValues(options) }),

    // oxlint-disable-next-line typescript/no-explicit-any -- the client tells a query from a search
    listPage: async (remit: Remit, subject: Subject, permission: Permission, options: any): Promise<any[]> =>
      remit.listPage(subject, declared(permission), table, { ...options, values: requestValues(options) }),
  };
  return type;
}

export function byPermission<P extends string>(
  all: readonly P[],
  allowed: boolean[],
  first: number,
): Record<P, boolean> {
  const decisions: Record<string, boolean> = {};
  all.forEach((permission, i) => setValue(decisions, permission, allowed[first + i] === true));
  return decisions;
}
