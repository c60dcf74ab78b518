package io.remit.spring;

import static java.util.Objects.requireNonNull;

import io.remit.client.Database;
import jakarta.persistence.EntityManager;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Optional;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.hibernate.Session;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.orm.jpa.EntityManagerFactoryInfo;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Queries on the connection of the current transaction or entity manager. If each request took a second one, a burst would exhaust the
 * pool. Define it as a bean if the mapped tables are not in your primary {@code DataSource}.
 */
public final class SpringDatabase implements Database {
  private static final boolean HAS_JPA = Stream.of("org.hibernate.Session", "org.springframework.orm.jpa.EntityManagerHolder")
      .allMatch(name -> ClassUtils.isPresent(name, SpringDatabase.class.getClassLoader()));

  private final DataSource pool;

  /** Creates one for the pool of the primary server. */
  public SpringDatabase(DataSource pool) {
    this.pool = unwrap(pool);
  }

  private static DataSource unwrap(DataSource pool) {
    return pool instanceof TransactionAwareDataSourceProxy proxy ? requireNonNull(proxy.getTargetDataSource()) : pool;
  }

  @Override
  public String query(Query query) {
    Optional<String> result = HAS_JPA && !TransactionSynchronizationManager.hasResource(pool) ? Jpa.query(pool, query) : Optional.empty();
    return result.orElseGet(() -> requireNonNull(new JdbcTemplate(pool).execute((ConnectionCallback<String>) query::runOn)));
  }

  @Override
  public Connection connect() throws SQLException {
    return pool.getConnection();
  }

  @Override
  public void flush() {
    if (HAS_JPA) {
      Jpa.flush(pool);
    }
  }

  /** Is loaded only if the application has Hibernate. */
  private static final class Jpa {
    /** With open-in-view, it holds its connection between transactions. */
    static Optional<EntityManager> current(DataSource pool) {
      for (var bound : TransactionSynchronizationManager.getResourceMap().entrySet()) {
        if (bound.getKey() instanceof EntityManagerFactoryInfo factory && bound.getValue() instanceof EntityManagerHolder holder
            && factory.getDataSource() != null && unwrap(factory.getDataSource()).equals(pool)) {
          return Optional.of(holder.getEntityManager());
        }
      }
      return Optional.empty();
    }

    static Optional<String> query(DataSource pool, Query query) {
      return current(pool).map(manager -> manager.unwrap(Session.class).doReturningWork(connection -> {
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
