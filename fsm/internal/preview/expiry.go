package preview

import (
	"math"
	"slices"
)

// noExpiry is later than every expiry.
const noExpiry = math.MaxInt64

// WithExpiries makes Differences also yield the permissions that a principal keeps for now, but with another expiry. That includes revoking
// a permanent grant while a temporary one remains.
func (e *Effect) WithExpiries() *Effect {
	e.withExpiries = true
	return e
}

// changedExpiries returns the permissions that a principal has on both sides, but until different times.
func (e *Effect) changedExpiries(hadList, hasList *grantList) (all []Difference) {
	had, has := hadList.all, hasList.all
	expires := func(g granted) bool { return g.until != noExpiry }
	if !slices.ContainsFunc(had, expires) && !slices.ContainsFunc(has, expires) {
		return nil
	}
	for i, g := range slices.Concat(had, has) {
		others, isOld := had, i < len(had)
		if isOld {
			others = has
		}
		if same, ok := slices.BinarySearchFunc(others, g, granted.compare); ok && (!isOld || others[same].until == g.until) {
			continue // unchanged, or looked at already
		}
		before, after := e.heldUntil(&e.before, hadList, g), e.heldUntil(&e.after, hasList, g)
		if before == 0 || after == 0 || before == after {
			continue
		}
		d := e.difference(&e.after, g)
		if d.Gained = after > before; after != noExpiry {
			d.Until = after
		}
		if before != noExpiry {
			d.PreviousUntil = before
		}
		all = append(all, d)
	}
	return all
}

// heldUntil returns the latest expiry among the entries of a list that cover wanted, or 0 if none does.
func (e *Effect) heldUntil(s *side, list *grantList, wanted granted) (until int64) {
	for _, i := range s.near(list, wanted) {
		if g := list.all[i]; g.until > until && e.reaches(s, g, wanted) {
			until = g.until
		}
	}
	return until
}
