package io.remit.client;

import access.v1.AccessServiceOuterClass.ExplainResponse;
import io.remit.client.Freshness.Coverage;
import io.remit.client.internal.EntityDetector;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import permio.permissions.v1.Permissions.Link;

/** Remembers decisions, and leaves the database to {@link Freshness}. */
final class RequestAuthorizer implements Authorizer {
  /** Bounds the memory of an authorizer in a batch job. */
  private static final int MAX_DECISIONS = 100_000;

  /** A decision from shadow mode may be stale, so no enforced check finds it. */
  private record Key(String permission, String path, List<Link> parents, Map<String, String> values, boolean isShadow) {}

  /** Shadow mode reports a mismatch only once. */
  private record Decision(boolean isAllowed, boolean isReported) {}

  /** A refresh replaces it, so that a call in flight adds nothing to the new one. */
  private record State(Freshness freshness, RowChecks rows, Map<Key, Decision> decisions) {}

  /** A check that must be sent, with its index in the caller's list. */
  private record OpenCheck(int index, Key key, Check check) {}

  private final Freshness.Options options;
  private final Remit remit;
  private final Map<String, Object> values;
  private final Function<String, RuntimeException> denial;
  private final EntityDetector entities;
  private volatile State state;

  RequestAuthorizer(Freshness.Options options, Map<String, Object> values, Function<String, RuntimeException> denial,
      EntityDetector entities) {
    this.options = options;
    this.remit = options.remit();
    this.values = values;
    this.denial = denial;
    this.entities = entities;
    refresh();
  }

  @Override
  public boolean check(Check check) {
    return checkMany(List.of(check)).get(0);
  }

  @Override
  public List<Boolean> checkMany(List<Check> checks) {
    List<Boolean> expected = remit.shadowDecisions(checks);
    if (expected == null) {
      return decide(checks, false);
    }
    remit.transport.shadow.run(() -> decide(checks, true));
    return expected;
  }

  @Override
  public void require(Check check) {
    if (!check(check)) {
      throw denial.apply("access denied: " + check.permission + " is required");
    }
  }

  /** Makes the check first, so that it waits, fails and remembers exactly as a check does. */
  @Override
  public ExplainedDecision explain(Check check) {
    boolean allowed = check(check);
    if (remit.isInShadow(check)) {
      return ExplainedDecision.inShadowMode(allowed);
    }
    State current = state;
    return ExplainedDecision.of(allowed, current.rows.statesOf(check), each -> explanation(current.freshness, each, allowed));
  }

  /** Reads a state that is as fresh as the one that has decided the check. */
  private ExplainResponse explanation(Freshness freshness, Check check, boolean allowed) {
    remit.transport.outage.throwIfRejecting(); // a remembered check has not noticed an outage
    Resource resource = resourceOf(check, 0);
    List<String> paths = pathsOf(resource.path(), resource.parents());
    Function<Remit, ExplainResponse> call = fresh -> fresh.explain(options.subject(), Check.of(check.permission, resource));
    if (allowed && freshness.hasRelay()) {
      return freshness.readAt(freshness.cover(paths, Coverage.OWN_REVOCATIONS), call);
    }
    return freshness.read(paths, false, call);
  }

  @Override
  public <R> List<Set<Permission<R>>> permissions(ResourceType<R> type, List<? extends R> rows) {
    var decisions = decide(allChecks(type, rows), false).iterator();
    var all = new ArrayList<Set<Permission<R>>>();
    while (all.size() < rows.size()) {
      var held = new LinkedHashSet<>(type.permissions());
      held.removeIf(permission -> !decisions.next());
      all.add(held);
    }
    return all;
  }

  @Override
  public <R> void prefetch(ResourceType<R> type, List<? extends R> rows) {
    if (remit.isShadow()) {
      remit.transport.shadow.run(() -> decide(allChecks(type, rows), true));
    } else {
      decide(allChecks(type, rows), false);
    }
  }

  private static <R> List<Check> allChecks(ResourceType<R> type, List<? extends R> rows) {
    var checks = new ArrayList<Check>();
    for (R row : rows) {
      Check check = Check.ofRow("", type, row, /* isUnsaved= */ false);
      type.permissions().forEach(permission -> checks.add(check.withPermission(permission.name())));
    }
    return checks;
  }

  private List<Boolean> decide(List<Check> checks, boolean isShadow) {
    State current = state;
    checks.forEach(check -> rejectEntity(check.object()));
    List<Question> questions = checks.stream().map(check -> new Question(options.subject(), check)).toList();
    return current.rows.decide(questions, states -> decideStates(current, states.stream().map(Question::check).toList(), isShadow));
  }

  /** A binding passes a reference in place of its entity. */
  private void rejectEntity(@Nullable Object row) {
    if (row != null && entities.isEntity(row)) {
      throw RemitException.invalid("INVALID_ROW", "cannot check the entity " + row.getClass().getName() + " by its getters, which a "
          + "request can set: declare an EntityBinding bean for it, and use hasPermission or that binding's methods, such as on");
    }
  }

