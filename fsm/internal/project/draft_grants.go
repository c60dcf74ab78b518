package project

import (
	"iter"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// ChangingExpiry returns the permissions and roles of a grant whose expiry would change, without duplicates. numbers must be sorted.
func (d *Draft) ChangingExpiry(principal, pattern string, numbers []number, changes func(expiry int64) bool) []number {
	return slices.DeleteFunc(slices.Compact(slices.Clone(numbers)), func(n number) bool {
		return !changes(d.expiries.Of(GrantExpiry(principal, pattern, n)))
	})
}

// GroupByExpiry yields permissions and roles of a grant in groups with the same expiry, the earliest first.
func (d *Draft) GroupByExpiry(principal, pattern string, numbers []number) iter.Seq2[int64, []number] {
	return func(yield func(int64, []number) bool) {
		if len(numbers) == 0 {
			return
		}
		if d.expiries.First() == 0 {
			yield(0, numbers)
			return
		}
		if len(numbers) == 1 { // the usual case for expiring grants
			yield(d.expiries.Of(GrantExpiry(principal, pattern, numbers[0])), numbers)
			return
		}
		groups := map[int64][]number{}
		for _, n := range numbers {
			expiry := d.expiries.Of(GrantExpiry(principal, pattern, n))
			groups[expiry] = append(groups[expiry], n)
		}
		for _, expiry := range slices.Sorted(maps.Keys(groups)) {
			if !yield(expiry, groups[expiry]) {
				return
			}
		}
	}
}

// ValidateGrantee fails if nothing can be granted to a principal.
func ValidateGrantee(p *Project, principal string, level uint32) *Error {
	if principal != base.Everyone || level < base.LevelOfEveryone {
		return base.ValidatePrincipal(principal, level)
	}
	if p.IsBuiltIn() {
		return base.EveryoneInBuiltIn.With(base.BuiltInProject)
	}
	return nil
}

// CheckSize fails if a grant would have too many permissions and roles.
func (p View) CheckSize(principal, pattern string, all packed.Set) *Error {
	if all.Len() > base.MaxGrantRights { // some of them may be deleted
		if n := len(slices.DeleteFunc(all.Numbers(), p.isDeleted)); n > base.MaxGrantRights {
			return base.GrantTooLarge.With(principal, n, base.Excerpt(pattern), base.MaxGrantRights)
		}
	}
	return nil
}

// Union returns the value of a grant with more permissions and roles, which of those are new, and how much the usage would grow.
func (d *Draft) Union(principal, pattern string, more []number) (all packed.Set, added []number, growth Usage) {
	value, exists := d.Builder.Get(principal, pattern)
	held := d.withNewestDeleted(d.WithoutDeletedForGood(packed.Set(value)))
	slices.Sort(more)
	added = packed.Without(more, held)
	all = packed.Make(append(held, added...))
	growth.Bytes = d.Builder.GrowthBy(d.Estimate, principal, pattern, string(all))
	if !exists {
		growth.Grants = 1
	}
	return all, added, growth
}

// ItemsOf returns the numbers of permissions and roles, which must all exist.
func (p View) ItemsOf(permissions, roles []ID) ([]number, *Error) {
	numbers, err := NumbersOf(p.permissions, base.PermissionNotFound, permissions)
	more, roleErr := NumbersOf(p.roles, base.RoleNotFound, roles)
	return append(numbers, more...), base.FirstOf(err, roleErr)
}

// WithoutDeletedForGood returns the numbers of permissions and roles that exist, or that can be restored.
func (d *Draft) WithoutDeletedForGood(r packed.Set) []number {
	return slices.DeleteFunc(r.Numbers(), d.IsDeletedForGood())
}

// SetItems replaces the permissions and roles of a grant, or deletes it if there are none.
func (d *Draft) SetItems(principal, pattern string, left []number) {
	d.ForgetExpiries(principal, pattern, left)
	if len(left) == 0 {
		d.Builder.Delete(principal, pattern)
	} else {
		d.Builder.Put(principal, pattern, string(packed.Make(left)))
	}
	d.FollowSplit(principal, pattern)
}

// A Share is the part of a grant that one command handles: all of it, unless it is too large.
type Share struct {
	index.Grant
	Numbers []number
}

// NumbersIn returns the numbers of a grant's permissions and roles.
func NumbersIn(g index.Grant) []number { return packed.Set(g.Value).Numbers() }

// AtOnce returns as much of the grants as one command may remove in at most so many changes, how many changes are left, and whether there
// are more grants. The changes must fit into one history entry, in which a move records each grant twice.
func (d *Draft) AtOnce(most int, grants iter.Seq[index.Grant]) (first []Share, left int, more bool) {
	const (
		changeBytes = 150 // excluding the names
		maxExpiries = 200 // of one grant: each costs as much as a grant of its own
	)
	room := base.MaxEntryBytes / 4
	for g := range grants {
		changes := 1
		for range d.expiries.OfGrant(g.Principal, g.Pattern) {
			changes++
		}
		if len(first) > 0 && changes > most {
			return first, most, true
		}
		numbers, change, each := packed.Set(g.Value).Numbers(), changeBytes+len(g.Principal)+len(g.Pattern), base.MaxNameBytes+base.IDBytes
		fit := (room - change) / each
		if d.expiries.First() != 0 {
			each += change // each distinct expiry is a separate change
			fit = min((room-change)/each, maxExpiries)
		}
		if fit < len(numbers) {
			if len(first) == 0 || fit > 0 {
				first = append(first, Share{g, numbers[:max(fit, 1)]})
			}
			return first, 0, true
		}
		most -= changes
		room -= change + len(numbers)*each
		first = append(first, Share{g, numbers})
	}
	return first, max(most, 0), false
}

// GrantsIn yields the grants on a resource and below it.
func (d *Draft) GrantsIn(uri string) iter.Seq[index.Grant] {
	return withValues(d.Builder.Within(uri), d.Builder.Get)
}

// HeldWithin yields one principal's grants on a resource and below it.
func (d *Draft) HeldWithin(principal, uri string) iter.Seq[index.Grant] {
	return HeldWithin(d.Builder.Index(), principal, uri)
}

// HeldWithin is Draft.HeldWithin for any index of grants.
func HeldWithin(grants index.Index, principal, uri string) iter.Seq[index.Grant] {
	return func(yield func(index.Grant) bool) {
		if value, ok := grants.Get(principal, uri); ok && !yield(index.Grant{Principal: principal, Pattern: uri, Value: value}) {
			return
		}
		for pattern, value := range grants.Held(principal, uri+"/") {
			if !index.Covers(uri, pattern) || !yield(index.Grant{Principal: principal, Pattern: pattern, Value: value}) {
				return
			}
		}
	}
}

// HasGrantsWithin is Project.IsUsed with the changes of this batch.
func (d *Draft) HasGrantsWithin(uri string) bool { return hasAny(base.KeysOf(d.Builder.Within(uri))) }

// RemoveWithin removes up to limit grants on a URI and below it, and reports whether none are left.
func (d *Draft) RemoveWithin(uri string, limit int) (removed int, done bool) {
	found, _ := base.Take(d.GrantsIn(uri), limit)
	for _, a := range found {
		d.SetItems(a.Principal, a.Pattern, nil)
	}
	return len(found), !d.HasGrantsWithin(uri)
}
