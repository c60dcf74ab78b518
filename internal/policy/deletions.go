package policy

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// deletions are what the changes of a plan delete.
type deletions struct {
	permissions, roles, groups map[string]bool
	// stored has the grants, memberships and limited links that the changes name: true if they are gone in the end.
	stored map[planner.Record]bool
	// count has the other kinds. It includes the grants and memberships that go with a deleted role, permission or group.
	count map[planner.Kind]int
	types int
	// isPartial is whether counting stopped early, with more than enough.
	isPartial bool
}

// limitDeletions fails if a plan deletes more than most things. It counts from the changes, so it works for saved plans too.
func (p *plan) limitDeletions(l looker, most uint) error {
	d := deletionsOf(p.changes)
	if err := d.addDependents(l, most); err != nil {
		return err
	}
	if err := d.addTypes(l, p.changes); err != nil {
		return err
	}
	total, kinds := d.total(), []string{}
	for _, kind := range []struct {
		count int
		name  string
	}{
		{d.count[planner.Grant], "grant"}, {d.count[planner.Membership], "membership"},
		{len(d.roles), "role"}, {len(d.groups), "group"}, {len(d.permissions), "permission"}, {d.types, "type"},
		{d.count[planner.Closed], "closed mark"}, {d.count[planner.Link], "link"}, {d.count[planner.DisplayName], "display name"},
		{d.count[planner.Requirement], "requirement"}, {d.count[planner.Reserved], "reserved mark"}, {d.count[planner.StoppedOn], "stop"},
	} {
		if kind.count > 0 {
			kinds = append(kinds, cli.Count(kind.count, kind.name))
		}
	}
	if uint(total) <= most {
		return nil
	}
	count := cli.Count(total, "deletion")
	if d.isPartial {
		count = "at least " + count
	}
	return &cli.Failure{
		Message: fmt.Sprintf("nothing was changed: %s, more than --max-deletions %d: %s", count, most, strings.Join(kinds, ", ")),
		Hint: "remit diff --prune shows the changes; deleting a role, permission or group also deletes its grants\n" +
			"if others created them, narrow owns in the file; raise --max-deletions only if you intend to delete all of them",
	}
}

func (d *deletions) total() int {
	total := len(d.roles) + len(d.groups) + len(d.permissions) + d.types
	for _, n := range d.count {
		total += n
	}
	return total
}

// deletionsOf counts what changes name. Its roles are ids. An expiry that comes sooner deletes nothing yet.
func deletionsOf(changes []*changesv1.Change) *deletions {
	d := &deletions{
		permissions: map[string]bool{}, roles: map[string]bool{}, groups: map[string]bool{}, stored: map[planner.Record]bool{}, count: map[planner.Kind]int{},
	}
	type grantOrRevoke interface {
		GetUserId() string
		GetEveryone() bool
		GetResourceUri() string
		GetPermissions() []string
		GetRoles() []string
	}
	note := func(g grantOrRevoke, isGone bool) {
		holder := cli.HolderOf(&changesv1.Row{PrincipalId: g.GetUserId(), Everyone: g.GetEveryone()})
		for r := range planner.Grants(holder, g.GetResourceUri(), g.GetPermissions(), g.GetRoles()) {
			d.stored[r] = isGone
		}
	}
	for _, c := range changes {
		switch change := c.Change.(type) {
		case *changesv1.Change_Grant:
			note(change.Grant, false)
		case *changesv1.Change_Revoke:
			if c.Until == nil {
				note(change.Revoke, true)
			}
		case *changesv1.Change_RemoveMembers:
			for _, member := range change.RemoveMembers.GetMembers() {
				if c.Until == nil {
					d.stored[membership(change.RemoveMembers.GetName(), member)] = true
				}
			}
		case *changesv1.Change_DeletePermission:
			d.permissions[change.DeletePermission.GetName()] = true
		case *changesv1.Change_DeleteRole:
			d.roles[change.DeleteRole.GetId()] = true
		case *changesv1.Change_DeleteGroup:
			d.groups[change.DeleteGroup.GetName()] = true
		case *changesv1.Change_OpenResource:
			d.count[planner.Closed]++
		case *changesv1.Change_StartOnResource:
			d.count[planner.StoppedOn]++
		case *changesv1.Change_UpdatePermissionRules:
			rules := change.UpdatePermissionRules
			if d.count[planner.Requirement] += len(rules.GetRemoveRequirements()); rules.Reserved != nil && !*rules.Reserved {
				d.count[planner.Reserved]++
			}
		case *changesv1.Change_UnlinkResource:
			d.count[planner.Link]++
		case *changesv1.Change_DeleteLink:
			r := link(change.DeleteLink.GetResourceUri(), change.DeleteLink.GetParentUri())
			r.HoldersOf, r.UpTo = change.DeleteLink.GetHoldersOf(), change.DeleteLink.GetUpTo()
			d.stored[r] = c.Until == nil
		case *changesv1.Change_SetPrincipalName:
			if change.SetPrincipalName.GetDisplayName() == "" {
				d.count[planner.DisplayName]++
			}
		case *changesv1.Change_SetDisplayName:
			if change.SetDisplayName.GetDisplayName() == "" {
				d.count[planner.DisplayName]++
			}
		}
	}
	for r, isGone := range d.stored {
		if isGone {
			d.count[r.Kind]++
		}
	}
	return d
}

