package io.remit.client;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;

/** Reports each use of a staleness bound. Its warnings are rate-limited, because a relay that is down can affect every request. */
final class StaleReporter {
  private final List<RemitObserver> observers;
  private final LogLimit limit = new LogLimit();

  StaleReporter(List<RemitObserver> observers) {
    this.observers = observers;
  }

  void report(String scope, Duration age) {
    observers.forEach(observer -> observer.onStale(age));
    if (limit.tryAcquire()) {
      String message = "the relay is up to {0} ms behind in {1}: maxStaleness accepts decisions that may lack a revocation";
      Remit.LOG.log(Level.WARNING, message, age.toMillis(), scope);
    }
  }
}
