package io.remit.client;

import io.grpc.Metadata;
import java.util.regex.Pattern;

/** The header that exempts a read from a mapping's lag bound, because its caller has run the freshness query. */
final class FreshMapping {
  static final Metadata.Key<String> HEADER = Metadata.Key.of("remit-fresh-mapping", Metadata.ASCII_STRING_MARSHALLER);
  static final String UNNAMED = ".";
  private static final Pattern NAME = Pattern.compile("[a-z0-9_-]{1,63}");

  private FreshMapping() {}

  static boolean isName(String text) {
    return NAME.matcher(text).matches();
  }

  /** An empty value stands for no header. */
  static String requireValid(String value) {
    if (value.isEmpty()) {
      return value;
    }
    for (String name : value.split(",", -1)) {
      if (!name.equals(UNNAMED) && !isName(name)) {
        throw new IllegalArgumentException("invalid fresh mapping " + RemitException.quote(value)
            + ": expected a mapping's name, \".\" for the mapping without one, or several of these with commas");
      }
    }
    return value;
  }
}
