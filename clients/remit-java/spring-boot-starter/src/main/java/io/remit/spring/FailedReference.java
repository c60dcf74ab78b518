package io.remit.spring;

import io.remit.client.ResourceType;
import io.remit.client.internal.RowReference;
import java.util.function.Supplier;

/** Stands in for a row that cannot be read. It fails when the check is made, so that shadow mode covers that error too. */
record FailedReference(ResourceType<?> remitType, RuntimeException failure) implements RowReference {
  static RowReference catching(ResourceType<?> type, Supplier<RowReference> read) {
    try {
      return read.get();
    } catch (RuntimeException e) {
      return new FailedReference(type, e);
    }
  }

  @Override
  public Loader loader() {
    throw failure;
  }
}
