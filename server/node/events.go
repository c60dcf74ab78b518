package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cluster"
	"github.com/remit-io/remit/fsm"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
	"github.com/remit-io/remit/server/internal/nodeevents"
	"github.com/remit-io/remit/server/seed"
)

const (
	// flushTimeout is how long a node that leaves or shuts down waits for its events to be committed.
	flushTimeout = 500 * time.Millisecond
	// maxEventText bounds each text of an event, in bytes. Some come from other nodes.
	maxEventText = 256
)

var memberActions = map[cluster.MemberAction]fsm.Action{
	cluster.Added:      fsm.Joined,
	cluster.Removed:    fsm.Left,
	cluster.Promoted:   fsm.Promoted,
	cluster.Demoted:    fsm.Demoted,
	cluster.MadeLeader: fsm.Transferred,
}

// newEvent returns an event that happens now. The requester may be nil.
func newEvent(action fsm.Action, node fsm.ID, name, description string, by *nodev1.Requester) nodeevents.Event {
	key, _ := fsm.ParseID(by.GetKeyId()) // zero without a key
	return nodeevents.Event{RecordNodeEvent: fsm.RecordNodeEvent{
		ID: seed.NewID(), Action: action, Time: time.Now().UnixMilli(), Node: node, NodeName: clip(name), Description: description,
		Key: key, KeyName: clip(by.GetKeyName()), Peer: clip(by.GetAddress()), Reason: clip(by.GetReason()), OnBehalfOf: clip(by.GetOnBehalfOf()),
	}}
}

func clip(text string) string { return strings.ToValidUTF8(text[:min(len(text), maxEventText)], "") }

// noteMemberChange records what this node has changed as the leader.
func (n *Node) noteMemberChange(c cluster.MemberChange) {
	e := newEvent(memberActions[c.Action], fsm.ID(c.ID), c.Name, c.Detail, c.Requester)
	e.IsUnconfirmed = c.IsUnconfirmed
	n.events.Add(e)
}

// noteDownload records that this node sends a snapshot.
func (n *Node) noteDownload(by *nodev1.Requester, description string) {
	n.events.Add(newEvent(fsm.Downloaded, n.ownID(), n.cfg.NodeName, description, by))
}

func (n *Node) ownID() fsm.ID {
	id, _ := fsm.ParseID(n.cluster.ID())
	return id
}

// noteFounders records the nodes that have formed a cluster together. They have shown no API key.
func (n *Node) noteFounders(ctx context.Context) {
	members, err := n.cluster.Members(ctx)
	n.warnIf(err, "cannot record the cluster's first members in the history")
	var credentials []string
	if n.cfg.TLS != nil {
		credentials = append(credentials, "its certificate")
	}
	if len(n.cfg.GossipKey) > 0 {
		credentials = append(credentials, "the gossip key")
	}
	description := "as a founding voter, without credentials"
	if len(credentials) > 0 {
		description = "as a founding voter, with " + strings.Join(credentials, " and ")
	}
	for _, m := range members {
		if id, ok := fsm.ParseID(m.GetId()); ok {
			n.events.Add(newEvent(fsm.Joined, id, m.GetName(), description, &nodev1.Requester{Address: m.GetRaftAddress()}))
		}
	}
	n.flushEvents()
}

// noteRecovery leaves an event for the next start of a recovered node. It names no node, because the name is a setting of that start.
func noteRecovery(dataDir string, logger *slog.Logger) {
	err := nodeevents.AddOffline(dataDir, newEvent(fsm.Recovered, fsm.ID{}, "", "", nil))
	if err != nil && logger != nil {
		logger.Warn("the history may lack the recovery or earlier cluster events", "error", err)
	}
}

// commitEvent is the nodeevents.CommitFunc of a node.
func (n *Node) commitEvent(ctx context.Context, e nodeevents.Event) error {
	if state := n.store.State(); !state.HasNodeEvents() {
		return fmt.Errorf("the cluster's level %d has no such records: finish the upgrade", state.Level)
	}
	if e.IsUnconfirmed {
		isInEffect, err := n.isInEffect(ctx, e)
		if err != nil {
			return err
		}
		if !isInEffect {
			n.logger.Info("an unconfirmed membership change did not take effect", "action", string(e.Action), "member", e.Node.String())
			return nil
		}
	}
	if e.Action == fsm.Recovered {
		e.Node = n.ownID()
		e.NodeName = clip(n.cfg.NodeName)
	}
	if e.Repeats > 0 {
		e.Description += fmt.Sprintf(", and %d more downloads with this key", e.Repeats)
	}
	_, err := n.propose(ctx, &e.RecordNodeEvent)
	return err
}

// isInEffect finds out what has become of an unconfirmed change. Once this node has applied a later command, its log is the leader's up to
// there, with or without the change.
func (n *Node) isInEffect(ctx context.Context, e nodeevents.Event) (bool, error) {
	revision, err := n.propose(ctx, &fsm.RaiseLevel{Level: n.store.State().Level})
	if err != nil {
		return false, err
	}
	if err := n.await(ctx, revision); err != nil {
		return false, err
	}
	for member, action := range memberActions {
		if action == e.Action {
			return n.cluster.IsInEffect(member, uuid.UUID(e.Node))
		}
	}
	return false, errors.New("an unconfirmed event is not about a member")
}

// propose commits a command of the cluster's own, from any member.
func (n *Node) propose(ctx context.Context, body fsm.Body) (revision uint64, err error) {
	command := fsm.Command{Envelope: fsm.Envelope{Request: seed.NewID(), Time: time.Now().UnixMilli()}, Body: body}
	data, err := command.Encode()
	if err != nil {
		return 0, err
	}
	return n.cluster.Propose(ctx, data)
}

// isNodeEvent reports whether a command only adds a node's event to the history.
func isNodeEvent(data []byte) bool {
	command, err := fsm.DecodeCommand(data)
	if err != nil {
		return false
	}
	_, ok := command.Body.(*fsm.RecordNodeEvent)
	return ok
}

// flushEvents gives the waiting events a moment to be committed, if they can be.
func (n *Node) flushEvents() {
	if n.store.State().HasNodeEvents() && !n.hasLeft() {
		n.events.Flush(flushTimeout)
	}
}

// warnOfLostEvents is for a node that has shut down. Only a permanent member is expected to start again with its data directory.
func (n *Node) warnOfLostEvents() {
	if !n.hasLeft() && !n.cfg.Disposable {
		return
	}
	if lost := len(n.events.Pending()); lost > 0 {
		n.logger.Error("the node is leaving with cluster events that are only in its log, and not in the history", "events", lost)
	}
}
