package convert

import (
	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// SourceMessages describes as many of a principal's sources as a response has room for, and says whether there are more.
func (v View) SourceMessages(principal string, sources []fsm.Source, more bool, wanted *fsm.Permission) (messages []*accessv1.Source, isCut bool) {
	messages, isCut = Fitting(sources, func(by fsm.Source) *accessv1.Source { return v.SourceMessage(principal, by, wanted) })
	return messages, isCut || more
}

// SourceMessage describes what gives a permission, or any if none is wanted.
func (v View) SourceMessage(principal string, by fsm.Source, wanted *fsm.Permission) *accessv1.Source {
	m := &accessv1.Source{ResourceUri: by.URI, Until: Until(v.Project.SourceEnd(principal, by))}
	links, isCut := v.ChainMessages(by.Links)
	m.Links, m.MoreLinks = links, OnlyTrue(isCut)
	if m.Everyone = by.Principal == fsm.Everyone; !m.Everyone {
		m.Groups = by.Groups
	}
	for _, p := range by.Permissions {
		m.Permissions = append(m.Permissions, &historyv1.NamedRecord{Id: p.ID.String(), Name: p.Name, Until: Until(v.Project.PermissionEnd(by.Principal, by.URI, p))})
	}
	for i, r := range by.Roles {
		ways := v.ways(by, r, wanted)
		for _, way := range ways {
			record := RoleRecord(r)
			record.Conditions, record.Until = TextsOf(way.Conditions), Until(v.Project.RoleEnd(by.Principal, by.URI, r))
			m.Roles = append(m.Roles, record)
		}
		if i > 0 || wanted == nil {
			continue
		}
		chain := ways[0].Included
		if chain == nil {
			chain = v.Project.RolesInside(r, wanted)
		}
		m.IncludedRoles = All(chain[:min(len(chain), maxIncludedRoles)], RoleRecord)
	}
	return m
}

// maxIncludedRoles is how many included roles a source names.
const maxIncludedRoles = 10

// ways returns at least one way for a role of a source. A stored grant gets only the first, since clients copy and revoke its roles.
func (v View) ways(by fsm.Source, r *fsm.Role, wanted *fsm.Permission) []fsm.Way {
	if ways := by.Ways[r]; ways != nil {
		return ways
	}
	if wanted != nil {
		if ways := v.Project.Ways(fsm.Subject{OnConditions: true}, r, wanted); ways != nil {
			return ways[:1]
		}
	}
	return []fsm.Way{{Conditions: r.Conditions()}}
}

// DenialReasons has the API's name for each reason.
var DenialReasons = map[fsm.DenialReason]accessv1.DenialReason{
	fsm.DeniedNoSuchPermission: accessv1.DenialReason_NO_SUCH_PERMISSION,
	fsm.DeniedStopped:          accessv1.DenialReason_STOPPED,
	fsm.DeniedConditionNotMet:  accessv1.DenialReason_CONDITION_NOT_MET,
	fsm.DeniedHoldsNothing:     accessv1.DenialReason_HOLDS_NOTHING,
	fsm.DeniedHeldElsewhere:    accessv1.DenialReason_HELD_ELSEWHERE,
	fsm.DeniedNotHeld:          accessv1.DenialReason_NOT_HELD,

	fsm.DeniedStoppedOnResource: accessv1.DenialReason_STOPPED_ON_RESOURCE,
	fsm.DeniedRequirementNotMet: accessv1.DenialReason_REQUIREMENT_NOT_MET,
	fsm.LinkLimited:             accessv1.DenialReason_LINK_LIMITED,
}

// StopMessages describes the parts of a stop on a resource: that of all permissions, and the limited one.
func StopMessages(stop fsm.ResourceStop) (all []*accessv1.ResourceStop) {
	add := func(permissions []string) {
		m := &accessv1.ResourceStop{ResourceUri: stop.URI, Permissions: permissions}
		m.PrincipalId, m.Everyone = Named(stop.Principal)
		all = append(all, m)
	}
	if stop.All {
		add(nil)
	}
	if len(stop.Permissions) > 0 {
		add(All(stop.Permissions, PermissionName))
	}
	return all
}
