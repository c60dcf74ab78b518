package reconcile

import (
	"maps"
	"slices"
	"strings"
)

// A step is never split between transactions.
type step []*Difference

// isReplacement reports whether a step moves a resource, or changes what a principal has on one. Its deletions are first.
func (s step) isReplacement() bool { return s[0].restricts() && !s[len(s)-1].restricts() }

func (s step) split() (deletions, additions step) {
	i := slices.IndexFunc(s, func(d *Difference) bool { return !d.restricts() })
	return s[:i], s[i:]
}

// A hierarchy has the linked parents of resources.
type hierarchy map[string][]string

func hierarchyOf(all records) hierarchy {
	h := hierarchy{}
	for r := range all {
		if r.Kind == Link {
			h[r.Resource] = append(h[r.Resource], r.Parent)
		}
	}
	return h
}

// above returns what a resource inherits from directly, by link or by path.
func (h hierarchy) above(uri string) []string {
	parents := slices.Sorted(slices.Values(h[uri]))
	if i := strings.LastIndexByte(uri, '/'); i > 0 {
		parents = append(parents, uri[:i])
	}
	return parents
}

// topDown visits a resource after its ancestors, and skips those that it has seen.
func (h hierarchy) topDown(uri string, seen map[string]bool, visit func(uri string)) {
	if seen[uri] {
		return
	}
	seen[uri] = true
	for _, parent := range h.above(uri) {
		h.topDown(parent, seen, visit)
	}
	visit(uri)
}

// steps groups the links of each resource, and the grants of each principal on a resource.
func stepsOf(differences []*Difference) (steps []step) {
	places := map[Record]int{}
	for _, d := range differences {
		key := d.Record
		key.Role, key.Permission, key.Parent = "", "", ""
		if i, ok := places[key]; ok {
			steps[i] = append(steps[i], d)
		} else {
			places[key], steps = len(steps), append(steps, step{d})
		}
	}
	return steps
}

// order returns the steps that only take access away, and the rest. After no step does anybody have access that neither side gives: while
// grants, memberships and links change, the roles, closed resources and stops allow only what both sides do.
func (p *Plan) order() (first, rest []step) {
	var restrictions, roleDeletions, groupDeletions, newRoles, liftings, labels []step
	var others []*Difference
	created, creations := map[string]*Definition{}, map[string]step{}
	for _, d := range p.Differences {
		switch {
		case d.Kind == DisplayName || d.Action == Update:
			labels = append(labels, step{d})
		case d.Action == Stop || d.Action == Close || d.Action == Narrow:
			restrictions = append(restrictions, step{d})
		case d.Action == Start || d.Action == Open || d.Action == Widen:
			liftings = append(liftings, step{d})
		case d.Kind == Role && d.Action == Remove:
			roleDeletions = append(roleDeletions, step{d})
		case d.Kind == Role:
			created[d.Role], creations[d.Role] = d.Definition, step{d}
		case d.Kind == Group && d.Action == Remove:
			groupDeletions = append(groupDeletions, step{d})
		default:
			others = append(others, d)
		}
	}
	includedFirst(created, func(name string) { newRoles = append(newRoles, creations[name]) }, func(string) {})
	deletions, replacements, additions := p.orderRecords(stepsOf(others))
	// One tenant after another, so that a full quota leaves the earlier ones complete. Shared data is first, since they can use its groups.
	byTenant := map[string][]step{}
	for _, s := range slices.Concat(additions, liftings) {
		tenant := p.failures.tenantOf(s[0])
		byTenant[tenant] = append(byTenant[tenant], s)
	}
	rest = slices.Concat(newRoles, replacements)
	for _, tenant := range slices.Sorted(maps.Keys(byTenant)) {
		rest = append(rest, byTenant[tenant]...)
	}
	return slices.Concat(restrictions, roleDeletions, deletions, groupDeletions), append(rest, labels...)
}

// orderRecords orders grants, memberships and links so that a new record never combines with one that is yet to be deleted. A replacement
// is split only where that could happen.
func (p *Plan) orderRecords(steps []step) (deletions, replacements, additions []step) {
	var grants, moves, early, late []step
	linking := map[string]step{} // the steps that add a link
	for _, s := range steps {
		if s[0].Kind == Link && !s[len(s)-1].restricts() {
			linking[s[0].Resource] = s
		}
	}
	// A resource moves once its new ancestors are in place, so it inherits from all of them at once, and no old link can close a cycle.
	seen, gains := map[string]bool{}, map[string]bool{}
	for _, s := range steps {
		switch {
		case s[0].Kind == Link && s.isReplacement():
			p.after.topDown(s[0].Resource, seen, func(uri string) {
				if move, ok := linking[uri]; ok {
					moves, gains[uri] = append(moves, move), true
				}
			})
		case s.isReplacement():
			grants = append(grants, s)
		case s[0].restricts():
			deletions = append(deletions, s)
		case s[0].Kind != Link || !seen[s[0].Resource]: // all replacements came earlier
			additions = append(additions, s)
		}
	}
	if len(moves) == 0 {
		return deletions, grants, additions
	}
	for _, s := range grants {
		old, replacement := s.split()
		early, late = append(early, old), append(late, replacement)
	}
	// A resource must leave a parent before that parent inherits anything new.
	clear(seen)
	for i, s := range moves {
		p.before.topDown(s[0].Resource, seen, func(uri string) {
			gains[uri] = gains[uri] || slices.ContainsFunc(p.before.above(uri), func(parent string) bool { return gains[parent] })
		})
		if old, replacement := s.split(); slices.ContainsFunc(old, func(d *Difference) bool { return gains[d.Parent] }) {
			early, moves[i] = append(early, old), replacement
		}
	}
	return deletions, slices.Concat(early, moves, late), additions
}
