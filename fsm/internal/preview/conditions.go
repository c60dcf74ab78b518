package preview

import (
	"fmt"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A limit stands for conditions that several roles can have. 0 stands for none.
type limit int32

// limits are the conditions that an effect knows.
type limits struct {
	all    [][]eval.Condition
	byText map[string]limit
}

func newLimits() limits { return limits{make([][]eval.Condition, 1), map[string]limit{}} }

// of returns the limit of a role's conditions.
func (l *limits) of(conditions []eval.Condition) limit {
	if len(conditions) == 0 {
		return 0
	}
	text := fmt.Sprintf("%q", conditions)
	n, known := l.byText[text]
	if !known {
		n = limit(len(l.all))
		l.all, l.byText[text] = append(l.all, conditions), n
	}
	return n
}

// covers reports whether who has one thing that was granted in a project has another one by that, without links.
func (e *Effect) covers(p *Project, g, other granted) bool {
	return p.Applies(g.pattern, other.pattern) && e.limits.implies(other.limit, g.limit)
}

// reaches is covers with links.
func (e *Effect) reaches(s *side, g, other granted) bool {
	return s.applies(g.pattern, other.pattern) && e.limits.implies(other.limit, g.limit)
}

func (l *limits) implies(a, b limit) bool { return a == b || eval.Implies(l.all[a], l.all[b]) }

// otherwise returns the conditions on which somebody has a permission there on the other side, if it has it at all.
func (e *Effect) otherwise(other *side, g granted, others *grantList) []project.Condition {
	if len(e.limits.all) == 1 {
		return nil
	}
	for _, i := range other.near(others, g) {
		if o := others.all[i]; other.applies(o.pattern, g.pattern) {
			return project.ConditionsOf(e.limits.all[o.limit])
		}
	}
	return nil
}
