package io.remit.client.sql;

import static java.util.Objects.requireNonNull;

import access.v1.AccessServiceOuterClass.ColumnType;
import access.v1.AccessServiceOuterClass.Expression;
import access.v1.AccessServiceOuterClass.Operator;
import io.grpc.Status.Code;
import io.remit.client.RemitException;
import java.util.Map;
import java.util.regex.Pattern;

/** Validates all that rendering relies on. Skipping or guessing any part of a tree could select too many rows. */
final class Trees {
  private static final Pattern ANY_TEXT = Pattern.compile("(?s).*");
  private static final Map<ColumnType, Pattern> FORMS = Map.of(
      ColumnType.TEXT, ANY_TEXT,
      ColumnType.INT, Pattern.compile("-?\\d{1,19}"),
      ColumnType.UUID, Pattern.compile("[0-9a-f-]{36}"),
      ColumnType.BOOL, Pattern.compile("true|false"),
      ColumnType.DECIMAL, Pattern.compile("-?\\d{1,60}(\\.\\d{1,60})?"));

  private Trees() {}

  /** Returns the number of values in the tree. */
  static int validate(Expression node) {
    int columns = node.getColumnsCount();
    int values = node.getValuesCount();
    if (!node.getColumnsList().stream().allMatch(column -> FORMS.containsKey(column.getType()))) {
      throw unknown("column type");
    }
    boolean isValid = switch (node.getOperator()) {
      case ALWAYS, NEVER, AND, OR -> columns + values == 0;
      case IN, NOT_IN -> columns > 0 && values > 0 && values % columns == 0;
      case NOT_NULL, SEGMENT -> columns == 1 && values == 0;
      case LESS, AT_MOST, GREATER, AT_LEAST -> columns > 0 && columns + values == 2
          && node.getColumnsList().stream().allMatch(c -> c.getType() == ColumnType.INT || c.getType() == ColumnType.DECIMAL);
      case EQUAL, NOT_EQUAL -> columns == 2 && values == 0;
      case UNDER, NOT_UNDER -> columns == 1 && values > 0 && node.getValuesList().stream().allMatch(path -> path.startsWith("/"));
      case OPERATOR_UNSPECIFIED, UNRECOGNIZED -> throw unknown("operator");
    };
    for (int i = 0; isValid && i < values; i++) {
      isValid = requireNonNull(FORMS.get(node.getColumns(i % columns).getType())).matcher(node.getValues(i)).matches();
    }
    if (!isValid || (node.getOperandsCount() > 0) != (node.getOperator() == Operator.AND || node.getOperator() == Operator.OR)) {
      throw new RemitException(Code.INTERNAL, "UNEXPECTED_ANSWER", "the list filter has a malformed " + node.getOperator());
    }
    return values + node.getOperandsList().stream().mapToInt(Trees::validate).sum();
  }

  static RemitException unknown(String what) {
    return new RemitException(Code.UNIMPLEMENTED, "UNSUPPORTED_FILTER", "the list filter has an unknown " + what + ": upgrade the SDK");
  }
}
