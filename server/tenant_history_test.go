package server

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/seed"
)

type (
	tenantList = historyv1.ListTenantEventsRequest
	tenantPoll = historyv1.PollTenantEventsRequest
)

// tenantEvents returns all pages, oldest first, and the position of the first.
func (api *apiClient) tenantEvents(req *tenantList) (all []*historyv1.TenantEvent, position string) {
	api.t.Helper()
	req.ProjectName, req.Pagination = project, &paginationv1.PaginationRequest{Limit: new(int32(4))}
	for {
		page := do(api, historyv1.NewHistoryServiceClient(api.conn).ListTenantEvents, req)
		if all = append(all, page.Events...); position == "" {
			position = page.Position
		}
		if req.Pagination.Cursor = &page.Pagination.NextCursor; page.Pagination.NextCursor == "" {
			slices.Reverse(all)
			return all, position
		}
	}
}

func (api *apiClient) pollTenants(ctx context.Context, req *tenantPoll) (*historyv1.PollTenantEventsResponse, error) {
	req.ProjectName = project
	return historyv1.NewHistoryServiceClient(api.conn).PollTenantEvents(ctx, req)
}

// applyFor applies changes, given as JSON, on behalf of a person.
func (api *apiClient) applyFor(person, changes string) {
	api.t.Helper()
	req := &changesv1.ApplyRequest{}
	if err := protojson.Unmarshal([]byte(`{"changes": [`+changes+`]}`), req); err != nil {
		api.t.Fatal(err)
	}
	req.ProjectName, req.OnBehalfOf, req.Reason, req.Operation = project, person, "secret reason", "secret operation"
	do(api, changesv1.NewChangesServiceClient(api.conn).Apply, req)
}

func tenantLines(events []*historyv1.TenantEvent) (lines []string) {
	for _, e := range events {
		for _, c := range e.Changes {
			words := []string{e.OnBehalfOf + ":", c.Action.String(), c.Type.String(), c.PrincipalId, c.Record.GetName(), c.ResourceUri}
			if c.Type == historyv1.RecordType_LINK {
				words = append(words, "->", c.Record.GetParentUri())
			}
			if c.Cause != nil {
				words = append(words, fmt.Sprintf("(%s>%s)", c.Cause.From, c.Cause.To))
			}
			lines = append(lines, strings.Join(strings.Fields(strings.Join(words, " ")), " "))
		}
	}
	return lines
}

