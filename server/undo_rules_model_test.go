package server

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/internal/undo"
)

// TestUndoRulesAgreeWithModel undoes parts of random histories with requirements and stops on resources. REMIT_RULES_HISTORIES sets their
// number, and REMIT_RULES_SEED repeats one.
//
//  1. Undoing the latest changes restores exactly the earlier records and decisions.
//  2. Any other selection gives a record its earlier value or leaves it alone, and leaves none alone without a conflict.
//  3. No access returns that a restriction which stays lifted would have denied.
//  4. No part allows what neither the state before the undo nor that after it allows.
func TestUndoRulesAgreeWithModel(t *testing.T) {
	t.Parallel()
	first, count := uint64(0), testsize.Of[uint64](300, 100_000)
	if n, err := strconv.ParseUint(os.Getenv("REMIT_RULES_HISTORIES"), 10, 64); err == nil {
		count = n
	}
	if seed, err := strconv.ParseUint(os.Getenv("REMIT_RULES_SEED"), 10, 64); err == nil {
		first, count = seed, 1
	}
	// The theme's own requirement is never undone. Only projects with requirements keep all changes of roles in one part.
	n, seen := newLawNode(t, lawTheme{start: []lawCommand{lawRequire("write", "read", true)}}), map[string]int{}
	seeds := []uint64{8246} // a role is narrowed before its other permission is displaced
	for seed := range count {
		seeds = append(seeds, first+seed)
	}
	for _, seed := range seeds {
		h := newUndoHistory(n, seed, seen)
		for range 3 + h.IntN(10) {
			h.step()
		}
		h.earlier, h.steps = h.steps, nil
		for range 1 + h.IntN(3)/2 {
			for range 2 + h.IntN(5) {
				h.step()
			}
			h.undoSome()
		}
	}
	t.Logf("%d histories: %v", count, seen)
	for _, name := range []string{
		"exact", "selective", "parts", "undo of an undo", "undo of a move", "stop restored", "stop lifted", "requirement restored", "requirement lifted",
		"undeleted with rules", "lost resource stop", "lost requirement", "denied by a stop", "denied by a requirement", "CHANGED_SINCE", "IN_USE",
		"alternatives restored",
	} {
		if seen[name] == 0 && count >= 300 {
			t.Errorf("no history had the case %q", name)
		}
	}
}

var (
	undoUsers   = []string{"ann", "bob"}
	undoHolders = []string{"ann", "ann", "bob", lawGroup, fsm.Everyone}
	undoPaths   = []string{"/a", "/a/x", "/b", "/b/x", "/d"}
	undoMoves   = [][2]string{{"/a", "/b"}, {"/b", "/a"}, {"/a/x", "/b/x"}, {"/b/x", "/a/x"}}
)

// An undoRecord has the number of its permission or role, in the order of creation, from 1. who is the parent of a link.
type undoRecord struct {
	kind    fsm.RecordType
	who, on string
	number  int
}

// An undoValue is the zero value if its record does not exist. The sets have a bit for each number.
type undoValue struct {
	name                   string
	has, requires, onFirst uint64 // onFirst are the requirements on "/*"
	either                 uint64 // as those of undoAlternatives
	needsMFA               bool   // which no request has
	reserved               bool
}

// An undoModel has all records of a project, and decides checks from them alone.
type undoModel map[undoRecord]undoValue

var undoExists = undoValue{name: "exists"}

func (m undoModel) has(kind fsm.RecordType, who, on string, number int) bool {
	return m[undoRecord{kind, who, on, number}] != undoValue{}
}

// undoDecisions has a bit set of permissions for each user and path.
type undoDecisions [2][5]uint64

func (d undoDecisions) beyond(a, b undoDecisions) string {
	for user := range d {
		for on := range d[user] {
			if more := d[user][on] &^ a[user][on] &^ b[user][on]; more != 0 {
				return fmt.Sprintf("%s has %b on %s", undoUsers[user], more, undoPaths[on])
			}
		}
	}
	return ""
}

