package fsm

import (
	"iter"
	"slices"
)

// deletedGroups are groups that were deleted, and still have members or grants. A sweep removes those, beginning with the newest group, so
// that only large groups stay. Until then reads leave them out, and the names cannot be reused.
type deletedGroups struct {
	names  orderedSet[string] // which each check searches
	newest *deletedGroup
}

type deletedGroup struct {
	name  string
	older *deletedGroup
}

func (d *deletedGroups) push(name string) {
	d.names.set(name, true)
	d.newest = &deletedGroup{name, d.newest}
}

func (d *deletedGroups) pop() {
	d.names.set(d.newest.name, false)
	d.newest = d.newest.older
}

// deletedGroups yields the names of the deleted groups, the newest first.
func (p *Project) deletedGroups() iter.Seq[string] {
	return func(yield func(string) bool) {
		if p.groups == nil {
			return
		}
		for g := p.groups.deleted.newest; g != nil && yield(g.name); g = g.older {
		}
	}
}

// loadDeletedGroups adds groups from a snapshot, which lists the newest first.
func (p *Project) loadDeletedGroups(names []string) {
	for _, name := range slices.Backward(names) {
		if p.groups == nil {
			p.groups = newGroups()
		}
		p.groups.deleted.push(name)
	}
}

func (p *Project) hasDeletedGroups() bool { return p.groups != nil && p.groups.deleted.newest != nil }

// isDeletedGroup reports whether a principal is a deleted group that still has members or grants.
func (p *Project) isDeletedGroup(principal string) bool {
	return p.hasDeletedGroups() && p.groups.deleted.names.has(principal)
}
