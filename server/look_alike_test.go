package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/rpc"
)

// TestSearchTakesLookAlikes: a search finds a name however its letters were typed.
func TestSearchTakesLookAlikes(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.role("\u0430dmin")
		api.role("Administrator")
		api.role("Иван")
		api.role("Cafe\u0301 Z")
		api.role("Café A")
		api.role("Anna\u00a0Berg")
		api.role("한국어")
		api.role("Łukasz Weiß")
		for search, want := range map[string][]string{
			// Many keyboards lack accents. Who types one means it.
			"cafe": {"Cafe\u0301 Z", "Café A"}, "lukasz weiss": {"Łukasz Weiß"}, "łu": {"Łukasz Weiß"}, "ádmin": nil,
			// As pasted from a text, or from the command line.
			" Anna Berg ": {"Anna\u00a0Berg"}, "“Anna Berg”": {"Anna\u00a0Berg"}, "'Łukasz Weiß'": {"Łukasz Weiß"}, "'": nil, "''": nil,
			"café": {"Cafe\u0301 Z", "Café A"}, "CAFE\u0301": {"Cafe\u0301 Z", "Café A"}, "anna berg": {"Anna\u00a0Berg"}, "\u1112\u1161\u11ab": {"한국어"},
			"admin": {"Administrator", "\u0430dmin"}, "АDMINI": {"Administrator"}, "ИВ": {"Иван"}} {
			wantStrings(t, search, rolesNamed(do(api, api.ListRoles, &permissionsv1.ListRolesRequest{ProjectName: project, Search: &search})), want...)
		}
	})
}

func rolesNamed(r *permissionsv1.ListRolesResponse) (names []string) {
	for _, role := range r.Roles {
		names = append(names, role.Name)
	}
	return names
}

func TestResourcesThatLookAlike(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.permission("read")
		for _, uri := range []string{"/project", "/project/456/documents/1", "/project/456/documents/2", "/project/456/documents-old", "/project/*/invoices", "/Team"} {
			api.grant("usr_1", uri, []string{"read"}, nil)
		}
		ask := func(api *apiClient, uri string) []string {
			return do(api, api.GetUserPermissionsAndRolesOnResource, &permissionsv1.GetUserPermissionsAndRolesOnResourceRequest{
				ProjectName: project, UserId: "usr_2", ResourceUri: uri, IncludeLookAlikes: true,
			}).LookAlikes
		}
		for uri, want := range map[string][]string{
			"/":                          nil,
			"/project":                   nil,
			"/project/457":               nil,
			"/Project/456":               {"/project"},
			"/project/456/Documents/1":   {"/project/456/documents"},
			"/project/456/documents /1/": {"/project/456/documents"},
			"/project/456/documents/3":   nil,
			"/project/456/documents-Old": {"/project/456/documents-old"},
			"/project/*/Invoices":        {"/project/*/invoices"},
			"/\u0442eam":                 {"/Team"},
		} {
			wantStrings(t, uri, ask(api, uri), want...)
		}

		for i := range 2 * maxLookAlikes {
			api.grant("usr_1", "/Many"+strings.Repeat(" ", i), []string{"read"}, nil)
		}
		if got := ask(api, "/many"); len(got) != maxLookAlikes {
			t.Errorf("%d resources look alike, want the first %d", len(got), maxLookAlikes)
		}

		// Who may not ask about a resource does not learn of it.
		elsewhere := api.as(api.keyHolding(project, api.uri("/project/"+project+"/resource/Project"), "principal.assignment.get"))
		wantStrings(t, "for a key that may ask about /Project alone", ask(elsewhere, "/Project/456"))
		if got := api.held("usr_1", "/Project", false).LookAlikes; len(got) > 0 {
			t.Errorf("answered unasked: %v", got)
		}
	})
}

func TestAssignmentsBelow(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.permission("read")
		for _, uri := range []string{"/", "/project", "/project/456", "/project/456/a", "/project/4567", "/project/*/b", "/*"} {
			api.grant("usr_1", uri, []string{"read"}, nil)
		}
		for uri, want := range map[string][]string{
			"/project/456/": {"/project/*/b", "/project/456", "/project/456/a"},
			"/project":      {"/*", "/project", "/project/*/b", "/project/456", "/project/456/a", "/project/4567"},
			"/other":        {"/*"},
		} {
			var got []string
			for _, a := range do(api, api.GetAllAssignmentsForPrincipal, &permissionsv1.GetAllAssignmentsForPrincipalRequest{
				ProjectName: project, PrincipalId: "usr_1", Below: uri,
			}).Assignments {
				got = append(got, a.ResourceUri)
			}
			wantStrings(t, "below "+uri, got, want...)
		}
	})
}