func (m undoModel) permissions() (all uint64) {
	for r := range m {
		if r.kind == fsm.TypePermission {
			all |= 1 << r.number
		}
	}
	return all
}

func (m undoModel) decisions(seen map[string]int) (d undoDecisions) {
	existing := m.permissions()
	for i, user := range undoUsers {
		granted := map[string]uint64{}
		for _, on := range undoPaths {
			granted[on] = m.granted(user, on, seen) & existing
		}
		for j, on := range undoPaths {
			for number := 1; granted[on]>>number != 0 && !m.has(fsm.TypePrincipal, user, "", 0); number++ {
				if m.meets(granted, on, number, 0) {
					d[i][j] |= 1 << number
				} else if granted[on]&(1<<number) != 0 {
					seen["denied by a requirement"]++
				}
			}
		}
	}
	return d
}

func (m undoModel) meets(granted map[string]uint64, on string, number, depth int) bool {
	v, ok := m[undoRecord{kind: fsm.TypePermission, number: number}], granted[on]&(1<<number) != 0
	ok = ok && !v.needsMFA
	for other := 1; ok && depth < 6 && (v.requires|v.onFirst|v.either)>>other != 0; other++ { // restored requirements can form a cycle
		ok = (v.requires&(1<<other) == 0 || m.meets(granted, on, other, depth+1)) && (v.onFirst&(1<<other) == 0 || m.meets(granted, on[:2], other, depth+1)) &&
			(v.either&(1<<other) == 0 || m.meets(granted, on, other, depth+1) || m.meets(granted, on[:2], other, depth+1))
	}
	return ok
}

// granted returns the permissions that grants give a user, and no stop denies.
func (m undoModel) granted(user, on string, seen map[string]int) (all uint64) {
	inherits, stopped := !m.has(fsm.TypeResource, "", on, 0), uint64(0)
	for r := range m {
		isOwn := r.who == user || r.who == fsm.Everyone
		switch {
		case r.kind == fsm.TypeGrant && r.on == on && (isOwn || r.who == lawGroup && m.has(fsm.TypeMembership, user, lawGroup, 0)):
			all |= 1<<r.number | m[undoRecord{kind: fsm.TypeRole, number: r.number}].has
		case r.kind == fsm.TypeLink && r.on == on && inherits:
			all |= m.granted(user, r.who, seen)
		case r.kind == fsm.TypeResourceStop && isOwn && lawWithin(on, r.on) && r.number == 0:
			stopped = ^uint64(0)
		case r.kind == fsm.TypeResourceStop && isOwn && lawWithin(on, r.on):
			stopped |= 1 << r.number
		}
	}
	if parent := path.Dir(on); parent != "/" && inherits {
		all |= m.granted(user, parent, seen)
	}
	if all&stopped != 0 {
		seen["denied by a stop"]++
	}
	return all &^ stopped
}

// An undoStep is a command, or all parts of an undo.
type undoStep struct {
	name           string
	revisions      []uint64
	before, after  undoModel
	isMove, isUndo bool
}

type undoHistory struct {
	*rand.Rand
	*lawNode
	seed     uint64
	ids      []fsm.ID // of the permissions and roles, by number
	requests uint64
	now      undoModel
	steps    []undoStep
	earlier  []undoStep // that are never undone
	seen     map[string]int
}

