package io.remit.client.sql;

import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.List;

/**
 * A condition in parentheses, for a WHERE clause.
 *
 * @param text has a question mark for each parameter, and no text of the filter
 * @param parameters in their order
 */
public record Sql(String text, List<Object> parameters) {
  /** Sets the parameters from an index on, which is 1 if none precede them, and returns the next index. */
  public int bind(PreparedStatement statement, int first) throws SQLException {
    int index = first;
    for (Object parameter : parameters) {
      statement.setObject(index++, parameter);
    }
    return index;
  }
}
