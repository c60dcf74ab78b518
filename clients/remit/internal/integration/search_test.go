package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/internal/integration/authz"
)

type document struct {
	id, workspace int
	folder        any
}

func documentColumns(d *document) map[string]any {
	return map[string]any{"id": d.id, "ws": d.workspace, "folder": d.folder}
}

var (
	documents = remit.Table{Resource: "/ws/{ws:int}/doc/{id:int}", Parents: []string{"/ws/{ws}/folder/{folder:escaped}"}}
	qdrant    = remit.SearchIndex{Store: "qdrant", Fields: map[string]string{"folder": "metadata.folder_name"}}
)

// A library has current rows, and an index so stale that all of its hits match every filter.
type library struct {
	rows map[int]*document
	hits []int

	limits  []int
	filters []string
	loads   [][]int
}

// newLibrary has the documents 1 to count in workspace 1. Every nth is in the folder "open", and the others are in "private".
func newLibrary(count, nth int) *library {
	l := &library{rows: map[int]*document{}}
	for id := 1; id <= count; id++ {
		l.hits = append(l.hits, id)
		l.rows[id] = &document{id, 1, "private"}
		if id%nth == 0 {
			l.rows[id].folder = "open"
		}
	}
	return l
}

type documentSearch = remit.Search[int, int, *document]

func (l *library) search(size, offset int) documentSearch {
	return documentSearch{
		Index: qdrant, Size: size, Offset: offset,
		Find: func(_ context.Context, filter remit.SearchFilter, limit int) ([]int, error) {
			l.limits = append(l.limits, limit)
			l.filters = append(l.filters, string(filter.JSON()))
			return l.hits[:min(limit, len(l.hits))], nil
		},
		Key: func(hit int) int { return hit },
		Load: func(_ context.Context, ids []int) (map[int]*document, error) {
			l.loads = append(l.loads, ids)
			found := map[int]*document{}
			for _, id := range ids {
				if row, exists := l.rows[id]; exists {
					found[id] = row
				}
			}
			return found, nil
		},
	}
}

// page returns the hits of Anna's page in workspace 1, or the reason of its error.
func (s scenario) page(search documentSearch, options ...remit.QuestionOption) any {
	options = append([]remit.QuestionOption{remit.Below("/ws/1")}, options...)
	results, err := remit.SearchPage(s.ctx, s.Client, anna, "read", documents, documentColumns, search, options...)
	if err != nil {
		return remit.Reason(err)
	}
	hits := []int{}
	for _, result := range results {
		s.equal(result.Row.id, search.Key(result.Hit))
		hits = append(hits, result.Hit)
	}
	return hits
}

func (s scenario) search() {
	for _, resource := range []string{"/ws/1/folder/open", "/ws/1/folder/shared", "/ws/10"} {
		s.apply("", remit.Grant{Principal: "anna", Resource: resource, Roles: reader})
	}
	s.searchFilters()
	s.staleHits()
	s.searchLimits()
	s.approximateSearch()
	s.searchWithItsOwnLimit()
	s.incompleteSearch()
	s.wrongSearches()
}

func (s scenario) searchFilters() {
	for _, store := range []string{"opensearch", "qdrant"} {
		index := remit.SearchIndex{Store: store, Fields: qdrant.Fields}
		filter := must(s.SearchFilter(s.ctx, anna, "read", documents, index, remit.Below("/ws/1")))
		text := string(must(json.Marshal(filter)))
		s.equal(text, string(filter.JSON()))
		s.equal([]bool{strings.Contains(text, `"metadata.folder_name"`), strings.Contains(text, `"shared"`)}, []bool{true, true})
		s.equal(filter.Token != "", true)
		authorizer := remit.NewAuthorizer(s.Client, remit.NoMapping(), anna, remit.AuthorizerConfig{Tenant: "/ws/1"})
		s.equal(string(must(authorizer.SearchFilter(s.ctx, "read", documents, index)).JSON()), text)
	}
	tooLarge, err := s.SearchFilter(s.ctx, anna, "read", documents, qdrant, remit.Below("/ws/1"), remit.MaxValues(1))
	s.equal([]any{tooLarge, remit.Reason(err)}, []any{remit.SearchFilter{}, remit.FilterTooLarge})
	_, err = s.SearchFilter(s.ctx, anna, "read", documents, remit.SearchIndex{})
	s.equal(remit.Reason(err), "INVALID_SEARCH_INDEX")
}

