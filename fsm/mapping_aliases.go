package fsm

import (
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/mapped"
	"github.com/remit-io/remit/fsm/internal/project"
)

// An authorizer asks the database which changes concern its user and tenant. So the database must know a new name or path before any access
// exists there. The leader announces the redirect, the relay stores an alias and acknowledges that, and only then does the command run.

// AnnouncementMillis is how long a leader relies on an announcement. A relay keeps its alias for longer. It is part of LevelOfMappings.
const AnnouncementMillis = 30_000

// acknowledgementMillis is how long a relay has to acknowledge one. It ends before a write times out.
const acknowledgementMillis = 4000

// recentRedirects bounds the search for an announcement. An earlier one is only repeated. It is part of that level too.
const recentRedirects = 2000

// An Alias is a new name or path of which a mapping's database must know before a command is applied.
type Alias struct {
	Scope
	Cursor   string
	Kind     RedirectKind
	From, To string
}

// Aliases returns those that the commands need.
func (t *Trial) Aliases() []Alias { return t.batch.aliases }

// Announcement returns the command that asks the relay for the alias.
func (a Alias) Announcement() *SetMapping {
	return &SetMapping{Scope: a.Scope, Cursor: a.Cursor, Announced: &Redirect{Kind: a.Kind, From: a.From, To: a.To}}
}

// An AliasState says how far an alias has come.
type AliasState int

// These are the states of an alias, in order.
const (
	AliasUnannounced AliasState = iota
	AliasAnnounced
	// AliasOverdue means that no relay seems to run.
	AliasOverdue
	// AliasReady is also that of an alias that no relay would store.
	AliasReady
)

// StateOfAlias takes the leader's time in Unix milliseconds.
func (s *State) StateOfAlias(a Alias, now int64) AliasState {
	_, p, err := newBatch(s).project(a.Scope)
	if err != nil {
		return AliasReady
	}
	m := p.Mapping(a.Cursor)
	if m == nil || !m.StoresAliases {
		return AliasReady
	}
	oldest := now - AnnouncementMillis
	for x := range m.Redirects(m.LatestRedirect - min(m.LatestRedirect, recentRedirects)) {
		isSame := x.Kind == a.Kind && x.From == a.From && x.To == a.To
		if !isSame || x.AnnouncedAt <= oldest {
			continue
		}
		if x.Number <= m.AcknowledgedRedirect {
			return AliasReady
		}
		if now-x.AnnouncedAt > acknowledgementMillis {
			return AliasOverdue
		}
		return AliasAnnounced
	}
	return AliasUnannounced
}

// unheardAnnouncements returns some that have expired without a relay. Failed commands would otherwise use up the mapping's redirects.
func unheardAnnouncements(m *Mapping, now int64) (numbers []uint64) {
	unacknowledged, _ := base.Take(m.Redirects(m.AcknowledgedRedirect), recentRedirects)
	for _, x := range unacknowledged {
		if x.IsAnnouncement() && x.AnnouncedAt <= now-AnnouncementMillis {
			numbers = append(numbers, x.Number)
		}
	}
	return numbers
}

func (b *batch) needAlias(scope Scope, m *Mapping, x mapped.Redirect) {
	if b.isDryRun && m.StoresAliases {
		b.aliases = append(b.aliases, Alias{Scope: scope, Cursor: m.Cursor, Kind: x.Kind, From: x.From, To: x.To})
	}
}

func (b *batch) needAliases(o *project.OrganisationDraft, all redirection) {
	for _, r := range all {
		b.needAlias(scopeIn(o, r.project), r.mapping, r.redirect)
	}
}

// needEarlierAliases is for reactivating a user. A deactivation must get through, so a rename that comes with it has not waited.
func (b *batch) needEarlierAliases(o *project.OrganisationDraft, principal string) {
	if !b.isDryRun {
		return
	}
	for _, p := range projectsWithMappings(o) {
		for m := range p.Mappings() {
			for x := range m.Redirects(m.AcknowledgedRedirect) {
				if x.Kind == mapped.PrincipalRenamed && x.To == principal && !x.IsAnnouncement() {
					b.needAlias(scopeIn(o, p), m, x)
				}
			}
		}
	}
}
