package cluster

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/cluster/disk"
)

const (
	// maxSending is how many disposable replicas are sent a snapshot at a time. Other members never wait.
	maxSending = 2
	// maxLoadTime is how long the log is kept for a follower that says that it is loading a snapshot.
	maxLoadTime = 6 * time.Hour
)

// InstallSnapshot sends a snapshot and waits until the follower has loaded it. Like
// AppendEntries it waits for a follower that is away. No node sends a snapshot while another
// one contradicts its state.
func (t *raftTransport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, request *raft.InstallSnapshotRequest,
	response *raft.InstallSnapshotResponse, data io.Reader) error {
	if difference, _ := t.mismatch.Difference(); difference != "" {
		return errors.New(difference)
	}
	reader, ok := data.(*disk.SnapshotReader)
	if !ok {
		return t.network.InstallSnapshot(id+snapshotConn, target, request, response, data)
	}
	endTurn, err := t.awaitTurn(raft.Server{ID: id, Address: target, Suffrage: raft.Nonvoter}, request.Term, reader)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(t.ctx, maxLoadTime)
	defer cancel()
	var loading sync.WaitGroup
	var hasFailed atomic.Bool
	err = t.network.InstallSnapshot(id+snapshotConn, target, request, response, io.MultiReader(reader, atEOF(func() {
		endTurn()
		loading.Go(func() { t.retainWhileLoading(ctx, id, request, reader, &hasFailed) })
	})))
	if endTurn(); err == nil {
		cancel()
	}
	hasFailed.Store(err != nil)
	loading.Wait()
	switch {
	case err != nil:
		_ = reader.Close() // or the log would be kept for it; Raft opens the newest snapshot next time
		var answer raft.AppendEntriesResponse
		err = t.await(id, target, &raft.AppendEntriesRequest{RPCHeader: request.RPCHeader, Term: request.Term}, &answer, err)
		response.Term, response.Success = answer.Term, false // Raft sends a snapshot again
	case response.Success:
		reader.CatchUp(id)
	}
	return err
}

// atEOF is an empty reader that calls a function.
type atEOF func()

func (f atEOF) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

// awaitTurn keeps many replicas that start at once from taking all of the leader's bandwidth. They still load in parallel.
func (t *raftTransport) awaitTurn(follower raft.Server, term uint64, reader *disk.SnapshotReader) (end func(), err error) {
	if !isDisposable(follower) {
		return func() {}, nil
	}
	for t.keepsTrying(follower.ID, term) {
		select {
		case t.sending <- struct{}{}:
			return sync.OnceFunc(func() { <-t.sending }), nil
		case <-time.After(retryPause):
			reader.KeepAlive()
		}
	}
	return nil, errNotLeader
}

// retainWhileLoading keeps the log for a follower that is loading a snapshot, even after Raft's request has timed out.
func (t *raftTransport) retainWhileLoading(ctx context.Context, id raft.ServerID, request *raft.InstallSnapshotRequest, reader *disk.SnapshotReader,
	hasFailed *atomic.Bool) {
	follower, _ := uuid.Parse(string(id))
	for seen := time.Now(); sleep(ctx, membersInterval) && t.keepsTrying(id, request.Term) && !t.storage.Space.Low(); {
		if is, err := t.peers.statusOf(ctx, follower); is.GetInstalling() {
			reader.KeepAlive()
			seen = time.Now()
		} else if hasFailed.Load() && (err == nil || time.Since(seen) > transportTimeout) { // loading can make it slow to respond
			if is.GetSnapshotIndex() >= request.LastLogIndex {
				reader.CatchUp(id)
			}
			return
		}
	}
}
