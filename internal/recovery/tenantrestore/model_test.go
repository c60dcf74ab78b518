package tenantrestore_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/testing/clitest"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// A fact is a stored record. Its place is the resource or the scope that it belongs to, if any.
type fact struct{ kind, place, who, what string }

// facts have the expiry or the content of each record.
type facts map[fact]string

func (f fact) isIn(tenant string) bool { return api.IsBelow(f.place, tenant) }

// loadProject reads the snapshot of a command that save returned.
func loadProject(t *testing.T, restore string) *fsm.Project {
	t.Helper()
	file, err := os.Open(strings.Fields(restore)[4])
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	state, err := fsm.ReadSnapshot(file)
	if err != nil {
		t.Fatal(err)
	}
	p, _ := slices.Collect(state.Organisations(fsm.ID{}))[0].Project(api.DefaultProject)
	return p
}

// factsOf reads a whole project without the export, which the command relies on.
func factsOf(p *fsm.Project) facts {
	all := facts{}
	for _, who := range append(slices.Collect(p.AllPrincipals("")), fsm.Everyone) {
		for g := range p.Grants(who, "") {
			for _, x := range g.Permissions {
				all[fact{"permission", g.URI, who, x.Name}] = fmt.Sprint(p.PermissionEnd(who, g.URI, x))
			}
			for _, r := range g.Roles {
				all[fact{"role", g.URI, who, r.Name}] = fmt.Sprint(p.RoleEnd(who, g.URI, r))
			}
		}
	}
	for r := range p.Roles("") {
		content := fmt.Sprint(r.Conditions())
		for _, x := range p.RolePermissions(r) {
			content += " " + x.Name
		}
		for _, included := range p.IncludedRoles(r) {
			content += " " + included.Name
		}
		all[fact{"definition", p.ScopeOf(r.Name), "", r.Name}] = content
	}
	for g := range p.Groups("") {
		all[fact{"group", p.ScopeOf(g.Name), "", g.Name}] = g.Description
		for member := range p.Members(g.Name, "") {
			all[fact{"member", p.ScopeOf(g.Name), member, g.Name}] = fmt.Sprint(p.MembershipEnd(member, g.Name))
		}
	}
	for uri := range p.ClosedBelow("/", "") {
		all[fact{"closed", uri, "", ""}] = ""
	}
	for link := range p.LinksFrom("/", fsm.Link{}) {
		all[fact{"link", link.Child, "", link.Parent}] = ""
	}
	for named := range p.NamedResources("/", "") {
		all[fact{"name", named.URI, "", ""}] = named.Name
	}
	for stop := range p.ResourceStops("/", fsm.ResourceStop{}) {
		all[fact{"stop", stop.URI, stop.Principal, ""}] = ""
	}
	return all
}

func expectFacts(t *testing.T, got, want facts) {
	t.Helper()
	for f, value := range got {
		if wanted, ok := want[f]; !ok || wanted != value {
			t.Fatalf("%q is %q, want %q (exists: %t)", f, value, wanted, ok)
		}
	}
	for f := range want {
		if _, ok := got[f]; !ok {
			t.Fatalf("%q is missing", f)
		}
	}
}

var (
	modelUsers     = []string{"anna", "ben", "cleo", "dora"}
	modelResources = []string{"/ws/1/a", "/ws/1/a/x", "/ws/1/b", "/ws/1/c", "/ws/10/a", "/ws/2/a", "/ws/2/b"}
)