// addTypes counts the stored types that changes leave out.
func (d *deletions) addTypes(l looker, changes []*changesv1.Change) error {
	i := slices.IndexFunc(changes, func(c *changesv1.Change) bool { return c.GetSetResourceTypes().GetResourceTypes() != nil })
	if i < 0 {
		return nil
	}
	if err := l.lookAtTypes(resourceTypes{isDeclared: true}); err != nil {
		return err
	}
	left := typesByName(l.types.schema)
	for _, t := range changes[i].GetSetResourceTypes().GetResourceTypes().GetTypes() {
		delete(left, t.GetName())
	}
	d.types = len(left)
	return nil
}

// addDependents counts the grants, memberships and links that deleted roles, permissions and groups take with them. In a large project,
// it stops once there are more deletions than most.
func (d *deletions) addDependents(l looker, most uint) error {
	spans, err := d.spans(l)
	pages := 0
	count := func(e *stored.Entry) bool {
		r := e.Record
		isGone, isNamed := d.stored[r]
		isDeleted := r.IsRole && d.roles[l.roles[r.Name].GetId()] || !r.IsRole && d.permissions[r.Name]
		if r.Kind == planner.Membership {
			isDeleted = d.groups[r.Name]
		}
		if !isGone && r.Kind != planner.StoppedOn && (isDeleted || d.groups[r.Principal] && !isNamed) {
			d.stored[r] = true // a page can come twice
			d.count[r.Kind]++
		}
		return false
	}
	countLink := func(r planner.Record) {
		if !d.stored[r] && r.UpTo != "" && d.roles[l.roles[r.UpTo].GetId()] {
			d.stored[r] = true
			d.count[planner.Link]++
		}
	}
	isDone := func(answer *changesv1.ExportResponse) (bool, error) {
		pages++
		d.isPartial = pages >= catalogue.SamplePages && uint(d.total()) > most && answer.GetPagination().GetNextCursor() != ""
		return d.isPartial, nil
	}
	for i := 0; i < len(spans) && err == nil && !d.isPartial; i++ {
		top, hasGroups := spans[i].top, len(d.groups) > 0
		_, err = l.export(&changesv1.ExportRequest{ResourceUri: top, GrantsOnly: !hasGroups, NeededOnly: hasGroups && top != "/"}, math.MaxInt, count, isDone)
		if err == nil && len(d.roles) > 0 && l.UsesRequirements && !d.isPartial {
			err = l.eachLimitedLink(top, countLink)
		}
	}
	return api.ExplainLook(err, "--max-deletions counts the grants that are deleted with a role, permission or group: "+
		"it reads all grants in their scope or, if they have none, in the project")
}

// spans returns where the deleted roles, permissions and groups can have grants: in their scopes, or else anywhere.
func (d *deletions) spans(l looker) ([]span, error) {
	var scopes []string
	if len(d.permissions) > 0 {
		scopes = []string{"/"}
	}
	for _, id := range sorted(d.roles) {
		role, err := l.names.Roles.Find(id)
		if err != nil {
			return nil, err
		}
		if role != "" {
			scopes = append(scopes, cmp.Or(l.roles[role].GetScope(), "/"))
		}
	}
	if err := l.names.Groups.FindAll(sorted(d.groups)); err != nil {
		return nil, err
	}
	for group := range d.groups {
		scopes = append(scopes, cmp.Or(l.groups[group].GetScope(), "/"))
	}
	slices.Sort(scopes)
	return subtrees(scopes), nil
}
