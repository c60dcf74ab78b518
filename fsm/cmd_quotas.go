package fsm

import (
	"iter"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// SetQuotas replaces an organisation's quotas.
type SetQuotas struct {
	Organisation ID     `msgpack:"organisation"`
	Quotas       Quotas `msgpack:"quotas"`
}

func (c *SetQuotas) apply(b *batch) Result {
	if err := base.FirstOf(b.requireOperator(), b.requireLevel(base.LevelOfQuotas), project.ValidateQuotas(c.Quotas)); err != nil {
		return failed(err)
	}
	o, err := b.organisationDraft(c.Organisation)
	if err != nil {
		return failed(err)
	}
	return b.updateOrganisation(o, o.Name, c.Quotas)
}

// Bytes returns about how much memory the organisations take on each node, and a backup that is
// being restored. It is the same on every node at the same revision.
func (s *State) Bytes() int64 { return s.bytes + int64(s.upload.bytes()) }

// checkQuotas fails if the growth would exceed one of the organisation's quotas. Usage may be above
// a quota that an operator has lowered. Then only growth is rejected.
func (b *batch) checkQuotas(o *project.OrganisationDraft, growth Usage) *Error {
	if b.state.Level < base.LevelOfQuotas {
		return nil
	}
	return checkGrowth(o, o.Usage(), growth)
}

// checkGrowth is checkQuotas from an earlier usage, for a command that can be rolled back.
func checkGrowth(o *project.OrganisationDraft, used, growth Usage) *Error {
	quotas := o.Quotas()
	for _, f := range [...]struct {
		used, growth, quota int64
		name                string
		exceeded            *base.Problem
	}{
		{used.Grants, growth.Grants, quotas.Grants, "grants", base.GrantQuotaExceeded},
		{used.Bytes, growth.Bytes, quotas.Bytes, "bytes", base.BytesQuotaExceeded},
		{used.Keys, growth.Keys, quotas.Keys, "keys", base.KeyQuotaExceeded},
		{used.Projects, growth.Projects, quotas.Projects, "projects", base.ProjectQuotaExceeded},
	} {
		if f.growth > 0 && f.used+f.growth > f.quota {
			return f.exceeded.With(o.ID, f.name, f.used, f.growth, f.quota)
		}
	}
	return nil
}

// setLevel raises the level, and converts the usage if the estimate changes with it.
func (b *batch) setLevel(level uint32) {
	before := b.state.Level
	if project.EstimateAt(level) != project.EstimateAt(before) {
		b.restart(*b.finish(b.state.Revision)) // drafts count with the old estimate
	}
	b.state.Level = level
	b.state.recount(before)
}

// recount converts the usage of all organisations from the estimate of another level to that of the state's.
func (s *State) recount(from uint32) {
	if project.EstimateAt(s.Level) == project.EstimateAt(from) {
		return
	}
	converted := base.OrderedMap[*Organisation]{}.Copy()
	for old := range s.organisations.From("") {
		o := project.Recounted(*old, s.Level)
		converted.Load(base.MapKey(o.ID), o)
		s.bytes += o.Usage().Bytes - old.Usage().Bytes
	}
	s.organisations = converted
}

// OutgrownQuotas yields the commands that lift default quotas for organisations from before there were any.
// Propose them as soon as the level has risen, and before other writes. They also lift a default that an
// organisation has used half of, since it may be above it soon. At later levels there is nothing to lift.
func (s *State) OutgrownQuotas() iter.Seq[*SetQuotas] {
	return func(yield func(*SetQuotas) bool) {
		if s.Level != base.LevelOfQuotas {
			return
		}
		for o := range s.Organisations(ID{}) {
			if command, ok := liftDefaults(o, 2); ok && !yield(command) {
				return
			}
		}
	}
}

// OutgrownQuotasOf returns the command that lifts the default quotas that an organisation is above, and false if
// there are none. Growth stops at a default, so such an organisation is from before quotas or from a backup.
func (s *State) OutgrownQuotasOf(organisation ID) (*SetQuotas, bool) {
	o, ok := s.Organisation(organisation)
	if !ok || s.Level < base.LevelOfQuotas {
		return nil, false
	}
	return liftDefaults(o, 1)
}

// liftDefaults lifts the defaults of which the organisation has used more than one part of so many.
func liftDefaults(o *Organisation, parts int64) (*SetQuotas, bool) {
	quotas := project.ReplaceDefaults(o, o.OwnQuotas(), parts, Quotas{Grants: Unmetered, Bytes: Unmetered, Keys: Unmetered, Projects: Unmetered})
	return &SetQuotas{Organisation: o.ID, Quotas: quotas}, quotas != o.OwnQuotas()
}
