package e2e

import (
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// binaryOf returns the remit of an earlier commit, which is built once and then kept in bin.
func binaryOf(t *testing.T, commit string) string {
	t.Helper()
	path, err := harness.BuildRelease(t.Context(), "../../../../..", commit)
	noError(t, err)
	return path
}
