package impact_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/recovery/impact"
	"github.com/remit-io/remit/internal/testing/clitest"
)

// save returns the file of a new snapshot.
func save(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "snapshot")
	clitest.Stage(t, "snapshot save "+path)
	return path
}

// stateNow returns the state of the test's node.
func stateNow(t *testing.T) *fsm.State {
	t.Helper()
	data, err := os.ReadFile(save(t))
	if err != nil {
		t.Fatal(err)
	}
	state, err := fsm.ReadSnapshot(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	return state
}

// compare returns the report on a recovery from a backup, which keeps nothing of the current state.
func compare(t *testing.T, backup *fsm.State) *impact.Report {
	t.Helper()
	return impact.Compare(impact.States{Current: stateNow(t), Backup: backup, After: backup.AfterRestore(backup, time.Now().UnixMilli())})
}

func textOf(r *impact.Report) string { return strings.Join(r.Lines("The restore"), "\n") }

func expectTexts(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Errorf("missing %q in:\n%s", text, got)
		}
	}
}
