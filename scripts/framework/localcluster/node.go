package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// A directory holds small files with the state of a cluster or a node.
type directory string

func (d directory) path(name string) string { return filepath.Join(string(d), name) }

// read returns "" for a missing file.
func (d directory) read(name string) string {
	text, _ := os.ReadFile(d.path(name))
	return string(text)
}

func (d directory) write(name, text string) error {
	return os.WriteFile(d.path(name), []byte(text), 0o600)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// A node has a directory with its data, log, flags and process ID. Its Process is set only if this command launched it.
type node struct {
	harness.Node
	directory
	number int
}

// create makes the directory, with the flags for each start.
func (n *node) create(flags string) error {
	return errors.Join(os.Mkdir(string(n.directory), 0o700), n.write("flags", flags))
}

// start launches the process, and runs AwaitServing or AwaitReady. The process inherits a lock on its log, which shows whether it is
// alive, even after its ID has been reused.
func (n *node) start(ctx context.Context, wait func(context.Context) error) error {
	log, err := os.OpenFile(n.path("log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	if err := errors.Join(os.RemoveAll(n.path("pid")), os.RemoveAll(n.path("paused")), syscall.Flock(int(log.Fd()), syscall.LOCK_EX)); err != nil {
		return err
	}
	n.Out, n.Log = log, log
	if err := n.Launch(context.Background(), strings.Fields(n.read("flags"))...); err != nil {
		return err
	}
	return cmp.Or(n.write("pid", strconv.Itoa(n.Cmd.Process.Pid)), n.await(ctx, wait))
}

func (n *node) alive() bool {
	log, err := os.Open(n.path("log"))
	if err != nil {
		return false
	}
	defer log.Close()
	return errors.Is(syscall.Flock(int(log.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}

func (n *node) paused() bool { return exists(n.path("paused")) }

func (n *node) active() bool { return n.alive() && !n.paused() }

func (n *node) signal(signal syscall.Signal) {
	if pid, _ := strconv.Atoi(n.read("pid")); pid > 0 && n.alive() {
		_ = syscall.Kill(pid, signal) // it may have exited just now
	}
}

func (n *node) resume() {
	n.signal(syscall.SIGCONT)
	_ = os.Remove(n.path("paused"))
}

// end sends a signal and waits until the process has exited. After 20 seconds, it kills it.
func (n *node) end(signal syscall.Signal) {
	n.signal(signal)
	n.resume()
	_ = harness.Until(context.Background(), 20*time.Second, 5*time.Millisecond, "", func() (bool, error) { return !n.alive(), nil })
	n.signal(syscall.SIGKILL)
}

// remove ends the process, and deletes the directory.
func (n *node) remove(signal syscall.Signal) error {
	n.end(signal)
	return os.RemoveAll(string(n.directory))
}

// await runs AwaitServing or AwaitReady of a launched node, and explains a failure.
func (n *node) await(ctx context.Context, wait func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if err := wait(limited); err == nil || ctx.Err() != nil {
		return err
	}
	if n.Running() {
		_, why := harness.Request(ctx, n.Web, http.MethodGet, n.URL("/readyz"), "", "")
		return fmt.Errorf("node %d is running, but is not ready after 30 seconds: %v", n.number, why)
	}
	lines := slices.Collect(strings.Lines(n.read("log")))
	fmt.Fprint(os.Stderr, strings.Join(lines[max(0, len(lines)-5):], ""))
	return fmt.Errorf("node %d exited; the end of its log is above", n.number)
}

// members returns the cluster as this node sees it, or nil if the node does not respond.
func (n *node) members(ctx context.Context) []*clusterv1.Member {
	if !n.active() || n.Connect() != nil {
		return nil
	}
	defer n.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	members, _ := n.Members(ctx)
	return members
}

// remit runs the CLI against the node, and shows its output.
func (n *node) remit(ctx context.Context, args ...string) error {
	cmd := harness.Command(ctx, n.ClientEnv(), n.Binary, args...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd.Run()
}
