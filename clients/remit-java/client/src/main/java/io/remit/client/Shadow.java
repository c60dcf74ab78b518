package io.remit.client;

import io.grpc.Deadline;
import io.grpc.Status.Code;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;

/** Makes the calls whose failure must not affect the application. */
final class Shadow {
  static final Duration TIMEOUT = Duration.ofMillis(500);
  /** After a failure of the cluster, so that an outage does not slow down every request. */
  private static final Duration PAUSE = Duration.ofSeconds(5);

  private final List<RemitObserver> observers;
  private volatile Deadline resumes = Call.after(Duration.ZERO);

  Shadow(List<RemitObserver> observers) {
    this.observers = observers;
  }

  void run(Runnable call) {
    try {
      if (resumes.isExpired()) {
        call.run();
        return;
      }
    } catch (RuntimeException e) {
      Remit.LOG.log(Level.WARNING, "a check in shadow mode failed: {0}", e.toString());
      if (e instanceof RemitException failure && failure.code() != Code.INVALID_ARGUMENT && failure.code() != Code.CANCELLED) {
        resumes = Call.after(PAUSE);
      }
    }
    observers.forEach(RemitObserver::onShadowFailure);
  }
}
