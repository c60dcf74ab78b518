package fsm

import (
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
)

// markWithLinks is what check does for one resource if there are links: it marks what the subject and its groups were granted on any
// ancestor.
func (c *Checker) markWithLinks(who *Subject, uri string, want []eval.Wanted, held []bool, used func(holder, uri string)) (count int, ok bool) {
	var space [12]eval.Ancestor // enough for most checks, without an allocation
	p := c.project
	ancestry, rules, ok := p.ancestry(space[:0], uri, who.Parents), p.evaluator(who), true
	mark := func(holder string) {
		ancestry.Walk(p.grantsOf(holder), holder, p.budget, func(_ int, pattern, value string) bool {
			more := rules.Mark(packed.Set(value), want, held)
			if ok = pattern != "" && p.budget.Err() == nil; ok && used != nil && more > 0 {
				used(holder, pattern)
			}
			count += more
			return ok && count < len(held)
		})
	}
	if mark(who.Principal); !ok || count == len(held) || !p.isInGroups(who) {
		return count, ok
	}
	if c.groups == nil {
		c.groups = p.holders(*who)
	} else if _, many := c.groups.at(fewHolders); many {
		for i := 0; ok && count < len(held) && i < len(ancestry); i++ {
			var more int
			more, ok = c.markHeldAgain(ancestry[i].URI, want, held, len(held)-count, used)
			count += more
		}
		return count, ok
	}
	if _, isIn := c.groups.at(1); isIn {
		p.grants.Preload(len(c.groups.all)-1, func(i int) string { return c.groups.all[1+i].name })
	}
	for i := 1; ok && count < len(held); i++ {
		group, isIn := c.groups.at(i)
		if !isIn {
			break
		}
		mark(group)
	}
	return count, ok
}
