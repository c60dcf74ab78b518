package rpc

import (
	"context"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/problem"
)

// decides reports whether applications act on the call's result as on that of a check. Stored grants are no decision, and repairs
// read them.
func (c *Call) decides() bool {
	if !c.Op.Decides && c.Op.Pairs == nil {
		return false
	}
	request, canAsk := c.Request.(interface{ GetStored() bool })
	return !canAsk || !request.GetStored()
}

// checkHold rejects a decision while the cluster is on hold, unless an operator is testing the data. It must look at the state that the
// call reads: a call that has waited for a newer state may have arrived before the hold.
func (c *Call) checkHold(ctx context.Context) error {
	if !c.State.IsHeld() || !c.decides() || c.Op.DuringHold {
		return nil
	}
	allowsStale, err := c.allowsStale(ctx)
	if err != nil || allowsStale {
		return err
	}
	return problem.ClusterOnHold.With()
}

// nameOrganisation lets a cluster key act in the organisation that its metadata names.
func (c *Call) nameOrganisation(ctx context.Context) error {
	text, err := single(ctx, MetadataOrganisation)
	if err != nil || text == "" {
		return err
	}
	id, isID := fsm.ParseID(text)
	if !isID {
		return problem.HeaderMalformed.With(MetadataOrganisation)
	}
	guest, denied := c.Caller.ActingIn(id)
	if denied != nil {
		return denied
	}
	c.Caller = guest
	return nil
}

// confineUnverified lets a caller that a restore may have brought back do nothing but take access away.
func (c *Call) confineUnverified(trial *fsm.Trial, body fsm.Body) error {
	if c.Caller.IsUnverified() && !trial.OnlyRestricts(c.Caller, body) {
		return adminauth.Unverified.With()
	}
	return nil
}
