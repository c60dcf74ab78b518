package io.remit.client;

import static java.util.Objects.requireNonNull;

import access.v1.AccessServiceGrpc;
import access.v1.AccessServiceOuterClass.ExplainRequest;
import access.v1.AccessServiceOuterClass.ExplainResponse;
import access.v1.AccessServiceOuterClass.GetListFilterResponse;
import access.v1.AccessServiceOuterClass.ListHeldPermissionsRequest;
import access.v1.AccessServiceOuterClass.ListHoldersResponse;
import io.grpc.Channel;
import io.grpc.Status.Code;
import java.lang.System.Logger;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import permio.permissions.v1.Permissions.CheckPermissionRequest;
import permio.permissions.v1.PermissionsServiceGrpc;

/**
 * A client for remit. It fails over between nodes, retries writes idempotently, and reads its own writes on any node.
 *
 * <pre>{@code
 * Remit remit = Remit.builder().build(); // from REMIT_ADDR and REMIT_KEY
 * boolean allowed = remit.check(Subject.of("anna"), Check.of("document.read", "/documents/7"));
 * }</pre>
 *
 * <p>It is thread-safe, so share one. Calls block, and throw {@link RemitException}. Any API key can make checks, and the other reads need
 * the admin role {@code viewer}.
 */
public final class Remit implements AutoCloseable {
  static final Logger LOG = System.getLogger(Remit.class.getName());
  private static final int PAGE_SIZE = 100;

  final Transport transport;
  final Duration timeout;
  final String atLeast;
  final boolean isConsistent;
  final String freshMapping;
  private final boolean isView;

  Remit(Transport transport, Duration timeout, String atLeast, boolean isConsistent, String freshMapping, boolean isView) {
    if (timeout.isNegative() || timeout.isZero()) {
      throw new IllegalArgumentException("invalid timeout " + timeout + ": expected a positive duration");
    }
    this.transport = transport;
    this.timeout = timeout;
    this.atLeast = requireNonNull(atLeast, "token");
    this.isConsistent = isConsistent;
    this.freshMapping = freshMapping;
    this.isView = isView;
  }

  /** Returns a builder whose defaults are the CLI's environment variables. */
  public static RemitBuilder builder() {
    return new RemitBuilder();
  }

  /** Returns a view whose reads are at least as fresh as a revision token, which can be empty. Views share the connections. */
  public Remit atLeast(String token) {
    Token before = Token.parse(atLeast);
    Token given = Token.parse(token);
    if (before != null && given != null && before.isComparableTo(given)) {
      return view(timeout, before.includes(given) ? atLeast : token, isConsistent);
    }
    return view(timeout, token.isEmpty() ? atLeast : token, isConsistent || !(token.isEmpty() || atLeast.isEmpty()));
  }

  /** Returns a view whose reads reflect every write that was acknowledged to any client. */
  public Remit consistent() {
    return view(timeout, atLeast, true);
  }

  /**
   * Returns a view for reads that follow a mapping's freshness query, which do not fail with {@code MAPPING_STALE} for that mapping. Pass
   * its name, "." if it has none, or {@link Authorizer#freshMapping}. With the empty string, the view has no exemption. Keep the view
   * only for one request.
   */
  public Remit withFreshMapping(String name) {
    return new Remit(transport, timeout, atLeast, isConsistent, FreshMapping.requireValid(name), true);
  }

  /** Returns a view with another limit for each call, including its retries. */
  public Remit withTimeout(Duration timeout) {
    return view(timeout, atLeast, isConsistent);
  }

  /** Reports whether a subject has a permission on a resource. */
  public boolean check(Subject subject, Check check) {
    if (check.expected != null || check.isReference()) {
      return checkMany(subject, List.of(check)).get(0);
    }
    Resource resource = check.resource();
    var request = subject.addTo(CheckPermissionRequest.newBuilder())
        .setProjectName(project())
        .addPermissions(check.permission)
        .addResourceUris(resource.path())
        .addAllParents(resource.parents())
        .putAllValues(resource.values());
    Read read = read();
    return read.observed(read.send(PermissionsServiceGrpc.getCheckMethod(), request.build()).getPassed());
  }

