package sqlfilter

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

var (
	columnForm  = regexp.MustCompile(`^([A-Za-z_]\w*\.)?[A-Za-z_]\w*$`)
	decimalForm = regexp.MustCompile(`^-?\d{1,60}(\.\d{1,60})?$`)
)

// validate checks all that rendering relies on, and counts the values of a tree.
func validate(e *accessv1.Expression) (values int, err error) {
	for _, c := range e.GetColumns() {
		if !columnForm.MatchString(c.GetName()) {
			return 0, fmt.Errorf("invalid column name %q: expected a name such as id or docs.id", c.GetName())
		}
		if c.Type < textType || c.Type > decimalType {
			return 0, fmt.Errorf("the column %s has the unknown type %v: upgrade this client", c.Name, c.Type)
		}
	}
	if err := validateShape(e); err != nil {
		return 0, err
	}
	for i, value := range e.Values {
		if c := e.Columns[i%len(e.Columns)]; !isValid(e, c.Type, value) {
			return 0, fmt.Errorf("invalid value %q for %v on the %v column %s", value, e.Operator, c.Type, c.Name)
		}
	}
	for _, operand := range e.Operands {
		n, err := validate(operand)
		if err != nil {
			return 0, err
		}
		values += n
	}
	return values + len(e.Values), nil
}

func validateShape(e *accessv1.Expression) error {
	columns, values := len(e.GetColumns()), len(e.GetValues())
	are := func(kinds ...accessv1.ColumnType) bool {
		return columns > 0 && !slices.ContainsFunc(e.Columns, func(c *accessv1.Column) bool { return !slices.Contains(kinds, c.Type) })
	}
	var ok bool
	switch e.GetOperator() {
	case accessv1.Operator_ALWAYS, accessv1.Operator_NEVER:
		ok = columns+values == 0
	case accessv1.Operator_AND, accessv1.Operator_OR:
		ok = columns+values == 0 && len(e.Operands) > 0
	case accessv1.Operator_IN, accessv1.Operator_NOT_IN:
		ok = are(textType, intType, uuidType, boolType) && values > 0 && values%columns == 0
	case accessv1.Operator_NOT_NULL, accessv1.Operator_SEGMENT:
		ok = columns == 1 && values == 0
	case accessv1.Operator_LESS, accessv1.Operator_AT_MOST, accessv1.Operator_GREATER, accessv1.Operator_AT_LEAST:
		ok = are(intType, decimalType) && columns+values == 2
	case accessv1.Operator_EQUAL, accessv1.Operator_NOT_EQUAL:
		ok = are(textType, intType, uuidType, boolType) && columns == 2 && values == 0
	case accessv1.Operator_UNDER, accessv1.Operator_NOT_UNDER:
		ok = are(textType) && columns == 1 && values > 0
	default:
		return fmt.Errorf("unknown operator %v: upgrade this client", e.GetOperator())
	}
	if !ok {
		return fmt.Errorf("malformed %v with %d operands, %d values and the columns %v", e.Operator, len(e.Operands), values, e.Columns)
	}
	return nil
}

func isValid(e *accessv1.Expression, kind accessv1.ColumnType, value string) bool {
	switch {
	case e.Operator == accessv1.Operator_UNDER || e.Operator == accessv1.Operator_NOT_UNDER:
		canonical, err := index.ParsePattern(value)
		return err == nil && canonical == value
	case kind == intType:
		_, err := strconv.ParseInt(value, 10, 64)
		return err == nil
	case kind == boolType:
		return value == "true" || value == "false"
	case kind == decimalType:
		return decimalForm.MatchString(value)
	}
	return len(e.Columns) == 1 || !strings.Contains(value, separator)
}
