package io.remit.client;

import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.UUID;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/** A decoded revision token. */
record Token(String text, UUID cluster, UUID epoch, long revision) {
  private static final int BYTES = 45;

  static @Nullable Token parse(String text) {
    if (text.length() != BYTES / 3 * 4) {
      return null;
    }
    ByteBuffer bytes;
    try {
      bytes = ByteBuffer.wrap(Base64.getUrlDecoder().decode(text));
    } catch (IllegalArgumentException malformed) {
      return null;
    }
    var checksum = new CRC32();
    checksum.update(bytes.array(), 0, BYTES - Integer.BYTES);
    if (bytes.limit() != BYTES || bytes.get() != 1 || bytes.getInt(BYTES - Integer.BYTES) != (int) checksum.getValue()) {
      return null;
    }
    return new Token(text, new UUID(bytes.getLong(), bytes.getLong()), new UUID(bytes.getLong(), bytes.getLong()), bytes.getLong());
  }

  boolean isComparableTo(Token other) {
    return cluster.equals(other.cluster) && epoch.equals(other.epoch);
  }

  boolean includes(Token other) {
    return isComparableTo(other) && revision >= other.revision;
  }
}
