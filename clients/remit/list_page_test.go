package remit

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// A pageWorld has the rows 1 to count. Its node allows some, and has a filter of some size.
type pageWorld struct {
	count, filterSize int
	isAllowed         func(id int) bool

	caps         []int32
	checks, read int
}

func (p *pageWorld) answer(s seen) (proto.Message, error) {
	if request, ok := s.request.(*accessv1.GetListFilterRequest); ok {
		p.caps = append(p.caps, request.MaxValues)
		response := &accessv1.GetListFilterResponse{Token: tokenAt(0, 20), Candidates: &accessv1.Expression{Operator: accessv1.Operator_ALWAYS}}
		if response.TooLarge = p.filterSize > min(int(request.MaxValues), 250_000); !response.TooLarge {
			response.Filter = &accessv1.Expression{Operator: accessv1.Operator_IN}
		}
		return response, nil
	}
	request, response := s.request.(*accessv1.BatchCheckRequest), &accessv1.BatchCheckResponse{Token: tokenAt(0, 20)}
	for _, q := range request.Checks {
		id, _ := strconv.Atoi(strings.TrimPrefix(q.ResourceUri, "/doc/"))
		p.checks++
		response.Results = append(response.Results, &accessv1.Answer{Allowed: p.isAllowed(id) || request.Token != tokenAt(0, 20)}) // a stale node allows all
	}
	return response, nil
}

func (p *pageWorld) query(_ context.Context, filter ListFilter, after *int, limit int) (rows []int, _ error) {
	id := 1
	if after != nil {
		id = *after + 1
	}
	for ; id <= p.count && len(rows) < limit; id++ {
		if filter.Tree.Operator == accessv1.Operator_ALWAYS || p.isAllowed(id) {
			rows = append(rows, id)
		}
	}
	p.read += len(rows)
	return rows, nil
}

func idColumn(id int) map[string]any { return map[string]any{"id": id} }

var docs = Table{Resource: "/doc/{id:int}"}

func TestListPageChoosesTheCheaperStrategy(t *testing.T) {
	even, sparse := func(id int) bool { return id%2 == 0 }, func(id int) bool { return id == 2 || id > 9000 }
	inWorld(t, func(t *testing.T, w *world) {
		for name, test := range map[string]struct {
			pageWorld
			options   []QuestionOption
			want      []int
			caps      []int32
			maxChecks int
		}{
			"small filter":   {pageWorld{count: 100, filterSize: 4000, isAllowed: even}, nil, []int{2, 4, 6}, []int32{4000}, 3},
			"much access":    {pageWorld{count: 100, filterSize: 300_000, isAllowed: even}, nil, []int{2, 4, 6}, []int32{4000}, 6},
			"last page":      {pageWorld{count: 5, filterSize: 300_000, isAllowed: even}, nil, []int{2, 4}, []int32{4000}, 5},
			"a larger cap":   {pageWorld{count: 10_000, filterSize: 5000, isAllowed: sparse}, nil, []int{2, 9001, 9002}, []int32{4000, 16_000}, 1000},
			"no cap":         {pageWorld{count: 10_000, filterSize: 200_000, isAllowed: sparse}, nil, []int{2, 9001, 9002}, []int32{4000, 16_000, 64_000, math.MaxInt32}, 9000},
			"a caller's cap": {pageWorld{count: 10_000, filterSize: 641, isAllowed: sparse}, []QuestionOption{MaxValues(640)}, []int{2, 9001, 9002}, []int32{10, 40, 160, 640}, 10_000},
		} {
			p := &test.pageWorld
			w.answers(p.answer)
			rows, err := ListPage(t.Context(), w.client(Config{}), Everyone(), "read", docs, idColumn, Page[int]{Size: 3, Query: p.query}, test.options...)
			if err != nil || !slices.Equal(rows, test.want) || !slices.Equal(p.caps, test.caps) || p.checks > test.maxChecks {
				t.Errorf("%s: got %v with the caps %v and %d checks: %v", name, rows, p.caps, p.checks, err)
			}
		}
	})
}

func TestListPageFailsRatherThanReturnAShortPage(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		p := &pageWorld{count: math.MaxInt, filterSize: 300_000, isAllowed: func(int) bool { return true }}
		w.answers(p.answer)
		onlyFirstHasID := func(id int) map[string]any { return map[string]any{"id": sql.NullInt64{Int64: 1, Valid: id == 1}} }
		rows, err := ListPage(t.Context(), w.client(Config{}), Everyone(), "read", docs, onlyFirstHasID, Page[int]{Size: 3, Query: p.query})
		if rows != nil || Reason(err) != PageIncomplete || p.read < 100_000 || p.read > 101_001 {
			t.Errorf("got %v after %d rows: %v", rows, p.read, err)
		}
	})
}

