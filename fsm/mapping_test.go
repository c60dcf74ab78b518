package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/mapped"
	"github.com/remit-io/remit/fsm/internal/project"
)

// ownedInTests matches the records below /ws or without a resource, of users such as corp/anna and u1.
const ownedInTests = "[a-z ]+\nuser\n(?:corp/a[a-z]*|u[0-9]*)?\n(?:/ws/[^\n]*)?\n[^\n]*"

func (m *machine) register(owned string) {
	m.t.Helper()
	m.must(&SetCursor{m.scope, "mapping", "", "1"})
	m.must(&SetMapping{Scope: m.scope, Cursor: "mapping", Digest: "1", Owned: owned})
}

func (m *machine) deliver(bodies ...Body) Result {
	m.t.Helper()
	c := new(Transaction)
	for _, body := range append(bodies, &SetCursor{m.scope, "mapping", "1", "1"}) {
		c.Parts = append(c.Parts, &Command{Body: body})
	}
	return m.must(c)
}

// newMappedFixture has a mapping, and the provisioned user corp/anna.
func newMappedFixture(t *testing.T) *machine {
	m := newFixtureWithKeys(t)
	m.must(m.provider("corp", withSCIM))
	m.mustBy(by(emptyKey, m.push(1, "anna")))
	m.register(ownedInTests)
	return m
}

func (m *machine) restriction(r MappedRecord, lifts bool) Body {
	switch r.Kind {
	case mapped.Closed:
		return &CloseResource{m.scope, r.Resource, lifts}
	case mapped.Stop:
		return &Stop{m.scope, r.Principal, lifts}
	}
	c := &StopOnResource{m.scope, r.Principal, r.Resource, nil, lifts, true}
	if r.Name != "" {
		c.Permissions = []ID{base.Must(m.project().Permission(r.Name)).ID}
	}
	return c
}

// act takes a step: the mapping (m) or an operator (o) places (+) or lifts (-) a restriction, or the provider (p) deletes (+) or creates
// (-) the user. It returns the actions on restrictions.
func (m *machine) act(step string, r MappedRecord) (actions []string) {
	m.t.Helper()
	claim := ClaimName(r.Principal, r.Resource, r.Name)
	var result Result
	switch step {
	case "m+":
		result = m.deliver(&SetCursor{m.scope, claim, "", "mapping"}, m.restriction(r, false))
	case "m=": // as a repair does, or a relay that adopts
		result = m.deliver(&SetCursor{m.scope, claim, m.project().Cursor(claim), ""}, m.restriction(r, false), &SetCursor{m.scope, claim, "", "mapping"})
	case "m-":
		result = m.deliver(&SetCursor{m.scope, claim, "mapping", ""}, m.restriction(r, true))
	case "p+":
		result = m.mustBy(by(emptyKey, &DeletePushed{m.scope.Organisation, ID{1}, false}))
	case "p-":
		result = m.mustBy(by(emptyKey, m.push(1, "anna")))
	default:
		result = m.must(m.restriction(r, step == "o-"))
	}
	for _, c := range result.Changes {
		if c.Type == RecordType(r.Kind) {
			actions = append(actions, strings.NewReplacer("closed", "stopped", "opened", "started").Replace(string(c.Action)))
		}
	}
	return actions
}

func (m *machine) acts(steps string, r MappedRecord) string {
	m.t.Helper()
	var actions []string
	for step := range strings.FieldsSeq(steps) {
		actions = append(actions, m.act(step, r)...)
	}
	return strings.Join(actions, " ")
}

// placersIn names those of a restriction. If that does not exist, it names what is left of them.
func placersIn(s *State, r MappedRecord) string {
	p := project.ViewOf(s.projectIn(productionScope))
	if !p.HasRestriction(r) {
		return "none" + p.StoredPlacers(r).Mapping + string(p.StoredPlacers(r).Other)
	}
	return strings.TrimSpace(p.PlacersOf(r).Mapping + " " + string(p.PlacersOf(r).Other))
}

func (m *machine) fork() *machine {
	fork := &machine{t: m.t, store: newStore(m.t), scope: m.scope, index: m.index}
	fork.store.publish(m.store.State())
	return fork
}

