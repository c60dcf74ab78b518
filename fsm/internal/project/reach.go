package project

import (
	"cmp"
	"math"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// A descent follows links down from grants, for a result within one subtree. It gives up once that has cost more than testing each linked
// resource of the subtree would. It counts those only as far as necessary.
type descent struct {
	project   *Project
	uri       string
	requested *RequestLinks
	most      int // limits the grants and links to examine, whatever the size of the subtree

	looked, counted int
	last            string // the last resource that was counted
	bytes           int64  // of what was found
}

const (
	// lookedPerCheck is how many grants or links a descent can look at for the cost of testing one resource.
	lookedPerCheck = 16
	// maxDescentBytes limits the memory of a descent.
	maxDescentBytes = 48 << 20
	// conditionSteps is the cost of copying and classifying a condition. Many included roles can share a long list of them.
	conditionSteps = 16
	// maxTraced limits the grants and links that are followed again to find which grants a descent relies on. The rest count as used.
	maxTraced = 1000
)

// goesOn accounts for one more grant or link, of which so many bytes are retained, and reports whether to continue.
func (d *descent) goesOn(kept int) bool {
	if d.looked++; kept > 0 {
		d.bytes += int64(16 + kept)
	}
	if d.looked > d.counted*lookedPerCheck {
		more, _ := base.Take(d.project.LinkedWithin(d.uri, d.requested, d.last), 1+d.counted/2)
		if len(more) == 0 {
			return false
		}
		d.counted, d.last = d.counted+len(more), more[len(more)-1]
	}
	return d.looked <= d.most && d.bytes <= maxDescentBytes && d.project.budget.Spend(LookSteps)
}

// from returns the linked resources that inherit grants on some patterns, also outside of the subtree.
func (d *descent) from(patterns []string) (found []string, ok bool) {
	return d.project.graph(nil).Descendants(patterns, d.goesOn)
}

// Inheriting returns the linked resources that inherit a grant on the canonical URI, except some below its path.
func (p *Project) Inheriting(uri string) []string {
	all, _ := p.graph(nil).Descendants([]string{uri}, func(kept int) bool { return p.budget.Spend(LookSteps + kept/4) })
	return all
}

// A Classifier puts a grant into a class, given the lists of conditions on any of which it gives a permission. Classes count from 0. A
// negative one drops the grant.
type Classifier func(alternatives [][]Condition) int

// Reach returns where the subject's principal has a permission on and below some canonical URIs, by class. The permission is held wherever a
// grant on one of the returned patterns would apply by its path. Some patterns may be outside of them. It ignores the subject's actor,
// values and parents. It evaluates one term, so it fails unless the caller takes care of requirements (WithoutRequirements) and of stops
// and the limits of links (WithRestrictionsOf, IsBlocked, BlockedBelow).
func (p *Project) Reach(who Subject, uris []string, wanted *Permission, classify Classifier) ([][]string, error) {
	return p.ReachUsing(who, uris, wanted, classify, nil, nil)
}

// ReachUsing is Reach, and calls used, maybe repeatedly, for each grant that leads to a pattern that matters to the caller. Without
// used, it saves that work.
func (p *Project) ReachUsing(
	who Subject, uris []string, wanted *Permission, classify Classifier, matters func(pattern string) bool, used func(holder, uri string),
) ([][]string, error) {
	if p.requirements.of(wanted.number) != nil || p.restrictsLinks() && p.barrier == nil {
		return nil, base.NotOneTerm.With(wanted.Name)
	}
	if p.links.HasLimited() {
		p.barrier.gate.used = used
	}
	r := reach{project: p, holders: slices.Collect(p.holdersIn(who, uris...).names), wanted: wanted, classify: classify, classes: map[string]int{}, used: used}
	r.matters = func(pattern string) bool {
		return used != nil && slices.ContainsFunc(uris, func(uri string) bool { return eval.Overlaps(pattern, uri) }) && matters(pattern)
	}
	var linked, others []string // a descent for one of the first can serve for all
	for _, uri := range uris {
		if some, _ := base.Take(p.LinkedWithin(uri, nil, uri), 1); len(some) > 0 {
			linked = append(linked, uri)
		} else {
			others = append(others, uri)
		}
	}
	if len(linked) > 0 {
		r.places = p.placesOfGrants(r.holders, uris, nil, nil)
	}
	var all [][]string
	for i, uri := range slices.Concat(linked, others) {
		isWhole, err := r.search(uri, i < len(linked))
		if err != nil {
			return nil, err
		} else if isWhole {
			return r.patterns, nil
		}
		for class, patterns := range r.patterns {
			if class == len(all) {
				all = append(all, patterns)
			} else {
				all[class] = append(all[class], patterns...)
			}
		}
	}
	for class := 0; len(uris) > 1 && class < len(all); class++ {
		all[class] = eval.SortPaths(all[class], p.budget)
	}
	return all, nil
}

type reach struct {
	project  *Project
	holders  []string
	places   []string // of the grants from which a descent starts
	wanted   *Permission
	classify Classifier
	classes  map[string]int // by the value of a grant
	patterns [][]string     // by class
	ancestry eval.Ancestry  // for reuse

	matters func(pattern string) bool
	used    func(holder, uri string)
	aside   []index.Grant // those that can matter only through links
}

// search finds the patterns for a subtree, and reports whether they are those of all subtrees.
func (r *reach) search(uri string, hasLinksBelow bool) (isWhole bool, err error) {
	p := r.project
	if r.patterns = nil; hasLinksBelow {
		if covering := r.covering(uri); r.descend(&descent{project: p, uri: uri, most: math.MaxInt}, covering) {
			if len(covering) == 0 {
				return true, nil
			}
			err = r.addInherited(uri)
			for closed := range p.LeftOut(uri) {
				err = cmp.Or(err, r.addLinked(closed))
			}
			return false, err
		}
	}
	r.patterns = nil
	r.addGrants([]string{uri}, func() bool { return p.budget.Spend(LookSteps) })
	return false, r.addLinked(uri)
}

// covering returns the classes that have a grant on or above a subtree, such as that of a tenant's admin. Links add to what they reach
// there only below closed resources.
func (r *reach) covering(uri string) (classes []int) {
	p := r.project
	ancestry := p.ancestry(nil, uri, nil)
	for _, holder := range r.holders {
		ancestry.Walk(p.grantsOf(holder), holder, p.budget, func(_ int, pattern, value string) bool {
			if pattern != "" && r.classOf(value) >= 0 && !slices.Contains(classes, r.classOf(value)) {
				classes = append(classes, r.classOf(value))
			}
			return pattern != ""
		})
	}
	return classes
}

func (r *reach) classOf(value string) int {
	class, known := r.classes[value]
	if !known {
		var alternatives [][]Condition
		for item := range r.project.evaluator(&AnyCondition).Expand(packed.Set(value)) {
			if r.project.budget.Spend(ResolveSteps) && item.Has(r.wanted.number) && r.project.budget.Spend(conditionSteps*len(item.Conditions)) {
				alternatives = append(alternatives, ConditionsOf(item.Conditions))
			}
		}
		class = r.classify(alternatives)
		r.classes[value] = class
	}
	return class
}

func (r *reach) add(pattern, value string) (isKept bool) {
	class := r.classOf(value)
	if class >= 0 {
		for len(r.patterns) <= class {
			r.patterns = append(r.patterns, nil)
		}
		if all := r.patterns[class]; len(all) == 0 || all[len(all)-1] != pattern {
			if len(all) == cap(all) { // append would grow a long list by only a quarter
				all = slices.Grow(all, len(all))
			}
			r.patterns[class] = append(all, pattern)
		}
	}
	return class >= 0
}

// addGrants adds the grants that apply to some subtrees by their path, and omits most of those that are below others.
func (r *reach) addGrants(uris []string, goesOn func() bool) (ok bool) {
	p := r.project
	for _, uri := range uris {
		for _, holder := range r.holders {
			for pattern, value := range p.grantsOf(holder).HeldBelow(holder, uri, nil, "") {
				if !goesOn() {
					return false
				}
				switch {
				case !r.add(pattern, value), r.used == nil:
				case r.matters(pattern):
					r.used(holder, pattern)
				case p.links != nil:
					r.aside = append(r.aside, index.Grant{Principal: holder, Pattern: pattern})
				}
			}
		}
	}
	for class, all := range r.patterns {
		above := ""
		r.patterns[class] = slices.DeleteFunc(eval.SortPaths(all, p.budget), func(pattern string) bool {
			isCovered := above != "" && p.Applies(above, pattern)
			if !isCovered {
				above = pattern
			}
			return isCovered
		})
	}
	return true
}

// descend adds the grants of its places, and what inherits them, unless their class is skipped.
func (r *reach) descend(d *descent, skipped []int) (ok bool) {
	r.aside = nil
	ok = r.addGrants(r.places, func() bool { return d.goesOn(0) })
	inherits := false
	for class := 0; ok && class < len(r.patterns); class++ {
		if slices.Contains(skipped, class) {
			continue
		}
		var found []string
		found, ok = d.from(r.patterns[class])
		r.patterns[class] = append(r.patterns[class], found...)
		inherits = inherits || ok && slices.ContainsFunc(found, r.matters)
	}
	if ok && inherits { // a descent from all grants at once does not say which of them leads where
		graph, steps := r.project.graph(nil), maxTraced
		for _, g := range r.aside {
			if graph.MayHaveDescendant(g.Pattern, r.matters, &steps) {
				r.used(g.Principal, g.Pattern)
			}
		}
	}
	return ok
}

// addLinked tests each linked resource of a subtree, as a check would.
func (r *reach) addLinked(uri string) error {
	for child := range r.project.LinkedWithin(uri, nil, "") {
		if err := r.addInherited(child); err != nil {
			return err
		}
	}
	return nil
}

// addInherited adds a resource to the classes that it inherits through links.
func (r *reach) addInherited(child string) (err error) {
	p := r.project
	r.ancestry = p.ancestry(r.ancestry[:0], child, nil)
	for _, holder := range r.holders {
		r.ancestry[1:].Walk(p.grantsOf(holder), holder, p.budget, func(_ int, pattern, value string) bool {
			if pattern == "" {
				err = base.TooManyWildcards.With(holder, base.Excerpt(child), index.MaxCovering)
			} else if !p.Applies(pattern, child) && r.add(child, value) && r.matters(child) {
				r.used(holder, pattern)
			}
			return err == nil
		})
	}
	return err
}
