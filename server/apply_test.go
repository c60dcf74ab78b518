package server

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	usagev1 "github.com/remit-io/remit/proto/usage/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/internal/api/changes"
	"github.com/remit-io/remit/server/internal/ratelimit"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/seed"
)

func grantOf(principal, uri, role string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_Grant{Grant: &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
		UserId: principal, ResourceUri: uri, Roles: []string{role},
	}}}
}

// Changes that are made together see each other, have one revision, and are all made or none.
func TestApply(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		client := changesv1.NewChangesServiceClient(api.conn)
		request := &changesv1.ApplyRequest{ProjectName: project, Reason: "a new team", Changes: []*changesv1.Change{
			{Change: &changesv1.Change_CreatePermission{CreatePermission: &permissionsv1.CreatePermissionRequest{Name: "document.read"}}},
			{Change: &changesv1.Change_CreateRole{CreateRole: &permissionsv1.CreateRoleRequest{Name: "reader", Permissions: []string{"document.read"}}}},
			grantOf("group:team", "/project/1", "reader"),
			{Change: &changesv1.Change_CreateGroup{CreateGroup: &accessv1.CreateGroupRequest{Name: "group:team"}}},
			{Change: &changesv1.Change_AddMembers{AddMembers: &accessv1.AddGroupMembersRequest{Name: "group:team", Members: []string{"anna", "ben"}}}},
		}}
		resp, err := client.Apply(api.ctx, request)
		if err != nil {
			t.Fatal(err)
		}
		if events := api.events(api.ctx, &historyv1.ListEventsRequest{ProjectName: project}); len(events) != 2 || events[0].Call != "Apply" || len(resp.Results) != 5 {
			t.Errorf("the changes have %d results, and the history has %v", len(resp.Results), events)
		}
		if role := resp.Results[1].GetCreateRole(); role.GetName() != "reader" || len(role.GetPermissions()) != 1 || role.Token != resp.Token {
			t.Errorf("the role is answered as %v", role)
		}
		if resp.Results[4].GetAddMembers().GetAdded() != 2 {
			t.Errorf("the members are answered as %v", resp.Results[4])
		}
		if !api.allowed("anna", "/project/1/x", "document.read") {
			t.Error("anna may not read")
		}

		digest := api.store.State().Digest()
		_, err = client.Apply(api.ctx, &changesv1.ApplyRequest{ProjectName: project, Changes: []*changesv1.Change{
			grantOf("carl", "/project/1", "reader"), grantOf("carl", "/project/1", "writer"), grantOf("dora", "/project/1", "reader"),
		}})
		wantReason(t, err, "ROLE_NOT_FOUND", "2", "writer")
		if api.store.State().Digest() != digest {
			t.Error("changes of which one failed left something")
		}
	})
}

// What a change gives ends when it says, and the cluster ends it.
func TestEnds_Long(t *testing.T) {
	testsize.Slow(t)
	everyProtocolInBubble(t, func(t *testing.T, api *apiClient) {
		api.permission("document.read")
		api.role("reader", "document.read")
		client := changesv1.NewChangesServiceClient(api.conn)
		change := grantOf("anna", "/project/1", "reader")
		end := time.Now().Add(1500 * time.Millisecond).Truncate(time.Millisecond)
		change.Until = new(end.Format(time.RFC3339Nano))
		resp, err := client.Apply(api.ctx, &changesv1.ApplyRequest{ProjectName: project, Changes: []*changesv1.Change{change}})
		if err != nil {
			t.Fatal(err)
		}
		if got := resp.Results[0].GetGrant(); !got.GetChanged() || !got.Until.AsTime().Equal(end) {
			t.Errorf("it ends at %v, want %v", got, end)
		}
		allowed := func() bool { return api.allowed("anna", "/project/1/x", "document.read") }
		if !allowed() {
			t.Error("anna may not read yet")
		}
		await(t, "the end of the grant", func() bool { return !allowed() })
		if late := time.Since(end); late < 0 || late > time.Second {
			t.Errorf("it ended %v late", late)
		}
	})
}

