package impact

import (
	"hash/maphash"
	"strings"

	"github.com/remit-io/remit/fsm"
)

// blame returns the change that has removed a record, and a later one that has asked for the same and found nothing. Either can be the
// offboarding that the other would hide. Each is nil if there is none.
func (h *history) blame(d difference) (removal, request *Group) {
	removed := h.lookUp(h.removed, d.subject)
	if removed == 0 {
		removed = h.firstCascade(d)
	}
	removal = h.calls[removed].group
	requested := h.lastRequest(d)
	if requested > removed && h.calls[requested].group != removal {
		request = h.calls[requested].group
	}
	return removal, request
}

func (h *history) lookUp(calls map[uint64]int, s subject) int {
	return calls[maphash.Comparable(h.seed, s)]
}

// firstCascade returns the first call that has removed something that a record depends on, such as the role of a grant.
func (h *history) firstCascade(d difference) (first int) {
	for _, s := range dependencies(d) {
		if n := h.lookUp(h.removed, s); n != 0 && (first == 0 || n < first) {
			first = n
		}
	}
	return first
}

func dependencies(d difference) []subject {
	s := d.subject
	inProject := func(kind fsm.RestrictionKind, name string) subject {
		return subject{kind: kind, organisation: s.organisation, project: s.project, who: name}
	}
	organisation := subject{kind: deletedByID, id: s.organisation}
	switch d.Kind {
	case kindGrant:
		if d.in.IsBuiltIn() {
			return adminDependencies(s)
		}
		return []subject{{kind: deletedByID, id: s.id}, inProject(deletedGroup, s.who)}
	case kindMembership:
		return []subject{inProject(deletedGroup, s.who), inProject(deletedGroup, s.on)}
	case kindLink:
		if s.role != (fsm.ID{}) { // its links go with it
			return []subject{{kind: deletedByID, id: s.role}}
		}
	case kindRolePermission:
		return append(inclusions(d.in, s), subject{kind: deletedByID, id: s.id})
	case fsm.RestrictionDeletedUser:
		provider, _, _ := strings.Cut(s.who, "/")
		return []subject{{kind: fsm.RestrictionProvider, organisation: s.organisation, who: provider}, organisation}
	}
	return []subject{inProject(fsm.RestrictionDeletedProject, s.project), organisation}
}

// adminDependencies returns the key that has an admin grant, and the project, role or permission that the grant is on.
func adminDependencies(s subject) (all []subject) {
	if id, isKey := fsm.ParseID(strings.TrimPrefix(s.who, "key:")); isKey {
		all = append(all, subject{kind: deletedByID, id: id})
	}
	kind, rest, _ := strings.Cut(strings.TrimPrefix(s.on, fsm.ManagementURI(s.organisation)+"/"), "/")
	name, _, _ := strings.Cut(rest, "/")
	if kind == "project" {
		return append(all, subject{kind: fsm.RestrictionDeletedProject, organisation: s.organisation, project: name, who: name})
	}
	if id, isID := fsm.ParseID(name); isID {
		all = append(all, subject{kind: deletedByID, id: id})
	}
	return all
}

// inclusions returns what a role needs to have a permission through the roles that it includes.
func inclusions(p *fsm.Project, s subject) (all []subject) {
	role, _ := p.Role(s.role.String())
	permission, _ := p.Permission(s.id.String())
	isSeen := map[fsm.ID]bool{}
	for pending := []*fsm.Role{role}; len(pending) > 0; pending = pending[1:] {
		for _, included := range p.IncludedRoles(pending[0]) {
			if !p.RoleHas(included, permission) {
				continue
			}
			inclusion, own := s, s
			inclusion.role, inclusion.id = pending[0].ID, included.ID
			own.role = included.ID
			all = append(all, inclusion, own, subject{kind: deletedByID, id: included.ID})
			if !isSeen[included.ID] {
				isSeen[included.ID] = true
				pending = append(pending, included)
			}
		}
	}
	return all
}

// lastRequest returns the last call that has asked to remove a record, or all records of its principal.
func (h *history) lastRequest(d difference) int {
	last := h.lookUp(h.requested, d.subject)
	if d.Kind != kindGrant && d.Kind != kindMembership {
		return last
	}
	consider := func(kind fsm.RestrictionKind, project fsm.ID, on string) {
		s := subject{kind: kind, organisation: d.subject.organisation, id: project, who: d.subject.who, on: on}
		last = max(last, h.lookUp(h.requested, s))
	}
	consider(allBelow, fsm.ID{}, "") // in all projects
	consider(allBelow, d.in.ID, "")
	if d.Kind == kindMembership {
		return last
	}
	consider(allOn, d.in.ID, d.subject.on)
	consider(allBelow, d.in.ID, "/")
	for uri := d.subject.on; len(uri) > 1; uri = uri[:strings.LastIndexByte(uri, '/')] {
		consider(allBelow, d.in.ID, uri)
	}
	return last
}
