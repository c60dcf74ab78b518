package io.remit.client;

import com.google.common.net.HostAndPort;
import com.google.common.net.InetAddresses;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.MathContext;
import java.math.RoundingMode;
import java.net.InetAddress;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The type of a column or request value. It writes a Java value as a list filter reads it from the database. */
enum Kind {
  TEXT, ESCAPED, PATH, INT, UUID, BOOL, DECIMAL, IP, ANY;

  private static final int MAX_DECIMAL_LENGTH = 60;
  private static final Pattern INT_FORM = Pattern.compile("0|-?[1-9]\\d{0,18}");
  private static final Pattern UUID_FORM = Pattern.compile("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}");
  private static final Pattern DECIMAL_FORM = Pattern.compile("-?\\d+(\\.\\d+)?");

  static Kind named(String name) {
    return Stream.of(values()).filter(kind -> kind != ANY && kind.toString().equals(name)).findAny().orElseThrow(() ->
        RemitException.invalid("INVALID_TEMPLATE", "unknown type " + name + ": expected text, escaped, int, uuid, bool, decimal or path"));
  }

  /** Returns null if the value does not fit. */
  @Nullable String textOf(Object value) {
    String text = null;
    if (value instanceof Enum<?> constant) {
      text = constant.name();
    } else if (value instanceof InetAddress address) {
      text = this == IP || this == ANY ? plainAddress(address.getHostAddress()) : null;
    } else if (value instanceof Boolean) {
      text = this == BOOL || this == ANY ? value.toString() : null;
    } else if (value instanceof BigDecimal || value instanceof Double || value instanceof Float) {
      text = this == DECIMAL || this == ANY ? decimal((Number) value) : null;
    } else if (value instanceof Number || value instanceof String || value instanceof java.util.UUID) {
      text = value.toString();
    }
    if (text == null || !accepts(text)) {
      return null;
    }
    return this == IP ? plainAddress(text) : text;
  }

  private boolean accepts(String text) {
    return switch (this) {
      case INT -> INT_FORM.matcher(text).matches() && new BigInteger(text).bitLength() < Long.SIZE;
      case UUID -> UUID_FORM.matcher(text).matches();
      case BOOL -> text.equals("true") || text.equals("false");
      case DECIMAL -> text.length() <= MAX_DECIMAL_LENGTH && DECIMAL_FORM.matcher(text).matches();
      default -> true;
    };
  }

  /** A float stands for the shortest decimal that identifies it, which toString does not always find before Java 19. */
  private static @Nullable String decimal(Number value) {
    if (value instanceof BigDecimal exact) {
      BigDecimal number = exact.stripTrailingZeros();
      return Math.abs((long) number.scale()) > MAX_DECIMAL_LENGTH ? null : number.toPlainString();
    }
    for (int digits = 1; Double.isFinite(value.doubleValue()); digits++) {
      var rounded = new BigDecimal(value.doubleValue(), new MathContext(digits, RoundingMode.HALF_EVEN));
      if ((value instanceof Float ? rounded.floatValue() : rounded.doubleValue()) == value.doubleValue()) {
        return decimal(rounded);
      }
    }
    return null;
  }

  /** Drops a port and a zone, and never asks DNS. */
  private static @Nullable String plainAddress(String text) {
    try {
      String host = HostAndPort.fromString(text.strip()).getHost();
      host = host.contains(":") ? host.replaceFirst("%.*", "") : host;
      return host.matches("[\\p{XDigit}.:]+") && InetAddresses.isInetAddress(host) ? host : null;
    } catch (IllegalArgumentException malformed) {
      return null;
    }
  }

  String mismatch(Object value) {
    String expected = this == ANY ? "a string, finite number, boolean, enum or UUID" : "the type " + this;
    return "is the " + value.getClass().getSimpleName() + " " + RemitException.quote(value) + ": expected " + expected;
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