// A dry run says who would gain and who would lose what, and changes nothing.
func TestDryRun(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		small(api)
		client := changesv1.NewChangesServiceClient(api.conn)
		digest := api.store.State().Digest()
		resp, err := client.Apply(api.ctx, &changesv1.ApplyRequest{ProjectName: project, DryRun: true, Changes: []*changesv1.Change{
			{Change: &changesv1.Change_DeletePermission{DeletePermission: &permissionsv1.DeletePermissionRequest{Name: "document.write"}}},
			grantOf("dora", "/project/2", "reader"),
		}})
		if err != nil {
			t.Fatal(err)
		}
		var said []string
		for _, d := range resp.Effect.Differences {
			said = append(said, fmt.Sprint(d.PrincipalId, " ", d.Permission, " ", d.ResourceUri, " ", d.Gained))
		}
		wantStrings(t, "the effect", said, "anna document.write /project/1 false", "dora document.read /project/2 true")
		if e := resp.Effect; e.Gaining != 1 || e.Losing != 1 || e.More || e.Pagination.NextCursor != "" {
			t.Errorf("the effect is %v", e)
		}
		resp, err = client.Apply(api.ctx, &changesv1.ApplyRequest{ProjectName: project, DryRun: true, Changes: []*changesv1.Change{
			changeWith(&permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{Everyone: true, ResourceUri: "/project/1", Roles: []string{"reader"}}),
			changeWith(&changesv1.CloseResourceRequest{ResourceUri: "/project/1/a"}),
		}})
		if err != nil {
			t.Fatal(err)
		}
		said = nil
		for _, d := range resp.Effect.Differences {
			said = append(said, fmt.Sprint(d.PrincipalId, d.Everyone, " ", d.Permission, " ", d.ResourceUri, " ", d.Gained))
		}
		wantStrings(t, "the effect on everyone", said,
			"annafalse document.write /project/1/a false", // she can still read it, as everyone
			"benfalse document.read /project/1 true", "carlfalse document.read /project/1 true", "true document.read /project/1 true")
		if e := resp.Effect; e.Gaining != 3 || e.Losing != 1 || !e.EveryoneGains || e.EveryoneLoses {
			t.Errorf("the effect on everyone is %v", e)
		}
		if api.store.State().Digest() != digest {
			t.Error("a dry run changed something")
		}
	})
}

// A removal that has to be called again takes more than its dry run shows, which says so.
func TestDryRunOfALargeRemoval(t *testing.T) {
	api := newNode(t).run().client(serviceName)
	small(api)
	var grants []*changesv1.Change
	for i := range 1001 {
		grants = append(grants, grantOf(fmt.Sprint("user-", i), "/many", "reader"))
	}
	api.apply(grants[:1000]...)
	remove := &changesv1.Change{Change: &changesv1.Change_RemoveResource{RemoveResource: &changesv1.RemoveResourceRequest{ResourceUri: "/many"}}}
	for _, want := range []bool{false, true} {
		tried, err := changesv1.NewChangesServiceClient(api.conn).Apply(api.ctx, &changesv1.ApplyRequest{
			ProjectName: project, Changes: []*changesv1.Change{remove}, DryRun: true,
		})
		if err != nil || tried.Effect.Losing != 1000 || tried.Effect.More != want || !tried.Effect.GetOnlyRemoves() || tried.Effect.GetOnlyAdds() {
			t.Errorf("%d lose access, more: %v, %v", tried.GetEffect().GetLosing(), tried.GetEffect().GetMore(), err)
		}
		api.apply(grants[1000])
	}
}

