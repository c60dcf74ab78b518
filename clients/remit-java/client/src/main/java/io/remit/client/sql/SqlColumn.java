package io.remit.client.sql;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Says where and how a column of a resource type is stored. It is immutable. */
public final class SqlColumn {
  enum Encoding { PLAIN, TEXT_UUID, BINARY_UUID, CODES, ALL_CODES }

  final Sql expression;
  final Encoding encoding;
  final Map<@Nullable String, String> codes;

  private SqlColumn(Sql expression, Encoding encoding, Map<@Nullable String, String> codes) {
    this.expression = expression;
    this.encoding = encoding;
    this.codes = new LinkedHashMap<>(codes);
  }

  /** Returns a column that stores what checks get. The expression is SQL, such as {@code i.team_id}, so never take it from a user. */
  public static SqlColumn of(String expression, Object... parameters) {
    return new SqlColumn(new Sql(expression, List.of(parameters)), Encoding.PLAIN, Map.of());
  }

  /** Returns a copy for UUIDs in lowercase text with hyphens, which is the default in MySQL. */
  public SqlColumn textUuid() {
    return new SqlColumn(expression, Encoding.TEXT_UUID, codes);
  }

  /** Returns a copy for UUIDs in 16 bytes, in the order of their digits, as Hibernate stores them in MySQL. */
  public SqlColumn binaryUuid() {
    return new SqlColumn(expression, Encoding.BINARY_UUID, codes);
  }

  /**
   * Returns a copy that stores codes, such as "D" or "0" for an enum's constant, or "Y" for true. Any other code fails the query.
   *
   * @param codes the text that checks get for each stored text or integer; the key null stands for NULL
   */
  public SqlColumn codes(Map<@Nullable String, String> codes) {
    return new SqlColumn(expression, Encoding.ALL_CODES, codes);
  }

  /** Is like {@link #codes}, but any other code counts as NULL, which meets no condition. */
  public SqlColumn knownCodes(Map<@Nullable String, String> codes) {
    return new SqlColumn(expression, Encoding.CODES, codes);
  }
}
