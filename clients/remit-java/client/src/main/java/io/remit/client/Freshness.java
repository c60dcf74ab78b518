package io.remit.client;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import com.google.gson.JsonObject;
import io.grpc.Status.Code;
import io.remit.client.internal.Fixture;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Waits until the relay has delivered what was committed before an authorizer's first use. The rules are in the SQL function. */
final class Freshness {
  /**
   * Returns "standby" or NULL where the function would abort the application's transaction. The options travel in the horizon. Every
   * horizon has a snapshot, because the function of mapping format 1 fails open without one.
   */
  private static final String QUERY = """
      SELECT CASE
        WHEN pg_is_in_recovery() AND NOT ?::boolean THEN 'standby'
        WHEN current_setting('transaction_isolation') = 'read committed' THEN
          row_to_json("SCHEMA".freshness(?::text, ?::text, ?::text,
            '{"snapshot":"' || pg_current_snapshot()::text || '",' || ?::text))::text END""";
  private static final String STANDBY = "standby";
  private static final String STANDBY_ADVICE =
      "on a standby, it needs a connection to the primary; allowStandby accepts decisions that are only as fresh as the standby";
  private static final long FIRST_POLL_MILLIS = 5;
  private static final long MAX_POLL_MILLIS = 50;
  /** Lets a healthy relay deliver before a staleness bound applies. */
  private static final Duration BRIEF_WAIT = Duration.ofMillis(250);

  record Options(Remit remit, Subject subject, @Nullable Database database, Duration maxWait, boolean allowStale, Duration maxStaleness,
      boolean allowStandby, String schema) {}

  /** Which changes a request waits for. Each includes the ones before it. */
  enum Coverage {
    /** Enough to allow a check. */
    OWN_REVOCATIONS,
    /** Also new access: for a denial or a list. */
    OWN_CHANGES,
    /** Of all users: for a token or a refresh. */
    ALL_CHANGES
  }

  private final Options options;
  private final Remit remit;
  /** Unlike a monitor, it does not pin a virtual thread while that waits. */
  private final ReentrantLock lock = new ReentrantLock();
  /** The paths for which the request has finished waiting. */
  private final Map<String, Coverage> scopes = new HashMap<>();
  private String token = "";
  private JsonObject horizon = new JsonObject();
  private Duration waited = Duration.ZERO;
  private volatile String fixtureRows = "";
  /** Only an accepted result of the query supplies it. */
  private volatile String mapping = "";
  volatile boolean isPending;
  volatile Duration staleness = Duration.ZERO;

  Freshness(Options options) {
    this.options = options;
    this.remit = options.remit.withFreshMapping(""); // only its own query exempts an authorizer from a lag bound
  }

  /** Calls remit with a token that is fresh for some paths. In shadow mode, it leaves the application's database alone. */
  <T> T read(List<String> paths, boolean isShadow, Function<Remit, T> call) {
    Database database = options.database;
    Fixture fixture = remit.transport.settings.fixture();
    if (fixture != null) {
      if (database == null) {
        throw MappingReporter.ignoredInTest();
      }
      if (fixtureRows.isEmpty()) {
        fixtureRows = fixture.read(database, options.allowStandby);
      }
      return fixture.with(fixtureRows, fresh -> call.apply(remit.atLeast(fresh)));
    }
    if (database == null) {
      Remit client = isShadow ? remit.withTimeout(Shadow.TIMEOUT) : remit;
      T result = call.apply(client);
      remit.transport.mappingReporter.reportIfMapped();
      return result;
    }
    if (isShadow) {
      return call.apply(remit.withTimeout(Shadow.TIMEOUT));
    }
    return readAt(cover(paths, Coverage.OWN_CHANGES), call);
  }

  /** Calls remit with a token, and rejects the result if remit has been restored since that token. */
  <T> T readAt(String fresh, Function<Remit, T> call) {
    Token sent = Token.parse(fresh);
    T result = call.apply(remit.atLeast(fresh).withFreshMapping(mapping));
    // After a restore, the client has replaced the token with a consistent read, and has kept the token of that.
    Token own = remit.transport.latest.get();
    if (sent != null && own != null && !sent.isComparableTo(own) && !options.allowStale) {
      throw relayBehind("has not repaired remit since a restore");
    }
    return result;
  }

