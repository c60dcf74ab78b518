package policy

import (
	"cmp"
	"slices"
	"time"

	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A plan has the changes that make a project match a file.
type plan struct {
	project string
	token   string   // of the state that was compared
	lines   []string // for people
	changes []*changesv1.Change
	isSaved bool // whether it comes from a file that remit diff --out wrote
	// onlyAdds says that no difference takes access away. A change that replaces a role does not show that.
	onlyAdds bool

	// A saved plan has none of these.
	rejection   error               // why remit apply must not make the changes
	reserve     int                 // how many changes each call must have room for, beside its own
	keepsRules  bool                // whether permissions keep rules that the file omits
	strays      []*changesv1.Change // those that delete stray groups
	types       typesPlan
	comparison  planner.Comparison
	differences []*planner.Difference // in the order of the lines, without those of stray groups
	// newRequirements are those that it adds, by permission.
	newRequirements map[string][]planner.Record
}

// maxTogether is how many permissions, roles or members one change adds or removes.
const maxTogether = 1000

var limits = planner.Limits{planner.Grant: maxTogether, planner.Membership: maxTogether}

// newPlan compares a file with a project.
func newPlan(f *file, now *project, prune bool, today time.Time) *plan {
	p := &plan{token: now.token, types: f.types.plan(now.types, f.prunesType(now, prune))}
	p.lines = p.types.lines()
	for _, group := range sorted(now.strays) {
		p.deleteStray(group, now.strays[group].State)
	}
	desired, declared := f.records(today)
	isPrunable, isLeft := f.prunable(now), f.leftGrants(now)
	p.comparison = planner.Comparison{Stored: now.withDefinitions(), Desired: desired, Boundary: func(r planner.Record) bool {
		if now.hasOtherWriter(r) && !declares(desired, r) {
			return false
		}
		return (declared[declaration(r)] > 0 || prune && isPrunable(r)) && !isLeft(r)
	}}
	omitInherited(&p.comparison, textsOf(f.roles))
	p.compare(declared)
	return p
}

// declares is State.Has for display names too.
func declares(desired planner.State, r planner.Record) bool {
	return desired.Has(r) || r.Kind.IsName() && desired.Label(r).Text != ""
}

// compare adds the differences of its comparison, with their lines and changes. It takes the position of each list in the file.
func (p *plan) compare(declared map[planner.Record]int) {
	p.differences = p.comparison.Differences()
	p.onlyAdds = len(p.strays) == 0 && !slices.ContainsFunc(p.comparison.SplitRoles(p.differences), (*planner.Difference).Restricts)
	sortAsListed(p.differences, declared)
	p.newRequirements = map[string][]planner.Record{}
	for _, d := range p.differences {
		if d.Kind == planner.Requirement && d.Action == planner.Restrict {
			p.newRequirements[d.Name] = append(p.newRequirements[d.Name], d.Record)
		}
	}
	for _, d := range p.differences {
		p.lines = append(p.lines, p.line(d))
	}
	p.lines = append(p.lines, p.types.modeLines()...)
	p.changes = slices.Concat(p.types.first(), p.strays, changesOf(p.comparison.Atomic(p.differences)))
	p.changes = append(p.types.admitted(p.changes), p.types.last()...)
}

func changesOf(differences []*planner.Difference) []*changesv1.Change {
	changes, _ := planner.Changes(differences, limits)
	return changes
}

// records returns what a file says, and the position of each list that it declares, from 1. A declared list has nothing else, even if it
// is empty.
func (f *file) records(today time.Time) (desired planner.State, declared map[planner.Record]int) {
	desired, declared = planner.NewState(), map[planner.Record]int{}
	declare := func(list planner.Record) planner.Record {
		declared[list] = cmp.Or(declared[list], len(declared)+1)
		return list
	}
	add := func(r planner.Record, until time.Time) {
		if !isOver(until, today) {
			desired.Add(r, planner.Value{Until: planner.ExpiryAt(until), Row: len(desired.Records) + 1})
		}
	}
	for _, p := range f.permissions {
		desired.Put(declare(planner.Record{Kind: planner.Permission, Name: p.text}), &planner.Definition{Description: p.description, Sensitive: p.sensitive})
		p.addRules(desired, declare)
	}
	for _, r := range f.rolesInOrder(new(mistakes)) {
		desired.Put(declare(planner.Record{Kind: planner.Role, Name: r.text}), r.definition())
	}
	for _, g := range f.groups {
		desired.Put(declare(planner.Record{Kind: planner.Group, Name: g.text}), &planner.Definition{Description: g.description, IsUnscoped: g.scope == ""})
		if g.hasMembers {
			declare(membership(g.text, ""))
		}
		for _, m := range g.members {
			add(membership(g.text, m.text), m.until)
		}
	}
	for _, c := range f.closed {
		desired.Put(declare(closedMark(c.text)), nil)
	}
	for _, s := range f.stops {
		for r := range planner.Stops(s.principal.text, s.resource.text, textsOf(s.permissions)) {
			desired.Put(declare(r), nil)
		}
	}
	for _, g := range f.grants {
		declare(g.record(right{}))
		for _, r := range g.rights {
			add(g.record(r), r.until)
		}
	}
	for _, l := range f.links {
		declare(link(l.text, ""))
		for _, p := range l.parents {
			add(l.record(p), p.until)
		}
	}
	for _, d := range f.displayNames {
		declare(planner.Record{Kind: planner.DisplayName, Resource: d.of.text})
		desired.Names[d.of.text] = planner.Label{Text: d.text}
	}
	for _, d := range f.principalNames {
		declare(planner.NameOf(d.of.text))
		desired.PrincipalNames[d.of.text] = planner.Label{Text: d.text}
	}
	return desired, declared
}

func (r role) definition() *planner.Definition {
	return &planner.Definition{
		Permissions: planner.SetOf(textsOf(r.permissions)), Includes: planner.SetOf(textsOf(r.includes)), Conditions: planner.SetOf(textsOf(r.conditions)),
		WrittenConditions: textsOf(r.conditions), Description: r.description, IsUnscoped: r.scope == "", TenantGrantable: r.tenantGrantable,
	}
}

func (g grant) record(r right) planner.Record {
	return planner.Record{Kind: planner.Grant, IsRole: r.isRole, Principal: g.principal.text, Resource: g.resource.text, Name: r.text}
}

func membership(group, member string) planner.Record {
	return planner.Record{Kind: planner.Membership, Principal: member, Name: group}
}

func link(child, parent string) planner.Record {
	return planner.Record{Kind: planner.Link, Resource: child, Name: parent}
}

func closedMark(uri string) planner.Record {
	return planner.Record{Kind: planner.Closed, Resource: uri}
}

// withDefinitions adds the permissions, roles and groups that were read to the project's records, and returns those.
func (p *project) withDefinitions() planner.State {
	for _, permission := range p.permissions {
		p.Take(stored.In(permission), nil)
	}
	for _, role := range p.roles {
		p.Take(stored.In(role), nil)
	}
	for _, group := range p.groups {
		p.Take(stored.In(group), nil)
	}
	return p.State
}

// omitInherited leaves the permissions that roles will inherit out of both sides. They do not become a role's own, whatever the file says.
func omitInherited(c *planner.Comparison, roles []string) {
	inherited := planner.Roles(c.FinalRole).Inherited(roles)
	for _, name := range roles {
		for _, role := range [...]*planner.Definition{c.Stored.Role(name), c.Desired.Role(name)} {
			if role != nil {
				role.Permissions = role.Permissions.Minus(inherited[name])
			}
		}
	}
}

// roles returns the existing roles for which a plan has an action, unless only their conditions or descriptions change.
func (p *plan) roles(action planner.Action) (all []string) {
	for _, d := range p.differences {
		if d.Kind == planner.Role && d.Action == action && (action == planner.Remove || !d.Definition.HasSameContent(d.StoredDefinition)) {
			all = append(all, d.Name)
		}
	}
	return all
}
