package cluster

import (
	"errors"
	"io"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/cluster/clustertest"
)

// A snapshot that comes late changes nothing: neither the state nor the configuration
// goes back to it, and what follows is taken as before.
func TestOldSnapshotIsNotInstalled(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, func(cfg *Config) { cfg.TrailingLogs = 2 })
	leader, follower := c.leader(), c.follower()
	c.waitApplied(mustApply(t, leader.Node, "before"))
	if err := leader.raft.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	taken, err := leader.storage.Snapshots.List()
	if err != nil || len(taken) != 1 {
		t.Fatal(taken, err)
	}
	other := c.others(leader)[0]
	if other == follower {
		other = c.others(leader)[1]
	}
	send := func() {
		t.Helper()
		meta, content, err := leader.storage.Snapshots.Open(taken[0].ID)
		if err != nil {
			t.Fatal(err)
		}
		defer content.Close()
		term, _ := leader.leaderTerm()
		address := leader.transport.EncodePeer(leader.serverID(), raft.ServerAddress(leader.ID()))
		request := &raft.InstallSnapshotRequest{
			RPCHeader:       raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.ID()), Addr: address},
			SnapshotVersion: meta.Version, Term: term, Leader: address, LastLogIndex: meta.Index, LastLogTerm: meta.Term,
			Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex, Size: meta.Size,
		}
		var response raft.InstallSnapshotResponse
		err = leader.transport.InstallSnapshot(follower.serverID(), raft.ServerAddress(follower.ID()), request, &response, io.LimitReader(content, meta.Size))
		if err != nil || !response.Success {
			t.Errorf("the old snapshot: %+v, %v", response, err)
		}
	}
	holds := func(what string) {
		t.Helper()
		want, err := leader.configuration()
		if err != nil {
			t.Fatal(err)
		}
		clustertest.WaitFor(t, what+": the same members", func() bool {
			got, err := follower.configuration()
			return err == nil && reflect.DeepEqual(got, want)
		})
		if got, want := follower.fsm.list(), leader.fsm.list(); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the follower has %q, the leader %q", what, got, want)
		}
	}
	// Only the members have changed since: the state is the same, and yet it is old.
	if err := leader.Demote(t.Context(), other.ID(), false); err != nil {
		t.Fatal(err)
	}
	clustertest.WaitFor(t, "the follower knows", func() bool { return follower.raft.AppliedIndex() >= leader.raft.LastIndex() })
	send()
	holds("after a change of members")
	c.waitApplied(mustApply(t, leader.Node, "after"))
	send()
	holds("after a write")
	c.waitApplied(mustApply(t, leader.Node, "at the end"))
	holds("at the end")
}

// A follower can be taking a snapshot when a newer one arrives from the leader. It must keep voting, and Raft must end up with
// the newer one.
func TestInstallDuringOwnSnapshot(t *testing.T) {
	t.Parallel()
	var lines clustertest.Log
	c := startCluster(t, 3, func(cfg *Config) { cfg.TrailingLogs, cfg.Logger = 1, lines.Logger() })
	leader, follower := c.leader(), c.follower()
	c.waitApplied(mustApply(t, leader.Node, "before"))
	begun, finish := make(chan struct{}), make(chan struct{})
	var first sync.Once
	follower.fsm.persist = func(sink raft.SnapshotSink) error {
		first.Do(func() { close(begun); <-finish })
		return sink.Close()
	}
	taken := make(chan error, 1)
	go func() { taken <- follower.snapshots.take() }()
	<-begun

	c.cut(follower)
	var last uint64
	for range 5 {
		last = mustApply(t, c.leader().Node, "while it is away")
	}
	for _, other := range c.others(follower) {
		clustertest.WaitFor(t, "the others have applied it", func() bool { return other.fsm.Revision() >= last })
		if err := other.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
	}
	c.heal(follower)
	clustertest.WaitFor(t, "the snapshot has reached the follower", func() bool {
		return lines.Count("postponed the leader's snapshot") > 0 || follower.raft.LastIndex() >= last
	})
	c.close(c.leader()) // so that an election needs the follower's vote
	clustertest.WaitFor(t, "the other node is elected", func() bool { return c.others(follower)[0].raft.State() == raft.Leader })
	close(finish)
	if err := <-taken; err != nil {
		t.Fatal(err)
	}
	c.waitApplied(mustApply(t, c.leader().Node, "after"))
	if got, want := follower.raft.Stats()["last_snapshot_index"], strconv.FormatUint(last, 10); got != want {
		t.Errorf("Raft's newest snapshot is at %s, want %s", got, want)
	}
}

