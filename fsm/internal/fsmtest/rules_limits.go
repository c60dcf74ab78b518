package fsmtest

import (
	"slices"

	"github.com/remit-io/remit/fsm"
)

var (
	// limitPasses prefers p3, which never has requirements.
	limitPasses = []string{"p3", "p3", "p3", "p3", "p2", "p1"}
	// deletableRoles exist only in histories with limits. outer has no permissions of its own, and includes viewer and flagged.
	deletableRoles = []string{"viewer", "outer"}
	limitRoles     = slices.Concat(deletableRoles, deletableRoles, []string{"plain", "plain", "including", "flagged"})
	limitGrantees  = slices.Concat(RulesUsers, RulesUsers[:1], RulesGroups, []string{fsm.Everyone})
)

// AddLimits makes the history draw limited links too, with the grants, stops and roles that they depend on. It starts with a few of them.
func (h *RulesHistory) AddLimits() {
	h.HasLimits = true
	h.newID("viewer")
	includes := &fsm.IncludedRoles{Roles: []ID{h.ids["viewer"], h.ids["flagged"]}}
	h.Must(h.defineRole("viewer"), &fsm.PutRole{Scope: h.Scope, ID: h.newID("outer"), Name: "outer", Includes: includes})
	for range 2 + h.Rand.IntN(4) {
		link := h.newLink()
		body, isRejected := h.putLink(link, nil)
		if isRejected {
			continue
		}
		onParent, _ := h.grantOnParent(link)
		h.Must(body, onParent)
		if link.Pass != "" {
			pass, _ := h.grantPass(link)
			h.Must(pass)
		}
	}
}

// LinkedURI returns the child of a random link, or any resource if there is none.
func (h *RulesHistory) LinkedURI() string {
	if len(h.Model.Links) == 0 {
		return h.URI()
	}
	return Pick(h.Rand, keys(h.Model.Links)).Child
}

// changeLimits changes a link, or something that decides what one passes on.
func (h *RulesHistory) changeLimits() (_ fsm.Body, isRejected bool) {
	n := h.Rand.IntN(100)
	if n < 18 || len(h.Model.Links) == 0 {
		return h.putLink(h.newLink(), nil)
	}
	link := Pick(h.Rand, keys(h.Model.Links))
	switch {
	case n < 24:
		return h.putLink(h.withLimits(link), nil)
	case n < 32:
		return h.replaceLink(link)
	case n < 37:
		return h.deleteLink(link)
	case n < 39:
		return h.unlink(link.Child, link.Parent), false
	case n < 56:
		return h.grantPass(link)
	case n < 72:
		return h.grantOnParent(link)
	case n < 80:
		return h.revokePass(link)
	case n < 87:
		return h.togglePassStop(link), false
	case n < 94 && !h.Model.DeletedRoles["viewer"]:
		return h.defineRole(Pick(h.Rand, []string{"viewer", "viewer", "plain"})), false
	}
	return h.toggleRole(Pick(h.Rand, deletableRoles)), false
}

// newLink draws a link that seldom forms a cycle, and often extends a chain.
func (h *RulesHistory) newLink() (link ModelLink) {
	for range 4 {
		link = ModelLink{Child: h.URI(), Parent: h.URI()}
		if len(h.Model.Links) > 0 && h.Rand.IntN(2) == 0 {
			link.Parent = Pick(h.Rand, keys(h.Model.Links)).Child
		}
		if !h.leadsTo(link.Parent, link.Child) && !Matches(link.Parent, link.Child) {
			break
		}
	}
	return h.withLimits(link)
}

// withLimits draws a pass, a role, both, or seldom neither.
func (h *RulesHistory) withLimits(link ModelLink) ModelLink {
	link.Pass, link.Role = "", ""
	n := h.Rand.IntN(10)
	if n < 6 {
		link.Pass = Pick(h.Rand, limitPasses)
	}
	if n >= 4 && n < 9 {
		link.Role = Pick(h.Rand, limitRoles)
	}
	return link
}

func (h *RulesHistory) putLink(link ModelLink, previous *ModelLink) (_ fsm.Body, isRejected bool) {
	m := h.Model
	c := &fsm.PutLink{Scope: h.Scope, URI: link.Child, Parent: link.Parent, Pass: h.ids[link.Pass], Role: h.ids[link.Role]}
	if previous != nil {
		c.Previous = &fsm.PreviousLink{Parent: previous.Parent, Pass: h.ids[previous.Pass], Role: h.ids[previous.Role]}
	}
	hasRequirements := slices.ContainsFunc(keys(m.Requires), func(r ModelRequirement) bool { return r.Permission == link.Pass })
	isBypassed := link.Pass+link.Role != "" && Matches(link.Parent, link.Child)
	if hasRequirements || isBypassed || m.DeletedRoles[link.Role] || h.leadsTo(link.Parent, link.Child) {
		return c, true
	}
	if previous != nil {
		if !m.Links[*previous] || m.DeletedRoles[previous.Role] {
			return c, true
		}
		delete(m.Links, *previous)
	}
	m.Links[link] = true
	return c, false
}

