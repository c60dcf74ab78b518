package server

import (
	"fmt"
	"math/bits"
	"path"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A lawRecord is something that has one value. who is the parent of a link. Roles are numbered in the order of their creation. For
// a permission and a stop, role is the index in lawPermissions, or -1 for the stop of all.
type lawRecord struct {
	kind    fsm.RecordType
	who, on string
	role    int
}

func (r lawRecord) String() string {
	if r.kind == fsm.TypeGrant || r.kind == fsm.TypeRole || r.kind == fsm.TypePermission || r.kind == fsm.TypeResourceStop {
		r.on += fmt.Sprint(" #", r.role)
	}
	return strings.Join(strings.Fields(fmt.Sprint(r.kind, " ", r.on, " ", r.who)), " ")
}

func lawWithin(uri, parent string) bool {
	rest, ok := strings.CutPrefix(uri, parent)
	return ok && (rest == "" || rest[0] == '/')
}

func (r lawRecord) isAt(uri string) bool { return lawWithin(r.on, uri) || lawWithin(r.who, uri) }

// isRestriction reports whether a record takes access away by existing.
func (r lawRecord) isRestriction() bool {
	return r.kind == fsm.TypeResource || r.kind == fsm.TypeResourceStop || r.kind == fsm.TypePrincipal
}

func (r lawRecord) isOfGroup() bool { return r.who == lawGroup || r.kind == fsm.TypeMembership }

// A lawValue is zero if its record does not exist.
type lawValue struct {
	until                 int64
	name                  string // of a role, or the description of a group
	permissions, includes uint8  // bit sets
	isConditional         bool
	requires              uint8 // a bit set, for a permission
	isReserved            bool
}

func (v lawValue) exists() bool { return v.until != 0 }

func (v lawValue) String() string {
	if slices.Contains(lawPermissions, v.name) {
		return fmt.Sprintf("{requires %b reserved %t}", v.requires, v.isReserved)
	} else if v.name != "" {
		return fmt.Sprintf("{%s permissions %b includes %b conditional %t}", v.name, v.permissions, v.includes, v.isConditional)
	}
	return map[int64]string{0: "none", lawSoon: "short", lawLater: "long", lawNever: "permanent"}[v.until]
}

// A lawSnapshot has the values of a project's records.
type lawSnapshot []lawValue

// A lawProject has all records that the commands of a theme can reach.
type lawProject struct {
	lawTheme
	records []lawRecord
	index   map[lawRecord]int
}

func newLawProject(theme lawTheme) *lawProject {
	p := &lawProject{lawTheme: theme, index: map[lawRecord]int{}}
	add := func(r lawRecord) { p.index[r], p.records = len(p.records), append(p.records, r) }
	add(lawRecord{kind: fsm.TypeGroup, on: lawGroup})
	add(lawRecord{kind: fsm.TypeMembership, who: lawUser, on: lawGroup})
	for role := range theme.roles {
		add(lawRecord{kind: fsm.TypeRole, role: role})
	}
	for _, on := range theme.paths {
		add(lawRecord{kind: fsm.TypeResource, on: on})
		for _, parent := range theme.paths {
			if parent != on {
				add(lawRecord{kind: fsm.TypeLink, who: parent, on: on})
			}
		}
		for _, who := range theme.principals {
			for role := range theme.roles {
				add(lawRecord{fsm.TypeGrant, who, on, role})
			}
		}
		for permission := -1; theme.hasRules && permission < len(lawPermissions); permission++ {
			add(lawRecord{fsm.TypeResourceStop, lawUser, on, permission})
			add(lawRecord{fsm.TypeResourceStop, fsm.Everyone, on, permission})
		}
	}
	for permission := 0; theme.hasRules && permission < len(lawPermissions); permission++ {
		add(lawRecord{kind: fsm.TypePermission, role: permission})
	}
	add(lawRecord{kind: fsm.TypePrincipal, who: lawUser})
	return p
}

// These are the indexes of the group, its membership and the first role.
const lawGroupRecord, lawMemberRecord, lawRoleRecords = 0, 1, 2

func (p *lawProject) difference(a, b lawSnapshot) string {
	var all []string
	for i, r := range p.records {
		if a[i] != b[i] {
			all = append(all, fmt.Sprintf("%v: %v -> %v", r, a[i], b[i]))
		}
	}
	return "[" + strings.Join(all, ", ") + "]"
}

// access returns the user's permissions on a resource, as a bit set. The second half has those that need no condition.
func (p *lawProject) access(s lawSnapshot, on string) uint8 {
	granted := p.granted(s, on)
	all := granted
	for i, r := range p.records { // with two permissions, requirements have no chains
		if r.kind == fsm.TypePrincipal && s[i].exists() {
			return 0
		}
		for _, half := range []int{0, 4} {
			if r.kind == fsm.TypePermission && (s[i].requires&^(granted>>half) != 0 || !s[i].exists()) {
				all &^= 1 << r.role << half
			}
		}
	}
	return all
}

// granted is access without the requirements.
func (p *lawProject) granted(s lawSnapshot, on string) (all uint8) {
	inherits := !s[p.index[lawRecord{kind: fsm.TypeResource, on: on}]].exists()
	for i, r := range p.records {
		switch {
		case r.on != on || !s[i].exists():
		case r.kind == fsm.TypeGrant && (r.who == lawUser || s[lawMemberRecord].exists()):
			all |= p.accessByRole(s, r.role)
		case r.kind == fsm.TypeLink && inherits:
			all |= p.granted(s, r.who)
		}
	}
	if parent := path.Dir(on); parent != "/" && inherits {
		all |= p.granted(s, parent)
	}
	for i, r := range p.records {
		if r.kind != fsm.TypeResourceStop || !s[i].exists() || !lawWithin(on, r.on) {
			continue
		} else if r.role < 0 {
			return 0
		}
		all &^= 0x11 << r.role
	}
	return all
}

func (p *lawProject) accessByRole(s lawSnapshot, number int) uint8 {
	role := s[lawRoleRecords+number]
	all := role.permissions | role.permissions<<4
	for included := range p.roles {
		if role.includes&(1<<included) != 0 {
			all |= p.accessByRole(s, included)
		}
	}
	if role.isConditional {
		return all & 0xf
	}
	return all
}

// gainedOn returns a resource on which a snapshot gives access that neither of two others gives, or "".
func (p *lawProject) gainedOn(s, a, b lawSnapshot) string {
	for _, on := range p.paths {
		if p.access(s, on)&^(p.access(a, on)|p.access(b, on)) != 0 {
			return on
		}
	}
	return ""
}

// lawSteps is a set of the steps of a history.
type lawSteps uint8

func (s lawSteps) has(i int) bool { return s&(1<<i) != 0 }

func (s lawSteps) first() int { return bits.TrailingZeros8(uint8(s)) }

func (s lawSteps) after(i int) lawSteps { return s >> (i + 1) << (i + 1) }

func (s lawSteps) String() string {
	var numbers []int
	for i := range 8 {
		if s.has(i) {
			numbers = append(numbers, i+1)
		}
	}
	return fmt.Sprint(numbers)
}

// A lawStep is a command that has run.
type lawStep struct {
	name          string
	revision      uint64 // 0 if the history has no entry for it
	before, after lawSnapshot
	decides       []bool // by record: whether it changed it, set it again or removed what it belongs to
	moves         [][2]string
	expires       bool

	asked    lawSteps   // that an undo has selected
	undoes   lawSteps   // that an undo has reverted without a conflict
	reverted []lawSteps // by record: the steps whose decisions an undo has reverted
}

// A lawHistory never changes.
type lawHistory struct {
	start lawSnapshot
	steps []*lawStep
	state *fsm.State
	roles []fsm.ID
}

func (h *lawHistory) with(step *lawStep, state *fsm.State) *lawHistory {
	return &lawHistory{h.start, append(slices.Clip(h.steps), step), state, h.roles}
}

func (h *lawHistory) now() lawSnapshot {
	if len(h.steps) == 0 {
		return h.start
	}
	return h.steps[len(h.steps)-1].after
}

func (h *lawHistory) isLate() bool {
	return slices.ContainsFunc(h.steps, func(s *lawStep) bool { return s.expires })
}

func (h *lawHistory) live(v lawValue) lawValue {
	if v.until == lawSoon && h.isLate() {
		return lawValue{}
	}
	return v
}

func (h *lawHistory) revisions(selected lawSteps) (all []uint64) {
	for i, s := range h.steps {
		if selected.has(i) {
			all = append(all, s.revision)
		}
	}
	return all
}

// stepAt returns the index of the step at a revision, or -1.
func (h *lawHistory) stepAt(revision uint64) int {
	return slices.IndexFunc(h.steps, func(s *lawStep) bool { return s.revision == revision && revision != 0 })
}

func (h *lawHistory) describe(conflicts []*changesv1.Conflict) (all []string) {
	for _, c := range conflicts {
		all = append(all, fmt.Sprintf("%d %s by %d: %s", h.stepAt(c.Revision)+1, c.Reason, h.stepAt(c.LaterRevision)+1, c.Message))
	}
	slices.Sort(all)
	return all
}

func (h *lawHistory) String() string {
	var names []string
	for _, s := range h.steps {
		names = append(names, s.name)
	}
	return strings.Join(names, "; ")
}

// moving returns the steps that have moves.
func (h *lawHistory) moving() (steps lawSteps) {
	for i, s := range h.steps {
		if len(s.moves) > 0 {
			steps |= 1 << i
		}
	}
	return steps
}
