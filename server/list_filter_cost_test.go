package server

import (
	"fmt"
	"strings"
	"testing"
)

// setUpMany applies a change for each of 500 numbers.
func (w *tenantWorld) setUpMany(change string) {
	var changes []string
	for i := range 500 {
		changes = append(changes, fmt.Sprintf(change, 100+i))
	}
	w.setUpIn(project, "", strings.Join(changes, ", "))
}

// filterSteps is wantFilter for anna, and returns its cost.
func (w *tenantWorld) filterSteps(table, want string) int64 {
	w.t.Helper()
	return w.node.stepsOf(func() { w.wantFilter("anna", table, want) })
}

func TestListFilterWithASharedParentSkipsOtherTenants(t *testing.T) {
	t.Parallel()
	w := newTenantWorld(t, project)
	w.grant("anna", "/w/1/doc/7", []string{"write"}, nil)
	w.grant("anna", "/category/3", []string{"write"}, nil)
	w.setUpIn(project, "", `{"linkResource": {"resourceUri": "/w/1/doc/8", "parentUri": "/category/3"}}`)
	const table = docTemplate + `, "below": "/w/1", "parentTemplates": [{"parentUri": "/category/{c:int}"}]`
	const want = "(ws IN 1 AND (id IN 7,8 OR c IN 3) AND id NOT_NULL)"
	alone := w.filterSteps(table, want)
	w.setUpMany(`{"grant": {"everyone": true, "resourceUri": "/w/%d/doc/1", "permissions": ["write"]}}`)
	if steps := w.filterSteps(table, want); steps > alone+500 {
		t.Errorf("the filter takes %d steps with 500 more tenants, and %d without", steps, alone)
	}
}

func TestListFilterWithAChainOfEightParents(t *testing.T) {
	t.Parallel()
	w := newTenantWorld(t, project)
	w.grant("anna", "/l8/1", []string{"write"}, nil)
	w.setUpMany(`{"linkResource": {"resourceUri": "/note/%d", "parentUri": "/l7/%[1]d"}}`)
	var edges []string
	want := "(c8 IN 1"
	for i := range 8 {
		edges = append(edges, fmt.Sprintf(`{"resourceUri": "/l%d/{c%[1]d}", "parentUri": "/l%d/{c%[2]d:int}"}`, i, i+1))
		want += fmt.Sprintf(" AND c%d NOT_NULL", 7-i)
	}
	if steps := w.filterSteps(`"resourceTemplate": "/l0/{c0:int}", "parentTemplates": [`+strings.Join(edges, ", ")+"]", want+")"); steps > 300_000 {
		t.Errorf("the filter takes %d steps", steps)
	}
}
