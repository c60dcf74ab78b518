package cluster

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/proto/reason"
)

// A fakeNetwork keeps what is sent.
type fakeNetwork chan *raft.AppendEntriesRequest

func (n fakeNetwork) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) error {
	response.Success = true
	n <- request
	return nil
}

// TestCommitNews: a follower hears of a commit once, when it has the entry, and in the one form that is safe.
func TestCommitNews(t *testing.T) {
	t.Parallel()
	n := startTest(t, testConfig(t.TempDir(), &listFSM{}), options{})
	mustApply(t, n, "a")
	committed := n.raft.CommitIndex()
	term, _ := n.leaderTerm()
	network := make(fakeNetwork, 10)
	c := newCommitNews(n.raftNode, n.storage.Log, network)
	const follower = "follower"

	c.mustHear(follower, committed)
	c.followerHas(follower, &raft.AppendEntriesRequest{Term: term, LeaderCommitIndex: committed}, committed-1)
	if len(network) != 0 {
		t.Error("a follower hears of an entry that it does not have")
	}
	c.followerHas(follower, &raft.AppendEntriesRequest{Term: term, LeaderCommitIndex: committed - 1}, committed)
	request := <-network
	var entry raft.Log
	if err := n.storage.Log.GetLog(committed, &entry); err != nil {
		t.Fatal(err)
	}
	if request.PrevLogEntry != committed || request.LeaderCommitIndex != committed || request.PrevLogTerm != entry.Term || request.Term != term ||
		len(request.Entries) != 0 || string(request.ID) != n.ID() || string(request.Addr) != n.ID() {
		t.Errorf("the commit of %d in term %d is told as %+v", committed, entry.Term, request)
	}
	clustertest.WaitFor(t, "it is noted that the follower knows", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.followers[follower].told == committed
	})
	c.mustHear(follower, committed)
	c.followerAsked(follower, committed)
	if len(network) != 0 {
		t.Error("a follower hears twice of a commit")
	}
	c.followerAsked(follower, 0) // it was started again
	if request := <-network; request.LeaderCommitIndex != committed {
		t.Errorf("a follower that forgot hears %+v", request)
	}
	c.followerHas(follower, &raft.AppendEntriesRequest{Term: term - 1}, 1_000_000)
	if c.followers[follower].matched != committed {
		t.Error("an answer from an earlier term counts")
	}
}

// TestProposalIsWithdrawn: a command whose caller gives up before its turn never enters the log.
func TestProposalIsWithdrawn(t *testing.T) {
	t.Parallel()
	n := startTest(t, testConfig(t.TempDir(), &listFSM{}), options{})
	q := newProposals(n.raftNode, n.transport.commits)
	var held atomic.Int32
	held.Add(2)
	done := func() { held.Add(-1) }
	submit := func(command string) *proposal {
		p, err := q.submit(t.Context(), []byte(command), done)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, entered, err := q.await(ctx, submit("late")); entered || !errors.Is(err, context.Canceled) {
		t.Errorf("it may have entered the log: %v, %v", entered, err)
	}
	before := n.raft.LastIndex()
	go q.enter()
	go q.answer()
	if _, _, err := q.await(t.Context(), submit("next")); err != nil {
		t.Fatal(err)
	}
	if got := n.raft.LastIndex() - before; got != 1 {
		t.Errorf("%d commands entered the log, want 1", got)
	}
	clustertest.WaitFor(t, "nobody holds the commands any more", func() bool { return held.Load() == 0 })
	_ = n.Close()
	if _, _, err := n.Apply(t.Context(), []byte("after")); !reason.NotApplied.Is(err) {
		t.Errorf("on a closed node: %v", err)
	}
}
