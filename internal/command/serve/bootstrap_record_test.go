package serve_test

import (
	"strings"
	"testing"
)

// A node that cannot keep its record on another disk still starts, and says what to do.
func TestUnusableBootstrapRecord(t *testing.T) {
	dataDir := t.TempDir()
	t.Setenv("XDG_STATE_HOME", "")
	t.Setenv("HOME", dataDir)
	got := serveOnce(t, func(string) {}, "--bootstrap-expect", "1", "--data-dir", dataDir)
	for _, want := range []string{"set XDG_STATE_HOME", "is inside the data directory"} {
		if !strings.Contains(got.Stdout, "remit is serving") || !strings.Contains(got.Stderr, want) {
			t.Errorf("no %q in %+v", want, got)
		}
	}
}
