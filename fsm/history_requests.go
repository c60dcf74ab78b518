package fsm

import (
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// RecordsRequests reports whether the cluster's level is high enough for RevokeAll and Entry.Requests.
func (s *State) RecordsRequests() bool { return s.Level >= base.LevelOfRequests }

// requested records the removal of a record that is gone already, or the placing of a restriction that exists.
func (b *batch) requested(p *project.Draft, c Change) { b.addRequest(p, c, 0) }

// requestedRevocation is requested for permissions and roles of a grant, which are also no-ops.
func (b *batch) requestedRevocation(p *project.Draft, principal, pattern string, numbers []number) {
	b.grantNoOps(p, principal, pattern, numbers)
	if what := grantWith(p, principal, pattern, numbers); what.HoldsAnything() {
		b.requested(p, Change{Type: TypeGrant, Grant: what})
	}
}

// requestedRemoval records the cause that was just added, unless a change shows it.
func (b *batch) requestedRemoval(p *project.Draft, principal, pattern string) {
	if b.state.RecordsRequests() && b.causes[len(b.causes)-1].Count == 0 {
		b.addRequest(p, Change{Type: TypeGrant, Grant: Grant{Principal: principal, URI: pattern}}, len(b.causes))
	}
}

func (b *batch) addRequest(p *project.Draft, c Change, cause int) {
	if !b.state.RecordsRequests() {
		return
	}
	c.Project, c.ProjectName = p.ID, p.Name
	c.Until = b.until
	b.hidden.Requests.Add(c, len(b.changes), cause)
}

// Requests returns what Entry.Requests would have for the last command of a dry run.
func (t *Trial) Requests() []Change { return t.batch.hidden.Requests.Changes }
