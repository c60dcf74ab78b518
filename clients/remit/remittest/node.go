package remittest

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/remit-io/remit/clients/remit"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/server/seed"
)

const startTimeout = time.Minute

// A Node is a real remit process, on free local ports and with temporary data. It ignores your REMIT_*
// variables and logins. Tests can share one, each with its own [Node.NewProject].
type Node struct {
	Address string // for gRPC
	URL     string // for REST
	Key     string // the root key

	binary, dir string
	process     *os.Process
	exited      chan struct{}
	projects    atomic.Int64
}

// A Project is a project on a [Node].
type Project struct {
	Name   string
	Client *remit.Client
	// Env is the whole environment for a CLI command or an application that uses the project.
	Env []string
}

// NewNode starts a node that stops when the test ends. If binary is empty, it is REMIT_BINARY, or else remit
// on the PATH.
func NewNode(t testing.TB, binary string) *Node {
	t.Helper()
	n, err := StartNode(binary)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	return n
}

// StartNode is like [NewNode], for use in TestMain. The caller must close the node.
func StartNode(binary string) (*Node, error) {
	binary, err := exec.LookPath(cmp.Or(binary, os.Getenv("REMIT_BINARY"), "remit"))
	if err == nil {
		binary, err = filepath.Abs(binary) // a test may change the directory
	}
	if err != nil {
		return nil, fmt.Errorf("remittest: cannot find the remit binary: put it on the PATH, or set REMIT_BINARY: %w", err)
	}
	n := &Node{binary: binary, exited: make(chan struct{})}
	n.Key, _ = seed.NewSecret()
	if n.dir, err = os.MkdirTemp("", "remittest-"); err == nil {
		err = n.start()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("remittest: cannot start %s: %w", binary, err), n.Close())
	}
	return n, nil
}

var servingLine = regexp.MustCompile(`remit is serving: REST (\S+), gRPC (\S+),`)

func (n *Node) start() error {
	log, err := os.Create(filepath.Join(n.dir, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	const anyPort = "127.0.0.1:0"
	command := exec.Command(n.binary, "serve", "--dev", "--no-rate-limits", "--data-dir", filepath.Join(n.dir, "data"),
		"--http-addr", anyPort, "--grpc-addr", anyPort, "--raft-addr", anyPort, "--gossip-addr", anyPort, "--metrics-addr=")
	command.Env, command.Stdout, command.Stderr = n.environ("REMIT_ROOT_KEY="+n.Key), log, log
	if err := command.Start(); err != nil {
		return err
	}
	n.process = command.Process
	stopWatchdog := n.endWithThisProcess()
	go func() {
		_ = command.Wait() // the log says why
		stopWatchdog()     // before another process gets the node's ID
		close(n.exited)
	}()
	for timeout, failure := time.After(startTimeout), ""; ; {
		select {
		case <-n.exited:
			failure = "it exited"
		case <-timeout:
			failure = "it was not ready after " + startTimeout.String()
		case <-time.After(10 * time.Millisecond):
		}
		output, err := os.ReadFile(log.Name())
		if err != nil || failure != "" {
			return cmp.Or(err, fmt.Errorf("%s:\n%s", failure, output))
		}
		if match := servingLine.FindStringSubmatch(string(output)); match != nil {
			n.URL, n.Address = match[1], match[2]
			return nil
		}
	}
}

func (n *Node) environ(settings ...string) []string {
	inherited := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "REMIT_") })
	return slices.Concat(inherited, settings, []string{"XDG_CONFIG_HOME=" + n.dir})
}

// Close stops the node and deletes its data.
func (n *Node) Close() error {
	if n.process != nil {
		_ = n.process.Kill() // fails only if it has exited
		<-n.exited
	}
	return os.RemoveAll(n.dir)
}

// NewProject creates an empty project, and loads policy files into it with remit apply.
func (n *Node) NewProject(t testing.TB, policyFiles ...string) *Project {
	t.Helper()
	p := n.project(fmt.Sprint("test-", n.projects.Add(1)))
	// With its own connection, the client reads no TLS settings from the environment.
	conn, err := grpc.NewClient(n.Address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if p.Client, err = remit.New(remit.Config{Conn: conn, Key: n.Key, Project: p.Name}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Client.Close() })
	organisations := organisationv1.NewOrganisationServiceClient(p.Client.Conn())
	if _, err := organisations.CreateProject(t.Context(), &organisationv1.CreateProjectRequest{Name: p.Name}); err != nil {
		t.Fatal(err)
	}
	for _, file := range policyFiles {
		if err := n.apply(p, file); err != nil {
			t.Fatal("remittest:", err)
		}
	}
	return p
}

func (n *Node) project(name string) *Project {
	return &Project{Name: name, Env: n.environ("REMIT_ADDR="+n.Address, "REMIT_URL="+n.URL, "REMIT_KEY="+n.Key, "REMIT_PROJECT="+name)}
}

func (n *Node) apply(p *Project, policyFile string) error {
	command := exec.Command(n.binary, "apply", "--yes", "--file", policyFile)
	command.Env = p.Env
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("cannot apply %s: %w\n%s", policyFile, err, output)
	}
	return nil
}