func newUndoHistory(n *lawNode, seed uint64, seen map[string]int) *undoHistory {
	h := &undoHistory{Rand: rand.New(rand.NewPCG(seed, 1)), lawNode: n, seed: seed, ids: []fsm.ID{{}}, seen: seen}
	n.newest.Store(n.empty.state)
	h.send(&fsm.PutGroup{Scope: n.scope, Name: lawGroup})
	for _, name := range []string{"p", "q", "s"} {
		h.send(&fsm.PutPermission{Scope: n.scope, ID: h.newID(), Name: name})
	}
	h.send(&fsm.PutRole{Scope: n.scope, ID: h.newID(), Name: "one", Permissions: h.ids[1:2]})
	h.send(&fsm.PutRole{Scope: n.scope, ID: h.newID(), Name: "two", Permissions: h.ids[2:4]})
	h.send(&fsm.PutGrant{Scope: n.scope, Principal: "ann", URI: "/a", Roles: h.ids[4:6]})
	h.send(&fsm.StopOnResource{Scope: n.scope, Principal: "ann", URI: undoPick(h, undoPaths), Permissions: h.ids[1:][:h.IntN(3)]})
	h.send(&fsm.UpdateRules{Scope: n.scope, Permission: h.ids[1], Add: []fsm.RequiredPermission{{ID: h.ids[2]}}})
	h.now = h.read(n.store.State())
	return h
}

func (h *undoHistory) failf(format string, values ...any) {
	h.t.Helper()
	for _, s := range slices.Concat(h.earlier, h.steps) {
		h.t.Log(s.revisions, s.name, undoDifference(s.before, s.after))
	}
	h.t.Fatalf("REMIT_RULES_SEED=%d: %s", h.seed, fmt.Sprintf(format, values...))
}

func (h *undoHistory) newID() fsm.ID {
	h.ids = append(h.ids, fsm.ID{byte(len(h.ids)), 1})
	return h.ids[len(h.ids)-1]
}

func undoPick[T any](h *undoHistory, from []T) T { return from[h.IntN(len(from))] }

// some returns an existing record of a kind, or else one that names the first permission.
func (h *undoHistory) some(kind fsm.RecordType) undoRecord {
	all := h.all(kind)
	if len(all) == 0 {
		return undoRecord{kind, "ann", "/a", 1}
	}
	return undoPick(h, all)
}

func (h *undoHistory) all(kind fsm.RecordType) (all []undoRecord) {
	for r := range h.now {
		if r.kind == kind {
			all = append(all, r)
		}
	}
	slices.SortFunc(all, func(a, b undoRecord) int { return strings.Compare(a.who+a.on, b.who+b.on)*100 + a.number - b.number })
	return all
}

func (h *undoHistory) somePermission() fsm.ID { return h.ids[h.some(fsm.TypePermission).number] }

func (h *undoHistory) somePermissions() (ids []fsm.ID) {
	for range h.IntN(3) {
		ids = append(ids, h.somePermission())
	}
	return ids
}

var undoMFA = fsm.Alternative{Conditions: []string{"mfa = true"}}

func undoAlternatives(id fsm.ID) fsm.RequiredPermission {
	return fsm.AnyOf(undoMFA, fsm.Alternative{ID: id}, fsm.Alternative{ID: id, On: "/*"})
}

// unrequire returns the command that removes a permission's requirements of some others.
func (h *undoHistory) unrequire(r undoRecord, others uint64) *fsm.UpdateRules {
	c := &fsm.UpdateRules{Scope: h.scope, Permission: h.ids[r.number]}
	if h.now[r].needsMFA && others&1 != 0 {
		c.Remove = append(c.Remove, fsm.AnyOf(undoMFA))
	}
	for number, id := range h.ids {
		if h.now[r].either&others&(1<<number) != 0 {
			c.Remove = append(c.Remove, undoAlternatives(id))
		}
		for i, set := range []uint64{h.now[r].requires, h.now[r].onFirst} {
			if set&others&(1<<number) != 0 {
				c.Remove = append(c.Remove, fsm.RequiredPermission{ID: id, On: "/*"[:2*i]})
			}
		}
	}
	return c
}