  /** Makes no call, so it cannot notice a restore. */
  String tokenFor(String tenant) {
    return hasRelay() ? cover(List.of(tenant), Coverage.ALL_CHANGES) : read(List.of(), false, fresh -> fresh.atLeast);
  }

  String mappingFor(String tenant) {
    if (hasRelay()) {
      cover(List.of(tenant), Coverage.ALL_CHANGES);
    }
    return mapping;
  }

  boolean hasRelay() {
    return options.database != null && remit.transport.settings.fixture() == null;
  }

  /** Waits for the tenants that it has not yet waited for, and returns the token. It needs a relay. */
  String cover(List<String> paths, Coverage needed) {
    Database database = requireNonNull(options.database);
    lock.lock();
    try {
      for (String path : paths) {
        if (covering(path, needed) == null) {
          String valid = Names.requirePath(path, true); // the function's error would abort the application's transaction
          if (needed != Coverage.ALL_CHANGES) { // a token or a refresh makes no call
            remit.transport.outage.throwIfRejecting(); // before it takes a connection
          }
          extend(database, valid, needed);
        }
      }
      return token;
    } finally {
      lock.unlock();
    }
  }

  /** Returns the nearest scope on or above a path that has reached a coverage. */
  private @Nullable String covering(String path, Coverage needed) {
    for (int end = path.length(); end > 0; end = path.lastIndexOf('/', end - 1)) {
      String scope = path.substring(0, end);
      if (hasReached(scope, needed)) {
        return scope;
      }
    }
    return hasReached("/", needed) ? "/" : null;
  }

  private boolean hasReached(String scope, Coverage needed) {
    Coverage reached = scopes.get(scope);
    return reached != null && reached.compareTo(needed) >= 0;
  }

  /** A query that is only for new access may fail, because the application's transaction may have ended. */
  private void extend(Database database, String path, Coverage needed) {
    try {
      FreshnessAnswer found = remit.transport.observe("Freshness", () -> await(database, path, needed));
      accept(found, needed);
    } catch (RemitException e) {
      String earlier = covering(path, Coverage.OWN_REVOCATIONS);
      if (earlier == null || needed != Coverage.OWN_CHANGES || !e.reason().equals("FRESHNESS_UNKNOWN") || Call.isCancelled()) {
        throw e;
      }
      scopes.put(earlier, needed);
    }
  }

  private FreshnessAnswer await(Database database, String path, Coverage needed) {
    for (long pause = FIRST_POLL_MILLIS; ; pause = Math.min(2 * pause, MAX_POLL_MILLIS)) {
      long began = System.nanoTime();
      FreshnessAnswer found = FreshnessAnswer.parse(query(database, path, needed));
      horizon = found.horizon();
      Duration limit = waitLimit(found, needed);
      if (waited.compareTo(limit) >= 0 || Call.isCancelled()) {
        if (found.revoking() && !options.allowStale && !isWithinBound(found)) {
          throw relayBehind("has not delivered a change that may revoke access in " + found.scope() + exceededBound(found));
        }
        return found;
      }
      Call.sleep(Math.min(pause, limit.minus(waited).toMillis() + 1));
      waited = waited.plusNanos(System.nanoTime() - began);
    }
  }

  /** Returns the request's total wait after which a result is final. */
  private Duration waitLimit(FreshnessAnswer found, Coverage needed) {
    if (isWithinBound(found)) {
      return options.maxWait.compareTo(BRIEF_WAIT) < 0 ? options.maxWait : BRIEF_WAIT;
    }
    if (found.revoking() && !options.allowStale) {
      return options.maxWait;
    }
    if (found.recent() && (found.revoking() || needed != Coverage.OWN_REVOCATIONS)) {
      return options.maxWait.dividedBy(2); // the rest is for revocations in other tenants
    }
    return Duration.ZERO;
  }

  private boolean isWithinBound(FreshnessAnswer found) {
    Duration age = found.staleness();
    return age != null && !options.maxStaleness.isZero() && age.compareTo(options.maxStaleness) <= 0;
  }

  private String exceededBound(FreshnessAnswer found) {
    if (options.maxStaleness.isZero()) {
      return "";
    }
    Duration age = found.staleness();
    String shown = age == null ? "unknown" : String.format(Locale.ROOT, "up to %.1f s", age.toMillis() / 1000.0);
    return " (its age is " + shown + ", and maxStaleness is " + options.maxStaleness + ")";
  }

