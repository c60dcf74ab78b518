package io.remit.spring;

import io.remit.client.Database;
import java.time.Duration;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/** Holds the database of the starter's authorizers, if they have one. What it has created closes with the context. */
final class FreshnessDatabase implements AutoCloseable {
  private final @Nullable Database database;
  private final Runnable closer;

  private FreshnessDatabase(@Nullable Database database, Runnable closer) {
    this.database = database;
    this.closer = closer;
  }

  static FreshnessDatabase none() {
    return new FreshnessDatabase(null, () -> {});
  }

  static FreshnessDatabase of(Database bean) {
    return new FreshnessDatabase(bean, () -> {});
  }

  static FreshnessDatabase of(@Nullable DataSource pool, Duration maxWait) {
    if (pool == null) {
      throw new IllegalStateException("remit finds no primary DataSource to ask whether the relay has caught up: define a SpringDatabase "
          + "bean or, if you have no mapping, set remit.freshness.enabled=false");
    }
    var database = new SpringDatabase(pool, maxWait);
    return new FreshnessDatabase(database, database::close);
  }

  @Nullable Database get() {
    return database;
  }

  @Override
  public void close() {
    closer.run();
  }
}
