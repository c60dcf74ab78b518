package io.remit.client;

import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import io.grpc.Status.Code;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * A validated row of the SQL function {@code freshness}. The token is empty only while revoking, as before the first load. The staleness is
 * the highest possible age of a missing revocation, or null if the result states none. The mapping is its value in the header
 * Remit-Fresh-Mapping.
 */
record FreshnessAnswer(String token, String scope, JsonObject horizon, boolean pending, boolean revoking, boolean recent,
    @Nullable Duration staleness, boolean coversAllUsers, String mapping) {
  /** Accepts only an explicit answer. The function of mapping format 1 returns NULLs if its tables are empty. */
  static FreshnessAnswer parse(String result) {
    JsonObject row = rowOf(result);
    boolean revoking = flag(row, "revoking", result);
    boolean pending = flag(row, "pending", result);
    boolean recent = flag(row, "recent", result);
    String scope = text(row, "scope", result);
    if (!scope.startsWith("/")) {
      throw invalid("scope", result);
    }
    JsonObject members = membersOf(text(row, "horizon", result));
    boolean coversAllUsers = members != null && !members.has("partial");
    JsonObject horizon = members == null ? new JsonObject() : members;
    horizon.remove("partial");
    boolean awaitsFirstLoad = revoking && row.get("token") instanceof JsonNull;
    String token = awaitsFirstLoad ? "" : text(row, "token", result);
    if (token.isEmpty() && !awaitsFirstLoad) {
      throw invalid("token", result);
    }
    Duration staleness = revoking && !token.isEmpty() ? stalenessOf(horizon) : null;
    String mapping = takeMapping(horizon, result);
    return new FreshnessAnswer(token, scope, horizon, pending, revoking, recent, staleness, coversAllUsers, mapping);
  }

  /** Removes the name from the horizon, because the function of a mapping without a name would echo it. */
  private static String takeMapping(JsonObject horizon, String result) {
    if (!horizon.has("mapping")) {
      return FreshMapping.UNNAMED;
    }
    String name = text(horizon, "mapping", result);
    if (!FreshMapping.isName(name)) {
      throw invalid("mapping", result);
    }
    horizon.remove("mapping");
    return name;
  }

  /** Returns null for a malformed horizon. The next query then takes a later snapshot, which covers more. */
  private static @Nullable JsonObject membersOf(String horizon) {
    try {
      return JsonParser.parseString(horizon).getAsJsonObject();
    } catch (JsonParseException | IllegalStateException malformed) {
      return null;
    }
  }

  private static @Nullable Duration stalenessOf(JsonObject horizon) {
    if (horizon.get("stale_seconds") instanceof JsonPrimitive value && value.isNumber()) {
      double seconds = value.getAsDouble();
      return Double.isFinite(seconds) && seconds >= 0 ? Duration.ofMillis((long) Math.ceil(seconds * 1000)) : null;
    }
    return null;
  }

  private static JsonObject rowOf(String result) {
    try {
      return JsonParser.parseString(result).getAsJsonObject();
    } catch (JsonParseException | IllegalStateException e) {
      RemitException failure = invalid("row", result);
      failure.initCause(e);
      throw failure;
    }
  }

  private static boolean flag(JsonObject row, String name, String result) {
    if (row.get(name) instanceof JsonPrimitive value && value.isBoolean()) {
      return value.getAsBoolean();
    }
    throw invalid(name, result);
  }

  private static String text(JsonObject row, String name, String result) {
    if (row.get(name) instanceof JsonPrimitive value && value.isString()) {
      return value.getAsString();
    }
    throw invalid(name, result);
  }

  private static RemitException invalid(String part, String result) {
    String shown = result.isEmpty() ? "NULL" : result;
    String message = "the database's freshness function returned no valid \"" + part + "\" (got " + shown + "): remit's tables may be "
        + "empty, as after a schema-only copy; run remit sync init --mapping FILE, and then remit sync status";
    return new RemitException(Code.UNAVAILABLE, "FRESHNESS_UNKNOWN", message);
  }
}
