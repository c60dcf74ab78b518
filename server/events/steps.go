package events

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// Steps returns the changes of an event, the earliest first, in pieces that can be undone one after the other. Before the deletion of
// a group stands what it had, as if that had been revoked, and a grant of much is several of up to most permissions and roles.
//
// Deprecated: use fsm.Entry.Edits.
func Steps(event *historyv1.Event, stored fsm.StoredEntry, most int) (steps []*historyv1.Change) {
	add := func(m *historyv1.Change) {
		if m.Type != historyv1.RecordType_GRANT {
			steps = append(steps, m)
			return
		}
		for len(m.Permissions) > most || len(m.Roles) > most {
			piece := proto.CloneOf(m)
			piece.Permissions, m.Permissions = cut(m.Permissions, most)
			piece.Roles, m.Roles = cut(m.Roles, most)
			steps = append(steps, piece)
		}
		steps = append(steps, m)
	}
	var rest []fsm.Change
	for _, m := range event.Changes {
		if m.Type == historyv1.RecordType_GROUP && m.ComesBack {
			if rest == nil { // few events have a group, and some have thousands of changes
				rest = stored.Read().Changes
			}
			i := slices.IndexFunc(rest, func(c fsm.Change) bool {
				return c.KeepsGroup() && c.Name == m.Record.Name && c.ProjectName == m.ProjectName
			})
			for had := range rest[i].KeptChanges() {
				add(changeMessage(&had))
			}
			wasGroup := rest[i].WasGroup()
			if rest = rest[i+1:]; !wasGroup {
				continue
			}
		}
		add(m)
	}
	return steps
}

func cut(all []*historyv1.NamedRecord, most int) (first, rest []*historyv1.NamedRecord) {
	n := min(most, len(all))
	return all[:n:n], all[n:]
}
