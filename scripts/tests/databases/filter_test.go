// Package databases tests in real databases what applications do with remit. It is a module of its own, so that remit
// needs no drivers.
package databases

import (
	"database/sql"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	_ "github.com/mattn/go-sqlite3"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/index/sqlfilter"
)

// segments are such as go wrong in SQL, in a sort order or in a path of ltree. The first ones come most often.
var segments = []string{
	"a", "A", "a-", "ab", "a_", "a%", "%", "_", "-", "__", "_2d", "a b", "a.b", "0", "1", "10", "!", ".a", "~", "b", "aB",
	`\`, `\%`, `"`, `'`, `''`, ",", "{}", "[a]", "[", "?", "$1", "#", "null", "ä", "Ä", "a\u0308", "ß", "ﬀ", "日本", "😀", "\U0010ffff",
	strings.Repeat("x", 255), strings.Repeat("x", 256), strings.Repeat("x", 256) + "y", strings.Repeat("ü", 300),
}

// A column is one that holds resources, and how to make a condition on it, from patterns alone and from a list.
type column struct {
	db          *sql.DB
	name        string
	patterns    func(column string, patterns []string, placeholder string) (where string, args []any)
	list        func(list sqlfilter.List, column, placeholder string) (where string, args []any)
	placeholder string
}

func TestFilter(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	resources := []string{"/"}
	for range 400 {
		resources = append(resources, randomURI(random))
	}
	slices.Sort(resources)
	resources = slices.Compact(resources)

	columns := newColumns(t, resources)
	for round := range 600 {
		if round == 300 {
			execute(t, columns[0].db, "SET enable_seqscan = off") // now it prefers indexes, also for few rows
		}
		list := sqlfilter.List{Resources: randomPatterns(random, resources, round%75 == 0)}
		if round%2 == 1 {
			list.Closed = randomClosed(random, resources, list.Resources, round%75 < 2)
		}
		for _, c := range columns {
			selected := c.selected(t, "SELECT path", list)
			for _, uri := range resources {
				_, found := slices.BinarySearch(selected, uri)
				if counts := hasOn(list, uri); found != counts {
					t.Fatalf("%s selects %q: %t, but the principal may see it: %t. The list: %.5000q", c.name, uri, found, counts, list)
				}
			}
		}
	}

	many := make([]string, 1000)
	for i := range many {
		many[i] = fmt.Sprint("/a/", i)
	}
	deep := make([]string, 64) // each closed in the one before
	for i := range deep {
		deep[i] = strings.Repeat("/a", i+1)
	}
	for _, list := range []sqlfilter.List{
		{Resources: []string{"/a/b"}},
		{Resources: []string{"/a/b", "/a_b", "/ä"}},
		{Resources: []string{"/a/*/b", "/b"}},
		{Resources: many[:200]},
		{Resources: many[:400]},
		{Resources: many},
		{Resources: []string{"/a/b"}, Closed: []string{"/a/b/c"}},
		{Resources: []string{"/a/b", "/a/b/c/d"}, Closed: []string{"/a/b/c"}},
		{Resources: slices.Concat(deep, many[:400-len(deep)]), Closed: slices.Concat(deep, many[:400])},
		{Resources: many, Closed: many},
	} {
		for _, c := range columns[:4] { // the last one has no index
			explain, all := "EXPLAIN SELECT path", "Seq Scan"
			if c.db != columns[0].db {
				explain, all = "EXPLAIN QUERY PLAN SELECT path", "SCAN documents"
			}
			if plan := strings.Join(c.selected(t, explain, list), "\n"); strings.Contains(plan, all) || !strings.Contains(plan, "documents") {
				t.Errorf("%s uses no index for %.100q:\n%.1000s", c.name, list, plan)
			}
		}
	}
}

// newColumns returns columns of new databases that have these resources, the first three of PostgreSQL.
func newColumns(t *testing.T, resources []string) []column {
	t.Helper()
	postgres, sqlite := startPostgres(t).DB, open(t, "sqlite3", ":memory:")
	for _, statement := range []string{
		"SET jit = off", // which enable_seqscan = off would trigger
		"CREATE EXTENSION ltree",
		`CREATE TABLE documents (path text COLLATE "C", sorted text COLLATE "en-x-icu", tree ltree)`,
		"CREATE INDEX ON documents (path)",
		"CREATE INDEX ON documents (sorted text_pattern_ops)",
		"CREATE INDEX ON documents USING gist (tree)",
	} {
		execute(t, postgres, statement)
	}
	execute(t, sqlite, "CREATE TABLE documents (path TEXT, nocase TEXT COLLATE NOCASE)")
	execute(t, sqlite, "CREATE INDEX by_path ON documents (path)")
	for _, uri := range resources {
		execute(t, postgres, "INSERT INTO documents VALUES ($1, $1, $2)", uri, sqlfilter.LtreePath(uri))
		execute(t, sqlite, "INSERT INTO documents VALUES (?1, ?1)", uri)
	}
	execute(t, postgres, "INSERT INTO documents DEFAULT VALUES") // without a resource, which nobody may see
	execute(t, sqlite, "INSERT INTO documents DEFAULT VALUES")
	return []column{
		{postgres, "path", sqlfilter.Postgres, sqlfilter.List.Postgres, "$2"},
		{postgres, "documents.sorted", sqlfilter.Postgres, sqlfilter.List.Postgres, "$2"},
		{postgres, "tree", sqlfilter.Ltree, sqlfilter.List.Ltree, "$2"},
		{sqlite, "documents.path", sqlfilter.SQLite, sqlfilter.List.SQLite, "?"},
		{sqlite, "nocase COLLATE BINARY", sqlfilter.SQLite, sqlfilter.List.SQLite, "?2"},
	}
}

// hasOn is the rule of lists in the words of the API: an element counts if the nearest closed resource begins it.
func hasOn(list sqlfilter.List, uri string) bool {
	nearest := ""
	for _, closed := range list.Closed {
		if index.Covers(closed, uri) && len(closed) > len(nearest) {
			nearest = closed
		}
	}
	return slices.ContainsFunc(list.Resources, func(pattern string) bool {
		return index.Covers(pattern, uri) && strings.HasPrefix(pattern+"/", nearest+"/")
	})
}

// selected returns the last column of what a query gives for the rows that the list selects, in order.
func (c column) selected(t *testing.T, query string, list sqlfilter.List) (texts []string) {
	t.Helper()
	where, args := c.list(list, c.name, c.placeholder)
	if list.Closed == nil {
		where, args = c.patterns(c.name, list.Resources, c.placeholder)
	}
	first := strings.Replace(c.placeholder, "2", "1", 1)
	rows, err := c.db.Query(query+" FROM documents WHERE path <> "+first+" AND "+where, append([]any{"no path"}, args...)...)
	if err != nil {
		t.Fatalf("%.1000s: %v", where, err)
	}
	defer rows.Close()
	names, err := rows.Columns()
	if err != nil {
		t.Fatal(err)
	}
	values := make([]any, len(names))
	for i := range values {
		values[i] = new(string)
	}
	for rows.Next() {
		if err := rows.Scan(values...); err != nil {
			t.Fatal(err)
		}
		texts = append(texts, *values[len(values)-1].(*string))
	}
	if err := rows.Err(); err != nil {
		t.Fatalf("%.1000s: %v", where, err)
	}
	slices.Sort(texts)
	return texts
}

// randomURI returns a resource. Segments are more alike above than below, so that many resources have a part in common.
func randomURI(random *rand.Rand) string {
	uri := ""
	for depth := range 1 + random.IntN(5) {
		uri += "/" + segments[random.IntN(min(len(segments), 5+depth*20))]
	}
	return uri
}

// randomPatterns returns patterns that mostly cover some of the resources: a few, or a thousand long ones.
func randomPatterns(random *rand.Rand, resources []string, thousand bool) (patterns []string) {
	length, shortest := random.IntN(8), 1
	if thousand {
		length, shortest = 1000, 3
	}
	for len(patterns) < length {
		uri := resources[random.IntN(len(resources))]
		if random.IntN(4) == 0 {
			uri = randomURI(random)
		}
		parts := strings.Split(uri, "/")[1:]
		parts = parts[:1+random.IntN(len(parts))]
		for i := range parts {
			if random.IntN(5) == 0 {
				parts[i] = index.Wildcard
			}
		}
		if len(parts) >= shortest {
			patterns = append(patterns, "/"+strings.Join(parts, "/"))
		}
	}
	return patterns
}

// randomClosed returns resources that patterns cover or begin with, also one below another: a few, or hundreds.
func randomClosed(random *rand.Rand, resources, patterns []string, hundreds bool) (closed []string) {
	length := 1 + random.IntN(8)
	if hundreds {
		length = 300
	}
	for len(closed) < length {
		uri := resources[1+random.IntN(len(resources)-1)]
		if len(patterns) > 0 && random.IntN(3) == 0 {
			if uri, _, _ = strings.Cut(patterns[random.IntN(len(patterns))], "/"+index.Wildcard); uri == "" {
				continue
			}
		}
		parts := strings.Split(uri, "/")[1:]
		closed = append(closed, "/"+strings.Join(parts[:1+random.IntN(len(parts))], "/"))
	}
	return closed
}

func execute(t *testing.T, db *sql.DB, statement string, args ...any) {
	t.Helper()
	if _, err := db.Exec(statement, args...); err != nil {
		t.Fatalf("%s: %v", statement, err)
	}
}
