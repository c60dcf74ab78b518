package preview

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// A walk finds where a principal has a permission on one side and not on the other.
//
// Access extends down paths and links until a closed resource or a stop ends it. So a difference can start only where this side has a grant
// of the permission, narrowed to where each term is met, and to where the other side's access ends. The walk begins at the grants, and
// evaluates both sides on each such place. What it reports is therefore true even if it stops early.
type walk struct {
	*comparison
	this, other       *access
	permission        number
	terms, otherTerms []term
	// best has, for each term, the ways in which a grant can meet it further down than where the walk visits that grant.
	best  [][]way
	links *eval.Links // nil if this side has none
	// isUneven says that a resource can differ although the one that it inherits from does not.
	isUneven bool
	queue    []string
	seen     map[string]bool // the queue as a set, once it is long
	found    []finding
}

// A comparison is the work for one class of principals.
type comparison struct {
	*Effect
	had, has *access
	// omitsPublic says that the principal gains and loses by grants to everyone just what everyone does, which is reported once.
	omitsPublic bool
	// passesDiffer says that the principal holds a pass on one side only, so that a link may work only there.
	passesDiffer bool
	budget       *eval.Budget
	lastStep     int
}

// A finding is a way that the other side lacks, or has only until an earlier time.
type finding struct {
	granted
	otherUntil int64 // 0 if the other side lacks it
	otherwise  limit
	unmet      *Permission // if set, the finding holds only for a request that meets this requirement
}

// placeSteps is the cost of a place in a walk, apart from evaluating it. It is high enough for the budget to limit memory too.
const placeSteps = 8

// compareWithRules returns the differences of a principal, in the order of Effect.compare.
func (e *Effect) compareWithRules(principal string, had, has []heldList) (all []Difference) {
	budget := e.before.project.Budget()
	c := &comparison{
		Effect: e, had: e.accessOf(&e.before, principal, had), has: e.accessOf(&e.after, principal, has),
		budget: budget, lastStep: budget.Used() + e.steps/3,
	}
	c.omitsPublic = e.isLikeEveryone(principal) && len(c.had.own.of(stopped))+len(c.has.own.of(stopped)) == 0
	c.passesDiffer = c.hasDifferentPasses()
	var expiries []Difference
	for _, sides := range [...][2]*access{{c.had, c.has}, {c.has, c.had}} {
		this := sides[0]
		permissions := this.own.permissions()
		if !this.isGroup && len(this.public.all) > 0 {
			permissions = append(permissions, this.public.permissions()...)
			slices.Sort(permissions)
		}
		for _, n := range slices.Compact(permissions) {
			if n == stopped || !budget.Spend(project.LookSteps) {
				continue
			}
			w := &walk{comparison: c, this: this, other: sides[1], permission: n, terms: this.termsOf(n), otherTerms: sides[1].termsOf(n)}
			for _, f := range w.run() {
				if f.otherUntil == 0 {
					all = append(all, w.difference(f))
				} else {
					expiries = append(expiries, w.difference(f))
				}
			}
		}
	}
	return append(all, expiries...)
}

// isLikeEveryone reports whether a principal has the grants to everyone on both sides.
func (e *Effect) isLikeEveryone(principal string) bool {
	return !project.IsGroup(principal) && !e.before.project.IsStopped(principal) && !e.after.project.IsStopped(principal)
}

// isSame reports whether both sides have the same entries for a permission.
func (c *comparison) isSame(permission number) bool {
	isEqual := func(a, b *grantList) bool {
		return a == b || c.budget.Spend(1+len(a.of(permission))/8) && slices.Equal(a.of(permission), b.of(permission))
	}
	had, has := c.had.public, c.has.public
	if had == noGrants || has == noGrants {
		return isEqual(c.had.own, c.has.own) && len(had.of(permission))+len(has.of(permission)) == 0
	}
	return isEqual(c.had.own, c.has.own) && cached(c.rules.samePublic, permission, func() bool { return isEqual(had, has) })
}