func (h *undoHistory) step() {
	scope, on, who, name := h.scope, undoPick(h, undoPaths), undoPick(h, undoHolders), undoPick(h, []string{"p", "q", "s", "t"})
	required := []fsm.RequiredPermission{{ID: h.somePermission(), On: undoPick(h, []string{"", "", "/*"})}}
	required[0] = undoPick(h, []fsm.RequiredPermission{required[0], required[0], required[0], undoAlternatives(required[0].ID), fsm.AnyOf(undoMFA)})
	switch n := h.IntN(38); {
	case n < 3:
		h.apply(&fsm.PutGrant{Scope: scope, Principal: who, URI: on, Permissions: append(h.somePermissions(), h.somePermission())})
	case n < 5:
		h.apply(&fsm.PutGrant{Scope: scope, Principal: who, URI: on, Roles: []fsm.ID{h.ids[h.some(fsm.TypeRole).number]}})
	case n < 8:
		g := h.some(fsm.TypeGrant)
		c := &fsm.Revoke{Scope: scope, Principal: g.who, URI: g.on, Permissions: h.ids[g.number:][:1]}
		if h.now.has(fsm.TypeRole, "", "", g.number) {
			c.Permissions, c.Roles = nil, c.Permissions
		}
		h.apply(c)
	case n < 12:
		h.apply(&fsm.StopOnResource{Scope: scope, Principal: strings.Replace(who, lawGroup, "ann", 1), URI: on, Permissions: h.somePermissions()})
	case n < 15:
		stop := h.some(fsm.TypeResourceStop)
		c := &fsm.StopOnResource{Scope: scope, Principal: stop.who, URI: stop.on, Started: true, KeepLimited: n == 12 && stop.number == 0}
		if n < 14 && stop.number > 0 {
			c.Permissions = h.ids[stop.number:][:1]
		}
		h.repeat(c)
	case n < 19:
		h.apply(&fsm.UpdateRules{Scope: scope, Permission: h.somePermission(), Add: required})
	case n < 22:
		c := h.unrequire(h.some(fsm.TypePermission), ^uint64(0))
		if n == 19 {
			c.Add = required
		}
		h.repeat(c)
	case n < 23:
		h.apply(&fsm.UpdateRules{Scope: scope, Permission: h.somePermission(), Reserved: new(h.IntN(3) > 0)})
	case n < 25:
		h.retire(h.some(fsm.TypePermission))
	case n < 27:
		if !slices.ContainsFunc(h.all(fsm.TypePermission), func(r undoRecord) bool { return h.now[r].name == name }) {
			h.apply(&fsm.PutPermission{Scope: scope, ID: h.newID(), Name: name})
			h.apply(&fsm.UpdateRules{Scope: scope, Permission: h.somePermission(), Add: []fsm.RequiredPermission{{ID: h.ids[len(h.ids)-1]}}})
		}
	case n < 28:
		h.apply(&fsm.UpdatePermission{Scope: scope, ID: h.somePermission(), Name: name})
	case n < 31:
		h.apply(&fsm.UpdateRole{Scope: scope, ID: h.ids[h.some(fsm.TypeRole).number], Permissions: h.somePermissions()})
	case n < 33:
		move := undoPick(h, undoMoves)
		h.apply(&fsm.MoveResource{Scope: scope, From: move[0], To: move[1]})
	default:
		link := &fsm.LinkResource{Scope: scope, URI: "/d", Parent: on}
		if old := h.some(fsm.TypeLink); old.on == "/d" {
			link.Previous = &old.who
		}
		h.apply(undoPick(h, []fsm.Body{
			link, link, &fsm.UnlinkResource{Scope: scope, URI: "/d", Parent: h.some(fsm.TypeLink).who},
			&fsm.CloseResource{Scope: scope, URI: on, Opened: h.now.has(fsm.TypeResource, "", on, 0)},
			&fsm.AddMembers{Scope: scope, Group: lawGroup, Members: undoUsers[n%2:][:1]}, &fsm.RemoveMembers{Scope: scope, Group: lawGroup, Members: undoUsers},
			&fsm.Stop{Scope: scope, Principal: "bob", Started: h.now.has(fsm.TypePrincipal, "bob", "", 0)}, &fsm.RemovePrincipal{Scope: scope, Principal: "ann"},
			&fsm.RemoveResource{Scope: scope, URI: on, RemoveStops: n%2 == 0}, &fsm.DeleteRole{Scope: scope, ID: h.ids[h.some(fsm.TypeRole).number]},
		}))
	}
}