  /** Makes any number of checks for one subject, like {@link #checkMany(List)}. */
  public List<Boolean> checkMany(Subject subject, List<Check> checks) {
    return checkMany(checks.stream().map(check -> new Question(subject, check)).toList());
  }

  /** Makes any number of checks, and returns the decisions in order. If one is invalid, the error has its index as "question". */
  public List<Boolean> checkMany(List<Question> questions) {
    List<Boolean> expected = shadowDecisions(questions.stream().map(Question::check).toList());
    if (expected == null) {
      return decide(new RowChecks(), questions);
    }
    transport.shadow.run(() -> withTimeout(Shadow.TIMEOUT).decide(new RowChecks(), questions));
    return expected;
  }

  List<Boolean> decide(RowChecks rows, List<Question> questions) {
    return rows.decide(questions, states -> read().decide(states));
  }

  /** Returns the permissions that a subject has on a resource, sorted by name. */
  public List<String> heldPermissions(Subject subject, Resource resource) {
    var request = resource.addTo(subject.addTo(ListHeldPermissionsRequest.newBuilder()));
    request.setProjectName(project()).putAllValues(resource.values());
    var pages = read().pages(AccessServiceGrpc.getListHeldPermissionsMethod(), request.build(), PAGE_SIZE);
    return pages.stream().flatMap(page -> page.getPermissionsList().stream()).toList();
  }

  /**
   * Returns a decision with the grants that allow it, or the cause of its denial. Only the public message of that cause is safe to show to
   * the denied user. For a binding's row, it explains the stored state, unlike {@link Check#explain}.
   */
  public ExplainResponse explain(Subject subject, Check check) {
    Resource resource = check.resource();
    var request = resource.addTo(subject.addTo(ExplainRequest.newBuilder()));
    request.setProjectName(project()).setPermission(check.permission).putAllValues(resource.values());
    return read().send(AccessServiceGrpc.getExplainMethod(), request.build());
  }

  /**
   * Returns who passes a check, and why, with all pages in one response. An empty permission matches any.
   *
   * @throws RemitException with {@code STOPPED_RESOURCES} or {@code LIST_INCOMPLETE} if the list is not exact, unless an option accepts it
   */
  public ListHoldersResponse who(Check check, WhoOption... options) {
    return who(check, "", options);
  }

  /** Returns only the holders whose ID starts with a prefix, such as "user:", and grants to everyone. */
  public ListHoldersResponse who(Check check, String principalPrefix, WhoOption... options) {
    return Holders.read(this, check, principalPrefix, List.of(options));
  }

  /** Returns a filter for exactly the rows that checks allow. It grows with the subject's access: see {@link #listPage}. */
  public <R> ListFilter<R> listFilter(Subject subject, Listing<R> listing) {
    return listing.filterOf(exactFilter(subject, listing));
  }

  /**
   * Is like {@link #listFilter}, for a search index. It selects documents by their indexed fields, which can be stale.
   * {@link #listPage(Subject, Listing, Search, int, int)} also verifies the hits against your current rows.
   */
  public SearchFilter searchFilter(Subject subject, Listing<?> listing, SearchIndex index) {
    return SearchFilter.of(exactFilter(subject, listing.in(index)));
  }

  private GetListFilterResponse exactFilter(Subject subject, Listing<?> listing) {
    GetListFilterResponse response = listing.fetch(this, subject);
    if (response.getTooLarge()) {
      String cap = String.valueOf(listing.options.getMaxValues());
      String message = "the list filter is too large for the cap of " + cap + " values: fix a column, or use listPage";
      throw new RemitException(Code.RESOURCE_EXHAUSTED, "FILTER_TOO_LARGE", message, Map.of("limit", cap, "unit", "values"));
    }
    return response;
  }

