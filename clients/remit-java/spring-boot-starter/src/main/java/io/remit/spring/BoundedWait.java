package io.remit.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTimeoutException;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Limits the wait for any pool, by an interrupt. On another thread, a routing data source could choose another tenant's database. */
final class BoundedWait {
  private BoundedWait() {}

  static Connection forConnection(Callable<Connection> pool, Duration limit) throws SQLException {
    // A cancelled task drops its result, which would leak a connection that arrives at the last moment.
    var borrowed = new AtomicReference<@Nullable Connection>();
    var failure = new AtomicReference<@Nullable Exception>();
    var task = new FutureTask<Boolean>(() -> {
      try {
        borrowed.set(pool.call());
      } catch (Exception e) {
        failure.set(e);
      }
    }, true);
    CompletableFuture.delayedExecutor(limit.toMillis(), TimeUnit.MILLISECONDS, Runnable::run).execute(() -> task.cancel(true));
    task.run();
    if (task.isCancelled()) {
      Thread.interrupted(); // run returns only after the interrupt, so none arrives later
    }
    Connection connection = borrowed.get();
    if (connection != null) {
      return connection;
    }
    if (task.isCancelled()) {
      throw new SQLTimeoutException("the pool had no second connection within " + limit.toMillis() + " ms");
    }
    throw new SQLException("cannot open a second connection: " + failure.get(), failure.get());
  }
}