// replaceLink changes the parent or the limits of a link. Sometimes it names a previous link that may not exist.
func (h *RulesHistory) replaceLink(previous ModelLink) (_ fsm.Body, isRejected bool) {
	link := previous
	if h.Rand.IntN(3) == 0 {
		link.Parent = h.URI()
	} else {
		link = h.withLimits(link)
	}
	if h.Rand.IntN(8) == 0 {
		previous = h.withLimits(previous)
	}
	return h.putLink(link, &previous)
}

// deleteLink removes a link, or undeletes the role that hides it.
func (h *RulesHistory) deleteLink(link ModelLink) (_ fsm.Body, isRejected bool) {
	if h.Model.DeletedRoles[link.Role] {
		return h.toggleRole(link.Role), false
	}
	delete(h.Model.Links, link)
	return &fsm.DeleteLink{Scope: h.Scope, URI: link.Child, Parent: link.Parent, Pass: h.ids[link.Pass], Role: h.ids[link.Role]}, false
}

// passOf returns the pass of a link, or a likely one if it has none.
func (h *RulesHistory) passOf(link ModelLink) string {
	if link.Pass == "" {
		return Pick(h.Rand, limitPasses)
	}
	return link.Pass
}

// grantPass grants the pass of a link, or a role that may have it. Mostly that is on or above the child, where it counts.
func (h *RulesHistory) grantPass(link ModelLink) (_ fsm.Body, isRejected bool) {
	patterns := []string{link.Child, link.Child, link.Child, parentOf(link.Child), "/*", link.Parent}
	g := ModelGrant{Pick(h.Rand, limitGrantees), Pick(h.Rand, patterns), h.passOf(link)}
	if h.Rand.IntN(3) == 0 {
		g.Item = Pick(h.Rand, slices.Concat(RulesRoles, deletableRoles))
	}
	return h.grant(g)
}

func (h *RulesHistory) grantOnParent(link ModelLink) (_ fsm.Body, isRejected bool) {
	items := slices.Concat(RulesPermissions, RulesRoles, deletableRoles)
	return h.grant(ModelGrant{Pick(h.Rand, limitGrantees), link.Parent, Pick(h.Rand, items)})
}

// revokePass revokes a grant that gives the pass of a link, or makes one if there is none.
func (h *RulesHistory) revokePass(link ModelLink) (_ fsm.Body, isRejected bool) {
	pass := h.passOf(link)
	grants := slices.DeleteFunc(keys(h.Model.Grants), func(g ModelGrant) bool {
		return !Matches(g.Pattern, link.Child) || !h.Model.GivesAlways(g.Item, pass)
	})
	if len(grants) == 0 {
		return h.grantPass(link)
	}
	return h.revoke(Pick(h.Rand, grants)), false
}

func (h *RulesHistory) togglePassStop(link ModelLink) fsm.Body {
	stop := ModelStop{Pick(h.Rand, []string{"anna", "anna", "bob", "cleo", fsm.Everyone}), link.Child, h.passOf(link)}
	if Depth(stop.URI) > 1 && h.Rand.IntN(3) == 0 {
		stop.URI = parentOf(stop.URI)
	}
	isLifted := !toggle(h.Model.Stops, stop)
	return &fsm.StopOnResource{
		Scope: h.Scope, Principal: stop.Principal, URI: stop.URI, Permissions: []ID{h.ids[stop.Permission]}, Started: isLifted,
	}
}

// toggleRole deletes a role, or undeletes it.
func (h *RulesHistory) toggleRole(name string) fsm.Body {
	if toggle(h.Model.DeletedRoles, name) {
		return &fsm.DeleteRole{Scope: h.Scope, ID: h.ids[name]}
	}
	return &fsm.UndeleteRole{Scope: h.Scope, ID: h.ids[name], Name: name}
}

// isPass reports whether a link names a permission as its pass, even one that a deleted role hides.
func (h *RulesHistory) isPass(permission string) bool {
	for link := range h.Model.Links {
		if link.Pass == permission {
			return true
		}
	}
	return false
}
