package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/remit-io/remit/scripts/framework/freeport"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// A checkout is a directory with scripts/cluster and the binaries that it runs.
type checkout struct {
	t    *testing.T
	root string
	temp string // the TMPDIR of its scripts
	env  []string
}

// The binaries of all checkouts are built once, in builtIn.
var (
	build = sync.OnceValue(func() (err error) {
		if builtIn, err = os.MkdirTemp("", "remit-scripts-"); err == nil {
			_, err = harness.Go(context.Background(), "../../..", "build", "-o", builtIn, "./cmd/remit", "./scripts/framework/localcluster")
		}
		return err
	})
	builtIn string
)

// noBuild keeps scripts/cluster from building in a checkout, which has no sources. make tour covers that step.
const noBuild = "GO=true"

func TestMain(m *testing.M) {
	code := m.Run()
	if builtIn != "" {
		os.RemoveAll(builtIn)
	}
	os.Exit(code)
}

func newCheckout(t *testing.T) *checkout {
	t.Helper()
	testsize.Slow(t)
	if runtime.GOOS != "linux" {
		t.Skip("the test finds leftover processes in /proc")
	}
	if err := build(); err != nil {
		t.Fatal(err)
	}
	c := &checkout{t: t, root: filepath.Join(t.TempDir(), "a checkout"), temp: t.TempDir()}
	for _, folder := range []string{"bin", "scripts"} {
		if err := os.MkdirAll(filepath.Join(c.root, folder), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"remit", "localcluster"} {
		if err := os.Symlink(filepath.Join(builtIn, name), filepath.Join(c.root, "bin", name)); err != nil {
			t.Fatal(err)
		}
	}
	script, err := filepath.Abs("../../cluster")
	if err == nil {
		err = os.Symlink(script, filepath.Join(c.root, "scripts", "cluster"))
	}
	if err != nil {
		t.Fatal(err)
	}
	port, err := freeport.Take(40) // for four nodes
	if err != nil {
		t.Fatal(err)
	}
	c.env = harness.Environment(fmt.Sprintf("REMIT_CLUSTER_PORT=%d", port), "TMPDIR="+c.temp, noBuild)
	return c
}

// bash runs a script in the checkout and returns its output.
func (c *checkout) bash(script string) (string, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", script)
	cmd.Dir, cmd.Env = c.root, c.env
	// Through a file: nodes that are left would keep a pipe open.
	file, err := os.CreateTemp(c.t.TempDir(), "output")
	if err != nil {
		c.t.Fatal(err)
	}
	defer file.Close()
	cmd.Stdout, cmd.Stderr = file, file
	err = cmd.Run()
	out, readErr := os.ReadFile(file.Name())
	if readErr != nil {
		c.t.Fatal(readErr)
	}
	return string(out), err
}

// cluster runs scripts/cluster and wants words in what it prints.
func (c *checkout) cluster(command string, want ...string) string {
	c.t.Helper()
	out, err := c.bash("scripts/cluster " + command)
	if err != nil {
		c.t.Fatalf("scripts/cluster %s: %v\n%s", command, err, out)
	}
	for _, words := range want {
		if !strings.Contains(out, words) {
			c.t.Errorf("scripts/cluster %s does not say %q but:\n%s", command, words, out)
		}
	}
	return out
}

// refuses wants an error that says why.
func (c *checkout) refuses(command, want string) {
	c.t.Helper()
	if out, err := c.bash("scripts/cluster " + command); err == nil || !strings.Contains(out, want) {
		c.t.Errorf("scripts/cluster %s: %v, and it does not say %q but:\n%s", command, err, want, out)
	}
}

// processes returns the command lines of what runs from the checkout.
func (c *checkout) processes() []string {
	var found []string
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		c.t.Fatal(err)
	}
	for _, file := range files {
		line, err := os.ReadFile(file)
		if err == nil && bytes.HasPrefix(line, []byte(filepath.Join(c.root, "bin", "remit"))) {
			found = append(found, string(bytes.ReplaceAll(line, []byte{0}, []byte{' '})))
		}
	}
	return found
}

// wantNothingLeft looks for nodes that still run and for what is left in the folder
// for temporary files.
func (c *checkout) wantNothingLeft() {
	c.t.Helper()
	// One that was killed may need a moment to end.
	for deadline := time.Now().Add(time.Minute); len(c.processes()) > 0 && time.Now().Before(deadline); {
		time.Sleep(10 * time.Millisecond)
	}
	for _, line := range c.processes() {
		c.t.Errorf("still runs: %s", line)
	}
	if left, err := os.ReadDir(c.temp); err != nil || len(left) > 0 {
		c.t.Errorf("left on disk: %v, %v", left, err)
	}
}

// lines collects what a process prints, line by line.
type lines struct {
	t    *testing.T
	name string
	next chan string
	all  strings.Builder
}

