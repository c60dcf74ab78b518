package io.remit.client;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.grpc.Status.Code;
import io.remit.client.internal.Fixture;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Waits until the relay has delivered what was committed before an authorizer's first use. The rules are in the SQL function. */
final class Freshness {
  /** Returns NULL where the function would abort the application's transaction, or cannot tell. */
  private static final String QUERY = """
      SELECT CASE WHEN current_setting('transaction_isolation') = 'read committed' THEN
        (SELECT to_json(f)::text FROM "SCHEMA".freshness(?::text, ?::text, ?::text, ?::text) f WHERE scope IS NOT NULL) END""";
  private static final long FIRST_POLL_MILLIS = 5;
  private static final long MAX_POLL_MILLIS = 50;

  record Options(Remit remit, Subject subject, @Nullable Database database, Duration maxWait, boolean allowStale, String schema) {}

  private final Options options;
  private final Remit remit;
  /** Unlike a monitor, it does not pin a virtual thread while that waits. */
  private final ReentrantLock lock = new ReentrantLock();
  private final List<String> scopes = new ArrayList<>();
  private String token = "";
  private String horizon = "";
  private Duration waited = Duration.ZERO;
  private volatile String fixtureRows = "";
  volatile boolean isPending;

  Freshness(Options options) {
    this.options = options;
    this.remit = options.remit;
  }

  /** Calls remit with a token that is fresh for some paths. In shadow mode, it leaves the application's database alone. */
  <T> T read(List<String> paths, boolean isShadow, Function<Remit, T> call) {
    Database database = options.database;
    Fixture fixture = remit.transport.settings.fixture();
    if (database != null && fixture != null) {
      if (fixtureRows.isEmpty()) {
        fixtureRows = fixture.read(database);
      }
      return fixture.with(fixtureRows, fresh -> call.apply(remit.atLeast(fresh)));
    }
    if (database == null || isShadow) {
      return call.apply(isShadow ? remit.withTimeout(Shadow.TIMEOUT) : remit);
    }
    String fresh = cover(database, paths);
    Token sent = Token.parse(fresh);
    T result = call.apply(remit.atLeast(fresh));
    // After a restore, the client has replaced the token with a consistent read, and has kept the token of that.
    Token own = remit.transport.latest.get();
    if (sent != null && own != null && !sent.isComparableTo(own) && !options.allowStale) {
      throw relayBehind("has not repaired remit since a restore");
    }
    return result;
  }

  /** Makes no call, so it cannot notice a restore. */
  String tokenFor(String tenant) {
    boolean hasRelay = options.database != null && remit.transport.settings.fixture() == null;
    return hasRelay ? cover(requireNonNull(options.database), List.of(tenant)) : read(List.of(), false, fresh -> fresh.atLeast);
  }

  private String cover(Database database, List<String> paths) {
    lock.lock();
    try {
      for (String path : paths) {
        if (scopes.stream().noneMatch(scope -> scope.equals("/") || (path + "/").startsWith(scope + "/"))) {
          String valid = Names.requirePath(path, true); // the function's error would abort the application's transaction
          FreshnessAnswer found = remit.transport.observe("Freshness", () -> await(database, valid));
          token = found.token();
          scopes.add(found.scope());
          if (found.pending()) {
            isPending = true;
          }
        }
      }
      return token;
    } finally {
      lock.unlock();
    }
  }

  private FreshnessAnswer await(Database database, String path) {
    for (long pause = FIRST_POLL_MILLIS; ; pause = Math.min(2 * pause, MAX_POLL_MILLIS)) {
      long began = System.nanoTime();
      FreshnessAnswer found = FreshnessAnswer.parse(query(database, path));
      horizon = found.horizon();
      boolean mustWait = found.revoking() && !options.allowStale;
      // New access leaves half of the time for revocations in other tenants.
      Duration limit = mustWait ? options.maxWait : found.recent() ? options.maxWait.dividedBy(2) : Duration.ZERO;
      if (waited.compareTo(limit) >= 0 || Call.isCancelled()) {
        if (mustWait) {
          throw relayBehind("has not delivered a change that may revoke access in " + found.scope());
        }
        return found;
      }
      Call.sleep(Math.min(pause, limit.minus(waited).toMillis() + 1));
      waited = waited.plusNanos(System.nanoTime() - began);
    }
  }

  private String query(Database database, String path) {
    String advice = "it must be the primary PostgreSQL server, after remit sync init; a test needs @RemitTest with a mapping";
    try {
      String result = database.query(connection -> queryOn(connection, path));
      if (result.isEmpty()) {
        advice = "this transaction needs a second connection, unless you call refresh(tenant) before it";
        try (Connection second = database.connect()) {
          result = queryReadCommitted(second, path);
        }
      }
      return result;
    } catch (SQLException | RuntimeException e) {
      var failure = new RemitException(Code.UNAVAILABLE, "FRESHNESS_UNKNOWN", "cannot ask the database whether the relay has caught up: "
          + e.getMessage() + " (" + advice + ")");
      failure.initCause(e);
      throw failure;
    }
  }

  private String queryReadCommitted(Connection connection, String path) throws SQLException {
    boolean autoCommit = connection.getAutoCommit();
    connection.setAutoCommit(false);
    try (Statement statement = connection.createStatement()) {
      statement.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED");
      return queryOn(connection, path);
    } finally {
      connection.rollback();
      connection.setAutoCommit(autoCommit);
    }
  }

  private String queryOn(Connection connection, String path) throws SQLException {
    try (PreparedStatement statement = connection.prepareStatement(QUERY.replace("SCHEMA", options.schema.replace("\"", "\"\"")))) {
      statement.setQueryTimeout((int) Math.min(remit.timeout.toSeconds() + 1, Integer.MAX_VALUE));
      statement.setString(1, path);
      statement.setString(2, options.subject.isEveryone() ? "*" : options.subject.principal());
      statement.setString(3, requireNonNullElse(options.subject.actor(), ""));
      statement.setString(4, horizon);
      try (ResultSet row = statement.executeQuery()) {
        return row.next() ? requireNonNullElse(row.getString(1), "") : "";
      }
    }
  }

  private static RemitException relayBehind(String problem) {
    return new RemitException(Code.UNAVAILABLE, "RELAY_BEHIND", "the relay " + problem + ": run remit sync status");
  }
}
