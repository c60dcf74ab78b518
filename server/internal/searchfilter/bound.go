package searchfilter

import (
	"fmt"
	"math/big"
	"strconv"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// A bound is one end of a range of numbers.
type bound struct {
	number    string // an int64, or the shortest form of a float64
	isUpper   bool
	isAllowed bool // whether the number itself is in the range
}

// boundOf rounds a decimal number to a double, as stores keep them, so that the comparison keeps its result for every double.
//
// A check reads a double as its shortest decimal form. So amount < 0.30000000000000001 is true for 0.3, and becomes amount <= 0.3.
func boundOf(operator accessv1.Operator, kind accessv1.ColumnType, number string) (bound, error) {
	b := bound{
		number:    number,
		isUpper:   operator == accessv1.Operator_LESS || operator == accessv1.Operator_AT_MOST,
		isAllowed: operator == accessv1.Operator_AT_MOST || operator == accessv1.Operator_AT_LEAST,
	}
	if kind == accessv1.ColumnType_INT {
		return b, nil
	}
	exact, ok := new(big.Rat).SetString(number)
	if !ok {
		return bound{}, fmt.Errorf("the filter has the invalid number %q", number)
	}
	nearest, _ := exact.Float64()
	b.number = strconv.FormatFloat(nearest, 'g', -1, 64)
	rounded, _ := new(big.Rat).SetString(b.number)
	if difference := rounded.Cmp(exact); difference != 0 {
		isRoundedDown := difference < 0
		b.isAllowed = isRoundedDown == b.isUpper
	}
	return b, nil
}

// operator has the same name in both stores.
func (b bound) operator() string {
	name := "gt"
	if b.isUpper {
		name = "lt"
	}
	if b.isAllowed {
		name += "e"
	}
	return name
}
