package fsm

import (
	"cmp"
	"fmt"
	"iter"
)

// levelOfRateLimits is the level from which on the state has rate limits.
const levelOfRateLimits = 6

// RateLimits say how many calls an API key may make in a minute, by the class of the call. Those of a key
// go before those of its organisation, and these before the cluster's. 0 leaves a class to the next of them;
// without any, it has no limit.
type RateLimits struct {
	Checks     int32 `msgpack:"checks,omitempty"`
	Management int32 `msgpack:"management,omitempty"`
	Bulk       int32 `msgpack:"bulk,omitempty"`
}

// Unlimited stands for no limit, whatever the cluster or the organisation has.
const Unlimited = -1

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
	for o := range before.operatorOrganisations() {
		if o.rateLimits == noRateLimits {
			return s.freeOperators()
		}
	}
	return nil
}

var noRateLimits = RateLimits{Checks: Unlimited, Management: Unlimited, Bulk: Unlimited}

// freeOperators returns the commands that free the organisations of operators, where no limits are set.
func (s *State) freeOperators() (all []*SetRateLimits) {
	for o := range s.operatorOrganisations() {
		if o.rateLimits == (RateLimits{}) {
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
			k, ok := s.keys.ids.get(id.mapKey())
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
	if err := firstOf(b.requireOperator(), b.requireLevel(levelOfRateLimits), c.Limits.validate()); err != nil {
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
		before := o.content()
		o.setRateLimits(c.Limits)
		if o.content() != before {
			b.changed(Change{Action: Updated, Type: TypeOrganisation, Scope: Scope{Organisation: o.ID}, ID: o.ID, Content: o.content(), Before: before})
		}
		return Result{Organisation: o.summary()}
	}
	if l := c.Limits; l.Checks == 0 || l.Management == 0 || l.Bulk == 0 {
		return failed(rateLimitMissing.with(Unlimited))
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
		return failed(keyNotValid.with(id))
	}
	if key.RateLimits == limits {
		return Result{Key: key}
	}
	limited := *key
	limited.RateLimits = limits
	o, p, err := b.project(Scope{key.Organisation, key.ProjectID})
	if err != nil {
		return failed(err)
	}
	b.replaceKey(o, p, key, &limited)
	b.changed(Change{Action: Updated, Type: TypeKey, Scope: Scope{o.ID, p.ID}, ID: key.ID, Content: limited.content(), Before: key.content()})
	return Result{Key: &limited}
}

func (l RateLimits) validate() *Error {
	for _, n := range []int32{l.Checks, l.Management, l.Bulk} {
		if n < Unlimited || n > MaxRateLimit {
			return rateLimitWrong.with(n, MaxRateLimit)
		}
	}
	return nil
}

// or fills in what the limits leave to others.
func (l RateLimits) or(other RateLimits) RateLimits {
	return RateLimits{cmp.Or(l.Checks, other.Checks), cmp.Or(l.Management, other.Management), cmp.Or(l.Bulk, other.Bulk)}
}

// RateLimitsOf returns the limits that apply to a key of the organisation.
func (s *State) RateLimitsOf(o *Organisation, k *Key) RateLimits {
	return k.RateLimits.or(o.rateLimits).or(s.rateLimits)
}

// RateLimitsFor returns the limits that were set for a key, an organisation or, without both, the cluster. And
// it returns those that apply there.
func (s *State) RateLimitsFor(organisation, key ID) (set, applied RateLimits, err error) {
	if key != (ID{}) {
		if k, ok := s.keys.ids.get(key.mapKey()); ok && !k.Invalidated {
			if o, ok := s.Organisation(k.Organisation); ok && o.hasProjectOf(k) {
				return k.RateLimits, s.RateLimitsOf(o, k), nil
			}
		}
		return set, applied, keyNotValid.with(key)
	}
	if organisation == (ID{}) {
		return s.rateLimits, s.rateLimits, nil
	}
	o, ok := s.Organisation(organisation)
	if !ok {
		return set, applied, organisationNotFound.with(organisation)
	}
	return o.rateLimits, o.rateLimits.or(s.rateLimits), nil
}

// record returns what a snapshot stores: nothing where nothing was set.
func (l RateLimits) record() *RateLimits {
	if l == (RateLimits{}) {
		return nil
	}
	return &l
}

// loadRateLimits returns the rate limits of a record, which may have none.
func loadRateLimits(level uint32, r *RateLimits) (RateLimits, error) {
	if r == nil {
		return RateLimits{}, nil
	}
	if level < levelOfRateLimits {
		return RateLimits{}, fmt.Errorf("level %d does not support rate limits", level)
	}
	if err := r.validate(); err != nil {
		return RateLimits{}, err
	}
	return *r, nil
}
