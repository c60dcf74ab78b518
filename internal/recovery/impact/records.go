package impact

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
)

// A node does not report these kinds, because finding them takes a pass over all grants.
const (
	kindGrant          fsm.RestrictionKind = "grant"
	kindMembership     fsm.RestrictionKind = "membership"
	kindLink           fsm.RestrictionKind = "link"
	kindRolePermission fsm.RestrictionKind = "role_permission"
)

// A Record gives access back: it returns, or it is a restriction that is lifted.
type Record struct {
	Kind           fsm.RestrictionKind `json:"kind"`
	OrganisationID string              `json:"organisation_id"`
	Project        string              `json:"project_name"`
	Name           string              `json:"name"`
	Detail         string              `json:"detail"`
}

func recordOf(r *clusterv1.LiftedRestriction) Record {
	return Record{fsm.RestrictionKind(r.Kind), r.OrganisationId, r.ProjectName, r.Name, r.Detail}
}

func (r Record) message() *clusterv1.LiftedRestriction {
	return &clusterv1.LiftedRestriction{
		Kind: string(r.Kind), OrganisationId: r.OrganisationID, ProjectName: r.Project, Name: r.Name, Detail: r.Detail,
	}
}

// A difference is a record that one state has and another lacks, with what it takes to find it in the history.
type difference struct {
	Record
	// subject is the record as the history names it.
	subject subject
	// in is the project that has the record. It is nil for a restriction.
	in *fsm.Project
	// gives is the role, permission or group that the record gives. The records that one mistake removes tend to share it.
	gives string
}

// regained yields the grants, memberships, links and permissions of roles that return in the projects of both states.
func regained(s States) iter.Seq[difference] {
	return func(yield func(difference) bool) {
		for o := range s.After.Organisations(fsm.ID{}) {
			was, ok := s.Current.Organisation(o.ID)
			if !ok {
				continue
			}
			organisationID := o.ID.String()
			for p := range o.Projects("") {
				old, ok := was.ProjectByID(p.ID)
				if !ok { // reported as a deleted project
					continue
				}
				for d := range onlyIn(p, old) {
					d.OrganisationID = organisationID
					d.subject.organisation = o.ID
					if !yield(d) {
						return
					}
				}
			}
		}
	}
}

// onlyIn yields the records of a project that another version of it lacks, without their organisation. It compares roles and permissions
// by ID, so one that was deleted and created again is different.
func onlyIn(p, other *fsm.Project) iter.Seq[difference] {
	return func(yield func(difference) bool) {
		for _, differences := range []iter.Seq[difference]{
			grantsOnlyIn(p, other), membershipsOnlyIn(p, other), linksOnlyIn(p, other), permissionsOnlyIn(p, other),
		} {
			for d := range differences {
				if !yield(d) {
					return
				}
			}
		}
	}
}

func newDifference(p *fsm.Project, s subject, name, detail, gives string) difference {
	s.project = p.Name
	return difference{Record: Record{Kind: s.kind, Project: p.Name, Name: name, Detail: detail}, subject: s, in: p, gives: gives}
}

func grantsOnlyIn(p, other *fsm.Project) iter.Seq[difference] {
	grant := func(g fsm.Grant, id fsm.ID, gives string) difference {
		s := subject{kind: kindGrant, who: g.Principal, on: g.URI, id: id}
		return newDifference(p, s, fsm.InWords(g.Principal), gives+" on "+g.URI, gives)
	}
	return func(yield func(difference) bool) {
		for principal := range p.AllPrincipals("") {
			for g := range p.Grants(principal, "") {
				had := other.Grant(principal, g.URI)
				for _, role := range g.Roles {
					isInBoth := slices.ContainsFunc(had.Roles, func(r *fsm.Role) bool { return r.ID == role.ID })
					if !isInBoth && !yield(grant(g, role.ID, "role "+role.Name)) {
						return
					}
				}
				for _, permission := range beyond(g.Permissions, had.Permissions) {
					if !yield(grant(g, permission.ID, permission.Name)) {
						return
					}
				}
			}
		}
	}
}

func membershipsOnlyIn(p, other *fsm.Project) iter.Seq[difference] {
	return func(yield func(difference) bool) {
		for member := range p.GroupMembers("") {
			for group := range p.GroupsOf(member, "") {
				s := subject{kind: kindMembership, who: member, on: group}
				if !other.IsMember(member, group) && !yield(newDifference(p, s, member, "in "+group, group)) {
					return
				}
			}
		}
	}
}

func linksOnlyIn(p, other *fsm.Project) iter.Seq[difference] {
	return func(yield func(difference) bool) {
		for link := range p.LinksFrom("/", fsm.Link{}) {
			s := subject{kind: kindLink, who: link.Parent, on: link.Child}
			detail := "to " + link.Parent
			pass, role := p.LimitsOf(link)
			if pass != nil {
				s.id = pass.ID
				detail += " for holders of " + pass.Name
			}
			if role != nil {
				s.role = role.ID
				detail += " up to role " + role.Name
			}
			if _, isInBoth := other.SameLink(p, link); !isInBoth && !yield(newDifference(p, s, link.Child, detail, "")) {
				return
			}
		}
	}
}

func permissionsOnlyIn(p, other *fsm.Project) iter.Seq[difference] {
	permissionsOf := func(p *fsm.Project, r *fsm.Role) []*fsm.Permission {
		return slices.Concat(p.RolePermissions(r), p.ConditionalPermissions(r))
	}
	return func(yield func(difference) bool) {
		for role := range p.Roles("") {
			was, ok := other.Role(role.ID.String())
			if !ok { // its grants are listed
				continue
			}
			for _, permission := range beyond(permissionsOf(p, role), permissionsOf(other, was)) {
				s := subject{kind: kindRolePermission, role: role.ID, id: permission.ID}
				if !yield(newDifference(p, s, role.Name, permission.Name, permission.Name)) {
					return
				}
			}
		}
	}
}

// beyond returns the permissions that are not among the others.
func beyond(permissions, others []*fsm.Permission) (missing []*fsm.Permission) {
	has := map[fsm.ID]bool{}
	for _, p := range others {
		has[p.ID] = true
	}
	for _, p := range permissions {
		if !has[p.ID] {
			missing = append(missing, p)
		}
	}
	return missing
}
