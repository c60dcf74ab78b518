package project

import (
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

// A damaged snapshot must not give a role what it cannot have had.
func TestDeletedRolesOfSnapshots(t *testing.T) {
	for _, c := range []struct {
		level uint32
		of    number
		role  *DeletedRole
		want  bool
	}{
		{base.LevelOfTransactions, 3, &DeletedRole{[]number{0, 4}, []number{5}, nil, "", false}, true},
		{base.LevelOfTransactions - 1, 3, &DeletedRole{[]number{0, 4}, nil, nil, "", false}, false},
		{base.LevelOfTransactions, 2, &DeletedRole{[]number{0, 4}, nil, nil, "", false}, false},
		{base.LevelOfTransactions, 3, &DeletedRole{[]number{4, 0}, nil, nil, "", false}, false},
		{base.LevelOfTransactions, 3, &DeletedRole{[]number{0, 20}, nil, nil, "", false}, false}, // somebody could get that number later
		{base.LevelOfTransactions, 3, &DeletedRole{[]number{5}, nil, nil, "", false}, false},
		{base.LevelOfTransactions, 3, &DeletedRole{nil, []number{4}, nil, "", false}, false},
		{base.LevelOfScopes, 3, &DeletedRole{nil, nil, nil, "/ws/1", false}, false}, // the project has no scopes
	} {
		d := &DeletionsRecord{ID{1}, []Deletion{{Revision: 5, Number: c.of, ID: ID{2}, Role: c.role}}}
		if err := NewLoader(c.level, false).loadDeletions(&Project{nextNumber: 10}, d); (err == nil) != c.want {
			t.Errorf("at level %d, number %d with %v: %v", c.level, c.of, *c.role, err)
		}
	}
}

// Below the level of transactions, one revision has one deletion.
func TestDeletionsOfOneRevision(t *testing.T) {
	for level, wrong := range map[uint32]bool{9: true, 10: false} {
		twice := &DeletionsRecord{ID{1}, []Deletion{{Revision: 5, Number: 2, ID: ID{2}}, {Revision: 5, Number: 4, ID: ID{3}}}}
		if err := NewLoader(level, false).loadDeletions(&Project{nextNumber: 9}, twice); (err != nil) != wrong {
			t.Errorf("level %d: two deletions of one revision: %v", level, err)
		}
	}
}
