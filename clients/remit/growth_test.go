//go:build unix

package remit

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/index/sqlfilter"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// generous is a connection that takes no time, allows everything, and lists some resources.
type generous struct {
	grpc.ClientConnInterface
	token     string
	resources []string
}

func (c generous) Invoke(_ context.Context, _ string, request, answer any, _ ...grpc.CallOption) error {
	switch answer := answer.(type) {
	case *accessv1.BatchCheckResponse:
		allowed := &accessv1.Answer{Allowed: true}
		answer.Token = c.token
		answer.Results = mapSlice(request.(*accessv1.BatchCheckRequest).Checks, func(*accessv1.Question) *accessv1.Answer { return allowed })
	case *accessv1.FilterResponse:
		answer.Token, answer.ResourceUris = c.token, request.(*accessv1.FilterRequest).ResourceUris
	case *accessv1.GetListFilterResponse:
		answer.Token, answer.SearchFilter, answer.SearchCandidates = c.token, new("{}"), new("{}")
		answer.Filter = &accessv1.Expression{Operator: accessv1.Operator_ALWAYS}
	case *accessv1.ListResourcesResponse:
		start, _ := strconv.Atoi(request.(*accessv1.ListResourcesRequest).Pagination.GetCursor())
		end := min(start+pageSize, len(c.resources))
		answer.Token, answer.ResourceUris, answer.Pagination = c.token, c.resources[start:end], &paginationv1.PaginationResponse{}
		if end < len(c.resources) {
			answer.Pagination.NextCursor = strconv.Itoa(end)
		}
	case *accessv1.DescribeResourcesResponse:
		answer.Token = c.token
	case *changesv1.ApplyResponse:
		answer.Token = c.token
	case *historyv1.AwaitChangeResponse:
		answer.Token = c.token
	}
	return nil
}

// upToDate leaves out the database, whose driver would hide the growth. Each tenant is a scope of its own.
func upToDate(token string) Database {
	return Database{queryRow: func(_ context.Context, _ string, args ...any) scanner {
		scope := strings.Join(strings.Split(args[0].(string), "/")[:3], "/")
		return textRow(fmt.Sprintf(`{"token":%q,"scope":%q,"horizon":"{}","pending":false,"revoking":false,"recent":false}`, token, scope))
	}}
}

type namedPermission string

func (p namedPermission) String() string { return string(p) }

var numberedIssues = NewResourceType(TypeDeclaration[int, namedPermission]{
	Name:        "issue",
	Table:       Table{Resource: "/ws/1/issue/{id:int}", Parents: []string{"/ws/1/team/{team:int}"}},
	Permissions: []namedPermission{"read", "comment", "edit", "share", "delete"},
	Columns:     func(id int) map[string]any { return map[string]any{"id": id, "team": id % 5} },
})

func numbered(format string, count int) (all []string) {
	for i := range count {
		all = append(all, fmt.Sprintf(format, i))
	}
	return all
}

