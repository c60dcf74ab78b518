package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/scripts/framework/checker"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/workload"
)

// auditTime is how long a node that is well may take to write the rest of its audit log.
const auditTime = time.Minute

// An auditLine is what the checker needs of a line, by the names in docs/operations/audit-logs.md.
type auditLine struct {
	Revision                                    uint64
	Change, Of                                  int
	Action, Type, Principal, Resource, Name, ID string
	Project, Reason, Parent                     string
	Until                                       time.Time
}

// readAuditLog reads the events of a file. Unless it is to be whole, a crash may have torn its end, which the node has not mended yet.
func readAuditLog(name, path string, whole bool) checker.Feed {
	feed := checker.Feed{Name: name, Whole: whole}
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		feed.Problem = err.Error()
	}
	if !whole {
		text, _, _ = bytes.Cut(text, []byte{0})
	}
	var event checker.Event
	keep := func() {
		if event.Restored || len(event.Steps) > 0 {
			feed.Events = append(feed.Events, event)
		}
	}
	var line auditLine
	for raw := range bytes.Lines(text[:bytes.LastIndexByte(text, '\n')+1]) {
		line = auditLine{}
		err := json.Unmarshal(raw, &line)
		if err == nil && line.Revision == 0 {
			err = errors.New("it is no change")
		}
		if line.Change == 1 || line.Revision != event.Revision {
			keep()
			event = checker.Event{Revision: line.Revision, Label: line.Reason}
		}
		if err == nil && line.Action != "requested" && (line.Project == workload.Project || line.Type == "backup") {
			err = workload.Add(&event, line.change())
		}
		if err != nil {
			feed.Problem = fmt.Sprintf("the line %.200q: %v", raw, err)
			break
		}
	}
	if !whole || line.Change == line.Of { // or the node is still writing it
		keep()
	}
	return feed
}

func (l auditLine) change() *historyv1.Change {
	change := &historyv1.Change{
		Action: historyv1.Action(historyv1.Action_value[strings.ToUpper(l.Action)]), Type: historyv1.RecordType(historyv1.RecordType_value[strings.ToUpper(l.Type)]),
		PrincipalId: l.Principal, ResourceUri: l.Resource, Id: l.ID, Record: &historyv1.Record{Name: l.Name, ParentUri: &l.Parent},
	}
	if !l.Until.IsZero() {
		change.Record.Until = timestamppb.New(l.Until)
	}
	return change
}

// keepAuditLog reads the audit log of a disk that is about to go.
func (c *cluster) keepAuditLog(n *node) {
	feed := readAuditLog(fmt.Sprintf("the audit log of %s at %.1f s", n.Name, c.clients.Now().Seconds()), n.auditLog(), false)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.auditLogs = append(c.auditLogs, feed)
}

// lastAuditLogs reads those of the members, once they have all events or have had the time for it.
func (c *cluster) lastAuditLogs(ctx context.Context, history []checker.Event) (all []checker.Feed) {
	ctx, cancel := context.WithTimeout(ctx, auditTime)
	defer cancel()
	for _, n := range c.currentMembers() {
		for {
			feed := readAuditLog("the audit log of "+n.Name, n.auditLog(), true)
			if len(feed.Events) >= len(history) || feed.Problem != "" || harness.Sleep(ctx, time.Second) != nil {
				all = append(all, feed)
				break
			}
		}
	}
	return all
}
