package io.remit.client.internal;

import io.remit.client.Database;
import java.util.function.Function;

/** Takes the relay's place in tests. */
public interface Fixture {
  /** Returns the mapped rows that the test's connection sees, and throws if a relay's authorizer could not use that. */
  String read(Database database, boolean allowStandby);

  /** Makes a call, with its revision token, while the node has exactly those rows. */
  <T> T with(String rows, Function<String, T> call);
}
