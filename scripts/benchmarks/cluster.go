package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A fleet says how many nodes of each kind a cluster has.
type fleet struct {
	voters, replicas int
	// aside gives replicas the processors only when nobody else wants them, and a disk
	// in memory: nearly as if each had a machine of its own.
	aside bool
}

func (f fleet) String() string {
	if f.voters == 1 && f.replicas == 0 {
		return "a single node"
	}
	text := fmt.Sprintf("%d voters, %d replicas", f.voters, f.replicas)
	if f.aside {
		text += " out of the way"
	}
	return text
}

// A cluster is a running fleet.
type cluster struct {
	nodes   harness.Cluster[*node] // the voters first
	leader  *node                  // when it had formed
	forming time.Duration          // from the start of the voters until all were ready
	dir     string
	away    string // directory of nodes that are on another disk
}

// memoryDisk is a file system in memory, on Linux.
const memoryDisk = "/dev/shm"

// formCluster starts the voters together, adds the replicas, and creates the permission. The caller ends the cluster unless there is an error.
func formCluster(ctx context.Context, s settings, f fleet, flags ...string) (_ *cluster, err error) {
	c, key := &cluster{}, harness.NewKey()
	defer func() {
		if err != nil {
			c.end()
		}
	}()
	if c.dir, err = os.MkdirTemp(s.dir, "cluster-"); err != nil {
		return nil, err
	}
	if f.aside || s.firstDisk != "" {
		if c.away, err = os.MkdirTemp(cmp.Or(s.firstDisk, memoryDisk), "remit-measure-"); err != nil {
			return nil, err
		}
	}
	next := func(dir string) *node {
		name := fmt.Sprint("node", len(c.nodes)+1)
		n := newNode(s.remit, filepath.Join(dir, name), key, "REMIT_NO_RATE_LIMITS=true")
		n.Name, n.Flags = name, append(n.Flags, flags...)
		return n
	}
	for i := range f.voters {
		dir := c.dir
		if i == 0 && s.firstDisk != "" {
			dir = c.away
		}
		c.nodes = append(c.nodes, next(dir))
	}
	started := time.Now()
	if err := c.nodes.Form(ctx); err != nil {
		return nil, err
	}
	c.forming = time.Since(started)
	for range f.replicas {
		n := next(c.dir)
		if f.aside {
			n = next(c.away)
			n.Wrapper = []string{"nice", "-n", "19"}
		}
		n.Flags = append(n.Flags, "--replica")
		if err := c.nodes.Join(ctx, n); err != nil {
			return nil, err
		}
	}
	if c.leader, err = c.nodes.AwaitHealthy(ctx, c.nodes[0].Client); err != nil {
		return nil, err
	}
	return c, c.leader.CreatePermissions(ctx, permission)
}

// end kills all processes, and removes their data.
func (c *cluster) end() {
	c.nodes.Kill()
	_ = os.RemoveAll(c.dir)
	_ = os.RemoveAll(c.away)
}

// follower returns a voter that did not lead when the cluster had formed.
func (c *cluster) follower() *node { return c.nodes.Without(c.leader)[0] }
