package fsm

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/mapped"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// This file lists stored data as the records that a mapping's patterns match, and words the errors about them.

func membershipRecord(member, group string) mapped.Record {
	return mapped.Record{Kind: mapped.Membership, Principal: member, Name: group}
}

func linkRecord(p project.View, link Link) mapped.Record {
	r := mapped.Record{Kind: mapped.Link, Resource: link.Child, Name: link.Parent}
	pass, role := p.LimitsOf(link)
	if pass != nil {
		r.HoldersOf = pass.Name
	}
	if role != nil {
		r.UpTo = role.Name
	}
	return r
}

func groupRecord(name string) mapped.Record { return mapped.Record{Kind: mapped.Group, Name: name} }

func roleRecord(name string) mapped.Record { return mapped.Record{Kind: mapped.Role, Name: name} }

func displayNameRecord(r NamedResource) mapped.Record {
	return mapped.Record{Kind: mapped.DisplayName, Resource: r.URI}
}

func principalNameRecord(principal string) mapped.Record {
	return mapped.Record{Kind: mapped.PrincipalName, Principal: principal}
}

// anyGrantRecord matches if a rule could grant anything there.
func anyGrantRecord(principal, pattern string) mapped.Record {
	return mapped.Record{Kind: mapped.Grant, Principal: principal, Resource: pattern, Name: mapped.AnyName}
}

// grantRecord returns false for a deleted permission or role, which has no name.
func grantRecord(p project.View, principal, pattern string, n number) (_ mapped.Record, exists bool) {
	r := mapped.Record{Kind: mapped.Grant, Principal: principal, Resource: pattern, IsRole: n.IsRole()}
	if role, exists := p.RoleTable().ByNumber(n); exists {
		r.Name = role.Name
	} else if permission, exists := p.PermissionTable().ByNumber(n); exists {
		r.Name = permission.Name
	}
	return r, r.Name != ""
}

// recordsOfGrant returns one for each permission, and then one for each role.
func recordsOfGrant(p project.View, principal, pattern string, numbers []number) (all []mapped.Record) {
	for _, permission := range p.PermissionTable().Existing(numbers) {
		all = append(all, mapped.Record{Kind: mapped.Grant, Principal: principal, Resource: pattern, Name: permission.Name})
	}
	for _, role := range p.RoleTable().Existing(numbers) {
		all = append(all, mapped.Record{Kind: mapped.Grant, Principal: principal, Resource: pattern, Name: role.Name, IsRole: true})
	}
	return all
}

// recordsOfGrants leaves out what remains of deleted groups.
func recordsOfGrants(p project.View, grants iter.Seq[index.Grant]) iter.Seq[mapped.Record] {
	live := base.Where(grants, func(g index.Grant) bool { return !p.IsDeletedGroup(g.Principal) })
	return base.FlatMapped(live, func(g index.Grant) iter.Seq[mapped.Record] {
		return slices.Values(recordsOfGrant(p, g.Principal, g.Pattern, project.NumbersIn(g)))
	})
}

// membershipsOf yields those in a group, and then those of the group in others.
func membershipsOf(p *project.Draft, group string) iter.Seq[mapped.Record] {
	members := base.Mapped(p.Members(group, ""), func(member string) mapped.Record { return membershipRecord(member, group) })
	outer := base.Mapped(p.GroupsOf(group, ""), func(other string) mapped.Record { return membershipRecord(group, other) })
	return base.Chained(members, outer)
}

// The next functions yield the first records on and below a resource, in the order in which RemoveResource takes them. The limit applies
// to each kind.

func grantsAndNamesIn(p *project.Draft, uri string, limit int) iter.Seq[mapped.Record] {
	grants := recordsOfGrants(p.View, upTo(limit, p.GrantsIn(uri)))
	return base.Chained(grants, base.Mapped(upTo(limit, p.NamedResources(uri, "")), displayNameRecord))
}

func linksIn(p *project.Draft, uri string, limit int) iter.Seq[mapped.Record] {
	visible := base.Where(upTo(limit, linksWithin(p, uri)), func(link Link) bool { return !p.IsHiddenLink(link) })
	return base.Mapped(visible, func(link Link) mapped.Record { return linkRecord(p.View, link) })
}

func scopedIn(p *project.Draft, uri string, limit int) iter.Seq[mapped.Record] {
	if !p.UsesScopes() {
		return slices.Values([]mapped.Record{})
	}
	groups := base.FlatMapped(p.GroupsIn(uri, ""), func(group *Group) iter.Seq[mapped.Record] {
		return base.Chained(membershipsOf(p, group.Name), slices.Values([]mapped.Record{groupRecord(group.Name)}))
	})
	roles := base.Mapped(p.RolesIn(uri, ""), func(role *Role) mapped.Record { return roleRecord(role.Name) })
	return base.Chained(upTo(limit, groups), upTo(limit, roles))
}

func stopsIn(p *project.Draft, uri string, limit int) iter.Seq[mapped.Record] {
	return base.FlatMapped(upTo(limit, p.StopsIn(uri)), func(s project.StoredStop) iter.Seq[mapped.Record] {
		return slices.Values(p.RestrictionsIn(s))
	})
}

func upTo[T any](limit int, all iter.Seq[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		count := 0
		for one := range all {
			if count == limit || !yield(one) {
				return
			}
			count++
		}
	}
}

