import type { Explanation } from './access.js';
import type { Question, Remit } from './client.js';
import { type Database, type Driver, driverOf, type NoMapping, noMapping } from './database.js';
import { invalid } from './errors.js';
import { explainDecision, type ExplainedDecision, shadowDecision } from './explained-decision.js';
import { parentsField } from './links.js';
import type { ListFilter, TableDescription } from './list-filter.js';
import type { ExpectedOption, ListFilterOptions, ReadOptions } from './options.js';
import type { ListPageOptions } from './page-query.js';
import type { SearchKey, SearchPageOptions, SearchResult } from './page-search.js';
import { Coverage, type ReadPoint, type RelaySettings, RelayState, scopeOf } from './relay-state.js';
import { AccessDeniedError, type Binder, byPermission, type RowCheckOptions } from './resource-type.js';
import type { SearchFilter, SearchIndex } from './search-filter.js';
import { callerKey, type CallerOptions, compare, isInShadow, sessionOf } from './session.js';
import { atLeast, isSet } from './settings.js';
import { decisionOf, shadowTimeoutMs } from './shadow.js';
import { type Subject, subjectFields, uri, type Values } from './subject.js';
import { quote } from './text.js';

/** Bounds the memory of an authorizer in a batch job. */
const maxDecisions = 100_000;
const untypedKinds = new Map([['ip', 'ip']]);

export interface AuthorizerOptions {
  /** A path such as `/ws/1`, to which lists are limited. */
  tenant?: string | undefined;
  /** The request values. An address, such as `ip`, loses its port, and is omitted if it is invalid. */
  values?: Values | undefined;
  /** How long the request waits for the relay in total. Defaults to 2,000. */
  waitMs?: number | undefined;
  /** Accepts decisions that may lack a revocation, instead of throwing `RELAY_BEHIND`. */
  allowStale?: boolean | undefined;
  /** The relay's `--mapping-schema`. Defaults to `remit_sync`. */
  schema?: string | undefined;
  /**
   * Accepts decisions that may lack a revocation of at most this age, after a wait of 250 ms. It never applies after a
   * restore of remit, and cannot be combined with `allowStale`. The default, 0, accepts none.
   */
  maxStalenessMs?: number | undefined;
  /** Accepts a database that is a standby. Decisions are then only as fresh as that replica. */
  allowStandby?: boolean | undefined;
}

/** Where an `Authorization` adds its settings to the options. */
export const ownerKey = Symbol.for('remit.owner');

export interface Owned {
  readonly [ownerKey]?: { readonly failsFast: boolean } & Partial<RequestOwner>;
}

/** What the authorizer of a request has, and that of a job lacks. */
export interface RequestOwner {
  /** Throws what the framework turns into a response. */
  readonly translate: (error: unknown) => never;
  /** An earlier authorizer of the same request and subject, whose decisions this one shares. */
  readonly sibling: Authorizer | undefined;
}

/** What an authorizer shares with its siblings, and with those that `using` returns. */
interface Memory {
  relay: RelayState;
  decisions: Map<string, boolean>;
}

/** A generated type. */
export interface Type<Row, Permission extends string> {
  readonly binder: Binder<Row, Permission>;
}
/** Keeps a misspelt permission or an incomplete row from widening a type parameter, as `NoInfer` does from TypeScript 5.4. */
export type Given<T> = [T][T extends unknown ? 0 : never];
type ListOptions<Options> = Omit<Options, keyof ReadOptions | 'values' | 'below'>;
type PathCheckOptions = Omit<Check, 'permission' | 'resource'>;
type Check = Omit<Question, 'subject'>;

/**
 * Makes the checks of one request as fresh as a database with a mapping. By default, it reflects every mapped
 * revocation that was committed before its first use, or else fails; docs/concepts/reliability.md lists the exceptions,
 * such as options that accept stale data and an undo that brings a record back. It remembers its decisions until
 * `refresh`.
 */
export class Authorizer {
  readonly #remit: Remit;
  readonly #settings: RelaySettings;
  readonly #tenant: string;
  readonly #values: Values;
  readonly #options: AuthorizerOptions & Owned;
  readonly #callOptions: CallerOptions;
  /** Undefined without a mapping. */
  readonly #db: Driver | undefined;
  #memory: Memory;

