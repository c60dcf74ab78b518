package main

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/mutant"
)

// As long as there is no tag, upgrades begin with one of these releases.
const (
	firstUpgradable = "69e4297"
	withDisposable  = "cef604d2" // so that disposable replicas run during an upgrade
)

// programs are those that the nodes of a run may be.
type programs struct {
	Current string
	Clock   bool   // whether that of Current can be set
	Earlier string // with which the cluster begins; "" if it begins with Current
	// Disposable says which of the two admit disposable replicas. It is empty in a search for a mistake, whose faults must hit voters.
	Disposable map[string]bool
}

// build makes the programs of a run. If it is given one, it builds only an earlier release that was asked for.
func (r run) build(ctx context.Context, tree, given, earlier string) (programs, error) {
	p, err := r.buildCurrent(ctx, tree, given)
	if err != nil {
		return p, err
	}
	all := []string{p.Current}
	wantsUpgrade := r.Seed%2 == 0 && (len(r.Faults) == 0 || slices.Contains(r.Faults, "upgrade"))
	if wantsUpgrade && (given == "" || earlier != "") {
		if p.Earlier, err = harness.BuildRelease(ctx, tree, cmp.Or(earlier, r.earlierRelease(ctx, tree))); err != nil {
			return p, err
		}
		all = append(all, p.Earlier)
	}
	p.Disposable = map[string]bool{}
	for _, program := range all {
		help, err := harness.Exec(ctx, "", program, "serve", "--help")
		if err != nil {
			return p, err
		}
		p.Disposable[program] = strings.Contains(help, "--disposable")
	}
	return p, nil
}

func (r run) buildCurrent(ctx context.Context, tree, given string) (p programs, err error) {
	if given != "" {
		if p.Current, err = filepath.Abs(given); err == nil {
			_, err = exec.LookPath(p.Current)
		}
		return p, err
	}
	fmt.Println("building the nodes, which takes minutes the first time")
	p = programs{Current: filepath.Join(r.Dir, "remit"), Clock: true}
	return p, buildWithClock(ctx, tree, p.Current)
}

// clockFile names the file that says by how many seconds the time of day of a node is off, in the machine's eight bytes.
const clockFile = "TORTURE_CLOCK"

const clockOffset = `package time

import (
	"syscall"
	"unsafe"
)

var clockOffset = func() *int64 {
	path, _ := syscall.Getenv("` + clockFile + `")
	fd, err := syscall.Open(path, syscall.O_RDONLY, 0)
	if err != nil {
		return new(int64)
	}
	mapped, err := syscall.Mmap(fd, 0, 8, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		panic(err)
	}
	return (*int64)(unsafe.Pointer(&mapped[0]))
}()
`

// buildWithClock builds this tree with a package time whose time of day can be set. Its monotonic clock goes on, as on a real
// machine. Go asks the kernel by itself, so libfaketime would not do.
func buildWithClock(ctx context.Context, tree, program string, edits ...mutant.Edit) error {
	goroot, err := mutant.Goroot(ctx, tree)
	if err != nil {
		return err
	}
	const now = "func Now() Time {\n\tsec, nsec, mono := runtimeNow()\n"
	return mutant.Build(ctx, tree, program, append(edits,
		mutant.Edit{File: filepath.Join(goroot, "src/time/offset.go"), New: clockOffset},
		mutant.Edit{File: filepath.Join(goroot, "src/time/time.go"), Old: now, New: now + "\tsec += *clockOffset\n"},
	)...)
}

// earlierRelease returns the newest tag, or else a release that the seed selects.
func (r run) earlierRelease(ctx context.Context, tree string) string {
	tag, _ := harness.Exec(ctx, tree, "git", "describe", "--tags", "--abbrev=0") // fails if there is none
	if r.Seed%4 == 0 {
		return cmp.Or(tag, withDisposable)
	}
	return cmp.Or(tag, firstUpgradable)
}
