package definitions

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/cli"
	"github.com/remit-io/remit/cmd/remit/internal/catalogue"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// deletions are what the changes of a plan delete.
type deletions struct {
	permissions, roles, groups  map[string]bool
	opened, links, displayNames int
	// stored has the grants and memberships that the changes name: true if they are gone in the end.
	stored map[stored]bool
	// grants and memberships count those that are gone in the end, also with a deleted role, permission or group.
	grants, memberships int
	// isPartial is whether counting stopped early, with more than enough.
	isPartial bool
}

// stored is one role or permission of a grant or, without a right, a membership in the group that stands in place of the resource.
type stored struct {
	grantKey
	rightKey
}

// limitDeletions fails if a plan deletes more than most things. It counts from the changes, so it works for saved plans too.
func (p *plan) limitDeletions(l looker, most uint) error {
	d := deletionsOf(p.changes)
	if err := d.addDependents(l, most); err != nil {
		return err
	}
	total, kinds := d.total(), []string{}
	for _, kind := range []struct {
		count int
		name  string
	}{
		{d.grants, "grant"}, {d.memberships, "membership"}, {len(d.roles), "role"}, {len(d.groups), "group"}, {len(d.permissions), "permission"},
		{d.opened, "closed mark"}, {d.links, "link"}, {d.displayNames, "display name"},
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
	return d.grants + d.memberships + len(d.roles) + len(d.groups) + len(d.permissions) + d.opened + d.links + d.displayNames
}

// deletionsOf counts what changes name. Its roles are ids. An expiry that comes sooner deletes nothing yet.
func deletionsOf(changes []*changesv1.Change) *deletions {
	d := &deletions{permissions: map[string]bool{}, roles: map[string]bool{}, groups: map[string]bool{}, stored: map[stored]bool{}}
	type grantOrRevoke interface {
		GetUserId() string
		GetEveryone() bool
		GetResourceUri() string
		GetPermissions() []string
		GetRoles() []string
	}
	note := func(g grantOrRevoke, isGone bool) {
		key := grantKey{cli.HolderOf(&changesv1.Row{PrincipalId: g.GetUserId(), Everyone: g.GetEveryone()}), g.GetResourceUri()}
		for _, right := range rightsOf(g.GetPermissions(), g.GetRoles()) {
			d.stored[stored{key, right}] = isGone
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
					d.stored[stored{grantKey: grantKey{member, change.RemoveMembers.GetName()}}] = true
				}
			}
		case *changesv1.Change_DeletePermission:
			d.permissions[change.DeletePermission.GetName()] = true
		case *changesv1.Change_DeleteRole:
			d.roles[change.DeleteRole.GetId()] = true
		case *changesv1.Change_DeleteGroup:
			d.groups[change.DeleteGroup.GetName()] = true
		case *changesv1.Change_OpenResource:
			d.opened++
		case *changesv1.Change_UnlinkResource:
			d.links++
		case *changesv1.Change_SetDisplayName:
			if change.SetDisplayName.GetDisplayName() == "" {
				d.displayNames++
			}
		}
	}
	for what, isGone := range d.stored {
		switch {
		case isGone && what.name == "":
			d.memberships++
		case isGone:
			d.grants++
		}
	}
	return d
}

func rightsOf(permissions, roles []string) (all []rightKey) {
	for _, permission := range permissions {
		all = append(all, rightKey{permission, false})
	}
	for _, role := range roles {
		all = append(all, rightKey{role, true})
	}
	return all
}

// addDependents counts the grants and memberships that deleted roles, permissions and groups take with them. In a large project, it
// stops once there are more deletions than most.
func (d *deletions) addDependents(l looker, most uint) error {
	spans, err := d.spans(l)
	seen, pages := map[stored]bool{}, 0
	count := func(what stored, into *int) {
		if !seen[what] {
			seen[what] = true
			*into++
		}
	}
	take := func(answer *changesv1.ExportResponse) (isDone bool, err error) {
		for _, row := range answer.GetRows() {
			holder := cli.HolderOf(row)
			if what := (stored{grantKey: grantKey{holder, row.GetGroup()}}); what.resource != "" && (d.groups[what.resource] || d.groups[holder]) && !d.stored[what] {
				count(what, &d.memberships)
			}
			for _, right := range rightsOf(row.GetPermissions(), row.GetRoles()) {
				what := stored{grantKey{holder, row.GetResourceUri()}, right}
				isGone, isNamed := d.stored[what]
				isDeleted := right.isRole && d.roles[l.roles[right.name].GetId()] || !right.isRole && d.permissions[right.name]
				if !isGone && (isDeleted || d.groups[holder] && !isNamed) {
					count(what, &d.grants)
				}
			}
		}
		pages++
		d.isPartial = pages >= catalogue.SamplePages && uint(d.total()) > most && answer.GetPagination().GetNextCursor() != ""
		return d.isPartial, nil
	}
	for i := 0; i < len(spans) && err == nil && !d.isPartial; i++ {
		top, hasGroups := spans[i].top, len(d.groups) > 0
		_, err = l.export(&changesv1.ExportRequest{ResourceUri: top, GrantsOnly: !hasGroups, NeededOnly: hasGroups && top != "/"}, math.MaxInt, take)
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
