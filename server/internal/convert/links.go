package convert

import (
	"strings"

	"github.com/remit-io/remit/fsm"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/problem"
)

// maxChain is how many links a source names.
const maxChain = 100

// LinkMessage describes a link with its limits and its expiry. A role that is hidden from the caller appears by its ID.
func (v View) LinkMessage(link fsm.Link) *permissionsv1.Link {
	m := &permissionsv1.Link{ResourceUri: link.Child, ParentUri: link.Parent, Until: Until(v.Project.LinkEnd(link))}
	pass, role := v.Project.LimitsOf(link)
	if pass != nil {
		m.HoldersOf = new(pass.Name)
	}
	if role == nil {
		return m
	}
	m.UpTo = new(role.ID.String())
	if _, isVisible := v.Role(role.ID.String()); isVisible {
		m.UpTo = new(role.Name)
	}
	return m
}

// LinkMessages describes stored links. It returns those that have limits or expire apart from the others, as responses list them.
func (v View) LinkMessages(links []fsm.Link) (plain, limited []*permissionsv1.Link) {
	for _, link := range links {
		if m := v.LinkMessage(link); IsLimited(m) {
			limited = append(limited, m)
		} else {
			plain = append(plain, m)
		}
	}
	return plain, limited
}

// IsLimited reports whether a link has limits or expires.
func IsLimited(m *permissionsv1.Link) bool {
	return m != nil && (m.HoldersOf != nil || m.UpTo != nil || m.Until != nil)
}

// WeighLink returns at least how many bytes of names a link has in a response.
func WeighLink(link fsm.Link) int {
	weight := len(link.Child) + len(link.Parent)
	if !link.Limits.IsZero() {
		weight += 2*fsm.MaxNameBytes + len(link.Child) // the name of a scoped role ends with a path above the child
	}
	return weight
}

// LinkPlace names a link in a cursor.
func LinkPlace(link fsm.Link) string {
	place := link.Child + "\n" + link.Parent
	if !link.Limits.IsZero() {
		place += "\n" + link.Limits.String()
	}
	return place
}

// LinkAt is the inverse of LinkPlace. The empty place is before all links.
func LinkAt(place string) (link fsm.Link) {
	child, rest, _ := strings.Cut(place, "\n")
	parent, limits, _ := strings.Cut(rest, "\n")
	link.Child, link.Parent = child, parent
	link.Limits, _ = fsm.ParseLinkLimits(limits) // cursors are signed
	return link
}

// FindLimits resolves the limits that a request names. The result for one that it does not have is nil.
func (v View) FindLimits(holdersOf, upTo *string) (pass *fsm.Permission, role *fsm.Role, err error) {
	switch {
	case isBlank(holdersOf):
		return nil, nil, problem.LimitEmpty.With("holders_of")
	case isBlank(upTo):
		return nil, nil, problem.LimitEmpty.With("up_to")
	}
	if holdersOf != nil {
		if pass, err = v.FindPermission(*holdersOf); err != nil {
			return nil, nil, err
		}
	}
	if upTo != nil {
		role, err = v.FindRole(*upTo)
	}
	return pass, role, err
}

// LimitIDs is FindLimits for a command, in which the zero ID stands for no limit.
func (v View) LimitIDs(holdersOf, upTo *string) (passID, roleID fsm.ID, err error) {
	pass, role, err := v.FindLimits(holdersOf, upTo)
	if pass != nil {
		passID = pass.ID
	}
	if role != nil {
		roleID = role.ID
	}
	return passID, roleID, err
}

func isBlank(limit *string) bool { return limit != nil && strings.TrimSpace(*limit) == "" }

// RequestLinks validates the parents of a request about some resources.
func RequestLinks(messages []*permissionsv1.Link, resources ...string) (*fsm.RequestLinks, error) {
	messages = messages[:min(len(messages), fsm.MaxRequestLinks+1)]
	if err := RequireNoLimits(messages); err != nil {
		return nil, err
	}
	links := All(messages, func(m *permissionsv1.Link) fsm.Link {
		return fsm.Link{Child: m.GetResourceUri(), Parent: m.GetParentUri()}
	})
	return fsm.ParseRequestLinks(links, resources...)
}

// RequireNoLimits fails if a parent of a request, or the template of one, has limits or an expiry. Ignoring them would give more access.
func RequireNoLimits(parents []*permissionsv1.Link) error {
	for _, m := range parents {
		if IsLimited(m) {
			return problem.ParentLimited.With(m.ParentUri)
		}
	}
	return nil
}

// ChainMessages describes a chain of links, without those of which the caller can read neither end.
func (v View) ChainMessages(links []fsm.Link) (all []*permissionsv1.Link, isCut bool) {
	all = All(links[:min(len(links), maxChain)], v.LinkMessage)
	if v.Caller == nil || len(all) == 0 || v.Caller.ReadsGrantsOn(v.Project, "/") {
		return all, len(links) > maxChain
	}
	for _, l := range all {
		if !v.Caller.ReadsGrantsOn(v.Project, l.ResourceUri) && !v.Caller.ReadsGrantsOn(v.Project, l.ParentUri) {
			l.Reset()
		}
	}
	return all, len(links) > maxChain
}
