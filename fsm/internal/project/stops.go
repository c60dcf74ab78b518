package project

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
)

// stops are the principals of a project that are stopped, by name. They never change: each command makes new ones.
type stops struct {
	base.OrderedMap[string]
	bytes int64
}

// StopBytes is what a stopped principal takes, beside its name. It is a part of level 15.
const StopBytes = 100

// with returns the stops with one more, or one less.
func (s stops) with(principal string, isStopped bool) stops {
	next := stops{s.Copy(), s.bytes}
	if isStopped {
		next.add(principal)
		return next
	}
	next.Tree.Delete(principal)
	next.bytes -= StopBytes + TextBytes(principal)
	if next.Tree.Len() == 0 {
		return stops{}
	}
	return next
}

// add adds a principal to stops that are not shared.
func (s *stops) add(principal string) {
	if s.Tree == nil {
		s.OrderedMap = s.Copy()
	}
	s.Tree.Set(principal, principal)
	s.bytes += StopBytes + TextBytes(principal)
}

// IsStopped reports whether a principal is stopped, or deactivated by its provider.
func (p *Project) IsStopped(principal string) bool {
	return p.HasStop(principal) || p.providers.HasDeactivated(principal)
}

// HasStop reports whether a principal is stopped. Unlike IsStopped, it ignores a deactivation.
func (p *Project) HasStop(principal string) bool {
	_, ok := p.stopped.Get(principal)
	return ok
}

// Stopped yields the stopped principals, in order, starting after the given one.
func (p *Project) Stopped(after string) iter.Seq[string] {
	return Metered(p, 1, p.stopped.After(after))
}

// Deactivated yields the users that their identity provider has deactivated, in order, starting after the given one.
func (p *Project) Deactivated(after string) iter.Seq[string] {
	var all []iter.Seq[string]
	byPrincipal := func(a, b *Provider) int { return strings.Compare(a.Person(""), b.Person("")) }
	for _, provider := range slices.SortedFunc(slices.Values(p.providers.all()), byPrincipal) {
		all = append(all, provider.deactivated.After(after))
	}
	return Metered(p, 1, base.Chained(all...))
}

// HasStopsOf reports whether the project has the same stops as another state of it. It may say no although nobody was stopped since.
func (p *Project) HasStopsOf(other *Project) bool {
	return p.stopped.Tree == other.stopped.Tree &&
		slices.EqualFunc(p.providers.all(), other.providers.all(), func(a, b *Provider) bool { return a.deactivated.Tree == b.deactivated.Tree })
}

// isStoppedKey reports whether one of the project's keys cannot call, since it or who it is bound to is stopped.
func (p View) IsStoppedKey(k *Key) bool {
	return p.HasStopOfKey(k) || k.Actor != "" && p.providers.HasDeactivated(k.Actor)
}

func (p View) HasStopOfKey(k *Key) bool {
	return p.stopped.Tree != nil && (p.HasStop(KeyPrincipal(k.ID)) || k.Actor != "" && p.HasStop(k.Actor))
}

// KeysStoppedWith returns the principals of the keys that cannot call while a principal is stopped.
func (p View) KeysStoppedWith(principal string) (keys []string) {
	if IsKeyPrincipal(principal) {
		keys = append(keys, principal)
	}
	for k := range p.Keys("") {
		if k.Actor == principal && !k.Invalidated {
			keys = append(keys, KeyPrincipal(k.ID))
		}
	}
	return keys
}

// isStopped reports whether the subject is, or who acts for it.
func (p *Project) isStopped(who *Subject) bool {
	return (p.stopped.Tree != nil || p.providers != nil) && (p.IsStopped(who.Principal) || who.Actor != "" && p.IsStopped(who.Actor))
}
