package remittest

import (
	"math/big"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
)

// attributes are what conditions know of a request. The zero value meets none.
type attributes struct {
	values map[string]string
	user   string
}

// A condition says whether a request meets it.
type condition func(attributes) bool

var (
	conditionForm = regexp.MustCompile(`^([A-Za-z_][\w.-]{0,63})(?: *(<=?|≤|>=?|≥|==?|!=|≠)| +(in|not +in|is +not|is) )(.*)$`)
	referenceForm = regexp.MustCompile(`^\$[A-Za-z_][\w.-]{0,63}$`)
	operandForm   = regexp.MustCompile(`^[^<>=≤≥(\[{"']`)
	numberForm    = regexp.MustCompile(`^-?[0-9]+(\.[0-9]+)?$`)
)

// number returns nil if a text is no decimal number.
func number(text string) *big.Rat {
	if len(text) > 60 || !numberForm.MatchString(text) {
		return nil
	}
	n, _ := new(big.Rat).SetString(text)
	return n
}

func parseCondition(text string) (condition, error) {
	wrong := refuse(codes.InvalidArgument, "INVALID_CONDITION", "invalid condition %q: expected a comparison such as 'amount <= 500', "+
		"'region in eu, us', 'author is principal' or 'a is not $b'", text)
	parts := conditionForm.FindStringSubmatch(strings.TrimSpace(text))
	if parts == nil {
		return nil, wrong
	}
	name, o, right := parts[1], operator(parts[2]+parts[3]), strings.TrimSpace(parts[4])
	needsName, operands := strings.HasPrefix(parts[3], "is"), []string{right}
	switch {
	case needsName && right == "principal":
		return func(a attributes) bool { return a.user != everyone && o.holds(a, name, a.user) }, nil
	case (needsName || orders[o] != nil) && referenceForm.MatchString(right) && right != "$principal":
		return func(a attributes) bool {
			other, ok := a.values[right[1:]]
			return ok && o.holds(a, name, other)
		}, nil
	case needsName || orders[o] != nil && number(right) == nil:
		return nil, wrong
	case strings.HasSuffix(parts[3], "in"):
		operands = strings.Split(right, ",")
	}
	for i, operand := range operands {
		if operands[i] = strings.TrimSpace(operand); !operandForm.MatchString(operands[i]) || o.excludes() && referenceForm.MatchString(operands[i]) {
			return nil, wrong
		}
	}
	return func(a attributes) bool { return o.holds(a, name, operands...) }, nil
}

type operator string

// orders has the results of Cmp that each numeric operator accepts.
var orders = map[operator][]int{"<": {-1}, "<=": {-1, 0}, "≤": {-1, 0}, ">": {1}, ">=": {0, 1}, "≥": {0, 1}}

func (o operator) excludes() bool {
	return o == "!=" || o == "≠" || strings.Contains(string(o), "not")
}

func (o operator) holds(a attributes, name string, operands ...string) bool {
	value, ok := a.values[name]
	if orders[o] == nil {
		return ok && slices.Contains(operands, value) != o.excludes()
	}
	left, right := number(value), number(operands[0])
	return left != nil && right != nil && slices.Contains(orders[o], left.Cmp(right))
}
