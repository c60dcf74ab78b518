package build

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// maxTestDataBytes limits the test data that users of the Go SDK download with it.
const maxTestDataBytes = 2_000_000

func TestModuleHasLittleTestData(t *testing.T) {
	const root = "../../.."
	var total int64
	for _, file := range moduleFiles(t, root) {
		if !slices.Contains(strings.Split(file, "/"), "testdata") {
			continue
		}
		info, err := os.Stat(path.Join(root, file))
		if errors.Is(err, fs.ErrNotExist) {
			continue // its deletion is not staged yet
		}
		if err != nil {
			t.Fatal(err)
		}
		total += info.Size()
	}
	if total == 0 {
		t.Error("found no test data at all, so this test would miss large files too")
	}
	if total > maxTestDataBytes {
		t.Errorf("the module has %d bytes of test data, want at most %d: give a large directory its own go.mod, like fsm/testdata", total, maxTestDataBytes)
	}
}

// moduleFiles returns the tracked files, except those of nested modules.
func moduleFiles(t *testing.T, root string) []string {
	t.Helper()
	if _, err := os.Stat(path.Join(root, ".git")); err != nil {
		t.Skipf("only a Git clone shows what the module contains: %v", err)
	}
	tracked, err := harness.Exec(t.Context(), root, "git", "ls-files", "-z")
	if err != nil {
		t.Fatal(err)
	}
	files := strings.Split(tracked, "\x00")
	for _, file := range slices.Clone(files) {
		dir, name := path.Split(file)
		if name == "go.mod" && dir != "" {
			files = slices.DeleteFunc(files, func(other string) bool { return strings.HasPrefix(other, dir) })
		}
	}
	return files
}
