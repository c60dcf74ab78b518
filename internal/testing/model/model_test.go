package model_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/remit-io/remit/internal/testing/model"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

type modelStep struct {
	weight int
	run    func(*modelRun)
}

// modelSteps are what a run chooses from, by weight.
var modelSteps = []modelStep{
	{10, (*modelRun).grant}, {9, (*modelRun).revoke}, {7, (*modelRun).editGroup}, {3, (*modelRun).stopOrStart}, {2, (*modelRun).operate},
	{2, (*modelRun).createRole}, {4, (*modelRun).editRole}, {3, (*modelRun).deleteRole},
	{5, (*modelRun).move}, {5, (*modelRun).close}, {2, (*modelRun).open}, {2, (*modelRun).removeResource}, {3, (*modelRun).removePrincipal},
	{9, (*modelRun).provision}, {1, (*modelRun).expire}, {1, (*modelRun).saveSnapshot}, {1, (*modelRun).restore},
	{3, (*modelRun).importRows}, {3, (*modelRun).replace}, {2, (*modelRun).replaceFromBackup}, {4, (*modelRun).copyProject},
	{4, (*modelRun).applyPolicy}, {2, (*modelRun).findDrift},
	{20, (*modelRun).undo}, {2, (*modelRun).undoByKey}, {1, (*modelRun).rewind},
}

// modelCoverage is what the runs have to exercise between them, besides all outcomes of undo.
var modelCoverage = []string{
	"grant", "revoke", "revoke --at", "revoke --below", "group create", "group add", "group remove", "group delete", "stop", "start",
	"role create", "role update", "role update --add-if", "role delete", "operation", "undo of an operation",
	"resource move", "resource close", "resource close --keep", "resource open", "resource remove", "principal remove",
	"SCIM create", "SCIM members", "SCIM rename", "SCIM deactivate", "SCIM delete", "expiry",
	"snapshot save", "snapshot restore", "restore keeps a stop", "import", "import --replace-below", "replace finds no drift", "replace from a backup",
	"copy as csv", "copy as jsonl", "copy as yaml", "copy of a part", "copy from a backup", "copy drops closed", "copy drops stop",
	"apply", "apply --prune", "diff is empty", "diff is not empty", "diff finds drift",
	"undo", "undo --by", "undo --skip-conflicts", "undo fails", "rewind", "rewind at once",
}

// TestModel_Long runs random commands against a real node, and after each compares what is stored and all checks with a naive model.
// REMIT_NIGHTLY runs more seeds, new ones each time. REMIT_MODEL_SEED repeats one. Seeds that end in 6 to 9 use scopes, and
// those that end in 0 or 8 use links. Of every 20, those from 9 on use requirements and stops on resources. Of every 40, those
// from 20 on give their links limits.
func TestModel_Long(t *testing.T) {
	testsize.Slow(t)
	repeated := os.Getenv("REMIT_MODEL_SEED")
	var mu sync.Mutex
	covered := map[string]int{}
	t.Cleanup(func() { // after the parallel runs
		wanted := slices.Concat(modelCoverage, modelScopeCoverage, modelLinkCoverage, modelLimitCoverage, modelRuleCoverage)
		for _, outcome := range model.Outcomes {
			wanted = append(wanted, string(outcome))
		}
		missing := slices.DeleteFunc(wanted, func(name string) bool { return covered[name] > 0 })
		if len(missing) > 0 && repeated == "" && !t.Failed() {
			t.Errorf("no run exercised %q", missing)
		}
		if testing.Verbose() {
			t.Logf("exercised: %v", covered)
		}
	})
	for _, seed := range modelSeeds(t, repeated) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel() // they wait for elections and expiries
			r := startModelRun(t, seed)
			for range 150 {
				r.step()
			}
			mu.Lock()
			defer mu.Unlock()
			for name, count := range r.covered {
				covered[name] += count
			}
		})
	}
}

// modelSeeds returns the seeds to repeat, such as "7" or "7-9". Otherwise it always includes the fixed ones, because random seeds can miss a
// rare case that the test must exercise.
func modelSeeds(t *testing.T, repeated string) (seeds []uint64) {
	add := func(first, count uint64) {
		for i := range count {
			seeds = append(seeds, first+i)
		}
	}
	if repeated == "" {
		add(0, 12)
		seeds = append(seeds, 20, 28, 30)
		add(rand.Uint64N(1e9), testsize.Of[uint64](0, 20))
		return seeds
	}
	from, to, _ := strings.Cut(repeated, "-")
	first, err := strconv.ParseUint(from, 10, 64)
	if err != nil {
		t.Fatalf("REMIT_MODEL_SEED: %v", err)
	}
	last, _ := strconv.ParseUint(to, 10, 64)
	add(first, max(first, last)-first+1)
	return seeds
}

// A modelRun is one seed: a node, and the model of its project.
type modelRun struct {
	*rand.Rand
	modelNode
	t         *testing.T
	seed      uint64
	scopes    bool // whether the project uses them
	links     bool // likewise
	limits    bool // likewise, for limits and expiries of links
	rules     bool // likewise, for requirements and stops on resources
	project   model.Project
	changes   []modelChange // those that can be undone
	names     int           // the last number of a command, a role or a copy
	lastFinal int           // the number of the last change that cannot be undone
	backup    modelFile     // the last snapshot
	export    modelFile     // the last export of the whole project as a policy file
	imports   []string      // the rows of those so far
	covered   map[string]int
	log       []string
}

// A modelFile is a file that a command has written, and the state at that time.
type modelFile struct {
	path  string
	state model.State
}

