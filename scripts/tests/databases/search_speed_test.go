package databases

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const searchSpeedDir = "testdata/search/speed"

// TestSearchSpeed is make bench-search. It provides PostgreSQL, a node and a relay to a Python program, which measures and has the targets.
func TestSearchSpeed(t *testing.T) {
	documents := setting(t, "REMIT_TEST_SEARCH_DOCUMENTS", 0)
	if documents == 0 || os.Getenv("REMIT_TEST_OPENSEARCH") == "" {
		t.Skip("run make bench-search")
	}
	// Without parallel workers, a time is also the CPU time.
	pg := newPostgres(t, memoryDir(t), "fsync=off", "shared_buffers=512MB", "max_parallel_workers_per_gather=0", "jit=off")
	s := newDeployRig(t, pg)
	dir := t.TempDir()
	policy := filepath.Join(searchSpeedDir, "policy.yaml")
	s.prints("", "generate -f "+policy+" "+filepath.Join(dir, "resource_types.py"))

	modules := []string{dir, "testdata/search", "../../../clients/remit-python/src"}
	env := []string{
		"PYTHONPATH=" + strings.Join(modules, string(os.PathListSeparator)),
		"PYTHONDONTWRITEBYTECODE=1",
		"PYTHONUNBUFFERED=1",
		"OPENBLAS_NUM_THREADS=1", // NumPy's idle threads would spin during the measurements
		"REMIT_URL=" + s.node.URL(""),
		"REMIT_KEY=" + s.node.Key,
		"REMIT_PROJECT=production",
		"REMIT_DATABASE=" + s.url,
		"REMIT_TEST_OPENSEARCH=" + os.Getenv("REMIT_TEST_OPENSEARCH"),
	}
	run := func(step string) {
		args := []string{filepath.Join(searchSpeedDir, "main.py"), step, "--documents", fmt.Sprint(documents), "--qdrant", dir + "/qdrant"}
		python := harness.Command(t.Context(), env, os.Getenv("REMIT_TEST_SEARCH_PYTHON"), args...)
		python.Stdout = os.Stdout
		python.Stderr = os.Stderr
		must(t, python.Run())
	}

	run("load")
	s.prints("applied", "apply --yes -f "+policy)
	s.prints("is ready", "sync init --mapping "+filepath.Join(searchSpeedDir, "mapping.yaml"))
	s.relay(noRepairs)
	s.awaitLargeLoad()
	run("measure")
}
