package io.remit.spring;

import static java.util.Objects.requireNonNull;

import io.remit.client.Database;
import jakarta.persistence.EntityManager;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Optional;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.hibernate.Session;
import org.hibernate.engine.spi.SessionImplementor;
import org.springframework.jdbc.UncategorizedSQLException;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.orm.jpa.EntityManagerFactoryInfo;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Queries on the connection that the current transaction or entity manager holds, and otherwise borrows one for just that query. If each
 * request took a second one from the same pool, a burst would deadlock it. So with HikariCP, those come from a small pool of their own.
 *
 * <p>Define it as a bean if the mapped tables are not in your primary {@code DataSource}.
 */
public final class SpringDatabase implements Database, AutoCloseable {
  private static final boolean HAS_JPA = Stream.of("org.hibernate.Session", "org.springframework.orm.jpa.EntityManagerHolder")
      .allMatch(name -> ClassUtils.isPresent(name, SpringDatabase.class.getClassLoader()));

  private final DataSource pool;
  private final SecondConnections second;

  /** Creates one for the pool of the primary server, or for a {@code DataSource} that sends only read-only transactions elsewhere. */
  public SpringDatabase(DataSource pool) {
    this(pool, Duration.ofSeconds(2));
  }

  SpringDatabase(DataSource pool, Duration maxWait) {
    this.pool = unwrap(pool);
    this.second = new SecondConnections(this.pool, maxWait);
  }

  private static DataSource unwrap(DataSource pool) {
    return pool instanceof TransactionAwareDataSourceProxy proxy ? requireNonNull(proxy.getTargetDataSource()) : pool;
  }

  @Override
  public String query(Query query) {
    if (TransactionSynchronizationManager.hasResource(pool)) {
      return requireNonNull(new JdbcTemplate(pool).execute((ConnectionCallback<String>) query::runOn));
    }
    Optional<String> result = HAS_JPA ? Jpa.query(pool, query) : Optional.empty();
    return result.orElseGet(() -> queryOnBorrowed(query));
  }

  private String queryOnBorrowed(Query query) {
    try (Connection connection = borrow()) {
      return query.runOn(connection);
    } catch (SQLException e) {
      throw new UncategorizedSQLException("a query of remit", null, e);
    }
  }

  /** Borrows a connection for one short query, even if the thread holds the last one of the pool. The caller closes it. */
  public Connection borrow() throws SQLException {
    return mayWaitForItself() ? second.open() : pool.getConnection();
  }

  /** A request can hold a connection that is out of reach: that of a suspended transaction, or of a result that it is reading. */
  private boolean mayWaitForItself() {
    return TransactionSynchronizationManager.isSynchronizationActive() || second.isPoolExhausted();
  }

  @Override
  public Connection connect() throws SQLException {
    return second.open();
  }

  @Override
  public void flush() {
    if (HAS_JPA) {
      Jpa.flush(pool);
    }
  }

  /** Closes the pool of second connections, but not yours. Spring does that for a bean. */
  @Override
  public void close() {
    second.close();
  }

  /** Is loaded only if the application has Hibernate. */
  private static final class Jpa {
    static Optional<EntityManager> current(DataSource pool) {
      for (var bound : TransactionSynchronizationManager.getResourceMap().entrySet()) {
        if (bound.getKey() instanceof EntityManagerFactoryInfo factory && bound.getValue() instanceof EntityManagerHolder holder
            && factory.getDataSource() != null && unwrap(factory.getDataSource()).equals(pool)) {
          return Optional.of(holder.getEntityManager());
        }
      }
      return Optional.empty();
    }

    /** With open-in-view, it keeps a connection from its first query until the response ends. A check must not be that query. */
    private static boolean holdsConnection(EntityManager manager) {
      return manager.isJoinedToTransaction()
          || manager.unwrap(SessionImplementor.class).getJdbcCoordinator().getLogicalConnection().isPhysicallyConnected();
    }

    static Optional<String> query(DataSource pool, Query query) {
      return current(pool).filter(Jpa::holdsConnection).map(manager -> manager.unwrap(Session.class).doReturningWork(connection -> {
        try {
          return query.runOn(connection);
        } finally {
          if (!manager.isJoinedToTransaction() && !connection.getAutoCommit()) {
            connection.rollback(); // or the next transaction could not set its isolation level
          }
        }
      }));
    }

    static void flush(DataSource pool) {
      current(pool).filter(EntityManager::isJoinedToTransaction).ifPresent(EntityManager::flush);
    }
  }
}