// growthCases returns the work of each method that takes or returns many rows.
func growthCases(b *testing.B, size int) map[string]func() error {
	ctx, anna := b.Context(), Principal("anna")
	paths, acrossTenants := numbered("/ws/1/issue/%d", size), numbered("/ws/%d/issue/1", size)
	conn := generous{token: tokenAt(0, 1), resources: paths}
	c, _ := New(Config{Conn: conn})
	cached, _ := New(Config{Conn: conn, CacheMaxAge: time.Minute, CacheMaxEntries: size / 2}) // so each check evicts another
	b.Cleanup(func() { c.Close() })
	b.Cleanup(func() { cached.Close() })
	authorizer := func() *Authorizer { return NewAuthorizer(c, upToDate(conn.token), anna, AuthorizerConfig{}) }

	rows, byID := make([]int, size), map[int]int{}
	for i := range rows {
		rows[i] = i
	}
	questions := mapSlice(paths, func(path string) Question { return Question{Subject: anna, Permission: "read", Resource: path} })
	grants := mapSlice(paths, func(path string) Change {
		return Grant{Principal: "anna", Resource: path, Permissions: []string{"read"}}
	})
	list := List{sqlfilter.List{Resources: append(numbered("/ws/*/team/%d", size), paths...), Closed: numbered("/ws/1/team/%d", size/10)}}
	leaf := func(operator accessv1.Operator, name string, values []string) *accessv1.Expression {
		return &accessv1.Expression{Operator: operator, Columns: []*accessv1.Column{{Name: name, Type: accessv1.ColumnType_TEXT}}, Values: values}
	}
	filter := sqlfilter.Filter{Tree: &accessv1.Expression{Operator: accessv1.Operator_OR, Operands: []*accessv1.Expression{
		leaf(accessv1.Operator_IN, "team", numbered("team-%d", size)), leaf(accessv1.Operator_UNDER, "path", paths),
	}}}
	page := Page[int]{Size: size, Query: func(_ context.Context, _ ListFilter, after *int, limit int) ([]int, error) {
		start := 0
		if after != nil {
			start = *after + 1
		}
		return rows[start:min(start+limit, size)], nil
	}}
	search := Search[int, int, int]{
		Index: SearchIndex{Store: "qdrant"}, Size: size,
		Find: func(_ context.Context, _ SearchFilter, limit int) ([]int, error) { return rows[:min(limit, size)], nil },
		Key:  func(id int) int { return id },
		Load: func(_ context.Context, ids []int) (map[int]int, error) {
			clear(byID)
			for _, id := range ids {
				byID[id] = id
			}
			return byID, nil
		},
	}
	return map[string]func() error{
		"CheckMany":            func() error { return errorOf2(c.CheckMany(ctx, questions)) },
		"Filter":               func() error { return errorOf2(c.Filter(ctx, anna, "read", paths)) },
		"Filter-full-cache":    func() error { return errorOf2(cached.Filter(ctx, anna, "read", paths)) },
		"type.PermissionsMany": func() error { return errorOf2(numberedIssues.PermissionsMany(ctx, c, anna, rows)) },
		"PermissionsMany":      func() error { return errorOf2(numberedIssues.For(authorizer()).PermissionsMany(ctx, rows)) },
		"Prefetch":             func() error { return authorizer().Prefetch(ctx, []string{"read"}, paths) },
		"Prefetch-tenants":     func() error { return authorizer().Prefetch(ctx, []string{"read"}, acrossTenants) },
		"ListPage":             func() error { return errorOf2(numberedIssues.ListPage(ctx, c, anna, "read", page)) },
		"SearchPage":           func() error { return errorOf2(SearchPageOf(ctx, numberedIssues, c, anna, "read", search)) },
		"Apply":                func() error { return errorOf2(c.Apply(ctx, grants)) },
		"DescribeResources":    func() error { return errorOf2(c.DescribeResources(ctx, paths)) },
		"Where":                func() error { return errorOf2(c.Where(ctx, anna, "read")) },
		"Filter.Postgres":      func() error { return errorOf3(filter.Postgres("$1")) },
		"Filter.MySQL":         func() error { return errorOf3(filter.MySQL()) },
		"Filter.SQLite":        func() error { return errorOf3(filter.SQLite("?")) },
		"List.Postgres":        func() error { list.Postgres("path", "$1"); return nil },
		"List.Matcher":         func() error { mapSlice(paths, list.Matcher()); return nil },
	}
}

func errorOf2[T any](_ T, err error) error         { return err }
func errorOf3[T, U any](_ T, _ U, err error) error { return err }

func cpuTime(b *testing.B) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// BenchmarkGrowth runs each method at a usual size and at ten times that. Equal times per row are linear.
func BenchmarkGrowth(b *testing.B) {
	const usual = 300
	bySize := map[int]map[string]func() error{usual: growthCases(b, usual), 10 * usual: growthCases(b, 10*usual)}
	for _, name := range slices.Sorted(maps.Keys(bySize[usual])) {
		for _, size := range []int{usual, 10 * usual} {
			b.Run(fmt.Sprintf("%s/%d", name, size), func(b *testing.B) {
				began := cpuTime(b)
				for b.Loop() {
					if err := bySize[size][name](); err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64(cpuTime(b)-began)/float64(b.N*size), "cpu-ns/row")
			})
		}
	}
}