// depose cuts off the leader with so many uncommitted entries. The others commit entries of their own, and compact their logs behind a
// snapshot whose index is that of the last uncommitted entry plus offset.
func (c *testCluster) depose(uncommitted, offset int) *testMember {
	c.t.Helper()
	old := c.leader()
	base := mustApply(c.t, old.Node, "before")
	c.waitApplied(base)
	c.cut(old)
	for range uncommitted {
		old.raft.Apply([]byte("uncommitted"), 0)
	}
	clustertest.WaitFor(c.t, "the old leader has stepped down", func() bool { return old.raft.State() != raft.Leader })
	last := old.raft.LastIndex()
	if last != base+uint64(uncommitted) {
		c.t.Fatalf("the old leader has entries %d to %d, want %d of its own", base, last, uncommitted)
	}
	index := uint64(int(last) + offset)
	for leader := c.leader(); leader.raft.LastIndex() < index; {
		mustApply(c.t, leader.Node, "committed")
	}
	for _, m := range c.others(old) {
		clustertest.WaitFor(c.t, "the others have applied the entries", func() bool { return m.fsm.Revision() >= index })
		if err := m.raft.Snapshot().Error(); err != nil {
			c.t.Fatal(err)
		}
		if err := m.storage.Log.DeleteRange(1, index-1); err != nil {
			c.t.Fatal(err)
		}
		if got := m.storage.Snapshots.Newest().Index; got != index {
			c.t.Fatalf("the snapshot is at %d, want %d", got, index)
		}
	}
	return old
}

// A deposed leader installs a snapshot that supersedes its uncommitted entries. It must accept the entries that follow, and must not
// replicate the superseded ones when it is the leader again.
func TestDeposedLeaderInstallsASnapshot(t *testing.T) {
	t.Parallel()
	for name, offset := range map[string]int{"after its last entry": 5, "at its last entry": 0, "before its last entry": -5} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, 3, func(cfg *Config) { cfg.MemoryLimit = 1 }) // which makes batches of minBatch entries
			old := c.depose(3*minBatch+5, offset)
			var restores atomic.Int32
			old.fsm.mu.Lock()
			old.fsm.restoring = func() { restores.Add(1) }
			old.fsm.mu.Unlock()
			c.heal(old)
			leader := c.leader()
			c.waitApplied(mustApply(t, leader.Node, "after"))
			if got := restores.Load(); got != 1 {
				t.Errorf("%d snapshots were loaded, want one", got)
			}

			clustertest.WaitFor(t, "the old leader is elected again", func() bool {
				_ = c.leader().raft.LeadershipTransferToServer(old.serverID(), raft.ServerAddress(old.ID())).Error()
				return c.leader() == old
			})
			added := c.add()
			added.fsm.mu.Lock()
			added.fsm.restoring = func() {
				if got := added.fsm.list(); slices.Contains(got, "uncommitted") {
					t.Errorf("before its snapshot, the new node has applied %q", got)
				}
			}
			added.fsm.mu.Unlock()
			if err := old.raft.AddNonvoter(added.serverID(), raft.ServerAddress(added.ID()), 0, 0).Error(); err != nil {
				t.Fatal(err)
			}
			c.waitApplied(mustApply(t, old.Node, "at the end"))
			for _, m := range c.members {
				if got, want := m.fsm.list(), leader.fsm.list(); !reflect.DeepEqual(got, want) || slices.Contains(got, "uncommitted") {
					t.Errorf("a node has applied %q, want %q", got, want)
				}
			}
		})
	}
}