// repeat sometimes sends a command twice. If only the first is selected, the second conflicts.
func (h *undoHistory) repeat(c fsm.Body) {
	for range 1 + h.IntN(2) {
		h.apply(c)
	}
}

// retire deletes a permission, after the requirements and stops that name it.
func (h *undoHistory) retire(permission undoRecord) {
	for _, r := range h.all(fsm.TypePermission) {
		if c := h.unrequire(r, 1<<permission.number); len(c.Remove) > 0 {
			h.apply(c)
		}
	}
	for _, r := range h.all(fsm.TypeResourceStop) {
		if r.number == permission.number {
			h.apply(&fsm.StopOnResource{Scope: h.scope, Principal: r.who, URI: r.on, Permissions: h.ids[r.number:][:1], Started: true})
		}
	}
	h.apply(&fsm.DeletePermission{Scope: h.scope, ID: h.ids[permission.number]})
}

// send puts a command into the log, and reports whether it has an entry in the history.
func (h *undoHistory) send(body fsm.Body) bool {
	h.requests++
	envelope := fsm.Envelope{Key: h.key, Request: fsm.ID{byte(h.requests), byte(h.requests >> 8), 2}, Time: lawSoon - 2*3600_000}
	data, err := (&fsm.Command{Envelope: envelope, Body: body}).Encode()
	if err != nil {
		h.failf("%T: %v", body, err)
	}
	before := h.store.State()
	return h.store.Apply(fsm.LogEntry{Index: before.Revision + 1, Command: data}).Err == nil && len(h.revisionsSince(before)) > 0
}

func (h *undoHistory) revisionsSince(before *fsm.State) (all []uint64) {
	entries, _ := h.store.State().HistoryAfter(before.Epoch, before.Revision)
	for stored := range entries {
		_, revision := stored.Place()
		all = append(all, revision)
	}
	return all
}

func (h *undoHistory) apply(body fsm.Body) {
	if h.send(body) {
		_, isMove := body.(*fsm.MoveResource)
		h.record(fmt.Sprintf("%T", body), undoStep{revisions: []uint64{h.store.Revision()}, isMove: isMove})
	}
}

func (h *undoHistory) record(name string, s undoStep) {
	s.name, s.before, s.after = name, h.now, h.read(h.store.State())
	h.now, h.steps = s.after, append(h.steps, s)
}

func undoDifference(a, b undoModel) (all []string) {
	note := func(r undoRecord) {
		if from, to := a[r], b[r]; from != to {
			all = append(all, fmt.Sprintf("%v: %v -> %v", r, from, to))
		}
	}
	for r := range a {
		note(r)
	}
	for r := range b {
		if _, ok := a[r]; !ok {
			note(r)
		}
	}
	return all
}

