package io.remit.client;

import static java.util.Objects.requireNonNull;

import io.grpc.Deadline;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicReference;

/** Allows one message a minute, for a problem that can affect every request. */
final class LogLimit {
  private static final Duration INTERVAL = Duration.ofMinutes(1);

  private final AtomicReference<Deadline> next = new AtomicReference<>(Call.after(Duration.ZERO));

  boolean tryAcquire() {
    Deadline due = requireNonNull(next.get());
    return due.isExpired() && next.compareAndSet(due, Call.after(INTERVAL));
  }
}
