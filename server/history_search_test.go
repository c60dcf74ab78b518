package server

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/events"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/seed"
)

// scopedTenants writes to the log of a project with scopes, behind the server's back.
type scopedTenants struct {
	*apiClient
	changes    changesv1.ChangesServiceClient
	access     accessv1.AccessServiceClient
	history    historyv1.HistoryServiceClient
	scope      fsm.Scope
	read, role fsm.ID // an unscoped permission, and a role with it
}

func newScopedTenants(t *testing.T) *scopedTenants {
	api := newNode(t).run().client(serviceName)
	w := &scopedTenants{
		apiClient: api, scope: api.scope(), read: seed.NewID(), role: seed.NewID(),
		changes: changesv1.NewChangesServiceClient(api.conn), access: accessv1.NewAccessServiceClient(api.conn), history: historyv1.NewHistoryServiceClient(api.conn),
	}
	w.log.put(t, &fsm.PutPermission{Scope: w.scope, ID: w.read, Name: "read"})
	w.log.put(t, &fsm.PutRole{Scope: w.scope, ID: w.role, Name: "reader", Permissions: []fsm.ID{w.read}})
	return w
}

func tenantRoleID(tenant int) fsm.ID {
	return fsm.ID{0xb0, byte(tenant), byte(tenant >> 8), byte(tenant >> 16)}
}

// create gives a tenant the role custom and the group team.
func (w *scopedTenants) create(tenant int) {
	w.log.put(w.t, &fsm.PutScopedRole{Scope: w.scope, ID: tenantRoleID(tenant), Name: fmt.Sprint("custom@/ws/", tenant), Permissions: []fsm.ID{w.read}})
	w.log.put(w.t, &fsm.PutScopedGroup{Scope: w.scope, Name: fmt.Sprint("group:team@/ws/", tenant)})
}

// try applies a command that may fail.
func (w *scopedTenants) try(body fsm.Body) {
	data, err := (&fsm.Command{Envelope: fsm.Envelope{Request: seed.NewID()}, Body: body}).Encode()
	if err != nil {
		w.t.Fatal(err)
	}
	w.log.apply(data)
}

// keyOf returns a key that may read one tenant's grants, roles and groups.
func (w *scopedTenants) keyOf(tenant int) caller {
	c := w.key(project, "")
	do(w.apiClient, w.GrantUserPermissionsAndRolesOnResource, &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
		ProjectName: fsm.BuiltInProject, UserId: c.principal, Roles: []string{"editor"}, ResourceUri: w.uri(fmt.Sprint("/project/", project, "/resource/ws/", tenant)),
	})
	w.give(c, w.uri("/permission"), "permission.get")
	return c
}

const randomTenants = 5

func randomTenantPath(r *rand.Rand, tenant int) string {
	return fmt.Sprint("/ws/", tenant, []string{"", "/a", "/a/b", "/c", "/d"}[r.IntN(5)])
}