  private void accept(FreshnessAnswer found, Coverage needed) {
    if (isWithinBound(found)) {
      Duration age = requireNonNull(found.staleness());
      if (age.compareTo(staleness) > 0) {
        staleness = age;
      }
      remit.transport.staleReporter.report(found.scope(), age);
    }
    // A pool can spread queries over standbys that lag by different amounts.
    Token known = Token.parse(token);
    Token offered = Token.parse(found.token());
    if (known == null || offered == null || !known.includes(offered)) {
      token = found.token();
    }
    mapping = found.mapping();
    boolean isDenialFinal = waited.compareTo(waitLimit(found, Coverage.OWN_CHANGES)) >= 0;
    Coverage widest = found.coversAllUsers() ? Coverage.ALL_CHANGES : Coverage.OWN_CHANGES;
    Coverage reached = isDenialFinal && needed != Coverage.ALL_CHANGES ? widest : needed;
    if (!hasReached(found.scope(), reached)) {
      scopes.put(found.scope(), reached);
    }
    if (found.pending()) {
      isPending = true;
    }
  }

  private String query(Database database, String path, Coverage needed) {
    String advice = "it must be the primary PostgreSQL server, after remit deploy; a test needs @RemitTest with a mapping";
    try {
      String result = database.query(connection -> queryOn(connection, path, needed));
      if (result.equals(STANDBY) || result.isEmpty() || result.contains("\"scope\":null")) {
        advice = result.equals(STANDBY)
            ? STANDBY_ADVICE
            : "this transaction needs a second connection, unless you call refresh(tenant) before it";
        try (Connection second = database.connect()) {
          result = queryReadCommitted(second, path, needed);
        }
      }
      if (result.equals(STANDBY)) {
        advice = STANDBY_ADVICE;
        throw new SQLException("every connection goes to a standby");
      }
      return result;
    } catch (SQLException | RuntimeException e) {
      if (options.allowStandby && e.toString().contains("not a standby")) {
        advice = "allowStandby needs a newer schema: run remit sync init --mapping FILE on the primary";
      }
      var failure = new RemitException(Code.UNAVAILABLE, "FRESHNESS_UNKNOWN", "cannot ask the database whether the relay has caught up: "
          + e.getMessage() + " (" + advice + ")");
      failure.initCause(e);
      throw failure;
    }
  }

  private String queryReadCommitted(Connection connection, String path, Coverage needed) throws SQLException {
    boolean autoCommit = connection.getAutoCommit();
    connection.setAutoCommit(false);
    try (Statement statement = connection.createStatement()) {
      statement.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED");
      return queryOn(connection, path, needed);
    } finally {
      connection.rollback();
      connection.setAutoCommit(autoCommit);
    }
  }

  private String queryOn(Connection connection, String path, Coverage needed) throws SQLException {
    try (PreparedStatement statement = connection.prepareStatement(QUERY.replace("SCHEMA", options.schema.replace("\"", "\"\"")))) {
      statement.setQueryTimeout((int) Math.min(remit.timeout.toSeconds() + 1, Integer.MAX_VALUE));
      statement.setBoolean(1, options.allowStandby);
      statement.setString(2, path);
      statement.setString(3, options.subject.isEveryone() ? "*" : options.subject.principal());
      statement.setString(4, requireNonNullElse(options.subject.actor(), ""));
      statement.setString(5, horizonTail(needed));
      try (ResultSet row = statement.executeQuery()) {
        return row.next() ? requireNonNullElse(row.getString(1), "") : "";
      }
    }
  }

  /** Completes the JSON object that the query begins. The last duplicate key wins, so the request's first snapshot stays. */
  private String horizonTail(Coverage needed) {
    JsonObject members = horizon.deepCopy();
    members.addProperty("own", needed != Coverage.ALL_CHANGES);
    members.addProperty("standby", options.allowStandby);
    members.addProperty("staleness", !options.maxStaleness.isZero());
    return members.toString().substring(1);
  }

  private static RemitException relayBehind(String problem) {
    return new RemitException(Code.UNAVAILABLE, "RELAY_BEHIND", "the relay " + problem + ": run remit sync status");
  }
}
