package fsm

import "testing"

func TestAliases(t *testing.T) {
	m := newMappedFixture(t)
	m.acts("m+", annaStopped)
	needs := func(what string, body Body, want int) []Alias {
		t.Helper()
		trial, err := m.store.State().Try(by(emptyKey, body))
		if err != nil || len(trial.Aliases()) != want {
			t.Fatalf("%s: got %v, %v, want %d aliases", what, trial, err, want)
		}
		return trial.Aliases()
	}
	acknowledge := func() {
		m.must(&SetMapping{Scope: m.scope, Cursor: "mapping", Acknowledged: new(m.project().Mapping("mapping").LatestRedirect)})
	}
	needs("a rename before any relay stores aliases", m.push(1, "ada"), 0)
	acknowledge()
	alias := needs("a rename", m.push(1, "ada"), 1)[0]

	var now int64
	expect := func(at int64, want AliasState) {
		t.Helper()
		if got := m.store.State().StateOfAlias(alias, at); got != want {
			t.Errorf("got the state %d, want %d", got, want)
		}
	}
	expect(now, AliasUnannounced)
	m.must(alias.Announcement())
	for x := range m.project().Mapping("mapping").Redirects(0) {
		now = x.AnnouncedAt
	}
	expect(now, AliasAnnounced)
	expect(now+5000, AliasOverdue)
	if unheard := unheardAnnouncements(m.project().Mapping("mapping"), now+AnnouncementMillis); len(unheard) != 1 {
		t.Errorf("%v would be dropped, want the announcement", unheard)
	}
	acknowledge()
	expect(now, AliasReady)
	expect(now+AnnouncementMillis, AliasUnannounced)

	deactivation := m.push(1, "alma")
	deactivation.Fields.Deactivated = true
	needs("a rename that deactivates", deactivation, 0)
	m.mustBy(by(emptyKey, deactivation))
	needs("its reactivation", m.push(1, "alma"), 1)
	acknowledge()
	needs("the same after a relay has run", m.push(1, "alma"), 0)
}
