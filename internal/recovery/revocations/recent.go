package revocations

import (
	"fmt"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// recentGrants has the changes since the recovery that gave access, because the key of one may turn out to have been invalidated.
type recentGrants struct {
	byKey  map[string]map[uint64]bool
	undone map[uint64]bool
}

func newRecentGrants() recentGrants {
	return recentGrants{byKey: map[string]map[uint64]bool{}, undone: map[uint64]bool{}}
}

func (g recentGrants) add(e *historyv1.Event) {
	for _, revision := range e.Undoes {
		g.undone[revision] = true
	}
	if e.KeyId == "" || !slices.ContainsFunc(e.Changes, givesAccess) {
		return
	}
	if g.byKey[e.KeyId] == nil {
		g.byKey[e.KeyId] = map[uint64]bool{}
	}
	g.byKey[e.KeyId][e.Revision] = true
}

func givesAccess(c *historyv1.Change) bool {
	if c.Type == historyv1.RecordType_ROLE && c.Action == historyv1.Action_UPDATED {
		return len(c.Permissions)+len(c.Roles) > 0
	}
	direction := planner.DirectionOfEvent(c)
	return direction.MayAdd && !direction.MayRemove
}

// problemOf says what an invalidated key has done, or is empty.
func (g recentGrants) problemOf(key string) string {
	var revisions []uint64
	for revision := range g.byKey[key] {
		if !g.undone[revision] {
			revisions = append(revisions, revision)
		}
	}
	if len(revisions) == 0 {
		return ""
	}
	slices.Sort(revisions)
	texts := cli.Map(revisions, func(revision uint64) string { return fmt.Sprint(revision) })
	return "it has given access since the recovery: undo the revisions " + firstOf(texts) + ", and invalidate any key that it has created"
}
