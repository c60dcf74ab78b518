package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/workload"
)

const (
	// stopWait is how long a node gets to end, before it is killed.
	stopWait = 15 * time.Second
	// restartWait is how long it stays down after it has ended by itself.
	restartWait = 500 * time.Millisecond
)

// A node is a machine with a service manager, which keeps remit running unless somebody holds it down.
type node struct {
	workload.Node
	cluster *cluster
	host    int
	folder  string // its disk
	disk    *disk  // nil if that is a plain folder

	mu      sync.Mutex
	serve   harness.Node
	holds   int              // how many keep it down
	stopped *harness.Process // the last one that was told to end
	excuses int              // how many reasons it has to end by itself
	excused time.Time        // until when the process may end, also if it has no such reason any more
}

func (n *node) file(kind string) string { return filepath.Join(n.cluster.Dir, n.Name+"."+kind) }
func (n *node) auditLog() string        { return filepath.Join(n.folder, "audit.jsonl") }
func (n *node) isDisposable() bool      { return n.host >= maxNodes }

// settings are variables, since an earlier release passes over those that it does not know. Snapshots are many and the log behind
// them is short, so that nodes which were away need one.
func (n *node) settings() []string {
	return append(n.cluster.settings(),
		fmt.Sprint("REMIT_DISPOSABLE=", n.isDisposable()), "REMIT_DISPOSABLE_TIMEOUT=2s", // shorter than the staleness bound
		"REMIT_AUDIT_LOG="+n.auditLog(), clockFile+"="+n.file("clock"),
		"REMIT_SNAPSHOT_INTERVAL=2s", "REMIT_SNAPSHOT_THRESHOLD=400", "REMIT_TRAILING_LOGS=100", "REMIT_MIN_FREE_DISK=32", "REMIT_DRAIN=200ms")
}

// supervise runs the node until the context ends.
func (n *node) supervise(ctx context.Context) {
	log, err := os.OpenFile(n.file("log"), os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o600)
	if err != nil {
		n.cluster.fail(err)
		return
	}
	defer log.Close()
	for pause := time.Duration(0); harness.Sleep(ctx, pause) == nil; {
		from, _ := log.Seek(0, io.SeekEnd)
		process, err := n.start(ctx, log)
		if err != nil {
			n.cluster.fail(err)
		}
		if pause = restartWait / 10; process == nil {
			continue
		}
		<-process.Exited
		n.mu.Lock()
		excused := n.excuses > 0 || n.stopped == process || time.Now().Before(n.excused) || ctx.Err() != nil
		n.mu.Unlock()
		n.checkEnd(process.Cmd.ProcessState, excused, io.NewSectionReader(log, from, 1<<40))
		if process.Cmd.ProcessState.Exited() {
			pause = restartWait
		}
	}
}

// start returns nil if the node is held down.
func (n *node) start(ctx context.Context, log *os.File) (*harness.Process, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.holds > 0 {
		return nil, nil
	}
	n.serve.Env, n.serve.Out, n.serve.Log, n.excused = n.settings(), log, log, time.Time{}
	err := n.serve.Launch(ctx)
	return n.serve.Process, err
}

var crash = regexp.MustCompile(`(?m)^(panic: |fatal error: |unexpected fault address).*`)

// checkEnd notes a node that has crashed, or has ended without a reason.
func (n *node) checkEnd(state *os.ProcessState, excused bool, log io.Reader) {
	text, _ := io.ReadAll(log)
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	if line := crash.Find(text); line != nil {
		n.cluster.find(running, "%s has crashed: %s", n.Name, line)
	} else if !excused {
		n.cluster.find(running, "%s has ended by itself (%s): %s", n.Name, state, lines[len(lines)-1])
	}
}

// excuse lets the node end by itself, until the function is called that it returns.
func (n *node) excuse() (over func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.excuses++
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.excuses--
		n.excused = time.Now().Add(2 * stopWait) // it may notice late, and take its time
	}
}

// signal does nothing if the node does not run.
func (n *node) signal(s syscall.Signal) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.serve.Signal(s)
}

// stop ends the node by a signal, and keeps it down until release is called.
func (n *node) stop(s syscall.Signal) {
	n.mu.Lock()
	n.holds++
	process := n.serve.Process
	if process.Running() {
		n.stopped = process
	}
	n.mu.Unlock()
	if !process.End(s, stopWait) {
		n.cluster.count("nodes that were slow to end", 1)
	}
}

func (n *node) release() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.holds--
}

func (n *node) isDown() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.serve.Running()
}

// runs returns its program.
func (n *node) runs() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.serve.Binary
}

// install takes another program from the next start on.
func (n *node) install(program string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.serve.Binary = program
}

// setClock puts the time of day of the node off.
func (n *node) setClock(by time.Duration) error {
	file, err := os.OpenFile(n.file("clock"), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	return binary.Write(file, binary.NativeEndian, int64(by/time.Second))
}

// wipe takes all that a stopped node has, as if it got a new disk. The checker still gets its audit log.
func (n *node) wipe() error {
	n.cluster.keepAuditLog(n)
	return errors.Join(os.RemoveAll(n.auditLog()), os.RemoveAll(n.serve.Data), syncFolder(n.folder))
}
