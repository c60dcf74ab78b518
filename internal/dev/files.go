package dev

import (
	"fmt"
	"hash/maphash"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/deploy"
)

// missingPolls is how many polls a file must stay missing or empty. Editors and Git leave it so for a moment, which is not worth an error.
const missingPolls = 10

// A fileWatcher polls the application's few files. Unlike notifications, that works the same for every editor, in containers, and for
// files that come and go with a branch.
type fileWatcher struct {
	dir    string
	inputs []string
	seed   maphash.Seed
	// taken is the version that was last read, and seen that of the latest poll.
	taken, seen version
	// repeats is how many polls in a row have found what the one before had.
	repeats int
}

// A version identifies the content of all files.
type version struct {
	digest uint64
	// files is how many have content.
	files int
}

func (w *fileWatcher) version() (v version) {
	var digest maphash.Hash
	digest.SetSeed(w.seed)
	for _, path := range w.inputs {
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		content, err := os.ReadFile(path)
		fmt.Fprintln(&digest, path, len(content), err)
		_, _ = digest.Write(content) // which cannot fail
		if len(content) > 0 {
			v.files++
		}
	}
	v.digest = digest.Sum64()
	return v
}

func (w *fileWatcher) poll() {
	now := w.version()
	w.repeats++
	if now != w.seen {
		w.repeats = 0
	}
	w.seen = now
}

// hasChanged waits for a second poll with the same content, because editors and Git write in several steps.
func (w *fileWatcher) hasChanged() bool {
	if w.seen.files < w.taken.files {
		return w.repeats >= missingPolls
	}
	return w.seen != w.taken && w.repeats > 0
}

// isSettled reports whether the latest poll has found what was last read.
func (w *fileWatcher) isSettled() bool { return w.seen == w.taken }

// readLayout notes the version of the files before it reads any, so that no later change is missed. Which files those are depends on what
// it reads, so it may have to start over.
func (w *fileWatcher) readLayout(cmd *cobra.Command) (*deploy.Layout, error) {
	for {
		w.taken = w.version()
		w.seen = w.taken
		layout, inputs, err := deploy.WatchLayout(cmd, w.dir)
		if slices.Equal(inputs, w.inputs) {
			return layout, err
		}
		w.inputs = inputs
	}
}