// The response to the first entries after a snapshot can be lost. The follower must accept them again, although its log does not have
// the entry that precedes them.
func TestEntriesAfterASnapshotAreSentAgain(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	follower := c.depose(0, 5)
	c.heal(follower)
	leader := c.leader()
	c.waitApplied(mustApply(t, leader.Node, "after"))
	index := follower.storage.Snapshots.Newest().Index
	var previous, next raft.Log
	if err := errors.Join(leader.storage.Log.GetLog(index, &previous), leader.storage.Log.GetLog(index+1, &next)); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		previousTerm uint64
		accepted     bool
	}{{previous.Term, true}, {previous.Term - 1, false}} {
		self := []byte(leader.ID())
		request := &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: self, Addr: self},
			Term:      leader.raft.CurrentTerm(), PrevLogEntry: index, PrevLogTerm: test.previousTerm, Entries: []*raft.Log{&next},
		}
		var response raft.AppendEntriesResponse
		err := leader.transport.network.AppendEntries(follower.serverID(), raft.ServerAddress(follower.ID()), request, &response)
		if err != nil || response.Success != test.accepted {
			t.Errorf("after term %d, with a snapshot of term %d: accepted is %t, %v", test.previousTerm, previous.Term, response.Success, err)
		}
	}
}

// A crash during an install, or an earlier release, can leave superseded entries before a gap in the log.
func TestSupersededEntriesAreDiscardedAtStartup(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1)
	m := c.leader()
	gap := mustApply(t, m.Node, "missing from the log")
	mustApply(t, m.Node, "after")
	if err := errors.Join(m.snapshots.take(), m.storage.Log.DeleteRange(gap, gap)); err != nil {
		t.Fatal(err)
	}
	c.close(m)
	c.open(m)
	if first, err := m.storage.Log.FirstIndex(); err != nil || first != gap+1 {
		t.Errorf("the log starts at %d, want %d: %v", first, gap+1, err)
	}
}

// A deposed leader can lose its cluster right after an install, while its log still has uncommitted entries beyond the snapshot.
func TestRecoverAfterAnInstall(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	old := c.depose(20, -5)
	old.fsm.mu.Lock()
	old.fsm.restoring = func() { c.cut(old) }
	old.fsm.mu.Unlock()
	leader := c.leader()
	index, term := leader.storage.Snapshots.LastEntry()
	want := leader.fsm.list()
	c.heal(old)
	clustertest.WaitFor(t, "the snapshot is installed", func() bool { return old.raft.AppliedIndex() >= index })
	for _, m := range c.members {
		c.close(m)
	}
	if s, err := Inspect(old.cfg.DataDir); err != nil || s.LastIndex != index || s.LastTerm != term {
		t.Errorf("the last entry is %d of term %d, want %d of term %d: %v", s.LastIndex, s.LastTerm, index, term, err)
	}
	recovered := &listFSM{}
	if err := Recover(RecoverConfig{DataDir: old.cfg.DataDir, FSM: recovered}); err != nil || !slices.Equal(recovered.list(), want) {
		t.Errorf("recovered %q, want %q: %v", recovered.list(), want, err)
	}
	if c.open(old); !old.IsSoleVoter() {
		t.Errorf("the members are %v", old.members())
	}
	if got := old.storage.Snapshots.Newest().Index; got <= index {
		t.Errorf("the recovered snapshot is at %d, so only the clock orders it after the one at %d", got, index)
	}
}

