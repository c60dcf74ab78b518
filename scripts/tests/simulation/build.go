package main

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/mutant"
)

// A worker is the program that runs one schedule: this one, with a steady runtime and a probe in Raft.
type worker struct {
	program string
	folder  string // for the data of nodes
}

// buildWorker builds one, with mistakes if there are any. Close it afterwards.
func buildWorker(ctx context.Context, mistakes ...mutant.Edit) (_ *worker, err error) {
	os.Setenv("CGO_ENABLED", "0") // the edits know nothing of C's threads
	root, err := harness.Go(ctx, "", "list", "-m", "-f", "{{.Dir}}")
	if err != nil {
		return nil, err
	}
	goroot, err := mutant.Goroot(ctx, root)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "simulation")
	if err != nil {
		return nil, err
	}
	w := &worker{program: filepath.Join(dir, "worker"), folder: dir}
	flags, err := mutant.Flags(ctx, root, dir, slices.Concat(steadyRuntime(goroot), []mutant.Edit{withProbe}, mistakes)...)
	if err == nil {
		_, err = harness.Go(ctx, root, append(append([]string{"build", "-buildvcs=false", "-o", w.program}, flags...), "./scripts/tests/simulation")...)
	}
	if err != nil {
		w.close()
		return nil, err
	}
	// Nodes sync their files all the time. In memory that costs nothing.
	if inMemory, err := os.MkdirTemp("/dev/shm", "simulation"); err == nil {
		w.folder = inMemory
	}
	return w, nil
}

func (w *worker) close() {
	os.RemoveAll(w.folder)
	os.RemoveAll(filepath.Dir(w.program))
}