func (r *modelRun) step() {
	steps, total := modelSteps, 0
	if r.scopes {
		steps = slices.Concat(steps, modelScopeSteps)
	}
	if r.links {
		steps = slices.Concat(steps, modelLinkSteps)
	}
	if r.limits {
		steps = slices.Concat(steps, modelLimitSteps)
	}
	if r.rules {
		steps = slices.Concat(steps, modelRuleSteps)
	}
	for _, s := range steps {
		total += s.weight
	}
	n := r.IntN(total)
	for _, s := range steps {
		if n -= s.weight; n < 0 {
			s.run(r)
			return
		}
	}
}

func (r *modelRun) cover(name string) { r.covered[name]++ }

func (r *modelRun) nextNumber() int {
	r.names++
	return r.names
}

func (r *modelRun) failf(format string, args ...any) {
	r.t.Helper()
	if r.Node != nil {
		r.t.Logf("the history:\n%s", r.try("history --revisions --limit 60 --project "+modelProject).Stdout)
		r.log = r.log[:len(r.log)-1]
	}
	revisions := map[int]uint64{}
	for _, c := range r.changes {
		revisions[c.number] = c.revision
	}
	r.t.Logf("the model's history:\n%s", r.project.Trace(revisions))
	r.t.Fatalf("the commands so far:\n%s\n\n%s\n\nrepeat it with: REMIT_MODEL_SEED=%d go test ./internal/testing/model -run 'TestModel_Long$'",
		strings.Join(r.log, "\n"), fmt.Sprintf(format, args...), r.seed)
}

// The names are few, so that commands meet.
var (
	modelUsers     = []string{"corp/dora", "corp/emil", "corp/finn"}
	modelSCIMTeams = []string{"group:corp/dev", "group:corp/ops"}
	modelPeople    = append([]string{"anna", "agent:x"}, modelUsers...)
	modelGroups    = []string{"group:staff", "group:team"} // the second can be in the first
	modelHolders   = slices.Concat(modelPeople, modelGroups, modelSCIMTeams, []string{model.Everyone})
	modelResources = []string{"/a", "/a/x", "/a/y", "/ab", "/b", "/b/x"}
	modelPatterns  = append([]string{"/", "/*/x", "/a/*", "/a/x/1"}, modelResources...)
	modelExpiries  = []model.Expiry{model.Never, model.Never, model.Never, 4e12, 4.1e12, 4.2e12}
)

func oneOf[T any](r *modelRun, from []T) T { return from[r.IntN(len(from))] }

func (r *modelRun) oneIn(n int) bool { return r.IntN(n) == 0 }

// recent returns an item of a kind that one of the last commands has changed, or that exists.
func (r *modelRun) recent(kind model.Kind) (model.Item, bool) {
	var items []model.Item
	for _, c := range r.changes[max(0, len(r.changes)-4):] {
		items = append(items, slices.DeleteFunc(c.before.Differing(c.after), func(i model.Item) bool { return i.Kind != kind })...)
	}
	if len(items) == 0 || r.oneIn(3) {
		items = r.project.State.Items(kind)
	}
	if len(items) == 0 {
		return model.Item{}, false
	}
	return oneOf(r, items), true
}

// someGrant returns a grant that a state can have.
func (r *modelRun) someGrant(s model.State) model.Item {
	for {
		if g := r.anyGrant(s); g.InScope() {
			return g
		}
	}
}

// anyGrant returns a grant of something that exists, maybe outside its scope. Many are like a recent one, maybe on another path.
func (r *modelRun) anyGrant(s model.State) model.Item {
	if like, ok := r.recent(model.Grant); ok && r.oneIn(2) && s.Defines(model.State{like: model.Never}) {
		if r.oneIn(2) {
			like.Path = oneOf(r, modelResources)
		}
		return like
	}
	what := slices.Clone(model.Permissions)
	for _, role := range s.Items(model.Role) {
		what = append(what, role.What)
	}
	g := model.Item{Kind: model.Grant, Who: oneOf(r, modelHolders), What: oneOf(r, what), Path: oneOf(r, modelPatterns)}
	if r.scopes && r.oneIn(3) {
		g.Who = oneOf(r, modelScopedGroups)
	}
	return g
}

// someMember returns a membership that a state can have, if it has groups.
func (r *modelRun) someMember(s model.State) (model.Item, bool) {
	groups := s.Items(model.Group)
	if len(groups) == 0 {
		return model.Item{}, false
	}
	m := model.Item{Kind: model.Member, Who: oneOf(r, modelPeople), What: oneOf(r, groups).Who}
	if r.scopes {
		if nested, ok := r.someNesting(s); ok && r.oneIn(3) {
			m = nested
		}
	} else if len(groups) == 2 && r.oneIn(4) {
		m.Who, m.What = modelGroups[1], modelGroups[0]
	}
	return m, true
}

// someResource returns a path without wildcards, often at or above a recent grant.
func (r *modelRun) someResource() string {
	if grant, ok := r.recent(model.Grant); ok && !r.oneIn(3) {
		if above := slices.DeleteFunc(slices.Clone(modelResources), func(p string) bool { return !model.Below(grant.Path, p) }); len(above) > 0 {
			return oneOf(r, above)
		}
	}
	return oneOf(r, modelResources)
}

// someOf returns one of some principals, often that of a recent grant.
func (r *modelRun) someOf(principals []string) string {
	if grant, ok := r.recent(model.Grant); ok && slices.Contains(principals, grant.Who) {
		return grant.Who
	}
	return oneOf(r, principals)
}
