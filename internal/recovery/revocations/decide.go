package revocations

import (
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/conditions"
)

// decide calls set with each subject of a change, and with how long the change leaves its access.
func decide(c *historyv1.Change, set func(subject, planner.Expiry)) {
	name, until := c.GetRecord().GetName(), planner.ExpiryOf(c.GetRecord().GetUntil())
	switch c.Action { // unlike planner.DirectionOfEvent, this must be exact for keys and provisioned users too
	case historyv1.Action_REVOKED, historyv1.Action_UNLINKED, historyv1.Action_DELETED, historyv1.Action_INVALIDATED, historyv1.Action_STOPPED,
		historyv1.Action_CLOSED:
		until = 0
	case historyv1.Action_REQUESTED:
		if until == planner.Never { // it was not scheduled
			until = 0
		}
	}
	record := func(kind planner.Kind, name string) subject {
		return subject{Record: planner.Record{Kind: kind, Principal: cli.HolderOf(c), Resource: c.ResourceUri, Name: name}}
	}
	manual := func(text string) subject { return subject{aspect: unrepeatable, part: text} }
	switch c.GetCause().GetType() {
	case historyv1.CauseType_PRINCIPAL_REMOVED, historyv1.CauseType_PRINCIPAL_REMOVED_FROM_RESOURCE:
		if !fsm.IsGroup(c.Cause.From) && c.Cause.From != "" {
			set(allAccessOf(c.Cause.From, c.Cause.To), 0)
		}
	case historyv1.CauseType_RESOURCE_REMOVED:
		if c.Cause.From != "" {
			set(extent(allOnResource, "", c.Cause.From), 0)
		}
	case historyv1.CauseType_GRANTS_REVOKED:
		set(extent(grantsOn, cli.HolderOf(c), c.ResourceUri), until)
	case historyv1.CauseType_GRANTS_REVOKED_BELOW:
		set(extent(grantsBelow, cli.HolderOf(c), c.ResourceUri), until)
	}
	switch c.Type {
	case historyv1.RecordType_GRANT:
		for r := range planner.Grants(cli.HolderOf(c), c.ResourceUri, ids(c.Permissions), ids(c.Roles)) {
			set(subject{Record: r}, until)
		}
	case historyv1.RecordType_RESOURCE_STOP:
		for r := range planner.Stops(cli.HolderOf(c), c.ResourceUri, ids(c.Permissions)) {
			set(subject{Record: r}, until)
		}
	case historyv1.RecordType_MEMBERSHIP:
		set(record(planner.Membership, name), until)
	case historyv1.RecordType_LINK, historyv1.RecordType_LIMITED_LINK:
		link := record(planner.Link, c.GetRecord().GetParentUri())
		link.HoldersOf = c.GetRecord().GetHoldersOf().GetId()
		link.UpTo = c.GetRecord().GetUpTo().GetId()
		set(link, until)
		if c.Action == historyv1.Action_REQUESTED && c.Type == historyv1.RecordType_LINK && until == 0 {
			set(extent(allBetween, link.Name, link.Resource), 0)
		}
	case historyv1.RecordType_RESOURCE:
		set(record(planner.Closed, ""), until)
	case historyv1.RecordType_PRINCIPAL:
		set(record(planner.Stopped, ""), until)
	case historyv1.RecordType_GROUP:
		if set(record(planner.Group, name), until); until == 0 {
			set(allAccessOf(name, ""), 0)
		}
	case historyv1.RecordType_ROLE:
		if set(record(planner.Role, c.Id), until); c.Action == historyv1.Action_UPDATED {
			decideOnRole(c, set)
		}
	case historyv1.RecordType_PERMISSION:
		if set(record(planner.Permission, c.Id), until); c.Action == historyv1.Action_UPDATED {
			decideOnRestrictions(rulesOf(c.Id, c.Before), rulesOf(c.Id, c.Record), set)
		}
	case historyv1.RecordType_API_KEY:
		set(subject{aspect: apiKey, part: c.Id}, until)
	case historyv1.RecordType_PROVIDER_USER:
		if c.Action != historyv1.Action_UPDATED { // which leaves a user deactivated
			set(subject{aspect: providerUser, part: c.Id}, until)
		}
	case historyv1.RecordType_PROVIDER_MEMBERSHIP:
		set(manual("have the identity provider remove "+cli.Name(c.PrincipalId)+" from "+cli.Name(name)), until)
	case historyv1.RecordType_PROVIDER, historyv1.RecordType_PROVIDER_GROUP, historyv1.RecordType_PROJECT, historyv1.RecordType_ORGANISATION:
		if what := strings.ToLower(strings.ReplaceAll(c.Type.String(), "_", " ")) + " " + cli.Name(name); c.Action == historyv1.Action_DELETED {
			set(manual("delete "+what), 0)
		} else if c.Action == historyv1.Action_REQUESTED {
			set(subject{aspect: unrecorded}, 0)
		} else if c.Type == historyv1.RecordType_PROVIDER && c.Action == historyv1.Action_UPDATED {
			set(manual("reconfigure "+what), 0)
		}
	}
}

// allAccessOf takes an empty resource for the whole project.
func allAccessOf(principal, resource string) subject {
	return extent(allAccess, principal, resource)
}

func ids(all []*historyv1.NamedRecord) []string { return cli.Map(all, (*historyv1.NamedRecord).GetId) }

func decideOnRole(c *historyv1.Change, set func(subject, planner.Expiry)) {
	parts := func(a aspect, texts []string) []subject {
		return cli.Map(texts, func(text string) subject { return subject{a, planner.Record{Kind: planner.Role, Name: c.Id}, text} })
	}
	// To lack a permission or a role restricts it, as to have a condition does.
	decideOnRestrictions(parts(rolePermission, ids(c.Permissions)), parts(rolePermission, ids(c.RemovedPermissions)), set)
	decideOnRestrictions(parts(includedRole, ids(c.Roles)), parts(includedRole, ids(c.RemovedRoles)), set)
	decideOnRestrictions(parts(roleCondition, c.GetBefore().GetConditions()), parts(roleCondition, c.GetRecord().GetConditions()), set)
	withheld := parts(roleWithheld, []string{"tenant_grantable"})
	switch is, was := c.GetRecord().GetTenantGrantable(), c.GetBefore().GetTenantGrantable(); {
	case was && !is:
		decideOnRestrictions(nil, withheld, set)
	case is && !was:
		decideOnRestrictions(withheld, nil, set)
	}
}

func decideOnRestrictions(before, after []subject, set func(subject, planner.Expiry)) {
	isLifted := map[subject]bool{}
	for _, s := range before {
		isLifted[s] = true
	}
	for _, s := range after {
		if !isLifted[s] {
			set(s, 0)
		}
		delete(isLifted, s)
	}
	for s := range isLifted {
		set(s, planner.Never)
	}
}

func rulesOf(permission string, r *historyv1.Record) (all []subject) {
	for _, required := range r.GetRequirements() {
		all = append(all, subject{Record: planner.Requires(permission, conditions.Requoted(required.Name), required.On)})
	}
	if r.GetReserved() {
		all = append(all, subject{Record: planner.Record{Kind: planner.Reserved, Name: permission}})
	}
	return all
}
