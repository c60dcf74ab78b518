package cluster

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/cluster/disk"
)

// commitNews tells followers what is committed. Raft tells them with the next entry, and if there is none
// after commitTimeout, which is long: otherwise idle nodes would be busy.
//
// The leader tells a follower at once that asks for a read index, and all of them soon after each commit.
type commitNews struct {
	*raftNode
	store   *disk.Log
	network appender
	applied chan struct{} // has a value when this node has applied a command as the leader
	waiting leaderWatch   // those in await

	mu        sync.Mutex
	term      uint64 // in which the followers were as below
	followers map[raft.ServerID]*follower
}

// An appender sends an AppendEntries as it is, as the network does.
type appender interface {
	AppendEntries(id raft.ServerID, target raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) error
}

// A follower is what the leader knows of one, as indexes of the log.
type follower struct {
	matched uint64 // what its log has
	told    uint64 // what it knows to be committed
	wanted  uint64 // what it has to know
	telling bool
}

// newsDelay is how long the next entry may take to bring the news.
const newsDelay = 5 * time.Millisecond

func newCommitNews(n *raftNode, store *disk.Log, network appender) *commitNews {
	return &commitNews{raftNode: n, store: store, network: network, applied: make(chan struct{}, 1), followers: map[raft.ServerID]*follower{}}
}

// run tells all followers of commits until the node ends.
func (c *commitNews) run() {
	for {
		select {
		case <-c.applied:
		case <-c.ctx.Done():
			return
		}
		committed := c.raft.CommitIndex()
		if !sleep(c.ctx, newsDelay) {
			return
		}
		servers, _ := c.configuration()
		for _, server := range servers {
			if server.ID != c.serverID() {
				c.mustHear(server.ID, committed)
			}
		}
	}
}

// hasApplied says that there may be news.
func (c *commitNews) hasApplied() {
	c.waiting.notify()
	select {
	case c.applied <- struct{}{}:
	default:
	}
}

// maxCommitWait bounds await, which only commands wake.
const maxCommitWait = 20 * time.Millisecond

// await delays a request to a replica until its entries are committed, and adds that news. The replica could not apply them any earlier,
// and this saves a second request.
func (c *commitNews) await(request *raft.AppendEntriesRequest) {
	for late := time.After(maxCommitWait); c.awaitStart(); {
		applied, committed := c.waiting.changed(), c.raft.CommitIndex()
		if term, leads := c.leaderTerm(); !leads || term != request.Term { // the index may be of another leader's entries
			return
		}
		if request.LeaderCommitIndex = committed; committed >= request.Entries[len(request.Entries)-1].Index {
			return
		}
		select {
		case <-applied:
		case <-late:
			return
		}
	}
}

// mustHear makes a follower hear that the log is committed up to an index.
func (c *commitNews) mustHear(id raft.ServerID, committed uint64) {
	if term, leads := c.leaderTerm(); leads {
		c.update(id, term, func(f *follower) { f.wanted = max(f.wanted, committed) })
	}
}

// followerAsked makes a follower hear of all commits that says how many it knows.
func (c *commitNews) followerAsked(id raft.ServerID, knows uint64) {
	if term, leads := c.leaderTerm(); leads {
		committed := c.raft.CommitIndex()
		c.update(id, term, func(f *follower) { f.told, f.wanted = knows, max(f.wanted, committed) })
	}
}

// followerHas notes that a follower took a request of Raft's, and so has the entries up to an index.
func (c *commitNews) followerHas(id raft.ServerID, request *raft.AppendEntriesRequest, matched uint64) {
	c.update(id, request.Term, func(f *follower) {
		f.matched, f.told = max(f.matched, matched), max(f.told, min(request.LeaderCommitIndex, matched))
	})
}

// update changes what is known of a follower, and tells it what it does not know.
func (c *commitNews) update(id raft.ServerID, term uint64, change func(*follower)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if term < c.term {
		return
	}
	if term > c.term {
		c.term = term
		clear(c.followers)
	}
	f := c.followers[id]
	if f == nil {
		f = &follower{}
		c.followers[id] = f
	}
	change(f)
	// A follower that does not have the entry yet would refuse: it hears of the commit when it does.
	if !f.telling && f.wanted > f.told && f.matched >= f.wanted {
		f.telling = true
		go c.tell(id, term, f.wanted)
	}
}

// tell sends a follower an AppendEntries without entries. A follower commits up to the last entry that it has, which
// may be an old leader's. So the request must name the committed entry itself as the one before: whoever has that has
// all that came before it.
func (c *commitNews) tell(id raft.ServerID, term, committed uint64) {
	var entry raft.Log
	told := false
	if err := c.store.GetLog(committed, &entry); err == nil {
		request := &raft.AppendEntriesRequest{
			RPCHeader: c.header(), Term: term, PrevLogEntry: committed, PrevLogTerm: entry.Term, LeaderCommitIndex: committed,
		}
		var response raft.AppendEntriesResponse
		err = c.network.AppendEntries(id, raft.ServerAddress(id), request, &response)
		told = err == nil && response.Success
	}
	c.update(id, term, func(f *follower) {
		f.telling = false
		if told {
			f.told = max(f.told, committed)
		} else if f.wanted == committed {
			f.wanted = f.told // Raft tells it
		}
	})
}