// writeRandom makes random changes, and undoes some of them.
func (w *scopedTenants) writeRandom(r *rand.Rand, count int) {
	for tenant := range randomTenants {
		w.create(tenant)
	}
	w.log.put(w.t, &fsm.PutGroup{Scope: w.scope, Name: "group:shared"})
	user := func() string { return fmt.Sprint("user", r.IntN(12)) }
	for range count {
		tenant := r.IntN(randomTenants)
		team, uri := fmt.Sprint("group:team@/ws/", tenant), randomTenantPath(r, tenant)
		who, group := []string{team, "group:shared", fsm.Everyone, user()}[min(r.IntN(8), 3)], []string{team, "group:shared"}[r.IntN(4)/3]
		roles := []fsm.ID{[]fsm.ID{w.role, tenantRoleID(tenant)}[r.IntN(2)]}
		switch r.IntN(20) {
		case 0, 1:
			many := &fsm.ChangeGrants{Scope: w.scope, Rights: []fsm.SharedRights{{Roles: []fsm.ID{w.role}}, {Roles: []fsm.ID{w.role}, Revoked: true}}}
			for range 80 {
				many.Grants = append(many.Grants, fsm.GrantChange{Principal: user(), URI: randomTenantPath(r, r.IntN(randomTenants)), Rights: r.IntN(2)})
			}
			w.try(many)
		case 2:
			w.try(&fsm.RemoveResource{Scope: w.scope, URI: uri + "/b"})
		case 3:
			w.try(&fsm.RemovePrincipalFrom{Scope: w.scope, Principal: user(), URI: uri})
		case 4, 5:
			w.try(&fsm.RemoveResource{Scope: w.scope, URI: fmt.Sprint("/ws/", tenant, "/d")})
			w.try(&fsm.MoveResource{Scope: w.scope, From: uri, To: fmt.Sprint("/ws/", tenant, "/d")})
		case 6, 7:
			w.try(&fsm.AddMembers{Scope: w.scope, Group: group, Members: []string{[]string{user(), "group:shared"}[r.IntN(6)/5]}})
		case 8:
			w.try(&fsm.RemoveMembers{Scope: w.scope, Group: group, Members: []string{user()}})
		case 9, 10:
			w.try(&fsm.CloseResource{Scope: w.scope, URI: uri, Opened: r.IntN(2) == 0})
		case 11:
			w.try(&fsm.UpdateRole{Scope: w.scope, ID: tenantRoleID(tenant), Name: fmt.Sprint("custom@/ws/", tenant), Permissions: []fsm.ID{w.read}[:r.IntN(2)]})
		case 12:
			w.try([]fsm.Body{
				&fsm.DeleteGroup{Scope: w.scope, Name: team}, &fsm.PutScopedGroup{Scope: w.scope, Name: team},
				&fsm.RemovePrincipal{Scope: w.scope, Principal: user()}, &fsm.Stop{Scope: w.scope, Principal: user(), Started: r.IntN(2) == 0},
			}[r.IntN(4)])
		case 13, 14, 15:
			recent := slices.Collect(w.store.State().HistoryBefore(fsm.Epoch{}, 0, 0))
			_, revision := recent[r.IntN(10)].Place()
			_, _ = w.changes.Undo(w.ctx, &changesv1.UndoRequest{ProjectName: project, Revisions: []uint64{revision}, SkipConflicts: true}) // it may be rejected
		case 16:
			w.try(&fsm.Revoke{Scope: w.scope, Principal: who, URI: uri, Roles: roles})
		default:
			w.try(&fsm.PutGrant{Scope: w.scope, Principal: who, URI: uri, Roles: roles})
		}
	}
}

func searchSeeds() uint64 { return testsize.Of[uint64](1, 3) }

// Every caller gets the same events from the index as from reading all entries, whatever it asks for.
func TestIndexedEventsAgreeWithScan_Long(t *testing.T) {
	testsize.Slow(t)
	for seed := range searchSeeds() {
		w, r := newScopedTenants(t), rand.New(rand.NewPCG(seed, 1))
		callers := []caller{w.rootCaller(), w.key(project, "viewer"), w.keyOf(1)}
		// With a sensitive permission, opening a resource and starting a principal are escalations.
		w.log.put(t, &fsm.PutPermission{Scope: w.scope, ID: fsm.ID{0xe5}, Name: "pay", Sensitive: new(true)})
		w.writeRandom(r, 100)
		state, indexed := w.store.State(), 0
		for range 100 {
			c, err := rpc.CallWith(sha256.Sum256([]byte(callers[r.IntN(len(callers))].secret)), state)
			if err != nil {
				t.Fatal(err)
			}
			sometimes := func(values ...string) string { return append(values, "", "", "", "")[r.IntN(len(values)+4)] }
			f := &events.Filter{
				Organisation: c.Caller.Organisation, Project: project, Following: r.IntN(3) == 0, Held: map[fsm.ID]bool{tenantRoleID(2): r.IntN(2) == 0},
				Resource: sometimes("/", "/ws", "/ws/1", "/ws/1/a", "/ws/2/a/b/c"), Role: sometimes("custom@/ws/1", w.role.String()), Key: sometimes("root"),
			}
			f.Escalations = r.IntN(5) == 0
			if principal := sometimes("user1", "user11", "group:team@/ws/1"); principal != "" {
				f.Principals = []string{principal}
			}
			viewer, limited := c.Viewer(), *f
			limited.MaxChanges = 3
			var got, gotLimited, want, wantLimited []*historyv1.Event
			for stored := range state.HistoryBefore(fsm.Epoch{}, 0, 0) {
				if event := viewer.Event(stored.Read(), f); event != nil {
					want, wantLimited = append(want, event), append(wantLimited, proto.CloneOf(event))
					if last := wantLimited[len(want)-1]; len(last.Changes) > 3 {
						last.Changes, last.OmittedChanges = last.Changes[:3], new(int32(len(last.Changes)-3))
					}
				}
			}
			if !viewer.Query(f).FindsEverything() {
				indexed++
			}
			for stored := range state.SearchBefore(viewer.Query(f), fsm.Epoch{}, 0, 0, nil) {
				if event := c.EventMessage(&rpc.Work{}, viewer, f, stored); event != nil {
					got, gotLimited = append(got, event), append(gotLimited, c.EventMessage(&rpc.Work{}, viewer, &limited, stored))
				}
			}
			equal := func(a, b *historyv1.Event) bool { return proto.Equal(a, b) }
			if !slices.EqualFunc(got, want, equal) || !slices.EqualFunc(gotLimited, wantLimited, equal) {
				t.Fatalf("seed %d, %+v: got %q, want %q", seed, f, sentences(got), sentences(want))
			}
		}
		if indexed < 50 {
			t.Errorf("only %d searches used the index", indexed)
		}
	}
}

