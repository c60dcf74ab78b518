package io.remit.spring;

import com.google.common.collect.Comparators;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.springframework.jdbc.datasource.ConnectionProxy;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/** Opens a connection to the primary server for a request that may hold one already, without the risk of a deadlock. */
final class SecondConnections {
  private static final boolean HAS_HIKARI =
      ClassUtils.isPresent("com.zaxxer.hikari.HikariDataSource", SecondConnections.class.getClassLoader());
  /** Even a request that does not wait for the relay needs the time to connect. */
  private static final Duration MIN_WAIT = Duration.ofSeconds(1);

  private final DataSource source;
  private final Duration maxWait;
  private final @Nullable SidePools sidePools;

  SecondConnections(DataSource source, Duration maxWait) {
    this.source = source;
    this.maxWait = Comparators.max(maxWait, MIN_WAIT);
    this.sidePools = HAS_HIKARI ? new SidePools(source) : null;
  }

  /** Routing data sources choose the standby by the thread's read-only flag, so that is off meanwhile. */
  Connection open() throws SQLException {
    boolean isReadOnly = TransactionSynchronizationManager.isCurrentTransactionReadOnly();
    TransactionSynchronizationManager.setCurrentTransactionReadOnly(false);
    try {
      DataSource side = sidePools == null ? null : sidePools.current();
      return side != null ? side.getConnection() : BoundedWait.forConnection(this::borrow, maxWait);
    } finally {
      TransactionSynchronizationManager.setCurrentTransactionReadOnly(isReadOnly);
    }
  }

  /** A lazy proxy would otherwise wait later, without a limit and with the read-only flag on again. */
  private Connection borrow() throws SQLException {
    Connection connection = source.getConnection();
    if (connection instanceof ConnectionProxy lazy) {
      lazy.getTargetConnection();
    }
    return connection;
  }

  /** Returns false for a pool that cannot tell. */
  boolean isPoolExhausted() {
    return sidePools != null && sidePools.isOriginalExhausted();
  }

  void close() {
    if (sidePools != null) {
      sidePools.close();
    }
  }
}
