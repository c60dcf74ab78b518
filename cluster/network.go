package cluster

import (
	"errors"
	"net"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"
)

// A network carries Raft's requests. Raft keeps connections to each node, and does not look whether they still lead
// there (v1.7.3): after a restart of the other node each of them fails once. So what may arrive twice is sent again,
// until no connection from before is left.
//
// TimeoutNow is sent once, since a leader that gets it stands for election again. It meets no old connection: it goes
// to a node that follows this one, so a new connection was opened to it, and Raft opens none while it has others.
type network struct{ *raft.NetworkTransport }

// RequestPreVote asks whether a vote would be given.
func (n network) RequestPreVote(id raft.ServerID, target raft.ServerAddress, request *raft.RequestPreVoteRequest, response *raft.RequestPreVoteResponse) error {
	return whileBroken(func() error { return n.NetworkTransport.RequestPreVote(id, target, request, response) })
}

// RequestVote asks for a vote. Who has given it in this term gives it again.
func (n network) RequestVote(id raft.ServerID, target raft.ServerAddress, request *raft.RequestVoteRequest, response *raft.RequestVoteResponse) error {
	return whileBroken(func() error { return n.NetworkTransport.RequestVote(id, target, request, response) })
}

// AppendEntries sends entries or a heartbeat.
func (n network) AppendEntries(id raft.ServerID, target raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) error {
	return whileBroken(func() error { return n.NetworkTransport.AppendEntries(id, target, request, response) })
}

// tellToCampaign makes a voter start an election at once, in which others vote although they have a leader.
func (n network) tellToCampaign(from raft.RPCHeader, voter uuid.UUID) error {
	id := voter.String()
	return n.TimeoutNow(raft.ServerID(id), raft.ServerAddress(id), &raft.TimeoutNowRequest{RPCHeader: from}, new(raft.TimeoutNowResponse))
}

// whileBroken sends a request again while it meets broken connections, once more than Raft keeps at most.
func whileBroken(send func() error) (err error) {
	for range transportPool + 1 {
		if err = send(); !isBroken(err) {
			break
		}
	}
	return err
}

// isBroken reports whether a request met a connection that had served before, and has ended since.
func isBroken(err error) bool {
	if decoding, ok := err.(interface{ Cause() error }); ok { // msgpack's errors do not unwrap
		err = decoding.Cause()
	}
	_, broken := errors.AsType[brokenError](err)
	return broken
}

// A brokenError is why a connection ended that had served before.
type brokenError struct{ error }

// Unwrap is the connection's own error.
func (e brokenError) Unwrap() error { return e.error }

// A keptConn is a connection that Raft has opened. One that ends before the first answer was refused, and another one
// would be, too.
type keptConn struct {
	net.Conn
	served bool // something came over it
}

func (c *keptConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.served = c.served || n > 0
	return n, c.judge(err)
}

func (c *keptConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	return n, c.judge(err)
}

// judge marks the error of a connection that has ended. A node that does not answer in time is another matter.
func (c *keptConn) judge(err error) error {
	late, ok := errors.AsType[net.Error](err)
	if err == nil || !c.served || ok && late.Timeout() {
		return err
	}
	return brokenError{err}
}
