package io.remit.client;

/** An object that knows its resource type. {@code remit generate} writes a subinterface for each type, which your entities implement. */
public interface Row {
  /** Returns the type that reads this row. */
  ResourceType<?> remitType();
}
