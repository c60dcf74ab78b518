import type { Explanation } from './access.js';
import type { Question, Remit } from './client.js';
import { type Database, type Driver, driverOf, type NoMapping, noMapping } from './database.js';
import { Decisions, questionOf, type Target } from './decisions.js';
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
import { type Subject, uri, type Values } from './subject.js';
import { quote } from './text.js';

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
  decisions: Decisions;
}

/** A generated type. */
export interface Type<Row, Permission extends string> {
  readonly binder: Binder<Row, Permission>;
}
/** Keeps a misspelt permission or an incomplete row from widening a type parameter, as `NoInfer` does from TypeScript 5.4. */
export type Given<T> = [T][T extends unknown ? 0 : never];
type ListOptions<Options> = Omit<Options, keyof ReadOptions | 'values' | 'below'>;
type PathCheckOptions = Omit<Question, 'subject' | 'permission' | 'resource'>;

/** Each permission on each target. The results are in the order of the targets, and then of the permissions. */
interface Checks {
  readonly permissions: readonly string[];
  readonly targets: readonly Target[];
}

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
    this.#remit = remit;
    this.#tenant = tenant;
    this.#values = values;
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
    this.#memory = sibling ? sibling.#memory : { relay: new RelayState(this.#settings), decisions: new Decisions() };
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
    return this.#prefetch(() => ({
      permissions,
      targets: resources.flatMap((resource) => ({ resource, values })),
    }));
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
    this.#memory.decisions = new Decisions();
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
    const all = { ...this.#values, ...more };
    for (const name of Object.keys(all)) {
      if (kinds.get(name) === 'ip') all[name] = plainAddress(String(all[name]));
    }
    return all;
  }

  #bind<Row, P extends string>(
    { binder }: Type<Row, P>,
    asked: readonly P[],
    rows: readonly Row[],
    options: RowCheckOptions = {},
  ): Checks {
    const values = binder.requestValues({ ...options, values: this.#valuesFor(binder.requestKinds) });
    const targets = [...rows].map((row) => binder.bind(row, values, options.extraParents));
    return { permissions: asked.map(binder.declared), targets };
  }

  #bindPath(permission: string, resource: string, { parents, values }: PathCheckOptions): Checks {
    return {
      permissions: [permission],
      targets: [{ resource, parents, values: this.#valuesFor(untypedKinds, values) }],
    };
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

  async #check(options: ExpectedOption, bind: () => Checks): Promise<boolean> {
    try {
      const expected = decisionOf(options);
      // A page can have hundreds of prefetched checks, so the usual case goes through few promises.
      if (expected === undefined) return (await this.#decide(bind(), false))[0] === true;
      const decide = async (isShadow: boolean) => (await this.#decide(bind(), isShadow, expected))[0] === true;
      return await compare(this.#remit, expected, decide);
    } catch (error) {
      return this.#fail(error);
    }
  }

  /** Makes the check first, so that it waits, fails and remembers exactly as a check does. */
  async #explain(options: ExpectedOption, bind: () => Checks): Promise<ExplainedDecision> {
    let checks: Checks = { permissions: [], targets: [] }; // bound once, because an unsaved row gets another ID each time
    const allowed = await this.#check(options, () => {
      checks = bind();
      return checks;
    });
    const [permission = ''] = checks.permissions;
    const [target] = checks.targets;
    // Only shadow mode gets past a row that cannot be bound.
    if (!target || isInShadow(this.#remit, decisionOf(options))) return shadowDecision(allowed);
    return this.#translating(() => explainDecision(allowed, this.#explanation(permission, target, allowed)));
  }

  /** Reads a state that is as fresh as the one that has decided the check. */
  async #explanation(permission: string, target: Target, allowed: boolean): Promise<Explanation> {
    const { subject, session } = this.#settings;
    const { relay } = this.#memory;
    session.requireAvailable(this.#options[ownerKey]?.failsFast); // a remembered check has not noticed an outage
    const point = await relay.cover(
      this.#db,
      pathsOf([target]),
      allowed ? Coverage.ownRevocations : Coverage.ownChanges,
    );
    const { resource, parents, values } = target;
    return this.#readAt(relay, point.token, () =>
      this.#remit.explain(subject, permission, resource, { parents, values, ...point, ...this.#callOptions }),
    );
  }

  async #prefetch(bind: () => Checks): Promise<void> {
    const { shadow } = this.#settings.session;
    if (shadow) await shadow.run(() => this.#decide(bind(), true));
    else await this.#translating(() => this.#decide(bind(), false));
  }

  /** Sends the checks that it does not remember, and one whose mismatch a node must record. */
  async #decide({ permissions, targets }: Checks, isShadow: boolean, expected?: boolean): Promise<boolean[]> {
    if (permissions.length === 0) return [];
    const { subject, session } = this.#settings;
    if (this.#memory.decisions.isFull) this.#memory.decisions = new Decisions();
    const { decisions } = this.#memory; // which refresh replaces, so that a call in flight adds nothing to the new ones
    const asked = permissions.length > 1 ? [...new Set(permissions)] : permissions;
    const rows = targets.map((target) => ({ target, known: decisions.of(isShadow, subject, target) }));
    const open: { question: Question; known: Map<string, boolean> }[] = [];
    const distinct = rows.length > 1 ? new Map(rows.map((row) => [row.known, row])).values() : rows;
    for (const { target, known } of distinct) {
      for (const permission of asked) {
        const decision = known.get(permission);
        if (decision === undefined || (expected !== undefined && expected !== decision)) {
          const question = questionOf(subject, permission, target);
          if (expected !== undefined) question.expected = expected;
          open.push({ question, known });
        } else if (expected !== undefined) {
          session.agreements.add();
        }
      }
    }
    if (open.length > 0) {
      const results = await this.#ask(
        open.map(({ question }) => question),
        isShadow,
      );
      open.forEach(({ question, known }, i) => decisions.remember(known, question.permission, results[i] === true));
    }
    const allowed: boolean[] = [];
    for (const { known } of rows) {
      for (const permission of permissions) allowed.push(known.get(permission) === true);
    }
    return allowed;
  }

  /** Sends checks, and waits for new access only if remit denies one. */
  async #ask(questions: Question[], isShadow: boolean): Promise<boolean[]> {
    const { relay } = this.#memory;
    const timeoutMs = isShadow ? shadowTimeoutMs : undefined;
    const send = (batch: Question[], point?: ReadPoint): Promise<boolean[]> =>
      this.#readAt(relay, point?.token, () =>
        this.#remit.checkMany(batch, { timeoutMs, ...point, ...this.#callOptions }),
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
function pathsOf(checks: readonly Target[]): string[] {
  const paths: string[] = [];
  let previous: Target | undefined;
  for (const check of checks) {
    const isSameRow = previous && check.parents === previous.parents && check.resource === previous.resource;
    if (isSameRow) continue;
    previous = check;
    paths.push(check.resource);
    for (const link of parentsField(check.parents).parents ?? []) paths.push(link.parent_uri);
  }
  return paths;
}

/** Drops a port and a zone. An address that is missing meets no condition, but an invalid one fails the check. */
function plainAddress(text: string): string | undefined {
  const [, inBrackets, beforePort] = /^(?:\[(.+)\](?::\d+)?|([^:]+):\d+)$/.exec(text.trim()) ?? [];
  const [address = ''] = (inBrackets ?? beforePort ?? text.trim()).split('%');
  const asIPv6 = address.includes(':') ? address : `::ffff:${address}`; // in which a URL accepts no short or octal forms
  return /^[\da-f]*[.:][\da-f.:]+$/i.test(address) && URL.canParse(`http://[${asIPv6}]`) ? address : undefined;
}