// randomChanges adds or removes one record. A node rejects many of them, which is fine.
func randomChanges(random *rand.Rand) []*changesv1.Change {
	pick := func(all ...string) string { return all[random.IntN(len(all))] }
	scope := pick("/ws/1", "/ws/1", "/ws/1", "/ws/2")
	role, group := pick("one", "two")+"@"+scope, pick("group:eng", "group:ops")+"@"+scope
	resource, who := pick(modelResources...), pick(append([]string{group, group, "group:staff"}, modelUsers...)...)
	d := &planner.Difference{Action: planner.Add, Value: planner.Value{Until: planner.Never}}
	if random.IntN(3) == 0 {
		d.Action, d.Until = planner.Remove, 0
	}
	switch kind := random.IntN(16); {
	case kind < 6:
		name := pick("read", "write", "plan", "viewer", role, role)
		d.Record = planner.Record{Kind: planner.Grant, IsRole: name == role || name == "viewer", Name: name,
			Principal: pick(who, who, who, who, fsm.Everyone), Resource: pick(resource, resource, scope, scope+"/*/x", "/ws/*")}
	case kind < 9:
		d.Record = planner.Record{Kind: planner.Membership, Principal: who, Name: pick("group:eng@"+scope, "group:ops@"+scope, "group:staff")}
	case kind < 11:
		d.Record = planner.Record{Kind: planner.Link, Resource: resource, Name: pick(modelResources...)}
	case kind == 11:
		d.Record, d.Definition = planner.Record{Kind: planner.Group, Name: group}, &planner.Definition{Description: pick("", "A team")}
	case kind == 12:
		d.Record, d.StoredDefinition = planner.Record{Kind: planner.Role, Name: role}, &planner.Definition{Conditions: planner.Set{"other"}}
		d.Definition = &planner.Definition{Permissions: planner.Set{pick("read", "write")}, Includes: strings.Fields(pick("", "viewer", "one@"+scope)),
			Conditions: planner.Set{"amount <= 5"}[:random.IntN(2)]}
	case kind == 13:
		d.Record, d.Action = planner.Record{Kind: planner.Closed, Resource: resource}, planner.Action(pick("close", "open"))
	case kind == 14:
		d.Record, d.DisplayName = planner.Record{Kind: planner.DisplayName, Resource: resource}, pick("", "Plans", "Notes")
	default:
		d.Record, d.Action = planner.Record{Kind: planner.StoppedOn, Principal: pick(modelUsers...), Resource: resource}, planner.Action(pick("stop", "start"))
	}
	if (d.Kind == planner.Grant || d.Kind == planner.Membership) && random.IntN(4) == 0 {
		d.Until = 4_000_000_000_000 + 1000*planner.Expiry(random.IntN(3))
	}
	changes, _ := planner.Changes([]*planner.Difference{d}, nil)
	return changes
}

// restored is the naive model of a restore of /ws/1 with --readmit and --reopen.
func restored(then, now facts) facts {
	const tenant = "/ws/1"
	stays := func(f fact) bool { return !f.isIn(tenant) || f.kind == "stop" || f.what == "plan" }
	want := facts{}
	for f, value := range now {
		if stays(f) {
			want[f] = value
		}
	}
	for f, value := range then {
		_, exists := now[f]
		isCutAcross := f.kind == "link" && !api.IsBelow(f.what, tenant) && !exists
		if !stays(f) && !isCutAcross {
			want[f] = value
		}
	}
	for f := range maps.Clone(want) { // a group outlasts the restore if it holds something
		group := fact{"group", tenant, "", f.who}
		if _, isWanted := want[group]; !isWanted && f.isIn(tenant) {
			if value, exists := now[group]; exists {
				want[group] = value
			}
		}
	}
	return want
}

// TestModel_Long restores a tenant after random changes and the removal of a resource. With both flags, the result is that of the model.
// Without them, it allows nothing that was denied just before the removal, and nothing that the source does not give.
func TestModel_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for seed := range testsize.Of[uint64](2, 150) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			n, random := clitest.StartTenants(t).Node, rand.New(rand.NewPCG(seed, 0))
			stage(t, "permission create plan; permission update plan --reserved; group create staff")
			write := func(count int) {
				for range count {
					_, _ = changesv1.NewChangesServiceClient(n.Conn).Apply(n.Ctx, &changesv1.ApplyRequest{ProjectName: api.DefaultProject, Changes: randomChanges(random)})
				}
			}
			write(80)
			restore := save(t)
			source := loadProject(t, restore)
			write(60)
			revokeSome(n, random, factsOf(source))
			stage(t, "principal remove "+modelUsers[random.IntN(len(modelUsers))]+" --on /ws/1 --yes")
			stage(t, "grant keeper --permission read --on /ws/1/kept") // a tenant without anybody needs --readmit
			beforeRemoval := loadProject(t, save(t))
			stage(t, "resource remove --yes "+modelResources[random.IntN(4)])
			before := loadProject(t, save(t))

			full, cycles := restoreAndUndo(t, restore+" --readmit --reopen", before)
			want := restored(factsOf(source), factsOf(before))
			for _, link := range cycles {
				delete(want, link)
			}
			expectFacts(t, factsOf(full), want)

			cautious, _ := restoreAndUndo(t, restore, before)
			wasAllowed, isInSource, isInFull := allowed(beforeRemoval), allowed(source), allowed(full)
			for check := range allowed(cautious) {
				if !wasAllowed[check] {
					t.Errorf("%v is allowed, and was denied before the removal", check)
				}
				if !isInFull[check] && !isInSource[check] && len(cycles) == 0 {
					t.Errorf("%v is allowed, and the source does not give it", check)
				}
			}

			readmitted, _ := restoreAndUndo(t, restore+" --readmit", before)
			for uri := range before.ClosedBelow("/", "") {
				if _, isClosed := factsOf(readmitted)[fact{"closed", uri, "", ""}]; !isClosed {
					t.Errorf("--readmit has opened %s", uri)
				}
			}
		})
	}
}

