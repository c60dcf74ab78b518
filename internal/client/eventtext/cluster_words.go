package eventtext

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// lateRecord is by how much an event has to be recorded late for its line to have both times.
const lateRecord = 2 * time.Second

var nodeFormats = map[historyv1.Action]string{
	historyv1.Action_JOINED:      "added node %s",
	historyv1.Action_LEFT:        "removed node %s",
	historyv1.Action_PROMOTED:    "promoted node %s to a voter",
	historyv1.Action_DEMOTED:     "demoted node %s to a replica",
	historyv1.Action_TRANSFERRED: "transferred leadership to node %s",
	historyv1.Action_DOWNLOADED:  "downloaded a snapshot from node %s",
	historyv1.Action_RECOVERED:   "recovered the cluster from the data directory of node %s",
}

// nodeWords says what has happened to a node.
func nodeWords(c *historyv1.Change) string {
	name := cli.ShellWord(cmp.Or(c.GetRecord().GetName(), c.GetId()))
	words := fmt.Sprintf(cmp.Or(nodeFormats[c.GetAction()], "changed node %s"), name)
	if description := c.GetRecord().GetDescription(); description != "" {
		words += " (" + escaped(description) + ")"
	}
	return words
}

// escaped keeps a text on its line.
func escaped(text string) string { return strings.Trim(strconv.Quote(text), `"`) }

// holdWords describes a hold, a release or a repair. It is empty for other changes.
func holdWords(c *historyv1.Change) string {
	if c.GetType() != historyv1.RecordType_CLUSTER {
		return ""
	}
	switch name := c.GetRecord().GetName(); {
	case c.GetAction() == historyv1.Action_STOPPED:
		return "put the cluster on hold"
	case c.GetAction() == historyv1.Action_STARTED && name == fsm.ReleasedUnrepaired:
		return "released the cluster from its hold without repeating the lost removals"
	case c.GetAction() == historyv1.Action_STARTED:
		return "released the cluster from its hold"
	case name == fsm.RemovalsRepeated:
		return "repeated the lost removals of organisation " + cli.ShellWord(cmp.Or(c.GetRecord().GetDescription(), c.GetId()))
	}
	return ""
}

// originWords ends the line of a change to the cluster: where the call came from, and when, if it was recorded late.
func originWords(e *historyv1.Event, c *historyv1.Change) string {
	isOfCluster := c.GetType() == historyv1.RecordType_NODE || c.GetAction() == historyv1.Action_RESTORED || holdWords(c) != ""
	if !isOfCluster {
		return ""
	}
	words := ""
	if e.GetAddress() != "" {
		words += ", from " + escaped(e.GetAddress())
	}
	if at := c.GetRecord().GetOccurredAt(); at != nil && e.GetTime().AsTime().Sub(at.AsTime()) > lateRecord {
		words += ", recorded late: it happened at " + cli.Instant(at)
	}
	return words
}