// An undo has the same effect and conflicts whether it reads the related entries or all.
func TestIndexedUndoAgreesWithScan_Long(t *testing.T) {
	testsize.Slow(t)
	for seed := range searchSeeds() {
		w := newScopedTenants(t)
		w.writeRandom(rand.New(rand.NewPCG(seed, 2)), 150)
		client, conflicts := changesv1.NewChangesServiceClient(w.conn), 0
		for _, revision := range w.revisionsAfter(0) {
			var previews [2]*changesv1.UndoResponse
			for i := range previews {
				w.server.changesService().UndoScansAll = i == 0
				previews[i] = do(w.apiClient, client.Undo, &changesv1.UndoRequest{ProjectName: project, Revisions: []uint64{revision}, DryRun: true})
			}
			if !proto.Equal(previews[0], previews[1]) {
				t.Fatalf("seed %d, undo of %d: got %v, want %v", seed, revision, previews[1], previews[0])
			}
			conflicts += len(previews[0].Conflicts)
		}
		if conflicts < 10 {
			t.Errorf("only %d conflicts", conflicts)
		}
	}
}

// A tenant's history has its roles, groups and memberships, and a watch hears of no other tenant's.
func TestHistoryOfScope(t *testing.T) {
	w := newScopedTenants(t)
	before := w.grant("anna", "/other", []string{"read"}, nil)
	for _, tenant := range []int{1, 10} {
		w.create(tenant)
		w.log.put(t, &fsm.AddMembers{Scope: w.scope, Group: fmt.Sprint("group:team@/ws/", tenant), Members: []string{"anna"}})
		w.log.put(t, &fsm.CloseResource{Scope: w.scope, URI: fmt.Sprint("/ws/", tenant, "/hr")})
	}
	own := []string{"created role custom@/ws/1 +read", "created group group:team@/ws/1", "granted membership group:team@/ws/1 anna", "closed resource /ws/1/hr"}
	for on, want := range map[string][]string{"/ws/1": own, "/ws/1/hr": own[3:], "/ws/2": nil} {
		got := sentences(w.events(w.ctx, &historyv1.ListEventsRequest{ResourceUri: on}))
		if slices.Reverse(got); !slices.Equal(got, want) {
			t.Errorf("on %s: got %q, want %q", on, got, want)
		}
	}
	if got := w.events(w.ctx, &historyv1.ListEventsRequest{ResourceUri: "/ws"}); len(got) != 2*len(own) {
		t.Errorf("above both: %q", sentences(got))
	}
	polled := do(w.apiClient, w.history.PollEvents, &historyv1.PollEventsRequest{ProjectName: project, ResourceUri: "/ws/1/hr/x", After: before})
	if got := sentences(polled.Events); !slices.Equal(got, own) {
		t.Errorf("a watch gets %q, want %q", got, own)
	}
}

