package dev

import (
	"fmt"
	"hash/maphash"
	"os"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/deploy"
)

// A fileWatcher polls the application's few files. Unlike notifications, that works the same for every editor, in containers, and for
// files that come and go with a branch.
type fileWatcher struct {
	dir    string
	layout *deploy.Layout
	seed   maphash.Seed
	// taken is the version that was last read, and seen that of the latest poll.
	taken, seen uint64
}

func (w *fileWatcher) version() uint64 {
	var digest maphash.Hash
	digest.SetSeed(w.seed)
	for _, path := range deploy.Inputs(w.dir, w.layout) {
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		content, err := os.ReadFile(path)
		fmt.Fprintln(&digest, path, len(content), err)
		_, _ = digest.Write(content) // which cannot fail
	}
	return digest.Sum64()
}

// hasChanged waits for a second poll with the same content, because editors and Git write in several steps.
func (w *fileWatcher) hasChanged() bool {
	previous := w.seen
	w.seen = w.version()
	return w.seen != w.taken && w.seen == previous
}

// isSettled reports whether the latest poll has found what was last read.
func (w *fileWatcher) isSettled() bool { return w.seen == w.taken }

// take precedes reading the files, so that no later change is missed.
func (w *fileWatcher) take(layout *deploy.Layout) {
	if layout != nil {
		w.layout = layout
	}
	w.taken = w.version()
	w.seen = w.taken
}
