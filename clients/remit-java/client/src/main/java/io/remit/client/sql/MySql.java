package io.remit.client.sql;

import static java.nio.charset.StandardCharsets.UTF_8;

import access.v1.AccessServiceOuterClass.ColumnType;
import com.google.gson.Gson;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Binds only ASCII, because a connection's character set could turn other characters into question marks. */
final class MySql extends Syntax {
  /** Up to so many values, a filter has a parameter for each, or two for text, of at most 65,535. Larger ones send JSON. */
  private static final int MAX_INLINE = 25_000;
  private static final int SHORT_LIST = 10;
  private static final int MAX_PLACES = 30;
  private static final Pattern NOT_ASCII = Pattern.compile("\\P{ASCII}");

  private final int size;

  MySql(int size) {
    super(1000);
    this.size = size;
  }

  /** Even utf8mb4_bin ignores trailing spaces. */
  private static String asBinary(String text) {
    return "CAST(CONVERT(" + text + " USING utf8mb4) AS BINARY)";
  }

  private static String oneOf(String left, Stream<String> items) {
    return items.collect(Collectors.joining(", ", left + " IN (", ")"));
  }

  private String bytes(String text) {
    return NOT_ASCII.matcher(text).find() ? "UNHEX(" + bind(HexFormat.of().formatHex(text.getBytes(UTF_8))) + ")" : bind(text);
  }

  @Override
  String value(ColumnType type, String value) {
    return switch (type) {
      case INT -> bind(Long.parseLong(value));
      case BOOL -> value.equals("true") ? "1" : "0";
      // Without a collation, MySQL would convert it to the column's character set, which can lack a character.
      default -> NOT_ASCII.matcher(value).find() ? "CONVERT(" + bytes(value) + " USING utf8mb4) COLLATE utf8mb4_bin" : bind(value);
    };
  }

  @Override
  String in(Column column, List<String> values) {
    if (!canIndex(values.size())) {
      return column.type() == ColumnType.INT ? inJson(column.sql(), "v", "BIGINT", values) : textIn(text(column), values);
    }
    return oneOf(column.sql(), values.stream()
        .map(value -> column.isBinaryUuid() ? "UNHEX(" + bind(value.replace("-", "")) + ")" : value(column.type(), value)));
  }

  /** "= 1" prevents a semijoin, which would compare each row with each value: the planner expects only a few. */
  private String inJson(String left, String selected, String sqlType, List<String> values) {
    String json = "CONVERT(" + bytes(new Gson().toJson(values)) + " USING utf8mb4)";
    return "(" + left + " IN (SELECT " + selected + " FROM JSON_TABLE(" + json + ", '$[*]' COLUMNS (v " + sqlType + " PATH '$')) j)) = 1";
  }

  @Override
  boolean canIndex(int values) {
    return values <= SHORT_LIST || size <= MAX_INLINE;
  }

  @Override
  String recheck(String condition) {
    return condition;
  }

  @Override
  String text(Column column) {
    // Another encoding becomes NULL, so that it never passes for a different value.
    String canonical = switch (column.type()) {
      case BOOL -> "CASE @ WHEN 1 THEN 'true' WHEN 0 THEN 'false' END";
      case UUID -> column.isBinaryUuid() ? "BIN_TO_UUID(@)" : "CASE WHEN length(@) = 36 THEN lower(@) END";
      default -> "@";
    };
    // CONCAT stops constant propagation. Given "id = ?" anywhere in a prepared statement, MySQL otherwise replaces a numeric column with
    // that parameter, so the row with the ID 7 would have the text "7f3a".
    return asBinary("CONCAT(" + column.into(canonical) + ")");
  }

  @Override
  String joined(List<String> texts) {
    return texts.size() == 1 ? texts.get(0) : "CONCAT(" + String.join(", CHAR(31), ", texts) + ")";
  }

  @Override
  String textIn(String text, List<String> values) {
    if (canIndex(values.size())) {
      return oneOf(text, values.stream().map(this::bytes));
    }
    // A subquery is materialized with an index only if its values are short.
    return inJson("UNHEX(SHA2(" + text + ", 256))", "UNHEX(SHA2(v, 256))", "TEXT CHARACTER SET utf8mb4", values);
  }

  /** An overflow is the only error with which an expression can show a message. */
  @Override
  String fail(String message, String detail) {
    return "~0 + LENGTH(CONCAT('remit: " + message + "', " + detail + "))";
  }

  @Override
  String isSegment(Column column) {
    return column.into("CONVERT(@ USING utf8mb4) COLLATE utf8mb4_bin NOT REGEXP ") + bind(NOT_IN_SEGMENT);
  }

  @Override
  String number(Column column) {
    return column.sql();
  }

  @Override
  String compareDecimal(Column column, String sign, String bound) {
    // Rounding keeps the result for all numbers that a column can hold. A string would be compared as a float.
    boolean isUpper = sign.startsWith("<");
    var exact = new BigDecimal(bound);
    BigDecimal rounded = exact.setScale(Math.min(exact.scale(), MAX_PLACES), isUpper ? RoundingMode.FLOOR : RoundingMode.CEILING);
    String cast = "CAST(" + bind(rounded.toPlainString()) + " AS DECIMAL(65, " + rounded.scale() + "))";
    String comparison = "@ " + (rounded.compareTo(exact) == 0 ? sign : sign.charAt(0) + "=") + " $";
    String forIndex = isUpper ? "@ <= $ + ABS($ * 2e-5)" : "@ >= $ - ABS($ * 2e-5)";
    String isDoubtful = "ABS(@ + 0e0 - $) <= ABS(@ * 1e-5) AND CONCAT(@) + 0e0 <> @ + 0e0";
    String error = fail("drivers round FLOAT differently, so use DOUBLE or DECIMAL", "@");
    return column.into(and(forIndex, "CASE WHEN " + isDoubtful + " THEN " + error + " ELSE " + comparison + " END").replace("$", cast));
  }

  /** Every character set has ASCII. The meaning of a backslash depends on the SQL mode. */
  @Override
  String startsWith(Column path, String prefix) {
    return path.sql() + " LIKE " + bind(NOT_ASCII.split(prefix, 2)[0].replaceAll("[!%_]", "!$0") + "%") + " ESCAPE '!'";
  }

  @Override
  String segment(Column path, int position) {
    String padded = "CONCAT(" + asBinary(path.sql()) + ", '" + "/".repeat(position) + "')";
    return "SUBSTRING_INDEX(SUBSTRING_INDEX(" + padded + ", '/', " + (position + 1) + "), '/', -1)";
  }

  @Override
  String segments(Column path, List<Integer> positions) {
    if (positions.get(positions.size() - 1) == positions.size()) {
      return "SUBSTRING(SUBSTRING_INDEX(" + asBinary(path.sql()) + ", '/', " + (positions.size() + 1) + "), 2)";
    }
    return positions.stream().map(position -> segment(path, position)).collect(Collectors.joining(", '/', ", "CONCAT(", ")"));
  }
}
