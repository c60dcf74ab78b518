package io.remit.client;

import io.grpc.Status.Code;

/** What a failed attempt says about its node, for an {@link Outage}. */
enum Evidence {
  INCONCLUSIVE,
  NODE_IS_UP,
  NODE_IS_DOWN;

  /** An attempt that was cut short has not had its full timeout. */
  static Evidence of(RemitException error, boolean isCutShort) {
    if (Call.isNoResponse(error)) {
      boolean isThrottled = error.getMessage().contains("HTTP status code 429"); // gRPC reports a proxy's 429 as UNAVAILABLE
      return isCutShort || isThrottled ? INCONCLUSIVE : NODE_IS_DOWN;
    }
    if (error.is("")) { // from a proxy
      return INCONCLUSIVE;
    }
    boolean isUnavailable = error.code() == Code.UNAVAILABLE && !error.is("NODE_BUSY", "RATE_LIMIT_EXCEEDED");
    return isUnavailable ? NODE_IS_DOWN : NODE_IS_UP;
  }
}
