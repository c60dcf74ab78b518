package project

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
)

// stops are the stopped principals of a project, by name. They are immutable: each command makes a copy.
type stops struct {
	base.OrderedSet
	bytes int64
}

// StopBytes is the memory of a stopped principal, excluding its name. It is part of level 15.
const StopBytes = 100

// with returns a copy with a principal added or removed.
func (s stops) with(principal string, isStopped bool) stops {
	next := stops{s.Copy(), s.bytes}
	if isStopped {
		next.add(principal)
		return next
	}
	next.Set(principal, false)
	next.bytes -= StopBytes + TextBytes(principal)
	if next.Len() == 0 {
		return stops{}
	}
	return next
}

// add adds a principal to stops that are not shared.
func (s *stops) add(principal string) {
	s.Set(principal, true)
	s.bytes += StopBytes + TextBytes(principal)
}

// IsStopped reports whether a principal is stopped, or deactivated by its provider.
func (p *Project) IsStopped(principal string) bool {
	return p.HasStop(principal) || p.providers.HasDeactivated(principal)
}

// HasStop reports whether a principal is stopped. Unlike IsStopped, it ignores a deactivation.
func (p *Project) HasStop(principal string) bool { return p.stopped.Has(principal) }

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

// HasStopsOf reports whether the project has the same stops as another version of it. It can return false even if they are the same.
func (p *Project) HasStopsOf(other *Project) bool {
	return p.stopped.OrderedSet == other.stopped.OrderedSet &&
		slices.EqualFunc(p.providers.all(), other.providers.all(), func(a, b *Provider) bool { return a.deactivated.OrderedSet == b.deactivated.OrderedSet })
}

// IsStoppedKey reports whether one of the project's keys is blocked, because it or its actor is stopped or deactivated.
func (p View) IsStoppedKey(k *Key) bool {
	return p.HasStopOfKey(k) || k.Actor != "" && p.providers.HasDeactivated(k.Actor)
}

// HasStopOfKey is IsStoppedKey, but ignores a deactivation.
func (p View) HasStopOfKey(k *Key) bool {
	return !p.stopped.IsEmpty() && (p.HasStop(KeyPrincipal(k.ID)) || k.Actor != "" && p.HasStop(k.Actor))
}

// KeysStoppedWith returns the principals of the API keys that are blocked while a principal is stopped.
func (p View) KeysStoppedWith(principal string) (keys []string) {
	if IsKeyPrincipal(principal) {
		keys = append(keys, principal)
	}
	for k := range p.keys.boundTo(principal, "") {
		if !k.Invalidated {
			keys = append(keys, KeyPrincipal(k.ID))
		}
	}
	return keys
}

// isStopped reports whether the subject or its actor is stopped.
func (p *Project) isStopped(who *Subject) bool {
	return (!p.stopped.IsEmpty() || p.providers != nil) && (p.IsStopped(who.Principal) || who.Actor != "" && p.IsStopped(who.Actor))
}
