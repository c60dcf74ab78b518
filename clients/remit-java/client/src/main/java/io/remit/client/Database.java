package io.remit.client;

import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;

/** Lends an {@link Authorizer} connections to the PostgreSQL server that has the mapped tables, which by default must be the primary. */
public interface Database {
  /**
   * Returns a database that takes a connection from a pool for each query. Pass the pool itself, not a proxy that joins transactions. If
   * requests already hold a connection, a burst can exhaust the pool.
   */
  static Database of(DataSource pool) {
    return new Database() {
      @Override
      public String query(Query query) throws SQLException {
        try (Connection connection = pool.getConnection()) {
          return query.runOn(connection);
        }
      }

      @Override
      public Connection connect() throws SQLException {
        return pool.getConnection();
      }
    };
  }

  /** Returns a database that queries in your transaction, which must be {@code READ COMMITTED}. */
  static Database of(Connection connection) {
    return query -> query.runOn(connection);
  }

  /** Runs a query on the connection that the request already holds, if there is one, so that it does not wait for its own pool. */
  String query(Query query) throws SQLException;

  /** Opens a second connection, to the primary and in no transaction, for when the request's own cannot see the latest commits. */
  default Connection connect() throws SQLException {
    throw new SQLException("this transaction is not READ COMMITTED, has altered a table, or is on a standby");
  }

  /** Writes an ORM's pending changes. Only the test fixture calls it. */
  default void flush() {}

  /** A query for one value. */
  @FunctionalInterface
  interface Query {
    /** Runs it, and leaves the connection open. */
    String runOn(Connection connection) throws SQLException;
  }
}