func TestTenantHistory(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		grant := func(who, on string) string {
			return fmt.Sprintf(`{"grant": {"user_id": %q, "resource_uri": %q, "roles": ["viewer"]}}`, who, on)
		}
		api.permission("read")
		api.role("viewer", "read")
		api.applyFor("secret-staff", grant("secret-staff", "/")+","+grant("secret-staff", "/ws/*")+","+grant("secret-staff", "/ws/*/a")+
			`, {"stop_principal": {"principal_id": "secret-spammer"}}, {"create_group": {"name": "group:support"}},
			{"add_members": {"name": "group:support", "members": ["secret-staff"]}}`)
		api.applyFor("ann", `{"create_scoped_role": {"name": "critic", "scope": "/ws/1", "permissions": ["read"]}},
			{"create_scoped_group": {"name": "group:eng", "scope": "/ws/1"}}, {"create_scoped_group": {"name": "group:secret", "scope": "/ws/10"}},
			{"add_members": {"name": "group:eng@/ws/1", "members": ["ben"]}}, `+grant("secret-user", "/ws/10/secret")+","+grant("ben", "/ws/1/*/b"))
		api.applyFor("ann", `{"add_members": {"name": "group:eng@/ws/1", "members": ["group:support"]}}`)
		api.applyFor("ann", `{"close_resource": {"resource_uri": "/ws/1/hr"}}, {"stop_on_resource": {"principal_id": "eve", "resource_uri": "/ws/1"}}`)
		api.applyFor("ann", grant("cat", "/ws/1/out"))
		api.applyFor("ann", `{"move_resource": {"resource_uri": "/ws/1/out", "new_resource_uri": "/ws/10/secret-in"}}`)
		api.applyFor("ann", `{"link_resource": {"resource_uri": "/ws/1/doc", "parent_uri": "/ws/10/secret"}},
			{"link_resource": {"resource_uri": "/ws/10/secret-doc", "parent_uri": "/ws/1/f"}}`)
		api.applyFor("secret-user", `{"remove_resource": {"resource_uri": "/ws/10/secret"}}`)
		api.applyFor("ann", `{"remove_resource": {"resource_uri": "/ws/1/f"}}`)
		api.applyFor("ops", `{"delete_group": {"name": "group:support"}}`)

		all, position := api.tenantEvents(&tenantList{Tenant: "/ws/1"})
		lines := []string{
			"ann: CREATED ROLE critic@/ws/1", "ann: CREATED GROUP group:eng@/ws/1", "ann: GRANTED MEMBERSHIP ben group:eng@/ws/1", "ann: GRANTED GRANT ben /ws/1/*/b",
			"ann: GRANTED MEMBERSHIP group:support group:eng@/ws/1", "ann: CLOSED RESOURCE /ws/1/hr", "ann: STOPPED RESOURCE_STOP eve /ws/1",
			"ann: GRANTED GRANT cat /ws/1/out", "ann: REVOKED GRANT cat /ws/1/out (/ws/1/out>)",
			"ann: LINKED LINK /ws/1/doc ->", "ann: LINKED LINK -> /ws/1/f", ": UNLINKED LINK /ws/1/doc -> (>)", "ann: UNLINKED LINK -> /ws/1/f (/ws/1/f>)",
			"ops: REVOKED MEMBERSHIP group:support group:eng@/ws/1",
		}
		wantStrings(t, "the view", tenantLines(all), lines...)
		for _, hidden := range []string{"secret", "/ws/10", "root", project, api.org(), api.rootCaller().id.String()} {
			if strings.Contains(fmt.Sprint(all), hidden) {
				t.Errorf("the view has %q: %v", hidden, all)
			}
		}
		for req, want := range map[*tenantList][]int{
			{PrincipalId: "ben"}: {2, 3}, {PrincipalId: "group:eng@/ws/1"}: {1, 2, 4, 13}, {ResourceUri: "/ws/1/f"}: {10, 12}, {Role: "critic@/ws/1"}: {0},
			{Role: "viewer", PrincipalId: "cat"}: {7, 8}, {Permission: "read"}: {0}, {OnBehalfOf: "ops"}: {13},
			{OnBehalfOf: "secret-user"}: nil, {PrincipalId: "secret-staff"}: nil, {ResourceUri: "/ws/10"}: nil, {Escalations: true}: nil,
			{Until: all[0].Time}: nil, {Since: &timestamppb.Timestamp{Seconds: 1 << 35}}: nil,
		} {
			req.Tenant = "/ws/1"
			got, _ := api.tenantEvents(req)
			var wanted []string
			for _, i := range want {
				wanted = append(wanted, lines[i])
			}
			wantStrings(t, fmt.Sprint(req), tenantLines(got), wanted...)
		}
		if cut, _ := api.tenantEvents(&tenantList{Tenant: "/ws/1", MaxChanges: 1}); len(cut[0].Changes) != 1 || cut[0].OmittedChanges != 3 {
			t.Errorf("with max_changes: %v", cut[0])
		}

		// A watch goes on where the list ends, and hears of a restore whatever its filter is.
		operator := api.client(serviceName) // REST has no backups
		snapshot := operator.save()
		api.applyFor("dan", grant("dan", "/ws/2")+","+grant("dan", "/ws/1"))
		next, err := api.pollTenants(api.ctx, &tenantPoll{Tenant: "/ws/1", After: position})
		if wantStrings(t, "after the list", tenantLines(next.GetEvents()), "dan: GRANTED GRANT dan /ws/1"); err != nil {
			t.Fatal(err)
		}
		api.applyFor("secret-user", `{"remove_principal": {"principal_id": "dan"}}`)
		next, err = api.pollTenants(api.ctx, &tenantPoll{Tenant: "/ws/1", After: next.Position})
		if wantStrings(t, "after a removal", tenantLines(next.GetEvents()), ": REVOKED GRANT dan /ws/1 (dan>)"); err != nil {
			t.Fatal(err)
		}
		if _, err := operator.commit(operator.begin(snapshot, 1<<19), snapshot); err != nil {
			t.Fatal(err)
		}
		next, err = api.pollTenants(api.ctx, &tenantPoll{TenantPattern: "/ws/*", After: next.Position, OnBehalfOf: "x", PrincipalId: "x"})
		if wantStrings(t, "after a restore", tenantLines(next.GetEvents()), ": RESTORED BACKUP"); err != nil {
			t.Fatal(err)
		}
	})
}

