package cluster

import (
	"context"
	"io"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cluster/wire"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
)

// askInterval is how soon other members are asked again who is a member. Without it a
// removed node could make this one ask them as often as it calls.
const askInterval = 100 * time.Millisecond

// A callerCheck finds out whether a caller is a member.
type callerCheck struct {
	*peers
	// newest is what other members say of who is a member. It counts until this node has
	// caught up with the log that they have.
	newest atomic.Pointer[membersAt]

	mu      sync.Mutex // held while others are asked
	asked   time.Time
	certain bool // the last time, somebody answered who knows the leader
}

// membersAt is who the members were at the end of somebody's log.
type membersAt struct {
	ids   []uuid.UUID
	index uint64
}

// requireMember returns an error unless the caller is a member of the cluster. The handshake
// does not tell: a node that was removed still has its certificate.
//
// An unknown caller may have joined while this node was away. So this node asks the members
// that it knows. If none of them answers, it refuses the caller: otherwise a removed node
// would only have to wait until this node is alone, and could then replace its log. A member
// that is refused gets in as soon as another one answers.
//
// A node without a log has no members, and takes every caller that passes the handshake.
func (c *callerCheck) requireMember(ctx context.Context, caller uuid.UUID) error {
	if members := c.members(); len(members) == 0 || c.isKnown(members, caller) {
		return nil
	}
	certain := c.askWhoIsMember(ctx, caller)
	switch {
	case c.isKnown(c.members(), caller):
		return nil
	case certain:
		return callerNotAMember.With(caller)
	}
	return callerUnknown.With(caller, c.id)
}

// isKnown reports whether a node is one of these members, or of those that other members name,
// as long as this node has not caught up with them.
func (c *callerCheck) isKnown(members []uuid.UUID, id uuid.UUID) bool {
	if slices.Contains(members, id) {
		return true
	}
	heard := c.newest.Load()
	return heard != nil && c.raft.CommitIndex() < heard.index && slices.Contains(heard.ids, id)
}

// askWhoIsMember asks the members that this node knows, except the caller in question. The
// answer is certain if this node leads, or if a node answers that knows the leader.
func (c *callerCheck) askWhoIsMember(ctx context.Context, about uuid.UUID) (certain bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.asked) < askInterval {
		return c.certain
	}
	asked := c.members()
	if heard := c.newest.Load(); heard != nil {
		asked = append(asked, heard.ids...)
	}
	answer := newestOf(c.statuses(ctx, c.allBut(asked, about)))
	if answer.GetTerm() > c.raft.CurrentTerm() || answer.GetLastIndex() > c.raft.LastIndex() {
		c.note(answer)
	}
	_, leads := c.leaderTerm()
	c.asked, c.certain = time.Now(), leads || answer.GetLeaderId() != ""
	return c.certain
}

func (c *callerCheck) note(answer *nodev1.StatusResponse) {
	heard := &membersAt{index: answer.GetLastIndex()}
	for _, text := range answer.GetMemberIds() {
		if id, err := uuid.Parse(text); err == nil {
			heard.ids = append(heard.ids, id)
		}
	}
	c.newest.Store(heard)
}

// allBut returns the ids without this node and without another one, each id once.
func (c *callerCheck) allBut(ids []uuid.UUID, but uuid.UUID) []uuid.UUID {
	ids = slices.SortedFunc(slices.Values(ids), compareIDs)
	return slices.DeleteFunc(slices.Compact(ids), func(id uuid.UUID) bool { return id == c.id || id == but })
}

// newestOf returns the answer of the node whose log is the newest; nil if there is none. Nodes
// that know a leader come first.
func newestOf(answers map[uuid.UUID]*nodev1.StatusResponse) (newest *nodev1.StatusResponse) {
	rank := func(s *nodev1.StatusResponse) []uint64 {
		if s.GetLeaderId() == "" {
			return []uint64{0, s.GetTerm(), s.GetLastIndex()}
		}
		return []uint64{1, s.GetTerm(), s.GetLastIndex()}
	}
	for _, s := range answers {
		if len(s.GetMemberIds()) > 0 && (newest == nil || slices.Compare(rank(s), rank(newest)) > 0) {
			newest = s
		}
	}
	return newest
}

// RequireMember returns an error unless the call comes from a member. Use it for calls over
// connections of APIListener: nodes that want to join open those too.
func (n *Node) RequireMember(ctx context.Context) error {
	caller, err := callerOf(ctx)
	if err != nil {
		return err
	}
	return n.callers.requireMember(ctx, caller)
}

