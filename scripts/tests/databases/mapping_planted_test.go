package databases

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestMappingPlantedBugs breaks each step of the design, and requires TestMappingRandom to notice.
func TestMappingPlantedBugs(t *testing.T) {
	if os.Getenv("REMIT_TEST_PLANTED") == "" {
		t.Skip("run make test-mapping-broken")
	}
	t.Parallel()
	const differs, allows = `remit differs by .*`, `remit allows .*?did`
	for _, bug := range []struct{ name, application, file, right, wrong, finding string }{
		{"1 a lookup ignores inserts", "cms", "relay/store/install.sql.tmpl", "IF TG_OP <> 'UPDATE' OR", "IF {{if .Lookup}}TG_OP = 'DELETE'{{else}}TG_OP <> 'UPDATE'{{end}} OR", differs},
		{"2 a marker lacks the old key", "workspace", "relay/store/install.sql.tmpl", `marks . "OLD" "NEW"`, `marks . "NEW" "NEW"`, differs},
		{"3 the ledger forgets misses", "cms", "row.go", "return r.values[at] == nil", "return r.values[w.found] == nil", differs},
		{"4 a round forgets running transactions", "workspace", "relay/schedule/backlog.go", "sortedSet(left, v.Running)", "sortedSet(left)", differs},
		{"5 a role returns without its grants", "workspace", "relay/ledger/tally.go", "Adds: t.resend", "Adds: false", differs},
		{"6 markers hold nothing", "workspace", "relay/delivery/holds.go", "m.Unevaluated, m.BadRows", "m.BadRows", allows},
		{"7 the catalog causes no rescan", "workspace", "relay/schedule/catalog.go", "before == after {", "true {", differs},
		{"8 a repair adds nothing", "workspace", "relay/ledger/audit.go", "!a.exported[id]", "false", differs},
	} {
		t.Run(bug.name, func(t *testing.T) {
			t.Parallel()
			search := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "TestMappingRandom/"+bug.application)
			search.Env = append(os.Environ(), "REMIT_TEST_PHASES=300", "REMIT_TEST_RELAY="+buildWithBug(t, bug.file, bug.right, bug.wrong))
			out, err := search.CombinedOutput()
			finding := regexp.MustCompile(bug.finding).Find(out)
			if err == nil || finding == nil {
				t.Fatalf("want a failure that matches %q, got %v: %.3000s", bug.finding, err, out)
			}
			t.Logf("%.200s", finding)
		})
	}
}

func buildWithBug(t *testing.T, file, right, wrong string) (binary string) {
	original, err := filepath.Abs("../../../cmd/remit/internal/workflow/mapping/" + file)
	must(t, err)
	text, err := os.ReadFile(original)
	if must(t, err); strings.Count(string(text), right) != 1 {
		t.Fatalf("%s must have %q once", file, right)
	}
	dir := t.TempDir()
	overlay, err := json.Marshal(object{"Replace": object{original: dir + "/broken"}})
	must(t, err)
	must(t, os.WriteFile(dir+"/overlay.json", overlay, 0o600))
	must(t, os.WriteFile(dir+"/broken", []byte(strings.Replace(string(text), right, wrong, 1)), 0o600))
	build := exec.CommandContext(t.Context(), "go", "-C", "../../..", "build", "-overlay", dir+"/overlay.json", "-o", dir+"/remit", "./cmd/remit")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return dir + "/remit"
}
