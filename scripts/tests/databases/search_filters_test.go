package databases

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// TestSearchFiltersOfRandomProjects verifies that each store selects exactly the rows that the node's checks allow.
func TestSearchFiltersOfRandomProjects(t *testing.T) {
	const workers = 2
	count, first := setting(t, "REMIT_TEST_PROJECTS", testsize.Of(600, 6000)), setting(t, "REMIT_TEST_SEED", 0)
	// A column without a declared type is text, and must be indexed as that.
	documents := tableDocuments(true)
	stores := map[bool][]filterStore{true: startFilterStores(t, true), false: startFilterStores(t, false)}
	node := startRemit(t)
	slots := make(chan *slot, workers)
	for i := range workers {
		slots <- newSlot(node, fmt.Sprint("slot", i))
	}
	seen := map[string]*coverage{"opensearch": {counts: map[string]int{}}, "qdrant": {counts: map[string]int{}}}
	must(t, harness.Each(t.Context(), workers, count, func(ctx context.Context, i int) error {
		s := <-slots
		defer func() { slots <- s }()
		p := drawProject(first + i)
		c, err := s.evaluate(ctx, p)
		for _, store := range stores[p.isTyped] {
			if err != nil {
				break
			}
			if isExpressible(store.name(), c.tree) {
				seen[store.name()].add(p, c)
				err = s.verifyInStore(ctx, store, p, c, documents)
			} else if _, rejection := s.searchFilter(ctx, store, p); reason.Of(rejection) != "FILTER_NOT_EXPRESSIBLE" {
				err = fmt.Errorf("%s cannot express %v, but the error is: %w", store.name(), c.tree, rejection)
			}
		}
		if err != nil {
			return fmt.Errorf("seed %d: %w\nrequest: %v", first+i, err, p.request)
		}
		return nil
	}))
	for name, s := range seen {
		t.Logf("%s, of %d projects: %v", name, count, s.counts)
		if count >= 600 {
			s.requireInStore(t, count)
		}
	}
}

// isExpressible has the limits that the reference states.
func isExpressible(store string, tree *accessv1.Expression) bool {
	ok := true
	walk(tree, func(e *accessv1.Expression) {
		isRange := e.Operator >= accessv1.Operator_LESS && e.Operator <= accessv1.Operator_AT_LEAST
		switch {
		case len(e.Columns) == 2 && len(e.Values) == 0:
			ok = false
		case store == "qdrant" && e.Operator == accessv1.Operator_UNDER:
			ok = ok && !strings.Contains(strings.Join(e.Values, ""), "*")
		case store == "qdrant" && isRange && e.Columns[0].Type == accessv1.ColumnType_INT:
			n, _ := strconv.ParseInt(e.Values[0], 10, 64)
			ok = ok && -1<<53 < n && n < 1<<53
		}
	})
	return ok
}

func (s *coverage) requireInStore(t *testing.T, projects int) {
	if n := s.counts["both results"]; n < projects/3 { // a quarter of the conditions compare two columns
		t.Errorf("only %d of %d projects have a filter that allows some rows and denies others", n, projects)
	}
	const wanted = "AND,OR,IN,NOT_IN,IN tuples,NOT_IN tuples,NOT_NULL,SEGMENT,LESS,AT_MOST,GREATER,AT_LEAST,UNDER,NOT_UNDER," +
		"TEXT,INT,UUID,BOOL,DECIMAL,requirements,stops"
	for name := range strings.SplitSeq(wanted, ",") {
		if s.counts[name] == 0 {
			t.Errorf("no such project has %s", name)
		}
	}
}

// searchFilter gets the filter of the project that the slot holds.
func (s *slot) searchFilter(ctx context.Context, store filterStore, p *project) (*accessv1.GetListFilterResponse, error) {
	request := proto.CloneOf(p.request)
	request.ProjectName = s.Project
	request.SearchIndex = &accessv1.SearchIndex{Store: store.name(), Fields: map[string]string{}}
	templates := strings.Join(slices.AppendSeq(slices.Clone(p.templates), maps.Values(request.ValueTemplates)), "")
	for _, c := range tableColumns {
		if strings.Contains(templates, "{"+c.Name+"}") || strings.Contains(templates, "{"+c.Name+":") {
			request.SearchIndex.Fields[c.Name] = "metadata." + c.Name
		}
	}
	return accessv1.NewAccessServiceClient(s).GetListFilter(ctx, request, grpc.MaxCallRecvMsgSize(32<<20))
}

func (s *slot) verifyInStore(ctx context.Context, store filterStore, p *project, c filterCase, documents map[int]object) error {
	response, err := s.searchFilter(ctx, store, p)
	if err != nil {
		return err
	}
	want := slices.DeleteFunc(slices.Clone(c.allowed), func(pk int) bool { return documents[pk] == nil })
	got, err := store.keys(ctx, response.GetSearchFilter())
	if err == nil && !slices.Equal(got, want) {
		err = fmt.Errorf("selected %v, but checks allow %v", got, want)
	}
	if err != nil {
		return fmt.Errorf("%s: %w\n%.3000s", store.name(), err, response.GetSearchFilter())
	}
	return nil
}

func projectWith(resource string, parents ...string) *project {
	p := &project{isTyped: true, templates: append([]string{resource}, parents...)}
	p.request = &accessv1.GetListFilterRequest{PrincipalId: "user:7", Permission: "read", ResourceTemplate: resource}
	for _, parent := range parents {
		p.request.ParentTemplates = append(p.request.ParentTemplates, &permissionsv1.Link{ParentUri: parent})
	}
	return p
}

