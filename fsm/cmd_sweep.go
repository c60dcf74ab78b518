package fsm

import (
	"iter"

	"github.com/remit-io/remit/index"
)

// A sweep removes the numbers of deleted permissions and roles from roles and grants. It works
// in steps of limited size, one command each, so that a large deletion does not delay other writes.
// Reads ignore deleted numbers and need not wait for it.
type sweep struct {
	Active bool   `msgpack:"active"`
	Again  bool   `msgpack:"again"` // start again at the end, for what was deleted meanwhile
	Roles  bool   `msgpack:"roles"` // all roles are done
	Role   number `msgpack:"role"`  // the next one, if not
	// The last grant that is done.
	Principal string `msgpack:"principal"`
	URI       string `msgpack:"uri"`
	// Scoped runs beside the sweep of the whole project. From level 18 on.
	Scoped *scopeSweep `msgpack:"scoped,omitempty"`
}

func (s *sweep) isRunning() bool { return s.Active || s.Scoped != nil }

// isStarting reports whether the sweep of the whole project is active, but has not looked at anything yet.
func (s *sweep) isStarting() bool { return s.Active && !s.Roles && s.Role == 0 }

func (s *sweep) start() {
	if s.Active {
		s.Again = true
	}
	s.Active = true
}

func (c *Sweep) apply(b *batch) Result {
	o, p, err := b.project(c.Scope)
	if err != nil {
		return failed(err)
	}
	budget := boundSweep(c.Limit)
	if p.IsBuiltIn() {
		b.sweepDeletedProjects(o, budget)
		return Result{}
	}
	b.state.horizon().sweep(p, budget, c.All)
	return Result{}
}

// boundSweep limits the work of one command.
func boundSweep(limit int) int { return min(max(limit, 1), 10_000) }

// sweepRoles returns the rest of the budget.
func (d *projectDraft) sweepRoles(budget int) int {
	var found []*Role
	d.roles.numbers.Ascend(d.sweep.Role, func(n number, r *Role) bool {
		found = append(found, r)
		budget -= 1 + len(r.own)
		return budget > 0
	})
	isDeletedForGood := d.isDeletedForGood()
	for _, role := range found {
		d.sweep.Role = role.number + 1
		if swept := role.swept(isDeletedForGood); swept != role {
			d.storeRole(swept)
		}
	}
	d.sweep.Roles = budget > 0
	return budget
}

func (d *projectDraft) sweepGrants(budget int) {
	x, last := d.builder.Index(), index.Grant{Principal: d.sweep.Principal, Pattern: d.sweep.URI}
	last, budget = d.removeDeleted(x.Grants(last), last, budget)
	if d.sweep.Principal, d.sweep.URI = last.Principal, last.Pattern; budget > 0 {
		d.sweep = sweep{Active: d.sweep.Again, Scoped: d.sweep.Scoped}
	}
}

// Sweeping yields the projects that need Sweep commands.
func (s *State) Sweeping() iter.Seq[Scope] { return where(s.sweeps.from(""), s.IsSweeping) }

// sweepingIn yields those of one organisation that need them now or later.
func (s *State) sweepingIn(organisation ID) iter.Seq[Scope] {
	return func(yield func(Scope) bool) {
		for scope := range s.sweeps.from(organisation.mapKey()) {
			if scope.Organisation != organisation || !yield(scope) {
				return
			}
		}
	}
}

// IsSweeping reports whether the project needs Sweep commands.
func (s *State) IsSweeping(scope Scope) bool {
	if _, ok := s.sweeps.get(scope.mapKey()); !ok {
		return false
	}
	p := s.projectIn(scope)
	return p.IsBuiltIn() || s.horizon().isSweepDue(p)
}

func (s Scope) mapKey() string { return s.Organisation.mapKey() + s.Project.mapKey() }

// sweepDeletedProjects removes the rest of the admin permissions on deleted projects.
func (b *batch) sweepDeletedProjects(o *organisationDraft, budget int) {
	d := o.editBuiltIn()
	for len(o.deletedProjectURIs()) > 0 && budget > 0 {
		uris := o.deletedProjectURIs()
		removed, done := d.removeWithin(uris[0], budget)
		budget -= removed
		b.swept(o, Grant{URI: uris[0]}, removed)
		if done {
			o.setDeletedProjectURIs(append([]string(nil), uris[1:]...))
		}
	}
}

// swept reports grants in the built-in project that a sweep removed, as a change.
func (b *batch) swept(o *organisationDraft, whose Grant, removed int) {
	if removed > 0 {
		b.changed(Change{Action: Swept, Type: TypeGrant, Scope: Scope{o.ID, must(o.Project(BuiltInProject)).ID}, Grant: whose})
	}
}

// SweepingKeys reports whether there are API keys of deleted projects, which need SweepKeys
// commands.
func (s *State) SweepingKeys() bool { return s.keySweep.Active }

// A keySweep removes the API keys of deleted projects and organisations. They are invalid from the
// deletion on.
type keySweep struct {
	Active bool `msgpack:"active"`
	Again  bool `msgpack:"again"` // start again at the end, for what was deleted meanwhile
	After  ID   `msgpack:"after"` // the last key that is done
}

func (s *keySweep) start() {
	if s.Active {
		s.Again = true
	}
	s.Active = true
}

func (c *SweepKeys) apply(b *batch) Result {
	sweep := &b.state.keySweep
	if !sweep.Active {
		return Result{}
	}
	budget := boundSweep(c.Limit)
	found, _ := take(b.state.keys.ids.after(sweep.After.mapKey()), budget)
	done := len(found) < budget
	for i, k := range found {
		sweep.After = k.ID
		if budget--; !b.hasProject(k) {
			b.keyring().remove(k)
			if o, err := b.organisationDraft(k.Organisation); err == nil {
				removed := b.removeGrantsOf(o, KeyPrincipal(k.ID))
				budget -= removed
				b.swept(o, Grant{Principal: KeyPrincipal(k.ID)}, removed)
			}
		}
		if budget <= 0 && i < len(found)-1 {
			done = false
			break
		}
	}
	if done {
		*sweep = keySweep{Active: sweep.Again}
	}
	return Result{}
}
