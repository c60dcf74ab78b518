package rpc

import "context"

// authenticateFor is Authenticate for a call of a known operation.
//
// A node that has restarted without a quorum has applied only its snapshot, which may lack the caller's key, or have one that was
// invalidated since. So it looks up an operator's key in the state at the end of its own log. That is all it knows, as for a node that
// has lost the quorum while running. Such a call can see the members, and is otherwise only told which voters are missing.
func (cs *authenticator) authenticateFor(ctx context.Context, op *Operation) (*Call, error) {
	c, err := cs.Authenticate(ctx)
	if err == nil || !op.ExplainsQuorum || cs.Fresh.Started() == nil {
		return c, err
	}
	c = cs.operatorInLog(ctx)
	if c != nil && op.WithoutLeader {
		isFrom(ctx, &c.Caller)
		return c, nil
	}
	return nil, cs.explainLostQuorum(ctx, c, op, err)
}

// operatorInLog returns the call of a cluster key or a backup key that is valid at the end of the node's log, or else nil.
func (cs *authenticator) operatorInLog(ctx context.Context) *Call {
	// A node that was removed, or left behind by a recovery, no longer learns of invalidated keys.
	if cs.Unconfirmed == nil || !cs.Cluster.HasState() || cs.Cluster.Waiting() != "" {
		return nil
	}
	secret, err := secretOf(ctx)
	if err != nil {
		return nil
	}
	end, ok := ConnectionOf(ctx).Begin()
	defer end()
	if !ok {
		return nil
	}
	state := cs.Unconfirmed(ctx)
	if state == nil {
		return nil
	}
	c, err := callWithKey(secret, state)
	if err != nil || !c.Caller.IsOperator() && !c.Caller.IsBackupKey() {
		return nil
	}
	c.isUnconfirmed = true
	return c
}