  /** @param db It must be on the primary, unless you set `allowStandby`. */
  constructor(remit: Remit, db: Database | NoMapping, subject: Subject, options: AuthorizerOptions = {}) {
    if (typeof options !== 'object') throw invalid('INVALID_SETTING', 'expected an options object, such as { tenant }');
    const { tenant = '/', values = {}, schema = 'remit_sync' } = options;
    const [waitMs, allowStale] = [
      atLeast(0, 'waitMs', options.waitMs ?? 2000),
      isSet('allowStale', options.allowStale),
    ];
    const maxStalenessMs = atLeast(0, 'maxStalenessMs', options.maxStalenessMs ?? 0);
    const allowStandby = isSet('allowStandby', options.allowStandby);
    if (maxStalenessMs > 0 && allowStale)
      throw invalid(
        'INVALID_SETTING',
        'maxStalenessMs cannot be combined with allowStale, which accepts any staleness',
      );
    if (!uri(tenant).startsWith('/'))
      throw invalid('INVALID_SETTING', `invalid tenant ${quote(tenant)}: expected a path such as /ws/1`);
    [this.#remit, this.#tenant, this.#values] = [remit, tenant, values];
    this.#options = { ...options };
    const owner = this.#options[ownerKey];
    this.#settings = {
      session: sessionOf(remit),
      isOwned: owner !== undefined,
      subject,
      schema,
      waitMs,
      allowStale,
      maxStalenessMs,
      allowStandby,
    };
    this.#db = isNoMapping(db) ? undefined : driverOf(db);
    this.#callOptions = { [callerKey]: { failsFast: owner?.failsFast, assumesNoMapping: !this.#db } };
    const sibling = owner?.sibling;
    this.#memory = sibling ? sibling.#memory : { relay: new RelayState(this.#settings), decisions: new Map() };
  }

  /**
   * Returns this authorizer for use in a transaction. It shares all decisions, but queries that transaction, so that it
   * needs no second connection of the pool.
   */
  using(tx: Database): Authorizer {
    const other = new Authorizer(this.#remit, this.#db ? tx : noMapping, this.#settings.subject, this.#options);
    other.#memory = this.#memory;
    return other;
  }

  /** The highest age that `maxStalenessMs` has accepted since the last `refresh`, or else 0. */
  get stalenessMs(): number {
    return this.#memory.relay.stalenessMs;
  }

  /** Returns whether the user has the permission on the row. */
  check<Row, P extends string>(
    type: Type<Row, P>,
    permission: Given<P>,
    row: Given<Row>,
    options: RowCheckOptions = {},
  ): Promise<boolean> {
    return this.#check(options, () => this.#bind(type, [permission], [row], options));
  }

  /** Like `check`, but throws an `AccessDeniedError` instead of returning false. */
  async require<Row, P extends string>(
    type: Type<Row, P>,
    permission: Given<P>,
    row: Given<Row>,
    options?: RowCheckOptions,
  ): Promise<void> {
    const isAllowed = await this.check(type, permission, row, options);
    if (!isAllowed) this.#fail(type.binder.denial(permission, row));
  }

  /** Like `check`, but also returns why. The API key must be allowed to read grants. */
  explain<Row, P extends string>(
    type: Type<Row, P>,
    permission: Given<P>,
    row: Given<Row>,
    options: RowCheckOptions = {},
  ): Promise<ExplainedDecision> {
    return this.#explain(options, () => this.#bind(type, [permission], [row], options));
  }

  /** Checks all permissions of the type on the rows of a page in one call, so that those checks need none. */
  prefetch<Row, P extends string>(type: Type<Row, P>, rows: readonly Given<Row>[]): Promise<void> {
    return this.#prefetch(() => this.#bind(type, type.binder.permissions, rows));
  }

  /** Like `prefetch`, and returns the decisions, which are remit's even in shadow mode. */
  async permissionsMany<Row, P extends string>(
    type: Type<Row, P>,
    rows: readonly Given<Row>[],
  ): Promise<Record<P, boolean>[]> {
    const [{ length }, { permissions }] = [rows, type.binder];
    const allowed = await this.#translating(() => this.#decide(this.#bind(type, permissions, rows), false));
    return Array.from({ length }, (_, i) => byPermission(permissions, allowed, i * permissions.length));
  }

  /** Like `check`, without a generated type. */
  checkPath(permission: string, resource: string, options: PathCheckOptions = {}): Promise<boolean> {
    return this.#check(options, () => this.#bindPath(permission, resource, options));
  }

  /** Like `require`, without a generated type. */
  async requirePath(permission: string, resource: string, options?: PathCheckOptions): Promise<void> {
    const isAllowed = await this.checkPath(permission, resource, options);
    if (!isAllowed) this.#fail(new AccessDeniedError(permission, resource));
  }

  /** Like `explain`, without a generated type. */
  explainPath(permission: string, resource: string, options: PathCheckOptions = {}): Promise<ExplainedDecision> {
    return this.#explain(options, () => this.#bindPath(permission, resource, options));
  }

  /** Like `prefetch`, for `checkPath`. */
  prefetchPaths(permissions: readonly string[], resources: readonly string[]): Promise<void> {
    const values = this.#valuesFor(untypedKinds);
    return this.#prefetch(() =>
      resources.flatMap((resource) => permissions.map((permission) => ({ permission, resource, values }))),
    );
  }

