package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	project    = harness.Project
	permission = harness.Permission
	role       = "document_reader"
	// connections is how many gRPC connections the callers of a node share.
	connections = 2
)

// withoutSnapshots keeps a snapshot from disturbing a measurement.
var withoutSnapshots = []string{"--snapshot-threshold", "1000000000"}

// A layout describes a cluster to start.
type layout struct {
	binary           string
	voters, replicas int // one voter by default
	env, flags       []string
	firstDisk        string // where the first node stores its data, if not beside the others
}

// A cluster consists of remit nodes, or of servers that remit is compared with.
type cluster struct {
	nodes  harness.Cluster[*harness.Node] // the voters first
	leader *harness.Node                  // when the cluster had formed
	heap   *harness.Heap                  // of a single node with harness.TraceHeap
	dirs   []string
}

// add adds a node that has yet to start, with a new data directory below a parent.
func (c *cluster) add(binary, parent, key string, env ...string) (*harness.Node, error) {
	dir, err := os.MkdirTemp(parent, "node-")
	if err != nil {
		return nil, err
	}
	n := &harness.Node{
		Binary: binary, Name: fmt.Sprint("node", len(c.nodes)+1), Data: filepath.Join(dir, "data"), Env: env,
		Connections: connections, Client: harness.NewClient(key),
	}
	c.nodes, c.dirs = append(c.nodes, n), append(c.dirs, dir)
	return n, nil
}

// startCluster forms a cluster, and creates the permission and a role with it. The caller stops the cluster unless there is an error.
func (s settings) startCluster(ctx context.Context, l layout) (_ *cluster, err error) {
	c, key, voters := &cluster{}, harness.NewKey(), max(l.voters, 1)
	defer c.stopOnError(&err)
	for i := range voters + l.replicas {
		parent := s.dir
		if i == 0 {
			parent = cmp.Or(l.firstDisk, s.dir)
		}
		n, err := c.add(cmp.Or(l.binary, s.remit), parent, key, append([]string{"REMIT_NO_RATE_LIMITS=true"}, l.env...)...)
		if err != nil {
			return nil, err
		}
		n.Flags = append([]string{"--log-level", "error"}, l.flags...)
	}
	c.traceHeap()
	replicas := slices.Clone(c.nodes[voters:])
	c.nodes = c.nodes[:voters]
	if err := c.nodes.Form(ctx); err != nil {
		return nil, err
	}
	for _, n := range replicas {
		n.Flags = append(n.Flags, "--replica")
		if err := c.nodes.Join(ctx, n); err != nil {
			return nil, err
		}
	}
	if c.leader, err = c.nodes.AwaitHealthy(ctx, c.nodes[0].Client); err != nil {
		return nil, err
	}
	if err := c.leader.CreatePermissions(ctx, permission); err != nil {
		return nil, err
	}
	if _, err := c.leader.CreateRole(ctx, role, permission); err != nil {
		return nil, err
	}
	return c, nil
}

// traceHeap prepares the first node's next start for liveHeap, if it has harness.TraceHeap.
func (c *cluster) traceHeap() {
	if n := c.nodes[0]; slices.Contains(n.Env, harness.TraceHeap) {
		c.heap = &harness.Heap{Log: func(line string) { fmt.Fprintln(os.Stderr, line) }}
		n.Log = c.heap
	}
}

// liveHeap returns the bytes that are reachable after a garbage collection, in whole MiB.
func (c *cluster) liveHeap(ctx context.Context) (int64, error) {
	live, err := c.heap.Live(ctx, c.leader.Litter(1000, "litter"))
	return int64(live) << 20, err
}

// stop kills all processes, and removes their data.
func (c *cluster) stop() {
	c.nodes.Kill()
	for _, dir := range c.dirs {
		_ = os.RemoveAll(dir)
	}
}

func (c *cluster) stopOnError(err *error) {
	if *err != nil {
		c.stop()
	}
}

// follower returns a voter that did not lead when the cluster had formed.
func (c *cluster) follower() *harness.Node { return c.nodes.Without(c.leader)[0] }

// timeCLI runs a command against the leader, and returns its duration and output.
func (c *cluster) timeCLI(ctx context.Context, args ...string) (seconds float64, stdout string, err error) {
	started := time.Now()
	if stdout, err = c.leader.CLI(ctx, args...); err != nil {
		return 0, "", fmt.Errorf("%.2000w", err) // it may contain most of an export
	}
	return time.Since(started).Seconds(), stdout, nil
}

// granted returns one of many grants, each on its own resource.
func granted(caller, i int) (principal, uri string) {
	return fmt.Sprintf("usr_%03d", i%1000), fmt.Sprintf("/folder/%02d/document/%07d", caller, i)
}

var lastNumber atomic.Int64

// newNumber returns a number for a grant that has not been made before, because repeating one would change nothing.
func newNumber() int { return int(lastNumber.Add(1)) }

// grant makes one of those grants, and returns the write's token.
func grant(ctx context.Context, n *harness.Node, caller, i int) (token string, err error) {
	principal, uri := granted(caller, i)
	return n.Assign(ctx, principal, uri, []string{permission}, nil)
}
