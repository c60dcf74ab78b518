package cluster

import (
	"context"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
)

// A MemberAction is what has happened to a member.
type MemberAction int

// These are the actions. Elections, and the handovers that nobody has asked for, are not among them.
const (
	Added MemberAction = iota + 1
	Removed
	Promoted
	Demoted
	MadeLeader
)

// A MemberChange is what a leader reports to Config.OnMemberChange.
type MemberChange struct {
	Action MemberAction
	ID     uuid.UUID
	Name   string // empty if the leader does not know it
	Detail string // the circumstances, for people
	// Requester has no key, or is nil, if the change took no API key.
	Requester *nodev1.Requester
	// IsUnconfirmed says that the change may be in the log, but no majority has confirmed it. A later leader commits or discards it.
	IsUnconfirmed bool
}

type requesterKey struct{}

// withRequester returns a context whose changes are made for a requester that another node has named.
func withRequester(ctx context.Context, requester *nodev1.Requester) context.Context {
	return context.WithValue(ctx, requesterKey{}, requester)
}

// requesterOf returns who has asked for the changes of a context, or nil.
func (c *memberChanges) requesterOf(ctx context.Context) *nodev1.Requester {
	if requester, ok := ctx.Value(requesterKey{}).(*nodev1.Requester); ok {
		return requester
	}
	if c.cfg.Requester == nil {
		return nil
	}
	return c.cfg.Requester(ctx)
}

// report completes a change with its requester and the member's name, and passes it on.
func (c *memberChanges) report(ctx context.Context, change MemberChange) {
	if c.cfg.OnMemberChange == nil {
		return
	}
	if change.Name == "" {
		address, _ := c.lastSeen(change.ID)
		change.Name = address.Name
	}
	change.Requester = c.requesterOf(ctx)
	c.cfg.OnMemberChange(change)
}

// IsInEffect reports whether this node's configuration is as after the change. It settles an unconfirmed change once the node has applied
// a later command.
func (n *Node) IsInEffect(action MemberAction, id uuid.UUID) (bool, error) {
	servers, err := n.configuration()
	if err != nil {
		return false, withReason(err)
	}
	server, isMember := find(servers, id)
	switch action {
	case Removed:
		return !isMember, nil
	case Promoted:
		return isMember && server.Suffrage == raft.Voter, nil
	case Demoted:
		return isMember && server.Suffrage != raft.Voter, nil
	}
	return isMember, nil
}

// additionDetail describes how a permanent member was added.
func additionDetail(node *clusterv1.AddMemberRequest) string {
	detail := "to become a voter"
	if node.GetReplica() {
		detail = "as a replica"
	}
	if node.GetByItself() {
		detail += ", with its join key"
	}
	return detail
}

// removalDetail describes how a member was removed or demoted.
func removalDetail(request *nodev1.RemoveRequest) string {
	switch {
	case request.GetForce():
		return "forced"
	case request.GetMayReturn():
		return "a disposable replica that shut down"
	}
	return ""
}
