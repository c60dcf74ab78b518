package server

import (
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A lawOracle checks the result of an undo against the snapshots around each step. It does not read the stored history.
type lawOracle struct {
	*lawProject
	*lawHistory
	asked, listed lawSteps // that are selected, and that have conflicts
	selected      lawSteps // without the moves that have conflicts, which stay as a whole
	undone        lawSteps // by an undo that stands
	have, got     lawSnapshot
	fates         []lawFate
}

func newLawOracle(p *lawProject, h *lawHistory, selected lawSteps, conflicts []*changesv1.Conflict, got lawSnapshot) *lawOracle {
	o := &lawOracle{lawProject: p, lawHistory: h, asked: selected, have: h.now(), got: slices.Clone(got)}
	for _, c := range conflicts {
		i := h.stepAt(c.Revision)
		if i < 0 {
			i = len(h.steps) // which nothing can be the cause of
		} else if s := h.steps[i]; len(s.moves) > 0 && (s.reverted == nil || c.Reason == "MOVED_SINCE" || !o.changesRecordOf(s) && !h.isAboutGroup(c)) {
			selected &^= 1 << i
		}
		o.listed |= 1 << i
	}
	return o.selecting(selected)
}

// changesRecordOf reports whether the undo has changed a record that a step had changed. An earlier undo can have a move beside a record
// that conflicts.
func (o *lawOracle) changesRecordOf(s *lawStep) bool {
	for i := range o.records {
		if s.before[i] != s.after[i] && o.have[i] != o.got[i] {
			return true
		}
	}
	return false
}

// isAboutGroup reports whether a conflict is between two changes of the group, which no move carries.
func (h *lawHistory) isAboutGroup(c *changesv1.Conflict) bool {
	changesGroup := func(revision uint64) bool {
		i := h.stepAt(revision)
		return i >= 0 && h.steps[i].before[lawGroupRecord] != h.steps[i].after[lawGroupRecord]
	}
	return c.Reason == "CHANGED_SINCE" && changesGroup(c.Revision) && changesGroup(c.LaterRevision)
}

// isOtherGroup reports whether a record is the group, and its name stays with another one.
func (o *lawOracle) isOtherGroup(record int) bool {
	f := &o.fates[record]
	if record != lawGroupRecord || f.isRecreated || f.replacedBy == 0 {
		return record == lawGroupRecord && f.isRecreated
	}
	// A group stays if it has got a member whom the undo would not give back anyway. It may stay for any other use that others have made of
	// it, and for any decision of theirs between the selected changes.
	isListed := o.listed&f.replacedBy != 0
	for i, r := range o.records {
		if use := &o.fates[i]; r.isOfGroup() && o.have[i].exists() && use.changed.after(f.replacedBy.first()) != 0 && (use.selected == 0 || use.later != 0) {
			isNew := use.selected == 0 || use.want != o.have[i]
			if isNew && i == lawMemberRecord || isListed && (isNew || o.steps[f.selected.first()].before[i] != o.have[i]) {
				return true
			}
		}
	}
	return f.later != 0
}

// stays reports whether a selected change of a record is not reverted.
func (o *lawOracle) stays(record int) bool {
	f := &o.fates[record]
	return f.selected != 0 && o.got[record] != f.want || o.isOtherGroup(record)
}

// isOverruled reports whether a later decision stands in the way.
func (o *lawOracle) isOverruled(record int) bool {
	return o.fates[record].later != 0 || o.isOtherGroup(record)
}

// violation returns the first law that the result breaks, or "".
func (o *lawOracle) violation() (law, detail string) {
	if first := o.asked.first(); o.isSuffix(first) {
		want := slices.Clone(o.steps[first].before)
		for i := range want {
			want[i] = o.live(want[i])
		}
		if o.listed != 0 || !slices.Equal(want, o.got) {
			return "law 1: the latest changes are not undone exactly", o.difference(want, o.got)
		}
	}
	var caused lawSteps
	for i, r := range o.records {
		f, have, got := &o.fates[i], o.have[i], o.got[i]
		switch {
		case got != have && (f.selected == 0 || got != f.want):
			law = "law 3: a value is invented"
		case got != have && o.isOverruled(i):
			law = "law 4: a later decision is overridden"
		case got != have && o.obstacle(i) != "":
			law = "law 4: a record is reverted although " + o.obstacle(i)
		case !o.stays(i):
		case o.listed&(f.selected|o.covering(i)) == 0:
			law = "law 5: a change stays without a conflict"
		case !o.isOverruled(i) && o.obstacle(i) == "" && !o.mayStay(i):
			law = "law 5: a change stays without a cause"
		default:
			caused |= f.selected
		}
		if law != "" {
			return law, fmt.Sprintf("%v is %v, and was %v before steps %v, with later steps %v", r, got, f.want, f.selected, f.later)
		}
	}
	var moves lawSteps
	var anyMayStay bool // then it is in the way of the others: the moves of a theme all share an end
	for i, s := range o.steps {
		if len(s.moves) == 0 || !o.asked.has(i) {
			continue
		}
		must, may := o.moveObstacles(i)
		if moves, anyMayStay = moves|1<<i, anyMayStay || may; must && !o.listed.has(i) {
			return "law 4: a move is undone although its ends have changed", fmt.Sprint("step ", i+1)
		}
	}
	if anyMayStay {
		caused |= moves
		for _, f := range o.fates { // a move that stays is a later change, even if it has reverted an earlier selected one
			if f.later&moves&o.listed != 0 {
				caused |= f.selected
			}
		}
	}
	if o.listed&^caused != 0 {
		return "law 5: a conflict has no cause", fmt.Sprint("steps ", o.listed&^caused)
	}
	limited := slices.Clone(o.got)
	for i := range o.records {
		if o.isLostLimit(i) && i != lawGroupRecord {
			limited[i] = o.fates[i].want
		}
	}
	if !slices.Equal(limited, o.got) {
		if on := o.gainedOn(o.got, o.have, limited); on != "" {
			return "law 3: access returns without its restriction", "on " + on
		}
	}
	return "", ""
}

// isSuffix reports whether all steps from one on are selected, but for an expiry.
func (o *lawOracle) isSuffix(first int) bool {
	for i := first; i < len(o.steps); i++ {
		if !o.asked.has(i) && !o.steps[i].expires {
			return false
		}
	}
	return true
}

// covering returns the steps at which the conflict of another record stands for this one, too.
func (o *lawOracle) covering(record int) (steps lawSteps) {
	for i, other := range o.records {
		if r := o.records[record]; r.kind == fsm.TypeLink && other.kind == fsm.TypeLink && other.on == r.on && o.stays(i) {
			steps |= o.fates[i].selected
		}
	}
	return steps
}

// isLostLimit reports whether a record is a closed resource, stop, role or group that existed and is not restored, or a permission
// that does not get a requirement back.
func (o *lawOracle) isLostLimit(record int) bool {
	r, want := o.records[record], o.fates[record].want
	return (r.isRestriction() || r.kind == fsm.TypeRole || r.kind == fsm.TypeGroup || want.requires&^o.got[record].requires != 0) && o.stays(record) && want.exists()
}

// obstacle returns why a record must not be reverted although nobody else has changed it, or "".
func (o *lawOracle) obstacle(record int) string {
	r, f := o.records[record], &o.fates[record]
	gives := f.want.until > o.have[record].until
	switch {
	case r.isOfGroup() && gives && o.isOtherGroup(lawGroupRecord):
		return "its group is another one"
	case r.kind == fsm.TypeGroup && !f.want.exists() && o.got[lawMemberRecord].exists():
		return "the group is in use"
	case r.kind == fsm.TypeRole && !f.want.exists():
		before := o.steps[f.selected.first()].before
		for i, user := range o.records {
			uses := user.kind == fsm.TypeGrant && user.role == r.role && o.got[i].until > before[i].until || o.got[i].includes&^before[i].includes&(1<<r.role) != 0
			if use := &o.fates[i]; uses && use.changed.after(f.selected.first()) != 0 && (use.selected == 0 || o.got[i] != use.want) {
				return "the role is in use"
			}
		}
	case r.kind == fsm.TypeLink:
		return o.linkObstacle(r.on)
	}
	return ""
}

// linkObstacle returns why no link of a resource that would get a parent back may change, or "".
func (o *lawOracle) linkObstacle(child string) string {
	var gets lawSteps
	var loses, isStuck bool
	links := func(yield func(int) bool) {
		for i, r := range o.records {
			if r.kind == fsm.TypeLink && r.on == child && !yield(i) {
				return
			}
		}
	}
	for i := range links {
		if f := &o.fates[i]; f.selected != 0 && f.want != o.have[i] {
			if isStuck, loses = isStuck || o.stays(i) && o.isOverruled(i), loses || !f.want.exists(); f.want.exists() {
				gets |= f.selected
			}
		}
	}
	if gets == 0 {
		return ""
	} else if isStuck {
		return "another link of the resource stays"
	}
	for i := range links {
		f, then := &o.fates[i], o.steps[gets.first()].after[i]
		if f.selected == 0 && f.changed.after(gets.first()) != 0 && then != o.have[i] && (then.exists() || !loses) {
			return "others have changed the resource's parents"
		}
	}
	return ""
}

// mayStay reports whether the undo can have a reason to keep a record that it is not required to keep.
func (o *lawOracle) mayStay(record int) bool {
	r, want := o.records[record], o.fates[record].want
	gives := want.until > o.have[record].until
	if r.isRestriction() {
		gives = !gives
	} else if r.kind == fsm.TypePermission {
		gives = o.have[record].requires&^want.requires != 0
	} else if r.kind == fsm.TypeLink {
		gives = o.firstLinkChange(r.on) < len(o.steps)
	}
	for i, other := range o.records {
		switch {
		case i == record && r.kind != fsm.TypeLink:
		case o.isLostLimit(i) && (gives || r.kind == fsm.TypeRole && want.exists()) && (i != lawGroupRecord || r.isOfGroup()):
			return true // what a restriction could have limited is held back
		case r.kind == fsm.TypeRole && other.kind == fsm.TypeRole && want.exists() && o.got[i].name == want.name:
			return true
		case r.kind == fsm.TypeRole && other.kind == fsm.TypeRole && want.includes&(1<<other.role) != 0 && !o.got[i].exists():
			return true
		case r.kind == fsm.TypeRole && !want.exists() && o.names(i, r.role):
			if first := o.fates[record].selected.first(); o.fates[i].standing.after(first) != 0 || o.changedAfter(i, first) || o.stays(i) && o.fates[i].selected>>first != 0 {
				return true
			}
		case r.kind == fsm.TypePermission && other.kind == r.kind && want.requires != 0 && o.got[i].requires != 0: // a cycle
			return true
		case r.kind == fsm.TypePermission && other.kind == r.kind && want.requires != 0 && o.fates[i].want.requires != 0 && o.stays(i):
			return true // a cycle among permissions that can be restored only together
		case r.kind == fsm.TypeMembership && gives && i == lawGroupRecord && !o.got[i].exists():
			return true
		case r.kind == fsm.TypeGroup && other.isOfGroup() && o.got[i].exists() && o.fates[i].standing != 0 && o.isCreatedBy(o.fates[record].selected):
			return true
		case r.kind == fsm.TypeLink && other.kind == fsm.TypeLink && other.on == r.on && o.changedAfter(i, o.firstLinkChange(r.on)):
			return true
		}
	}
	return r.kind == fsm.TypeLink && o.wouldCycle(r.on)
}

// names reports whether a record grants or includes a role after the undo.
func (o *lawOracle) names(record, role int) bool {
	r := o.records[record]
	return r.kind == fsm.TypeGrant && r.role == role && o.got[record].exists() || o.got[record].includes&(1<<role) != 0
}

// firstLinkChange returns the first selected step that changed the parents of a resource, if that would get one back.
func (o *lawOracle) firstLinkChange(child string) int {
	steps, gets := lawSteps(0), false
	for i, r := range o.records {
		if f := &o.fates[i]; r.kind == fsm.TypeLink && r.on == child && f.selected != 0 {
			steps, gets = steps|f.selected, gets || f.want.until > o.have[i].until
		}
	}
	if !gets {
		return len(o.steps)
	}
	return steps.first()
}

// changedAfter reports whether others have changed a record since a step. That includes the undo of a change from before the step.
func (o *lawOracle) changedAfter(record, step int) bool {
	for i, s := range o.steps {
		if i > step && s.reverted != nil && !o.selected.has(i) && !o.undone.has(i) && s.reverted[record].first() < step {
			return true
		}
	}
	return o.fates[record].changed.after(step) != 0
}

// isCreatedBy reports whether one of some steps has created the group.
func (o *lawOracle) isCreatedBy(steps lawSteps) bool {
	for i, s := range o.steps {
		if steps.has(i) && !s.before[lawGroupRecord].exists() {
			return true
		}
	}
	return false
}

// wouldCycle reports whether a resource would get a parent back that is its child. No theme has longer cycles.
func (o *lawOracle) wouldCycle(child string) bool {
	for i, r := range o.records {
		if r.kind == fsm.TypeLink && r.on == child && o.stays(i) && o.fates[i].want.exists() && o.got[o.index[lawRecord{kind: r.kind, who: r.on, on: r.who}]].exists() {
			return true
		}
	}
	return false
}

// moveObstacles reports whether a selected move must stay, and whether it may.
func (o *lawOracle) moveObstacles(i int) (must, may bool) {
	with, all, isPending := o.selecting(o.selected|1<<i), o.selecting(o.asked), false
	for record, r := range o.records {
		f := &with.fates[record]
		for _, m := range o.steps[i].moves {
			if r.isAt(m[0]) || r.isAt(m[1]) || r.isRestriction() && lawWithin(m[0], r.on) != lawWithin(m[1], r.on) {
				must, may = must || f.changed.after(i) != 0 && f.want != o.steps[i].before[record] && f.selected == 0, may || f.standing.after(i) != 0
				may, isPending = may || with.changedAfter(record, i), isPending || f.selected.has(i) && f.want != o.have[record] && (r.isAt(m[0]) || r.isAt(m[1]))
			}
		}
		for _, one := range []*lawOracle{with, all} {
			may = may || one.fates[record].selected.has(i) && (one.fates[record].later != 0 || one.obstacle(record) != "" || one.mayStay(record) || one.isLinkOverruled(r))
		}
	}
	for j := i + 1; j < len(o.steps); j++ {
		s := o.steps[j]
		movesBack := len(s.moves) > 0 && s.undoes.first() < i && !with.selected.has(j) && !with.undone.has(j)
		may = may || with.isFollowed(j) || all.isFollowed(j) || movesBack // the moves of a theme all share an end
	}
	return must && isPending, may
}

// isLinkOverruled reports whether a record is a link of a resource, and a later decision is in the way of one of those.
func (o *lawOracle) isLinkOverruled(r lawRecord) bool {
	return slices.ContainsFunc(o.records, func(other lawRecord) bool {
		return r.kind == fsm.TypeLink && other.kind == r.kind && other.on == r.on && o.isOverruled(o.index[other])
	})
}

// interruptionViolation is violation for the state after a part. The result is known to be right.
func (o *lawOracle) interruptionViolation(s lawSnapshot) (law, detail string) {
	for i, r := range o.records {
		if s[i] != o.have[i] && s[i] != o.got[i] {
			return "law 3: a part invents a value", fmt.Sprintf("%v is %v", r, s[i])
		}
		for j, other := range o.records {
			if r.kind == fsm.TypeLink && other.kind == r.kind && other.on == r.on && o.got[i].until > o.have[i].until &&
				o.got[j] != o.have[j] && (s[i] == o.got[i]) != (s[j] == o.got[j]) {
				return "law 3: a part has only some links of a resource", o.difference(o.have, s)
			}
		}
	}
	if on := o.gainedOn(s, o.have, o.got); on != "" {
		return "law 3: a part gives access without its restriction", "on " + on + " with " + o.difference(o.have, s)
	}
	return "", ""
}

// step returns the undo as a step of a longer history.
func (o *lawOracle) step(revision uint64) *lawStep {
	s := &lawStep{name: fmt.Sprint("undo ", o.asked), asked: o.asked, revision: revision, before: o.have, after: o.got}
	kept, skipped, written := o.listed, lawSteps(0), lawSteps(0)
	for i, f := range o.fates {
		var reverted lawSteps
		if skipped |= f.skipped; o.stays(i) { // one conflict stands for all steps that changed the record
			kept |= f.selected
		} else if f.later != 0 || f.isMerged && o.got[i] == o.have[i] && f.selected&o.moving() != 0 {
			skipped |= f.selected
		} else {
			reverted = f.selected
		}
		s.decides, s.reverted, written = append(s.decides, reverted != 0), append(s.reverted, reverted), written|reverted
	}
	s.undoes = o.selected &^ kept &^ ((skipped | o.undone) &^ written)
	for i, undone := range o.steps {
		for _, m := range undone.moves {
			if written.has(i) {
				s.undoes, s.moves = s.undoes|1<<i, append(s.moves, [2]string{m[1], m[0]})
			}
		}
	}
	return s
}