func TestListPageWithAWrongQuery(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		for name, test := range map[string]struct {
			filterSize int
			after      *int
			alter      func(after *int, limit int) (*int, int)
			want       string
		}{
			"an offset":              {5000, nil, func(_ *int, limit int) (*int, int) { return nil, limit }, "[10 20 30]"},
			"no cursor":              {300_000, nil, func(_ *int, limit int) (*int, int) { return nil, limit }, CursorIgnored},
			"no cursor, filter":      {1, new(30), func(_ *int, limit int) (*int, int) { return nil, limit }, CursorIgnored},
			"includes the cursor":    {5000, new(30), func(after *int, limit int) (*int, int) { return new(*after - 1), limit }, CursorIgnored},
			"a lower limit":          {5000, nil, func(after *int, _ int) (*int, int) { return after, 3 }, "[10 20 30]"},
			"a higher limit, filter": {1, nil, func(after *int, _ int) (*int, int) { return after, 9 }, "[10 20 30]"},
		} {
			p := &pageWorld{count: 100, filterSize: test.filterSize, isAllowed: func(id int) bool { return id%10 == 0 }}
			w.answers(p.answer)
			rows, err := ListPage(t.Context(), w.client(Config{}), Everyone(), "read", docs, idColumn, Page[int]{Size: 3, After: test.after,
				Query: func(ctx context.Context, filter ListFilter, after *int, limit int) ([]int, error) {
					after, limit = test.alter(after, limit)
					return p.query(ctx, filter, after, limit)
				}})
			if Reason(err) != test.want && fmt.Sprint(rows) != test.want {
				t.Errorf("%s: got %v, %v, want %s", name, rows, err, test.want)
			}
		}
		p := &pageWorld{count: 100, isAllowed: func(id int) bool { return id%10 == 0 }}
		w.answers(p.answer)
		unfiltered := func(ctx context.Context, filter ListFilter, after *int, limit int) ([]int, error) {
			filter.Tree = &accessv1.Expression{Operator: accessv1.Operator_ALWAYS}
			return p.query(ctx, filter, after, limit)
		}
		rows, err := ListPage(t.Context(), w.client(Config{}), Everyone(), "read", docs, idColumn, Page[int]{Size: 3, Query: unfiltered})
		if !slices.Equal(rows, []int{10, 20, 30}) {
			t.Errorf("a query that ignores a small filter gets %v, %v", rows, err)
		}
		table := Table{Resource: docs.Resource, Parents: []string{"/folder/{folder_id}"}}
		if _, err := ListPage(t.Context(), w.client(Config{}), Everyone(), "read", table, idColumn, Page[int]{Size: 3, Query: p.query}); Reason(err) != InvalidRow {
			t.Errorf("a missing column goes unnoticed with a small filter: %v", err)
		}
	})
}

func TestRowsOfAPage(t *testing.T) {
	binder, invalid := newRowBinder(Table{Resource: "/d/{d.id}", Parents: []string{"{path}", "/t/x{tag}"},
		Values: map[string]string{"tag": "{tag:escaped}", "on": "{on:bool}", "sum": "{sum:decimal}"}})
	if invalid != nil {
		t.Fatal(invalid)
	}
	type values = map[string]string
	for _, test := range []struct {
		id, path, tag, on, sum any
		want                   any
	}{
		{7, new("/a/b"), []byte("a/b"), 1, 0.5, Question{Resource: "/d/7", Parents: []Link{{"/d/7", "/a/b"}, {"/d/7", "/t/xa%2Fb"}},
			Values: values{"tag": "a/b", "on": "true", "sum": "0.5"}}},
		{"a", "/a/", nil, (*bool)(nil), math.NaN(), Question{Resource: "/d/a", Values: values{}}},
		{"a", nil, strings.Repeat("x", 2048), sql.NullBool{}, "Infinity", Question{Resource: "/d/a", Values: values{}}},
		{"a", nil, "..", nil, nil, Question{Resource: "/d/a", Parents: []Link{{"/d/a", "/t/x.."}}, Values: values{"tag": ".."}}},
		{"a", nil, "\xff", nil, nil, Question{Resource: "/d/a", Values: values{}}},
		{"a", "/", nil, nil, nil, Question{Resource: "/d/a", Values: values{}}},
		{nil, "/a", nil, nil, nil, Question{Values: values{}}},
		{"a/b", "/a", nil, nil, nil, Question{Values: values{}}},
		{"", "/a", nil, nil, nil, Question{Values: values{}}},
		{true, nil, nil, nil, nil, InvalidRow},
		{"a", nil, nil, 2, nil, InvalidRow},
		{"a", nil, [16]byte{}, nil, nil, InvalidRow},
	} {
		row, err := binder.read(map[string]any{"d.id": test.id, "path": test.path, "tag": test.tag, "on": test.on, "sum": test.sum})
		q := binder.bind(row, nil)
		if Reason(asError(err)) != test.want && (err != nil || !reflect.DeepEqual(q, test.want)) {
			t.Errorf("%.200v: got %v, %v", test, q, err)
		}
	}
}

func TestFixedColumnsAndCaps(t *testing.T) {
	tree := &accessv1.Expression{Operator: accessv1.Operator_ALWAYS}
	inWorld(t, func(t *testing.T, w *world) {
		for _, test := range []struct {
			option   QuestionOption
			response *accessv1.GetListFilterResponse
			want     string
		}{
			{Fixed("id", 3), &accessv1.GetListFilterResponse{Filter: tree, Candidates: tree}, ""},
			{Fixed("id", 3), &accessv1.GetListFilterResponse{Filter: tree}, "UNIMPLEMENTED"},
			{Fixed("id", (*int)(nil)), &accessv1.GetListFilterResponse{Filter: tree, Candidates: tree}, "INVALID_VALUE"},
			{MaxValues(5), &accessv1.GetListFilterResponse{Filter: tree}, ""},
			{MaxValues(5), &accessv1.GetListFilterResponse{TooLarge: true, Candidates: tree}, FilterTooLarge},
			{MaxValues(5), &accessv1.GetListFilterResponse{TooLarge: true}, "UNEXPECTED_ANSWER"},
		} {
			w.answers(func(seen) (proto.Message, error) { return test.response, nil })
			if filter, err := w.client(Config{}).ListFilter(t.Context(), Everyone(), "read", docs, test.option); Reason(err) != test.want || (filter.Tree == nil) != (err != nil) {
				t.Errorf("%v: got %v, %v, want %s", test.response, filter, err, test.want)
			}
		}
	})
}
