package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"
)

// forgetAfter is how long connections to a former member stay in Raft's pool. By then its process has ended.
const forgetAfter = time.Minute

// A reaper removes the disposable replicas that have vanished, and the connections to former members.
type reaper struct {
	*memberChanges
	responded *sync.Map // the IDs of those that have acknowledged a heartbeat since the last tick
	// silent is counted in ticks, so that a paused leader removes nobody, and a new one starts from zero.
	silent map[raft.ServerID]time.Duration
}

func (r *reaper) run() {
	var before, servers []raft.Server
	for ; sleep(r.ctx, membersInterval); before = servers {
		servers, _ = r.configuration()
		_, leads := r.leaderTerm()
		for id := range r.silent {
			r.silent[id] += membersInterval
		}
		for _, server := range servers {
			if _, responded := r.responded.LoadAndDelete(server.ID); responded || !leads || !isDisposable(server) || !slices.Contains(before, server) {
				r.silent[server.ID] = 0
			} else if r.silent[server.ID] >= timeoutOf(server) {
				if err := r.reap(server); err != nil {
					r.log.Warn("cannot remove an unreachable disposable replica; retrying", "member", string(server.ID), "error", err)
				}
			}
		}
		for id, silent := range r.silent {
			if silent > forgetAfter && !slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == id }) {
				delete(r.silent, id)
				r.responded.Delete(id)
				go r.emptyPool(id)
			}
		}
	}
}

// reap keeps the replica's lease, because it may only be cut off.
func (r *reaper) reap(server raft.Server) error {
	ctx, cancel := context.WithTimeout(r.ctx, changeTimeout)
	defer cancel()
	servers, end, err := r.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	id, err := uuid.Parse(string(server.ID))
	if err != nil || !slices.Contains(servers, server) {
		return err
	}
	// A follower goes on asking for read indexes until it misses the leader's heartbeats.
	r.bounds.lastHeard.Store(id.String(), time.Now().Add(min(r.scaled(leaderlessTimeout)-r.silent[server.ID], 0)))
	defer r.bounds.lastHeard.Delete(id.String())
	detail := "a disposable replica that was unreachable for " + timeoutOf(server).String()
	if err := r.change(ctx, r.removeServer, MemberChange{Action: Removed, ID: id, Detail: detail}); err != nil {
		return err
	}
	_ = r.bounds.sync(ctx) // otherwise the next update records the gap, with a later end
	r.silent[server.ID] = 0
	r.log.Warn("removed an unreachable disposable replica", "member", id, "after", timeoutOf(server).String())
	return nil
}

// emptyPool sends requests of term 0, which do nothing. Raft frees a pooled connection only when a request on it fails (v1.7.3).
func (r *reaper) emptyPool(id raft.ServerID) {
	for range transportPool {
		_ = r.network.AppendEntries(id, raft.ServerAddress(id), &raft.AppendEntriesRequest{RPCHeader: r.header()}, new(raft.AppendEntriesResponse))
	}
}
