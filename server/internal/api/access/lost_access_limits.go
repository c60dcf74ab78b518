package access

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
)

// pastLimits are the passes and roles of all links that a resource may have inherited through at any time.
type pastLimits struct {
	passes []*fsm.Permission
	roles  []*fsm.Role
}

func (l *pastLimits) exist() bool { return len(l.passes)+len(l.roles) > 0 }

// add reads only the IDs of the limits, since they may come from the history.
func (l *pastLimits) add(pass *fsm.Permission, role *fsm.Role) {
	if pass != nil && !slices.ContainsFunc(l.passes, func(other *fsm.Permission) bool { return other.ID == pass.ID }) {
		l.passes = append(l.passes, pass)
	}
	if role != nil && !slices.ContainsFunc(l.roles, func(other *fsm.Role) bool { return other.ID == role.ID }) {
		l.roles = append(l.roles, role)
	}
}

// addChange adds the limits of the link that a change is about.
func (l *pastLimits) addChange(c *fsm.Change) {
	for _, pass := range c.Grant.Permissions {
		l.add(pass, nil)
	}
	for _, role := range c.Grant.Roles {
		l.add(nil, role)
	}
}

// addStored adds the limits of today's links from some resources.
func (l *pastLimits) addStored(p *fsm.Project, children []string) {
	if !p.HasLimitedLinks() {
		return
	}
	for _, child := range children {
		for _, stored := range p.LinksOf(child) {
			l.add(p.LimitsOf(stored))
		}
	}
}

// A resourceLink is a stored link between resources at some point of a replay. Its limits are IDs, or empty.
type resourceLink struct{ child, parent, pass, role string }

func resourceLinkOf(p *fsm.Project, stored fsm.Link) resourceLink {
	r := resourceLink{child: stored.Child, parent: stored.Parent}
	pass, role := p.LimitsOf(stored)
	if pass != nil {
		r.pass = pass.ID.String()
	}
	if role != nil {
		r.role = role.ID.String()
	}
	return r
}

// asLink returns what stands for it among the links from inherits.
func (r resourceLink) asLink() link {
	return link{to: r.parent + "\n" + r.pass + "\n" + r.role, on: r.child}
}

// asResourceLink is the inverse of asLink.
func (l link) asResourceLink() resourceLink {
	parent, limits, _ := strings.Cut(l.to, "\n")
	pass, role, _ := strings.Cut(limits, "\n")
	return resourceLink{child: l.on, parent: parent, pass: pass, role: role}
}

// workingLinks returns the stored links whose limits let the permission through to the subject at this point of a replay.
func (l *lostAccess) workingLinks(then *fsm.Project) (working []fsm.Link) {
	for stored := range l.links[inherits] {
		r := stored.asResourceLink()
		if (r.role == "" || l.passesOn(r.role)) && (r.pass == "" || l.holdsPass(then, r.pass, r.child)) {
			working = append(working, fsm.Link{Child: r.child, Parent: r.parent})
		}
	}
	return working
}

// passesOn reports whether a role has the permission without conditions.
func (l *lostAccess) passesOn(role string) bool {
	return l.leadsTo(role, l.wanted, anyConditions, func(string) bool { return false })
}

// holdsPass reports whether the subject has a pass on a resource by its path. A stop that exists today counts at all times, since nothing
// that was lost behind it explains the denial.
func (l *lostAccess) holdsPass(then *fsm.Project, pass, uri string) bool {
	if l.isPassStopped(pass, uri) {
		return false
	}
	return l.leadsTo(l.who.Principal, map[string]bool{pass: true}, anyConditions, func(pattern string) bool { return then.Applies(pattern, uri) })
}

func (l *lostAccess) isPassStopped(pass, uri string) bool {
	if l.project.ResourceStopCount() == 0 {
		return false
	}
	isPass := func(p *fsm.Permission) bool { return p.ID.String() == pass }
	for above := range towardsRoot(uri) {
		for _, principal := range []string{l.who.Principal, fsm.Everyone} {
			if stop := l.project.ResourceStop(principal, above); stop.All || slices.ContainsFunc(stop.Permissions, isPass) {
				return true
			}
		}
	}
	return false
}

// unblockedWithout returns the children of the links that would work today without some changes, and do not work with them.
func (l *lostAccess) unblockedWithout(changes []linkChange, isSkipped func(linkChange) bool) (children []string) {
	if !l.limits.exist() {
		return nil
	}
	workingWithout := func(isSkipped func(linkChange) bool) []fsm.Link {
		defer l.beginReplay()()
		l.playAll(changes, isSkipped)
		return l.workingLinks(l.projectThen())
	}
	today := workingWithout(func(linkChange) bool { return false })
	for _, working := range workingWithout(isSkipped) {
		if !slices.Contains(today, working) {
			children = append(children, working.Child)
		}
	}
	return children
}