func (p *project) share(uri string) { p.grant("user:7", uri, []string{"read"}, nil) }

func (p *project) close(uri string) {
	p.add(&changesv1.Change{Change: &changesv1.Change_CloseResource{CloseResource: &changesv1.CloseResourceRequest{ResourceUri: uri}}},
		&changesv1.Change{Change: &changesv1.Change_OpenResource{OpenResource: &changesv1.OpenResourceRequest{ResourceUri: uri}}})
}

// store applies all but the project's last change, since evaluate takes only what fits into one transaction.
func (s *slot) store(t *testing.T, p *project) {
	last := len(p.build) - 1
	for changes := range slices.Chunk(p.build[:last], 2000) {
		_, err := changesv1.NewChangesServiceClient(s).Apply(t.Context(), &changesv1.ApplyRequest{ProjectName: s.Project, Changes: changes})
		must(t, err)
	}
	p.build = p.build[last:]
}

// The values that rows have sort before and after the others, so they fall into different lists of OpenSearch.
func TestSearchFiltersAtTheirLimits(t *testing.T) {
	documents := tableDocuments(true)
	stores, node := startFilterStores(t, true), startRemit(t)
	ids := []string{"-9223372036854775808", "9007199254740993"}
	for i := range 100_000 {
		ids = append(ids, strconv.Itoa(1<<53+100+i/2+i%2*1e17))
	}
	cases := map[string]*project{
		"shared": projectWith("/doc/{id:int}"), "closed": projectWith("/doc/{id:int}"),
		"tuples": projectWith("/ws/{workspace_id:int}/doc/{uid:uuid}"), "paths": projectWith("{path:path}"),
	}
	cases["closed"].share("/doc")
	for _, id := range ids {
		cases["shared"].share("/doc/" + id)
		cases["closed"].close("/doc/" + id)
	}
	for ws := range 200 { // two clauses each
		cases["tuples"].share(fmt.Sprintf("/ws/%d/doc/%s", ws, uuids[ws%len(uuids)]))
	}
	cases["paths"].share("/a/b")
	for i := range 398 { // one clause each, and one for all
		cases["paths"].share(fmt.Sprint("/a/", i))
	}
	for name, p := range cases {
		t.Run(name, func(t *testing.T) {
			s := newSlot(node, name)
			s.store(t, p)
			c, err := s.evaluate(t.Context(), p)
			must(t, err)
			if len(c.allowed) == 0 || c.denied == 0 {
				t.Fatalf("checks allow %v, and deny %d rows", c.allowed, c.denied)
			}
			for _, store := range stores {
				must(t, s.verifyInStore(t.Context(), store, p, c, documents))
			}
		})
	}
}

// OpenSearch maps a string as text by default, and then compares its words.
func TestSearchFilterFailsOnAnalyzedFields(t *testing.T) {
	index := newFilterIndex(t, object{}, map[int]object{1: {"metadata": object{"name": "Legal-Secrets"}}})
	s := newSlot(startRemit(t), "words")
	p := projectWith("/folder/{name}")
	p.share("/folder/legal")
	_, err := s.evaluate(t.Context(), p)
	must(t, err)
	response, err := s.searchFilter(t.Context(), index, p)
	must(t, err)
	keys, err := index.keys(t.Context(), response.GetSearchFilter())
	if err == nil || !strings.Contains(err.Error(), "use a keyword field") || !strings.Contains(err.Error(), "metadata.name") {
		t.Errorf("the filter selects %v, with the error %v", keys, err)
	}
	if keys, err := index.keys(t.Context(), `{"terms": {"metadata.name": ["legal"]}}`); len(keys) != 1 {
		t.Errorf("a plain comparison selects %v, with the error %v, so the guard has no purpose", keys, err)
	}
}

// Qdrant has no schema. The closed document must stay hidden if its ID is stored, or declared, as the other type.
func TestSearchFilterHidesPayloadsOfAnotherType(t *testing.T) {
	engine := startQdrantEngine(t, true, map[int]object{
		0: {"metadata": object{"id": 7, "name": "7"}}, 1: {"metadata": object{"id": "7", "name": 7}}, 2: {"metadata": object{"id": 8, "name": "8"}},
	})
	s := newSlot(startRemit(t), "types")
	for _, template := range []string{"/doc/{id:int}", "/doc/{name}"} {
		p := projectWith(template)
		p.share("/doc")
		p.close("/doc/7")
		_, err := s.evaluate(t.Context(), p)
		must(t, err)
		response, err := s.searchFilter(t.Context(), engine, p)
		must(t, err)
		if keys, err := engine.keys(t.Context(), response.GetSearchFilter()); !slices.Equal(keys, []int{2}) {
			t.Errorf("%s selects %v, with the error %v", template, keys, err)
		}
	}
}

func TestSearchFiltersOfAllAndNothing(t *testing.T) {
	documents := tableDocuments(true)
	stores := startFilterStores(t, true)
	s := newSlot(startRemit(t), "constants")
	for _, granted := range []string{"/doc", "/other"} {
		p := projectWith("/doc", "/folder/{folder_id:int}")
		p.share(granted)
		c, err := s.evaluate(t.Context(), p)
		must(t, err)
		if len(c.tree.Columns)+len(c.tree.Operands) > 0 {
			t.Fatalf("the filter is not constant: %v", c.tree)
		}
		for _, store := range stores {
			must(t, s.verifyInStore(t.Context(), store, p, c, documents))
		}
	}
}
