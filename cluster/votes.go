package cluster

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"
)

// letCampaign lets a member ask for this node's vote although this node has not heard that the member is a voter. Raft refuses that
// (v1.7.3). But only a leader could tell this node, and there may be none without its vote: so a majority would wait for ever.
//
// The protocol needs no such check: a node campaigns only if its own log makes it a voter, and gets no
// vote unless that log is as new as the voter's. Raft makes the check by the id in the request, and uses the id for nothing else: it
// remembers votes by the address.
func (t *raftTransport) letCampaign(command any) {
	var header *raft.RPCHeader
	switch request := command.(type) {
	case *raft.RequestPreVoteRequest:
		header = &request.RPCHeader
	case *raft.RequestVoteRequest:
		header = &request.RPCHeader
	default:
		return
	}
	voters, _ := t.voters()
	if len(voters) > 0 && !slices.ContainsFunc(voters, func(s raft.Server) bool { return string(s.ID) == string(header.ID) }) {
		header.ID = []byte(voters[0].ID)
	}
}

var errNonvoter = errors.New("this node is not a voter, so it cannot be the leader")

// requireVote returns an error unless the node's own log makes it a voter. Raft does not check that when it is told to campaign (v1.7.3),
// and a TimeoutNow can arrive after the node's demotion.
func (t *raftTransport) requireVote() error {
	if !t.awaitStart() {
		return t.Err()
	}
	voters, err := t.voters()
	if _, votes := find(voters, t.id); err == nil && !votes {
		return errNonvoter
	}
	return err
}
