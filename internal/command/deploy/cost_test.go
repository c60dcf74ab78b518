package deploy_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/scripts/framework/policyshapes"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// work does not depend on the machine's load. It includes that of the node.
type work struct {
	requests  int
	allocated uint64
}

func workOf(t *testing.T, p *clitest.Proxy, args []string) work {
	t.Helper()
	p.Mu.Lock()
	p.Requests, p.Responses = nil, nil
	p.Mu.Unlock()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	clitest.Succeeds(t, args...)
	runtime.ReadMemStats(&after)
	p.Mu.Lock()
	defer p.Mu.Unlock()
	return work{len(p.Requests), after.TotalAlloc - before.TotalAlloc}
}

// It is not parallel, because it counts the allocations of the whole process.
func TestWorkGrowsLinearly_Long(t *testing.T) {
	testsize.Slow(t)
	const factor = 4
	small := testsize.Of(250, 1000)
	for _, shape := range policyshapes.All {
		t.Run(shape.Name, func(t *testing.T) {
			p := clitest.StartProxy(t)
			measure := func(records int) map[string]work {
				text := shape.Text(records)
				file := clitest.Saved(t, "policy.yaml", text)
				all := map[string]work{"test": workOf(t, p, []string{"test", "-f", file})}
				if shape.OnlyTests {
					return all
				}
				project := fmt.Sprint("of-", records)
				clitest.Succeeds(t, "project", "create", project)
				flags := "--project " + project
				all["apply"] = workOf(t, p, []string{"apply", "-f", file, "--project", project})
				all["diff"] = workOf(t, p, []string{"diff", "--prune", "-f", file, "--project", project})
				all["first deploy"] = workOf(t, p, command(t, flags+" --yes", "policy.yaml", text))
				all["check"] = workOf(t, p, command(t, flags+" --check", "policy.yaml", text))
				all["drop"] = workOf(t, p, command(t, flags+" --yes", "policy.yaml", policyshapes.Empty))
				return all
			}
			few, many := measure(small), measure(factor*small)
			for step, spent := range many {
				// A page has at least 100 records, and a deployment reads them several times.
				if spent.requests > few[step].requests+factor*small/10 || spent.allocated > 2*factor*few[step].allocated {
					t.Errorf("%s: %+v, but %+v with %d times fewer records", step, spent, few[step], factor)
				}
			}
			if many["check"].requests > many["diff"].requests+20 {
				t.Errorf("deploy --check makes %d requests, and diff %d", many["check"].requests, many["diff"].requests)
			}
		})
	}
}

// A plan of several calls first tries whether the project can have scopes, which it must do as the deployment.
func TestScopesInSeveralCalls_Long(t *testing.T) {
	testsize.Slow(t)
	clitest.StartEmptyNode(t)
	var grants strings.Builder
	for i := range 700 { // which exceed the size of a call
		fmt.Fprintf(&grants, "  ? /a/%d%s\n  : {anna: own@/a}\n", i, strings.Repeat("x", 1500))
	}
	deploys(t, "owns: /a\nscopes: {/a: {roles: {own: }}}\ngrants:\n"+grants.String(), "--yes", cli.ExitOK, "deployed to project")
}

// In a plan of several calls, a permission is deleted before its rules would be lifted.
func TestDroppedRulesInSeveralCalls_Long(t *testing.T) {
	testsize.Slow(t)
	clitest.StartEmptyNode(t)
	var grants strings.Builder
	for i := range 700 {
		fmt.Fprintf(&grants, "  ? /a/%d%s\n  : {anna: {permission: read}}\n", i, strings.Repeat("x", 1500))
	}
	deploys(t, "permissions: {read: , a: {requires: [read, b], reserved: true}, b: {requires: read, reserved: true}}", "--yes", cli.ExitOK)
	deploys(t, "owns: /a\npermissions: {read: }\ngrants:\n"+grants.String(), "--yes", cli.ExitOK, "- permission a", "deployed to project")
}

// The claims are compared in bulk, which has to find the one that an operator has taken.
func TestOperatorsStopAmongMany(t *testing.T) {
	start(t)
	var stops strings.Builder
	for i := range 300 {
		fmt.Fprintf(&stops, "- {principal: u%d, on: /a}\n", i)
	}
	deploys(t, base+"stops:\n"+stops.String(), "--yes", cli.ExitOK)
	clitest.Stage(t, "stop u123 --on /a --yes")
	const kept = "stop u123 on /a, which somebody else has placed too"
	_, viewer := clitest.CreateKey(t, "key create reviews --admin-role viewer") // which cannot dry-run
	for _, flags := range []string{"--check --key=" + viewer, "--check"} {
		if plan := deploys(t, base, flags, cli.ExitDenied, kept); strings.Count(plan, "- stop ") != 299 {
			t.Errorf("%s: %s", flags, plan)
		}
	}
}
