package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// These test how logs of level 33 replay.

// failsInLog is refuses without the dry run, which is stricter at that level.
func (m *machine) failsInLog(c *Command, want refusal) {
	m.t.Helper()
	if err := m.play(c)[0].Err; !want.Is(err) {
		m.t.Errorf("%T%+v comes to %v, want %v", c.Body, c.Body, err, want)
	}
}

func TestPlacersFollowTheirRestrictions(t *testing.T) {
	fixture := newMappedFixtureAt(t, base.LevelOfMappings)
	s := fixture.scope
	for _, c := range []struct {
		command  Body
		redirect Redirect
		records  []MappedRecord
		isCopy   bool
	}{
		{&MoveResource{s, "/ws/1", "/ws/2"}, Redirect{Kind: RedirectOfResource, From: "/ws/1", To: "/ws/2"}, []MappedRecord{wsClosed, annaStoppedOn, readStoppedOn}, false},
		{&UpdatePermission{s, readID, "doc.view", "", nil}, Redirect{Kind: RedirectOfPermission, To: "doc.view"}, []MappedRecord{readStoppedOn}, false},
		{&SplitPermission{Scope: s, ID: newID, Name: "doc.list", Like: readID}, Redirect{Kind: RedirectOfSplit, To: "doc.list"}, []MappedRecord{readStoppedOn}, true},
		{fixture.push(1, "anne"), Redirect{Kind: RedirectOfPrincipal, To: "corp/anne"}, []MappedRecord{annaStopped, annaStoppedOn, readStoppedOn}, true},
	} {
		for _, r := range c.records {
			for _, placed := range []struct{ source, target, want string }{
				{"m+", "", "mapping"}, {"o+", "", "operator"}, {"m+ o+", "", "mapping operator"},
				{"m+", "o+", "mapping operator"}, {"o+", "m+", "mapping operator"},
			} {
				if placed.target != "" && c.redirect.IsOfName() {
					continue
				}
				m, target := fixture.fork(), c.redirect.Apply(r)
				m.acts(placed.source, r)
				m.acts(placed.target, target)
				left := "none"
				if c.isCopy {
					left = placersIn(m.store.State(), r)
				}
				command := byCluster(c.command)
				if kindOf(c.command) == KindPush {
					command = by(emptyKey, c.command)
				}
				m.mustBy(command)
				if from, to := placersIn(m.store.State(), r), placersIn(m.store.State(), target); from != left || to != placed.want {
					t.Errorf("%T of %v, %v: the source has %q, and the target %q", c.command, r, placed, from, to)
				}
			}
		}
	}
}

// A user who was stopped under a new name is stopped under the backup's too. That must still end with the row.
func TestRestoreKeepsPlacersUnderAnEarlierName(t *testing.T) {
	m := newMappedFixtureAt(t, base.LevelOfMappings)
	backup := m.store.State().Backup()
	m.mustBy(by(emptyKey, m.push(1, "anne")))
	m.acts("m+", stopOf("corp/anne"))
	if got := placersIn(m.store.State().AfterRestore(backup, 0), annaStopped); got != "mapping" {
		t.Errorf("got %q", got)
	}
}

func TestRedirects(t *testing.T) {
	fixture := newMappedFixtureAt(t, base.LevelOfMappings)
	s, used := fixture.scope, ID{31}
	fixture.must(&PutScopedRole{s, used, "a@/ws/9", "", nil, nil, nil})
	fixture.deliver(&PutGrant{s, "corp/anna", "/ws/1/a", nil, []ID{viewerID}}, &PutGrant{s, "corp/anna", "/ws/9", nil, []ID{used}})
	fixture.must(&PutGrant{s, "ben", "/ws/3", nil, []ID{viewerID}})
	for _, c := range []struct {
		command *Command
		want    string
	}{
		{byCluster(&UpdateRole{s, viewerID, "reader", "", nil, nil, nil}), "role viewer reader true"},
		{byCluster(&UpdateRole{s, viewerID, "", "Views", nil, nil, nil}), ""},
		{byCluster(&UpdateRole{s, used, "b@/ws/9", "", nil, nil, nil}), "role a@/ws/9 b@/ws/9 false"},
		{byCluster(&UpdatePermission{s, readID, "doc.view", "", nil}), "permission doc.read doc.view true"},
		{byCluster(&SplitPermission{Scope: s, ID: newID, Name: "doc.list", Like: readID}), "split doc.read doc.list true"},
		{byCluster(&MoveResource{s, "/ws/1", "/ws/2"}), "resource /ws/1 /ws/2 false"},
		{byCluster(&MoveResource{s, "/ws/3", "/elsewhere"}), ""},
		{by(emptyKey, fixture.push(1, "anne")), "principal corp/anna corp/anne false"},
		{by(emptyKey, fixture.push(1, "outsider")), "principal corp/anna corp/outsider true"},
	} {
		m := fixture.fork()
		m.mustBy(c.command)
		if got := m.redirects(); got != c.want {
			t.Errorf("%+v: got %q, want %q", c.command.Body, got, c.want)
		}
		if err := checkUsage(m.store.State()); err != nil {
			t.Error(err)
		}
	}
	fixture.failsInLog(byCluster(&MoveResource{s, "/ws/1", "/elsewhere"}), because(base.MoveLeavesMapping, "/ws/1", "/elsewhere"))
	fixture.acts("m+", closed("/ws/4"))
	fixture.failsInLog(byCluster(&MoveResource{s, "/ws/4", "/elsewhere"}), because(base.MoveLeavesMapping))

	// What the mapping owns only through a redirect is tied to its row by the next one too, until the relay drops the first.
	fixture.mustBy(by(emptyKey, fixture.push(1, "outsider")))
	fixture.must(&MoveResource{s, "/ws/1", "/ws/2"})
	fixture.must(&SetMapping{Scope: s, Cursor: "mapping", Dropped: []uint64{1, 7}})
	fixture.must(&MoveResource{s, "/ws/2", "/elsewhere"})
	if got := fixture.redirects(); got != "resource /ws/1 /ws/2 false" {
		t.Errorf("got %q", got)
	}
}