func (c *comparison) hasDifferentPasses() bool {
	if !c.hasLinkLimits {
		return false
	}
	differs := func(n number) bool { return c.isPass(n) && !c.isSame(n) }
	return slices.ContainsFunc([]*grantList{c.had.own, c.has.own, c.had.public, c.has.public}, func(l *grantList) bool {
		return slices.ContainsFunc(l.permissions(), differs)
	})
}

// run returns the findings that no other one implies, in order.
func (w *walk) run() []finding {
	differs := func(t term) bool { return !w.isSame(t.permission) }
	linksDiffer := w.rules.isRerouted || w.passesDiffer
	rulesDiffer := !w.isSame(stopped) || !slices.EqualFunc(w.terms, w.otherTerms, term.isSame)
	hasSameGrants := !rulesDiffer && w.isSame(w.permission) && !slices.ContainsFunc(w.terms, differs)
	if hasSameGrants && (!linksDiffer || w.inheritsAlike()) {
		return nil
	}
	hasChoices := slices.ContainsFunc(w.terms, func(t term) bool { return t.or })
	// A stop or a limiting role can block the route of one term alone, and a term with a pattern is checked elsewhere for a linked resource.
	w.isUneven = linksDiffer || rulesDiffer || slices.ContainsFunc(w.terms, func(t term) bool {
		return w.this.hasStops || w.hasLinkLimits && differs(t) || t.On != "" && (hasChoices || differs(t))
	})
	if w.links = w.this.project.LinkIndex(); w.links != nil && w.rules.zone != nil {
		w.links = w.rules.zone.links
	}
	w.begin()
	for i := 0; i < len(w.queue) && w.budget.Err() == nil; i++ {
		if w.isOverdue() {
			w.isPartial = true
			break
		}
		w.visit(w.queue[i])
	}
	return w.reduced()
}

// isOverdue reports whether the rest of the budget is for what was found, and for other principals.
func (c *comparison) isOverdue() bool { return c.budget.Used() > c.lastStep }

// begin queues the grants of the permission, and sets best.
func (w *walk) begin() {
	own, public := w.this.own, w.this.public
	hasOwn := len(own.of(w.permission)) > 0 || slices.ContainsFunc(w.terms, func(t term) bool { return len(own.of(t.permission)) > 0 })
	hasOwnPass := w.hasLinkLimits && slices.ContainsFunc(own.permissions(), w.isPass)
	if w.omitsPublic && !hasOwn && !hasOwnPass {
		return
	}
	for _, g := range own.of(w.permission) {
		w.add(g.pattern)
	}
	if !w.this.isGroup && (!w.omitsPublic || len(w.terms) > 0 || hasOwnPass) {
		for _, g := range public.of(w.permission) {
			w.add(g.pattern)
		}
	}
	if moved := w.this.within; moved != "" {
		w.add(moved)
		w.addLinkedBelow(moved)
	}
	for _, t := range w.terms {
		if !t.takesGrant() {
			w.best = append(w.best, nil)
			continue
		}
		best := slices.Clone(w.waysOf(public, t.permission))
		for _, g := range own.of(t.permission) {
			switch {
			case w.links == nil:
			case w.spreads(g.pattern):
				best = w.withWay(best, way{limit: g.limit, until: g.until})
			default: // such as the grant of an assignee, which is easier to visit than to find among all linked resources
				w.add(g.pattern)
			}
		}
		w.best = append(w.best, best)
	}
}

// waysOf returns the ways in which a shared list gives a permission anywhere.
func (e *Effect) waysOf(l *grantList, permission number) []way {
	if l == noGrants {
		return nil
	}
	if l.ways == nil {
		l.ways = map[number][]way{}
	}
	return cached(l.ways, permission, func() (all []way) {
		for _, g := range l.of(permission) {
			all = e.withWay(all, way{limit: g.limit, until: g.until})
		}
		return all
	})
}

// spreads reports whether a pattern has wildcards, or links lead out of it or into a part of it.
func (w *walk) spreads(pattern string) bool {
	if eval.Plain(pattern) != pattern || !w.budget.Spend(2*project.HoldingSteps) {
		return true
	}
	for range w.links.To(pattern, eval.Link{}) {
		return true
	}
	for range w.links.ChildrenBelow(pattern, "") {
		return true
	}
	return false
}

