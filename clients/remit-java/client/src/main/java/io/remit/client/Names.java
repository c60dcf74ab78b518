package io.remit.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.regex.Pattern;

/** Builds paths and scoped names from users' text. */
public final class Names {
  private static final int MAX_PATH_BYTES = 2048;
  private static final int MAX_SEGMENTS = 64;
  private static final Pattern SEGMENT = Pattern.compile("(?!\\.\\.?\\z)[^/*\\p{Cc}\\p{Cs}]+");

  private Names() {}

  /**
   * Returns a path with one escaped segment for each name: {@code path("files", "a/b")} is {@code /files/a%2Fb}.
   *
   * @param names strings, integers, enums or UUIDs
   * @throws RemitException if a name is empty, "." or "..", so that the result is never the parent
   */
  public static String path(Object... names) {
    var path = new StringBuilder();
    for (Object name : names) {
      String text = name == null ? null : Kind.TEXT.textOf(name);
      if (text == null || text.isEmpty()) {
        throw RemitException.invalid("INVALID_RESOURCE_URI",
            "invalid segment " + RemitException.quote(name) + ": expected an integer, a UUID, or a string that is not empty");
      }
      path.append('/').append(escape(text));
    }
    return requirePath(path.toString(), false);
  }

  /** Returns the full name of a scoped role or group, such as {@code reviewer@/ws/1}. It rejects whatever could select another scope. */
  public static String scoped(String name, String scope) {
    if (scope.isEmpty() || scope.endsWith("/")) {
      throw RemitException.invalid("INVALID_SCOPE", "invalid scope " + RemitException.quote(scope) + ": expected a path such as /ws/1");
    }
    if (name.isEmpty() || name.contains("/")) {
      throw RemitException.invalid("INVALID_NAME", "invalid name " + RemitException.quote(name) + ": it cannot be empty or contain '/'");
    }
    return name + "@" + requirePath(scope, false);
  }

  static String escape(String name) {
    return name.replace("%", "%25").replace("/", "%2F").replace("*", "%2A");
  }

  static List<String> segments(String path) {
    return path.equals("/") ? List.of() : List.of(path.substring(1).split("/", -1));
  }

  static boolean isSegment(String text) {
    return SEGMENT.matcher(text).matches();
  }

  /** Reports whether a path is valid, and has no trailing slash. */
  static boolean isPath(String path, boolean mayHaveWildcards) {
    if (!path.startsWith("/") || path.getBytes(UTF_8).length > MAX_PATH_BYTES) {
      return false;
    }
    List<String> segments = segments(path);
    return segments.size() <= MAX_SEGMENTS && segments.stream().allMatch(s -> isSegment(s) || (mayHaveWildcards && s.equals("*")));
  }

  /** Drops one trailing slash, as a node does. */
  static String requirePath(String text, boolean mayHaveWildcards) {
    String path = text.length() > 2 && text.endsWith("/") ? text.substring(0, text.length() - 1) : text;
    if (!isPath(path, mayHaveWildcards)) {
      throw RemitException.invalid("INVALID_RESOURCE_URI", "invalid resource " + RemitException.quote(text) + ": expected a path such as "
          + "/ws/1, of up to 2,048 bytes and 64 segments, without an empty segment, '.', '..', '*' or a control character");
    }
    return path;
  }
}
