import { type Answer, field, isBoolean, isObjects, isString } from './answer.js';
import { type Change, changeFields, type Grant, rejectMisplaced, removalFields, type Revocation } from './changes.js';
import { dryRun, type DryRunOptions, type Effect } from './effect.js';
import { invalid, numbered } from './errors.js';
import { listFilter, searchFormat, treeFormat } from './filter-request.js';
import {
  descriptionOf,
  type Link,
  type LinkDeletion,
  type NewLink,
  type Parents,
  parentsField,
  type ResourceDescription,
  sortedLinks,
  type StoredLink,
} from './links.js';
import type { ListFilter, TableDescription } from './list-filter.js';
import { isSearch, Pager } from './list-page.js';
import { ResourceList } from './list.js';
import type {
  ExpectedOption,
  FilterOptions,
  ListFilterOptions,
  QuestionOptions,
  ReadOptions,
  RemoveResourceOptions,
  WhereOptions,
  WriteOptions,
} from './options.js';
import { type ListPageOptions, QuerySource } from './page-query.js';
import { type SearchKey, type SearchPageOptions, type SearchResult, SearchSource } from './page-search.js';
import { people, type PeopleOptions, type PeoplePage } from './people.js';
import { getPages, type Listing, type Pages, postPages, recordsOf, stringsOf } from './pages.js';
import { Queries } from './queries.js';
import { batchCheck, check, filter, type QuestionFields } from './questions.js';
import { rawRequest, type RequestOptions } from './raw.js';
import { inSteps, requireFinished } from './removals.js';
import type { RulesUpdate } from './requirements.js';
import { groupOf, roleOf, type ScopedGroup, type ScopedRole, validScope } from './scopes.js';
import type { SearchFilter, SearchIndex } from './search-filter.js';
import { callerKey, Session, sessionKey } from './session.js';
import type { RemitOptions } from './settings.js';
import { decisionOf, shadowTimeoutMs } from './shadow.js';
import {
  misplacedLimit,
  parseStopResult,
  type ResourceStart,
  type ResourceStop,
  stopFields,
  type StopResult,
} from './stops.js';
import { name, type Subject, subjectFields, type SubjectFields, uri, type Values } from './subject.js';
import { quote } from './text.js';
import type { HttpMethod } from './transport.js';
import {
  type TenantBatch,
  tenantHistory,
  type TenantHistoryOptions,
  type TenantHistoryPage,
  type TenantWatchOptions,
  watchTenantHistory,
} from './tenant-history.js';
import { startWatch, type Watch, type WatchOptions } from './watch.js';

const describedPerCall = 100;
const principalsPerCall = 500;

/** A principal with its display name. */
export interface PrincipalDescription {
  principal: string;
  displayName: string;
}

/** One check in a call to `Remit.checkMany`. */
export interface Question extends ExpectedOption {
  subject: Subject;
  permission: string;
  resource: string;
  /** Condition values for this check. They take precedence over those of the call. */
  values?: Values | undefined;
  /** Parents for this check, in addition to those of the call. */
  parents?: Parents | undefined;
}

/** A client for remit. Create one and share it: it reuses connections and reads its own writes on any node. */
export class Remit extends Queries {
  readonly #session: Session;

  /** Connects on the first call. Omitted options are read from environment variables. */
  constructor(options: RemitOptions = {}) {
    const session = new Session(options);
    super(session);
    this.#session = session;
    Object.defineProperty(this, sessionKey, { value: session });
  }

  /**
   * The revision token of this client's latest write or consistent read. Other clients can pass it to read data that is
   * at least as fresh.
   */
  get token(): string | undefined {
    return this.#session.token?.text;
  }

  /** Returns whether the subject has the permission on the resource. */
  async check(
    subject: Subject,
    permission: string,
    resource: string,
    options: QuestionOptions & ExpectedOption = {},
  ): Promise<boolean> {
    const expected = decisionOf(options);
    if (expected !== undefined)
      return (await this.checkMany([{ subject, permission, resource, expected }], options))[0] === true;
    const question = questionFields(subjectFields(subject, options.values), permission, resource);
    const [allowed] = await this.#session.decide(check, [{ ...question, ...parentsField(options.parents) }], options);
    return allowed === true;
  }

