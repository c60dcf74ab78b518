package journal_test

import (
	"bytes"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/index"
)

// queriesFor returns queries that must each find a change.
func queriesFor(e *journal.Entry, c *journal.Change) map[string]*journal.HistoryQuery {
	all, q := map[string]*journal.HistoryQuery{}, journal.NewHistoryQuery(e.Organisation)
	path := c.Grant.URI
	if _, scope := index.SplitScopedName(c.Name); scope != "" {
		path = scope
	}
	if path != "" {
		plain := strings.ReplaceAll(path, "*", "x")
		all["on"], all["above"] = q.New().On(path), q.New().Above(strings.TrimSuffix(plain, "/")+"/below")
		for above := plain; len(above) > 1; above = above[:strings.LastIndexByte(above, '/')] {
			all["near "+above] = q.New().Near(above)
			all["near resources "+above] = q.New().NearResources(above)
		}
	}
	if c.Grant.Principal != "" {
		if all["principal"] = q.New().Principal(c.Grant.Principal); path != "" {
			all["both"] = q.New().Both(all["principal"], all["on"])
		}
	}
	for _, r := range c.Grant.Roles {
		all["uses"], all["role name"] = q.New().Uses(r.ID), q.New().RoleName(r.Name)
	}
	if c.Escalation {
		all["escalation"] = q.New().Escalations()
	}
	if c.Escalation && c.ProjectName != "" {
		all["escalation in the project"] = q.New().EscalationsIn(c.ProjectName, c.Type)
	}
	if c.Type == journal.TypeResourceStop && c.Grant.Principal == fsm.Everyone {
		all["stop of everyone"] = q.New().StopsOfEveryone()
	}
	if c.Type == journal.TypeMembership {
		all["members"] = q.New().Members(c.Name)
	}
	if journal.TypeInfo(c.Type).Identifier == journal.ByID {
		all["record"] = q.New().Record(c.ID)
	}
	if c.Type != journal.TypeGrant {
		all["type"] = q.New().Unscoped(c.Type).Scoped(c.Type)
	}
	return all
}

// checkHistoryIndex fails unless every query for a change finds it, with its cause. It tries about so many changes of each entry.
func checkHistoryIndex(t *testing.T, s *fsm.State, samples int) (narrowed int) {
	t.Helper()
	causeOf := func(e *journal.Entry, i int) (c journal.Cause) {
		if cause := e.CauseOf(i); cause != nil {
			c = journal.Cause{Kind: cause.Kind, Project: cause.Project, From: cause.From, To: cause.To, More: cause.More}
		}
		return c
	}
	for stored := range s.HistoryBefore(base.Epoch{}, 0, 0) {
		whole := stored.Read()
		every := len(whole.Changes)/samples + 1
		for i := int(whole.Revision) % every; i < len(whole.Changes); i += every {
			for name, q := range queriesFor(whole, &whole.Changes[i]) {
				found := false
				for hit := range s.SearchBefore(q, whole.Epoch, whole.Revision+1, 0, nil) {
					e := hit.Read()
					for j := range e.Changes {
						found = found || e.Revision == whole.Revision && e.Changes[j].Grant.Principal == whole.Changes[i].Grant.Principal &&
							reflect.DeepEqual(e.Changes[j], whole.Changes[i]) && causeOf(e, j) == causeOf(whole, i)
					}
					if len(e.Changes) < len(whole.Changes) {
						narrowed++
					}
					break
				}
				if !found {
					t.Fatalf("the query %q does not find change %d of revision %d: %+v", name, i, whole.Revision, whole.Changes[i])
				}
			}
		}
	}
	return narrowed
}

func TestSearchFindsEveryChange(t *testing.T) {
	m := NewMachine(t)
	w := NewTenantWriter(m, rand.New(rand.NewPCG(1, 1)), true)
	for range 150 {
		m.Apply(w.Command())
	}
	if narrowed := checkHistoryIndex(t, m.State(), 20); narrowed < 200 {
		t.Errorf("only %d searches read a part of an entry", narrowed)
	}
	m.Restart()
	checkHistoryIndex(t, m.State(), 5)
	files, err := filepath.Glob(filepath.Join(goldenDirectory, "snapshot*.hex"))
	if err != nil || len(files) < 16 {
		t.Fatalf("%d snapshots, %v", len(files), err)
	}
	for _, file := range files {
		checkHistoryIndex(t, readSnapshot(t, file), 2)
	}
}

// A cluster that starts from a backup takes over the index of its history.
func TestSearchInStartedCluster(t *testing.T) {
	backup := readSnapshot(t, filepath.Join(goldenDirectory, "snapshot_of_level_17.hex"))
	started, err := backup.StartCluster(fsm.NewCluster{
		Cluster: ID{0xe1}, FirstEpoch: ID{0xe2}, Epoch: ID{0xe3}, Key: ID{0xe4}, KeyHash: [32]byte{0xe5}, Time: 1,
	})
	if err != nil {
		t.Fatal(err)
	}
	checkHistoryIndex(t, started, 2)
}

const goldenDirectory = "../../testdata/golden"

func readSnapshot(t *testing.T, path string) *fsm.State {
	t.Helper()
	s, err := fsm.ReadSnapshot(bytes.NewReader(basetest.ReadDump(t, path)))
	if err != nil {
		t.Fatal(err)
	}
	return s
}
