package preview

import (
	"fmt"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A limit identifies an interned list of conditions, which several roles can share. 0 means no conditions.
type limit int32

// limits interns the conditions of an effect.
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

func (l *limits) implies(a, b limit) bool { return a == b || eval.Implies(l.all[a], l.all[b]) }

// covers reports whether g implies other in a project, ignoring links.
func (e *Effect) covers(p *Project, g, other granted) bool {
	return p.Applies(g.pattern, other.pattern) && e.limits.implies(other.limit, g.limit)
}

// reaches is covers with links.
func (e *Effect) reaches(s *side, g, other granted) bool {
	return s.applies(g.pattern, other.pattern) && e.limits.implies(other.limit, g.limit)
}

// otherwise returns the conditions under which the principal has the same permission and resource on the other side, if it has them at all.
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