func readLines(t *testing.T, name string, r io.Reader) *lines {
	l := &lines{t: t, name: name, next: make(chan string, 1000)}
	go func() {
		defer close(l.next)
		for s := bufio.NewScanner(r); s.Scan(); {
			l.next <- s.Text()
		}
	}()
	return l
}

// until waits for a line that matches and returns it.
func (l *lines) until(pattern string) string {
	l.t.Helper()
	expression := regexp.MustCompile(pattern)
	deadline := time.After(time.Minute)
	for {
		select {
		case line, ok := <-l.next:
			if !ok {
				l.t.Fatalf("%s ended without a line like %q:\n%s", l.name, pattern, l.all.String())
			}
			l.all.WriteString(line + "\n")
			if expression.MatchString(line) {
				return line
			}
		case <-deadline:
			l.t.Fatalf("%s prints no line like %q:\n%s", l.name, pattern, l.all.String())
		}
	}
}

// start starts a command of scripts/cluster, to be ended by SIGINT.
func (c *checkout) start(name string) (*exec.Cmd, *lines) {
	c.t.Helper()
	read, write, err := os.Pipe()
	if err != nil {
		c.t.Fatal(err)
	}
	cmd := exec.Command(filepath.Join(c.root, "scripts", "cluster"), name)
	cmd.Env, cmd.Stdout, cmd.Stderr = c.env, write, write
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	write.Close()
	c.t.Cleanup(func() {
		read.Close()
		_ = cmd.Process.Signal(syscall.SIGTERM) // where it has not ended
		_ = cmd.Wait()
	})
	return cmd, readLines(c.t, name, read)
}

// TestRun starts what make run does and runs every command that it prints, in order,
// in one shell.
func TestRun(t *testing.T) {
	c := newCheckout(t)
	run, printed := c.start("demo")
	formed := printed.until(`^3 nodes formed a cluster in [0-9.]+ s: node [1-3] is the leader$`)
	if seconds, err := strconv.ParseFloat(strings.Fields(formed)[6], 64); err != nil || seconds >= 10 {
		t.Errorf("%s: wants less than 10 s", formed)
	}
	printed.until("^For more, run")
	printed.until("^node [1-3] is the leader$")

	var script strings.Builder
	script.WriteString("set -e\n")
	count := 0
	for line := range strings.Lines(printed.all.String()) {
		command, indented := strings.CutPrefix(line, "  ")
		if !indented {
			continue
		}
		if !strings.HasPrefix(command, " ") { // not the next line of the same command
			count++
		}
		script.WriteString(command)
	}
	if count < 10 {
		t.Fatalf("make run prints %d commands:\n%s", count, printed.all.String())
	}
	env := c.env
	c.env = harness.Environment(noBuild) // of another terminal
	out, err := c.bash(script.String())
	c.env = env
	if err != nil {
		t.Fatalf("%v\n%s\nprints\n%s", err, script.String(), out)
	}
	for _, want := range []string{`"passed":false`, "granted dave", "killed node", "started node", "healthy"} {
		if !strings.Contains(out, want) {
			t.Errorf("the commands do not print %q but\n%s", want, out)
		}
	}
	printed.until("is healthy again$") // the node that was killed

	if err := run.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := run.Wait(); err != nil {
		t.Errorf("make run ended by Ctrl-C: %v", err)
	}
	printed.until("^remit stopped, and the sample data was deleted.$")
	c.wantNothingLeft()
}

// TestRunEndsEarly interrupts it while the cluster forms.
func TestRunEndsEarly(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	run, printed := c.start("demo")
	deadline := time.Now().Add(time.Minute)
	for len(c.processes()) == 0 && time.Now().Before(deadline) {
		time.Sleep(time.Millisecond)
	}
	if err := run.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := run.Wait(); err != nil {
		t.Errorf("make run ended by Ctrl-C: %v", err)
	}
	printed.until("^remit stopped")
	c.wantNothingLeft()
}

// TestUpFails has another process on a port of the second node.
func TestUpFails(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	_, first, _ := strings.Cut(c.env[slices.IndexFunc(c.env, func(v string) bool { return strings.HasPrefix(v, "REMIT_CLUSTER_PORT=") })], "=")
	port, err := strconv.Atoi(first)
	if err != nil {
		t.Fatal(err)
	}
	taken, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port+10)))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	c.refuses("up", "another process is using this port")
	c.wantNothingLeft()
	if out, err := c.bash("scripts/cluster demo"); err == nil || !strings.Contains(out, "node 2 exited") {
		t.Errorf("make run with a port that is taken: %v\n%s", err, out)
	}
	c.wantNothingLeft()
}

