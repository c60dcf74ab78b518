package fsm

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func scattered(i int) string { return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, i)))[:32] }

func undoSizeOf(t *testing.T, m *machine, budget *Budget, bodies ...Body) (int64, []string) {
	t.Helper()
	trial, _ := m.store.State().Try()
	for _, body := range bodies {
		if _, err := trial.Add(byCluster(body)); err != nil {
			t.Fatal(err)
		}
	}
	return trial.UndoSize(bodies, budget)
}

// The estimate is never below what all calls of a removal record, and not far above it.
func TestUndoSize_Long(t *testing.T) {
	testsize.Slow(t)
	const records = 5000
	folder := func(i int) string { return "/ws/1/" + scattered(i) }
	kinds := map[string]func(s Scope, i int) Body{
		"grants": func(s Scope, i int) Body { return &PutGrant{s, "anna", folder(i), []ID{shareID}, []ID{viewerID}} },
		"grants of a deleted role": func(s Scope, i int) Body {
			if i == records-1 {
				return &DeleteRole{s, viewerID}
			}
			return &PutGrant{s, "anna", folder(i), []ID{shareID}[:i%2], []ID{viewerID}}
		},
		"links": func(s Scope, i int) Body { return &LinkResource{Scope: s, URI: folder(i), Parent: folder(-1 - i%50)} },
		"links from outside": func(s Scope, i int) Body {
			return &LinkResource{Scope: s, URI: "/ws/2/" + scattered(i), Parent: folder(i)}
		},
		"names": func(s Scope, i int) Body { return &SetDisplayName{Scope: s, URI: folder(i), Name: scattered(-i)} },
		"groups": func(s Scope, i int) Body {
			return &PutScopedGroup{s, index.ScopedName("group:"+scattered(i), "/ws/1"), "A team"}
		},
		"members": func(s Scope, i int) Body {
			group := index.ScopedName("group:all", "/ws/1")
			if i == 0 {
				return &PutScopedGroup{s, group, ""}
			}
			return &AddMembers{s, group, []string{scattered(i)}}
		},
		"roles": func(s Scope, i int) Body {
			return &PutScopedRole{s, ID{99, byte(i), byte(i >> 8)}, index.ScopedName(scattered(i), "/ws/1"), "", []ID{readID, writeID}, nil, nil}
		},
	}
	check := func(name, kind string, removal func(Scope) Body) {
		t.Run(name+" "+kind, func(t *testing.T) {
			m := newFixture(t)
			m.mustAll(records, func(i int) Body { return kinds[kind](m.scope, i) })
			estimate, _ := undoSizeOf(t, m, nil, removal(m.scope))
			budget := NewBudget(1000, func() (int, error) { return 0, fmt.Errorf("spent") })
			if cut, _ := undoSizeOf(t, m, budget, removal(m.scope)); budget.Err() == nil || cut > estimate*2/3 {
				t.Errorf("counted %d of %d bytes with a small budget", cut, estimate)
			}
			before := m.store.State().HistoryBytes()
			for m.must(removal(m.scope)).More {
			}
			if estimate, stored := estimate-HistoryChunkBytes, m.store.State().HistoryBytes()-before; estimate < stored || estimate > stored+stored/10 {
				t.Errorf("estimated %d bytes, stored %d", estimate, stored)
			}
		})
	}
	for kind := range kinds {
		check("remove", kind, func(s Scope) Body { return &RemoveResource{s, "/ws/1/", false} })
	}
	check("move", "grants", func(s Scope) Body { return &MoveResource{s, "/ws/1", "/archive/1"} })
	check("move", "grants of a deleted role", func(s Scope) Body { return &MoveResource{s, "/ws/1", "/archive/1"} })
	check("move", "names", func(s Scope) Body { return &MoveResource{s, "/ws/1", "/archive/1"} })
	check("offboard", "grants", func(s Scope) Body { return &RemovePrincipal{s, "anna"} })
	check("offboard from a tenant", "grants", func(s Scope) Body { return &RemovePrincipalFrom{s, "anna", "/ws/1"} })
}

// The groups that one transaction deletes share what the history keeps.
func TestUndoSizeOfGroups_Long(t *testing.T) {
	testsize.Slow(t)
	m := newMachine(t)
	var deletions []*Command
	var bodies []Body
	for _, group := range []string{"group:a", "group:b"} {
		m.must(&PutGroup{m.scope, group, ""})
		m.mustAll(4000, func(i int) Body {
			return &AddMembers{m.scope, group, []string{fmt.Sprint(i, strings.Repeat("x", 200))}}
		})
		bodies = append(bodies, &DeleteGroup{m.scope, group, false})
		deletions = append(deletions, &Command{Body: bodies[len(bodies)-1]})
	}
	if bytes, lost := undoSizeOf(t, m, nil, bodies[1]); bytes < 4000*200 || lost != nil {
		t.Errorf("one group takes %d bytes, and loses %v", bytes, lost)
	}
	_, lost := undoSizeOf(t, m, nil, bodies...)
	if r := m.must(&Transaction{Parts: deletions}); !slices.Equal(lost, []string{"group:b"}) || !r.Changes[0].KeepsGroup() || r.Changes[1].KeepsGroup() {
		t.Errorf("lost %v", lost)
	}
}