// duringDiscard lets a deposed leader install a snapshot, and calls f in the first commit that discards its entries. It returns when
// that commit has begun.
func (c *testCluster) duringDiscard(old *testMember, f func()) {
	c.t.Helper()
	c.close(old)
	var restored atomic.Bool
	discarding := make(chan struct{})
	old.opts.disk.BeforeCommit = func() {
		if restored.Swap(false) {
			close(discarding)
			f()
		}
	}
	c.open(old)
	old.fsm.mu.Lock()
	old.fsm.restoring = func() { restored.Store(true) }
	old.fsm.mu.Unlock()
	c.heal(old)
	select {
	case <-discarding:
	case <-time.After(clustertest.Patience):
		c.t.Fatal("no entries were discarded")
	}
}

// Close must not close the log while an install is still discarding entries, which would look like a disk failure.
func TestCloseWhileDiscardingEntries(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	old := c.depose(0, 5)
	stoppedEarly := make(chan bool, 1)
	c.duringDiscard(old, func() {
		<-old.ctx.Done()
		select {
		case <-old.stopped:
			stoppedEarly <- true
		case <-time.After(200 * time.Millisecond):
			stoppedEarly <- false
		}
	})
	c.close(old)
	if <-stoppedEarly {
		t.Error("the node stopped during a commit")
	}
}

// Raft is free to campaign while the transport discards entries. If it won, it would replicate those that are left.
func TestNoCampaignWhileDiscardingEntries(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	old := c.depose(0, 5)
	finish := make(chan struct{})
	c.duringDiscard(old, func() { <-finish })
	voter, self := c.others(old)[0], []byte(old.ID())
	id, address := voter.serverID(), raft.ServerAddress(voter.ID())
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: self, Addr: self}
	campaign := func() (preVote, vote error) { // in term 0, which disturbs no leader
		return old.transport.RequestPreVote(id, address, &raft.RequestPreVoteRequest{RPCHeader: header}, &raft.RequestPreVoteResponse{}),
			old.transport.RequestVote(id, address, &raft.RequestVoteRequest{RPCHeader: header}, &raft.RequestVoteResponse{})
	}
	if preVote, vote := campaign(); !errors.Is(preVote, errInstalling) || !errors.Is(vote, errInstalling) {
		t.Errorf("the pre-vote ended with %v, and the vote with %v", preVote, vote)
	}
	close(finish)
	clustertest.WaitFor(t, "the node may campaign again", func() bool { return errors.Join(campaign()) == nil })
}

// A follower stores a snapshot, fails to restore it, and loads it after a restart. A new leader, whose own snapshot is older, then
// sends entries that end before the follower's.
func TestFollowersSnapshotIsAheadOfTheLeaders(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, func(cfg *Config) { cfg.MemoryLimit = 1 }) // which makes batches of minBatch entries
	leader, follower := c.leader(), c.follower()
	other := slices.DeleteFunc(c.others(leader), func(m *testMember) bool { return m == follower })[0]
	write := func(count int) (last uint64) {
		for range count {
			last = mustApply(t, leader.Node, "committed")
		}
		return last
	}
	c.waitApplied(write(20))
	c.cut(follower)
	write(1)
	if err := errors.Join(leader.raft.Snapshot().Error(), leader.storage.Log.DeleteRange(1, 10)); err != nil {
		t.Fatal(err)
	}
	last := write(3 * minBatch)
	clustertest.WaitFor(t, "the other node has applied the entries", func() bool { return other.fsm.Revision() >= last })
	taken := other.raft.Snapshot()
	if err := taken.Error(); err != nil {
		t.Fatal(err)
	}
	meta, content, err := taken.Open()
	if err != nil {
		t.Fatal(err)
	}
	sink, err := follower.storage.Snapshots.Create(meta.Version, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, follower.transport)
	if err != nil {
		t.Fatal(err)
	}
	_, err = io.Copy(sink, content)
	if err := errors.Join(err, content.Close(), sink.Close()); err != nil {
		t.Fatal(err)
	}
	c.close(follower)
	c.open(follower)
	c.heal(follower)
	c.waitApplied(mustApply(t, c.leader().Node, "after"))
	if got, want := follower.fsm.list(), leader.fsm.list(); !slices.Equal(got, want) {
		t.Errorf("the follower has %d entries, want %d", len(got), len(want))
	}
}