// Who lists the groups of a member sees when each membership ends.
func TestEndsOfGroups(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		end := time.Now().Add(time.Hour).Truncate(time.Millisecond)
		addTo := func(group string, until *string) *changesv1.Change {
			return &changesv1.Change{Until: until, Change: &changesv1.Change_AddMembers{AddMembers: &accessv1.AddGroupMembersRequest{Name: group, Members: []string{"anna"}}}}
		}
		_, err := changesv1.NewChangesServiceClient(api.conn).Apply(api.ctx, &changesv1.ApplyRequest{ProjectName: project, Changes: []*changesv1.Change{
			{Change: &changesv1.Change_CreateGroup{CreateGroup: &accessv1.CreateGroupRequest{Name: "group:guests"}}},
			{Change: &changesv1.Change_CreateGroup{CreateGroup: &accessv1.CreateGroupRequest{Name: "group:team"}}},
			addTo("group:guests", new(end.Format(time.RFC3339Nano))), addTo("group:team", nil),
		}})
		if err != nil {
			t.Fatal(err)
		}
		resp, err := accessv1.NewAccessServiceClient(api.conn).ListGroups(api.ctx, &accessv1.ListGroupsRequest{ProjectName: project, Member: "anna"})
		if err != nil {
			t.Fatal(err)
		}
		if g := resp.Groups; len(g) != 2 || !g[0].Until.AsTime().Equal(end) || g[1].Until != nil {
			t.Errorf("anna is in %v, want an end at %v of the first alone", g, end)
		}
	})
}

// TestApplyAgain: changes that come again under their request id are made once. One is answered as before; of several, the state does
// not know the results.
func TestApplyAgain(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.sample()
		client := changesv1.NewChangesServiceClient(api.conn)
		one := &changesv1.ApplyRequest{ProjectName: project, Changes: []*changesv1.Change{
			changeWith(&permissionsv1.CreateRoleRequest{Name: "new", Permissions: []string{"read"}}),
		}}
		several := &changesv1.ApplyRequest{ProjectName: project, Changes: []*changesv1.Change{grantOf("ben", "/b", "viewer"), grantOf("carl", "/b", "viewer")}}
		for n, req := range []*changesv1.ApplyRequest{one, several} {
			ctx := api.rootCaller().withID(t, n+1)
			first, err := client.Apply(ctx, req)
			if err != nil {
				t.Fatal(err)
			}
			api.revoke("ben", "/b", nil, []string{"viewer"}) // which stays
			before := api.store.State()
			want := proto.Clone(first).(*changesv1.ApplyResponse)
			if n == 1 {
				want.Results = nil
			}
			again, err := client.Apply(ctx, req)
			if err != nil {
				t.Fatal(err)
			}
			wantEqual(t, again, want)
			other := proto.Clone(req).(*changesv1.ApplyRequest)
			other.Changes[0].Until = new("2030-01-01")
			_, err = client.Apply(ctx, other)
			wantReason(t, err, "REQUEST_ID_REUSED")
			_, err = client.Apply(ctx, &changesv1.ApplyRequest{ProjectName: project, Changes: []*changesv1.Change{{}}})
			wantReason(t, err, "REQUEST_ID_REUSED")
			if !sameContent(before, api.store.State()) {
				t.Error("a repetition did something")
			}
		}

		// A refusal in the log is one change's, too, and comes again. If all are grants, it does not say which one.
		for id, refused := range []*changesv1.ApplyRequest{several, {ProjectName: project, Changes: append(several.Changes[:1:1], changeWith(&accessv1.CreateGroupRequest{Name: "group:other"}))}} {
			ctx := api.rootCaller().withID(t, 9+id)
			role := must(api.view().Project.Role("viewer"))
			api.onceBefore([]fsm.Kind{fsm.KindChangeGrants, fsm.KindTransaction}[id], func() {
				api.log.put(t, &fsm.DeleteRole{Scope: api.scope(), ID: role.ID})
			})
			for range 2 {
				_, err := client.Apply(ctx, refused)
				wantReason(t, err, "ROLE_NOT_FOUND", []string{role.ID.String(), "1"}[id])
			}
			api.role("viewer", "read")
		}
	})
}

