package server

import (
	"fmt"
	"strings"
	"testing"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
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

// linkFolders adds folders to a tree below /w/1/folder/0, up to a number.
func (w *tenantWorld) linkFolders(from, to int) {
	const batch = 500 // with the race detector, thousands would approach the write timeout
	for ; from < to; from += batch {
		var changes []*changesv1.Change
		for i := from; i < min(to, from+batch); i++ {
			link := &changesv1.LinkResourceRequest{ResourceUri: fmt.Sprint("/w/1/folder/", i), ParentUri: fmt.Sprint("/w/1/folder/", i/100)}
			changes = append(changes, changeWith(link))
		}
		w.apply(changes...)
	}
}

func TestListFiltersCostTheSameInALargeTenant(t *testing.T) {
	t.Parallel()
	w := newTenantWorld(t, project)
	w.grant("member", "/w/1/folder/0", []string{"write"}, nil)
	w.grant("guest", "/w/1/folder/399", []string{"write"}, nil)
	w.grant("admin", "/w/*", []string{"write"}, nil)
	w.setUpIn(project, "", `{"linkResource": {"resourceUri": "/w/1", "parentUri": "/customer/1"}}`)
	w.grant("owner", "/customer/1", []string{"write"}, nil)
	const all = "(ws IN 1 AND id NOT_NULL)"
	capped := docsTable + `, "below": "/w/1", "maxValues": 100`
	cases := []struct{ who, table, want string }{
		{"member", inFolder(399), "(folder IN 399 AND ws IN 1 AND id NOT_NULL)"},
		{"member", capped, "too large among " + all},
		{"guest", capped, "(ws IN 1 AND folder IN 399 AND id NOT_NULL)"},
		{"guest", inFolder(398), "NEVER"},
		{"admin", capped, all},
		{"owner", capped, all},
	}
	steps := func() (each []int64) {
		for _, c := range cases {
			each = append(each, w.node.stepsOf(func() { w.wantFilter(c.who, c.table, c.want) }))
		}
		return each
	}
	w.linkFolders(1, 10_000)
	small := steps()
	w.linkFolders(10_000, 15_000)
	for i, large := range steps() {
		if large > small[i]+500 {
			t.Errorf("%s, %s: %d steps with 15,000 folders, and %d with 10,000", cases[i].who, cases[i].table, large, small[i])
		}
	}
	// The cap limits the work too, but not below what a filter of that size takes.
	response, err := w.send(w.ctx, "AccessService/GetListFilter", `"principalId": "member", "permission": "write", "below": "/w/1", "maxValues": 15001, `+docsTable)
	if err != nil || valuesIn(response.(*accessv1.GetListFilterResponse).Filter) != 15_001 {
		t.Errorf("a filter that just fits its cap: %v", err)
	}
}
