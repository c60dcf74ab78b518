package journal

import (
	"maps"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A Footprint is the write set and the read set of some changes: the records that they change, and those that they only name. A grant
// changes what a principal has, and names permissions and roles. So it conflicts with a change to one of these, or to what the principal
// has. So does a stop on a resource. A change of requirements names the required permissions. A split also changes the old permission:
// revoking or stopping that one no longer covers all that it did.
type Footprint struct{ changed, named map[any]bool }

// A closedURI is what closing and linking change: where a resource inherits from. It is a distinct type because a principal can have the
// same name.
type closedURI string

// A namedURI or a namedPrincipal is what a display name changes.
type (
	namedURI       string
	namedPrincipal string
)

// A providerName identifies an identity provider, which has no ID.
type providerName string

// FootprintOf returns the footprint of some changes.
func FootprintOf(changes []Change) Footprint {
	f := Footprint{map[any]bool{}, map[any]bool{}}
	for i := range changes {
		c := &changes[i]
		switch TypeInfo(c.Type).Identifier {
		case ByPrincipal:
			if c.Type == TypePrincipalName {
				f.changed[namedPrincipal(c.Grant.Principal)] = true
			} else {
				f.changed[c.Grant.Principal] = true
			}
		case ByMember:
			f.changed[c.Grant.Principal], f.named[c.Name] = true, true
		case ByName:
			f.changed[c.Name] = true
		case ByURI:
			if c.Type == TypeDisplayName {
				f.changed[namedURI(c.Grant.URI)] = true
			} else {
				f.changed[closedURI(c.Grant.URI)] = true
			}
		case ByID:
			f.changed[c.ID] = true
		}
		if c.Type == TypeProvider {
			f.changed[providerName(c.Name)] = true
		}
		if like, _, isSplit := project.SplitFrom(&c.Content); isSplit {
			f.changed[like] = true
		}
		for _, permissions := range [...][]*Permission{c.Grant.Permissions, c.Added, c.Removed} {
			for _, p := range permissions {
				f.named[p.ID] = true
			}
		}
		for _, required := range c.ChangedRequirements() {
			f.named[required.ID] = true
		}
		for _, roles := range [...][]*Role{c.Grant.Roles, c.Included, c.Excluded} {
			for _, r := range roles {
				f.named[r.ID] = true
			}
		}
	}
	return f
}

// EditFootprintOf is FootprintOf for the changes of a conditional write, whose caller should hear only of real conflicts. An edit of a
// role or permission conflicts with other changes of that record, but not with its grants, which an application makes all the time.
// That includes a rename, because grants refer to the ID. From level 34 on, apply depends on it, so it is frozen.
func EditFootprintOf(changes []Change) Footprint {
	var edits, others []Change
	for _, c := range changes {
		isDefinition := c.Type == TypeRole || c.Type == TypePermission
		if c.Type == TypeProvider || isDefinition && c.Action == Updated {
			edits = append(edits, c)
		} else {
			others = append(others, c)
		}
	}
	f, edited := FootprintOf(others), FootprintOf(edits)
	delete(edited.changed, ID{}) // a provider shares it with all other records that have no ID
	maps.Copy(f.named, edited.changed)
	maps.Copy(f.named, edited.named)
	return f
}

// Meets reports whether two footprints conflict: one changes what the other changes or names.
func (f Footprint) Meets(other Footprint) bool {
	return base.Any(maps.Keys(other.changed), func(what any) bool { return f.changed[what] || f.named[what] }) ||
		base.Any(maps.Keys(other.named), func(what any) bool { return f.changed[what] })
}

// AddTo extends a query to all changes that can conflict with the footprint, so that a conflict check can skip the other entries.
func (f Footprint) AddTo(q *HistoryQuery) *HistoryQuery {
	changes := func(what any) {
		switch what := what.(type) {
		case string:
			if q.Principal(what); project.IsGroup(what) {
				q.Group(what)
			}
		case closedURI:
			q.On(string(what))
		case namedURI:
			q.On(string(what))
		case namedPrincipal:
			q.Principal(string(what))
		case providerName:
			q.Unscoped(TypeProvider)
		case ID:
			q.Record(what)
		}
	}
	for what := range f.named {
		changes(what)
	}
	for what := range f.changed {
		changes(what)
		if id, isID := what.(ID); isID {
			q.Uses(id)
		} else if name, isName := what.(string); isName && project.IsGroup(name) {
			q.Members(name)
		}
	}
	return q
}
