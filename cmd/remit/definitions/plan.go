package definitions

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/cmd/remit/cli"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A plan is what makes a project what a file says.
type plan struct {
	project string
	token   string   // of the state that was compared
	lines   []string // for people
	changes []*changesv1.Change
	// staged are the same changes in an order that is safe to interrupt, if one call has no room for them.
	staged []*changesv1.Change
	// strays is how many of the first changes delete stray groups.
	strays int
	// edited and deleted are the existing roles whose permissions change, and those that are deleted.
	edited, deleted []string
	isSaved         bool // whether it comes from a file that remit diff --out wrote
	// moved has the resources that both lose and gain a parent.
	moved map[string]bool
}

func (p *plan) say(format string, args ...any) {
	p.lines = append(p.lines, fmt.Sprintf(format, args...))
}

func (p *plan) sayAll(lines []string) { p.lines = append(p.lines, lines...) }

func (p *plan) change(c *changesv1.Change) { p.changes = append(p.changes, c) }

// newPlan compares a file with a project. Each change can use what those before it create, so what others name comes first, and
// deletions come last.
func newPlan(f *file, now *project, prune bool, today time.Time) *plan {
	p := &plan{token: now.token}
	for _, group := range slices.Sorted(maps.Keys(now.strays)) {
		p.deleteStray(group, now)
	}
	p.strays = len(p.changes)
	for _, wanted := range f.permissions {
		p.permission(wanted, now.permissions[wanted.text])
	}
	var limiting []*changesv1.Change // once other roles do not include them any more
	roles := compareRoles(f, now)
	for _, compared := range roles {
		limiting = append(limiting, p.role(compared)...)
	}
	var joining []*changesv1.Change // once others have left: a group cannot be in one that is in it
	for _, wanted := range f.groups {
		joining = append(joining, p.group(wanted, now, today)...)
	}
	p.changes = append(p.changes, joining...)
	for _, c := range f.closed { // before somebody gets something above it
		if !now.closed[c.text] {
			p.say("+ closed %s", cli.Name(c.text))
			p.change(&changesv1.Change{Change: &changesv1.Change_CloseResource{CloseResource: &changesv1.CloseResourceRequest{ResourceUri: c.text}}})
		}
	}
	for _, wanted := range f.grants {
		key := grantKey{wanted.principal.text, wanted.resource.text}
		p.grant(key, wanted.rights, now.grants[key], today)
	}
	p.links(f, now, prune)
	p.displayNames(f, now, prune)
	if prune {
		p.prune(f, now, today)
	}
	p.changes = append(p.changes, limiting...)
	if calls(p.changes) > 1 {
		p.staged = p.inStages(roles, f.definesAllItGives())
	}
	return p
}

func (p *plan) permission(wanted permission, now *permissionsv1.Permission) {
	request := &permissionsv1.CreatePermissionRequest{Name: wanted.text, Description: wanted.description}
	var differs []string
	if now.GetDescription() != wanted.description {
		differs = append(differs, "description")
	}
	if now.GetSensitive() != wanted.sensitive {
		request.Sensitive = &wanted.sensitive
		differs = append(differs, fmt.Sprintf("sensitive: %t", wanted.sensitive))
	}
	switch {
	case now == nil:
		p.say("+ permission %s", cli.Name(wanted.text))
	case len(differs) > 0:
		p.say("~ permission %s: %s", cli.Name(wanted.text), strings.Join(differs, ", "))
	default:
		return
	}
	p.change(&changesv1.Change{Change: &changesv1.Change_CreatePermission{CreatePermission: request}})
}

// group compares a group. It returns the changes that add members.
func (p *plan) group(wanted group, now *project, today time.Time) (joining []*changesv1.Change) {
	exists := now.groups[wanted.text]
	switch {
	case exists == nil:
		p.say("+ %s", cli.Name(wanted.text))
	case exists.GetDescription() != wanted.description:
		p.say("~ %s: description", cli.Name(wanted.text))
	}
	if exists == nil || exists.GetDescription() != wanted.description {
		p.change(wanted.put())
	}
	if !wanted.hasMembers {
		return nil
	}
	ends := map[string]time.Time{}
	for _, m := range wanted.members {
		if !isOver(m.until, today) {
			ends[m.text] = m.until
		}
	}
	return p.members(wanted.text, now.members[wanted.text], ends)
}

// put returns the change that creates a group, or replaces its description.
func (g group) put() *changesv1.Change {
	if g.scope != "" {
		return &changesv1.Change{Change: &changesv1.Change_CreateScopedGroup{CreateScopedGroup: &accessv1.CreateScopedGroupRequest{
			Scope: g.scope, Name: shortName(g.text, g.scope), Description: g.description,
		}}}
	}
	return &changesv1.Change{Change: &changesv1.Change_CreateGroup{CreateGroup: &accessv1.CreateGroupRequest{Name: g.text, Description: g.description}}}
}

// members compares the members of a group. It returns the changes that add some.
func (p *plan) members(group string, now, wanted map[string]time.Time) (joining []*changesv1.Change) {
	all := compare(now, wanted, func(member string) string { return cli.Name(member) + " in " + cli.Name(group) })
	p.sayAll(lines(all))
	for until, members := range together(all, true) {
		p.change(&changesv1.Change{Until: until, Change: &changesv1.Change_RemoveMembers{
			RemoveMembers: &accessv1.RemoveGroupMembersRequest{Name: group, Members: members},
		}})
	}
	for until, members := range together(all, false) {
		joining = append(joining, &changesv1.Change{Until: until, Change: &changesv1.Change_AddMembers{
			AddMembers: &accessv1.AddGroupMembersRequest{Name: group, Members: members},
		}})
	}
	return joining
}

func (p *plan) grant(key grantKey, rights []right, now map[rightKey]time.Time, today time.Time) {
	ends := map[rightKey]time.Time{}
	for _, r := range rights {
		if !isOver(r.until, today) {
			ends[rightKey{r.text, r.isRole}] = r.until
		}
	}
	all := compare(now, ends, func(r rightKey) string {
		kind := "permission "
		if r.isRole {
			kind = "role "
		}
		return cli.Holder(key.principal).String() + ": " + kind + cli.Name(r.name) + " on " + cli.Name(key.resource)
	})
	p.sayAll(lines(all))
	p.changeGrant(key, all)
}

func (p *plan) changeGrant(key grantKey, all []difference[rightKey]) {
	who := cli.Holder(key.principal)
	for until, rights := range together(all, true) {
		permissions, roles := split(rights)
		p.change(&changesv1.Change{Until: until, Change: &changesv1.Change_Revoke{
			Revoke: &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{
				UserId: who.GetPrincipalId(), Everyone: who.GetEveryone(), ResourceUri: key.resource, Permissions: permissions, Roles: roles,
			},
		}})
	}
	for until, rights := range together(all, false) {
		permissions, roles := split(rights)
		p.change(&changesv1.Change{Until: until, Change: &changesv1.Change_Grant{
			Grant: &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
				UserId: who.GetPrincipalId(), Everyone: who.GetEveryone(), ResourceUri: key.resource, Permissions: permissions, Roles: roles,
			},
		}})
	}
}

func split(rights []rightKey) (permissions, roles []string) {
	for _, r := range rights {
		if r.isRole {
			roles = append(roles, r.name)
		} else {
			permissions = append(permissions, r.name)
		}
	}
	return permissions, roles
}