// TestRunLeavesOthersAlone starts it in the folder of a cluster that is there.
func TestRunLeavesOthersAlone(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.env = append(c.env, "REMIT_CLUSTER_DIR="+filepath.Join(c.root, "mine", "cluster"))
	c.cluster("up 1")
	defer c.cluster("down")
	if out, err := c.bash("scripts/cluster demo"); err == nil || !strings.Contains(out, "there is already a cluster in") {
		t.Errorf("make run beside a cluster: %v\n%s", err, out)
	}
	c.cluster("members", "healthy")
}

// TestCluster goes through the commands of scripts/cluster.
func TestCluster(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.refuses("up 0", "1 to 9 nodes")
	c.refuses("members", "there is no cluster")
	c.refuses("kill leader", "there is no cluster")
	c.refuses("nonsense", "usage:")
	c.cluster("help", "usage:")
	c.cluster("up", "3 nodes formed a cluster")
	defer func() {
		c.cluster("down")
		c.wantNothingLeft()
	}()
	_, watched := c.start("watch")
	watched.until("^node 3 is a voter$")
	watched.until("^node [1-3] is the leader$")
	c.refuses("up", "there is already a cluster in")
	if out, err := c.bash(`REMIT_CLUSTER_DIR="$TMPDIR/second" scripts/cluster up`); err == nil || !strings.Contains(out, "choose other ports with REMIT_CLUSTER_PORT=") {
		c.t.Errorf("a second cluster on the same ports: %v\n%s", err, out)
	}
	c.refuses("kill", "missing node")
	c.refuses("kill 7", "there is no node 7")
	c.refuses("kill ../1", "there is no node")
	c.refuses("start dead", "all nodes are running")
	c.refuses("start 1", "node 1 is already running")
	c.refuses("continue 1", "not paused")
	c.refuses("addr 1 nonsense", "invalid address kind")
	c.refuses("down --help", `unexpected argument "--help"`)
	c.refuses("kill 2 3", `unexpected argument "3"`)

	leader := c.number("leader")
	c.cluster("kill leader", "killed node "+leader)
	watched.until("^node " + leader + " is unreachable$")
	c.refuses("kill "+leader, "is not running")
	if left := c.number("any"); left == leader {
		t.Errorf("any is node %s, which does not run", left)
	}
	if killed := c.number("dead"); killed != leader {
		t.Errorf("dead is node %s and not %s", killed, leader)
	}
	watched.until("^node [1-3] is the leader$")
	c.cluster("start dead", "started node "+leader)
	watched.until("^node " + leader + " is healthy again$")

	c.cluster("stop 2", "stopped node 2")
	watched.until("^node 2 is unreachable$")
	c.cluster("start 2", "started node 2")
	c.cluster("log 2", "draining")
	watched.until("^node 2 is healthy again$")

	leader = c.number("leader")
	c.cluster("pause leader", "paused node "+leader)
	c.refuses("pause "+leader, "is paused")
	watched.until("^node [1-3] is the leader$")
	c.cluster("continue "+leader, "resumed node")
	watched.until("^node " + leader + " is healthy again$")

	c.cluster("replica", "has joined")
	watched.until("^node 4 is now a replica$")
	c.cluster("wipe 4", "as a replica", "has joined")
	leader = c.number("leader")
	c.cluster("kill leader")
	c.cluster("wipe dead", "as a voter", "has joined")
	watched.until("^node " + leader + " is now a (voter|replica)$")
	c.cluster("leave 4", "node4 has left the cluster")
	watched.until("^node 4 left the cluster$")
	c.cluster("leave leader", "has left the cluster")
	watched.until("^node [1-3] is the leader$")

	if out := c.cluster("members -o json"); strings.Count(out, `"healthy": true`) != 2 {
		t.Errorf("two nodes are left, but\n%s", out)
	}
	out, err := c.bash(`eval "$(scripts/cluster env)" && remit status && test "$(scripts/cluster addr any grpc)" = "$REMIT_ADDR"`)
	if err != nil {
		t.Errorf("env: %v\n%s", err, out)
	}
	c.cluster("down")
	watched.until("^the cluster was removed$")
	c.wantNothingLeft()
	c.cluster("up 1", "1 node formed")
	c.refuses("wipe 1", "the only running node")
}

// number returns the node that a word means.
func (c *checkout) number(word string) string {
	c.t.Helper()
	_, port, ok := strings.Cut(strings.TrimSpace(c.cluster("addr "+word+" http")), ":")
	_, first, _ := strings.Cut(strings.TrimSpace(c.cluster("addr 1 http")), ":")
	at, err := strconv.Atoi(port)
	base, baseErr := strconv.Atoi(first)
	if !ok || err != nil || baseErr != nil {
		c.t.Fatalf("the address of %s is %q", word, port)
	}
	return strconv.Itoa((at-base)/10 + 1)
}
