package io.remit.client;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import org.jspecify.annotations.Nullable;
import permio.permissions.v1.Permissions.Consistency;

/** Reads and writes the fields that many messages share by name. */
final class Fields {
  private Fields() {}

  /** Returns null if the message's type has no such field. */
  static @Nullable Object get(Message message, String name) {
    FieldDescriptor field = message.getDescriptorForType().findFieldByName(name);
    return field == null ? null : message.getField(field);
  }

  static <B extends Message.Builder> B set(B message, String name, Object value) {
    FieldDescriptor field = message.getDescriptorForType().findFieldByName(name);
    // Each service has its own enum, with the same numbers.
    message.setField(field, value instanceof Consistency level ? field.getEnumType().findValueByNumber(level.getNumber()) : value);
    return message;
  }

  @SuppressWarnings("unchecked")
  static <M extends Message> M with(M message, String name, Object value) {
    return (M) set(message.toBuilder(), name, value).build();
  }

  static String token(Message message) {
    return get(message, "token") instanceof String token ? token : "";
  }
}
