package listfilter

import (
	"cmp"
	"errors"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/problem"
)

// The limits of a filter. SQLite accepts expressions that are 1,000 deep, and each operand of an OR adds a level.
const (
	MaxValues     = 250_000
	MaxValueBytes = 16 << 20
	MaxNodes      = 900
)

// ErrTooLarge says that a filter has more values than the request's max_values, or takes more work than one of that size.
var ErrTooLarge = errors.New("the filter exceeds max_values")

// The work that max_values allows for each term, in steps for each value: to find it among grants and links, and to translate it.
// Both also get baseSteps, for the subject's groups and roles.
const searchSteps, translationSteps, baseSteps = 6, 32, 1 << 15

// A limit enforces a request's max_values. The size of a filter is known only when it is complete, so it also limits the work.
type limit struct {
	budget    *fsm.Budget
	maxValues int // 0 if the request has none
	maxSteps  int
	granted   int
}

func newLimit(budget *fsm.Budget, maxValues int) *limit {
	l := &limit{budget: budget, maxValues: maxValues}
	if maxValues > 0 && maxValues <= MaxValues { // a higher cap leaves the work to the request's own budget
		const steps = 256
		l.budget = fsm.NewBudget(0, func() (int, error) {
			if l.granted >= l.maxSteps {
				return 0, ErrTooLarge
			}
			if !budget.Spend(steps) {
				return 0, budget.Err()
			}
			l.granted += steps
			return steps, nil
		})
		l.allow(translationSteps)
	}
	return l
}

// allow limits the work from now on.
func (l *limit) allow(stepsPerValue int) {
	l.maxSteps = l.granted + baseSteps + stepsPerValue*l.maxValues
}

// result returns a complete filter, or why there is none. What the budget cut short may lack an exclusion.
func (l *limit) result(e *expression, err error) (*expression, error) {
	err = cmp.Or(l.budget.Err(), err)
	isExpensive := reason.Of(err) == "READ_TOO_EXPENSIVE"
	switch {
	case l.maxValues > 0 && (isExpensive || reason.Of(err) == "FILTER_TOO_LARGE" || err == nil && sizeOf(e).values > l.maxValues):
		return nil, ErrTooLarge
	case isExpensive:
		return nil, problem.FilterTooExpensive.With()
	case err != nil:
		return nil, err
	}
	return e, nil
}

type size struct{ nodes, values, bytes int }

// sizeOf stops counting beyond the limits.
func sizeOf(e *expression) (s size) {
	for stack := []*expression{e}; len(stack) > 0 && s.nodes <= MaxNodes && s.values <= MaxValues; s.nodes++ {
		last := stack[len(stack)-1]
		stack, s.values = append(stack[:len(stack)-1], last.Operands...), s.values+len(last.Values)
		for _, value := range last.Values {
			s.bytes += len(value)
		}
	}
	return s
}

// limited returns an expression unless it is too large, or the translation has failed.
func (x *translation) limited(e *expression) *expression {
	switch s := sizeOf(e); {
	case x.err != nil:
	case !x.budget.Spend(nodeSteps*s.nodes + s.values/32):
		x.err = x.budget.Err()
	case s.nodes > MaxNodes:
		x.err = problem.FilterTooLarge.With(MaxNodes, "nodes")
	case s.values > MaxValues:
		x.err = problem.FilterTooLarge.With(MaxValues, "values")
	case s.bytes > MaxValueBytes:
		x.err = problem.FilterTooLarge.With(MaxValueBytes, "bytes")
	default:
		return e
	}
	return never
}
