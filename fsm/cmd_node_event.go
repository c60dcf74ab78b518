package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
)

// RecordNodeEvent adds to the history what has happened to a node outside of the log, such as a join. It changes nothing else. A node
// proposes it afterwards, possibly much later and more than once. So the command names the key, which need not be valid any more, and the
// entry has the time of the command, which keeps the history in order.
type RecordNodeEvent struct {
	ID     ID     `msgpack:"id"` // of the event, by which a repetition is recognised
	Action Action `msgpack:"action"`
	Time   int64  `msgpack:"time"` // when it happened, in Unix milliseconds

	Node        ID     `msgpack:"node"`
	NodeName    string `msgpack:"node_name"`
	Description string `msgpack:"description"`

	// These say who asked for it. Key is zero if that took no API key.
	Key        ID     `msgpack:"key"`
	KeyName    string `msgpack:"key_name"`
	Peer       string `msgpack:"peer"`
	Reason     string `msgpack:"reason"`
	OnBehalfOf string `msgpack:"on_behalf_of"`
}

// nodeActions are part of LevelOfNodeEvents, so they never change.
var nodeActions = []Action{Joined, Left, Promoted, Demoted, Transferred, Downloaded, Recovered}

// HasNodeEvents reports whether the cluster's level is high enough for RecordNodeEvent.
func (s *State) HasNodeEvents() bool { return s.Level >= base.LevelOfNodeEvents }

func (c *RecordNodeEvent) apply(b *batch) Result {
	if err := base.FirstOf(b.requireOperator(), b.requireLevel(base.LevelOfNodeEvents)); err != nil {
		return failed(err)
	}
	if !slices.Contains(nodeActions, c.Action) || c.Node == (ID{}) {
		return failed(base.NodeEventWrong.With(base.Excerpt(string(c.Action)), c.Node))
	}
	// The event counts as a request of its node, because the state does not remember the cluster's own commands.
	request := &Envelope{Key: c.Node, Request: c.ID}
	if _, isRepeated := b.findRepetition(request); isRepeated {
		return Result{}
	}
	b.remember(request, &Result{})
	content := Content{Name: c.NodeName, Description: c.Description, OccurredAt: c.Time}
	b.changed(Change{Action: c.Action, Type: TypeNode, ID: c.Node, Content: content})
	return Result{}
}

// attribute names the requester in the command's entry, in place of the command's sender.
func (c *RecordNodeEvent) attribute(e *Entry) {
	e.Key = c.Key
	e.KeyName = c.KeyName
	e.Peer = c.Peer
	e.Reason = c.Reason
	e.OnBehalfOf = c.OnBehalfOf
}
