package serve_test

import (
	"os"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

// A node that cannot keep its record does not bootstrap, but still serves the cluster that it has.
func TestUnusableBootstrapRecord(t *testing.T) {
	dataDir := t.TempDir()
	serve := func(stateDirectory string) clitest.Outcome {
		t.Setenv("XDG_STATE_HOME", stateDirectory)
		return serveOnce(t, func(string) {}, "--bootstrap-expect", "1", "--data-dir", dataDir)
	}
	unusable := map[string]string{dataDir: "is inside the data directory", clitest.Saved(t, "file", ""): "not a directory"}
	for stateDirectory, cause := range unusable {
		got := serve(stateDirectory)
		if got.Code != cli.ExitError || !strings.Contains(got.Stderr, cause) || !strings.Contains(got.Stderr, "set XDG_STATE_HOME") {
			t.Errorf("without a cluster, and with the state in %s: %+v", stateDirectory, got)
		}
	}
	if files, err := os.ReadDir(dataDir); err != nil || len(files) > 0 {
		t.Fatalf("the data directory has %v: %v", files, err)
	}

	if got := serve(t.TempDir()); !strings.Contains(got.Stdout, "started a new, empty cluster") {
		t.Fatalf("with a usable directory: %+v", got)
	}
	for stateDirectory, cause := range unusable {
		if got := serve(stateDirectory); !strings.Contains(got.Stdout, "remit is serving") || !strings.Contains(got.Stderr, cause) {
			t.Errorf("with a cluster, and with the state in %s: %+v", stateDirectory, got)
		}
	}
}