func TestCountGrants(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.permission("read")
		api.permission("write")
		api.role("reader", "read")
		api.role("editor", "read", "write")
		api.grant("usr_1", "/a", []string{"read"}, []string{"reader", "editor"})
		api.grant("usr_1", "/b", nil, []string{"editor"})
		api.grant("usr_2", "/b", []string{"read"}, nil)
		for i := range 100 { // so much that it lies elsewhere
			api.grant("service:ci", fmt.Sprintf("/project/%d/documents", i), nil, []string{"reader"})
		}
		for role, want := range map[string]int64{"reader": 101, "editor": 2} {
			got := do(api, api.GetRole, &permissionsv1.GetRoleRequest{ProjectName: project, Id: role, CountGrants: true})
			if got.Grants == nil || *got.Grants != want || got.MoreGrants == nil || *got.MoreGrants {
				t.Errorf("role %s: %v, want %d grants", role, got, want)
			}
		}
		for permission, want := range map[string]int64{"read": 103, "write": 2} {
			got := do(api, api.GetPermission, &permissionsv1.GetPermissionRequest{ProjectName: project, Name: permission, CountGrants: true})
			if got.Grants == nil || *got.Grants != want || got.MoreGrants == nil || *got.MoreGrants {
				t.Errorf("permission %s: %v, want %d grants", permission, got, want)
			}
		}
		if got := do(api, api.GetRole, &permissionsv1.GetRoleRequest{ProjectName: project, Id: "reader"}); got.Grants != nil || got.MoreGrants != nil {
			t.Errorf("counted unasked: %v", got)
		}
	})
}

// TestCountOfTooManyGrants: what one read may look at is the most that is counted.
func TestCountOfTooManyGrants(t *testing.T) {
	n := newNode(t).ready()
	var all []fsm.ID
	for i := range 1000 {
		all = append(all, fsm.ID{1, byte(i), byte(i >> 8)})
		n.log.put(t, &fsm.PutPermission{Scope: n.scope(), ID: all[i], Name: fmt.Sprint("p", i)})
	}
	n.log.put(t, &fsm.PutGrant{Scope: n.scope(), Principal: "usr_1", URI: "/", Permissions: all})
	c, err := rpc.CallWith(n.init.KeyHash, n.store.State())
	if err != nil {
		t.Fatal(err)
	}
	grants, more, err := n.server.pipeline.Reader.CountGrants(t.Context(), c, n.view(), "", func(p *fsm.Project) (count int) {
		first, _ := p.Permission("p0")
		for range rpc.MaxSteps / 1000 {
			count += p.PermissionGrants(first)
		}
		return count
	})
	if err != nil || !*more || *grants < rpc.MaxSteps/1000/4 || *grants >= rpc.MaxSteps/1000 {
		t.Errorf("counted %v, more: %v, error %v", grants, more, err)
	}
}

// TestNamesInAnyLanguage: such names work in every call that has them in its path, and reasons have lines.
func TestNamesInAnyLanguage(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.permission("read")
		for _, name := range []string{"می\u200cخواهم", "ශ්\u200dරී ලංකා", "\U0001f469\u200d\U0001f4bb", "葛\U000e0100城", " ", "3/4"} {
			do(api, api.CreateRole, &permissionsv1.CreateRoleRequest{
				ProjectName: project, Name: name, Permissions: []string{"read"}, Description: "one\r\ntwo", Reason: "✔\ufe0f one\r\n\ttwo",
			})
			role := do(api, api.GetRole, &permissionsv1.GetRoleRequest{ProjectName: project, Id: name})
			if role.Name != name || role.Description != "one\ntwo" {
				t.Errorf("%q is %v", name, role)
			}
			event := api.events(api.ctx, &historyv1.ListEventsRequest{})[0]
			if event.Reason != "✔\ufe0f one\n\ttwo" {
				t.Errorf("the reason is %q", event.Reason)
			}
			api.grant(name, "/"+name, nil, []string{name})
			api.allowed(name, "/"+name+"/x", "read")
			if held := api.held(name, "/"+name, false); len(held.Roles) != 1 {
				t.Errorf("%q has %v", name, held)
			}
			do(api, api.DeleteRole, &permissionsv1.DeleteRoleRequest{ProjectName: project, Id: name})
		}
	})
}
