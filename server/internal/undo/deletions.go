package undo

import (
	"strings"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// keepDeleted drops the steps that would restore a role or permission that a later command has deleted again. That is a conflict,
// unless the step is undone already.
func (r *Request) keepDeleted(later *timeline, steps []Step, results []result) {
	for i, step := range steps {
		c := step.Change
		if c.Action != historyv1.Action_DELETED || c.Type != historyv1.RecordType_ROLE && c.Type != historyv1.RecordType_PERMISSION {
			continue
		}
		revision, isDeleted := r.State.Deletion(r.Project, idOf(c.Id))
		if e := later.at(revision); !isDeleted || e == nil || later.own[revision] || len(e.undoes) > 0 {
			continue
		}
		if results[i] = (result{}); !later.undone[step.Revision] {
			results[i].conflicts = []*changesv1.Conflict{conflict(step.Revision, ChangedSince, revision,
				"%s %q was deleted again at revision %d: undo that revision to restore it",
				strings.ToLower(c.Type.String()), c.Record.GetName(), revision)}
		}
	}
}