// movedRecords returns what one command of a move takes along, at its source.
func movedRecords(p *project.Draft, from string, grants []project.Share, named []NamedResource, stops stopMove) (records []mapped.Record) {
	for _, g := range grants {
		records = append(records, recordsOfGrant(p.View, g.Principal, g.Pattern, g.Numbers)...)
	}
	for _, r := range named {
		records = append(records, displayNameRecord(r))
	}
	for _, s := range stops.sources {
		records = append(records, p.RestrictionsIn(s)...)
	}
	for uri := range upTo(maxMovedClosed, p.ClosedBelow(from, "")) {
		records = append(records, closed(uri))
	}
	return records
}

func resourceStopsOf(p *project.Draft, principal string) iter.Seq[mapped.Record] {
	return base.FlatMapped(base.KeysOf(p.ResourceStopIndex().Held(principal, "")), func(uri string) iter.Seq[mapped.Record] {
		return slices.Values(p.RestrictionsIn(project.StoredStop{Principal: principal, URI: uri, Stop: p.StopOn(principal, uri)}))
	})
}

// inWords names a record in an error. The state stores that, so the wording is part of LevelOfWriters. It has no %q, whose result depends
// on the Unicode tables of the Go release.
func inWords(r mapped.Record) string {
	principal := `"` + base.Excerpt(r.Principal) + `"`
	if r.Principal == Everyone {
		principal = "everyone"
	}
	name := `"` + base.Excerpt(r.Name) + `"`
	resource := base.Excerpt(r.Resource)
	switch {
	case r.Kind == mapped.Grant && r.Name == mapped.AnyName:
		return fmt.Sprintf("a grant to %s on %s", principal, resource)
	case r.Kind == mapped.Grant && r.IsRole:
		return fmt.Sprintf("the grant of role %s to %s on %s", name, principal, resource)
	case r.Kind == mapped.Grant:
		return fmt.Sprintf("the grant of permission %s to %s on %s", name, principal, resource)
	case r.Kind == mapped.Membership:
		return fmt.Sprintf("the membership of %s in %s", principal, name)
	case r.Kind == mapped.Link:
		return fmt.Sprintf("the link from %s to %s", resource, base.Excerpt(r.Name))
	case r.Kind == mapped.DisplayName:
		return "the display name of " + resource
	case r.Kind == mapped.PrincipalName:
		return "the display name of " + principal
	case r.Kind == mapped.Closed:
		return "the closing of " + resource
	case r.Kind == mapped.Stop:
		return "the stop of " + principal
	case r.Kind == mapped.ResourceStop && r.Name != "":
		return fmt.Sprintf("the stop of %s on %s for %s", principal, resource, name)
	case r.Kind == mapped.ResourceStop:
		return fmt.Sprintf("the stop of %s on %s", principal, resource)
	}
	return fmt.Sprintf("the %s %s", r.Kind, name)
}

func errMapped(m *Mapping, r mapped.Record) *Error {
	problem := base.MappedRecord
	if r.IsRestriction() {
		problem = base.MappedRestriction
	}
	return problem.With(m.Name(), strings.Join(m.TablesOf(r), ", "), inWords(r))
}

// Remains are the mapped records that a command has left, although it was to remove them. A command cannot both change something and
// fail, so the server turns them into an error.
type Remains struct {
	mapping  *Mapping // of the first
	count    int
	examples []mapped.Record
	tables   []string
}

// RemainsOf returns those of some records that only a relay can remove, or nil. A relay passes the cursor of its own mapping.
func RemainsOf(p *Project, relay string, records iter.Seq[MappedRecord]) *Remains {
	const maxExamples = 3
	var remains *Remains
	for r := range records {
		m := otherWriter(p, relay, r, removing)
		if m == nil {
			continue
		}
		if remains == nil {
			remains = &Remains{mapping: m}
		}
		remains.count++
		if len(remains.examples) < maxExamples {
			remains.examples = append(remains.examples, r)
		}
		for _, table := range m.TablesOf(r) {
			if !slices.Contains(remains.tables, table) {
				remains.tables = append(remains.tables, table)
			}
		}
	}
	return remains
}

// A PartialWrite describes the write that has left some Remains.
type PartialWrite struct {
	// Token is empty for a dry run.
	Token string
	// Removed is nil if it is unknown.
	Removed *int32
	// More means that another removal of the same transaction is unfinished.
	More bool
	// HidesRecords is for a caller who may not read them.
	HidesRecords bool
}

// Err says what remains.
func (r *Remains) Err(w PartialWrite) *Error {
	var examples []string
	for _, record := range r.examples {
		examples = append(examples, inWords(record))
	}
	removed := ""
	if w.Removed != nil {
		removed = fmt.Sprint(*w.Removed)
	}
	problem := base.MappedRecordsRemain
	if r.examples[0].IsRestriction() {
		problem = base.MappedRestrictionsRemain
	}
	tables := strings.Join(slices.Sorted(slices.Values(r.tables)), ", ")
	err := problem.With(r.mapping.Name(), tables, strings.Join(examples, "; "), r.count, w.Token != "", w.Token, removed, w.More)
	if w.HidesRecords {
		return base.HideValues(err, "record", "remaining")
	}
	return err
}
