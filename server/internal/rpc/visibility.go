package rpc

import (
	"maps"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/events"
	"github.com/remit-io/remit/server/internal/adminauth"
)

// MayAskAbout reports whether the caller may see what is held on a resource.
func (c *Call) MayAskAbout(project, uri string) bool {
	return c.Caller.Holds("principal.assignment.get", adminauth.OnResource(c.Caller.Organisation.ID, project, uri))
}

func (c *Call) MaySee(right string, segments ...string) bool {
	return c.Caller.Holds(right, fsm.ManagementURI(c.Caller.Organisation.ID, segments...))
}

// SeesNothing rejects a caller without admin permissions, who would take an empty history for the truth.
func (c *Call) SeesNothing() error {
	return fsm.Denied("principal.assignment.get", fsm.ManagementURI(c.Caller.Organisation.ID, "project", c.Caller.Project()))
}

// HeldBy returns the permissions and roles that a principal has where the caller may see that.
func (c *Call) HeldBy(w *Work, viewer *events.Viewer, f *events.Filter) map[fsm.ID]bool {
	all := map[fsm.ID]bool{}
	for p := range c.Caller.Organisation.SelectProjects(f.Project) {
		if !w.Spend(ReadEntrySteps) || !viewer.SeesGrants(p) {
			continue
		}
		for _, principal := range f.Principals {
			maps.Copy(all, p.WithBudget(w.Budget).HeldBy(principal))
		}
	}
	return all
}

func (c *Call) Viewer() *events.Viewer {
	return &events.Viewer{Caller: c.Caller, Operator: c.Caller.IsOperator()}
}

// EventMessage returns what the call may see of an entry, and asks for, or nil.
func (c *Call) EventMessage(w *Work, v *events.Viewer, f *events.Filter, stored fsm.StoredEntry) *historyv1.Event {
	if !v.Sees(stored.Organisation()) {
		w.Spend(OtherEntrySteps)
		return nil
	}
	// The cost does not depend on the match. Otherwise the end of a page would tell what entries say that
	// the caller may not see. Viewer.Query keeps the same promise.
	if !w.Spend(StepsToRead(stored, len(f.Principals))) || !f.MayMatch(stored) {
		return nil
	}
	return v.StoredEvent(stored, f)
}
