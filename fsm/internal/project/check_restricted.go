package project

import (
	"cmp"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// markRestricted is markGranted for a project with requirements, or with stops on resources.
func (c *Checker) markRestricted(who *Subject, uri string, want []eval.Wanted, held []bool, used func(holder, uri string)) (count int, ok bool) {
	count, nearStop, ok := c.markUnstopped(who, uri, want, held, len(want), used)
	for i := 0; ok && i < len(want); i++ {
		rule := c.project.requirements.of(want[i].Number)
		if rule == nil || !held[want[i].Place] {
			continue
		}
		if who.WithoutGroups || who.WithoutEveryone || who.Principal != base.Everyone && IsGroup(who.Principal) {
			required := who.Required()
			if c.required == nil {
				c.required = &Checker{project: c.project, who: required}
			}
			held[want[i].Place], ok = c.required.meets(&required, uri, rule, nearStop, used)
		} else {
			held[want[i].Place], ok = c.meets(who, uri, rule, nearStop, used)
		}
		if !held[want[i].Place] {
			count--
		}
	}
	return count, ok
}

// termProgress says which terms of a rule are met, and how many of each walk are not.
type termProgress struct {
	isMet   [base.MaxRequirements]bool
	missing [base.MaxRequirements]int8
}

// meets reports whether a subject meets all clauses of a rule on the URI. Its holders must be those that count for requirements.
func (c *Checker) meets(who *Subject, uri string, rule *rule, nearStop bool, used func(holder, uri string)) (isMet, ok bool) {
	if rule.choices != nil {
		if isMet, ok = c.meetsChoices(who, uri, rule, used); !isMet || rule.walks == nil {
			return isMet, ok
		}
	}
	var t termProgress
	for i := range rule.walks {
		w := &rule.walks[i]
		if w.never || w.on != "" && !index.Covers(w.on, uri) {
			return false, true
		}
		t.missing[i] = int8(len(w.want))
	}
	if !nearStop && c.markByPath(who, uri, rule, &t, used) {
		return true, true
	}
	for i := range rule.walks {
		if missing := int(t.missing[i]); missing > 0 {
			at, _ := pathMatching(rule.walks[i].on, uri)
			if count, _, ok := c.markUnstopped(who, at, rule.walks[i].want, t.isMet[:], missing, used); count < missing {
				return false, ok
			}
		}
	}
	return true, true
}

// meetsChoices tests the clauses with conditions or alternatives. It tests each term at most once, and conditions before grants.
func (c *Checker) meetsChoices(who *Subject, uri string, rule *rule, used func(holder, uri string)) (isMet, ok bool) {
	var met, tested termSet
	for _, clause := range rule.choices {
		for clause&met == 0 {
			left := clause &^ tested
			if left == 0 {
				return false, true
			}
			i := cmp.Or(left&rule.conditional, left).first()
			tested |= 1 << i
			if t := &rule.terms[i]; t.conditions != nil {
				if c.project.budget.Spend(1+len(t.conditions.text)/64) && t.conditions.isMetBy(who) {
					met |= 1 << i
				}
			} else if at, matches := pathMatching(t.on, uri); matches && !t.never {
				var held [1]bool
				if _, _, ok := c.markUnstopped(who, at, []eval.Wanted{{Number: t.permission}}, held[:], 1, used); !ok {
					return false, false
				} else if held[0] {
					met |= 1 << i
				}
			}
		}
	}
	return true, true
}

// markByPath is a fast path that tests all terms in one walk for each holder, and reports whether that meets them all. It looks only at
// grants that apply to the URI by its path, and at a few holders. Such a grant also applies to every path above the URI that it covers.
func (c *Checker) markByPath(who *Subject, uri string, rule *rule, t *termProgress, used func(holder, uri string)) (isMet bool) {
	p, left := c.project, len(rule.clauses)-len(rule.choices)
	rules := p.evaluator(who)
	mark := func(holder string) {
		p.closed.Walk(p.grantsOf(holder), holder, uri, p.budget, func(pattern, value string) bool {
			before := left
			for i := range rule.walks {
				if w := &rule.walks[i]; t.missing[i] > 0 && (w.on == "" || depthOf(pattern) <= w.depth) {
					more := rules.Mark(packed.Set(value), w.want, t.isMet[:])
					t.missing[i], left = t.missing[i]-int8(more), left-more
				}
			}
			if used != nil && left < before {
				used(holder, pattern)
			}
			return left > 0
		})
	}
	if mark(who.Principal); left > 0 && p.toEveryone { // before the groups, since requirements are often met that way
		mark(base.Everyone)
	}
	if left == 0 {
		return true
	}
	if c.groups == nil {
		c.findGroups(who)
	}
	c.groups.cover(uri)
	for i := 1; left > 0 && i < fewHolders; i++ {
		group, isIn := c.groups.at(i)
		if !isIn {
			break
		}
		if group != base.Everyone {
			mark(group)
		}
	}
	return left == 0
}

// markUnstopped is markGranted without what stops on resources deny. nearStop says that the URI or an ancestor is under one of the subject's.
func (c *Checker) markUnstopped(
	who *Subject, uri string, want []eval.Wanted, held []bool, missing int, used func(holder, uri string),
) (count int, nearStop, ok bool) {
	p := c.project
	if p.resourceStops == nil {
		count, ok = c.markGranted(who, uri, want, held, missing, used)
		return count, false, ok
	}
	var space [12]eval.Ancestor
	barrier, graph := p.barrierOf(who.Principal, eval.Any), p.graph(who.Parents)
	graph.Barrier.Stops = nil
	ancestry := graph.Ancestors(space[:0], uri)
	nearStop = barrier.Touches(ancestry, p.budget)
	if p.links.HasLimited() {
		if !nearStop {
			barrier.Stops = nil
		}
		count, ok = c.markLimited(who, uri, barrier, want, held, missing, used)
		return count, nearStop, ok
	}
	if !nearStop {
		count, ok = c.markInherited(who, ancestry, want, held, missing, used)
		return count, false, ok
	}
	// A stop can be limited to some permissions, so each has its own ancestors.
	graph.Barrier, ok = barrier, true
	for i := 0; ok && i < len(want); i++ {
		if graph.Barrier.Target = eval.Target(want[i].Number); !held[want[i].Place] && !graph.Barrier.Blocks(uri, p.budget) {
			var more int
			more, ok = c.markInherited(who, graph.Ancestors(space[:0], uri), want[i:i+1], held, 1, used)
			count += more
		}
	}
	return count, true, ok
}
