package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// expiring returns a command of the cluster with an expiry.
func expiring(expiry int64, body Body) *Command { return expiringBy(ID{}, expiry, body) }

// expiringBy returns a command of a key with an expiry.
func expiringBy(key ID, expiry int64, body Body) *Command {
	c := by(key, body)
	if key == (ID{}) {
		c = byCluster(body)
	}
	c.Envelope.Until = expiry
	return c
}

// expiriesIn lists what expires in a state, the earliest first in each project.
func expiriesIn(s *State) string {
	var all []string
	for o := range s.Organisations(ID{}) {
		for p := range o.Projects("") {
			for e := range p.Endings("", project.MaxExpiry) {
				switch {
				case e.Key != nil:
					all = append(all, fmt.Sprint(e.Key.Name, " ", e.Time))
				case e.Link.Child != "":
					all = append(all, fmt.Sprint(e.Link, " ", e.Time))
				case e.Group != "":
					all = append(all, fmt.Sprint(e.Principal, " in ", e.Group, " ", e.Time))
				case e.Role != nil:
					all = append(all, fmt.Sprint(e.Principal, " ", e.Role.Name, " on ", e.URI, " ", e.Time))
				default:
					all = append(all, fmt.Sprint(e.Principal, " ", e.Permission.Name, " on ", e.URI, " ", e.Time))
				}
			}
		}
	}
	return strings.Join(all, ", ")
}

// checkExpiries fails if the expiries of a state do not agree with each other, with its usage, or with what a snapshot says.
func (m *machine) checkExpiries() {
	m.t.Helper()
	if err := sameAfterSnapshot(m.store.State()); err != nil {
		m.t.Error(err)
	}
}

func sameAfterSnapshot(s *State) error {
	var data bytes.Buffer
	if err := s.WriteSnapshot(&data); err != nil {
		return err
	}
	again, err := ReadSnapshot(&data)
	if err != nil {
		return err
	}
	if got, want := expiriesIn(again), expiriesIn(s); got != want {
		return fmt.Errorf("a snapshot has the ends %q, want %q", got, want)
	}
	if got, want := projectsWithExpiries(again), projectsWithExpiries(s); got != want {
		return fmt.Errorf("a snapshot has ends in %s, want %s", got, want)
	}
	if s.Digest() != again.Digest() || s.Bytes() != again.Bytes() {
		return fmt.Errorf("a snapshot has another digest, or %d bytes, want %d", again.Bytes(), s.Bytes())
	}
	for o := range s.Organisations(ID{}) {
		if other := base.Must(again.Organisation(o.ID)); ownerCount(other) != ownerCount(o) || other.Usage() != o.Usage() {
			return fmt.Errorf("a snapshot has %d owners and %+v, want %d and %+v", ownerCount(other), other.Usage(), ownerCount(o), o.Usage())
		}
	}
	return checkUsage(s)
}

// projectsWithExpiries lists the projects in which something expires, as the state and as each project knows it.
func projectsWithExpiries(s *State) string {
	var listed, found []string
	s.expiring.Copy().Ascend("", func(place string, scope Scope) bool {
		listed = append(listed, fmt.Sprintf("%x %v", place[:8], scope))
		return true
	})
	for o := range s.Organisations(ID{}) {
		for p := range o.Projects("") {
			if first := project.ViewOf(p).Expiries().First(); first != 0 {
				found = append(found, fmt.Sprintf("%016x %v", first, Scope{Organisation: o.ID, Project: p.ID}))
			}
		}
	}
	slices.Sort(listed)
	slices.Sort(found)
	if !slices.Equal(listed, found) {
		return fmt.Sprintf("%v, although there are %v", listed, found)
	}
	return fmt.Sprint(listed)
}

