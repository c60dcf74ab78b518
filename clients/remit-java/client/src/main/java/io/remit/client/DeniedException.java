package io.remit.client;

/** {@link Authorizer#require} denied access. This is not a {@link RemitException}, which applications treat as an outage. */
public final class DeniedException extends RuntimeException {
  DeniedException(String message) {
    super(message);
  }
}
