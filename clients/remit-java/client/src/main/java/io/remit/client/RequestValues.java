package io.remit.client;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The condition values that do not come from a row.
 *
 * @param kinds returns null for a name that a request cannot set
 * @param texts empty for a value that is set to be missing, which a default must not fill in
 */
record RequestValues(Function<String, @Nullable Kind> kinds, Map<String, Optional<String>> texts) {
  static final RequestValues UNTYPED = new RequestValues(name -> Kind.ANY, Map.of());

  RequestValues with(String name, @Nullable Object value) {
    Kind kind = kinds.apply(name);
    if (kind == null) {
      throw invalid(name, "is not a request value: declare it in request_values, and run remit generate");
    }
    String text = value == null ? null : kind.textOf(value);
    if (value != null && text == null && kind != Kind.IP) { // a malformed address from a header counts as missing
      throw invalid(name, kind.mismatch(value));
    }
    var more = new HashMap<>(texts);
    more.put(name, Optional.ofNullable(text));
    return new RequestValues(kinds, more);
  }

  /** Adds an authorizer's values, unless the call has its own. */
  RequestValues withDefaults(Map<String, Object> defaults) {
    var all = new RequestValues(name -> name.equals("ip") && kinds.apply(name) == Kind.ANY ? Kind.IP : kinds.apply(name), texts);
    for (var value : defaults.entrySet()) {
      all = texts.containsKey(value.getKey()) ? all : all.with(value.getKey(), value.getValue());
    }
    return all;
  }

  Map<String, String> addTo(Map<String, String> rowValues) {
    var all = new HashMap<>(rowValues);
    texts.forEach((name, text) -> text.ifPresent(present -> all.put(name, present)));
    return all;
  }

  private static RemitException invalid(String name, String problem) {
    return RemitException.invalid("INVALID_VALUE", "the value " + RemitException.quote(name) + " " + problem).with("name", name);
  }
}