func TestTenantHistoryRejects(t *testing.T) {
	w := newScopedTenants(t)
	w.create(1)
	for req, reason := range map[*tenantPoll]string{
		{}: "INVALID_TENANT", {Tenant: "/"}: "INVALID_TENANT", {Tenant: "/ws/"}: "INVALID_TENANT", {TenantPattern: "/"}: "INVALID_TENANT",
		{Tenant: "/ws/1", TenantPattern: "/ws/*"}: "INVALID_TENANT", {Tenant: "/ws/*"}: "INVALID_RESOURCE_URI", {Tenant: "/ws/1/../2"}: "INVALID_RESOURCE_URI",
		{Tenant: "/ws/1", After: "x"}: "INVALID_POSITION",
	} {
		_, err := w.pollTenants(w.ctx, req)
		wantReason(t, err, reason)
	}
	_, err := w.history.ListTenantEvents(w.ctx, &tenantList{ProjectName: fsm.BuiltInProject, Tenant: "/organisation"})
	wantReason(t, err, "INVALID_TENANT")

	for on, allowed := range map[string][3]bool{"": {true, true, true}, "/resource/ws/*": {true, true, true}, "/resource/ws/1": {true, false, false}} {
		key := w.keyHolding(project, w.uri("/project/"+project+on), "audit.get")
		for i, req := range []*tenantPoll{{Tenant: "/ws/1"}, {Tenant: "/ws/10"}, {TenantPattern: "/ws/*"}} {
			req.After = w.server.pipeline.States.TokenOf(w.store.State())
			w.grant(seed.NewID().String(), "/ws/1", []string{"read"}, nil)
			w.grant(seed.NewID().String(), "/ws/10", []string{"read"}, nil)
			if _, err := w.pollTenants(key.ctx, req); !allowed[i] {
				wantReason(t, err, "PERMISSION_MISSING")
			} else if err != nil {
				t.Errorf("audit.get on %q, {%v}: %v", on, req, err)
			}
		}
	}

	_, position := w.tenantEvents(&tenantList{Tenant: "/ws/1"})
	w.log.put(t, &fsm.SetHistoryLimits{Limits: fsm.HistoryLimits{Bytes: 1 << 20}})
	for i := range 1200 {
		w.log.put(t, &fsm.PutPermission{Scope: w.scope, Name: "read", Description: fmt.Sprint(strings.Repeat("x", 1000), i)})
	}
	_, err = w.pollTenants(w.ctx, &tenantPoll{Tenant: "/ws/1", After: position})
	wantReason(t, err, "HISTORY_NOT_KEPT")
	if page := do(w.apiClient, w.history.ListTenantEvents, &tenantList{ProjectName: project, Tenant: "/ws/1"}); len(page.Events) > 0 || page.Begins == nil {
		t.Errorf("the list does not report the gap: %v", page)
	}
}