var (
	annaStopped   = stopOf("corp/anna")
	wsClosed      = closed("/ws/1/x")
	annaStoppedOn = MappedRecord{Kind: mapped.ResourceStop, Principal: "corp/anna", Resource: "/ws/1"}
	readStoppedOn = MappedRecord{Kind: mapped.ResourceStop, Principal: "corp/anna", Resource: "/ws/1", Name: "doc.read"}
)

func TestPlacers(t *testing.T) {
	fixture := newMappedFixture(t)
	for _, c := range []struct{ steps, placers, actions string }{
		{"m+ m=", "mapping", "stopped"},
		{"m+ m-", "none", "stopped started"},
		{"m+ o-", "mapping", "stopped"},
		{"m+ o+ o+ m=", "mapping operator", "stopped stopped"},
		{"m+ o+ m-", "operator", "stopped stopped"},
		{"m+ o+ o-", "mapping", "stopped stopped updated"},
		{"m+ o+ o- m-", "none", "stopped stopped updated started"},
		{"o+ m+", "mapping operator", "stopped"},
		{"o+ m+ m- o-", "none", "stopped started"},
		{"o+ m+ o-", "mapping", "stopped updated"},
		{"o+ m=", "mapping", "stopped"},

		{"p+", "provider", "stopped"},
		{"p+ p-", "none", "stopped started"},
		{"p+ o-", "none", "stopped started"},
		{"p+ o+ p-", "operator", "stopped"},
		{"o+ p+ p-", "operator", "stopped"},
		{"m+ p+ m-", "provider", "stopped stopped"},
		{"p+ m+ p-", "mapping", "stopped updated"},
	} {
		for _, r := range []MappedRecord{annaStopped, wsClosed, annaStoppedOn, readStoppedOn} {
			if strings.Contains(c.steps, "p") && r != annaStopped {
				continue
			}
			m := fixture.fork()
			actions := m.acts(c.steps, r)
			m.restart()
			if got := placersIn(m.store.State(), r); got != c.placers || actions != c.actions {
				t.Errorf("%s of %v: got %q after %q, want %q after %q", c.steps, r, got, actions, c.placers, c.actions)
			}
		}
	}
}

func TestLeaverWithoutMappingIsNotStopped(t *testing.T) {
	m := newMappedFixture(t)
	m.must(&DeleteMapping{m.scope, "mapping"})
	if actions := m.acts("p+", annaStopped); actions != "" {
		t.Errorf("got %q", actions)
	}
}

