package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// defaultLimit is the memory that a node may take, in MiB. It protects the machine, too.
const defaultLimit = 2048

// A node is a remit of its own, which is attacked.
type node struct {
	harness.Node
	files int // file descriptors that it may have; 0 for as many as this program
	limit int // MiB of memory

	why  atomic.Pointer[death] // what it logged before it died, or why it was killed
	heap *harness.Heap
}

// A death is how a node ended that should have lived on.
type death struct{ text string }

func (d death) Error() string { return d.text }

// node returns a node that has yet to start.
func (s *scene) node(flags ...string) *node {
	n := &node{limit: defaultLimit, Node: harness.Node{
		Binary: s.remit, Data: filepath.Join(s.dir, fmt.Sprintf("node%d", len(s.nodes)+1)), Client: harness.NewClient(harness.NewKey()),
		Flags: append([]string{"--dev", "--log-level", "error"}, flags...), Env: []string{harness.TraceHeap},
	}}
	s.nodes = append(s.nodes, n)
	return n
}

// start runs the node and returns when it is ready.
func (n *node) start(ctx context.Context) error {
	if err := n.Reserve(); err != nil {
		return err
	}
	n.why.Store(nil)
	n.heap = &harness.Heap{Log: func(line string) {
		if n.why.Load() == nil || strings.HasPrefix(line, "panic:") || strings.HasPrefix(line, "fatal error:") {
			n.why.Store(&death{line})
		}
	}}
	n.Wrapper, n.Log = harness.LimitFiles(n.files), n.heap
	if err := n.Launch(ctx); err != nil {
		return err
	}
	go n.guard(n.Process) // loading the state counts, too
	err := n.AwaitReady(ctx)
	return cmp.Or(n.death(), err)
}

// guard ends a process as the kernel would if it takes more memory than there is.
func (n *node) guard(process *harness.Process) {
	for ; process.Running(); time.Sleep(10 * time.Millisecond) {
		if resident(process) > n.limit {
			n.why.Store(&death{fmt.Sprintf("it took more than its %d MiB of memory", n.limit)})
			process.Kill()
		}
	}
}

// death is how the node ended by itself, nil if it runs or was told to end.
func (n *node) death() error {
	if n.Process == nil || n.Running() {
		return nil
	}
	return death{fmt.Sprintf("it ended: %v: %.200s", n.Err, cmp.Or(n.why.Load(), &death{}).text)}
}

// settle is death for when the node's connections have just ended, which is seen first.
func (n *node) settle() error {
	if n.Process != nil {
		n.Wait(time.Second)
	}
	return n.death()
}

// end ends the node as its operator would.
func (n *node) end() error {
	if err := n.Stop(); err != nil {
		return errors.Join(err, n.death())
	}
	n.Process = nil
	return nil
}
