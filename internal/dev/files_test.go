package dev

import (
	"hash/maphash"
	"os"
	"testing"

	"github.com/spf13/cobra"
)

func TestFileWatcher(t *testing.T) {
	const never = 0
	rename := func(t *testing.T, from, to string) {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	for name, c := range map[string]struct {
		// steps have a few polls between them.
		steps     []func(*testing.T)
		wantPolls int
	}{
		"unchanged": {[]func(*testing.T){func(t *testing.T) { save(t, "policy.yaml", "old") }}, never},
		"written":   {[]func(*testing.T){func(t *testing.T) { save(t, "policy.yaml", "new") }}, 2},
		"deleted":   {[]func(*testing.T){func(t *testing.T) { rename(t, "mapping.yaml", "other") }}, missingPolls + 1},
		"emptied first": {[]func(*testing.T){
			func(t *testing.T) { save(t, "policy.yaml", "") },
			func(t *testing.T) { save(t, "policy.yaml", "new") },
		}, 2},
		"renamed first": {[]func(*testing.T){
			func(t *testing.T) { rename(t, "mapping.yaml", "mapping.yaml~") },
			func(t *testing.T) { save(t, "mapping.yaml", "new") },
		}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			save(t, "policy.yaml", "old")
			save(t, "mapping.yaml", "old")
			w := fileWatcher{dir: ".", seed: maphash.MakeSeed()}
			if _, err := w.readLayout(new(cobra.Command)); err != nil {
				t.Fatal(err)
			}
			pollsUntilChange := func(limit int) int {
				for polls := 1; polls <= limit; polls++ {
					w.poll()
					if w.hasChanged() {
						return polls
					}
				}
				return never
			}
			for _, step := range c.steps {
				if pollsUntilChange(missingPolls/2) != never {
					t.Fatal("a half-saved file is read")
				}
				step(t)
			}
			if got := pollsUntilChange(2 * missingPolls); got != c.wantPolls {
				t.Errorf("read after %d polls, want %d", got, c.wantPolls)
			}
		})
	}
}