// TestLostAnswerOfApply: the answer of the leader is lost, and the changes are made once all the same.
func TestLostAnswerOfApply(t *testing.T) {
	t.Parallel()
	everyFollower(t, func(t *testing.T, f *follower, api *apiClient) {
		api.sample()
		other := f.leader.localClient()
		f.losing(2, func() { other.revoke("ben", "/b", nil, []string{"viewer"}) })
		if answer := api.apply(grantOf("ben", "/b", "viewer"), grantOf("carl", "/b", "viewer")); len(answer.Results) != 0 || answer.Token == "" {
			t.Errorf("the answer is %v", answer)
		}
		if api.allowed("ben", "/b", "read") || !api.allowed("carl", "/b", "read") {
			t.Error("the second attempt granted again what had been revoked")
		}
		until := grantOf("ben", "/b", "viewer")
		until.Until = new("1h")
		f.losing(1, nil)
		if got := api.apply(until).Results[0].GetGrant(); got == nil || got.Changed != nil || got.Until == nil {
			t.Errorf("the answer of one is %v", got)
		}
	})
}

// Grants are one command, whenever each of them ends. An empty end is none.
func TestApplyManyEnds(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.sample()
		isOne := false
		api.onceBefore(fsm.KindChangeGrants, func() { isOne = true })
		changes, first := make([]*changesv1.Change, changes.MaxShared+2), time.Now().AddDate(1, 0, 0).UTC().Truncate(time.Second)
		for i := range changes {
			changes[i] = grantOf(fmt.Sprint("user-", i), "/b", "viewer")
			if i > 0 {
				changes[i].Until = new(first.Add(time.Duration(i) * time.Second).Format(time.RFC3339))
			}
		}
		api.apply(changes...)
		p := api.view().Project
		role := must(p.Role("viewer"))
		for i := range changes {
			want := int64(0)
			if i > 0 {
				want = first.Add(time.Duration(i) * time.Second).UnixMilli()
			}
			if got := p.RoleEnd(fmt.Sprint("user-", i), "/b", role); got != want {
				t.Fatalf("grant %d ends at %d, want %d", i, got, want)
			}
		}
		if !isOne {
			t.Error("the grants are not one command")
		}
		empty := grantOf("zoe", "/b", "viewer")
		empty.Until = new("")
		_, err := api.tryToApply(grantOf("ben", "/b", "viewer"), empty)
		wantReason(t, err, "INVALID_END", "2")
	})
}

// TestApplyRaces: somebody else creates the same role a moment before. Then the changes are about that one.
func TestApplyRaces(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.sample()
		first := seed.NewID()
		api.onceBefore(fsm.KindTransaction, func() { api.log.put(t, &fsm.PutRole{Scope: api.scope(), ID: first, Name: "new"}) })
		answer := api.apply(changeWith(&permissionsv1.CreateRoleRequest{Name: "new", Permissions: []string{"read"}}), grantOf("ben", "/b", "new"))
		if id := answer.Results[0].GetCreateRole().GetId(); id != first.String() || !api.allowed("ben", "/b", "read") {
			t.Errorf("the role is answered as %s, want %s", id, first)
		}
		// Of two who grant the same, one changed something.
		role := must(api.view().Project.Role("new")).ID
		api.onceBefore(fsm.KindChangeGrants, func() {
			api.log.put(t, &fsm.PutGrant{Scope: api.scope(), Principal: "carl", URI: "/c", Roles: []fsm.ID{role}})
		})
		answer = api.apply(grantOf("carl", "/c", "new"), grantOf("dora", "/c", "new"))
		if answer.Results[0].GetGrant().GetChanged() || !answer.Results[1].GetGrant().GetChanged() {
			t.Errorf("the grants are answered as %v", answer.Results)
		}
	})
}