// add queues a place once. For a move, that is its part within the moved resource.
func (w *walk) add(place string) {
	const few = 16
	if moved := w.this.within; !w.budget.Spend(1) || moved != "" && !eval.Overlaps(place, moved) {
		return
	} else if moved != "" {
		place = index.Narrow(place, moved)
	}
	if w.seen[place] || w.seen == nil && slices.Contains(w.queue, place) || !w.budget.Spend(placeSteps) {
		return
	}
	if w.queue = append(w.queue, place); w.seen != nil {
		w.seen[place] = true
	} else if len(w.queue) > few {
		w.seen = map[string]bool{}
		for _, queued := range w.queue {
			w.seen[queued] = true
		}
	}
}

// narrow queues the part of a place that a pattern covers.
func (w *walk) narrow(place, pattern string) {
	if both, ok := index.Meet(place, pattern); ok && both != place {
		w.add(both)
	}
}

// narrowToEntries narrows a place to each entry of a list for one permission.
func (w *walk) narrowToEntries(place string, l *grantList, permission number) {
	for _, i := range l.reachingBelow(permission, place, w.budget) {
		w.narrow(place, l.all[i].pattern)
	}
}

// addLinkedBelow narrows a place to each resource in it that has parents.
func (w *walk) addLinkedBelow(place string) {
	if w.links != nil {
		for child := range project.Metered(w.this.project.Project, project.LookSteps, w.links.ChildrenBelow(eval.Plain(place), "")) {
			w.narrow(place, child)
		}
	}
}

// visit compares both sides on a place, and queues where else a difference can start from there.
func (w *walk) visit(place string) {
	granted := w.this.granted(w.permission, place, false)
	if len(granted) == 0 {
		return
	}
	var unmet, onSame *Permission // the second is an alternative of the current clause that is checked on the same resource
	var clause []way
	var clauses []storedClause
	first := 0                    // term of the current clause
	ways, isBest := granted, true // whether no grant further down can meet a term in another way
	for i, t := range w.terms {
		met := w.this.met(t, place)
		if clause = append(clause, met...); t.On == "" && t.takesGrant() {
			onSame = cmp.Or(onSame, t.Permission)
		}
		if !t.or {
			if len(clause) == 0 {
				unmet = cmp.Or(unmet, onSame)
			}
			ways = w.together(ways, clause)
			clauses = append(clauses, storedClause{w.terms[first : i+1], clause})
			clause, onSame, first = nil, nil, i+1
		}
		if !t.takesGrant() {
			continue
		}
		if t.On != "" {
			w.narrow(place, t.On)
		}
		if w.narrowToEntries(place, w.this.own, t.permission); !w.outlast(met, w.best[i]) {
			isBest = false
			w.narrowToEntries(place, w.this.public, t.permission)
		}
	}
	isNew := w.isRead(place) && w.compareOn(place, standing{granted, clauses}, ways, unmet)
	w.addEnds(place)
	if !isBest {
		w.addLinkedBelow(place)
	}
	if w.links == nil || isBest && (isNew || !w.isUneven) {
		return
	}
	p := w.this.project
	for link := range project.Metered(p.Project, project.LookSteps, w.links.To(eval.Plain(place), eval.Link{})) {
		if index.Covers(place, link.Parent) && !p.Applies(place, link.Child) {
			w.add(link.Child)
		}
	}
}

// addEnds narrows a place to where the other side's access may end: on its stops, and on the resources that only one side has closed.
func (w *walk) addEnds(place string) {
	this, other := w.this, w.other
	if w.closed != nil {
		for uri := range w.closedNear(rebased(place, this.within, this.as)) {
			w.narrow(place, rebased(uri, this.as, this.within))
		}
	}
	for _, l := range [...]*grantList{other.own, other.public} {
		for _, i := range l.reachingBelow(stopped, rebased(place, this.within, other.within), w.budget) {
			w.narrow(place, rebased(l.all[i].pattern, other.within, this.within))
		}
	}
}

// rebased is Rebase for paths that are empty unless a move is compared.
func rebased(pattern, from, to string) string {
	if from == "" {
		return pattern
	}
	return Rebase(pattern, from, to)
}