// A table stores a name as what differs from the one before it.
func TestHistoryOfSimilarNames(t *testing.T) {
	api := newNode(t).run().client(serviceName)
	api.permission("read")
	api.role("reader", "read")
	api.apply(grantOf("user1", "/a", "reader"), grantOf("user2", "/a", "reader"))
	api.apply(changeWith(&changesv1.RemovePrincipalRequest{PrincipalId: "user2"}))
	c, err := rpc.CallWith(sha256.Sum256([]byte(rootKey)), api.store.State())
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for stored := range c.State.HistoryBefore(fsm.Epoch{}, 0, 0) {
		found += len(c.EventMessage(&rpc.Work{}, c.Viewer(), &events.Filter{Principals: []string{"user2"}}, stored).GetChanges())
	}
	if found != 2 {
		t.Errorf("a scan finds %d changes, want the grant and the revocation", found)
	}
}

// What a tenant's key pays for a search does not depend on what it asks about other tenants.
func TestSearchOfTenantTellsNothing(t *testing.T) {
	w := newScopedTenants(t)
	key := w.keyOf(1)
	w.writeRandom(rand.New(rand.NewPCG(1, 3)), 30)
	cost := func(req *historyv1.ListEventsRequest) int64 {
		before := w.server.Figures().ReadSteps
		w.events(key.ctx, req)
		return w.server.Figures().ReadSteps - before
	}
	for _, pair := range [][2]*historyv1.ListEventsRequest{
		{{ResourceUri: "/ws/2"}, {ResourceUri: "/ws/9"}},
		{{PrincipalId: "group:team@/ws/2"}, {PrincipalId: "group:team@/ws/9"}},
		{{ResourceUri: "/ws/1", Role: "custom@/ws/2"}, {ResourceUri: "/ws/1", Role: "custom@/ws/9"}},
	} {
		if exists, missing := cost(pair[0]), cost(pair[1]); exists != missing {
			t.Errorf("%v takes %d steps, and %v takes %d", pair[0], exists, pair[1], missing)
		}
	}
}

func tenantUser(tenant, n int) string {
	sum := sha256.Sum256(fmt.Append(nil, tenant, n))
	return fsm.ID(sum[:16]).String()
}

// wave creates some tenants with single writes, and then imports their grants in no order.
func (w *scopedTenants) wave(from, to int) {
	var rows []fsm.GrantChange
	for tenant := from; tenant < to; tenant++ {
		root, team := fmt.Sprint("/ws/", tenant), fmt.Sprint("group:team@/ws/", tenant)
		w.create(tenant)
		w.log.put(w.t, &fsm.AddMembers{Scope: w.scope, Group: team, Members: []string{tenantUser(tenant, 0), tenantUser(tenant, 1), tenantUser(tenant, 2)}})
		w.log.put(w.t, &fsm.PutGrant{Scope: w.scope, Principal: team, URI: root, Roles: []fsm.ID{tenantRoleID(tenant)}})
		w.log.put(w.t, &fsm.RemoveMembers{Scope: w.scope, Group: team, Members: []string{tenantUser(tenant, 1)}})
		for n := range 10 {
			rows = append(rows, fsm.GrantChange{Principal: tenantUser(tenant, n/2), URI: root + "/doc/" + tenantUser(tenant, 10+n)})
		}
	}
	rand.New(rand.NewPCG(1, 4)).Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
	for some := range slices.Chunk(rows, 5000) {
		slices.SortFunc(some, func(a, b fsm.GrantChange) int { return strings.Compare(a.Principal+a.URI, b.Principal+b.URI) })
		w.log.put(w.t, &fsm.ChangeGrants{Scope: w.scope, Rights: []fsm.SharedRights{{Roles: []fsm.ID{w.role}}}, Grants: some})
	}
}

