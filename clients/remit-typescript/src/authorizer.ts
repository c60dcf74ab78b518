import type { Question, Remit } from './client.js';
import { invalid } from './errors.js';
import { parentsField } from './links.js';
import type { ListFilter, TableDescription } from './list-filter.js';
import type { ListPageOptions } from './list-page.js';
import type { ExpectedOption, ListFilterOptions, ReadOptions } from './options.js';
import { Coverage, type Database, queryableOf, type RelaySettings, RelayState, scopeOf } from './relay-state.js';
import { type Binder, byPermission, type RowCheckOptions } from './resource-type.js';
import { compare, sessionOf } from './session.js';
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

/** A generated type. */
interface Type<Row, Permission extends string> {
  readonly binder: Binder<Row, Permission>;
}
/** Keeps a misspelt permission or an incomplete row from widening a type parameter, as `NoInfer` does from TypeScript 5.4. */
type Given<T> = [T][T extends unknown ? 0 : never];
type ListOptions<Options> = Omit<Options, keyof ReadOptions | 'values' | 'below'>;
type Check = Omit<Question, 'subject'>;

/**
 * Makes the checks of one request as fresh as a database with a mapping. It never allows what was revoked and committed
 * before its first use, and remembers its decisions until `refresh`.
 */
export class Authorizer {
  readonly #remit: Remit;
  readonly #settings: RelaySettings;
  readonly #tenant: string;
  readonly #values: Values;
  #relay: RelayState;
  #decisions = new Map<string, boolean>();

  /** @param db It must be on the primary, unless you set `allowStandby`. */
  constructor(remit: Remit, db: Database, subject: Subject, options: AuthorizerOptions = {}) {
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
    this.#settings = {
      session: sessionOf(remit),
      db: queryableOf(db),
      subject,
      schema,
      waitMs,
      allowStale,
      maxStalenessMs,
      allowStandby,
    };
    this.#relay = new RelayState(this.#settings);
  }

  /** The highest age that `maxStalenessMs` has accepted since the last `refresh`, or else 0. */
  get stalenessMs(): number {
    return this.#relay.stalenessMs;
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
    if (!(await this.check(type, permission, row, options))) throw type.binder.denial(permission, row);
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
    const allowed = await this.#decide(this.#bind(type, permissions, rows), false);
    return Array.from({ length }, (_, i) => byPermission(permissions, allowed, i * permissions.length));
  }

  /** Like `check`, without a generated type. */
  checkPath(
    permission: string,
    resource: string,
    options: Omit<Check, 'permission' | 'resource'> = {},
  ): Promise<boolean> {
    const { parents, values } = options;
    return this.#check(options, () => [
      { permission, resource, parents, values: this.#valuesFor(untypedKinds, values) },
    ]);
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

  /** Returns the tenant's next rows that checks allow, like `Remit.listPage`. */
  listPage<Row, P extends string, Selected extends Row>(
    type: Type<Row, P> | TableDescription,
    permission: Given<P>,
    options: ListOptions<ListPageOptions<Selected>>,
  ): Promise<Selected[]> {
    return this.#list(type, permission, (table, own) =>
      this.#remit.listPage(this.#settings.subject, permission, table, { ...options, ...own }),
    );
  }

  /** Returns a revision token for other reads about the tenant, such as `who`. It waits for all users' changes. */
  token(): Promise<string | undefined> {
    return this.#relay.cover([this.#tenant], Coverage.allChanges);
  }

  /**
   * Forgets all decisions, reads the database now, and returns whether remit has all of the tenant's changes. Call it
   * after a commit, or after waiting for a lock. In shadow mode, it only forgets.
   */
  async refresh(): Promise<boolean> {
    [this.#relay, this.#decisions] = [new RelayState(this.#settings), new Map()];
    if (!this.#settings.session.shadow) await this.token();
    return !this.#relay.isPending;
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

  async #list<Row, P extends string, T>(
    type: Type<Row, P> | TableDescription,
    permission: P,
    call: (table: TableDescription, options: ListFilterOptions) => Promise<T>,
  ): Promise<T> {
    const [table, binder] = 'binder' in type ? [type.binder.table, type.binder] : [type];
    binder?.declared(permission);
    const values =
      binder?.requestValues({ values: this.#valuesFor(binder.requestKinds) }) ?? this.#valuesFor(untypedKinds);
    const token = await this.#relay.cover([scopeOf(table, this.#tenant)], Coverage.ownChanges);
    return this.#relay.readAt(token, () => call(table, { below: this.#tenant, values, token }));
  }

  async #check(options: ExpectedOption, bind: () => Check[]): Promise<boolean> {
    const expected = decisionOf(options);
    return compare(
      this.#remit,
      expected,
      async (isShadow) => (await this.#decide(bind(), isShadow, expected))[0] === true,
    );
  }

  async #prefetch(bind: () => Check[]): Promise<void> {
    const { shadow } = this.#settings.session;
    await (shadow ? shadow.run(() => this.#decide(bind(), true)) : this.#decide(bind(), false));
  }

  /** Sends the checks that it does not remember, and one whose mismatch a node must record. */
  async #decide(checks: readonly Check[], isShadow: boolean, expected?: boolean): Promise<boolean[]> {
    const { subject } = this.#settings;
    if (this.#decisions.size > maxDecisions) this.#decisions = new Map();
    const known = this.#decisions; // which refresh replaces, so that a call in flight adds nothing to the new ones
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
    const relay = this.#relay;
    const timeoutMs = isShadow ? shadowTimeoutMs : undefined;
    const send = (batch: Question[], token?: string): Promise<boolean[]> =>
      relay.readAt(token, () => this.#remit.checkMany(batch, { token, timeoutMs }));
    if (isShadow && !this.#settings.session.follow) return send(questions); // shadow mode leaves the database alone

    // A node would record a provisional denial as a mismatch.
    const isCompared = questions.some((question) => 'expected' in question);
    const token = await relay.cover(pathsOf(questions), isCompared ? Coverage.ownChanges : Coverage.ownRevocations);
    const results = await send(questions, token);
    const denied = questions.filter((_, i) => !results[i]);
    if (isCompared || denied.length === 0) return results;

    const laterToken = await relay.cover(pathsOf(denied), Coverage.ownChanges);
    if (laterToken === token) return results;
    const retried = await send(denied, laterToken);
    const allowedLater = new Set(denied.filter((_, i) => retried[i]));
    return questions.map((question, i) => results[i] === true || allowedLater.has(question));
  }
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
