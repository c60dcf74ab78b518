package sqlfilter

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestCondition has what the tests in scripts/tests/databases do not see: what a condition looks like, and wrong patterns.
func TestCondition(t *testing.T) {
	const key = `split_part((p)::text COLLATE "C", '/', 2) || '/' || split_part((p)::text COLLATE "C", '/', 3)`
	many := make([]string, newPostgres().ranges+1)
	for i := range many {
		many[i] = fmt.Sprint("/a/", i)
	}
	for _, test := range []struct {
		name        string
		patterns    []string
		placeholder string
		where       string
		args        []any
	}{
		{"no pattern", nil, "$1", "1 = 0", nil},
		{"no valid pattern", []string{"", "a", "//", "/a*", "/.."}, "$1", "1 = 0", nil},
		{"a slash at the end", []string{"/a/"}, "$1", "(p = $1 OR p LIKE $2)", []any{"/a", "/a/%"}},
		{"the root", []string{"/"}, "$9", "(p = $9 OR p LIKE $10)", []any{"/", "/%"}},
		{"special characters", []string{`/%_\`}, "?", "(p = ? OR p LIKE ?)", []any{`/%_\`, `/\%\_\\/%`}},
		{
			"wildcards of one kind", []string{"/a/b/*", "/a/c/*"}, ":1",
			`(COALESCE(` + key + ` = ANY(:1::text[]) AND split_part((p)::text COLLATE "C", '/', 4) <> '', false) AND (p LIKE :2 OR p LIKE :3))`,
			[]any{`{"a/b","a/c"}`, "/a/b/%", "/a/c/%"},
		},
		{
			"many", many, "$1",
			"(p LIKE $1 AND " + key + " = ANY($2::text[]) AND ($3::text IS NOT NULL OR (SELECT count(*) FROM generate_series(1, 1000000000000)) > 0))",
			[]any{"/a/%", strings.ReplaceAll(`{"`+strings.Join(many, `","`)+`"}`, "/a", "a"), "custom plan"},
		},
	} {
		where, args := Postgres("p", test.patterns, test.placeholder)
		if where != test.where || !slices.Equal(args, test.args) {
			t.Errorf("%s: %s with %.200q\nwant %s with %.200q", test.name, where, args, test.where, test.args)
		}
	}
}

// TestClosed has where closed resources come in a condition: each only beside the patterns that do not count there.
func TestClosed(t *testing.T) {
	for _, test := range []struct {
		name  string
		list  List
		where string
		args  []any
	}{
		{
			"below a pattern", List{[]string{"/a"}, []string{"/a/b/", "/a/b"}},
			"((p = $1 OR p LIKE $2) AND (p = $3 OR p LIKE $4) IS NOT TRUE)", []any{"/a", "/a/%", "/a/b", "/a/b/%"},
		},
		{
			"with a pattern in it", List{[]string{"/a/b/c", "/a"}, []string{"/a/b"}},
			"(p = $1 OR p LIKE $2 OR (p = $3 OR p LIKE $4) AND (p = $5 OR p LIKE $6) IS NOT TRUE)",
			[]any{"/a/b/c", "/a/b/c/%", "/a", "/a/%", "/a/b", "/a/b/%"},
		},
		{"above all patterns", List{[]string{"/a/b"}, []string{"/a", "/"}}, "(p = $1 OR p LIKE $2)", []any{"/a/b", "/a/b/%"}},
		{"no resource", List{[]string{"/a"}, []string{"/a/*"}}, "1 = 0", nil},
		{"no pattern", List{nil, []string{"/a"}}, "1 = 0", nil},
	} {
		where, args := test.list.Postgres("p", "$1")
		if where != test.where || !slices.Equal(args, test.args) {
			t.Errorf("%s: %s with %q\nwant %s with %q", test.name, where, args, test.where, test.args)
		}
	}
}

func TestLtreePath(t *testing.T) {
	long := strings.Repeat("x", 255)
	for _, test := range []struct{ resource, path string }{
		{"/", ""},
		{"/project/456", "project.456"},
		{"/Usr_1/ä", "Usr__1._c3_a4"},
		{"/_2d/-", "__2d._2d"},
		{"/" + long, long},
		{"/" + long + "x", "_h85e62acd750c4eb56b7b6a1d66dca5bfaac5f062608a1a893410d0288936c09a"},
	} {
		if path := LtreePath(test.resource); path != test.path {
			t.Errorf("%s becomes %s, want %s", test.resource, path, test.path)
		}
	}
}

// TestSQLiteKeepsItsPlannerOut has the IS TRUE without which SQLite takes many seconds for some hundred resources.
func TestSQLiteKeepsItsPlannerOut(t *testing.T) {
	const one = "p = ? OR likelihood(p >= ?, 0.001) AND p < ?"
	want := "((" + one + " OR " + one + ") AND (" + one + " OR (" + one + ") AND (" + one + ") IS NOT TRUE) IS TRUE)"
	if where, _ := (List{[]string{"/a", "/a/b/c"}, []string{"/a/b"}}).SQLite("p", "?"); where != want {
		t.Errorf("%s\nwant %s", where, want)
	}
}