// Replaying a tenant's view of a random history gives its grants. The view names no other tenant, and is its part of the stream of all.
func TestTenantHistoryIsComplete(t *testing.T) {
	for seed := range testsize.Of[uint64](1, 20) {
		w := newScopedTenants(t)
		w.writeRandom(rand.New(rand.NewPCG(seed, 84)), 150)
		w.log.put(t, &fsm.DeleteGroup{Scope: w.scope, Name: "group:shared"})
		w.grant("last", "/ws/last", []string{"read"}, nil)
		streamed, ids := map[string][]*historyv1.TenantEvent{}, map[string]bool{}
		stream, err := w.history.WatchTenantEvents(w.ctx, &historyv1.WatchTenantEventsRequest{ProjectName: project, TenantPattern: "/ws/*", FromOldest: true})
		for err == nil && streamed["/ws/last"] == nil {
			var batch *historyv1.WatchTenantEventsResponse
			batch, err = stream.Recv()
			for _, e := range batch.GetEvents() {
				if ids[e.Id] {
					t.Fatalf("seed %d: the ID of %v is not unique", seed, e)
				}
				streamed[e.Tenant], ids[e.Id] = append(streamed[e.Tenant], e), true
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		for i := range randomTenants {
			tenant := fmt.Sprint("/ws/", i)
			listed, _ := w.tenantEvents(&tenantList{Tenant: tenant})
			if !slices.EqualFunc(listed, streamed[tenant], func(a, b *historyv1.TenantEvent) bool { return proto.Equal(a, b) }) {
				t.Errorf("seed %d: %s has %d events in the list, and %d or others in the stream", seed, tenant, len(listed), len(streamed[tenant]))
			}
			for _, named := range regexp.MustCompile(`/ws/\d+`).FindAllString(fmt.Sprint(listed), -1) {
				if named != tenant {
					t.Fatalf("seed %d: the view of %s names %s", seed, tenant, named)
				}
			}
			replayed, stored := map[string]bool{}, map[string]bool{}
			for _, e := range listed {
				for _, c := range e.Changes {
					for _, role := range c.Roles {
						if key := c.PrincipalId + " " + c.ResourceUri + " " + role.Name; c.Action == historyv1.Action_GRANTED {
							replayed[key] = true
						} else {
							delete(replayed, key)
						}
					}
				}
			}
			for _, row := range w.exportAll(&changesv1.ExportRequest{GrantsOnly: true, ResourceUri: tenant}, 1000).Rows {
				for _, role := range row.Roles {
					if index.Covers(tenant, row.ResourceUri) {
						stored[row.PrincipalId+" "+row.ResourceUri+" "+role] = true
					}
				}
			}
			if len(stored) == 0 || !maps.Equal(replayed, stored) {
				t.Errorf("seed %d: the view of %s leads to %v, but it has %v", seed, tenant, replayed, stored)
			}
		}
	}
}

// A page or a poll costs the same among few and many tenants, also where one import has changed them all.
func TestTenantHistoryCost(t *testing.T) {
	var steps [2][2]int64
	for i, tenants := range []int{20, testsize.Of(2000, 100_000)} {
		n := newNode(t).ready()
		scope, load, read := n.scope(), &bulkLoad{node: n}, seed.NewID()
		load.add(&fsm.PutPermission{Scope: scope, ID: read, Name: "read"}, 0)
		for first := 0; first < tenants; first += 2000 {
			all := &fsm.ChangeGrants{Scope: scope, Rights: []fsm.SharedRights{{Permissions: []fsm.ID{read}}}}
			for tenant := first; tenant < min(first+2000, tenants); tenant++ {
				ws := fmt.Sprint("/ws/", tenant)
				load.add(&fsm.PutScopedGroup{Scope: scope, Name: "group:eng@" + ws}, 0)
				load.add(&fsm.PutGrant{Scope: scope, Principal: "ann", URI: ws + "/a", Permissions: []fsm.ID{read}}, 0)
				all.Grants = append(all.Grants, fsm.GrantChange{Principal: "support", URI: ws})
			}
			load.add(all, 0)
		}
		load.apply()
		api := n.localClient()
		steps[i][0] = api.stepsOf(func() {
			if all, _ := api.tenantEvents(&tenantList{Tenant: "/ws/1"}); len(all) != 3 {
				t.Errorf("listed %v", all)
			}
		})
		steps[i][1] = api.stepsOf(func() {
			if resp, err := api.pollTenants(api.ctx, &tenantPoll{Tenant: "/ws/1", FromOldest: true}); len(resp.GetEvents()) != 3 {
				t.Errorf("polled %v: %v", resp, err)
			}
		})
	}
	if t.Logf("steps of a page and a poll, among few and many: %v", steps); steps[0][0] == 0 || steps[1][0] > 2*steps[0][0] || steps[1][1] > 2*steps[0][1] {
		t.Error("they cost more among many tenants")
	}
}

// The events of a write that changes many tenants come in several batches, each once.
func TestTenantWatchSplitsAnEntry(t *testing.T) {
	w := newScopedTenants(t)
	w.grant("ann", "/ws/first", []string{"read"}, nil)
	many := &fsm.ChangeGrants{Scope: w.scope, Rights: []fsm.SharedRights{{Roles: []fsm.ID{w.role}}}}
	for tenant := range 2100 {
		many.Grants = append(many.Grants, fsm.GrantChange{Principal: "support", URI: fmt.Sprint("/ws/", tenant)})
	}
	w.log.put(t, many)
	w.grant("ann", "/ws/last", []string{"read"}, nil)
	stream, err := w.history.WatchTenantEvents(w.ctx, &historyv1.WatchTenantEventsRequest{ProjectName: project, TenantPattern: "/ws/*", FromOldest: true})
	if err != nil {
		t.Fatal(err)
	}
	polled, streamed := map[string]int{}, map[string]int{}
	for after := ""; polled["/ws/last"] == 0; {
		resp, err := w.pollTenants(w.ctx, &tenantPoll{TenantPattern: "/ws/*", FromOldest: true, After: after})
		if after = resp.GetPosition(); err != nil || len(resp.Events) > 1000 {
			t.Fatalf("%d events: %v", len(resp.GetEvents()), err)
		}
		for _, e := range resp.Events {
			polled[e.Tenant]++
		}
	}
	for streamed["/ws/last"] == 0 {
		resp, err := stream.Recv()
		if err != nil || len(resp.Events) > 1000 {
			t.Fatalf("%d events: %v", len(resp.GetEvents()), err)
		}
		for _, e := range resp.Events {
			streamed[e.Tenant]++
		}
	}
	if len(polled) != 2102 || slices.Max(slices.Collect(maps.Values(polled))) != 1 || !maps.Equal(polled, streamed) {
		t.Errorf("%d tenants were polled and %d streamed, or some twice", len(polled), len(streamed))
	}
}
