package cluster

import "github.com/hashicorp/raft"

// SetHeartbeatHandler ignores Raft's fast path for heartbeats. That path changes the term and the state outside of Raft's main loop, where
// a candidate then counts a late vote of its earlier term, and becomes a second leader of the new one (hashicorp/raft#695).
func (t *raftTransport) SetHeartbeatHandler(func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(t.heartbeat)
}

// heartbeat responds to a heartbeat. Only a newer term has to be stored first. Any other response just reports the current term, so it does
// not wait for the main loop, which may be writing to a slow disk.
func (t *raftTransport) heartbeat(rpc raft.RPC) {
	request := rpc.Command.(*raft.AppendEntriesRequest)
	term := t.raft.CurrentTerm()
	if request.Term > term {
		t.heardOfTerm(request.Term)
		rpc.RespChan <- t.pass(request, nil)
		return
	}
	if request.Term == term {
		select {
		case t.heartbeats <- request:
		default: // one that is waiting does the same
		}
	}
	rpc.Respond(&raft.AppendEntriesResponse{
		RPCHeader: t.header(), Term: term, LastLog: t.raft.LastIndex(), Success: request.Term == term,
	}, nil)
}

// passHeartbeats hands acknowledged heartbeats to the main loop, which resets its election timer. They bypass the queue of other requests,
// which a snapshot can hold up while the timer runs.
func (t *raftTransport) passHeartbeats() {
	for {
		select {
		case request := <-t.heartbeats:
			t.pass(request, nil)
		case <-t.ctx.Done():
			return
		}
	}
}
