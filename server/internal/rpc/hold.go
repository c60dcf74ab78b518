package rpc

import "github.com/remit-io/remit/server/internal/problem"

// decides reports whether applications act on the call's result as on that of a check. Stored grants are no decision, and repairs
// read them.
func (c *Call) decides() bool {
	if !c.Op.Decides && c.Op.Pairs == nil {
		return false
	}
	request, canAsk := c.Request.(interface{ GetStored() bool })
	return !canAsk || !request.GetStored()
}

// checkLocalHold rejects a decision on a node that runs with Config.Hold.
func (p *Pipeline) checkLocalHold(c *Call) error {
	if p.isHolding && c.decides() {
		return problem.NodeOnHold.With()
	}
	return nil
}

// checkClusterHold rejects a decision while the cluster is on hold. It must look at the state that the call reads: a call that has
// waited for a newer state may have arrived before the hold.
func (c *Call) checkClusterHold() error {
	if c.State.IsHeld() && c.decides() && !c.Op.DuringHold {
		return problem.ClusterOnHold.With()
	}
	return nil
}

// IsHeld reports whether this node rejects decisions, for its own hold or the cluster's.
func (p *Pipeline) IsHeld() bool { return p.isHolding || p.States.Store.State().IsHeld() }
