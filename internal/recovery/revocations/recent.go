package revocations

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// recentGrants has the changes since the recovery that gave access, because the key of one may turn out to have been invalidated.
type recentGrants struct {
	// byKey has the project of each such revision.
	byKey map[string]map[uint64]string
	// empowered has the keys that a key has created, or has given admin permissions.
	empowered map[string][]string
	undone    map[uint64]bool
}

func newRecentGrants() recentGrants {
	return recentGrants{byKey: map[string]map[uint64]string{}, empowered: map[string][]string{}, undone: map[uint64]bool{}}
}

func (g recentGrants) add(e *historyv1.Event) {
	for _, revision := range e.Undoes {
		g.undone[revision] = true
	}
	for _, c := range e.Changes {
		if e.KeyId == "" || !givesAccess(c) {
			continue
		}
		if g.byKey[e.KeyId] == nil {
			g.byKey[e.KeyId] = map[uint64]string{}
		}
		g.byKey[e.KeyId][e.Revision] = c.ProjectName
		if c.Type == historyv1.RecordType_API_KEY {
			g.empowered[e.KeyId] = append(g.empowered[e.KeyId], c.Id)
		}
		if key, isKey := strings.CutPrefix(c.PrincipalId, "key:"); isKey && c.ProjectName == api.AdminProject {
			g.empowered[e.KeyId] = append(g.empowered[e.KeyId], key)
		}
	}
}

func givesAccess(c *historyv1.Change) bool {
	if c.Type == historyv1.RecordType_ROLE && c.Action == historyv1.Action_UPDATED {
		return len(c.Permissions)+len(c.Roles) > 0
	}
	direction := planner.DirectionOfEvent(c)
	return direction.MayAdd && !direction.MayRemove
}

// problemOf says what an invalidated key has done, also through other keys, or is empty.
func (g recentGrants) problemOf(key string) string {
	projects := map[uint64]string{}
	isVisited := map[string]bool{}
	for pending := []string{key}; len(pending) > 0; pending = pending[1:] {
		if !isVisited[pending[0]] {
			isVisited[pending[0]] = true
			maps.Copy(projects, g.byKey[pending[0]])
			pending = append(pending, g.empowered[pending[0]]...)
		}
	}
	maps.DeleteFunc(projects, func(revision uint64, _ string) bool { return g.undone[revision] })
	if len(projects) == 0 {
		return ""
	}
	texts := cli.Map(slices.Sorted(maps.Keys(projects)), func(revision uint64) string {
		return fmt.Sprintf("%d in project %s", revision, projects[revision])
	})
	return "it has given access since the recovery: undo the revisions " + firstOf(texts) + ", and invalidate any key that it has created"
}
