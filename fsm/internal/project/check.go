package project

import (
	"slices"
	"sync"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// A Decision is the result of a check.
type Decision struct {
	Passed  bool
	Missing []Missing // in the order of the request; nil if passed
}

// Missing lists the permissions that are not held on one resource.
type Missing struct {
	URI         string // as requested
	Permissions []string
}

// ValidateCheckSize fails if a check has too many resources and permissions, or none.
func ValidateCheckSize(uris, permissions int) *Error {
	if uris == 0 || permissions == 0 {
		return base.CheckNotNamed.With()
	}
	if uris*permissions > base.MaxCheckPairs {
		return base.CheckTooLarge.With(uris, permissions, base.MaxCheckPairs)
	}
	return nil
}

// Check is State.Check within the project.
func (p *Project) Check(principal string, uris, permissions []string) (Decision, error) {
	return p.CheckUsing(Subject{Principal: principal}, uris, permissions, nil)
}

// CheckUsing is Check, and calls used, unless it is nil, with the holder and the resource of each grant that gives a requested permission.
// It skips grants that add nothing to earlier ones.
func (p *Project) CheckUsing(who Subject, uris, permissions []string, used func(holder, uri string)) (Decision, error) {
	if who.Actor == "" {
		c := Checker{project: p}
		decision, err := c.check(&who, uris, permissions, used)
		c.release()
		return decision, err
	}
	c, actor := Checker{project: p}, Checker{project: p}
	decision, err := checkWithActor(&c, &actor, &who, uris, permissions, used)
	c.release()
	actor.release()
	return decision, err
}

// budgeted pools copies of projects for CheckWithin. Allocating one takes half as long as a check.
var budgeted = sync.Pool{New: func() any { return new(Project) }}

// CheckWithin is CheckUsing on the project with a budget.
func (p *Project) CheckWithin(b *Budget, who Subject, uris, permissions []string, used func(holder, uri string)) (Decision, error) {
	read := budgeted.Get().(*Project)
	*read = *p
	read.budget = (*eval.Budget)(b)
	decision, err := read.CheckUsing(who, uris, permissions, used)
	*read = Project{} // or it would retain an old state
	budgeted.Put(read)
	return decision, err
}

// checkWithActor checks a subject and its actor. A permission is missing if either of them lacks it.
func checkWithActor(c, actor *Checker, who *Subject, uris, permissions []string, used func(holder, uri string)) (Decision, error) {
	acting := who.acting()
	decision, err := c.check(who, uris, permissions, used)
	if err == nil && len(decision.Missing) == len(uris) && !slices.ContainsFunc(decision.Missing, func(m Missing) bool { return len(m.Permissions) < len(permissions) }) {
		return decision, nil // no more can be missing
	}
	if err != nil {
		return decision, err
	}
	other, err := actor.check(&acting, uris, permissions, used)
	if err != nil || other.Passed {
		return decision, err
	}
	return Decision{Missing: mergeMissing(decision.Missing, other.Missing, uris, permissions)}, nil
}

// mergeMissing returns the union of what two decisions on the same request are missing, in the order of the request.
func mergeMissing(a, b []Missing, uris, permissions []string) (all []Missing) {
	for _, uri := range uris {
		merged := Missing{URI: uri}
		var parts [2]Missing
		for i, list := range [...]*[]Missing{&a, &b} {
			if len(*list) > 0 && (*list)[0].URI == uri {
				parts[i], *list = (*list)[0], (*list)[1:]
			}
		}
		for _, permission := range permissions {
			if slices.Contains(parts[0].Permissions, permission) || slices.Contains(parts[1].Permissions, permission) {
				merged.Permissions = append(merged.Permissions, permission)
			}
		}
		if len(merged.Permissions) > 0 {
			all = append(all, merged)
		}
	}
	return all
}

// A Checker runs many checks, and caches the groups of a subject from one check to the next.
type Checker struct {
	project *Project
	who     Subject
	isValid bool     // whether who was validated
	groups  *holders // of who, if they were needed

	// given caches what the groups were granted on a pattern, and found the results of firstOn. Together they have at most maxKept entries.
	given map[string]*given
	found map[permissionOn]int
	kept  int

	actor    *Checker // for the subject's actor
	required *Checker // for the subject's requirements, if other holders count for them
	gate     *gate    // of who, if a check has needed it
}

// findGroups sets c.groups.
func (c *Checker) findGroups(who *Subject) {
	c.groups = c.project.initHolders(spareHolders.Get().(*holders), *who)
}

// release returns c.groups and c.gate to their pools. It is inlined, so that a check without either pays no call.
func (c *Checker) release() {
	if c.groups != nil || c.gate != nil {
		c.releaseEach()
	}
}

func (c *Checker) releaseEach() {
	if c.gate != nil {
		c.gate.release()
		c.gate = nil
	}
	if c.groups != nil {
		*c.groups = holders{} // or they would retain an old state
		spareHolders.Put(c.groups)
		c.groups = nil
	}
}

// Checker returns a Checker with an empty cache.
func (p *Project) Checker() *Checker { return &Checker{project: p} }

// Check is Project.CheckUsing.
func (c *Checker) Check(who Subject, uris, permissions []string, used func(holder, uri string)) (Decision, error) {
	if who.Actor == "" {
		return c.check(&who, uris, permissions, used)
	}
	if c.actor == nil {
		c.actor = c.project.Checker()
	}
	return checkWithActor(c, c.actor, &who, uris, permissions, used)
}

// check decides for the subject alone, without its actor.
func (c *Checker) check(who *Subject, uris, permissions []string, used func(holder, uri string)) (Decision, error) {
	if err := ValidateCheckSize(len(uris), len(permissions)); err != nil {
		return Decision{}, err
	}
	if !c.isValid || !who.equal(&c.who) {
		if err := who.validate(); err != nil {
			return Decision{}, err
		}
		c.release()
		*c = Checker{project: c.project, who: *who, isValid: true, actor: c.actor}
	}

	p := c.project
	var space [16]eval.Wanted // enough for most checks, without an allocation
	want := space[:0]
	for i, name := range permissions {
		if permission, ok := p.Permission(name); ok {
			want = append(want, eval.Wanted{Number: permission.number, Place: i})
		}
	}
	if len(want) > 1 {
		slices.SortFunc(want, eval.Wanted.Compare)
	}

	decision, isStopped := Decision{Passed: true}, p.isStopped(who)
	var heldSpace [16]bool
	held := heldSpace[:0]
	for _, uri := range uris {
		canonical, err := index.ParseURI(uri)
		if err != nil {
			return Decision{}, base.InvalidURI(err)
		}
		held = append(held[:0], make([]bool, len(permissions))...)
		count, ok := 0, true
		switch {
		case isStopped:
		case p.requirements != nil || p.resourceStops != nil:
			count, ok = c.markRestricted(who, canonical, want, held, used)
		default:
			count, ok = c.markGranted(who, canonical, want, held, len(held), used)
		}
		if err := p.budget.Err(); err != nil {
			return Decision{}, err
		}
		if !ok {
			return Decision{}, base.TooManyWildcards.With(who.Principal, base.Excerpt(uri), index.MaxCovering)
		}
		if count == len(permissions) {
			continue
		}
		decision.Passed = false
		missing := Missing{URI: uri}
		if decision.Missing == nil { // one allocation is enough for most denials
			first := new(struct {
				missing     [1]Missing
				permissions [1]string
			})
			decision.Missing, missing.Permissions = first.missing[:0], first.permissions[:0]
		}
		for i, ok := range held {
			if !ok {
				missing.Permissions = append(missing.Permissions, permissions[i])
			}
		}
		decision.Missing = append(decision.Missing, missing)
	}
	return decision, nil
}

// markHeld marks in held, by position, the wanted permissions that a principal was granted on the URI or above it, and returns how many of
// the missing ones it found. The principal is the subject's, or one of its groups. ok is false if there were too many grants to examine, or
// if the budget is exhausted.
func (p *Project) markHeld(
	who *Subject, principal, uri string, want []eval.Wanted, held []bool, missing int, used func(holder, uri string),
) (count int, ok bool) {
	rules, ok := p.evaluator(who), true
	p.closed.Walk(p.grantsOf(principal), principal, uri, p.budget, func(pattern, value string) bool {
		more := rules.Mark(packed.Set(value), want, held)
		if ok = pattern != "" && p.budget.Err() == nil; !ok {
			return false
		}
		if used != nil && more > 0 {
			used(principal, pattern)
		}
		count += more
		return count < missing
	})
	return count, ok
}

// markGranted is markHeld for the subject and its groups, on the URI and all of its ancestors.
func (c *Checker) markGranted(who *Subject, uri string, want []eval.Wanted, held []bool, missing int, used func(holder, uri string)) (count int, ok bool) {
	p := c.project
	if p.followsLinks(who.Parents) {
		return c.markLinked(who, uri, want, held, missing, used)
	}
	count, ok = p.markHeld(who, who.Principal, uri, want, held, missing, used)
	if !ok || count == missing || !p.isInGroups(who) {
		return count, ok
	}
	var more int
	if c.groups == nil {
		c.findGroups(who)
		c.groups.cover(uri)
		more, ok = c.groups.markHeld(uri, want, held, missing-count, used)
	} else {
		c.groups.cover(uri)
		more, ok = c.markHeldAgain(uri, want, held, missing-count, used)
	}
	return count + more, ok
}

// markLinked is a function of its own so that a check without links does not clear the space for ancestors.
func (c *Checker) markLinked(who *Subject, uri string, want []eval.Wanted, held []bool, missing int, used func(holder, uri string)) (count int, ok bool) {
	if c.project.links.HasLimited() {
		return c.markLimited(who, uri, eval.Barrier{}, want, held, missing, used)
	}
	var space [12]eval.Ancestor // enough for most checks, without an allocation
	return c.markInherited(who, c.project.ancestry(space[:0], uri, who.Parents), want, held, missing, used)
}

// markInherited marks what the subject and its groups were granted on any ancestor.
func (c *Checker) markInherited(
	who *Subject, ancestry eval.Ancestry, want []eval.Wanted, held []bool, missing int, used func(holder, uri string),
) (count int, ok bool) {
	p := c.project
	rules, ok := p.evaluator(who), true
	mark := func(holder string) {
		ancestry.Walk(p.grantsOf(holder), holder, p.budget, func(_ int, pattern, value string) bool {
			more := rules.Mark(packed.Set(value), want, held)
			if ok = pattern != "" && p.budget.Err() == nil; ok && used != nil && more > 0 {
				used(holder, pattern)
			}
			count += more
			return ok && count < missing
		})
	}
	if mark(who.Principal); !ok || count == missing || !p.isInGroups(who) {
		return count, ok
	}
	isAgain := c.groups != nil
	if !isAgain {
		c.findGroups(who)
	}
	c.groups.coverAll(ancestry)
	if (isAgain || len(ancestry) > fewHolders) && c.groups.areMany() { // or each group would be tested on each ancestor
		for i := 0; ok && count < missing && i < len(ancestry); i++ {
			var more int
			more, ok = c.markHeldAgain(ancestry[i].URI, want, held, missing-count, used)
			count += more
		}
		return count, ok
	}
	if _, isIn := c.groups.at(1); isIn {
		p.grants.Preload(len(c.groups.all)-1, func(i int) string { return c.groups.all[1+i].name })
	}
	for i := 1; ok && count < missing; i++ {
		group, isIn := c.groups.at(i)
		if !isIn {
			break
		}
		mark(group)
	}
	return count, ok
}