// TestWhenItExpires gives and takes grants, memberships and keys with expiries: granted again, the later expiry wins, and revoked, the earlier.
func TestWhenItExpires(t *testing.T) {
	const never = -1
	for _, c := range []struct {
		steps string // + gives, - takes, with an expiry or without
		want  int64  // when it expires then; 0 if there is nothing
	}{
		{"+50", 50},
		{"+", never},
		{"+50 +40", 50},
		{"+50 +60", 60},
		{"+50 +", never},
		{"+ +50", never},
		{"+ -50", 50},
		{"+50 -40", 40},
		{"+50 -60", 50},
		{"+50 -50", 50},
		{"-50", 0},
		{"+50 -", 0},
		{"+ -", 0},
		{"+50 - +", never}, // the old expiry is forgotten
		{"+50 - +70", 70},
		{"+50 - -40 +", never},
		{"+ -50 +", never},
		{"+ -50 +60 -40 +45", 45},
	} {
		for name, kind := range map[string]struct {
			give, take Body
			holds      func(m *machine) bool
			listed     string
		}{
			"role": {
				&PutGrant{productionScope, "u", "/a/", nil, []ID{editorID}}, &Revoke{productionScope, "u", "/a", nil, []ID{editorID}},
				func(m *machine) bool { return m.allows("u", "/a/b", "doc.write") }, "u editor on /a ",
			},
			"permission": {
				&PutGrant{productionScope, "u", "/*/b", []ID{readID}, nil}, &Revoke{productionScope, "u", "/*/b", []ID{readID}, nil},
				func(m *machine) bool { return m.allows("u", "/a/b", "doc.read") }, "u doc.read on /*/b ",
			},
			"management right": {
				&PutGrant{builtInScope, "u", own(), nil, []ID{roleViewer}}, &Revoke{builtInScope, "u", own(), nil, []ID{roleViewer}},
				func(m *machine) bool { return m.organisation().Holds("u", "role.get", own()) }, "u viewer on " + own() + " ",
			},
			"membership": {
				&AddMembers{productionScope, "group:a", []string{"u"}}, &RemoveMembers{productionScope, "group:a", []string{"u"}},
				func(m *machine) bool { return m.allows("u", "/g", "doc.read") }, "u in group:a ",
			},
		} {
			t.Run(name+" "+c.steps, func(t *testing.T) {
				m := newFixture(t)
				m.must(&PutGroup{m.scope, "group:a", ""})
				m.must(&PutGrant{m.scope, "group:a", "/g", []ID{readID}, nil})
				without := m.organisation().Usage()
				for step := range strings.FieldsSeq(c.steps) {
					var expiry int64
					_, _ = fmt.Sscan(step[1:], &expiry) // a step without a number has no expiry
					body := kind.give
					if step[0] == '-' {
						body = kind.take
					}
					m.mustBy(expiring(expiry, body))
				}
				want := ""
				if c.want > 0 {
					want = fmt.Sprint(kind.listed, c.want)
				}
				if got := expiriesIn(m.store.State()); got != want {
					t.Errorf("it ends %q, want %q", got, want)
				}
				m.checkExpiries()
				if m.store.State().FirstEnd() != max(0, c.want) {
					t.Errorf("the first end is %d", m.store.State().FirstEnd())
				}
				for _, time := range []int64{-5, 0, c.want - 1, c.want, c.want + 1} {
					m.must(&EndAccess{m.scope, time})
					m.must(&EndAccess{builtInScope, time})
					if got := kind.holds(m); got != (c.want == never || c.want > 0 && time < c.want) {
						t.Errorf("at %d it is held: %v", time, got)
					}
				}
				m.checkExpiries()
				if c.want != never && (m.organisation().Usage() != without || m.store.State().FirstEnd() != 0) {
					t.Errorf("something is left: %+v, before %+v", m.organisation().Usage(), without)
				}
			})
		}
	}
}

// TestWhenKeysExpire: a key expires with its admin permissions, and its expiry only comes nearer.
func TestWhenKeysExpire(t *testing.T) {
	for _, c := range []struct {
		created, invalidated, want int64
	}{
		{50, 0, 50}, {50, 40, 40}, {50, 60, 50}, {0, 60, 60},
	} {
		for _, scope := range []Scope{builtInScope, {Organisation: ID{1}, Project: ID{2}}} {
			m := newFixtureWithKeys(t)
			if got := m.mustBy(expiring(c.created, newKey(scope, newID, roleViewer))).Key; got.Until != c.created {
				t.Errorf("the new key is %+v", got)
			}
			if c.invalidated != 0 {
				if got := m.mustBy(expiring(c.invalidated, &InvalidateKey{scope, newID})).Key; got.Until != c.want || got.Invalidated {
					t.Errorf("the key is %+v", got)
				}
			}
			if got, want := expiriesIn(m.store.State()), fmt.Sprint("key 99 ", c.want); got != want {
				t.Errorf("it ends %q, want %q", got, want)
			}
			m.checkExpiries()
			m.must(&EndAccess{scope, c.want - 1})
			if !m.finds(newID) || !m.holdsRight(newID, "role.get", own()) {
				t.Error("it ended too early")
			}
			m.restart()
			m.must(&EndAccess{scope, c.want})
			if m.finds(newID) || m.holdsRight(newID, "role.get", own()) || expiriesIn(m.store.State()) != "" {
				t.Error("it did not end")
			}
			m.checkExpiries()
			// An expiry says nothing of a key that has expired.
			if got := m.mustBy(expiring(30, &InvalidateKey{scope, newID})).Key; got.Until != c.want || !got.Invalidated {
				t.Errorf("the key that ended is %+v", got)
			}
			m.checkExpiries()
		}
	}
}