func (s scenario) staleHits() {
	for _, maxValues := range []remit.QuestionOption{remit.MaxValues(0), remit.MaxValues(1)} {
		l := newLibrary(9, 1)
		l.rows[1].folder = "private"
		l.rows[2].workspace = 10 // where Anna can read it too
		delete(l.rows, 3)
		l.rows[4] = nil
		l.rows[5].folder = "shared"
		s.equal(s.page(l.search(3, 0), maxValues), []int{5, 6, 7})
		s.equal(s.page(l.search(3, 0), maxValues, remit.Below("/ws/1/")), []int{5, 6, 7})
		s.equal(s.page(l.search(3, 0), maxValues, remit.Below("/")), []int{2, 5, 6})
		s.equal(s.page(l.search(3, 0), maxValues, remit.Fixed("folder", "open")), []int{6, 7, 8})
		s.equal(s.page(l.search(3, 3), maxValues), []int{8, 9})
		s.equal(s.page(l.search(3, 6), maxValues), []int{})

		l.rows[2].folder = nil
		s.equal(s.page(l.search(3, 0), maxValues, remit.Below("/ws/10"), remit.Fixed("folder", "open")), []int{})
	}
}

func (s scenario) searchLimits() {
	fresh := newLibrary(2, 1)
	s.equal(s.page(fresh.search(3, 0)), []int{1, 2})
	s.equal(fresh.limits, []int{3})

	empty := newLibrary(0, 1)
	s.equal(s.page(empty.search(3, 0)), []int{})
	s.equal([]int{len(empty.limits), len(empty.loads)}, []int{1, 0})

	chunked := newLibrary(3, 2)
	chunked.hits = []int{10, 20, 11, 21, 30, 22, 23}
	chunks := chunked.search(3, 0)
	chunks.Key = func(hit int) int { return hit / 10 }
	s.equal(s.page(chunks), []int{20, 21, 22})
	s.equal(chunked.loads, [][]int{{1, 2}, {3}})

	// The first caps are too small, and their candidates have too few allowed rows.
	sparse := newLibrary(100, 10)
	s.equal(s.page(sparse.search(2, 0), remit.MaxValues(64)), []int{10, 20})
	first, last := sparse.filters[0], sparse.filters[len(sparse.filters)-1]
	s.equal([]any{sparse.limits[0], strings.Contains(first, "shared"), strings.Contains(last, "shared")}, []any{4, false, true})
	s.equal(slices.Concat(sparse.loads...), sparse.hits[:len(slices.Concat(sparse.loads...))])
}

// The first round's cap is 50 values, and its candidates never have the allowed hit.
func (s scenario) searchWithItsOwnLimit() {
	var shares []remit.Change
	for id := 10; id < 70; id++ {
		shares = append(shares, remit.Grant{Principal: "anna", Resource: fmt.Sprint("/ws/2/doc/", id), Roles: reader})
	}
	s.apply("", shares...)
	l := &library{rows: map[int]*document{1: {1, 2, nil}, 10: {10, 2, nil}}}
	best := l.search(1, 0)
	best.Find = func(_ context.Context, filter remit.SearchFilter, _ int) ([]int, error) {
		if strings.Contains(string(filter.JSON()), "69") {
			return []int{10}, nil
		}
		return []int{1}, nil
	}
	s.equal(s.page(best, remit.Below("/ws/2"), remit.MaxValues(3200)), []int{10})
}

func (s scenario) approximateSearch() {
	l := newLibrary(9, 2)
	lists := [][]int{{2, 1, 4, 6}, {8, 4, 3, 2, 6}}
	reordering := l.search(3, 0)
	reordering.Find = func(context.Context, remit.SearchFilter, int) ([]int, error) {
		hits := lists[0] // the first exceeds its limit
		lists = lists[1:]
		return hits, nil
	}
	s.equal(s.page(reordering), []int{8, 4, 2})
	s.equal(l.loads, [][]int{{2, 1, 4}, {8, 3, 6}})

	short := l.search(3, 0)
	short.Find = func(_ context.Context, _ remit.SearchFilter, limit int) ([]int, error) {
		return l.hits[:min(limit/2+1, 9)], nil
	}
	s.equal(s.page(short), []int{2, 4, 6})
}

