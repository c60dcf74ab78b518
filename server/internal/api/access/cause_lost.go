package access

import (
	"cmp"
	"slices"
	"time"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// lost returns the change that took the access, if the principal would still have it without that change.
func (d diagnosis) lost() (f finding, found bool) {
	denial := d.response.Denial
	if !d.loss.isDecisive {
		return f, false
	}
	event, change := denial.Revoked, onlyChange(denial.Revoked)
	if blocking := denial.BlockingLink; blocking != nil && d.loss.isDueTo(blocking.Link) {
		return d.linkLimited(), true
	}
	if d.loss.isOfPass { // the words below are about the requested permission
		return f, false
	}
	if f, found := d.lostWithRecord(change); found {
		f.facts.Event = event
		return f, true
	}
	switch change.Type {
	case historyv1.RecordType_RESOURCE: // closed names what it blocks
		if denial.ClosedOff == nil && denial.ClosedParent == nil {
			return f, false
		}
		return d.closed(), true
	case historyv1.RecordType_GRANT:
		f = d.lostGrant(event, change)
	case historyv1.RecordType_MEMBERSHIP, historyv1.RecordType_PROVIDER_MEMBERSHIP:
		f = d.lostMembership(event, change)
	case historyv1.RecordType_GROUP, historyv1.RecordType_PROVIDER_GROUP:
		f = d.newFinding(causeGroupDeleted)
		f.facts.Group = change.Record.GetName()
		f.clause = d.subject() + " had " + d.permission + " through " + d.names.principal(f.facts.Group) + ", which was deleted"
	case historyv1.RecordType_ROLE:
		f = d.lostRole(change)
	case historyv1.RecordType_PERMISSION:
		f = d.newFinding(causePermissionDeleted)
		f.clause = d.subject() + " had an earlier permission named " + d.permission + ", which was deleted"
	case historyv1.RecordType_LINK, historyv1.RecordType_LIMITED_LINK:
		f = d.lostLink(event, change)
	default:
		return f, false
	}
	f.facts.Event = event
	if f.code != causeConditionNotMet {
		d.suggestGrant(&f)
	}
	return f, true
}

// lostWithRecord explains a change that was part of a move, rename or removal. It has no remedy: a grant to the former name or path would go
// to whoever gets that next.
func (d diagnosis) lostWithRecord(change *historyv1.Change) (f finding, found bool) {
	if change.Action != historyv1.Action_REVOKED {
		return f, false
	}
	from, to := change.Cause.GetFrom(), change.Cause.GetTo() // which are empty if the caller may not see them
	holder := d.names.principal(change.PrincipalId)
	if change.Everyone {
		holder = d.opening("everyone")
	}
	switch change.Cause.GetType() {
	case historyv1.CauseType_RESOURCE_MOVED:
		f = d.newFinding(causeResourceMoved)
		f.clause = d.names.resource(cmp.Or(from, change.ResourceUri)) + " was moved with its grants"
		if to != "" {
			f.clause += " to " + d.names.resource(to)
		}
	case historyv1.CauseType_RESOURCE_REMOVED:
		f = d.newFinding(causeResourceRemoved)
		f.clause = d.names.resource(cmp.Or(from, change.ResourceUri)) + " was removed with its grants"
	case historyv1.CauseType_PRINCIPAL_RENAMED:
		f = d.newFinding(causePrincipalRenamed)
		f.clause = d.opening("the identity provider has renamed ") + quoted(cmp.Or(from, change.PrincipalId))
		if to != "" {
			f.clause += " to " + quoted(to)
		}
	case historyv1.CauseType_PRINCIPAL_REMOVED:
		f = d.newFinding(causePrincipalRemoved)
		f.clause = holder + " was removed from the project"
	case historyv1.CauseType_PRINCIPAL_REMOVED_FROM_RESOURCE:
		f = d.newFinding(causePrincipalRemoved)
		f.clause = holder + " was removed from " + d.names.resource(cmp.Or(to, change.ResourceUri, d.uri))
	default:
		return f, false
	}
	f.facts.On = change.ResourceUri
	f.facts.Holder = change.PrincipalId
	return f, true
}

func (d diagnosis) lostGrant(event *historyv1.Event, change *historyv1.Change) finding {
	f := d.newFinding(causeGrantRevoked)
	f.facts.On = change.ResourceUri
	f.facts.Holder = change.PrincipalId
	f.facts.Role = d.revokedRole(change)
	grant := d.opening(d.grant(f.facts.Holder, f.facts.Role, f.facts.On))
	f.clause = grant + " was revoked"
	if at, hasExpired := expiredAt(event, change); hasExpired {
		f.code = causeGrantExpired
		f.clause = grant + " expired at " + at
	}
	return f
}

// revokedRole returns the role of a revocation that gave the permission, or nothing if it was granted directly.
func (d diagnosis) revokedRole(change *historyv1.Change) string {
	gives := func(record *historyv1.NamedRecord) bool {
		return slices.ContainsFunc(d.giving, func(giving *historyv1.NamedRecord) bool {
			return giving.Id == record.Id && d.who.Meets(giving.Conditions)
		})
	}
	if len(change.Roles) == 0 || slices.ContainsFunc(change.Permissions, gives) {
		return ""
	}
	if i := slices.IndexFunc(change.Roles, gives); i >= 0 {
		return change.Roles[i].Name
	}
	return change.Roles[0].Name // the same event has changed or deleted it
}

func (d diagnosis) lostMembership(event *historyv1.Event, change *historyv1.Change) finding {
	f := d.newFinding(causeLeftGroup)
	f.facts.Holder = change.PrincipalId
	f.facts.Group = change.Record.GetName()
	member, group := d.names.principal(f.facts.Holder), d.names.principal(f.facts.Group)
	if f.facts.Holder != d.who.Principal {
		member = d.subject() + "'s group " + member
	}
	f.clause = member + " is no longer in " + group + ", which gives " + d.permission
	if at, hasExpired := expiredAt(event, change); hasExpired {
		f.code = causeMembershipExpired
		f.clause = d.opening("the membership of ") + member + " in " + group + " expired at " + at
	}
	return f
}

func (d diagnosis) lostRole(change *historyv1.Change) finding {
	f := d.newFinding(causeRoleChanged)
	f.facts.Role = change.Record.GetName()
	had := d.subject() + " had " + d.permission + " through role " + quoted(f.facts.Role)
	if change.Action == historyv1.Action_DELETED {
		f.code = causeRoleDeleted
		f.clause = had + ", which was deleted"
		return f
	}
	unmet := d.response.Denial.UnmetConditions
	if i := slices.IndexFunc(unmet, func(u *accessv1.UnmetCondition) bool { return u.Role.GetId() == change.Id }); i >= 0 {
		return d.conditionNotMet(unmet[i])
	}
	f.clause = had + ", which no longer gives it"
	return f
}

// expiredAt returns when a removed record was due to expire, if that is why it is gone. Not every caller can see the event's call.
func expiredAt(event *historyv1.Event, change *historyv1.Change) (at string, hasExpired bool) {
	until := change.Record.GetUntil()
	if until == nil || event.Call != "EndAccess" && event.Time.AsTime().Before(until.AsTime()) {
		return "", false
	}
	return until.AsTime().Format(time.RFC3339), true
}

// onlyChange returns the change of an event that withOnly has made, or nil without an event.
func onlyChange(event *historyv1.Event) *historyv1.Change {
	if event == nil {
		return nil
	}
	return event.Changes[0]
}
