package server

import (
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/fsm"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/rpc"
)

// TestRateLimits: each class of calls has its own limit, which is that of one key. The message names the
// command that raises it.
func TestRateLimits(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.permission("read")
		api.log.put(t, &fsm.SetRateLimits{Limits: fsm.RateLimits{Checks: 3, Management: 2, Bulk: 1}})
		check := &permissionsv1.CheckPermissionRequest{ProjectName: project, PrincipalId: "anna", ResourceUris: []string{"/a"}, Permissions: []string{"read"}}
		large := &permissionsv1.CheckPermissionRequest{ProjectName: project, PrincipalId: "anna", Permissions: []string{"read"},
			ResourceUris: strings.Split(strings.Repeat("/a ", bulkPairs+1), " ")[:bulkPairs+1]}
		key := api.init.CreateOrganisation.Key.String()
		for range 3 {
			do(api, api.Check, check)
		}
		var header metadata.MD
		_, err := api.call(api.ctx, check, grpc.Header(&header))
		wantReason(t, err, "RATE_LIMIT_EXCEEDED", key, "3", "checks", "20")
		if !strings.Contains(rpc.MessageOf(err), "remit limits --key-id "+key+" --checks") {
			t.Errorf("the message is %q", rpc.MessageOf(err))
		}
		wantStrings(t, "Retry-After", header.Get(metadataRetryAfter), "20")
		wantStrings(t, "RateLimit", header.Get(metadataRateLimit), `"checks";r=0;t=20`)
		wantStrings(t, "RateLimit-Policy", header.Get(metadataRateLimitPolicy), `"checks";q=3;w=60`)

		do(api, api.Check, large)
		api.refuse(t, api.ctx, large, "RATE_LIMIT_EXCEEDED", "checks")
		search := "r"
		api.refuse(t, api.ctx, &permissionsv1.ListPermissionsRequest{ProjectName: project, Search: &search}, "RATE_LIMIT_EXCEEDED", "bulk")
		do(api, api.ListPermissions, &permissionsv1.ListPermissionsRequest{ProjectName: project})
		do(api, api.ListRoles, &permissionsv1.ListRolesRequest{ProjectName: project})
		api.refuse(t, api.ctx, &permissionsv1.CreatePermissionRequest{ProjectName: project, Name: "write"}, "RATE_LIMIT_EXCEEDED", "management")

		// Calls that need a cluster key have no limit: one of them raises it.
		for range 5 {
			do(api, api.GetRateLimits, &organisationv1.GetRateLimitsRequest{})
		}
		second := do(api, api.CreateOrganisation, &organisationv1.CreateOrganisationRequest{Name: "acme"})
		if _, err := api.call(withSecret(t.Context(), second.ApiKey.Key), &organisationv1.WhoAmIRequest{}); err != nil {
			t.Errorf("another key: %v", err)
		}
		do(api, api.UpdateRateLimits, &organisationv1.UpdateRateLimitsRequest{KeyId: key, Limits: &organisationv1.RateLimits{Checks: fsm.Unlimited}})
		got := do(api, api.GetRateLimits, &organisationv1.GetRateLimitsRequest{KeyId: key})
		if got.Limits.Checks != fsm.Unlimited || got.Limits.Bulk != 0 || got.Applied.Checks != fsm.Unlimited || got.Applied.Bulk != 1 {
			t.Errorf("the limits of the key are %v", got)
		}
		for range 5 {
			do(api, api.Check, check)
		}
	})
}

// TestReadsOfAPageCountAsChecks: they take the checks that are left, then calls of their own class, and never what a small check needs.
func TestReadsOfAPageCountAsChecks(t *testing.T) {
	const check, question = "AccessService/Filter", `"principalId": "anna", "permission": "write", `
	for _, c := range []struct {
		method, request string
		allowed         int
	}{
		{"AccessService/GetListFilter", question + docsTable, 4 + 2},
		{"AccessService/ListHeldPermissions", `"principalId": "anna", "resourceUri": "/a"`, 4 + 2},
		{"AccessService/ListResources", `"principalId": "anna", "acceptClosedResources": true`, 4 + 2},
		{"PermissionsService/GetUserPermissionsAndRolesOnResource", `"userId": "anna", "resourceUri": "/a"`, 4 + 2},
		{check, question + `"resourceUris": [` + strings.Repeat(`"/a", `, 199) + `"/b"]`, 4/2 + 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newTenantWorld(t, project)
			send := func(method, request string, times int, want string) {
				t.Helper()
				for i := range times {
					if _, err := w.send(w.ctx, method, request); reason.Metadata(err)["class"] != want || (err == nil) != (want == "") {
						t.Fatalf("%s: call %d of %s: got %v, want the limit %q", c.method, i+1, method, err, want)
					}
				}
			}
			const small = question + `"resourceUris": ["/a"]`
			w.log.put(t, &fsm.SetRateLimits{Limits: fsm.RateLimits{Checks: 5, Management: 2, Bulk: 1}})
			send(check, small, 1, "")
			send(c.method, c.request, c.allowed, "")
			send(c.method, c.request, 1, "checks")
			send(check, small, 4, "")
			send(check, small, 1, "checks")
			for _, limits := range []fsm.RateLimits{
				{Checks: fsm.Unlimited, Management: 2, Bulk: 1}, {Checks: 5, Management: fsm.Unlimited, Bulk: fsm.Unlimited},
			} {
				w.log.put(t, &fsm.SetRateLimits{Limits: limits})
				send(c.method, c.request, 10, "")
			}
		})
	}
}

func TestRateLimitsRefused(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		for _, refused := range []struct {
			organisation, key string
			checks            int32
			reason, value     string
		}{
			{"acme", "", 1, "INVALID_ID", "acme"},
			{"", "ci", 1, "INVALID_ID", "ci"},
			{someID, someID, 1, "AMBIGUOUS_LIMIT", ""},
			{someID, "", 1, "ORGANISATION_NOT_FOUND", someID},
			{"", someID, 1, "API_KEY_NOT_FOUND", someID},
			{"", "", -2, "INVALID_RATE_LIMIT", "-2"},
		} {
			api.refuse(t, api.ctx, &organisationv1.UpdateRateLimitsRequest{
				OrganisationId: refused.organisation, KeyId: refused.key, Limits: &organisationv1.RateLimits{Checks: refused.checks},
			}, refused.reason, refused.value)
			if refused.checks > 0 {
				api.refuse(t, api.ctx, &organisationv1.GetRateLimitsRequest{OrganisationId: refused.organisation, KeyId: refused.key}, refused.reason, refused.value)
			}
		}
	})
}
