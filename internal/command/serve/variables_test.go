package serve_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

func TestMisspeltVariableIsRejected(t *testing.T) {
	t.Parallel()
	for variable, meant := range map[string]string{
		"REMIT_BAKUP_URL": "REMIT_BACKUP_URL", "REMIT_AUDTI_LOG": "REMIT_AUDIT_LOG",
		"REMIT_CLUSTER_DIR": "", "REMIT_REPLICAS": "", // a script's own
	} {
		t.Run(variable, func(t *testing.T) {
			clitest.Setenv(t, variable, t.TempDir())
			got := serveOnce(t, func(string) {}, "--dev")
			isRejected := got.Code == cli.ExitError && strings.Contains(got.Stderr, variable+": did you mean "+meant+"?")
			if meant != "" && !isRejected || meant == "" && got.Code != cli.ExitOK {
				t.Errorf("%+v", got)
			}
		})
	}
}

func TestRootKeyOfTheClusterIsNoWarning(t *testing.T) {
	t.Parallel()
	dataDir := t.TempDir()
	first := strings.Repeat("first_key_", 4)
	other := strings.Repeat("other_key_", 4)
	for _, key := range []string{first, first, other} {
		got := serveOnce(t, func(string) {}, "--bootstrap-expect", "1", "--data-dir", dataDir, "--root-key", key)
		if got.Code != cli.ExitOK || strings.Contains(got.Stderr, "ignoring the root key") != (key == other) {
			t.Errorf("with %s: %+v", key, got)
		}
	}
}