// revokeSome removes a quarter of the source's grants, memberships and links, which random changes rarely hit.
func revokeSome(n *clitest.Node, random *rand.Rand, source facts) {
	byText := func(a, b fact) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) }
	for _, f := range slices.SortedFunc(maps.Keys(source), byText) {
		r, isRevocable := map[string]planner.Record{
			"permission": {Kind: planner.Grant, Principal: f.who, Resource: f.place, Name: f.what},
			"role":       {Kind: planner.Grant, IsRole: true, Principal: f.who, Resource: f.place, Name: f.what},
			"member":     {Kind: planner.Membership, Principal: f.who, Name: f.what},
			"link":       {Kind: planner.Link, Resource: f.place, Name: f.what},
		}[f.kind]
		if isRevocable && random.IntN(4) == 0 {
			changes, _ := planner.Changes([]*planner.Difference{{Action: planner.Remove, Record: r}}, nil)
			request := &changesv1.ApplyRequest{ProjectName: api.DefaultProject, Changes: changes}
			_, _ = changesv1.NewChangesServiceClient(n.Conn).Apply(n.Ctx, request) // an earlier change may have removed it
		}
	}
}

// restoreAndUndo returns the project after a restore, and the links that would have closed a cycle. It checks what holds with any flags.
func restoreAndUndo(t *testing.T, restore string, before *fsm.Project) (after *fsm.Project, cycles []fact) {
	t.Helper()
	var done struct {
		Revision     uint64
		OtherTenants []struct{ Resource string }                 `json:"other_tenants"`
		LeftOut      []struct{ Reason, Resource, Parent string } `json:"left_out"`
	}
	clitest.Decode(t, restore+" --yes", &done)
	after = loadProject(t, save(t))
	for _, left := range done.LeftOut {
		if left.Reason == "LINK_CYCLE" {
			cycles = append(cycles, fact{"link", left.Resource, "", left.Parent})
		}
	}
	outside := func(p *fsm.Project) facts {
		all := factsOf(p)
		maps.DeleteFunc(all, func(f fact, _ string) bool { return f.isIn("/ws/1") })
		return all
	}
	expectFacts(t, outside(after), outside(before))
	for _, resource := range modelResources {
		isListed := slices.ContainsFunc(done.OtherTenants, func(c struct{ Resource string }) bool {
			return c.Resource == resource || slices.Contains(before.Ancestors(resource, nil), c.Resource)
		})
		if !isListed && !api.IsBelow(resource, "/ws/1") && decisions(before, resource) != decisions(after, resource) {
			t.Errorf("access to %s has changed, but the effects on other tenants are %v", resource, done.OtherTenants)
		}
	}
	if done.Revision != 0 {
		stage(t, fmt.Sprint("undo --yes ", done.Revision))
	}
	expectFacts(t, factsOf(loadProject(t, save(t))), factsOf(before))
	return after, cycles
}

type check struct{ user, permission, resource string }

func allowed(p *fsm.Project) map[check]bool {
	all := map[check]bool{}
	for _, user := range modelUsers {
		for permission := range p.Permissions("") {
			for _, resource := range append([]string{"/ws/1"}, modelResources...) {
				if p.Allows(fsm.Subject{Principal: user}, resource, permission) {
					all[check{user, permission.Name, resource}] = true
				}
			}
		}
	}
	return all
}

func decisions(p *fsm.Project, resource string) (all string) {
	for _, user := range modelUsers {
		for permission := range p.Permissions("") {
			all += fmt.Sprint(p.Allows(fsm.Subject{Principal: user}, resource, permission))
		}
	}
	return all
}