  /** Returns a filter that selects the tenant's rows that checks allow. The API key must be allowed to read grants. */
  listFilter<Row, P extends string>(
    type: Type<Row, P> | TableDescription,
    permission: Given<P>,
    options: ListOptions<ListFilterOptions> = {},
  ): Promise<Required<ListFilter>> {
    return this.#list(type, permission, (table, own) =>
      this.#remit.listFilter(this.#settings.subject, permission, table, { ...options, ...own }),
    );
  }

  /** Like `listFilter`, for a search index. To show results, use `listPage`, which verifies them. */
  searchFilter<Row, P extends string>(
    type: Type<Row, P> | TableDescription,
    permission: Given<P>,
    index: SearchIndex,
    options: ListOptions<ListFilterOptions> = {},
  ): Promise<SearchFilter> {
    return this.#list(type, permission, (table, own) =>
      this.#remit.searchFilter(this.#settings.subject, permission, table, index, { ...options, ...own }),
    );
  }

  /** Returns the best hits of a search whose current rows are the tenant's and are allowed, like `Remit.listPage`. */
  listPage<Row, P extends string, Hit, Key extends SearchKey, Loaded extends Row>(
    type: Type<Row, P> | TableDescription,
    permission: Given<P>,
    options: ListOptions<SearchPageOptions<Hit, Key, Loaded>>,
  ): Promise<SearchResult<Hit, Loaded>[]>;
  /** Returns the tenant's next rows that checks allow, like `Remit.listPage`. */
  listPage<Row, P extends string, Selected extends Row>(
    type: Type<Row, P> | TableDescription,
    permission: Given<P>,
    options: ListOptions<ListPageOptions<Selected>>,
  ): Promise<Selected[]>;
  listPage<Row, P extends string>(
    type: Type<Row, P> | TableDescription,
    permission: P,
    // oxlint-disable-next-line typescript/no-explicit-any -- the client tells a query from a search
    options: any,
  ): Promise<unknown[]> {
    return this.#list(type, permission, (table, own) =>
      this.#remit.listPage(this.#settings.subject, permission, table, { ...options, ...own }),
    );
  }

  /** Returns a revision token for other reads about the tenant, such as `who`. It waits for all users' changes. */
  async token(): Promise<string | undefined> {
    return (await this.#coverTenant()).token;
  }

  /** Returns the option `freshMapping` for the reads that get `token`, and waits like that method. Do not store it. */
  async freshMapping(): Promise<string | undefined> {
    return (await this.#coverTenant()).freshMapping;
  }

  /**
   * Forgets all decisions, reads the database now, and returns whether remit has all of the tenant's changes. Call it
   * after a commit, or after waiting for a lock. In shadow mode, it only forgets.
   */
  async refresh(): Promise<boolean> {
    this.#memory.relay = new RelayState(this.#settings);
    this.#memory.decisions = new Map();
    if (!this.#settings.session.shadow) await this.token();
    return !this.#memory.relay.isPending;
  }

  #coverTenant(): Promise<ReadPoint> {
    return this.#translating(() => this.#memory.relay.cover(this.#db, [this.#tenant], Coverage.allChanges));
  }

  #fail(error: unknown): never {
    this.#options[ownerKey]?.translate?.(error);
    throw error;
  }

  async #translating<T>(call: () => Promise<T>): Promise<T> {
    try {
      return await call();
    } catch (error) {
      return this.#fail(error);
    }
  }

  /** Comes before the freshness query, which would take a connection for a call that fails at once. */
  #requireAvailable(): void {
    if (this.#db) this.#settings.session.requireAvailable(this.#options[ownerKey]?.failsFast);
  }

  #valuesFor(kinds: ReadonlyMap<string, string>, more?: Values): Values {
    const all = Object.entries({ ...this.#values, ...more });
    return Object.fromEntries(
      all.map(([name, value]) => [name, kinds.get(name) === 'ip' ? plainAddress(String(value)) : value]),
    );
  }

  #bind<Row, P extends string>(
    { binder }: Type<Row, P>,
    asked: readonly P[],
    rows: readonly Row[],
    options: RowCheckOptions = {},
  ): Check[] {
    const values = binder.requestValues({ ...options, values: this.#valuesFor(binder.requestKinds) });
    const bound = [...rows].map((row) => binder.bind(row, values, options.extraParents));
    return bound.flatMap((about) => asked.map((permission) => ({ permission: binder.declared(permission), ...about })));
  }

  #bindPath(permission: string, resource: string, { parents, values }: PathCheckOptions): Check[] {
    return [{ permission, resource, parents, values: this.#valuesFor(untypedKinds, values) }];
  }

  #list<Row, P extends string, T>(
    type: Type<Row, P> | TableDescription,
    permission: P,
    call: (table: TableDescription, options: ListFilterOptions) => Promise<T>,
  ): Promise<T> {
    return this.#translating(async () => {
      const [table, binder] = 'binder' in type ? [type.binder.table, type.binder] : [type];
      binder?.declared(permission);
      const values =
        binder?.requestValues({ values: this.#valuesFor(binder.requestKinds) }) ?? this.#valuesFor(untypedKinds);
      const { relay } = this.#memory;
      this.#requireAvailable();
      const point = await relay.cover(this.#db, [scopeOf(table, this.#tenant)], Coverage.ownChanges);
      return this.#readAt(relay, point.token, () =>
        call(table, { below: this.#tenant, values, ...point, ...this.#callOptions }),
      );
    });
  }

  /** Without a mapping, there is no relay to wait for after a restore. */
  #readAt<T>(relay: RelayState, token: string | undefined, call: () => Promise<T>): Promise<T> {
    return this.#db ? relay.readAt(token, call) : call();
  }

  #check(options: ExpectedOption, bind: () => Check[]): Promise<boolean> {
    return this.#translating(() => {
      const expected = decisionOf(options);
      const decide = async (isShadow: boolean) => (await this.#decide(bind(), isShadow, expected))[0] === true;
      return compare(this.#remit, expected, decide);
    });
  }

  /** Makes the check first, so that it waits, fails and remembers exactly as a check does. */
  async #explain(options: ExpectedOption, bind: () => Check[]): Promise<ExplainedDecision> {
    let checks: Check[] = []; // bound once, because an unsaved row gets another ID each time
    const allowed = await this.#check(options, () => {
      checks = bind();
      return checks;
    });
    const [check] = checks;
    // Only shadow mode gets past a row that cannot be bound.
    if (!check || isInShadow(this.#remit, decisionOf(options))) return shadowDecision(allowed);
    return this.#translating(() => explainDecision(allowed, this.#explanation(check, allowed)));
  }

  /** Reads a state that is as fresh as the one that has decided the check. */
  async #explanation(check: Check, allowed: boolean): Promise<Explanation> {
    const { subject, session } = this.#settings;
    const { relay } = this.#memory;
    session.requireAvailable(this.#options[ownerKey]?.failsFast); // a remembered check has not noticed an outage
    const point = await relay.cover(
      this.#db,
      pathsOf([check]),
      allowed ? Coverage.ownRevocations : Coverage.ownChanges,
    );
    const { permission, resource, parents, values } = check;
    return this.#readAt(relay, point.token, () =>
      this.#remit.explain(subject, permission, resource, { parents, values, ...point, ...this.#callOptions }),
    );
  }

  async #prefetch(bind: () => Check[]): Promise<void> {
    const { shadow } = this.#settings.session;
    if (shadow) await shadow.run(() => this.#decide(bind(), true));
    else await this.#translating(() => this.#decide(bind(), false));
  }

  /** Sends the checks that it does not remember, and one whose mismatch a node must record. */
  async #decide(checks: readonly Check[], isShadow: boolean, expected?: boolean): Promise<boolean[]> {
    const { subject, session } = this.#settings;
    if (this.#memory.decisions.size > maxDecisions) this.#memory.decisions = new Map();
    const known = this.#memory.decisions; // which refresh replaces, so that a call in flight adds nothing to the new ones
    const open = new Map<string, Question>();
    const keys = checks.map((check) => {
      const { parents = [] } = parentsField(check.parents);
      // A decision for shadow mode may be stale.
      const key = JSON.stringify([
        isShadow,
        check.permission,
        uri(check.resource),
        parents,
        subjectFields(subject, check.values),
      ]);
      if (!known.has(key) || (expected !== undefined && expected !== known.get(key))) {
        open.set(key, { ...check, subject, ...(expected !== undefined && { expected }) });
      } else if (expected !== undefined) {
        session.agreements.add();
      }
      return key;
    });
    if (open.size > 0) {
      const results = await this.#ask([...open.values()], isShadow);
      [...open.keys()].forEach((key, i) => known.set(key, results[i] === true));
    }
    return keys.map((key) => known.get(key) === true);
  }

  /** Sends checks, and waits for new access only if remit denies one. */
  async #ask(questions: Question[], isShadow: boolean): Promise<boolean[]> {
    const { relay } = this.#memory;
    const timeoutMs = isShadow ? shadowTimeoutMs : undefined;
    const send = (batch: Question[], point?: ReadPoint): Promise<boolean[]> =>
      this.#readAt(relay, point?.token, () =>
        this.#remit.checkMany(batch, { ...point, timeoutMs, ...this.#callOptions }),
      );
    if (isShadow && !this.#settings.session.follow) return send(questions); // shadow mode leaves the database alone

    this.#requireAvailable();
    // A node would record a provisional denial as a mismatch.
    const isCompared = questions.some((question) => 'expected' in question);
    const point = await relay.cover(
      this.#db,
      pathsOf(questions),
      isCompared ? Coverage.ownChanges : Coverage.ownRevocations,
    );
    const results = await send(questions, point);
    const denied = questions.filter((_, i) => !results[i]);
    if (isCompared || denied.length === 0 || !this.#db) return results;

    const later = await relay.cover(this.#db, pathsOf(denied), Coverage.ownChanges);
    if (later.token === point.token) return results;
    const retried = await send(denied, later);
    const allowedLater = new Set(denied.filter((_, i) => retried[i]));
    return questions.map((question, i) => results[i] === true || allowedLater.has(question));
  }
}

function isNoMapping(db: Database | NoMapping): db is NoMapping {
  return db === noMapping;
}

/** Returns the resources and parents of checks. */
function pathsOf(checks: readonly Check[]): string[] {
  return checks.flatMap((check) => {
    const { parents = [] } = parentsField(check.parents);
    return [check.resource, ...parents.map((link) => link.parent_uri)];
  });
}

/** Drops a port and a zone. An address that is missing meets no condition, but an invalid one fails the check. */
function plainAddress(text: string): string | undefined {
  const [, inBrackets, beforePort] = /^(?:\[(.+)\](?::\d+)?|([^:]+):\d+)$/.exec(text.trim()) ?? [];
  const [address = ''] = (inBrackets ?? beforePort ?? text.trim()).split('%');
  const asIPv6 = address.includes(':') ? address : `::ffff:${address}`; // in which a URL accepts no short or octal forms
  return /^[\da-f]*[.:][\da-f.:]+$/i.test(address) && URL.canParse(`http://[${asIPv6}]`) ? address : undefined;
}
