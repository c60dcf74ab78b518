package server

import (
	"fmt"
	"runtime"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/seed"
)

// allocationsOf counts those of work that cannot be repeated.
func allocationsOf(work func()) int64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	work()
	runtime.ReadMemStats(&after)
	return int64(after.Mallocs - before.Mallocs)
}

// withLinkedTenants adds to withTenants a mapping, and a limited link in each tenant.
func withLinkedTenants(t *testing.T, tenants int) *apiClient {
	api := withTenants(t, tenants)
	api.apply(changeWith(&changesv1.SetCursorRequest{Name: "mapping-app", Value: "1"}))
	do(api, api.mappings().SetMapping, wikiRegistration())
	var all []*changesv1.Change
	for tenant := range tenants {
		ws := fmt.Sprint("/ws/", tenant)
		link := &changesv1.PutLinkRequest{ResourceUri: ws + "/shared", ParentUri: ws + "/folder/1", UpTo: new("r2@" + ws)}
		all = append(all, changeWith(link))
	}
	api.apply(all...)
	return api
}

// TestWritesForOneTenant_Long is TestWorkForOneTenant_Long for writes that have looked at other tenants.
func TestWritesForOneTenant_Long(t *testing.T) {
	testsize.Slow(t)
	small, large := withLinkedTenants(t, 12), withLinkedTenants(t, 600)
	for name, prepare := range map[string]func(*apiClient) proto.Message{
		"undelete a scoped role": func(api *apiClient) proto.Message {
			role := do(api, api.GetRole, &permissionsv1.GetRoleRequest{ProjectName: project, Id: "r2@/ws/1"})
			api.apply(changeWith(&permissionsv1.DeleteRoleRequest{Id: role.Id}))
			return &changesv1.UndeleteRequest{ProjectName: project, Id: role.Id}
		},
		"preview the invalidation of a key": func(api *apiClient) proto.Message {
			key := do(api, api.CreateAPIKey, &organisationv1.CreateAPIKeyRequest{ProjectName: project, Name: "tenant"}).ApiKey
			change := changeWith(&organisationv1.InvalidateAPIKeyRequest{Id: key.Id})
			return &changesv1.ApplyRequest{ProjectName: project, Changes: []*changesv1.Change{change}, DryRun: true}
		},
	} {
		var allocations [2]int64
		for i, api := range []*apiClient{small, large} {
			api.respond(prepare(api)) // the first call of a kind fills caches
			req := prepare(api)
			allocations[i] = allocationsOf(func() { api.respond(req) })
		}
		t.Logf("%s: %d allocations", name, allocations)
		if allocations[1] > 2*allocations[0] {
			t.Errorf("%s: %d allocations in the small project and the large one", name, allocations)
		}
	}
}

// withLargeFolder returns a client of a project with scopes and a mapping, in which anna has so many grants below /ws/1/old.
func withLargeFolder(t *testing.T, grants int) *apiClient {
	api := withLinkedTenants(t, 2)
	load := &bulkLoad{node: api.node}
	read, _ := api.view().Project.Permission("read")
	for i := range grants {
		load.add(&fsm.PutGrant{Scope: api.scope(), Principal: "anna", URI: fmt.Sprintf("/ws/1/old/%06d", i), Permissions: []fsm.ID{read.ID}}, 0)
	}
	load.apply()
	return api
}

// Only the first page of a move or removal looks at the later ones, so all pages together cost what they change.
func TestPagedWritesAreLinear_Long(t *testing.T) {
	testsize.Slow(t)
	const few, many = 2000, 16_000
	for name, req := range map[string]proto.Message{
		"move":   &changesv1.MoveResourceRequest{ProjectName: project, ResourceUri: "/ws/1/old", NewResourceUri: "/ws/1/new"},
		"remove": &changesv1.RemoveResourceRequest{ProjectName: project, ResourceUri: "/ws/1/old"},
		"revoke": &changesv1.ApplyRequest{
			ProjectName: project, RevokeAll: &changesv1.RevokeAll{PrincipalId: "anna", ResourceUri: "/ws/1/old", Below: true},
		},
	} {
		var perGrant [2]int64
		for i, grants := range []int{few, many} {
			api := withLargeFolder(t, grants)
			allocations := allocationsOf(func() {
				for hasMore(api.respond(req)) {
					api.grant("ben", "/elsewhere/"+seed.NewID().String(), []string{"read"}, nil)
				}
			})
			perGrant[i] = allocations / int64(grants)
			if api.allowed("anna", fmt.Sprintf("/ws/1/old/%06d", grants-1), "read") {
				t.Errorf("%s: the last grant is still there", name)
			}
		}
		t.Logf("%s: %d allocations for each grant", name, perGrant)
		if 4*perGrant[1] > 5*perGrant[0] {
			t.Errorf("%s: %d allocations for each of %d and %d grants", name, perGrant, few, many)
		}
	}
}

