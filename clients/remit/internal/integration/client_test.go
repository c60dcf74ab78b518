package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/remittest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// Each scenario starts with the permissions read and write, and the role reader.
var scenarios = map[string]func(scenario){
	"share dialog": scenario.shareDialog, "role editor": scenario.roleEditor, "preconditions": scenario.preconditions,
	"large changes": scenario.largeChanges, "request IDs": scenario.requestIDs, "watch": scenario.watch, "stubs": scenario.stubs,
	"requirements": scenario.requirements, "stops": scenario.stops, "principal prefix": scenario.principalPrefix,
	"limited links": scenario.limitedLinks, "search": scenario.search,
}

var (
	anna   = remit.Principal("anna")
	reader = []string{"reader"}
)

func TestFake(t *testing.T) {
	for name, run := range scenarios {
		t.Run(name, func(t *testing.T) {
			run(scenario{remittest.New(t, remit.CreatePermission{Name: "write"}, remit.CreateRole{Name: "reader", Permissions: []string{"read"}}), t, t.Context()})
		})
	}
}

func TestFakeRejectsAmbiguousConditions(t *testing.T) {
	client := remittest.New(t, remit.CreateRole{Name: "reader", Permissions: []string{"read"}})
	set := func(condition string) []remit.Change {
		return []remit.Change{remit.SetRoleConditions{Role: "reader", Conditions: []string{"region = eu", condition}}}
	}
	if _, err := client.Apply(t.Context(), set("ip not in 10.0.0.0/8")); err == nil || !strings.Contains(err.Error(), "not within") {
		t.Errorf("got %v", err)
	}
	if _, err := client.DryRun(t.Context(), set("status != archived and tier != free")); err == nil || !strings.Contains(err.Error(), "quote it") {
		t.Errorf("a dry run: got %v", err)
	}
	if _, err := client.Apply(t.Context(), set(`ip not in "10.0.0.0/8"`)); err != nil {
		t.Errorf("with quotes: got %v", err)
	}
}

func TestNode_Long(t *testing.T) {
	testsize.Slow(t)
	binary := os.Getenv("REMIT_BINARY")
	if binary == "" {
		binary = filepath.Join(t.TempDir(), "remit")
		if output, err := exec.Command("go", "build", "-o", binary, "github.com/remit-io/remit/cmd/remit").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
	}
	t.Setenv("REMIT_TLS_CA", "missing.pem") // the fixture ignores these
	t.Setenv("REMIT_CONFIG", "missing.yaml")
	node := remittest.NewNode(t, binary)
	for name, run := range scenarios {
		t.Run(name, func(t *testing.T) { run(scenario{node.NewProject(t, "testdata/policy.yaml").Client, t, t.Context()}) })
	}
	t.Run("generated code", func(t *testing.T) { scenario{node.NewProject(t, typesPolicy).Client, t, t.Context()}.generatedCode() })
}