// TestApplyLimits_Long: what is too much is refused, and counts as what it is.
func TestApplyLimits_Long(t *testing.T) {
	testsize.Slow(t)
	bothProtocols(t, func(t *testing.T, api *apiClient) {
		api.sample()
		refuse := func(changes []*changesv1.Change, reason string, values ...string) {
			t.Helper()
			before := api.store.State()
			_, err := api.tryToApply(changes...)
			wantReason(t, err, reason, values...)
			if !sameContent(before, api.store.State()) {
				t.Error("it was refused and changed the state")
			}
		}
		refuse(nil, "INVALID_BATCH_SIZE", "0", "10000")
		refuse([]*changesv1.Change{{}}, "INCOMPLETE_REQUEST")
		refuse([]*changesv1.Change{grantOf("ben", "/b", "viewer"), {Until: new("8h")}}, "INCOMPLETE_REQUEST", "2")
		refuse([]*changesv1.Change{grantOf("ben", "/b", "viewer"), changeWith(&organisationv1.CreateAPIKeyRequest{OrganisationId: api.org(), Name: "k"})}, "CHANGE_NOT_ALONE", "2")
		refuse([]*changesv1.Change{changeWith(&permissionsv1.CreatePermissionRequest{Name: "new", Reason: "its own"})}, "REASON_OF_CHANGE")

		many := make([]*changesv1.Change, changes.MaxChanges)
		for i := range many {
			many[i] = grantOf(fmt.Sprint("user-", i), "/b", "viewer")
		}
		if got := api.apply(many...); len(got.Results) != changes.MaxChanges {
			t.Errorf("%d results", len(got.Results))
		}
		refuse(append(many, many[0]), "INVALID_BATCH_SIZE", "10001", "10000")
		named := changeWith(&permissionsv1.CreateRoleRequest{Name: "large", Permissions: slices.Repeat([]string{"read"}, fsm.MaxCallRights)})
		if api.isREST {
			return // which takes fewer texts
		}
		refuse(slices.Repeat([]*changesv1.Change{named}, 21), "REQUEST_TOO_LARGE", "21000", "20000")
		api.apply(slices.Repeat([]*changesv1.Change{named}, 20)...)
		refuse(slices.Repeat([]*changesv1.Change{named}, 400), "MALFORMED_REQUEST") // before they take memory
	})
}

// TestApplyCounts: several changes are one bulk call, and one is a call of management. Usage counts what was changed.
func TestApplyCounts(t *testing.T) {
	api := newNode(t).run().localClient()
	api.sample()
	for n, want := range map[int]ratelimit.Class{1: ratelimit.Management, 2: ratelimit.Bulk} {
		c := &rpc.Call{Op: api.server.pipeline.Operations.Of(changesv1.ChangesService_Apply_FullMethodName), Request: &changesv1.ApplyRequest{Changes: make([]*changesv1.Change, n)}}
		if class, counts := rpc.RateClass(c); class != want || !counts {
			t.Errorf("%d changes count as %v, %t", n, class, counts)
		}
	}
	changes := func() (sum int64) {
		answer, err := usagev1.NewUsageServiceClient(api.conn).GetUsage(api.ctx, &usagev1.GetUsageRequest{Days: 1})
		if err != nil {
			t.Fatal(err)
		}
		for _, day := range answer.Days {
			sum += day.Grants
		}
		return sum
	}
	before := changes()
	api.apply(grantOf("ben", "/b", "viewer"), grantOf("ben", "/b", "viewer"), grantOf("carl", "/b", "viewer"))
	if _, err := api.tryToApply(grantOf("dora", "/b", "viewer"), grantOf("dora", "/b", "nope")); err == nil {
		t.Error("a role that is not there was granted")
	}
	if got := changes() - before; got != 2 {
		t.Errorf("%d grants were counted, want 2", got)
	}
}

// Changes that would hold up all other writes for long are refused.
func TestChangesTakeTooLong(t *testing.T) {
	n := newNode(t).run()
	api := n.localClient()
	small(api)
	for _, s := range n.server.services {
		if changes, ok := s.handlers.(*changes.Service); ok {
			changes.Most = 0
		}
	}
	_, err := changesv1.NewChangesServiceClient(api.conn).Apply(api.ctx, &changesv1.ApplyRequest{ProjectName: project, Changes: []*changesv1.Change{grantOf("zoe", "/z", "reader"), grantOf("zoe", "/y", "reader")}})
	wantReason(t, err, "REQUEST_TOO_LARGE")
	if api.allowed("zoe", "/z", "document.read") {
		t.Error("a part of the changes is made")
	}
}