func hasMore(resp proto.Message) bool {
	if applied, isApply := resp.(*changesv1.ApplyResponse); isApply {
		return applied.GetMoreToRevoke()
	}
	return resp.(interface{ GetMore() bool }).GetMore()
}

// A removal that was undone starts over, so it fails before its first page if a later one has a mapped record.
func TestRemovalLooksAheadAgainAfterAnUndo(t *testing.T) {
	w := mappedWorld{withLargeFolder(t, 2500)}
	remove := &changesv1.RemoveResourceRequest{ProjectName: project, ResourceUri: "/ws/1"}
	do(w.apiClient, w.changes().RemoveResource, remove)
	w.undo(w.revision(), false)
	w.deliver(viewerJSON("ben", "/ws/1/page/1"))
	before := w.revision()
	_, err := w.changes().RemoveResource(w.ctx, remove)
	wantMapped(t, err)
	if w.revision() != before {
		t.Error("a page was removed")
	}
}

// A requirement that is checked on the tenant does not make a preview compare each linked resource, unless one is in another tenant.
func TestPreviewAboveManyLinks(t *testing.T) {
	const children = 1000
	api := newNode(t).ready().localClient()
	api.permission("read")
	api.permission("member")
	api.role("viewer", "read")
	api.role("guest", "member")
	all := []*changesv1.Change{
		changeWith(&accessv1.UpdatePermissionRulesRequest{Permission: "read", AddRequirements: requirementsOf("member on /ws/*")}),
		grantOf("anna", "/ws/1", "guest"), grantOf("ben", "/ws/2", "guest"),
	}
	for i := range children {
		all = append(all, changeWith(&changesv1.LinkResourceRequest{ResourceUri: fmt.Sprint("/ws/1/page/", i), ParentUri: "/ws/1/space"}))
	}
	api.apply(all...)
	gains := func(user string) (uris []string) {
		for _, d := range api.preview(grantOf(user, "/ws/1/space", "viewer")).Differences {
			uris = append(uris, d.ResourceUri)
		}
		return uris
	}
	var found []string
	within := allocationsOf(func() { found = gains("anna") })
	if got := fmt.Sprint(found, gains("ben")); got != "[/ws/1/space] []" {
		t.Errorf("anna and ben gain on %s", got)
	}
	api.apply(changeWith(&changesv1.LinkResourceRequest{ResourceUri: "/ws/2/shared", ParentUri: "/ws/1/page/7"}))
	across := allocationsOf(func() { found = gains("anna") })
	if got := fmt.Sprint(found, gains("ben")); got != "[/ws/1/space] [/ws/2/shared]" {
		t.Errorf("with a link from another tenant, anna and ben gain on %s", got)
	}
	t.Logf("%d and %d allocations", within, across)
	if 2*within > across {
		t.Errorf("%d allocations with links in one tenant, and %d with one from another", within, across)
	}
}

// A transaction copies a part of the index once, however many of its links it removes.
func TestUnlinkingCostsNoMoreThanLinking(t *testing.T) {
	relay := newTestRelay(newNode(t).ready().localClient())
	links, unlinks := pageLinks(2000)
	linking := allocationsOf(func() { relay.send(links) })
	unlinking := allocationsOf(func() { relay.send(unlinks) })
	t.Logf("%d and %d allocations", linking, unlinking)
	if unlinking > linking || relay.view().Project.LinkCount() > 0 {
		t.Errorf("%d allocations to link, and %d to unlink all but %d", linking, unlinking, relay.view().Project.LinkCount())
	}
}
