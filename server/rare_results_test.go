package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/seed"
)

func numberedUser(i int) string { return "user:" + uuid.NewSHA1(uuid.Nil, fmt.Append(nil, i)).String() }

// withLinkedFolders returns a project whose tenants each have a chain of ten linked folders, and a reader on each. Only ada has the
// permission audit, in one tenant. Nobody has the permission purge.
func withLinkedFolders(t *testing.T, tenants int) *apiClient {
	n := newNode(t).ready()
	scope, load := n.scope(), &bulkLoad{node: n}
	read, audit := seed.NewID(), seed.NewID()
	load.add(&fsm.PutPermission{Scope: scope, ID: read, Name: "read"}, 0)
	load.add(&fsm.PutPermission{Scope: scope, ID: audit, Name: "audit"}, 0)
	load.add(&fsm.PutPermission{Scope: scope, ID: seed.NewID(), Name: "purge"}, 0)
	for i := range 10 * tenants {
		folder := func(i int) string { return fmt.Sprintf("/ws/%d/folder/%d", i/10, i%10) }
		load.add(&fsm.PutGrant{Scope: scope, Principal: numberedUser(i), URI: folder(i), Permissions: []fsm.ID{read}}, everyFifthExpires(i))
		if i%10 > 0 {
			load.add(&fsm.LinkResource{Scope: scope, URI: folder(i), Parent: folder(i - 1)}, 0)
		}
	}
	load.add(&fsm.PutGrant{Scope: scope, Principal: "ada", URI: "/ws/1/folder/7", Permissions: []fsm.ID{audit}}, 0)
	load.apply()
	return n.localClient()
}

func TestHoldersOfARarePermissionCostLittle(t *testing.T) {
	const folders = 2000
	api := withLinkedFolders(t, folders/10)
	test := func(permission, below string, maxSteps int64, want ...string) {
		t.Helper()
		req := &accessv1.ListHoldersRequest{ProjectName: project, Permission: permission, ResourceUri: below, IncludeBelow: true, AcceptStops: true}
		var resp *accessv1.ListHoldersResponse
		steps := api.stepsOf(func() { resp = api.respond(req).(*accessv1.ListHoldersResponse) })
		var got []string
		for _, h := range resp.Holders {
			got = append(got, h.ResourceUri)
		}
		if !slices.Equal(got, want) || resp.Pagination.GetNextCursor() != "" || steps > maxSteps {
			t.Errorf("%s below %s: %q in %d steps, want %q", permission, below, got, steps, want)
		}
	}
	testAll := func() {
		t.Helper()
		audited := []string{"/ws/1/folder/7", "/ws/1/folder/8", "/ws/1/folder/9"}
		test("purge", "/", folders)
		test("audit", "/", 2*folders, audited...)
		test("audit", "/ws/1", folders, audited...)
	}
	testAll()
	// With a stop, the list goes through candidates.
	api.log.put(t, &fsm.StopOnResource{Scope: api.scope(), Principal: "eve", URI: "/elsewhere"})
	testAll()
}

func TestFindingEscalationsCostsLittle(t *testing.T) {
	api := withLinkedFolders(t, 200)
	list := func() (found []*historyv1.Event) {
		t.Helper()
		req := &historyv1.ListEventsRequest{ProjectName: project, Escalations: true}
		if steps := api.stepsOf(func() { found = api.respond(req).(*historyv1.ListEventsResponse).Events }); steps > 1000 {
			t.Errorf("%d steps for %d events", steps, len(found))
		}
		return found
	}
	if found := list(); len(found) > 0 {
		t.Errorf("found %v", found)
	}
	sensitive := seed.NewID()
	api.log.put(t, &fsm.PutPermission{Scope: api.scope(), ID: sensitive, Name: "pay", Sensitive: new(true)})
	api.log.put(t, &fsm.PutGrant{Scope: api.scope(), Principal: "ada", URI: "/ws/1", Permissions: []fsm.ID{sensitive}})
	if found := list(); len(found) != 1 || found[0].Changes[0].PrincipalId != "ada" {
		t.Errorf("found %v", found)
	}
}

func TestHintsForAnUnknownUserCostLittle(t *testing.T) {
	api, meant := withLinkedFolders(t, 500), numberedUser(7)
	for name, typed := range map[string]string{
		"upper case":               strings.ToUpper(meant),
		"a leading space":          " " + meant,
		"a typo in the prefix":     "usr" + meant[len("user"):],
		"a typo after the prefix":  "user:x" + meant[len("user:x"):],
		"an extra first character": "user:x" + meant[len("user:"):],
		"several typos at the end": meant[:len(meant)-4] + "xyz",
	} {
		req := &accessv1.ExplainRequest{ProjectName: project, PrincipalId: typed, Permission: "read", ResourceUri: "/ws/0/folder/7"}
		var similar []string
		steps := api.stepsOf(func() { similar = api.respond(req).(*accessv1.ExplainResponse).Denial.GetSimilarPrincipals() })
		if !slices.Equal(similar, []string{meant}) || steps > 30_000 {
			t.Errorf("%s: %q in %d steps", name, similar, steps)
		}
	}

	api.log.put(t, &fsm.PutGroup{Scope: api.scope(), Name: "group:team"})
	api.log.put(t, &fsm.AddMembers{Scope: api.scope(), Group: "group:team", Members: []string{"Ada", "adam"}})
	api.grant("group:design", "/ws/1", []string{"read"}, nil)
	for typed, want := range map[string][]string{
		"group:Design":         {"group:design"},
		strings.ToUpper(meant): {meant}, meant: {meant}, numberedUser(-1): nil, "ADA": {"ada", "Ada"}, "Group:Team": {"group:team"}, "team": nil,
	} {
		req := &accessv1.SearchRequest{ProjectName: project, Search: typed, LookAlikesOnly: true}
		var found *accessv1.SearchResponse
		steps := api.stepsOf(func() { found = api.respond(req).(*accessv1.SearchResponse) })
		if got := slices.Concat(found.Principals, found.Groups); !slices.Equal(got, want) || found.More || steps > 2500 {
			t.Errorf("%q: %q in %d steps, want %q", typed, got, steps, want)
		}
	}
}
