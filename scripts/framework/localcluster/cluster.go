package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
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

// A cluster has a directory with its first port, its root key and a numbered directory for each node.
type cluster struct {
	dir  string
	port int
	key  string
}

// open reads the settings of a cluster, or chooses them if it does not exist yet.
func open(dir string) (*cluster, error) {
	text := cmp.Or(directory(dir).read("port"), os.Getenv("REMIT_CLUSTER_PORT"), "7600")
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 {
		return nil, fmt.Errorf("invalid REMIT_CLUSTER_PORT %q: expected a port number", text)
	}
	dir, err = filepath.Abs(dir)
	return &cluster{dir, int(port), cmp.Or(directory(dir).read("key"), os.Getenv("REMIT_ROOT_KEY"), harness.NewKey())}, err
}

// address returns one of the ten addresses of a node.
func (c *cluster) address(number, offset int) string {
	return fmt.Sprint("127.0.0.1:", c.port+(number-1)*10+offset)
}

// numbers returns those of the nodes, in order.
func (c *cluster) numbers() (all []int) {
	entries, _ := os.ReadDir(c.dir) // none if there is no cluster
	for _, entry := range entries {
		if number, err := strconv.Atoi(entry.Name()); err == nil {
			all = append(all, number)
		}
	}
	slices.Sort(all)
	return all
}

func (c *cluster) node(number int) *node {
	dir := directory(filepath.Join(c.dir, strconv.Itoa(number)))
	n := &node{number: number, directory: dir, Node: harness.Node{
		Binary: filepath.Join(bin, "remit"), Name: fmt.Sprint("node", number), Data: dir.path("data"), Client: harness.NewClient(c.key),
		HTTP: c.address(number, 0), GRPC: c.address(number, 1), Raft: c.address(number, 2), Gossip: c.address(number, 3), Metrics: c.address(number, 4),
		Fixed: true, Detached: true,
	}}
	for _, seed := range c.numbers() {
		n.Seeds = append(n.Seeds, c.address(seed, 3))
	}
	return n
}

// first returns the first node that meets a condition, or nil.
func (c *cluster) first(meets func(*node) bool) *node {
	for _, number := range c.numbers() {
		if n := c.node(number); meets(n) {
			return n
		}
	}
	return nil
}

// reachable returns the first node that responds, with the members that it reports.
func (c *cluster) reachable(ctx context.Context) (n *node, members []*clusterv1.Member) {
	n = c.first(func(n *node) bool {
		members = n.members(ctx)
		return members != nil
	})
	return n, members
}

// find resolves the NODE of a command.
func (c *cluster) find(ctx context.Context, name string) (*node, error) {
	switch {
	case !exists(c.dir):
		return nil, fmt.Errorf("there is no cluster in %s: run %s up", c.dir, self)
	case name == "":
		return nil, errors.New("missing node: expected a number, leader, any or dead")
	case name == "dead":
		if n := c.first(func(n *node) bool { return !n.alive() }); n != nil {
			return n, nil
		}
		return nil, errors.New("all nodes are running")
	case name == "any" || name == "leader":
		n, members := c.reachable(ctx)
		if n == nil {
			return nil, fmt.Errorf("no node is reachable: run %s start NODE", self)
		} else if name == "any" {
			return n, nil
		}
		if name = leaderOf(members); name == "" {
			return nil, errors.New("no leader is known at the moment: try again")
		}
	}
	name = strings.TrimPrefix(name, "node")
	if n := c.first(func(n *node) bool { return strconv.Itoa(n.number) == name }); n != nil {
		return n, nil
	}
	return nil, fmt.Errorf("there is no node %s: the nodes are %s", name, strings.Trim(fmt.Sprint(c.numbers()), "[]"))
}

