package index

import (
	"fmt"
	"testing"
)

// Each removal tests whether the principal's other grants fit into a record again. That must not copy them.
func TestRemovingOneOfManyGrantsAllocatesLittle(t *testing.T) {
	const grants, removals = 2000, 100
	var patterns []string
	b := Index{}.Build()
	for i := range grants {
		patterns = append(patterns, fmt.Sprintf("/doc/%04d", i))
		b.Put("anna", patterns[i], "r")
	}
	b.View()
	removed := 0
	allocations := testing.AllocsPerRun(removals, func() {
		b.Delete("anna", patterns[removed])
		b.View()
		removed++
	})
	if allocations > 10 || b.Len() != grants-removed {
		t.Errorf("%v allocations for each removal, and %d grants are left", allocations, b.Len())
	}
}