// A user without mapped records can have a stop that the relay has yet to deliver.
func TestRenameOfAUserWhomRowsCanStop(t *testing.T) {
	for owned, want := range map[string]string{
		"principal\nuser\ncorp/[a-z]+\n\n":                "principal corp/anna corp/anne false",
		"resource stop\nuser\ncorp/[a-z]+\n/ws/[0-9]+\n":  "principal corp/anna corp/anne false",
		"resource stop\nuser\ncorp/anna\n/ws/[0-9]+\n":    "principal corp/anna corp/anne true",
		"resource stop\nuser\ncorp/annabel\n/ws/[0-9]+\n": "",
		"grant\nuser\ncorp/[a-z]+\n/ws/[0-9]+\nrole:a":    "",
	} {
		m := newFixtureWithKeysAt(t, base.LevelOfMappings)
		m.must(m.provider("corp", withSCIM))
		m.mustBy(by(emptyKey, m.push(1, "anna")))
		m.register(owned)
		m.mustBy(by(emptyKey, m.push(1, "anne")))
		if got := m.redirects(); got != want {
			t.Errorf("%q: got %q, want %q", owned, got, want)
		}
	}
}

func TestLargeMoveOfMappedRecords(t *testing.T) {
	m := newMappedFixtureAt(t, base.LevelOfMappings)
	m.mustAll(600, func(i int) Body { return &PutGrant{m.scope, "hand", fmt.Sprint("/ws/1/a/", i), nil, []ID{viewerID}} })
	m.mustAll(600, func(i int) Body { return &PutGrant{m.scope, "u1", fmt.Sprint("/ws/1/b/", i), nil, []ID{editorID}} })
	parts := 1
	for m.must(&MoveResource{m.scope, "/ws/1", "/ws/2"}).More {
		parts++
	}
	if got := m.redirects(); parts != 3 || got != "resource /ws/1 /ws/2 false; resource /ws/1 /ws/2 false" { // one for each with mapped records
		t.Errorf("%d parts leave %q", parts, got)
	}
}

func TestLimitOfRedirects(t *testing.T) {
	m := newMappedFixtureAt(t, base.LevelOfMappings)
	rename := func(i int) Body { return &UpdateRole{m.scope, viewerID, fmt.Sprint("v", i), "", nil, nil, nil} }
	m.mustAll(project.MaxLastingRedirects, rename)
	m.failsInLog(byCluster(rename(-1)), because(base.TooManyRedirects))
	m.failsInLog(byCluster(&UpdatePermission{m.scope, readID, "doc.view", "", nil}), because(base.TooManyRedirects))
	deactivation := m.push(1, "outsider")
	deactivation.Fields.Deactivated = true
	if !m.mustBy(by(emptyKey, deactivation)).More {
		t.Error("the rename has no room for its redirect, so it must not count as done")
	}
	m.failsInLog(by(emptyKey, deactivation), because(base.TooManyRedirects)) // a user who was still active would get through
	stale := m.push(1, "anna")
	stale.Version = 1
	m.failsInLog(by(emptyKey, stale), because(base.PushedChanged))
	m.must(&SetMapping{Scope: m.scope, Cursor: "mapping", Dropped: []uint64{1}})
	m.must(rename(-1))
}

// The parts of a transaction share the limit, because each rename examines all stops.
func TestRenamesShareTheirLimitOfStops(t *testing.T) {
	m := newMappedFixtureAt(t, base.LevelOfMappings)
	const stops = 1000
	m.mustAll(stops, func(i int) Body {
		return &StopOnResource{m.scope, "ben", fmt.Sprint("/a/", i), []ID{writeID}, false, false}
	})
	m.must(m.restriction(readStoppedOn, false))
	var parts []*Command
	for i := range maxStopsForRename / stops {
		parts = append(parts, &Command{Body: &UpdatePermission{m.scope, readID, fmt.Sprint("p", i), "", nil}})
	}
	if err := m.apply(&Transaction{Parts: parts})[0].Err; !because(base.TooManyStopsToRedirect).Is(err) {
		t.Errorf("got %v", err)
	}
}

func TestRenameOvertakesAMappedStop(t *testing.T) {
	m := newMappedFixtureAt(t, base.LevelOfMappings)
	id := ID{0x77}
	m.must(&PutPermission{Scope: m.scope, ID: id, Name: "old"})
	delivery := &Transaction{Parts: []*Command{
		{Body: &SetCursor{m.scope, ClaimName("u1", "/ws/1", "old"), "", "mapping"}},
		{Body: &StopOnResource{m.scope, "u1", "/ws/1", []ID{id}, false, false}},
		{Body: &SetCursor{m.scope, "mapping", "1", "1"}},
	}}
	m.fork().must(delivery)
	m.must(&UpdatePermission{Scope: m.scope, ID: id, Name: "new"})
	if _, err := m.store.State().Try(&Command{Body: delivery}); err == nil || !strings.Contains(err.Error(), "concurrent request") {
		t.Errorf("got %v, want a retry instead of a stop without its claim", err)
	}
}