// read returns the records of a state, with the grants of deleted roles and permissions.
func (h *undoHistory) read(state *fsm.State) undoModel {
	p, m := h.project(state), make(undoModel, len(h.now)+4)
	number := func(id fsm.ID) int { return slices.Index(h.ids, id) }
	for permission := range p.Permissions("") {
		v := undoValue{name: permission.Name, reserved: permission.Reserved}
		if number(permission.ID) < 0 {
			continue
		}
		for _, required := range p.Requirements(permission) {
			switch all := required.Alternatives(); {
			case len(all) > 1:
				v.either |= 1 << number(all[1].ID)
			case all[0].Conditions != nil:
				v.needsMFA = true
			default:
				*map[bool]*uint64{true: &v.requires, false: &v.onFirst}[required.On == ""] |= 1 << number(required.ID)
			}
		}
		m[undoRecord{kind: fsm.TypePermission, number: number(permission.ID)}] = v
	}
	for role := range p.Roles("") {
		if v := (undoValue{name: role.Name}); number(role.ID) > 0 {
			own, _ := p.OwnOf(role.ID)
			for _, id := range own {
				v.has |= 1 << number(id)
			}
			m[undoRecord{kind: fsm.TypeRole, number: number(role.ID)}] = v
		}
	}
	set := func(exists bool, r undoRecord) {
		if exists {
			m[r] = undoExists
		}
	}
	for _, who := range undoHolders[1:] {
		for id := range p.HeldBy(who) {
			for _, on := range undoPaths {
				exists, _ := p.GrantItem(who, on, id)
				set(exists, undoRecord{fsm.TypeGrant, who, on, number(id)})
			}
		}
		set(p.IsMember(who, lawGroup), undoRecord{fsm.TypeMembership, who, lawGroup, 0})
		set(p.HasStop(who), undoRecord{kind: fsm.TypePrincipal, who: who})
	}
	for stop := range p.ResourceStops("/", fsm.ResourceStop{}) {
		set(stop.All, undoRecord{fsm.TypeResourceStop, stop.Principal, stop.URI, 0})
		for _, permission := range stop.Permissions {
			set(true, undoRecord{fsm.TypeResourceStop, stop.Principal, stop.URI, number(permission.ID)})
		}
	}
	for on := range p.ClosedBelow("/", "") {
		set(true, undoRecord{kind: fsm.TypeResource, on: on})
	}
	for link := range p.LinksFrom("/", fsm.Link{}) {
		set(true, undoRecord{fsm.TypeLink, link.Parent, link.Child, 0})
	}
	return m
}

// checks returns what a state decides.
func (h *undoHistory) checks(state *fsm.State) (d undoDecisions) {
	p := h.project(state)
	for permission := range p.Permissions("") {
		for i, number := 0, slices.Index(h.ids, permission.ID); number > 0 && i < len(undoUsers)*len(undoPaths); i++ {
			if user, on := i/len(undoPaths), i%len(undoPaths); p.Allows(fsm.Subject{Principal: undoUsers[user]}, undoPaths[on], permission) {
				d[user][on] |= 1 << number
			}
		}
	}
	return d
}

// undoSome undoes the latest steps, or some of them, mostly with one record in each part.
func (h *undoHistory) undoSome() {
	if len(h.steps) == 0 {
		return
	}
	steps, isSelective := h.steps[h.IntN(1+h.IntN(len(h.steps))):], h.IntN(2) == 0
	req, selected := &changesv1.UndoRequest{InParts: true, SkipConflicts: true}, make([]bool, len(steps))
	for i, s := range steps {
		if selected[i] = i == 0 || !isSelective || h.IntN(4) > 0 && !maps.Equal(s.before, s.after); selected[i] {
			req.Revisions = append(req.Revisions, s.revisions...)
		}
	}
	size, have, start := undoPick(h, []int{1, 1, 1, 2, 1000}), h.now, h.store.State()
	h.changes.UndoPartSize = undo.Size{Grants: size, Others: size}
	o := h.undo(h.empty, start, req)
	revisions := h.revisionsSince(start)
	if h.record(fmt.Sprint("undo ", req.Revisions, o.conflicts), undoStep{revisions: revisions, isUndo: true}); len(revisions) == 0 {
		defer func() { h.steps = h.steps[:len(h.steps)-1] }() // it cannot be selected
	}
	if o.err != nil {
		h.failf("the undo fails: %v", o.err)
	}
	before, after := have.decisions(h.seen), h.now.decisions(h.seen)
	if h.checks(start) != before || h.checks(o.state) != after {
		h.failf("the checks say %b and %b, and the model %b and %b", h.checks(start), h.checks(o.state), before, after)
	}
	for i, state := range o.interrupted {
		if gain := h.checks(state).beyond(before, after); gain != "" {
			h.failf("after part %d, %s: %q", i+1, gain, undoDifference(have, h.read(state)))
		}
	}
	if !slices.Contains(selected, false) {
		want := steps[0].before
		if wrong := undoDifference(h.now, want); len(wrong)+len(o.conflicts) > 0 || want.decisions(h.seen) != after {
			h.failf("the latest changes are not undone exactly: %q", wrong)
		}
		h.seen["exact"]++
	} else if !slices.ContainsFunc(steps, func(s undoStep) bool { return s.isMove || s.isUndo }) { // TestUndoLaws_Long has those
		h.compareSelective(steps, selected, len(o.conflicts) > 0, before, after)
	}
	h.count(steps, have, o)
}