// membersOnly rejects calls to the node service unless this node is running and the caller is a member. It checks each call, so a removal
// also applies to open connections. A removed node may still ask for its own removal, until it learns that this is done, and Admit
// has a key of its own. A node that leaves may finish the handover that it has announced.
func (n *Node) membersOnly() []grpc.ServerOption {
	judge := func(ctx context.Context, method string) error {
		if err := n.running(); err != nil {
			return err
		}
		if n.inbox.expects(ctx, method) {
			return nil
		}
		if err := n.RequireMember(ctx); err != nil {
			return err
		}
		return n.running() // the node may have stopped while it asked other members
	}
	return []grpc.ServerOption{
		grpc.UnaryInterceptor(func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
			if info.FullMethod != nodev1.NodeService_Remove_FullMethodName && info.FullMethod != nodev1.NodeService_Admit_FullMethodName {
				if err := judge(ctx, info.FullMethod); err != nil {
					return nil, answerable(err)
				}
			}
			answer, err := handler(ctx, req)
			return answer, answerable(err)
		}),
		grpc.StreamInterceptor(func(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
			if err := judge(stream.Context(), info.FullMethod); err != nil {
				return answerable(err)
			}
			return answerable(handler(srv, stream))
		}),
	}
}

// Accept returns Raft's next incoming connection.
func (s raftStream) Accept() (net.Conn, error) {
	conn, err := s.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return memberConn{conn, s.node}, nil
}

// A memberConn is an incoming connection of Raft. Raft reads only what a member sends, even if
// the connection is older than the removal of the member.
type memberConn struct {
	net.Conn
	node *Node
}

// Read waits until the node has started: before that it does not know its members.
func (c memberConn) Read(b []byte) (int, error) {
	size, err := c.Conn.Read(b)
	if err != nil {
		return size, err
	}
	if !c.node.awaitStart() {
		return 0, io.EOF
	}
	caller, _ := wire.Caller(c.RemoteAddr())
	if err := c.node.callers.requireRaftMember(caller); err != nil {
		c.node.refusals.Log(c.node.log, slog.LevelWarn, "no member", "node connection rejected",
			"from", c.RemoteAddr().String(), "error", status.Convert(err).Message())
		return 0, io.EOF
	}
	return size, nil
}

// requireRaftMember is requireMember for Raft. A node without a log believes the member that
// brings it one. Such a log begins with members of long ago, so this node first asks who the
// members are now.
func (c *callerCheck) requireRaftMember(caller uuid.UUID) error {
	if c.newest.Load() == nil && len(c.members()) == 0 {
		answer, err := c.statusOf(c.ctx, caller)
		if err != nil {
			return err
		}
		c.note(answer)
	}
	return c.requireMember(c.ctx, caller)
}

const (
	// membersInterval is how often the node looks at its configuration and its leader.
	membersInterval = time.Second
	// leaderlessTimeout is how long a node hears of no leader before it asks others whether
	// it still belongs to them: longer than an election takes.
	leaderlessTimeout = 3 * time.Second

	// removedAdvice is what a node says of itself that was a member once.
	removedAdvice = "this node was removed from its cluster: delete its data directory, then join again"
)

// cannotCall says why no leader takes calls of this node: it has ended, it has left the
// cluster, or others say that it was removed.
func (n *Node) cannotCall() error {
	if err := n.Err(); err != nil {
		return because(errNotLeader, err)
	}
	if isClosed(n.left) || n.removed.Load() {
		return errRemoved
	}
	return nil
}

// watchMembers closes connections to nodes that have left, and finds out whether this node was
// removed while it was away. It runs until the node ends.
func (n *Node) watchMembers() {
	tick := time.NewTicker(membersInterval)
	defer tick.Stop()
	heard, said := time.Now(), false
	for {
		select {
		case <-n.ctx.Done():
			return
		case <-tick.C:
		}
		members := n.members()
		if len(members) > 0 { // else the node calls those that it is to be a member with
			n.conns.Prune(members)
		}
		_, leader := n.raft.LeaderWithID()
		switch {
		case leader != "":
			heard = time.Now()
			n.removed.Store(false)
		case time.Since(heard) >= n.scaled(leaderlessTimeout) && n.HasState() && !n.leaving.Load() && !n.cfg.Disposable:
			heard = time.Now() // as long again until others are asked again
			if removed, known := n.callers.askMembership(members); known {
				n.removed.Store(removed)
			}
			if n.removed.Load() && !said {
				said = true
				n.log.Error(removedAdvice)
			}
		}
	}
}

// askMembership asks the other members whether this node was removed. A member that knows of
// the removal refuses the call. If no member answers that knows the leader, nothing is known.
func (c *callerCheck) askMembership(members []uuid.UUID) (removed, known bool) {
	ctx, cancel := context.WithTimeout(c.ctx, statusTimeout)
	defer cancel()
	answers := c.statuses(ctx, c.allBut(members, c.id))
	if newest := newestOf(answers); newest.GetLeaderId() != "" {
		return !slices.Contains(newest.GetMemberIds(), c.ID()), true
	}
	rejected := slices.Contains(slices.Collect(maps.Values(answers)), nil)
	return rejected, rejected
}
