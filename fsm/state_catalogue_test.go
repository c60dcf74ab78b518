package fsm

import (
	"fmt"
	"testing"

	"github.com/remit-io/remit/fsm/internal/project"
)

// Changes in a row have a few lookups each. None of them goes through all names, or many changes together would take too long.
func TestNamesAreCachedLate(t *testing.T) {
	m := newFixture(t)
	roles := project.ViewOf(m.project()).RoleTable()
	for i := range 3 * lookupsBefore {
		if role, ok := roles.ByName("viewer"); !ok || role.ID != viewerID {
			t.Fatal("the role is not found")
		}
		if _, ok := roles.ByName(fmt.Sprint("no-", i)); ok {
			t.Fatal("a role is found that does not exist")
		}
		if cached := roles.nameCache.names.Load() != nil; cached != (2*i+2 > lookupsBefore) {
			t.Fatalf("after %d lookups, cached: %t", 2*i+2, cached)
		}
	}
}
