package io.remit.spring;

import static java.util.Objects.requireNonNullElse;

import com.zaxxer.hikari.HikariDataSource;
import com.zaxxer.hikari.HikariPoolMXBean;
import com.zaxxer.hikari.util.Credentials;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/**
 * Derives a small pool from each HikariCP pool behind a {@code DataSource}. Nobody waits for anything else while holding one of its
 * connections, so it cannot deadlock.
 */
final class SidePools {
  private static final int MIN_SIZE = 2;
  /** A side pool has one connection for this many of its original. */
  private static final int SHARE = 4;
  private static final Duration IDLE_TIMEOUT = Duration.ofMinutes(1);
  /** By their originals. They are shared, because an application can create a {@link SpringDatabase} for each request. */
  private static final Map<HikariDataSource, HikariDataSource> ALL = new ConcurrentHashMap<>();

  private final DataSource source;
  private final Set<HikariDataSource> used = ConcurrentHashMap.newKeySet();

  SidePools(DataSource source) {
    this.source = source;
  }

  /** Returns the side pool for the thread's route, or null if that does not lead to HikariCP. */
  @Nullable DataSource current() throws SQLException {
    HikariDataSource original = original();
    if (original == null) {
      return null;
    }
    if (original.isClosed()) {
      throw new SQLException("the pool " + original.getPoolName() + " is closed");
    }
    if (used.add(original)) {
      closeOrphans();
    }
    return ALL.computeIfAbsent(original, SidePool::new);
  }

  boolean isOriginalExhausted() {
    HikariDataSource original = original();
    if (original == null) {
      return false;
    }
    HikariPoolMXBean started = original.getHikariPoolMXBean();
    return started != null && started.getActiveConnections() >= original.getMaximumPoolSize();
  }

  void close() {
    used.forEach(SidePools::closeSideOf);
    used.clear();
  }

  /** Asks each time, because a routing data source can have a pool for each tenant. */
  private @Nullable HikariDataSource original() {
    try {
      return source.isWrapperFor(HikariDataSource.class) ? source.unwrap(HikariDataSource.class) : null;
    } catch (SQLException | UnsupportedOperationException notUnwrappable) {
      return null;
    }
  }

  private void closeOrphans() {
    ALL.keySet().stream().filter(HikariDataSource::isClosed).forEach(SidePools::closeSideOf);
    used.removeIf(HikariDataSource::isClosed);
  }

  private static void closeSideOf(HikariDataSource original) {
    HikariDataSource side = ALL.remove(original);
    if (side != null) {
      side.close();
    }
  }

  /** Has the settings of its original, and asks that for the credentials, which can rotate. It starts with its first connection. */
  private static final class SidePool extends HikariDataSource {
    private final HikariDataSource original;

    SidePool(HikariDataSource original) {
      this.original = original;
      original.copyStateTo(this);
      setPoolName(requireNonNullElse(original.getPoolName(), "HikariPool") + "-remit");
      setMaximumPoolSize(Math.max(MIN_SIZE, original.getMaximumPoolSize() / SHARE));
      setMinimumIdle(0);
      setIdleTimeout(IDLE_TIMEOUT.toMillis());
      setInitializationFailTimeout(-1); // or it would open a connection only to close it
    }

    @Override
    public String getUsername() {
      return original.getUsername();
    }

    @Override
    public String getPassword() {
      return original.getPassword();
    }

    @Override
    public Credentials getCredentials() {
      return original.getCredentials();
    }
  }
}
