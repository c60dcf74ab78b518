package build

import (
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// Every command pays for the initialisation of all packages. Allocated bytes stand for that work.
func TestStartupDoesLittleWork(t *testing.T) {
	testsize.Slow(t)
	binary := filepath.Join(t.TempDir(), "remit")
	goTool(t, "build", "-buildvcs=false", "-o", binary, "./cmd/remit")
	trace, err := harness.Command(t.Context(), []string{"GODEBUG=inittrace=1,gctrace=1", "GOGC=", "GOMEMLIMIT="}, binary, "version").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, trace)
	}
	if strings.Contains(string(trace), "gc 1 @") {
		t.Error("the garbage collector ran: see internal/cli/startup")
	}
	if strings.Contains(string(trace), "init github.com/openfga/api/") {
		t.Error("the binary imports OpenFGA's API, whose initialisation allocates more than all other packages together")
	}
	const maxBytes = 200_000
	packages := regexp.MustCompile(`init `+module+`(\S+) .* (\d+) bytes`).FindAllStringSubmatch(string(trace), -1)
	if len(packages) == 0 {
		t.Fatalf("the trace has no package of this module: %s", trace)
	}
	for _, found := range packages {
		if bytes, _ := strconv.Atoi(found[2]); bytes > maxBytes {
			t.Errorf("%s allocates %d bytes at startup: use lazyregexp or sync.OnceValue", found[1], bytes)
		}
	}
}
