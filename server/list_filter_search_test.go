package server

import (
	"fmt"
	"strings"
	"testing"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// A client that overlooks too_large must find nothing, and not everything.
func TestSearchFilterThatIsTooLargeSelectsNothing(t *testing.T) {
	t.Parallel()
	w := newTenantWorld(t, project)
	var changes []string
	for ws := range 201 { // two clauses each
		changes = append(changes, fmt.Sprintf(`{"grant": {"userId": "many", "resourceUri": "/w/%d/doc/%[1]d", "permissions": ["write"]}}`, ws))
	}
	w.setUpIn(project, "", strings.Join(changes, ", "))
	const openSearch, qdrant = `, "searchIndex": {"store": "opensearch"}`, `, "searchIndex": {"store": "qdrant"}`
	w.wantFilter("many", docTemplate+openSearch, "FILTER_TOO_LARGE")
	w.wantFilter("nobody", docTemplate+`, "searchIndex": {"store": "qdrant", "fields": {"doc": "id"}}`, "INVALID_SEARCH_INDEX")
	for _, c := range []struct{ options, filter, candidates string }{
		{openSearch + `, "maxValues": 1000`, `{"match_none":{}}`, `{"exists":{"field":"id"}}`},
		{qdrant + `, "maxValues": 10`, `{"must":[{"has_id":[]}]}`, `{"key":"id","range":`},
		{qdrant + `, "maxValues": 1000`, `{"key":"id","match":{"any":[200]}}`, ""},
		{qdrant + `, "fixedColumns": {"ws": "7"}`, `{"key":"id","match":{"any":[7]}}`, ""},
	} {
		sent, err := w.send(w.ctx, "AccessService/GetListFilter", `"principalId": "many", "permission": "write", `+docTemplate+c.options)
		if err != nil {
			t.Fatal(err)
		}
		r := sent.(*accessv1.GetListFilterResponse)
		if isTooLarge := c.candidates != ""; r.TooLarge != isTooLarge || (r.SearchCandidates != nil) != isTooLarge {
			t.Errorf("%s: too_large is %t, with the candidates %s", c.options, r.TooLarge, r.GetSearchCandidates())
		}
		if !strings.Contains(r.GetSearchFilter(), c.filter) || !strings.Contains(r.GetSearchCandidates(), c.candidates) {
			t.Errorf("%s: got %.300s among %s", c.options, r.GetSearchFilter(), r.GetSearchCandidates())
		}
		if r.Filter != nil || r.Candidates != nil {
			t.Errorf("%s: the response also has a tree", c.options)
		}
	}
}