// compareSelective checks the undo of some steps.
func (h *undoHistory) compareSelective(steps []undoStep, selected []bool, hasConflicts bool, before, after undoDecisions) {
	have, wanted, isOverruled := steps[len(steps)-1].after, undoModel{}, map[undoRecord]bool{}
	for i, s := range steps {
		for _, side := range []undoModel{s.before, s.after} {
			for r := range side {
				if _, isTaken := wanted[r]; s.before[r] != s.after[r] {
					if isOverruled[r] = !selected[i]; selected[i] && !isTaken {
						wanted[r] = s.before[r]
					}
				}
			}
		}
	}
	limited := maps.Clone(h.now)
	for _, side := range []undoModel{have, h.now, wanted} {
		for r := range side {
			_, isSelected := wanted[r]
			had, got, want := have[r], h.now[r], wanted[r]
			switch {
			case got != had && (!isSelected || got != want || isOverruled[r]):
				h.failf("%v is %v, but it was %v, and %v before the selected changes", r, got, had, want)
			case !isSelected || got == want:
			case !hasConflicts:
				h.failf("%v stays %v without a conflict, and is not %v", r, got, want)
			case want == undoValue{}:
			case r.kind == fsm.TypeResourceStop, r.kind == fsm.TypeResource:
				limited[r] = want
				h.seen["lost "+string(r.kind)]++
			case r.kind == fsm.TypePermission && got != undoValue{} &&
				(want.requires&^got.requires|want.onFirst&^got.onFirst|want.either&^got.either != 0 || want.needsMFA && !got.needsMFA):
				limited[r] = undoValue{
					name: got.name, requires: got.requires | want.requires, onFirst: got.onFirst | want.onFirst, either: got.either | want.either,
					needsMFA: got.needsMFA || want.needsMFA,
				}
				h.seen["lost requirement"]++
			}
		}
	}
	if gain := after.beyond(before, limited.decisions(h.seen)); gain != "" {
		h.failf("access returns without its restriction: %s", gain)
	}
	h.seen["selective"]++
}

func (h *undoHistory) count(steps []undoStep, have undoModel, o lawOutcome) {
	note := func(name string, applies bool) {
		if applies {
			h.seen[name]++
		}
	}
	note("parts", len(o.interrupted) > 0)
	note("undo of an undo", steps[0].isUndo)
	note("undo of a move", steps[0].isMove)
	for _, c := range o.conflicts {
		note(c.Reason, true)
	}
	for r, v := range h.now {
		note("stop restored", r.kind == fsm.TypeResourceStop && have[r] != v)
		note("requirement restored", v.requires&^have[r].requires != 0)
		note("alternatives restored", v.either&^have[r].either != 0)
		note("undeleted with rules", v.requires != 0 && have[r] == undoValue{})
	}
	for r, v := range have {
		note("stop lifted", r.kind == fsm.TypeResourceStop && h.now[r] != v)
		note("requirement lifted", v.requires&^h.now[r].requires != 0)
	}
}