func TestRenameToTheNameOfALeaver(t *testing.T) {
	m := newMappedFixture(t)
	m.acts("p+", annaStopped)
	m.mustBy(by(emptyKey, m.push(2, "ada")))
	stopped := m.fork()
	stopped.must(&Stop{m.scope, "corp/ada", false})
	for want, m := range map[string]*machine{"none": m, "operator": stopped} {
		m.mustBy(by(emptyKey, m.push(2, "anna")))
		if got := placersIn(m.store.State(), annaStopped); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPlacersFollowTheirRestrictions(t *testing.T) {
	fixture := newMappedFixture(t)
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

func TestPlacersInRestores(t *testing.T) {
	fixture := newMappedFixture(t)
	for _, c := range []struct {
		before, since, stop, closed string
		losesClosed                 bool
	}{
		{"", "m+", "mapping", "none", true},
		{"", "m+ o+", "mapping operator", "none", true},
		{"m+", "", "mapping", "mapping", false},
		{"m+", "o+", "mapping operator", "mapping", true},
		{"m+", "m- o+", "mapping operator", "mapping", true},
		{"o+", "o- m+", "mapping operator", "operator", false},
	} {
		for r, want := range map[MappedRecord]string{annaStopped: c.stop, annaStoppedOn: c.stop, readStoppedOn: c.stop, wsClosed: c.closed} {
			m := fixture.fork()
			m.acts(c.before, r)
			backup := m.store.State().Backup()
			m.acts(c.since, r)
			if r != wsClosed { // the backup has the old names
				m.must(&UpdatePermission{m.scope, readID, "doc.view", "", nil})
				m.mustBy(by(emptyKey, m.push(1, "anne")))
			}
			restored := m.store.State().AfterRestore(backup, 0)
			lifted := restored.LiftedSince(m.store.State()).Restrictions
			if got := placersIn(restored, r); got != want || (len(lifted) > 0) != (r == wsClosed && c.losesClosed) {
				t.Errorf("%v of %v: got %q, and lifted %v", c, r, got, lifted)
			}
		}
	}
}

// A user who was stopped under a new name is stopped under the backup's too. That must still end with the row.
func TestRestoreKeepsPlacersUnderAnEarlierName(t *testing.T) {
	m := newMappedFixture(t)
	backup := m.store.State().Backup()
	m.mustBy(by(emptyKey, m.push(1, "anne")))
	m.acts("m+", stopOf("corp/anne"))
	if got := placersIn(m.store.State().AfterRestore(backup, 0), annaStopped); got != "mapping" {
		t.Errorf("got %q", got)
	}
}

func (m *machine) redirects() string {
	var all []string
	for x := range m.project().Mapping("mapping").Redirects(0) {
		all = append(all, fmt.Sprint(x.Kind, " ", x.From, " ", x.To, " ", x.Extends))
	}
	return strings.Join(all, "; ")
}

func TestRedirects(t *testing.T) {
	fixture := newMappedFixture(t)
	s, used := fixture.scope, ID{31}
	fixture.must(&PutScopedRole{s, used, "a@/ws/9", "", nil, nil})
	fixture.deliver(&PutGrant{s, "corp/anna", "/ws/1/a", nil, []ID{viewerID}}, &PutGrant{s, "corp/anna", "/ws/9", nil, []ID{used}})
	fixture.must(&PutGrant{s, "ben", "/ws/3", nil, []ID{viewerID}})
	for _, c := range []struct {
		command *Command
		want    string
	}{
		{byCluster(&UpdateRole{s, viewerID, "reader", "", nil, nil}), "role viewer reader true"},
		{byCluster(&UpdateRole{s, viewerID, "", "Views", nil, nil}), ""},
		{byCluster(&UpdateRole{s, used, "b@/ws/9", "", nil, nil}), "role a@/ws/9 b@/ws/9 false"},
		{byCluster(&UpdatePermission{s, readID, "doc.view", "", nil}), "permission doc.read doc.view true"},
		{byCluster(&SplitPermission{Scope: s, ID: newID, Name: "doc.list", Like: readID}), "split doc.read doc.list true"},
		{byCluster(&MoveResource{s, "/ws/1", "/ws/2"}), "resource /ws/1 /ws/2 false"},
		{byCluster(&MoveResource{s, "/ws/3", "/elsewhere"}), ""},
		{by(emptyKey, fixture.push(1, "anne")), "principal corp/anna corp/anne false"},
		{by(emptyKey, fixture.push(1, "outsider")), "principal corp/anna corp/outsider true"},
	} {
		m := fixture.fork()
		r := m.mustBy(c.command)
		if got := m.redirects(); got != c.want || (r.Redirected != nil) != (c.want != "") {
			t.Errorf("%+v: got %q, want %q", c.command.Body, got, c.want)
		}
		if err := checkUsage(m.store.State()); err != nil {
			t.Error(err)
		}
	}
	fixture.refuses(byCluster(&MoveResource{s, "/ws/1", "/elsewhere"}), because(base.MoveLeavesMapping, "/ws/1", "/elsewhere"))
	fixture.acts("m+", closed("/ws/4"))
	fixture.refuses(byCluster(&MoveResource{s, "/ws/4", "/elsewhere"}), because(base.MoveLeavesMapping))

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
		m := newFixtureWithKeys(t)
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
	m := newMappedFixture(t)
	m.mustAll(600, func(i int) Body { return &PutGrant{m.scope, "hand", fmt.Sprint("/ws/1/a/", i), nil, []ID{viewerID}} })
	m.mustAll(600, func(i int) Body { return &PutGrant{m.scope, "u1", fmt.Sprint("/ws/1/b/", i), nil, []ID{editorID}} })
	if _, err := m.store.State().Try(byCluster(&MoveResource{m.scope, "/ws/1", "/elsewhere"})); !because(base.MoveLeavesMapping).Is(err) {
		t.Errorf("the first part, which has no mapped records: %v", err)
	}
	parts := 1
	for m.must(&MoveResource{m.scope, "/ws/1", "/ws/2"}).More {
		parts++
	}
	if got := m.redirects(); parts != 3 || got != "resource /ws/1 /ws/2 false; resource /ws/1 /ws/2 false" { // one for each with mapped records
		t.Errorf("%d parts leave %q", parts, got)
	}
}

func TestMappingIsRejected(t *testing.T) {
	m := newMappedFixture(t)
	s := m.scope
	m.must(&SetCursor{s, "outbox", "", "1"})
	m.must(&SetCursor{s, "mapping-new", "", "1"})
	for c, want := range map[*SetMapping]refusal{
		{Scope: s, Cursor: "mapping-gone", Digest: "1"}:                              because(base.CursorMoved),
		{Scope: s, Cursor: "mapping", Expected: "2"}:                                 because(base.CursorMoved),
		{Scope: s, Cursor: "mapping-new", Report: []byte{1}}:                         because(base.MappingNotFound),
		{Scope: s, Cursor: "outbox", Digest: "1"}:                                    because(base.MappingInvalid),
		{Scope: s, Cursor: "mapping", Digest: "1", Owned: "a{2}"}:                    because(base.MappingInvalid),
		{Scope: s, Cursor: "mapping", Report: make([]byte, MaxMappingReportBytes+1)}: because(base.MappingInvalid),
	} {
		m.refuses(byCluster(c), want)
	}
	m.refuses(byCluster(&SetCursor{s, OtherPlacerName("anna", "", ""), "", "operator"}), because(base.CursorInvalid))
	for _, body := range []Body{&SetMapping{Scope: s, Cursor: "mapping"}, &DeleteMapping{s, "mapping"}} {
		if err := m.play(by(appKey, body))[0].Err; err == nil || err.Code != CodePermissionDenied {
			t.Errorf("a %T of a key that is no editor: %v", body, err)
		}
	}
	delivery := &Transaction{Parts: []*Command{{Body: &SetCursor{s, "mapping", "1", "1"}}}}
	if m.mustBy(by(appKey, delivery)).Mapping != "" || m.mustBy(by(editorKey, delivery)).Mapping != "mapping" {
		t.Error("want only an editor's key to count as a relay")
	}
}

func TestLimitsOfMappings(t *testing.T) {
	m := newMappedFixture(t)
	rename := func(i int) Body { return &UpdateRole{m.scope, viewerID, fmt.Sprint("v", i), "", nil, nil} }
	m.mustAll(project.MaxLastingRedirects, rename)
	m.refuses(byCluster(rename(-1)), because(base.TooManyRedirects))
	m.refuses(byCluster(&UpdatePermission{m.scope, readID, "doc.view", "", nil}), because(base.TooManyRedirects))
	deactivation := m.push(1, "outsider")
	deactivation.Fields.Deactivated = true
	if !m.mustBy(by(emptyKey, deactivation)).More {
		t.Error("the rename has no room for its redirect, so it must not count as done")
	}
	m.refuses(by(emptyKey, deactivation), because(base.TooManyRedirects)) // a user who was still active would get through
	stale := m.push(1, "anna")
	stale.Version = 1
	m.refuses(by(emptyKey, stale), because(base.PushedChanged))
	m.must(&SetMapping{Scope: m.scope, Cursor: "mapping", Dropped: []uint64{1}})
	m.must(rename(-1))

	register := func(i int) Body { return &SetMapping{Scope: m.scope, Cursor: fmt.Sprint("mapping-", i), Digest: "1"} }
	m.mustAll(project.MaxMappings, func(i int) Body { return &SetCursor{m.scope, fmt.Sprint("mapping-", i), "", "1"} })
	m.mustAll(project.MaxMappings-1, register)
	m.refuses(byCluster(register(project.MaxMappings-1)), because(base.TooManyMappings))
}

// The parts of a transaction share the limit, because each rename examines all stops.
func TestRenamesShareTheirLimitOfStops(t *testing.T) {
	m := newMappedFixture(t)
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
	m := newMappedFixture(t)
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
