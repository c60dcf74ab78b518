package fsm

import (
	"iter"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// DefaultRateLimits are those of a new cluster, for the organisations that its operators create.
var DefaultRateLimits = RateLimits{Checks: 10_000, Management: 1_000, Bulk: 100}

// StartingRateLimits are those of a new cluster until it has its first limits: none. Operators cannot set
// them, since a cluster needs all three. So each leader sees whether FirstRateLimits are left to set.
var StartingRateLimits = RateLimits{Checks: Unlimited}

// FirstRateLimits returns the commands that a new cluster still needs: the organisation of its operators has
// no limits, unless they set some, and then all others have the usual ones.
func (s *State) FirstRateLimits() []*SetRateLimits {
	if s.rateLimits != StartingRateLimits {
		return nil
	}
	return append(s.freeOperators(), &SetRateLimits{Limits: DefaultRateLimits})
}

// RestoredRateLimits returns the commands that a state needs once a backup has replaced the one before. If the
// operators' organisation had no limits, that of the backup, which may be older than all limits, has none either.
func (s *State) RestoredRateLimits(before *State) []*SetRateLimits {
	if base.Any(before.operatorOrganisations(), func(o *Organisation) bool { return project.OwnRateLimits(o) == noRateLimits }) {
		return s.freeOperators()
	}
	return nil
}

var noRateLimits = RateLimits{Checks: Unlimited, Management: Unlimited, Bulk: Unlimited}

// freeOperators returns the commands that free the organisations of operators, where no limits are set.
func (s *State) freeOperators() (all []*SetRateLimits) {
	for o := range s.operatorOrganisations() {
		if project.OwnRateLimits(o) == (RateLimits{}) {
			all = append(all, &SetRateLimits{Organisation: o.ID, Limits: noRateLimits})
		}
	}
	return all
}

// operatorOrganisations yields the organisations that have a key of an operator.
func (s *State) operatorOrganisations() iter.Seq[*Organisation] {
	return func(yield func(*Organisation) bool) {
		seen := map[ID]bool{}
		for _, id := range s.operators {
			k, ok := s.keys.ids.Get(base.MapKey(id))
			if !ok || k.Invalidated || seen[k.Organisation] {
				continue
			}
			seen[k.Organisation] = true
			if o, ok := s.Organisation(k.Organisation); ok && !yield(o) {
				return
			}
		}
	}
}

// SetRateLimits replaces the limits of a key, of an organisation or, if it names neither, of the cluster.
type SetRateLimits struct {
	Organisation ID         `msgpack:"organisation"`
	Key          ID         `msgpack:"key"`
	Limits       RateLimits `msgpack:"limits"`
}

func (c *SetRateLimits) apply(b *batch) Result {
	if err := base.FirstOf(b.requireOperator(), b.requireLevel(base.LevelOfRateLimits), project.ValidateRateLimits(c.Limits)); err != nil {
		return failed(err)
	}
	if c.Key != (ID{}) {
		return b.limitKey(c.Key, c.Limits)
	}
	if c.Organisation != (ID{}) {
		o, err := b.organisationDraft(c.Organisation)
		if err != nil {
			return failed(err)
		}
		before := o.Content()
		o.SetRateLimits(c.Limits)
		if o.Content() != before {
			b.changed(Change{Action: Updated, Type: TypeOrganisation, Scope: Scope{Organisation: o.ID}, ID: o.ID, Content: o.Content(), Before: before})
		}
		return Result{Organisation: o.Summary()}
	}
	if l := c.Limits; l.Checks == 0 || l.Management == 0 || l.Bulk == 0 {
		return failed(base.RateLimitMissing.With(Unlimited))
	}
	if c.Limits != b.state.rateLimits {
		b.changed(Change{Action: Updated, Type: TypeCluster, ID: b.state.Cluster, Content: Content{RateLimits: c.Limits}, Before: Content{RateLimits: b.state.rateLimits}})
	}
	b.state.rateLimits = c.Limits
	return Result{}
}

func (b *batch) limitKey(id ID, limits RateLimits) Result {
	key, ok := b.validKey(id)
	if !ok {
		return failed(base.KeyNotValid.With(id))
	}
	if key.RateLimits == limits {
		return Result{Key: key}
	}
	limited := *key
	limited.RateLimits = limits
	o, p, err := b.project(Scope{Organisation: key.Organisation, Project: key.ProjectID})
	if err != nil {
		return failed(err)
	}
	b.replaceKey(o, p, key, &limited)
	b.changed(Change{Action: Updated, Type: TypeKey, Scope: scopeIn(o, p), ID: key.ID, Content: project.ContentOf(&limited), Before: project.ContentOf(key)})
	return Result{Key: &limited}
}

// RateLimitsOf returns the limits that apply to a key of the organisation.
func (s *State) RateLimitsOf(o *Organisation, k *Key) RateLimits {
	return project.InheritRateLimits(project.InheritRateLimits(k.RateLimits, project.OwnRateLimits(o)), s.rateLimits)
}

// RateLimitsFor returns the limits that were set for a key, an organisation or, without both, the cluster. And
// it returns those that apply there.
func (s *State) RateLimitsFor(organisation, key ID) (set, applied RateLimits, err error) {
	if key != (ID{}) {
		if k, ok := s.keys.ids.Get(base.MapKey(key)); ok && !k.Invalidated {
			if o, ok := s.Organisation(k.Organisation); ok && project.HasProjectOf(o, k) {
				return k.RateLimits, s.RateLimitsOf(o, k), nil
			}
		}
		return set, applied, base.KeyNotValid.With(key)
	}
	if organisation == (ID{}) {
		return s.rateLimits, s.rateLimits, nil
	}
	o, ok := s.Organisation(organisation)
	if !ok {
		return set, applied, base.OrganisationNotFound.With(organisation)
	}
	return project.OwnRateLimits(o), project.InheritRateLimits(project.OwnRateLimits(o), s.rateLimits), nil
}
