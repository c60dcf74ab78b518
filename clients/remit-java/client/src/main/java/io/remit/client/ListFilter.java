package io.remit.client;

import access.v1.AccessServiceOuterClass.ColumnType;
import access.v1.AccessServiceOuterClass.Expression;
import io.remit.client.sql.Sql;
import io.remit.client.sql.SqlColumn;
import io.remit.client.sql.SqlDialect;
import java.util.Map;

/**
 * Selects the rows that checks would allow. Never negate it: it can be NULL for a row that it does not select.
 *
 * @param <R> the rows
 * @param tree the expression tree, as the list filter reference describes it
 * @param columns all columns of the resource type, whether or not this tree has them
 * @param token the revision token of the data from which it was computed
 */
@SuppressWarnings("UnusedTypeParameter") // it keeps a filter from being applied to another entity
public record ListFilter<R>(Expression tree, Map<String, ColumnType> columns, String token) {
  /** Renders a condition for JDBC. The table must have the type's columns under their names, with the values that checks get. */
  public Sql sql(SqlDialect dialect) {
    return sql(dialect, Map.of());
  }

  /** Renders a condition for JDBC, where some columns have another name or encoding. */
  public Sql sql(SqlDialect dialect, Map<String, SqlColumn> stored) {
    if (!columns.keySet().containsAll(stored.keySet())) {
      throw RemitException.invalid("UNSUPPORTED_COLUMN", "unknown column in " + stored.keySet() + ": the type has " + columns.keySet());
    }
    return dialect.render(tree, name -> stored.getOrDefault(name, dialect.column(name)));
  }
}
