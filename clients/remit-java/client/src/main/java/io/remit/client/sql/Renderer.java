package io.remit.client.sql;

import static io.remit.client.sql.Syntax.and;
import static io.remit.client.sql.Syntax.or;

import access.v1.AccessServiceOuterClass;
import access.v1.AccessServiceOuterClass.ColumnType;
import access.v1.AccessServiceOuterClass.Expression;
import com.google.common.collect.Lists;
import io.grpc.Status.Code;
import io.remit.client.RemitException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The operators of a valid tree. */
final class Renderer {
  /** Tuples come from paths, which have no control characters. So a row that contains this one matches no tuple. */
  private static final String SEPARATOR = "\037";

  private final Syntax syntax;
  private final Function<String, SqlColumn> table;
  private final Map<AccessServiceOuterClass.Column, Column> resolved = new HashMap<>();

  Renderer(Syntax syntax, Function<String, SqlColumn> table) {
    this.syntax = syntax;
    this.table = table;
  }

  Sql render(Expression tree) {
    return syntax.finish(condition(tree));
  }

  private String condition(Expression node) {
    List<Column> columns = node.getColumnsList().stream().map(column -> resolved.computeIfAbsent(column, this::resolve)).toList();
    List<String> values = node.getValuesList();
    ColumnType type = columns.size() == 1 ? columns.get(0).type() : ColumnType.TEXT;
    return switch (node.getOperator()) {
      case ALWAYS -> "1 = 1";
      case NEVER -> "1 = 0";
      case AND -> and(node.getOperandsList().stream().map(this::condition));
      case OR -> or(node.getOperandsList().stream().map(this::condition));
      case IN -> type == ColumnType.TEXT
          ? and(candidates(columns, values), syntax.recheck(exactlyIn(columns, values)))
          : syntax.in(columns.get(0), values);
      // Unlike NOT IN, IS FALSE lets PostgreSQL 14 hash the list.
      case NOT_IN -> "(" + (type == ColumnType.INT ? syntax.in(columns.get(0), values) : exactlyIn(columns, values)) + ") IS FALSE";
      case NOT_NULL -> columns.get(0).into("@ IS NOT NULL");
      case SEGMENT -> syntax.isSegment(columns.get(0));
      case EQUAL -> syntax.text(columns.get(0)) + " = " + syntax.text(columns.get(1));
      case NOT_EQUAL -> syntax.text(columns.get(0)) + " <> " + syntax.text(columns.get(1));
      case UNDER -> new PathConditions(syntax, columns.get(0)).under(values);
      case NOT_UNDER -> new PathConditions(syntax, columns.get(0)).notUnder(values);
      case LESS -> compare(columns, "<", values);
      case AT_MOST -> compare(columns, "<=", values);
      case GREATER -> compare(columns, ">", values);
      case AT_LEAST -> compare(columns, ">=", values);
      case OPERATOR_UNSPECIFIED, UNRECOGNIZED -> throw Trees.unknown("operator");
    };
  }

  private Column resolve(AccessServiceOuterClass.Column declared) {
    SqlColumn stored = table.apply(declared.getName());
    String sql = "(" + syntax.mark(stored.expression) + ")";
    return switch (stored.encoding) {
      case PLAIN -> new Column(sql, declared.getType(), stored.encoding);
      case TEXT_UUID, BINARY_UUID -> {
        var uuid = new Column(sql, ColumnType.UUID, stored.encoding);
        yield declared.getType() == ColumnType.UUID ? uuid : derived(declared, "(" + syntax.text(uuid) + ")");
      }
      case CODES, ALL_CODES -> derived(declared, decode(Column.ofText(sql), stored));
    };
  }

  private static Column derived(AccessServiceOuterClass.Column declared, String text) {
    if (declared.getType() == ColumnType.INT || declared.getType() == ColumnType.DECIMAL) {
      throw new RemitException(Code.INVALID_ARGUMENT, "UNSUPPORTED_COLUMN",
          "the column " + declared.getName() + " is declared as a number, but stores codes or UUIDs: declare it as text");
    }
    return Column.ofText(text);
  }

  /** Translates the column instead of the filter's values, so that every operator works, and no unknown code passes a negation. */
  private String decode(Column column, SqlColumn stored) {
    UnaryOperator<String> bind = text -> syntax.value(ColumnType.TEXT, text);
    String ofNull = stored.codes.get(null);
    var sql = new StringBuilder(column.into("(CASE WHEN @ IS NULL THEN ")).append(ofNull == null ? "NULL" : bind.apply(ofNull));
    stored.codes.forEach((code, text) -> {
      if (code != null) {
        sql.append(" WHEN ").append(syntax.textIn(syntax.text(column), List.of(code))).append(" THEN ").append(bind.apply(text));
      }
    });
    if (stored.encoding == SqlColumn.Encoding.ALL_CODES) {
      sql.append(" ELSE ").append(syntax.fail("a column has a code that its converter never writes: ", column.sql()));
    }
    return sql + " END)";
  }

  /** Selects at least the rows that equal a tuple, for an index. */
  private String candidates(List<Column> columns, List<String> values) {
    List<List<String>> tuples = Lists.partition(values, columns.size());
    return !syntax.canIndex(values.size()) ? "" : and(IntStream.range(0, columns.size())
        .mapToObj(i -> syntax.in(columns.get(i), tuples.stream().map(tuple -> tuple.get(i)).distinct().toList())));
  }

  /** Compares columns as one text, which is NULL if any of them is. SQL's (1, NULL) NOT IN ((2, 3)) would be true. */
  private String exactlyIn(List<Column> columns, List<String> values) {
    List<String> keys = Lists.partition(values, columns.size()).stream().map(tuple -> String.join(SEPARATOR, tuple)).toList();
    return syntax.textIn(syntax.joined(columns.stream().map(syntax::text).toList()), keys);
  }

  private String compare(List<Column> columns, String sign, List<String> values) {
    Column left = columns.get(0);
    String condition;
    if (columns.size() == 2) {
      condition = syntax.number(left) + " " + sign + " " + syntax.number(columns.get(1));
    } else if (left.type() == ColumnType.INT) {
      condition = left.sql() + " " + sign + " " + syntax.value(ColumnType.INT, values.get(0));
    } else {
      condition = syntax.compareDecimal(left, sign, values.get(0));
    }
    // For a check, NaN, the infinities and values of more than 60 digits are not numbers.
    Stream<String> decimals = columns.stream().filter(column -> column.type() == ColumnType.DECIMAL).map(syntax::number);
    return and(condition, and(decimals.map(number -> number + " > -1e60 AND " + number + " < 1e60")));
  }
}
