package fsm

import (
	"iter"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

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
	b.state.horizon().Sweep(p, budget, c.All)
	return Result{}
}

// boundSweep limits the work of one command.
func boundSweep(limit int) int { return min(max(limit, 1), 10_000) }

// Sweeping yields the projects that need Sweep commands.
func (s *State) Sweeping() iter.Seq[Scope] { return base.Where(s.sweeps.From(""), s.IsSweeping) }

// sweepingIn yields those of one organisation that need them now or later.
func (s *State) sweepingIn(organisation ID) iter.Seq[Scope] {
	return base.While(s.sweeps.From(base.MapKey(organisation)), func(scope Scope) bool { return scope.Organisation == organisation })
}

// IsSweeping reports whether the project needs Sweep commands.
func (s *State) IsSweeping(scope Scope) bool {
	if _, ok := s.sweeps.Get(base.ScopeMapKey(scope)); !ok {
		return false
	}
	p := s.projectIn(scope)
	return p.IsBuiltIn() || s.horizon().IsSweepDue(p)
}

// sweepDeletedProjects removes the rest of the admin permissions on deleted projects.
func (b *batch) sweepDeletedProjects(o *project.OrganisationDraft, budget int) {
	d := o.EditBuiltIn()
	for len(o.DeletedProjectURIs()) > 0 && budget > 0 {
		uris := o.DeletedProjectURIs()
		removed, done := d.RemoveWithin(uris[0], budget)
		budget -= removed
		b.swept(o, Grant{URI: uris[0]}, removed)
		if done {
			o.SetDeletedProjectURIs(append([]string(nil), uris[1:]...))
		}
	}
}

// swept reports grants in the built-in project that a sweep removed, as a change.
func (b *batch) swept(o *project.OrganisationDraft, whose Grant, removed int) {
	if removed > 0 {
		b.changed(Change{Action: Swept, Type: TypeGrant, Scope: Scope{Organisation: o.ID, Project: base.Must(o.Project(BuiltInProject)).ID}, Grant: whose})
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
	s.Again = s.Again || s.Active
	s.Active = true
}

func (c *SweepKeys) apply(b *batch) Result {
	sweep := &b.state.keySweep
	if !sweep.Active {
		return Result{}
	}
	budget := boundSweep(c.Limit)
	found, _ := base.Take(b.state.keys.ids.After(base.MapKey(sweep.After)), budget)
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

// grantsPerDeletion is how many grants IsWorthSweeping accepts to sweep for one deletion.
const grantsPerDeletion = 10_000

// IsWorthSweeping reports whether releasing all of a project's deletions early is a cheap way to make room. It is not if the project is
// large and they are few, or if it has tenants, who would all lose their undo.
func (s *State) IsWorthSweeping(scope Scope) bool {
	p := s.projectIn(scope)
	return !p.UsesScopes() && project.ViewOf(p).KeptDeletions().Len()*grantsPerDeletion >= project.ViewOf(p).GrantIndex().Len()
}

func (s *State) horizon() project.Horizon {
	return project.Horizon{Level: s.Level, Epoch: s.Epoch, Start: s.history.Start()}
}

// Keeping yields the projects that keep deleted permissions and roles.
func (s *State) Keeping() iter.Seq[Scope] { return base.Where(s.sweeps.From(""), s.IsKeeping) }

// IsKeeping reports whether the project keeps deleted permissions and roles.
func (s *State) IsKeeping(scope Scope) bool {
	return project.ViewOf(s.projectIn(scope)).KeptDeletions() != nil
}
