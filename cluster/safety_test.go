package cluster

import (
	"errors"
	"os"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"
)

// peerHeader returns the header of a new peer's requests.
func peerHeader() raft.RPCHeader {
	id := []byte(uuid.NewString())
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: id, Addr: id}
}

// deliver hands a node a request as if it came from the network, and returns the response.
func deliver[Response any](t *testing.T, n *Node, request any) *Response {
	t.Helper()
	answer := n.transport.handle(raft.RPC{Command: request})
	if answer.Error != nil {
		t.Fatal(answer.Error)
	}
	return answer.Response.(*Response)
}

// commandsOfTerm returns the first entries of a log.
func commandsOfTerm(term uint64, count int) (entries []*raft.Log) {
	for i := range uint64(count) {
		entries = append(entries, &raft.Log{Index: i + 1, Term: term, Type: raft.LogCommand, Data: []byte("command")})
	}
	return entries
}

// A request can end before the leader's commit index: Raft chooses the entries first, and reads the commit index later. What the follower
// has beyond the request may be a deposed leader's.
func TestFollowerCommitsOnlyWhatMatches(t *testing.T) {
	t.Parallel()
	n := newCluster(t).add().Node
	deposed, leader, entries := peerHeader(), peerHeader(), commandsOfTerm(2, 5)
	for _, step := range []struct {
		request   raft.AppendEntriesRequest
		committed uint64
	}{
		{raft.AppendEntriesRequest{RPCHeader: deposed, Term: 2, Entries: entries}, 0},
		{raft.AppendEntriesRequest{RPCHeader: leader, Term: 3, PrevLogEntry: 1, PrevLogTerm: 2, LeaderCommitIndex: 5}, 1},
		{raft.AppendEntriesRequest{RPCHeader: leader, Term: 3, PrevLogEntry: 1, PrevLogTerm: 2, Entries: entries[1:3], LeaderCommitIndex: 5}, 3},
		{raft.AppendEntriesRequest{RPCHeader: leader, Term: 3, PrevLogEntry: 2, PrevLogTerm: 2, LeaderCommitIndex: 5}, 3},
	} {
		response := deliver[raft.AppendEntriesResponse](t, n, &step.request)
		if got := n.raft.CommitIndex(); !response.Success || got != step.committed {
			t.Fatalf("the commit index is %d, want %d: %+v", got, step.committed, response)
		}
	}
}

// A vote takes several commits. After a crash between any two, the node must not vote for its previous candidate, which lacks entries.
func TestCrashWhileVoting(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var voting atomic.Bool
	var crashes []string
	var opts options
	opts.disk.NoSync = true
	opts.disk.AfterCommit = func() {
		if voting.Load() {
			crashes = append(crashes, t.TempDir())
			if err := os.CopyFS(crashes[len(crashes)-1], os.DirFS(dir)); err != nil {
				t.Error(err)
			}
		}
	}
	c := newCluster(t)
	m := &testMember{cfg: testConfig(dir, nil), opts: opts}
	c.members = append(c.members, m)
	c.open(m)
	c.introduce(m)
	granted := func(request raft.RequestVoteRequest) bool {
		return deliver[raft.RequestVoteResponse](t, m.Node, &request).Granted
	}
	behind, leader := peerHeader(), peerHeader()
	if !granted(raft.RequestVoteRequest{RPCHeader: behind, Term: 2}) {
		t.Fatal("the first vote was denied")
	}
	deliver[raft.AppendEntriesResponse](t, m.Node, &raft.AppendEntriesRequest{RPCHeader: leader, Term: 3, Entries: commandsOfTerm(3, 2)})
	voting.Store(true)
	upToDate := raft.RequestVoteRequest{RPCHeader: leader, Term: 4, LastLogIndex: 2, LastLogTerm: 3}
	if !granted(upToDate) || len(crashes) == 0 {
		t.Fatalf("the second vote was denied, or not stored: %d commits", len(crashes))
	}
	voting.Store(false)
	for i, crashed := range crashes {
		c.close(m)
		m.cfg.DataDir = crashed
		c.open(m)
		if granted(raft.RequestVoteRequest{RPCHeader: behind, Term: 4}) {
			t.Errorf("after commit %d, the node voted for a candidate with an empty log", i+1)
		}
		rival := upToDate
		rival.RPCHeader = peerHeader()
		if i == len(crashes)-1 && granted(rival) {
			t.Error("the node voted twice in a term")
		}
		if !granted(upToDate) {
			t.Errorf("after commit %d, the node denied the vote that it was about to grant", i+1)
		}
	}
}

// Raft's pipeline can deadlock when a follower rejects a request, which then gets heartbeats but no entries (hashicorp/raft#612). It
// would also bypass the transport's AppendEntries.
func TestReplicationIsNotPipelined(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	follower := c.follower()
	_, err := c.leader().transport.AppendEntriesPipeline(follower.serverID(), raft.ServerAddress(follower.ID()))
	if !errors.Is(err, raft.ErrPipelineReplicationNotSupported) {
		t.Errorf("opening a pipeline returned %v", err)
	}
}
