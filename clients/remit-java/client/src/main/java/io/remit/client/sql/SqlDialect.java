package io.remit.client.sql;

import access.v1.AccessServiceOuterClass.Expression;
import io.grpc.Status.Code;
import io.remit.client.RemitException;
import java.util.function.Function;

/** A database for which list filters are exact. */
public enum SqlDialect {
  /** PostgreSQL 14 or later. */
  POSTGRESQL,
  /** MySQL 8 or later. */
  MYSQL;

  /** Returns the column with a name such as {@code id} or {@code docs.id}, quoted. */
  public SqlColumn column(String name) {
    if (!name.matches("([A-Za-z_]\\w*\\.)?[A-Za-z_]\\w*")) {
      throw new RemitException(Code.INVALID_ARGUMENT, "UNSUPPORTED_COLUMN", "invalid column " + name + ": expected a name such as docs.id");
    }
    return SqlColumn.of(name.replaceAll("\\w+", this == MYSQL ? "`$0`" : "\"$0\""));
  }

  /** Renders a filter's tree. It asks once for each column that the tree has. */
  public Sql render(Expression tree, Function<String, SqlColumn> columns) {
    int values = Trees.validate(tree);
    return new Renderer(this == MYSQL ? new MySql(values) : new PostgreSql(), columns).render(tree);
  }
}