// compareOn records what only this side has on a place. It reports whether that is all that it has there.
func (w *walk) compareOn(place string, this standing, ways []way, unmet *Permission) (isNew bool) {
	there := rebased(place, w.this.within, w.other.within)
	other := standing{granted: w.other.granted(w.permission, there, false)}
	if !w.outlast(other.granted, this.granted) {
		w.rules.touched[w.permission] = true
	}
	isEffective := len(ways) > 0
	parentsMatter := w.withUnmet && slices.ContainsFunc(this.clauses, storedClause.canFail)
	if len(other.granted) > 0 && (isEffective || parentsMatter) {
		other.clauses = w.other.storedClauses(w.otherTerms, there)
	}
	compared, otherWays := this.granted, other.granted
	if isEffective {
		compared, otherWays = ways, w.assuming(noParents, other)
	}
	isNew = true
	differs := false
	for _, one := range compared {
		f := w.findingOf(place, one, otherWays)
		f.unmet = unmet
		isNew = isNew && f.otherUntil == 0
		isReported := isEffective || unmet != nil && w.withUnmet && f.otherUntil == 0
		if isReported && f.otherUntil < f.until {
			differs = true
			w.report(f, one)
		}
	}
	if parentsMatter && !differs && !this.isSame(other) {
		w.compareWithParents(place, this, other)
	}
	return isNew
}

// findingOf compares one way of this side with those of the other.
func (w *walk) findingOf(place string, one way, others []way) finding {
	f := finding{granted: granted{limited{w.permission, one.limit}, place, one.until}, otherUntil: w.lasting(others, one.limit)}
	if len(others) > 0 && f.otherUntil == 0 {
		f.otherwise = others[0].limit
	}
	return f
}

// report records the finding of a way, unless it is reported for everyone.
func (w *walk) report(f finding, one way) {
	if !one.isPublic || !w.omitsPublic {
		w.found = append(w.found, f)
	}
}

// reduced returns the findings in order, without those that follow from one on a resource that theirs inherits from.
func (w *walk) reduced() (all []finding) {
	if len(w.found) < 2 || !w.budget.Spend(project.SortSteps*len(w.found)) {
		return w.found
	}
	slices.SortFunc(w.found, func(a, b finding) int { return a.compare(b.granted) })
	list := &grantList{all: make([]granted, len(w.found))}
	for i, f := range w.found {
		list.all[i] = f.granted
	}
	for i, f := range w.found {
		isImplied, from := false, w.this.lineage(w.permission, f.pattern)
		for other, at := range list.applying(w.permission, from.ancestry, w.budget) {
			wide := w.found[other]
			wide.until = min(wide.until, from.routeTo(at).until)
			isImplied = other != i && w.implies(wide, f) && (at == 0 || !w.this.project.IsRedacted(from.ancestry[at].URI))
			if isImplied {
				break
			}
		}
		if !isImplied {
			all = append(all, f)
		}
	}
	return all
}

// implies reports whether a finding says all that another one says on a resource that inherits from it. A loss does not show its expiry.
func (w *walk) implies(wide, f finding) bool {
	lastsAsLong := wide.until >= f.until || w.this == w.had && f.otherUntil == 0
	isAlike := wide.otherUntil == 0 || f.otherUntil != 0 && (w.this == w.has || wide.otherUntil == f.otherUntil)
	return (wide.unmet == nil) == (f.unmet == nil) && lastsAsLong && isAlike && w.limits.implies(f.limit, wide.limit)
}

func (w *walk) difference(f finding) Difference {
	f.pattern = rebased(f.pattern, w.this.within, w.this.as)
	d := w.Effect.difference(w.this.side, f.granted)
	d.Gained, d.Otherwise, d.UnmetRequirement = w.this == w.has, project.ConditionsOf(w.limits.all[f.otherwise]), f.unmet
	until := f.until
	if until == noExpiry {
		until = 0
	}
	switch {
	case f.otherUntil == 0 && d.Gained:
		d.GainedUntil = until
	case f.otherUntil == 0:
	case d.Gained:
		d.Until, d.PreviousUntil = until, f.otherUntil
	default:
		d.Until, d.PreviousUntil = f.otherUntil, until
	}
	return d
}