type scenario struct {
	*remit.Client
	t   *testing.T
	ctx context.Context
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (s scenario) equal(got, want any) {
	s.t.Helper()
	if !reflect.DeepEqual(got, want) {
		s.t.Errorf("got %+v, want %+v", got, want)
	}
}

// apply expects an error reason, or success if that is empty.
func (s scenario) apply(reason string, changes ...remit.Change) {
	s.t.Helper()
	if _, err := s.Apply(s.ctx, changes); remit.Reason(err) != reason {
		s.t.Errorf("got %s (%v), want %q", remit.Reason(err), err, reason)
	}
}

func (s scenario) shareDialog() {
	const team, folder, doc = "group:eng@/ws/1", "/ws/1/folder", "/ws/1/doc/7"
	until := time.Now().Add(time.Hour).Truncate(time.Second).UTC()
	s.apply("", remit.CreateScopedGroup{Scope: "/ws/1", Name: "group:eng", Description: "Engineers"},
		remit.CreateScopedGroup{Scope: "/ws/10", Name: "group:eng"}, remit.AddMembers{Group: "group:eng@/ws/10", Members: []string{"anna"}},
		remit.AddMembers{Group: team, Members: []string{"anna"}, Until: until}, remit.Grant{Principal: team, Resource: folder, Roles: reader},
		remit.LinkResource{Resource: doc, Parent: folder}, remit.Grant{Principal: "ben", Resource: doc, Permissions: []string{"write"}, Until: until})
	s.apply("", remit.CloseResource{Resource: doc + "/notes"})

	why := []remit.Source{{
		Resource: folder, Roles: []remit.Granted{{Name: "reader"}}, Groups: []string{team}, Links: []remit.Link{{Resource: doc, Parent: folder}}, Until: until,
	}}
	s.equal(must(s.Who(s.ctx, doc, "read", remit.ExpandGroups())).Items, []remit.Holder{{Principal: "anna", Sources: why}})
	s.equal(len(must(s.Who(s.ctx, doc, "", remit.Consistent())).Items), 2)
	s.equal(len(must(s.Who(s.ctx, doc, "read", remit.SharedWithActor("agent"))).Items), 0)
	acting := must(s.Explain(s.ctx, remit.Subject{Principal: "anna", Actor: "agent"}, "read", doc))
	s.equal([]any{acting.Allowed, acting.Sources, acting.Actor.Denial.Reason}, []any{false, why, accessv1.DenialReason_HOLDS_NOTHING})
	s.equal(must(s.HeldPermissions(s.ctx, anna, "/other", remit.Parents(folder))).Items, []string{"read"})
	s.equal(must(s.ListFilter(s.ctx, anna, "read", remit.Table{Resource: "/ws/1/doc/{id:int}"})).Tree.Values, []string{"7"})

	stored := []remit.StoredGrant{{Principal: "ben", Resource: doc, Permissions: []remit.Granted{{Name: "write", Until: until}}}}
	s.equal(must(s.ResourceGrants(s.ctx, doc+"/")).Items, stored)
	s.equal(must(s.PrincipalGrants(s.ctx, remit.Principal("ben"), remit.Below("/ws/1"))).Items, stored)
	s.equal(must(s.ResourceGrants(s.ctx, doc, remit.Inherited())).Items,
		append(stored, remit.StoredGrant{Principal: team, Resource: folder, Roles: why[0].Roles, Links: why[0].Links}))

	s.equal(must(s.Members(s.ctx, team)).Items, []remit.Member{{Principal: "anna", Group: team, Until: until}})
	s.equal(len(must(s.Groups(s.ctx, remit.GroupFilter{Member: "anna"})).Items), 2)
	s.equal(len(must(s.Groups(s.ctx, remit.GroupFilter{Scope: "/", Member: "anna"})).Items), 2)
	s.equal(must(s.Groups(s.ctx, remit.GroupFilter{Scope: "/ws/1", Member: "anna"})).Items,
		[]remit.Group{{Name: team, LocalName: "group:eng", Scope: "/ws/1", Description: "Engineers", Until: until}})
	group, _, err := s.Group(s.ctx, team)
	s.equal(must(group, err).Description, "Engineers")

	s.apply("", remit.CloseResource{Resource: doc})
	s.equal(must(s.Explain(s.ctx, anna, "read", doc)).Denial.BlockedBy, doc)
	s.apply("", remit.DeleteGroup{Name: team})
	_, _, err = s.Group(s.ctx, team)
	s.equal(remit.Reason(err), "GROUP_NOT_FOUND")
}

func (s scenario) roleEditor() {
	s.apply("", remit.CreateScopedRole{Scope: "/ws/1", Name: "Q&A?", Permissions: []string{"write"}, Roles: reader})
	role, token, err := s.Role(s.ctx, "Q&A?@/ws/1")
	s.equal(must(role, err), remit.Role{
		ID: role.ID, Name: "Q&A?@/ws/1", LocalName: "Q&A?", Scope: "/ws/1", Permissions: []string{"write"}, Roles: reader, IncludedPermissions: []string{"read"},
	})
	s.apply("", remit.RequireUnchanged{Token: token}, remit.UpdateRole{Name: role.Name, NewName: "qa@/ws/1", Description: "Tests"})
	s.apply("CHANGED_SINCE", remit.RequireUnchanged{Token: token}, remit.DeleteRole{Name: role.ID})
	s.equal(must(s.Roles(s.ctx, "/ws/1")).Items, []remit.Role{{ID: role.ID, Name: "qa@/ws/1", LocalName: "qa", Scope: "/ws/1", Description: "Tests"}})
	s.equal(len(must(s.Roles(s.ctx, "")).Items), 1)
	s.apply("", remit.DeleteRole{Name: "reader"}, remit.DeletePermission{Name: "write"}, remit.UpdatePermission{Name: "read", NewName: "view", Description: "View"})
	s.equal(len(must(s.Roles(s.ctx, "")).Items), 0)
	s.equal(must(s.Permissions(s.ctx)).Items, []remit.Permission{{Name: "view", Description: "View"}})
}

func (s scenario) preconditions() {
	has, grant := remit.RequireGrant{Principal: "anna", Resource: "/a"}, remit.Grant{Principal: "anna", Resource: "/a", Roles: reader}
	effect := must(s.DryRun(s.ctx, []remit.Change{grant}))
	s.equal(effect.Differences, []remit.Difference{{Principal: "anna", Permission: "read", Resource: "/a", Gained: true}})
	s.apply("", remit.LinkResource{Resource: "/b", Parent: "/a"})
	s.apply("CHANGED_SINCE", remit.RequireEffectUnchanged{Token: effect.Token}, grant)
	s.apply("INCOMPLETE_REQUEST", remit.RequireUnchanged{}, grant)
	s.apply("CONDITION_NOT_MET", has, grant)
	s.apply("", remit.RequireNoGrant(has), grant, has)
	s.apply("CONDITION_NOT_MET", remit.RequireNoGrant(has), grant)
}

func (s scenario) largeChanges() {
	var grants []remit.Change
	for i := range 2500 {
		grants = append(grants, remit.Grant{Principal: fmt.Sprint("user", i), Resource: "/a", Roles: reader})
	}
	s.apply("", grants...)
	s.equal(len(must(s.Who(s.ctx, "/a", "read")).Items), len(grants))
	effect := must(s.DryRun(s.ctx, []remit.Change{remit.DeleteRole{Name: "reader"}}))
	s.equal([]any{int(effect.Losing), len(effect.Differences), effect.More}, []any{len(grants), len(grants), false})
	effect = must(s.DryRun(s.ctx, []remit.Change{remit.SetRoleConditions{Role: "reader", Conditions: []string{"amount <= 5"}}}))
	s.equal([]bool{effect.OnlyAdds, effect.OnlyRemoves, effect.MoreRoles}, []bool{false, true, false})
	s.equal(effect.RoleDifferences, []remit.RoleDifference{{Role: "reader", Count: 1, Permission: "read", OtherConditions: []string{"amount <= 5"}}})
	s.apply(remit.RemovalIncomplete, remit.MoveResource{From: "/a", To: "/b"})
	s.apply(remit.RemovalIncomplete, remit.RemoveResource{Resource: "/a"})
}

func (s scenario) requestIDs() {
	id := remit.RequestID("0123456789abcdef0123456789abcdef")
	for _, survives := range []bool{false, true} {
		s.apply("", remit.Grant{Principal: "anna", Resource: "/a", Roles: reader})
		must(s.RemovePrincipal(s.ctx, "anna", id))
		s.equal(must(s.Check(s.ctx, anna, "read", "/a")), survives)
	}
	_, err := s.RemoveResource(s.ctx, "/a", id)
	s.equal(remit.Reason(err), "REQUEST_ID_REUSED")
}

func (s scenario) watch() {
	position := must(s.Permissions(s.ctx)).Token
	for _, resource := range []string{"/a/1", "/b", "/a/2"} {
		must(s.Grant(s.ctx, remit.Grant{Principal: "anna", Resource: resource, Roles: reader}, remit.Because("shared")))
	}
	var got []any
	for range 2 {
		for event, err := range s.Watch(s.ctx, remit.WatchFilter{Resource: "/a"}, position) {
			position, got = must(event, err).Token, append(got, event.Changes[0].Resource, event.Changes[0].Roles, event.Reason)
			break
		}
	}
	s.equal(got, []any{"/a/1", reader, "shared", "/a/2", reader, "shared"})
	ctx, cancel := context.WithTimeout(s.ctx, 200*time.Millisecond)
	defer cancel()
	var last error
	for _, last = range s.Watch(ctx, remit.WatchFilter{}, "") {
		break
	}
	s.equal(errors.Is(last, context.DeadlineExceeded), true)
}

func (s scenario) stubs() {
	role := must(permissionsv1.NewPermissionsServiceClient(s.Conn()).CreateRole(s.ctx, &permissionsv1.CreateRoleRequest{Name: "guest"}))
	s.equal(s.Token(), role.Token)
	changes := changesv1.NewChangesServiceClient(s.Conn())
	stream := must(changes.Import(s.ctx))
	rows := []*changesv1.Row{{PrincipalId: "anna", ResourceUri: "/a", Roles: reader}}
	s.equal(stream.Send(&changesv1.ImportRequest{ProjectName: role.ProjectName, Rows: rows}), nil)
	s.equal(len(must(changes.Export(s.ctx, &changesv1.ExportRequest{Token: must(stream.CloseAndRecv()).Token})).Rows), 1)
}
