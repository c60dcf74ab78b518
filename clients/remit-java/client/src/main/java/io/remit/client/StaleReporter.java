package io.remit.client;

import static java.util.Objects.requireNonNull;

import io.grpc.Deadline;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;

/** Reports each use of a staleness bound. Its warnings are rate-limited, because a relay that is down can affect every request. */
final class StaleReporter {
  private static final Duration WARNING_INTERVAL = Duration.ofMinutes(1);

  private final List<RemitObserver> observers;
  private final AtomicReference<Deadline> nextWarning = new AtomicReference<>(Call.after(Duration.ZERO));

  StaleReporter(List<RemitObserver> observers) {
    this.observers = observers;
  }

  void report(String scope, Duration age) {
    observers.forEach(observer -> observer.onStale(age));
    Deadline next = requireNonNull(nextWarning.get());
    if (next.isExpired() && nextWarning.compareAndSet(next, Call.after(WARNING_INTERVAL))) {
      String message = "the relay is up to {0} ms behind in {1}: maxStaleness accepts decisions that may lack a revocation";
      Remit.LOG.log(Level.WARNING, message, age.toMillis(), scope);
    }
  }
}
