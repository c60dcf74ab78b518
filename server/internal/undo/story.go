package undo

import (
	"cmp"
	"slices"
)

// A story is what the versions of a record come to. Its lists have the oldest first.
type story struct {
	value, want value      // with the selected changes, and without them
	carried     value      // that a move has put on top of them
	taken       []*version // the selected changes
	blockers    []*version // the decisions of others since the first of them
	changes     []*version // by others, and their no-ops since the first selected change
	wanted      []*version // those of the changes that led to want
	otherGroup  *version   // that has given the name of a group to another one since
	isBlocked   bool       // the last decision is a blocker
	isMerged    bool
}

// fold returns the story of a record up to a version.
func (p *Plan) fold(t *trail, v *version) (s story) {
	versions := make([]*version, 0, 8)
	for ; v != nil && v.entry != nil && !v.isMove && p.Budget.Spend(1); v = v.back() {
		versions = append(versions, v)
	}
	if v == nil {
		s.value = p.live(t.initial)
	} else if v.isMove {
		s = merge(p.fold(v.trail, v.other), p.fold(t, v.prev), v)
	}
	for _, v := range slices.Backward(versions) {
		if v.isNoOp() && v.restores() { // it can have reverted changes that are not read
			v = &version{entry: v.entry, trail: t, before: s.value, after: *cmp.Or(v.found, &v.after)}
		}
		switch after := p.live(v.after); {
		case v.restores() && after == s.value, v.isSelected && v.isNoOp():
		case v.isSelected:
			s.take(v, p.live(v.before))
			s.value = after
		case v.isNoOp():
			s.stand(v)
		default:
			s.stand(v)
			s.value = after
		}
	}
	if len(s.taken) == 0 {
		s.want = s.value
	}
	return s
}

// take adds a selected change.
func (s *story) take(v *version, before value) {
	if s.skip(); len(s.taken) == 0 {
		s.want = before
	} else if s.want.exists() && v.createsGroup() && !v.isUndo() && s.otherGroup == nil {
		s.otherGroup = v
	}
	s.taken = append(s.taken, v)
}

// stand adds a decision of others.
func (s *story) stand(v *version) {
	if v.removal == "" && (len(s.taken) > 0 || !v.isNoOp()) {
		s.changes = append(s.changes, v)
	}
	if len(s.taken) == 0 {
		s.wanted = s.changes
	} else if s.blockers, s.isBlocked = append(s.blockers, v), true; s.want.exists() && v.createsGroup() {
		s.otherGroup = v
	}
}

// isBack reports whether others have reverted the selected changes.
func (s *story) isBack() bool { return s.isBlocked && s.value == s.want && s.otherGroup == nil }

// skip is called when another selected change comes. It forgets the earlier ones if others have reverted them, unless one is part of a
// move, which is undone as a whole.
func (s *story) skip() {
	if s.isBack() && !slices.ContainsFunc(s.taken, (*version).hasMoves) {
		s.taken, s.blockers, s.carried = nil, nil, value{}
	}
	s.want, s.isBlocked = longer(s.want, s.carried), false
}

// merge joins the story that a move has carried with the one that it found. The later expiry counts.
func merge(carried, found story, move *version) story {
	isOverridden := len(found.taken) > 0 && len(carried.taken) == 0 && carried.value.exists() && !found.isBack()
	if len(found.taken) > 0 && len(carried.taken) > 0 {
		found.skip()
		carried.skip()
	}
	s := story{
		value: longer(carried.value, found.value), want: longer(carried.want, found.want), carried: longer(carried.carried, found.carried),
		taken: slices.Concat(found.taken, carried.taken), blockers: slices.Concat(found.blockers, carried.blockers),
		changes: slices.Concat(found.changes, carried.changes), wanted: slices.Concat(found.wanted, carried.wanted),
		isBlocked: found.isBlocked || carried.isBlocked || isOverridden, isMerged: true,
	}
	if isOverridden { // for what it found, that is a later change
		s.want, s.carried, s.blockers = found.want, longer(s.carried, carried.value), append(s.blockers, move)
	}
	return s
}
