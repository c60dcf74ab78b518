// Package harness starts real nodes for scripts and end-to-end tests, and generates load. Of remit it imports only the protos,
// so it works with the binary of any release.
package harness

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Timeout is how long a process may take to start or stop, on a machine that is busy with other work.
const Timeout = time.Minute

// ErrStillRunning is the error of Stop for a process that had to be killed.
var ErrStillRunning = errors.New("still running a minute after SIGTERM")

// A Process is a child process, running or exited.
type Process struct {
	Cmd            *exec.Cmd
	Stdout, Stderr Output        // empty if Cmd had a writer of its own
	Exited         chan struct{} // closed once Err is set
	Err            error
}

// Start starts a command. On Linux, the process does not outlive this one.
func Start(cmd *exec.Cmd) (*Process, error) { return StartIn(nil, cmd) }

// StartIn is Start on a thread that has first called enter, unless that is nil. The process inherits the namespaces of that thread.
func StartIn(enter func() error, cmd *exec.Cmd) (*Process, error) {
	p := &Process{Cmd: cmd, Exited: make(chan struct{})}
	if cmd.Stdout == nil {
		cmd.Stdout = &p.Stdout
	}
	if cmd.Stderr == nil {
		cmd.Stderr = &p.Stderr
	}
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, DieWithParent())
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // the process dies with this thread
		if enter == nil {
			defer runtime.UnlockOSThread() // after enter, it is of no use to other goroutines, and ends with this one
		} else if err := enter(); err != nil {
			started <- err
			return
		}
		err := cmd.Start()
		if started <- err; err == nil {
			p.Err = cmd.Wait()
			close(p.Exited)
		}
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

// OnThread runs a function on a thread that ends with it, so that it may change the thread's namespaces.
func OnThread(run func() error) error {
	failed := make(chan error)
	go func() {
		runtime.LockOSThread()
		failed <- run()
	}()
	return <-failed
}

// Running reports whether the process was started and has not exited.
func (p *Process) Running() bool {
	if p == nil {
		return false
	}
	select {
	case <-p.Exited:
		return false
	default:
		return true
	}
}

// Kill sends SIGKILL, if the process is running, and waits until it has exited.
func (p *Process) Kill() {
	if p.Running() {
		_ = p.Cmd.Process.Kill()
		<-p.Exited
	}
}

// Signal sends a signal, if the process is running.
func (p *Process) Signal(signal syscall.Signal) {
	if p.Running() {
		_ = p.Cmd.Process.Signal(signal) // it may have exited just now
	}
}

// Pause sends SIGSTOP, and waits until all threads have stopped, where /proc tells. They run until one of them has taken the signal.
func (p *Process) Pause() error {
	p.Signal(syscall.SIGSTOP)
	return p.await(context.Background(), "not paused", func() bool {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", p.Cmd.Process.Pid))
		return p.Running() && !slices.ContainsFunc(threads, func(thread string) bool {
			status, err := os.ReadFile(thread)
			return err == nil && !bytes.Contains(status, []byte("State:\tT"))
		})
	})
}

// Resume lets a paused process go on.
func (p *Process) Resume() error { return p.Cmd.Process.Signal(syscall.SIGCONT) }

// Wait waits until the process has exited, and reports whether it did so in time.
func (p *Process) Wait(limit time.Duration) bool {
	select {
	case <-p.Exited:
		return true
	case <-time.After(limit):
		return !p.Running()
	}
}

// End sends a signal, and reports whether the process exits in time. If not, it is killed.
func (p *Process) End(signal syscall.Signal, limit time.Duration) bool {
	defer p.Kill()
	p.Signal(signal)
	return !p.Running() || p.Wait(limit)
}

// Stop sends SIGTERM, as an operator would, and fails unless the process exits with status 0 in time.
func (p *Process) Stop() error {
	if !p.End(syscall.SIGTERM, Timeout) {
		return p.failure(ErrStillRunning)
	}
	return p.failure(p.Err)
}

// AwaitOutput waits until stdout matches a pattern, and returns the submatches.
func (p *Process) AwaitOutput(ctx context.Context, pattern *regexp.Regexp) (match []string, err error) {
	err = p.await(ctx, "not serving", func() bool {
		match = pattern.FindStringSubmatch(p.Stdout.String())
		return match != nil
	})
	return match, err
}

// await polls a condition for as long as the process runs: less and less often, but so that it is at most 2% late.
func (p *Process) await(ctx context.Context, failure string, holds func() bool) error {
	began := time.Now()
	return p.failure(Until(ctx, Timeout, 2*time.Millisecond, failure, func() (bool, error) {
		time.Sleep(min(time.Since(began)/50, 50*time.Millisecond))
		running := p.Running() // first, so that holds sees all the output of a process that has exited
		if ok := holds(); ok || running {
			return ok, nil
		}
		return false, fmt.Errorf("%s: %s", failure, p.Cmd.ProcessState)
	}))
}

// failure adds the command and the last lines of stderr to an error.
func (p *Process) failure(err error) error {
	if err == nil {
		return nil
	}
	lines := strings.Split(strings.TrimSpace(p.Stderr.String()), "\n")
	return fmt.Errorf("%s: %w: %s", p.Cmd.Args[0], err, strings.Join(lines[max(0, len(lines)-3):], " | "))
}

// Memory returns the bytes of a field of /proc/PID/status, such as VmRSS. It is 0 without Linux, and once the process has exited.
func (p *Process) Memory(field string) int64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Cmd.Process.Pid))
	_, value, _ := strings.Cut(string(status), field+":")
	var kib int64
	_, _ = fmt.Sscan(value, &kib)
	return kib << 10
}

// Output collects what a process prints, and can be read meanwhile.
type Output struct {
	mu   sync.Mutex
	text bytes.Buffer
}

// Write appends to the output.
func (o *Output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(b)
}

// String returns the output so far.
func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}
