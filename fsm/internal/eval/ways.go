package eval

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/packed"
)

// A Way is a chain of includes from a granted role to another one.
type Way struct {
	Role        packed.Number   // the last one
	Permissions []packed.Number // of that role
	Conditions  []Condition     // of all roles in the chain
	From        *Way            // the chain without the last role; nil for the granted role
}

// waySteps is the cost of a way, and of each condition that it copies. It is high enough for the budget to limit memory too.
const waySteps = 16

// Ways yields the ways from a role whose conditions the request meets, those through the fewest conditional roles first. It leaves out a way
// that has all conditions of an earlier one to the same role. Their number can still be exponential, so it yields only so many per role.
func (e *Evaluator) Ways(granted packed.Number, mostPerRole int) iter.Seq[*Way] {
	return func(yield func(*Way) bool) {
		found := map[packed.Number][]*Way{}
		var later []*Way // through one more conditional role than those in the queue
		for queue := []*Way{{Role: granted}}; len(queue)+len(later) > 0; queue = queue[1:] {
			if len(queue) == 0 {
				queue, later = later, nil
			}
			way := queue[0]
			role, exists := e.Lookup(way.Role)
			if !exists || len(found[way.Role]) >= mostPerRole || !e.meets(role.Conditions) {
				continue
			}
			way.Permissions, way.Conditions = role.Permissions, e.joined(way.Conditions, role.Conditions)
			if e.IsRedundant(way, found[way.Role]) {
				continue
			}
			if !e.Budget.Spend(waySteps*len(role.Includes)) || !yield(way) {
				return
			}
			found[way.Role] = append(found[way.Role], way)
			for _, n := range role.Includes {
				next := &Way{Role: n, Conditions: way.Conditions, From: way}
				if included, _ := e.Lookup(n); included.Conditions == nil {
					queue = append(queue, next)
				} else {
					later = append(later, next)
				}
			}
		}
	}
}

// joined returns some conditions, and then those of the others that are new.
func (e *Evaluator) joined(conditions, others []Condition) []Condition {
	all := slices.Clip(conditions)
	for _, c := range others {
		if e.Budget.Spend(waySteps * len(all)); !slices.ContainsFunc(conditions, c.Equal) {
			all = append(all, c)
		}
	}
	return all
}

// IsRedundant reports whether a way has all conditions of one of the others.
func (e *Evaluator) IsRedundant(way *Way, others []*Way) bool {
	lacks := func(c Condition) bool {
		return !e.Budget.Spend(1+len(way.Conditions)*(1+len(c.Operands))/8) || !slices.ContainsFunc(way.Conditions, c.Equal)
	}
	return slices.ContainsFunc(others, func(other *Way) bool { return !slices.ContainsFunc(other.Conditions, lacks) })
}
