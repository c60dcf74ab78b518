package io.remit.junit;

import static java.util.Objects.requireNonNullElse;

import io.grpc.Status.Code;
import io.remit.client.Database;
import io.remit.client.RemitException;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;

/** Finds the connections on which the fixture works, but the freshness query of production would not. */
record ConnectionCheck(Database database, boolean allowStandby) {
  private static final String STANDBY = "SELECT CASE WHEN pg_is_in_recovery() AND NOT ?::boolean THEN 'the database is a standby' END";
  private static final String ISOLATION = """
      SELECT 'this transaction is ' || upper(nullif(current_setting('transaction_isolation'), ?)) || ', and not READ COMMITTED'""";
  /** LOCK TABLE alone writes no catalog row, and does no harm. */
  private static final String ALTERED = """
      SELECT 'this transaction has altered or truncated the mapped table ' || min(c.oid::regclass::text)
      FROM pg_locks l
      JOIN pg_class c ON c.oid = l.relation
      WHERE l.pid = pg_backend_pid()
        AND l.mode IN ('AccessExclusiveLock', 'ShareRowExclusiveLock')
        AND coalesce(pg_partition_root(c.oid), c.oid::regclass) IN (
          SELECT to_regclass(format('%I.%I', value ->> 'Schema', value ->> 'Name')) FROM json_each(?::text::json -> 'Catalog'))
        AND 0 >= ANY (
          SELECT age(c.xmin)
          UNION ALL SELECT age(xmin) FROM pg_attribute WHERE attrelid = c.oid)""";

  void requirePostgres() {
    String product = query(connection -> connection.getMetaData().getDatabaseProductName());
    if (!product.equals("PostgreSQL")) {
      throw new IllegalStateException("the mapping of @RemitTest needs PostgreSQL, but the database is " + product + ": run this test on "
          + "PostgreSQL, in a slice with @AutoConfigureTestDatabase(replace = NONE), or else omit the mapping, set "
          + "remit.freshness.enabled=false and grant access in the test");
    }
  }

  void requireUsable(String catalog) {
    String problem = query(connection -> problemOf(connection, catalog));
    if (problem.isEmpty()) {
      return;
    }
    String obstacle = obstacleToSecondConnection();
    if (!obstacle.isEmpty()) {
      throw new RemitException(Code.UNAVAILABLE, "FRESHNESS_UNKNOWN", "with a relay, the freshness query would fail, because " + problem
          + ", and a second connection does not help (" + obstacle + "): give the authorizer a pool of the primary server");
    }
  }

  /** Returns why the query would need a second connection, or the empty string. */
  private String problemOf(Connection connection, String catalog) throws SQLException {
    String problem = text(connection, STANDBY, String.valueOf(allowStandby));
    if (problem.isEmpty()) {
      problem = text(connection, ISOLATION, "read committed");
    }
    if (problem.isEmpty()) {
      problem = text(connection, ALTERED, catalog);
    }
    return problem;
  }

  private String obstacleToSecondConnection() {
    try (Connection second = database.connect()) {
      return text(second, STANDBY, String.valueOf(allowStandby));
    } catch (SQLException e) {
      return String.valueOf(e.getMessage());
    }
  }

  private String query(Database.Query query) {
    try {
      return database.query(query);
    } catch (SQLException e) {
      throw new IllegalStateException("cannot read the mapped tables: " + e.getMessage(), e);
    }
  }

  private static String text(Connection connection, String sql, String parameter) throws SQLException {
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      statement.setString(1, parameter);
      try (ResultSet row = statement.executeQuery()) {
        return row.next() ? requireNonNullElse(row.getString(1), "") : "";
      }
    }
  }
}