// TestExpiriesOfOneGrant: the permissions and roles of one grant expire one after the other.
func TestExpiriesOfOneGrant(t *testing.T) {
	m := newFixture(t)
	grant := func(expiry int64, permissions, roles []ID) {
		m.mustBy(expiring(expiry, &PutGrant{m.scope, "u", "/a", permissions, roles}))
	}
	grant(30, []ID{shareID}, []ID{viewerID})
	grant(20, []ID{writeID, shareID}, nil)
	grant(0, nil, []ID{editorID})
	if got := expiriesIn(m.store.State()); got != "u doc.write on /a 20, u doc.share on /a 30, u viewer on /a 30" {
		t.Errorf("they end %q", got)
	}
	p := m.project()
	if p.PermissionEnd("u", "/a", base.Must(p.Permission("doc.write"))) != 20 || p.RoleEnd("u", "/a", base.Must(p.Role("viewer"))) != 30 ||
		p.RoleEnd("u", "/a", base.Must(p.Role("editor"))) != 0 || p.RoleEnd("u", "/b", base.Must(p.Role("viewer"))) != 0 {
		t.Error("single ends are wrong")
	}
	for _, c := range []struct {
		time int64
		left string
	}{
		{19, "doc.share doc.write; editor viewer"}, {20, "doc.share; editor viewer"}, {29, "doc.share; editor viewer"}, {100, "; editor"},
	} {
		m.restart()
		if m.must(&EndAccess{m.scope, c.time}); m.holds("u", "/a") != c.left {
			t.Errorf("at %d there is %q, want %q", c.time, m.holds("u", "/a"), c.left)
		}
		m.checkExpiries()
	}
}

// TestInvalidExpiries: an expiry is later than now, and only of what can expire.
func TestInvalidExpiries(t *testing.T) {
	m := newFixtureWithKeys(t)
	grant := &PutGrant{m.scope, "u", "/a", []ID{readID}, nil}
	for _, c := range []struct {
		now, expiry int64
		body        Body
		want        refusal
	}{
		{1_700_000_000_000, 1_700_000_000_000, grant, because(base.EndPassed, "2023-11-14T22:13:20Z", "2023-11-14T22:13:20Z")},
		{1_700_000_000_000, 1, grant, because(base.EndPassed, "1970-01-01T00:00:00Z")},
		{1, -1, grant, because(base.EndPassed, "1970-01-01T00:00:00Z")},
		{-10, -1, grant, because(base.EndPassed)},
		{-1 << 63, -1 << 63, grant, because(base.EndPassed)},
		{1, project.MaxExpiry + 1, grant, because(base.EndPassed, "9999-12-31T23:59:59Z")},
		{1, 1<<63 - 1, grant, because(base.EndPassed)},
		{2, 2, &Revoke{m.scope, "usr_1", "/project/456", []ID{shareID}, nil}, because(base.EndPassed)},
		{2, 2, newKey(m.scope, newID, ID{}), because(base.EndPassed)},
		{1, 5, &PutGroup{m.scope, "group:a", ""}, because(base.EndUnsupported)},
		{1, 5, &CreateOrganisation{ID{80}, "new", ID{81}, ID{82}, "default", ID{83}, "k", hashOf(ID{83})}, because(base.EndUnsupported)},
		{1, 5, &EndAccess{m.scope, 1}, because(base.EndUnsupported)},
	} {
		command := expiring(c.expiry, c.body)
		command.Envelope.Time = c.now
		m.refuses(command, c.want)
	}
	m.refuses(by(editorKey, &EndAccess{m.scope, 1}), because(base.OperatorRequired))
	m.refuses(byCluster(&EndAccess{Scope{Organisation: ID{1}, Project: ID{77}}, 1}), because(base.ProjectNotFound, ID{77}))
	m.mustBy(expiring(project.MaxExpiry, grant))
	m.checkExpiries()
	m.must(&EndAccess{m.scope, project.MaxExpiry - 1})
	if !m.allows("u", "/a", "doc.read") {
		t.Error("the latest end came too early")
	}
	m.must(&EndAccess{m.scope, 1<<63 - 1})
	if m.allows("u", "/a", "doc.read") {
		t.Error("the latest end did not come")
	}

	early := newMachineAt(t, base.LevelOfExpiry-1)
	for _, c := range []*Command{expiring(5, newKey(early.scope, newID, ID{})), byCluster(&EndAccess{early.scope, 1})} {
		if r := early.play(c)[0]; r.Err == nil || r.Err.Reason() != "LEVEL_TOO_LOW" {
			t.Errorf("level %d: %T comes to %v", base.LevelOfExpiry-1, c.Body, r.Err)
		}
	}
}