func (s scenario) incompleteSearch() {
	for maxValues, advice := range map[int]string{0: "reindex", 1: "fix a column"} {
		l := newLibrary(10_001, 1)
		l.rows = map[int]*document{1: l.rows[1], 10_001: l.rows[10_001]}
		results, err := remit.SearchPage(s.ctx, s.Client, anna, "read", documents, documentColumns, l.search(2, 0), remit.MaxValues(maxValues))
		s.equal([]any{len(results), remit.Reason(err)}, []any{0, remit.PageIncomplete})
		s.equal(err != nil && strings.Contains(err.Error(), advice), true)
		s.equal(slices.Max(l.limits), 10_000)
		s.equal(slices.ContainsFunc(l.loads, func(ids []int) bool { return len(ids) > 1000 }), false)

		l.hits = l.hits[:9999]
		s.equal(s.page(l.search(2, 0), remit.MaxValues(maxValues)), []int{1})
	}
}

func (s scenario) wrongSearches() {
	l := newLibrary(3, 1)
	for _, search := range []documentSearch{l.search(0, 0), l.search(1, -1), l.search(2, 9999), l.search(1, math.MaxInt), {Size: 1}} {
		s.equal(s.page(search), "INCOMPLETE_REQUEST")
	}
	s.equal(s.page(l.search(1, 9999)), []int{})

	failure := errors.New("the database is down")
	var loaded map[any]*document
	var loadErr error
	untyped := remit.Search[any, any, *document]{
		Index: qdrant, Size: 2,
		Find: func(context.Context, remit.SearchFilter, int) ([]any, error) { return []any{nil, "1"}, nil },
		Key:  func(hit any) any { return hit },
		Load: func(_ context.Context, keys []any) (map[any]*document, error) {
			s.equal(keys, []any{"1"})
			return loaded, loadErr
		},
	}
	run := func() ([]remit.SearchResult[any, *document], error) {
		return remit.SearchPage(s.ctx, s.Client, anna, "read", documents, documentColumns, untyped)
	}
	loaded = map[any]*document{"1": l.rows[1]}
	s.equal(must(run()), []remit.SearchResult[any, *document]{{Hit: "1", Row: l.rows[1]}})
	loaded = map[any]*document{1: l.rows[1]}
	_, err := run()
	s.equal(remit.Reason(err), remit.InvalidRow)
	loadErr = failure
	_, err = run()
	s.equal(err, failure)
}

// searchGeneratedRows expects a user who can read the issues 1 and 2 of workspace 1, and 5 of workspace 2.
func (s scenario) searchGeneratedRows(user remit.Subject) {
	index := remit.SearchIndex{Store: "opensearch"}
	search := remit.Search[int, int, issue]{
		Index: index, Size: 9,
		Find: func(context.Context, remit.SearchFilter, int) ([]int, error) { return []int{4, 3, 2, 1, 0}, nil },
		Key:  func(hit int) int { return hit },
		Load: func(_ context.Context, places []int) (map[int]issue, error) {
			found := map[int]issue{}
			for _, place := range places {
				found[place] = rows[place]
			}
			return found, nil
		},
	}
	all := []remit.SearchResult[int, issue]{{Hit: 4, Row: rows[4]}, {Hit: 1, Row: rows[1]}, {Hit: 0, Row: rows[0]}}
	s.equal(must(remit.SearchPageOf(s.ctx, issues, s.Client, user, authz.IssueRead, search)), all)
	inTenant := issues.For(remit.NewAuthorizer(s.Client, remit.NoMapping(), user, remit.AuthorizerConfig{Tenant: "/ws/1"}))
	s.equal(must(remit.SearchPageFor(s.ctx, inTenant, authz.IssueRead, search)), all[1:])
	filter := must(issues.SearchFilter(s.ctx, s.Client, user, authz.IssueRead, index, remit.Below("/ws/1")))
	s.equal(must(inTenant.SearchFilter(s.ctx, authz.IssueRead, index)).JSON(), filter.JSON())

	_, ofFilter := inTenant.SearchFilter(s.ctx, authz.IssuePermission{}, index)
	_, ofPage := remit.SearchPageFor(s.ctx, inTenant, authz.IssuePermission{}, search)
	s.equal([]string{remit.Reason(ofFilter), remit.Reason(ofPage)}, []string{"INVALID_NAME", "INVALID_NAME"})
}
