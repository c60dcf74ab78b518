package io.remit.client.sql;

import access.v1.AccessServiceOuterClass.ColumnType;

/** A column in one condition. */
record Column(String sql, ColumnType type, SqlColumn.Encoding encoding) {
  static Column ofText(String sql) {
    return new Column(sql, ColumnType.TEXT, SqlColumn.Encoding.PLAIN);
  }

  boolean isBinaryUuid() {
    return encoding == SqlColumn.Encoding.BINARY_UUID;
  }

  /** Puts the column in place of each @ in some SQL. */
  String into(String template) {
    return template.replace("@", sql);
  }
}