  /**
   * Returns the next allowed rows of your query. A page with fewer rows than its size is the last. It costs about the same in a tenant of
   * any size: the query gets a list filter if that is small, and otherwise one for all of the tenant's rows. Every row is checked.
   */
  public <R, T extends R, C> List<T> listPage(Subject subject, Listing<R> listing, KeysetPage<R, T, C> page) {
    var source = new QuerySource<>(listing, page);
    new Pager<>(this, subject, listing).fill(source);
    return source.rows();
  }

  /**
   * Returns the best hits of a search whose rows are allowed, in the order of the search. A page with fewer results than its size is the
   * last. An index can be stale, so the current row decides: a hit is left out if its row is deleted or not allowed, or is no longer below
   * the listing's path, or has another value in a fixed column.
   *
   * @param size the number of results
   * @param offset the number of allowed hits before them. The sum of both is at most 10,000
   */
  public <R, H, K, T extends R> List<SearchResult<H, T>> listPage(
      Subject subject, Listing<R> listing, Search<H, K, T> search, int size, int offset) {
    var source = new SearchSource<R, H, K, T>(search, size, offset);
    new Pager<>(this, subject, listing.in(search.index)).fill(source);
    return source.page();
  }

  /** Starts a transaction, which sends nothing until its commit. */
  public Transaction transaction() {
    return new Transaction(this);
  }

  /** Starts the authorizer of one request, which is as fresh as a database with a mapping. */
  public AuthorizerBuilder authorizer(Subject subject, Database database) {
    return new AuthorizerBuilder(this, subject, requireNonNull(database, "database"));
  }

  /** Starts the authorizer of one request, for an application without a mapping. It does not wait for a relay. */
  public AuthorizerBuilder authorizerWithoutFreshness(Subject subject) {
    return new AuthorizerBuilder(this, subject, null);
  }

  /**
   * Returns a channel for the generated stubs, on the client's connections.
   *
   * <p>Unary calls have the API key, failover and revision tokens, and each occupies a thread. A write gets a request ID unless it has the
   * header {@code remit-request-id}. In the permissions, access, changes and history services, an empty project is the client's. A stream
   * has only the API key, and is not retried. Pass errors to {@link RemitException#from}.
   */
  public Channel channel() {
    return new StubChannel(this);
  }

  /** Returns the revision token of the latest write or consistent read, for {@link #atLeast} in another process, or the empty string. */
  public String token() {
    Token latest = transport.latest.get();
    return latest == null ? "" : latest.text();
  }

  /** Reports whether the client is in {@linkplain RemitBuilder#shadow shadow mode}. */
  public boolean isShadow() {
    return transport.settings.isShadow();
  }

  /** Closes the connections, which ends all views too. Closing a view does nothing. */
  @Override
  public void close() {
    if (!isView) {
      transport.agreements.send();
      transport.nodes.close();
    }
  }

  private Remit view(Duration timeout, String atLeast, boolean isConsistent) {
    return new Remit(transport, timeout, atLeast, isConsistent, freshMapping, true);
  }

  String project() {
    return transport.settings.project();
  }

  Read read() {
    return new Read(transport, atLeast, isConsistent, freshMapping, Call.after(timeout));
  }

  /** Returns the view for the calls after a response, which is already as fresh as this view. */
  Remit following(String token) {
    return view(timeout, token, false);
  }

  /** Reports whether the previous system decides a check. */
  boolean isInShadow(Check check) {
    return isShadow() && check.expected != null;
  }

  /** Returns null if remit decides. */
  @Nullable List<Boolean> shadowDecisions(List<Check> checks) {
    List<Boolean> expected = checks.stream().map(check -> check.expected).filter(Objects::nonNull).toList();
    if (!expected.isEmpty() && expected.size() != checks.size()) {
      throw RemitException.invalid("INCOMPLETE_REQUEST", "only some checks have an expected decision: pass one for each, or for none");
    }
    return isShadow() && !expected.isEmpty() ? expected : null;
  }
}
