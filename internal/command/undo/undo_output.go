package undo

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/eventtext"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// prefixes say what happens to the record in a line.
type prefixes struct{ undone, partly, unchanged, other string }

var (
	inPrompt   = prefixes{"", "partly: ", "stays as it is now: ", "also: "}
	inDryRun   = prefixes{"would undo: ", "would partly undo: ", "would leave as it is now: ", "would also write: "}
	afterwards = prefixes{"undone: ", "partly undone: ", "left as it is now: ", "also written: "}
)

// resultLines say what the command has done, or what its dry run would do.
func resultLines(c *api.Connection, request *changesv1.UndoRequest, result *changesv1.UndoResponse, did *trail) []string {
	switch {
	case result.NextCursor != "": // a dry run shows only the first part
		return append(undoneLines(c, result, inDryRun), "would undo any remaining changes in further batches")
	case len(result.Undone)+len(result.Conflicts) > 0 && request.DryRun:
		return undoneLines(c, result, inDryRun)
	case len(result.Undone)+len(result.Conflicts) > 0:
		return undoneLines(c, result, afterwards)
	case request.Key == "":
		return []string{"nothing to undo: none of these changes is still in effect"}
	}
	nothing := fmt.Sprintf("nothing to undo: key %s has made no changes since %s that are still in effect", cli.Name(request.Key), cli.Instant(request.Since))
	if did.key.id == "" { // an unknown key is no error: the history may know keys that are gone
		nothing += ". Check the name."
	}
	return []string{nothing}
}

// undoneLines say what was undone, what could not be, and who gains or loses what.
func undoneLines(c *api.Connection, answer *changesv1.UndoResponse, say prefixes) (lines []string) {
	list := func(prefix string, event *historyv1.Event) {
		for _, line := range eventtext.FirstLines(event, c.Project) {
			lines = append(lines, prefix+line)
		}
	}
	isExact := answer.Result != nil && answer.NextCursor == "" &&
		!slices.ContainsFunc(answer.Undone, func(e *historyv1.Event) bool { return e.GetOmittedChanges() > 0 })
	written, hasConflict := recordsIn(answer.Result), map[uint64]bool{}
	for _, conflict := range answer.Conflicts {
		hasConflict[conflict.Revision] = true
	}
	for _, event := range answer.Undone {
		switch {
		case len(event.Changes) == 0:
			lines = append(lines, fmt.Sprintf("%srevision %d, which changed only grants of deleted roles or permissions, or their place in roles",
				say.undone, event.Revision))
		case isExact:
			list(say.undone, selectRecords(event, func(r record) bool { return written[r] }))
			list(say.unchanged, selectRecords(event, func(r record) bool { return !written[r] }))
		case hasConflict[event.Revision]:
			list(say.partly, event)
		default:
			list(say.undone, event)
		}
	}
	if isExact { // such as a grant that has moved since, or the members of a group that returns
		selected := recordsIn(answer.Undone...)
		for _, line := range eventtext.FirstChanges(selectRecords(answer.Result, func(r record) bool { return !selected[r] })) {
			lines = append(lines, say.other+line)
		}
	}
	for _, conflict := range answer.Conflicts {
		lines = append(lines, fmt.Sprintf("not undone (revision %d): %s", conflict.Revision, cli.Printable(conflict.Message)))
	}
	if answer.Effect != nil && len(answer.Undone) > 0 {
		lines = append(lines, api.EffectLines(answer.Effect, c.Details)...)
	}
	return lines
}

// A record identifies what a change and its inverse are about.
type record struct {
	kind                            historyv1.RecordType
	id, principal, resource, target string
	holdersOf, upTo                 string // the IDs of a link's limits
}

// selectRecords returns a copy of an event with the changes of some records. Each role or permission of a grant or a stop is one.
func selectRecords(event *historyv1.Event, isSelected func(record) bool) *historyv1.Event {
	if event == nil {
		return nil
	}
	event = proto.CloneOf(event)
	event.Changes = slices.DeleteFunc(event.Changes, func(c *historyv1.Change) bool {
		r := record{kind: c.Type, id: c.Id, principal: cli.HolderOf(c), resource: c.ResourceUri, target: c.GetRecord().GetParentUri()}
		if c.Type == historyv1.RecordType_LIMITED_LINK { // one link changes its type with its expiry
			r.kind = historyv1.RecordType_LINK
			r.holdersOf = c.GetRecord().GetHoldersOf().GetId()
			r.upTo = c.GetRecord().GetUpTo().GetId()
		}
		if c.Type == historyv1.RecordType_GROUP || c.Type == historyv1.RecordType_MEMBERSHIP {
			r.target = c.GetRecord().GetName()
		}
		if c.Type == historyv1.RecordType_ROLE || len(c.Permissions)+len(c.Roles) == 0 {
			return !isSelected(r)
		}
		isOmitted := func(item *historyv1.NamedRecord) bool {
			r.id = item.Id
			return !isSelected(r)
		}
		c.Permissions, c.Roles = slices.DeleteFunc(c.Permissions, isOmitted), slices.DeleteFunc(c.Roles, isOmitted)
		return len(c.Permissions)+len(c.Roles) == 0
	})
	return event
}

func recordsIn(events ...*historyv1.Event) map[record]bool {
	all := map[record]bool{}
	for _, event := range events {
		selectRecords(event, func(r record) bool {
			all[r] = true
			return false
		})
	}
	return all
}