  /** Evaluates a batch of checks. If one is invalid, the call fails with its index as `question` in the metadata. */
  async checkMany(questions: readonly Question[], options: QuestionOptions = {}): Promise<boolean[]> {
    const { shadow } = this.#session;
    // An authorizer applies shadow mode itself, and must remember remit's decisions instead of the expected ones.
    if (!shadow || callerKey in options) return this.#checkMany(questions, options);
    const decisions = questions.map(decisionOf);
    const compared = questions.filter((question) => 'expected' in question);
    const others = questions.filter((question) => !('expected' in question));
    await shadow.run(() => this.#checkMany(compared, { ...options, timeoutMs: shadowTimeoutMs }));
    const enforced = (await this.#checkMany(others, options)).values();
    return decisions.map((decision) => decision ?? enforced.next().value === true);
  }

  #checkMany(questions: readonly Question[], options: QuestionOptions): Promise<boolean[]> {
    // The checks of one row follow each other, and have the same objects. These are converted only once.
    let previous: { question: Question; fields: QuestionFields } | undefined;
    const all = questions.map((question, place) => {
      const { subject, permission, resource, values, parents } = question;
      try {
        const expected = decisionOf(question);
        let fields: QuestionFields;
        if (previous && differsOnlyInPermission(question, previous.question)) {
          fields = { ...previous.fields, permission: name(permission, 'permission') };
        } else {
          const subjectAndValues = subjectFields(subject, options.values ? { ...options.values, ...values } : values);
          fields = Object.assign(
            questionFields(subjectAndValues, permission, resource),
            parentsField(options.parents, parents),
          );
          previous = { question, fields };
        }
        return expected === undefined ? fields : { ...fields, expected };
      } catch (error) {
        throw numbered(error, 'question', place);
      }
    });
    return this.#session.decide(batchCheck, all, options);
  }

  /** Returns the resources on which the subject has the permission, in their original order. */
  filter(
    subject: Subject,
    permission: string,
    resources: readonly string[],
    options?: FilterOptions<string>,
  ): Promise<string[]>;
  /** Returns the items on whose resources the subject has the permission, in their original order. */
  filter<T>(
    subject: Subject,
    permission: string,
    items: readonly T[],
    resourceOf: (item: T) => string,
    options?: FilterOptions<T>,
  ): Promise<T[]>;
  async filter<T>(
    subject: Subject,
    permission: string,
    items: readonly T[],
    second?: FilterOptions<T> | ((item: T) => string),
    third?: FilterOptions<T>,
  ): Promise<T[]> {
    const [resourceOf, options = {}] = typeof second === 'function' ? [second, third] : [(item: T) => item, second];
    const who = subjectFields(subject, options.values);
    const asked = [...items]; // the caller may change its list while the call is under way
    const { parents } = options;
    const isPerItem = typeof parents === 'function';
    const shared = isPerItem ? {} : parentsField(parents);
    const questions = asked.map((item) =>
      Object.assign(
        questionFields(who, permission, resourceOf(item)),
        isPerItem ? parentsField(parents(item)) : shared,
      ),
    );
    const allowed = await this.#session.decide(isPerItem ? batchCheck : filter, questions, options);
    return asked.filter((_, i) => allowed[i]);
  }

  /**
   * Returns a filter that selects the rows of a table on which the subject has the permission. The API key must be
   * allowed to read grants. A filter grows with the subject's access, so use `listPage` for one page of a large tenant.
   *
   * @example await remit.listFilter(user, 'doc.read', { resource: '/doc/{id:int}', parents: ['/folder/{folderId:int}'] })
   */
  async listFilter(
    subject: Subject,
    permission: string,
    table: TableDescription,
    options: ListFilterOptions = {},
  ): Promise<Required<ListFilter>> {
    return listFilter(this.#session, { subject, permission, table }, treeFormat, options);
  }

  /**
   * Like `listFilter`, for a search index. An index lags behind the database, so the filter can select a document that
   * has just moved. To show results, use `listPage`, which verifies them.
   *
   * @example (await remit.searchFilter(user, 'doc.read', docs, { store: 'qdrant' })).query
   */
  async searchFilter(
    subject: Subject,
    permission: string,
    table: TableDescription,
    index: SearchIndex,
    options: ListFilterOptions = {},
  ): Promise<SearchFilter> {
    return listFilter(this.#session, { subject, permission, table }, searchFormat(index), options);
  }

  /**
   * Returns the best hits of a search on whose current rows the subject has the permission. It filters in the store,
   * verifies the hits, and fetches more until the page is full. A page with fewer than `size` results is the last.
   */
  listPage<Hit, Key extends SearchKey, Row>(
    subject: Subject,
    permission: string,
    table: TableDescription,
    options: SearchPageOptions<Hit, Key, Row>,
  ): Promise<SearchResult<Hit, Row>[]>;
  /**
   * Returns the next rows on which the subject has the permission. A page with fewer than `size` rows is the last. It
   * costs about the same in a tenant of any size: the query gets a list filter if that is small, and otherwise the rows
   * are checked as they are read.
   */
  listPage<Row>(
    subject: Subject,
    permission: string,
    table: TableDescription,
    options: ListPageOptions<Row>,
  ): Promise<Row[]>;
  async listPage<Hit, Key extends SearchKey, Row>(
    subject: Subject,
    permission: string,
    table: TableDescription,
    options: ListPageOptions<Row> | SearchPageOptions<Hit, Key, Row>,
  ): Promise<Row[] | SearchResult<Hit, Row>[]> {
    const pager = new Pager<Row>(this.#session, this.checkMany.bind(this), { subject, permission, table }, options);
    return isSearch(options) ? pager.fillFrom(new SearchSource(options)) : pager.fillFrom(new QuerySource(options));
  }

  /**
   * Lists the resources on which the subject has the permission, for filtering a database query. The API key must be
   * allowed to read grants.
   */
  async where(subject: Subject, permission: string, options: WhereOptions = {}): Promise<ResourceList> {
    // For a node, no permission means any.
    if (!permission) throw invalid('INCOMPLETE_REQUEST', 'permission is required, such as document.read');
    const question = {
      ...subjectFields(subject, options.values),
      ...parentsField(options.parents),
      permission,
      below: options.below,
      accept_closed_resources: true,
      accept_paged_closed_resources: true,
    };
    const pages = await postPages(this.#session, 'access-service/v1/resources', question, options);
    return new ResourceList(stringsOf(pages, 'resource_uris'), stringsOf(pages, 'closed_resources'));
  }

  /** Lists the roles whose scope is on or below a resource, sorted by scope and name. */
  async scopedRoles(scope: string, options: ReadOptions = {}): Promise<ScopedRole[]> {
    return (await this.#scoped('roles', scope, options)).map(roleOf);
  }

  /** Lists the groups whose scope is on or below a resource, sorted by scope and name. */
  async scopedGroups(scope: string, options: ReadOptions = {}): Promise<ScopedGroup[]> {
    return (await this.#scoped('groups', scope, options)).map(groupOf);
  }

  /** Returns the display names and stored parents of resources, except those whose grants the key cannot read. */
  async describeResources(resources: readonly string[], options: ReadOptions = {}): Promise<ResourceDescription[]> {
    const limits = this.#session.begin(options);
    const described: ResourceDescription[] = [];
    for (const left = resources.map(uri); left.length > 0;) {
      const body = { resource_uris: left.splice(0, describedPerCall) };
      const answer = await this.#session.read('access-service/v1/resource-descriptions', body, options, limits);
      described.push(...field(answer, 'resources', isObjects).map(descriptionOf));
    }
    return described;
  }

  /** Returns those of some principals that have a display name, in order. */
  async describePrincipals(principals: readonly string[], options: ReadOptions = {}): Promise<PrincipalDescription[]> {
    const limits = this.#session.begin(options);
    const described: PrincipalDescription[] = [];
    for (const left = principals.map((principal) => name(principal, 'principal')); left.length > 0;) {
      const body = { principal_ids: left.splice(0, principalsPerCall) };
      const answer = await this.#session.read('access-service/v1/principal-descriptions', body, options, limits);
      for (const named of field(answer, 'principals', isObjects)) {
        const principal = field(named, 'principal_id', isString);
        described.push({ principal, displayName: field(named, 'display_name', isString) });
      }
    }
    return described;
  }

  /** Lists the resources that have a permanent link without limits to exactly this parent. See also `linksTo`. */
  async linkedChildren(parent: string, options: ReadOptions = {}): Promise<string[]> {
    const pages = await this.#linkPages(parent, { children: 'true' }, options);
    return recordsOf(pages, 'links').map((link) => field(link, 'resource_uri', isString));
  }

  /** Lists all stored links from exactly this resource, sorted by parent and limits. */
  async linksFrom(resource: string, options: ReadOptions = {}): Promise<Listing<StoredLink>> {
    const pages = await this.#linkPages(resource, {}, options);
    return { items: sortedLinks(pages), token: field(pages[0], 'token', isString) };
  }

  /** Lists all stored links to exactly this parent, sorted by resource and limits. */
  async linksTo(parent: string, options: ReadOptions = {}): Promise<Listing<StoredLink>> {
    const pages = await this.#linkPages(parent, { children: 'true' }, options);
    return { items: sortedLinks(pages), token: field(pages[0], 'token', isString) };
  }

  #linkPages(resource: string, query: Record<string, string>, options: ReadOptions): Promise<Pages> {
    // A URL would turn a lone surrogate into another character.
    if (/\p{Surrogate}/u.test(uri(resource)))
      throw invalid('INVALID_RESOURCE_URI', `${quote(resource)} is not valid Unicode`);
    return getPages(this.#session, 'access-service/v1/links', { resource_uri: resource, ...query }, options);
  }

  /** Grants permissions and roles on and below a resource. Like all writes, it returns the revision token. */
  grant(grant: Grant, options?: WriteOptions): Promise<string> {
    return this.apply([{ ...grant, kind: 'grant' }], options);
  }

  /** Revokes what was granted on exactly this resource. Revoking something that was not granted succeeds. */
  revoke(revocation: Revocation, options?: WriteOptions): Promise<string> {
    return this.apply([{ ...revocation, kind: 'revoke' }], options);
  }

  /** Makes a resource also inherit from a parent. With `previousParent` or `previous`, replaces a link atomically. */
  link(link: NewLink, options?: WriteOptions): Promise<string> {
    return this.apply([{ ...link, kind: 'link_resource' }], options);
  }

  /** Removes all links from a resource to a parent, whatever their limits are. */
  unlink(link: Link, options?: WriteOptions): Promise<string> {
    return this.apply([{ ...link, kind: 'unlink_resource' }], options);
  }

  /** Removes the link that has exactly these limits, if it exists. */
  deleteLink(link: LinkDeletion, options?: WriteOptions): Promise<string> {
    return this.apply([{ ...link, kind: 'delete_link' }], options);
  }

  /** Sets the name by which people find a resource. An empty name removes it. */
  setDisplayName(resource: string, displayName: string, options?: WriteOptions): Promise<string> {
    return this.apply([{ kind: 'set_display_name', resource, name: displayName }], options);
  }

  /** Sets the display name by which people find a user or a service. An empty name removes it. */
  setPrincipalName(principal: string, displayName: string, options?: WriteOptions): Promise<string> {
    return this.apply([{ kind: 'set_principal_name', principal, name: displayName }], options);
  }

  /** Adds and removes requirements of a permission, and sets whether it is reserved. */
  updatePermissionRules(update: RulesUpdate, options?: WriteOptions): Promise<string> {
    return this.apply([{ ...update, kind: 'update_permission_rules' }], options);
  }

  /**
   * Creates a permission that is allowed exactly where an existing one is. It takes many short steps in a large
   * project, each with its own timeout. The new permission exists only after the last. After an error, call it again
   * to finish, or delete the new permission to cancel.
   */
  async splitPermission(
    split: { name: string; like: string; description?: string },
    options: WriteOptions = {},
  ): Promise<string> {
    if (options.everywhere) throw invalid('INCOMPLETE_REQUEST', 'a split does not support everywhere');
    const like = name(split.like, 'like');
    const fields = { new_name: name(split.name, 'name'), description: split.description };
    let answer = await this.#session.split(like, fields, options);
    while (field(answer, 'more', isBoolean)) {
      const cursor = field(answer, 'next_cursor', isString);
      answer = await this.#session.split(like, { ...fields, cursor }, { ...options, requestId: undefined });
    }
    return field(answer, 'token', isString);
  }

  /** Suspends a principal, or everyone, on and below a resource, and waits until that is in effect on all nodes. */
  async stopOnResource(stop: ResourceStop, options: WriteOptions = {}): Promise<StopResult> {
    if ('permissions' in options) throw misplacedLimit();
    rejectMisplaced(options);
    if ('until' in stop && stop.until !== undefined) throw invalid('INVALID_END', 'a stop cannot expire: omit until');
    return parseStopResult(await this.#session.stop(stopFields(stop), options));
  }

  /** Lifts stops on exactly this resource, so that the grants apply again. */
  async startOnResource(start: ResourceStart, options: WriteOptions = {}): Promise<string> {
    if ('permissions' in options) throw misplacedLimit();
    return this.apply([{ ...start, kind: 'start_on_resource' }], options);
  }

  /** Applies 1 to 10,000 changes in order, as one atomic transaction. */
  async apply(changes: readonly Change[], options: WriteOptions = {}): Promise<string> {
    rejectMisplaced(options);
    const answer = await this.#session.write(changeFields(changes), options, this.#session.begin(options));
    requireFinished(answer);
    return field(answer, 'token', isString);
  }

  /**
   * Removes all grants and memberships of a principal, and its display name, for example to offboard a user. If a
   * mapping owns some, it removes the others, and then fails with `MAPPED_RECORD`.
   */
  async removePrincipal(principal: string, options: WriteOptions = {}): Promise<string> {
    return inSteps(this.#session, 'remove_principal', { principal_id: name(principal, 'principal') }, options);
  }

  /**
   * Removes a principal from one tenant: its grants on and below a resource, and its memberships in the groups whose
   * scope is there.
   */
  async removePrincipalFromResource(principal: string, resource: string, options: WriteOptions = {}): Promise<string> {
    const request = { principal_id: name(principal, 'principal'), resource_uri: uri(resource) };
    return inSteps(this.#session, 'remove_principal_from_resource', request, options);
  }

  /** Removes all grants, links and display names on and below a resource, and the roles and groups scoped there. */
  async removeResource(resource: string, options: RemoveResourceOptions = {}): Promise<string> {
    return inSteps(this.#session, 'remove_resource', removalFields(uri(resource), options.removeStops), options);
  }

  /** Moves all grants on and below a resource to another path. */
  async moveResource(from: string, to: string, options: WriteOptions = {}): Promise<string> {
    return inSteps(this.#session, 'move_resource', { resource_uri: uri(from), new_resource_uri: uri(to) }, options);
  }

  /** Previews who would gain and lose access, without applying the changes. */
  dryRun(changes: readonly Change[], options: DryRunOptions = {}): Promise<Effect> {
    return dryRun(this.#session, changes, options);
  }

  /**
   * Follows the project's history, in order and without gaps or duplicates. It retries while no node is available.
   *
   * @example for await (const event of await remit.watch({ resource: '/ws/1', signal })) console.log(event.changes);
   */
  watch(options: WatchOptions = {}): Promise<Watch> {
    return startWatch(this.#session, options);
  }

  /**
   * Returns a page of the history of a tenant, such as `/ws/1`: the changes on and below its path, and nothing about API
   * keys, addresses, reasons or other tenants. It includes all acknowledged writes, and requires `audit.get`.
   */
  tenantHistory(tenant: string, options: TenantHistoryOptions = {}): Promise<TenantHistoryPage> {
    return tenantHistory(this.#session, tenant, options);
  }

  /**
   * Returns a page of the principals that have a stored grant in a tenant, or are in a group that is scoped or has a
   * grant there. It includes suspended members, so it is for display, not for decisions.
   */
  people(tenant: string, options: PeopleOptions = {}): Promise<PeoplePage> {
    return people(this.#session, tenant, options);
  }

  /**
   * Follows the events that `tenantHistory` lists, in batches, in order and exactly once. Store each batch and its
   * position in one transaction, even an empty one: an old position can fall out of the history.
   *
   * @example for await (const { events, position } of await remit.watchTenantHistory({ pattern: '/ws/*', after })) …
   */
  watchTenantHistory(options: TenantWatchOptions): Promise<AsyncIterable<TenantBatch>> {
    return watchTenantHistory(this.#session, options);
  }

  /**
   * Makes any REST call, with the client's project, failover, idempotency key and revision token.
   *
   * @param path The path, without a query. Escape names in it with `encodeURIComponent`.
   * @param fields The body of a POST or PUT, or the query of a GET or DELETE.
   * @example await remit.request('GET', '/access-service/v1/endings', { within: '7d' })
   */
  request(
    method: HttpMethod,
    path: string,
    fields: Readonly<Record<string, unknown>> = {},
    options: RequestOptions = {},
  ): Promise<Record<string, unknown>> {
    return rawRequest(this.#session, method, path, fields, options);
  }

  /** Closes the connections. Subsequent calls fail. A process can exit without calling it. */
  close(): void {
    this.#session.close();
  }

  async #scoped(kind: 'roles' | 'groups', scope: string, options: ReadOptions): Promise<Answer[]> {
    const pages = await getPages(
      this.#session,
      `access-service/v1/scoped-${kind}`,
      { scope: validScope(scope) },
      options,
    );
    return recordsOf(pages, kind);
  }
}

function differsOnlyInPermission(a: Question, b: Question): boolean {
  return a.values === b.values && a.parents === b.parents && a.subject === b.subject && a.resource === b.resource;
}

function questionFields(subject: SubjectFields, permission: string, resource: unknown): QuestionFields {
  // V8 is slow to add properties after a spread.
  return { permission: name(permission, 'permission'), resource_uri: uri(resource), ...subject };
}
