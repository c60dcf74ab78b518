package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/seed"
)

// exportInWords returns the parts of an export that are not empty.
func exportInWords(e *changesv1.ExportResponse) string {
	var all []string
	add := func(part string, names ...string) {
		for _, name := range names {
			all = append(all, part+" "+name)
		}
	}
	add("stopped", e.Restrictions.GetStoppedPrincipals()...)
	add("conditional", e.Restrictions.GetConditionalRoles()...)
	for _, p := range e.Definitions.GetPermissions() {
		add("permission", p.Name)
	}
	for _, r := range e.Definitions.GetRoles() {
		add("role", r.Name)
	}
	for _, r := range e.Definitions.GetScopedRoles() {
		add("role", fmt.Sprint(r.Role.Name, " in ", r.Scope, " ", r.Role.IncludedRoles.Roles, r.Conditions))
	}
	for _, g := range e.Definitions.GetGroups() {
		add("group", g.Name)
	}
	for _, g := range e.Definitions.GetScopedGroups() {
		add("group", g.Group.Name+" in "+g.Scope)
	}
	add("closed", e.Definitions.GetClosedResources()...)
	for _, r := range e.Rows {
		add(r.PrincipalId, r.ResourceUri+r.Group)
	}
	return strings.Join(all, "; ")
}

// The export of a tenant has its roles and groups and what these need, and nothing of another tenant, whatever the size of its pages.
func TestExportOfATenant(t *testing.T) {
	api := newNode(t).ready().localClient()
	for _, name := range []string{"read", "write", "unused"} {
		api.permission(name)
	}
	api.role("viewer", "read")
	api.role("unused", "unused")
	team := teamOf(api)
	team.create("group:support", "sam")
	team.create("group:unused", "uma")
	for _, ws := range []string{"/ws/1", "/ws/1-b", "/ws/10"} {
		member, idle := "anna"+ws[4:], "idle"+ws[4:]
		api.apply(
			changeWith(&accessv1.CreateScopedRoleRequest{
				Scope: ws, Name: "editor", Permissions: []string{"write"}, IncludedRoles: &permissionsv1.IncludedRoles{Roles: []string{"viewer"}},
			}),
			changeWith(&accessv1.CreateScopedRoleRequest{Scope: ws, Name: "payer"}),
			changeWith(&accessv1.SetRoleConditionsRequest{Role: "payer@" + ws, Conditions: []string{"amount <= 5"}}),
			changeWith(&accessv1.CreateScopedGroupRequest{Scope: ws, Name: "group:idle"}),
			changeWith(&accessv1.AddGroupMembersRequest{Name: "group:idle@" + ws, Members: []string{idle}}),
			changeWith(&changesv1.CloseResourceRequest{ResourceUri: ws + "/pay"}),
			grantOf("zoe", ws, "editor@"+ws), grantOf(member, ws+"/pay", "viewer"), grantOf("group:support", ws, "viewer"),
		)
		api.log.put(t, &fsm.Stop{Scope: api.scope(), Principal: idle})
	}
	const grants, members = "anna1 /ws/1/pay; group:support /ws/1; zoe /ws/1; ", "idle1 group:idle@/ws/1"
	for _, c := range []struct {
		req  *changesv1.ExportRequest
		want string
	}{
		{&changesv1.ExportRequest{}, "stopped idle1; conditional payer@/ws/1; " + grants + members},
		{&changesv1.ExportRequest{WithDefinitions: true}, "stopped idle1; permission read; permission write; role viewer; " +
			"role editor@/ws/1 in /ws/1 [viewer] []; role payer@/ws/1 in /ws/1 [] [amount <= 5]; group group:support; group group:idle@/ws/1 in /ws/1; " +
			"closed /ws/1/pay; " + grants + "sam group:support; " + members},
		{&changesv1.ExportRequest{ClosedOnly: true}, "closed /ws/1/pay"},
		{&changesv1.ExportRequest{GrantsOnly: true}, "group:support /ws/1; zoe /ws/1; anna1 /ws/1/pay"},
	} {
		c.req.ResourceUri, c.req.AcceptRestrictions = "/ws/1", true
		for _, limit := range []int32{1, 1000} {
			if e := api.exportAll(c.req, limit); exportInWords(e) != c.want || !e.GetUsesScopes() {
				t.Errorf("%v:\n got %s\nwant %s", c.req, exportInWords(e), c.want)
			}
		}
	}
	wantReason(t, api.exportError(&changesv1.ExportRequest{ProjectName: project, GrantsOnly: true, ClosedOnly: true}), "FIELDS_EXCLUSIVE")
}

// Without scopes, the export of a resource has all definitions, unless the request asks for fewer.
func TestExportNeededOnly(t *testing.T) {
	api := newNode(t).ready().localClient()
	small(api)
	teamOf(api).create("group:unused", "uma")
	api.apply(changeWith(&permissionsv1.CreateRoleRequest{Name: "plain@/project/1/a"}))
	const grants = "anna /project/1/a; ben /project/1/a"
	for neededOnly, want := range map[bool]string{
		false: "permission document.read; permission document.write; role editor; role plain@/project/1/a; role reader; group group:unused; " + grants + "; uma group:unused",
		true:  "permission document.read; role reader; " + grants,
	} {
		e := api.exportAll(&changesv1.ExportRequest{ResourceUri: "/project/1/a", WithDefinitions: true, NeededOnly: neededOnly}, 2)
		if exportInWords(e) != want || e.UsesScopes != nil {
			t.Errorf("needed only: %t\n got %s\nwant %s", neededOnly, exportInWords(e), want)
		}
	}
}

// A subtree is sorted once, and not for each page.
func TestExportPagesInLinearTime(t *testing.T) {
	const principals = 1000
	n := newNode(t).ready()
	api, load, read := n.localClient(), &bulkLoad{node: n}, seed.NewID()
	load.add(&fsm.PutPermission{Scope: n.scope(), ID: read, Name: "read"}, 0)
	for i := range principals {
		load.add(&fsm.PutGrant{Scope: n.scope(), Principal: fmt.Sprint("u", i), URI: fmt.Sprint("/t/", principals-i), Permissions: []fsm.ID{read}}, 0)
	}
	load.apply()
	var whole, paged []string
	once, inPages := n.stepsOf(func() { whole = api.export("/t", 1000) }), n.stepsOf(func() { paged = api.export("/t", 20) })
	if len(whole) != principals || !slices.IsSorted(whole) || !slices.Equal(paged, whole) || inPages > 2*once {
		t.Errorf("%d rows in %d steps, and %d rows in %d steps by pages", len(whole), once, len(paged), inPages)
	}
}