// up forms a new cluster. If that fails, it leaves nothing behind.
func (c *cluster) up(ctx context.Context, size string) (err error) {
	count, _ := strconv.Atoi(size)
	switch {
	case count < 1 || count > 9:
		return fmt.Errorf("invalid count %s: expected 1 to 9 nodes", size)
	case exists(c.dir):
		return fmt.Errorf("there is already a cluster in %s: run %s down to remove it", c.dir, self)
	case !exists(c.node(1).Binary):
		return errors.New("bin/remit is missing: run make build")
	}
	if conn, err := net.Dial("tcp", c.address(1, 0)); err == nil {
		_ = conn.Close()
		return fmt.Errorf("port %d is in use, perhaps by another cluster: stop it, or choose other ports with REMIT_CLUSTER_PORT=%d", c.port, c.port+100)
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(c.dir), 0o777), os.Mkdir(c.dir, 0o700)); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.down())
		}
	}()
	err = errors.Join(directory(c.dir).write("port", strconv.Itoa(c.port)), directory(c.dir).write("key", c.key))
	for i := range count { // all before the first start, because the directories name the seeds
		err = errors.Join(err, c.node(i+1).create(""))
	}
	if err != nil {
		return err
	}
	began := time.Now()
	err = harness.Each(ctx, count, count, func(ctx context.Context, i int) error {
		n := c.node(i + 1)
		n.Expect = count
		return n.start(ctx, n.AwaitReady)
	})
	if err != nil {
		return err
	}
	took, nodes := time.Since(began), "nodes"
	if count == 1 {
		nodes = "node"
	}
	leader, err := c.find(ctx, "leader")
	if err == nil {
		fmt.Printf("%d %s formed a cluster in %.2f s: node %d is the leader\n", count, nodes, took.Seconds(), leader.number)
	}
	return err
}

// restart starts nodes that are down. It starts each before it resolves the next name, so "dead dead" means two nodes.
func (c *cluster) restart(ctx context.Context, names []string) error {
	var nodes []*node
	for i := range max(len(names), 1) {
		n, err := c.find(ctx, arg(names, i))
		if err != nil {
			return err
		} else if n.alive() {
			return fmt.Errorf("node %d is already running", n.number)
		} else if err := n.start(ctx, n.AwaitServing); err != nil {
			return err
		}
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		if err := c.awaitReturn(ctx, n); err != nil {
			return err
		}
		fmt.Printf("started node %d\n", n.number)
	}
	return nil
}

// awaitReturn waits until a launched node is ready, and then for up to five seconds until the other nodes reach it.
func (c *cluster) awaitReturn(ctx context.Context, n *node) error {
	if err := n.await(ctx, n.AwaitReady); err != nil {
		return err
	}
	missed := func(m *clusterv1.Member) bool { return m.Name == n.Name && health(m) == unreachable }
	_ = harness.Until(ctx, 5*time.Second, 100*time.Millisecond, "", func() (bool, error) {
		return c.first(func(other *node) bool { return slices.ContainsFunc(other.members(ctx), missed) }) == nil, nil
	})
	return nil
}

// join creates a node, and makes it a member. If that fails, it leaves nothing of the node behind.
func (c *cluster) join(ctx context.Context, number int, flags string) error {
	seed, err := c.find(ctx, "any")
	if err != nil {
		return err
	}
	n := c.node(number)
	if err = n.create(flags); err == nil {
		err = n.start(ctx, n.AwaitServing)
	}
	if err == nil {
		err = n.remit(ctx, "join", seed.Gossip)
	}
	if err != nil {
		return errors.Join(err, n.remove(syscall.SIGKILL))
	}
	return c.awaitReturn(ctx, n)
}

// wipe replaces a node by a new one with the same name and role.
func (c *cluster) wipe(ctx context.Context, n *node) error {
	if c.first(func(other *node) bool { return other.number != n.number && other.active() }) == nil {
		return fmt.Errorf("node %d is the only running node", n.number)
	}
	flags := n.read("flags")
	n.end(syscall.SIGKILL)
	if err := c.leave(ctx, n); err != nil {
		return err
	}
	return c.join(ctx, n.number, flags)
}

func (c *cluster) leave(ctx context.Context, n *node) error {
	through, err := c.find(ctx, "any")
	if err != nil {
		return err
	}
	if err := through.remit(ctx, "leave", n.Name); err != nil {
		return err
	}
	return n.remove(syscall.SIGTERM)
}

func (c *cluster) down() error {
	for _, number := range c.numbers() {
		c.node(number).end(syscall.SIGKILL)
	}
	return os.RemoveAll(c.dir)
}