  /** Sends the checks that it does not remember, and those whose mismatch a node must record. */
  private List<Boolean> decideStates(State current, List<Check> checks, boolean isShadow) {
    if (current.decisions.size() > MAX_DECISIONS) {
      current.decisions.clear();
    }
    var all = new ArrayList<Boolean>();
    var open = new ArrayList<OpenCheck>();
    for (Check check : checks) {
      Resource resource = resourceOf(check, all.size());
      var key = new Key(check.permission, resource.path(), resource.parents(), resource.values(), isShadow);
      Decision known = current.decisions.get(key);
      if (known != null && check.expected != null && check.expected == known.isAllowed) {
        remit.transport.agreements.count();
      } else if (known == null || (check.expected != null && !known.isReported)) {
        open.add(new OpenCheck(all.size(), key, new Check(check.permission, check.expected, () -> resource)));
      }
      all.add(known != null && known.isAllowed);
    }
    if (!open.isEmpty()) {
      var results = ask(current.freshness, open, isShadow).iterator();
      for (OpenCheck sent : open) {
        Boolean expected = sent.check.expected;
        boolean allowed = results.next();
        boolean isMismatch = expected != null && expected != allowed;
        all.set(sent.index, allowed);
        current.decisions.put(sent.key, new Decision(allowed, isShadow && isMismatch));
      }
    }
    return all;
  }

  /** Sends checks, and waits for new access only if remit denies one. */
  private List<Boolean> ask(Freshness freshness, List<OpenCheck> open, boolean isShadow) {
    // A node would record a provisional denial as a mismatch.
    boolean isCompared = open.stream().anyMatch(each -> each.check.expected != null);
    if (isCompared || isShadow || !freshness.hasRelay()) {
      return freshness.read(pathsOf(open), isShadow, fresh -> send(fresh, open));
    }
    String token = freshness.cover(pathsOf(open), Coverage.OWN_REVOCATIONS);
    List<Boolean> results = freshness.readAt(token, fresh -> send(fresh, open));
    List<OpenCheck> denied = IntStream.range(0, open.size()).filter(i -> !results.get(i)).mapToObj(open::get).toList();
    if (denied.isEmpty()) {
      return results;
    }
    String laterToken = freshness.cover(pathsOf(denied), Coverage.OWN_CHANGES);
    if (laterToken.equals(token)) {
      return results;
    }
    var retried = freshness.readAt(laterToken, fresh -> send(fresh, denied)).iterator();
    var merged = new ArrayList<Boolean>();
    for (boolean allowed : results) {
      merged.add(allowed || retried.next());
    }
    return merged;
  }

  private static List<String> pathsOf(List<OpenCheck> open) {
    return open.stream().flatMap(each -> pathsOf(each.key.path, each.key.parents).stream()).toList();
  }

  private static List<String> pathsOf(String path, List<Link> parents) {
    var paths = new ArrayList<String>();
    paths.add(path);
    parents.forEach(link -> paths.add(link.getParentUri()));
    return paths;
  }

  private Resource resourceOf(Check check, int index) {
    try {
      return check.resource().withRequestValues(own -> own.withDefaults(values));
    } catch (RemitException e) {
      throw e.with("question", index);
    }
  }

  private List<Boolean> send(Remit fresh, List<OpenCheck> open) {
    List<Question> questions = open.stream().map(each -> new Question(options.subject(), each.check)).toList();
    try {
      return fresh.read().decide(questions);
    } catch (RemitException e) {
      String sent = e.metadata().get("question");
      throw sent == null ? e : e.with("question", open.get(Integer.parseInt(sent)).index);
    }
  }

  @Override
  public <R> ListFilter<R> listFilter(Listing<R> listing) {
    return list(listing, (fresh, complete) -> fresh.listFilter(options.subject(), complete));
  }

  @Override
  public <R, T extends R, C> List<T> listPage(Listing<R> listing, KeysetPage<R, T, C> page) {
    var withoutEntities = new KeysetPage<R, T, C>(page.size(), page.after(), page.cursor(), (filter, after, limit) -> {
      List<T> rows = page.query().rows(filter, after, limit);
      rows.forEach(this::rejectEntity);
      return rows;
    });
    return list(listing, (fresh, complete) -> fresh.listPage(options.subject(), complete, withoutEntities));
  }

  @Override
  public SearchFilter searchFilter(Listing<?> listing, SearchIndex index) {
    return list(listing, (fresh, complete) -> fresh.searchFilter(options.subject(), complete, index));
  }

  @Override
  public <R, H, K, T extends R> List<SearchResult<H, T>> listPage(Listing<R> listing, Search<H, K, T> search, int size, int offset) {
    Search<H, K, T> withoutEntities = search.mapRows(row -> {
      rejectEntity(row);
      return row;
    });
    return list(listing, (fresh, complete) -> fresh.listPage(options.subject(), complete, withoutEntities, size, offset));
  }

  private <R, T> T list(Listing<R> listing, BiFunction<Remit, Listing<R>, T> call) {
    var complete = new Listing<>(listing.permission, listing.options, listing.values.withDefaults(values));
    String scope = listing.permission.type.templates.scopeOf(listing.options.getBelow());
    return state.freshness.read(List.of(scope), false, fresh -> call.apply(fresh, complete));
  }

  @Override
  public String token(String tenant) {
    return state.freshness.tokenFor(tenant);
  }

  @Override
  public String freshMapping(String tenant) {
    return state.freshness.mappingFor(tenant);
  }

  @Override
  public void refresh() {
    state = new State(new Freshness(options), new RowChecks(), new ConcurrentHashMap<>());
  }

  @Override
  public boolean refresh(String tenant) {
    refresh();
    Freshness freshness = state.freshness;
    if (!remit.isShadow()) {
      freshness.tokenFor(tenant);
    }
    return !freshness.isPending;
  }

  @Override
  public Duration staleness() {
    return state.freshness.staleness;
  }
}