// searchCosts builds a project of some tenants, and returns the steps of each search for a tenant that is early in the history.
func searchCosts(t *testing.T, tenants int) map[string]int64 {
	w, size := newScopedTenants(t), min(tenants, max(tenants/10, 500))
	tenant := max(tenants-3*size, 0) // of the third wave from the end, which a full history still has
	root, key := fmt.Sprint("/ws/", tenant), w.keyOf(tenant)
	var token string
	var revision uint64
	for from := 0; from < tenants; from += size {
		if w.wave(from, from+size); from == tenant {
			token = w.grant("guest", root+"/shared", nil, []string{"reader"})
			revision = w.store.Revision()
		}
	}
	w.grant("guest2", "/elsewhere", nil, []string{"reader"}) // so that every search has a later entry to rule out
	state := w.store.State()
	t.Logf("%d tenants: a history of %d KiB, with an index of %d KiB", tenants, state.HistoryBytes()>>10, state.HistoryIndexBytes()>>10)
	lists := func(c caller, req *historyv1.ListEventsRequest) func() bool {
		return func() bool { return len(w.events(c.ctx, req)) > 0 }
	}
	explain := func(user int) *accessv1.ExplainResponse {
		return do(w.apiClient, w.access.Explain, &accessv1.ExplainRequest{ProjectName: project, PrincipalId: tenantUser(tenant, user), ResourceUri: root + "/x", Permission: "read"})
	}
	applies := func(c *changesv1.Condition) func() bool {
		return func() bool {
			_, err := w.changes.Apply(w.ctx, &changesv1.ApplyRequest{ProjectName: project, DryRun: true, Changes: append(required(c), grantOf("guest", root+"/y", "reader"))})
			return err == nil
		}
	}
	searches := map[string]func() bool{
		"a resource":     lists(w.rootCaller(), &historyv1.ListEventsRequest{ResourceUri: root}),
		"a principal":    lists(w.rootCaller(), &historyv1.ListEventsRequest{PrincipalId: tenantUser(tenant, 0)}),
		"a role":         lists(w.rootCaller(), &historyv1.ListEventsRequest{Role: "custom@" + root}),
		"a tenant's key": func() bool { return len(w.events(key.ctx, &historyv1.ListEventsRequest{})) > 5 },
		"granted access": func() bool { return explain(0).Sources[0].Granted != nil },
		"lost access":    func() bool { return explain(1).Denial.Revoked != nil },
		"a grant's origin": func() bool {
			return do(w.apiClient, w.access.DescribeGrants, &accessv1.DescribeGrantsRequest{ProjectName: project, Grants: []*accessv1.GrantName{
				{PrincipalId: "guest", ResourceUri: root + "/shared"},
			}}).Grants[0].Granted != nil
		},
		"an undo": func() bool {
			return len(do(w.apiClient, w.changes.Undo, &changesv1.UndoRequest{ProjectName: project, Revisions: []uint64{revision}, DryRun: true}).Undone) == 1
		},
		"unchanged_since":        applies(unchangedSince(token)),
		"effect_unchanged_since": applies(&changesv1.Condition{Condition: &changesv1.Condition_EffectUnchangedSince{EffectUnchangedSince: token}}),
		"a watch": func() bool {
			return len(do(w.apiClient, w.history.PollEvents, &historyv1.PollEventsRequest{ProjectName: project, ResourceUri: root, FromOldest: true}).Events) > 5
		},
	}
	costs := map[string]int64{}
	for name, finds := range searches {
		before, began := w.server.Figures().ReadSteps, time.Now()
		if !finds() {
			t.Errorf("%d tenants: the search for %s fails", tenants, name)
		}
		costs[name] = w.server.Figures().ReadSteps - before
		t.Logf("%d tenants, %s: %d steps, %s", tenants, name, costs[name], time.Since(began))
	}
	return costs
}

// A search for one tenant takes at most twice the work that it takes among 100 tenants. With REMIT_NIGHTLY, 100,000 fill the history.
func TestHistoryCostsWhatWasAskedFor_Long(t *testing.T) {
	testsize.Slow(t)
	tenants := 1500
	if os.Getenv("REMIT_NIGHTLY") != "" {
		tenants = 100_000
	}
	small, large := searchCosts(t, 100), searchCosts(t, tenants)
	for name, steps := range large {
		if steps > 2*small[name] {
			t.Errorf("%s: %d steps among %d tenants, and %d among 100", name, steps, tenants, small[name])
		}
	}
}
