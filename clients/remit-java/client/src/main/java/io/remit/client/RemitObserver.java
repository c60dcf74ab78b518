package io.remit.client;

import java.time.Duration;

/** Receives what a client does, for metrics. Its methods must be fast and thread-safe, and must not throw. */
public interface RemitObserver {
  /**
   * Reports a call, including its retries.
   *
   * @param method the API's method, or {@code Freshness} for an authorizer's wait for the relay
   * @param result {@code OK}, or the error's reason
   */
  default void onCall(String method, String result, Duration duration) {}

  /** Reports a node's decision. */
  default void onDecision(boolean isAllowed) {}

  /** Reports a call in shadow mode that failed or was skipped, so that its checks were not compared. */
  default void onShadowFailure() {}

  /** Reports that {@link AuthorizerBuilder#maxStaleness} has accepted a state that may lack a revocation of up to this age. */
  default void onStale(Duration age) {}
}
