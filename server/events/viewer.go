package events

import (
	"cmp"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// A Viewer is a caller. It sees a change if it may see what was changed, and who made it
// only with the right audit.get.
type Viewer struct {
	fsm.Caller
	Operator bool // as IsOperator, which is asked for each change
}

const auditRight = "audit.get"

// Sees reports whether the viewer may see anything of the entries of an organisation. The zero ID
// stands for the cluster itself.
func (v *Viewer) Sees(organisation fsm.ID) bool {
	return organisation == v.Organisation.ID || organisation == (fsm.ID{}) || v.Operator
}

// Event returns what the viewer may see of an entry, and wants to, or nil if that is nothing.
func (v *Viewer) Event(e *fsm.Entry, f *Filter) *historyv1.Event {
	if !v.Sees(e.Organisation) {
		return nil
	}
	event, audits, seesCaller := eventOf(e), true, v.Operator || cmp.Or(e.KeyOrganisation, e.Organisation) == v.Organisation.ID
	var previous *fsm.Change
	inProject := false
	for i := range e.Changes {
		c := &e.Changes[i]
		if !f.matches(e, c) {
			continue
		}
		if previous == nil || c.Scope != previous.Scope || c.ProjectName != previous.ProjectName || c.Type != previous.Type {
			inProject, previous = v.audits(c), c
		}
		all := inProject || v.auditsWithin(e, c)
		if all && seesCaller || (all || v.mayRead(c)) && !f.tellsCaller(c) {
			if audits = audits && all; f.MaxChanges > 0 && len(event.Changes) == f.MaxChanges {
				omit(event, 1)
				continue
			}
			change := v.change(e, c)
			change.Cause = v.cause(e.CauseOf(i), c, inProject)
			event.Changes = append(event.Changes, change)
		}
	}
	if len(event.Changes) == 0 {
		return nil
	}
	switch {
	case audits && seesCaller:
		addCaller(event, e)
	case audits:
		event.Call = callOf(e)
	}
	return event
}

// Shows returns a function that reports whether Event would show a change of an entry. byCaller says that the viewer asks by who made it.
func (v *Viewer) Shows(e *fsm.Entry, byCaller bool) func(*fsm.Change) bool {
	seesCaller, audited := v.Operator || cmp.Or(e.KeyOrganisation, e.Organisation) == v.Organisation.ID, map[fsm.Scope]bool{}
	return func(c *fsm.Change) bool {
		if _, known := audited[c.Scope]; !known {
			audited[c.Scope] = v.audits(c)
		}
		all := audited[c.Scope] || v.auditsWithin(e, c)
		return all && seesCaller || (all || v.mayRead(c)) && !byCaller
	}
}

// change also says whether what was deleted can come back. It omits the name of another tenant's role from the link that it limits.
func (v *Viewer) change(e *fsm.Entry, c *fsm.Change) *historyv1.Change {
	m := changeMessage(c)
	if p, ok := v.Organisation.Project(c.ProjectName); ok && c.Action == fsm.Deleted && p.ID == c.Project {
		m.ComesBack = m.ComesBack || p.Keeps(c.ID, e.Epoch, e.Revision)
	}
	if role := m.Record.GetUpTo(); role != nil && v.isForeignRole(c, role.Name) {
		role.Name = ""
	}
	return m
}

// cause leaves out the paths that the viewer may not read: one end of a move can be outside its folder.
func (v *Viewer) cause(cause *fsm.Cause, c *fsm.Change, audits bool) *historyv1.Cause {
	m := causeMessage(cause)
	if m == nil || audits || cause.Kind != fsm.ResourceMoved && cause.Kind != fsm.ResourceRemoved {
		return m
	}
	for _, path := range []*string{&m.From, &m.To} {
		there := *c
		if there.Grant.URI, there.Parent = *path, *path; !v.mayRead(&there) {
			*path = ""
		}
	}
	return m
}

// audits reports whether the viewer may see everything about a change.
func (v *Viewer) audits(c *fsm.Change) bool {
	switch {
	case c.Organisation == (fsm.ID{}):
		return v.Operator
	case c.Organisation != v.Organisation.ID:
		return v.Operator && c.Type == fsm.TypeOrganisation
	case !v.ActsOn(c.Project):
		return false
	}
	return v.holds(auditRight, v.place(c)...)
}

// mayRead reports whether the viewer may read what was changed with the calls for that.
func (v *Viewer) mayRead(c *fsm.Change) bool {
	switch {
	case c.Action == fsm.Requested:
		return false
	case c.Action == fsm.Restored:
		return true // so that it reads everything again
	case c.Type == fsm.TypeCluster && c.Name == fsm.RemovalsRepeated: // which names an organisation
		return false
	case c.Type == fsm.TypeCluster && c.Action == fsm.Updated && c.RateLimits == c.Before.RateLimits: // how much history is kept
		return v.holds(auditRight)
	case c.Organisation != v.Organisation.ID, !v.ActsOn(c.Project) && !c.Type.IsOfProvider():
		return false
	}
	needed := recordTypes[c.Type].mayRead
	return needed != nil && needed(v, c)
}

// SeesNothing reports whether the viewer has no rights at all.
func (v *Viewer) SeesNothing() bool {
	administration, ok := v.Organisation.Project(fsm.BuiltInProject)
	if !ok || v.Operator {
		return false
	}
	for _, holder := range v.Holders() {
		for range administration.Grants(holder, "") {
			return false
		}
	}
	return true
}

// SeesGrants reports whether the viewer may see all grants of a project.
func (v *Viewer) SeesGrants(p *fsm.Project) bool {
	return v.ActsOn(p.ID) && v.holds("principal.assignment.get", "project", p.Name)
}

// exists reports whether the project of a change still exists. Another one may have its name.
func (v *Viewer) exists(c *fsm.Change) bool {
	p, ok := v.Organisation.Project(c.ProjectName)
	return ok && p.ID == c.Project
}

// place returns the path below the organisation on which the viewer needs rights to see a change. If the
// project is gone, that is the organisation itself: a right on a project with this name is one on another.
func (v *Viewer) place(c *fsm.Change) []string {
	if v.exists(c) {
		return []string{"project", c.ProjectName}
	}
	return nil
}

func (v *Viewer) holds(permission string, segments ...string) bool {
	return v.Holds(permission, fsm.ManagementURI(v.Organisation.ID, segments...))
}
