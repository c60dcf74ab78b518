package fsmtest

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/remit-io/remit/fsm"
)

// A TenantWriter draws commands for a few tenants. Some of them fail.
type TenantWriter struct {
	*rand.Rand
	scope fsm.Scope
}

const writtenTenants = 12

var writtenPermission, writtenRole = ID{0xa0}, ID{0xa1}

// NewTenantWriter creates a role and a group for each tenant, with or without scopes.
func NewTenantWriter(m *Machine, r *rand.Rand, scoped bool) TenantWriter {
	w := TenantWriter{r, m.Scope}
	m.Must(&fsm.PutPermission{Scope: w.scope, ID: writtenPermission, Name: "written"})
	m.Must(&fsm.PutRole{Scope: w.scope, ID: writtenRole, Name: "standard"})
	m.Must(&fsm.PutGroup{Scope: w.scope, Name: "group:shared"})
	for t := range writtenTenants {
		role := fsm.PutRole{Scope: w.scope, ID: ID{0xb0, byte(t)}, Name: fmt.Sprint("r@/ws/", t), Includes: &fsm.IncludedRoles{}}
		group := fsm.PutGroup{Scope: w.scope, Name: fmt.Sprint("group:g@/ws/", t)}
		if scoped {
			m.Apply((*fsm.PutScopedRole)(&role), (*fsm.PutScopedGroup)(&group))
		} else {
			m.Apply(&role, &group)
		}
	}
	return w
}

func (w TenantWriter) path(t int) string {
	return fmt.Sprintf([]string{"/ws/%d", "/ws/%d/a", "/ws/%d/a/b", "/ws/%d/c", "/ws/%d/*/b", "/ws/%d/1/2/3/4/5/6/7/8/9"}[w.IntN(6)], t)
}

func (w TenantWriter) grant(t int) (principal, uri string, roles []ID) {
	principal = []string{fmt.Sprint("group:g@/ws/", t), "group:shared", fsm.Everyone, fmt.Sprint("user", w.IntN(40))}[min(w.IntN(8), 3)]
	if w.IntN(40) == 0 {
		return principal, []string{"/", "/ws", "/ws/*/a"}[w.IntN(3)], []ID{writtenRole}
	}
	return principal, w.path(t), []ID{[]ID{writtenRole, {0xb0, byte(t)}}[w.IntN(2)]}
}

// Command draws the next command.
func (w TenantWriter) Command() fsm.Body {
	t := w.IntN(writtenTenants)
	principal, uri, roles := w.grant(t)
	user, plain := fmt.Sprint("user", w.IntN(40)), strings.ReplaceAll(uri, "*", "a")
	group := []string{fmt.Sprint("group:g@/ws/", t), "group:shared"}[w.IntN(5)/4]
	switch w.IntN(16) {
	case 0:
		many := &fsm.ChangeGrants{Scope: w.scope}
		for range 20 + w.IntN(80) {
			if principal, uri, roles := w.grant(w.IntN(writtenTenants)); !fsm.IsGroup(principal) || strings.Count(uri, "/") > 2 && uri != "/ws/*/a" {
				many.Rights = append(many.Rights, fsm.SharedRights{Roles: roles, Until: int64(w.IntN(3)) * 1_000_000})
				many.Grants = append(many.Grants, fsm.GrantChange{Principal: principal, URI: uri, Rights: len(many.Rights) - 1})
			}
		}
		return many
	case 1:
		return &fsm.Transaction{Parts: []*fsm.Command{
			{Body: &fsm.RemoveResource{Scope: w.scope, URI: fmt.Sprintf("/ws/%d/a", t)}},
			{Body: &fsm.RemovePrincipal{Scope: w.scope, Principal: user}},
			{Body: &fsm.RemoveResource{Scope: w.scope, URI: fmt.Sprintf("/ws/%d/1", t)}},
		}}
	case 2:
		return &fsm.MoveResource{Scope: w.scope, From: plain, To: fmt.Sprintf("/ws/%d/moved%d", t, w.IntN(99))}
	case 3:
		return &fsm.RemovePrincipalFrom{Scope: w.scope, Principal: user, URI: plain}
	case 4, 5:
		return &fsm.AddMembers{Scope: w.scope, Group: group, Members: []string{[]string{user, "group:shared"}[w.IntN(6)/5]}}
	case 6:
		return &fsm.RemoveMembers{Scope: w.scope, Group: group, Members: []string{user}}
	case 7, 8:
		return &fsm.CloseResource{Scope: w.scope, URI: plain, Opened: w.IntN(2) == 0}
	case 9:
		role := &fsm.UpdateRole{Scope: w.scope, ID: ID{0xb0, byte(t)}, Name: fmt.Sprint("r@/ws/", t), Permissions: []ID{writtenPermission}[:w.IntN(2)]}
		if w.IntN(8) == 0 {
			role.ID, role.Name = writtenRole, "standard"
		}
		return role
	case 10:
		return &fsm.Stop{Scope: w.scope, Principal: user, Started: w.IntN(2) == 0}
	case 11:
		return &fsm.Revoke{Scope: w.scope, Principal: principal, URI: uri, Roles: roles}
	}
	return &fsm.PutGrant{Scope: w.scope, Principal: principal, URI: uri, Roles: roles}
}
