// Package leader has the background jobs of the leader: expiry, lag bounds, sweeping, abandoned restores, the level and the first rate
// limits.
package leader

import (
	"cmp"
	"context"
	"sync"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/rpc"
)

// Jobs are the background jobs. Every node runs them, and they write only while it leads.
type Jobs struct {
	pipeline   *rpc.Pipeline
	Levels     *Levels
	FirstRates *FirstRates
}

// New returns the jobs of a node that raises the level up to the highest one, or up to fsm.MaxLevel if that is 0.
func New(p *rpc.Pipeline, highest uint32) *Jobs {
	levels := &Levels{Writer: p.Writer, cluster: p.Peers.Cluster, checkLevel: p.CheckLevel, Highest: cmp.Or(highest, fsm.MaxLevel)}
	return &Jobs{p, levels, &FirstRates{Writer: p.Writer}}
}

// Run runs them until the context ends.
func (j *Jobs) Run(ctx context.Context) {
	p := j.pipeline
	var all sync.WaitGroup
	all.Go(func() { Sweeper{p.Writer}.run(ctx) })
	all.Go(func() { Expirer{p.Writer, p.Clock}.Run(ctx) })
	all.Go(func() { lagBounds{p.Writer, p.Clock}.watch(ctx) })
	all.Go(func() { restores{p.Writer}.watch(ctx) })
	all.Go(func() { j.FirstRates.await(ctx) })
	if p.Peers.Cluster != nil {
		all.Go(func() { j.Levels.Raise(ctx) })
	}
	all.Wait()
}
