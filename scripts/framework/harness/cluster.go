package harness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/freeport"
)

// A Member is a *Node, or a type that embeds one.
type Member interface {
	comparable
	node() *Node
}

func (n *Node) node() *Node { return n }

// A Cluster is nodes that find each other by gossip.
type Cluster[M Member] []M

// Form starts the nodes as the voters of a new cluster, and waits until all are ready. Those without a name are called node1 and so on.
func (c Cluster[M]) Form(ctx context.Context) (err error) {
	seeds := make([]string, len(c))
	for i, m := range c {
		n := m.node()
		if n.Name == "" {
			n.Name = fmt.Sprint("node", i+1)
		}
		if n.Gossip == "" {
			if n.Gossip, err = freeport.Addr(); err != nil {
				return err
			}
		}
		seeds[i], n.Seeds, n.Expect = n.Gossip, seeds, len(c)
	}
	return c.Start(ctx)
}

// Start starts the nodes that are not running, and waits until all are ready.
func (c Cluster[M]) Start(ctx context.Context) error {
	for _, m := range c {
		if n := m.node(); !n.Running() {
			if err := n.Launch(ctx); err != nil {
				return err
			}
		}
	}
	return c.AwaitReady(ctx)
}

// AwaitReady waits until all nodes are ready, which have been launched.
func (c Cluster[M]) AwaitReady(ctx context.Context) error {
	return Each(ctx, len(c), len(c), func(ctx context.Context, i int) error { return c[i].node().AwaitReady(ctx) })
}

// Join starts a node without state, makes it a member, and waits until it is ready.
func (c *Cluster[M]) Join(ctx context.Context, m M) error {
	n := m.node()
	n.Seeds = (*c)[0].node().Seeds
	*c = append(*c, m)
	if err := n.Start(ctx); err != nil {
		return err
	}
	if _, err := n.CLI(ctx, "join", n.Seeds[0], "--timeout", Timeout.String()); err != nil {
		return err
	}
	return n.AwaitReady(ctx)
}

// Leader waits until one of the nodes is running and is a healthy leader, as seen by a client's node.
func (c Cluster[M]) Leader(ctx context.Context, asked Client) (leader M, err error) {
	err = Retry(ctx, Timeout, 20*time.Millisecond, "the cluster has no leader", func() error {
		members, err := asked.Members(ctx)
		for _, member := range members {
			i := slices.IndexFunc(c, func(m M) bool { return m.node().Name == member.Name && m.node().Running() })
			if member.Leader && member.Healthy && i >= 0 {
				leader = c[i]
				return nil
			}
		}
		return errors.Join(err, fmt.Errorf("the members are %v", members))
	})
	return leader, err
}

// AwaitHealthy waits until all nodes are healthy members, as seen by a client's node, and returns the leader.
func (c Cluster[M]) AwaitHealthy(ctx context.Context, asked Client) (leader M, err error) {
	err = Retry(ctx, Timeout, 20*time.Millisecond, "the cluster is not healthy", func() error {
		members, err := asked.Members(ctx)
		for _, member := range members {
			if !member.Healthy {
				return fmt.Errorf("%s: %s", member.Name, strings.Join(member.Problems, "; "))
			}
		}
		if err == nil && len(members) != len(c) {
			err = fmt.Errorf("%d of %d nodes are members", len(members), len(c))
		}
		return err
	})
	if err != nil {
		return leader, err
	}
	return c.Leader(ctx, asked)
}

// Without returns the other nodes.
func (c Cluster[M]) Without(some ...M) Cluster[M] {
	return slices.DeleteFunc(slices.Clone(c), func(m M) bool { return slices.Contains(some, m) })
}

// Kill kills all nodes.
func (c Cluster[M]) Kill() {
	for _, m := range c {
		m.node().Kill()
	}
}
