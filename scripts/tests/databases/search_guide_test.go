package databases

import (
	"slices"
	"strings"
	"testing"
)

// In searchGuideRows, a page with a lower ID is a better match, for the word "report" and for the vector [1, 0, 0]. Only the first 60 have
// the word. Anna and Ben are members of workspace 1, and Anna also of workspace 2. Gina is a guest, whose few pages are poor matches.
//
//	folder  pages                   readers
//	1       all others              the members of workspace 1
//	2       every third             Anna
//	3       58 to 60, 590 to 600    Gina
//	4       every fifth             the members of workspace 1
//	5       every seventh           the members of workspace 2
const searchGuideRows = `
	INSERT INTO members VALUES (1, 'anna'), (1, 'ben'), (2, 'anna');
	INSERT INTO folders VALUES (1, 1, false), (2, 1, true), (3, 1, true), (4, 1, false), (5, 2, false);
	INSERT INTO folder_readers VALUES (1, 2, 'anna'), (1, 3, 'gina');
	INSERT INTO pages
	SELECT n, f.workspace_id, f.id, repeat('report ', 61 - n) || repeat('filler ', least(n, 61))
	FROM generate_series(1, 600) n
	JOIN folders f ON f.id = CASE
		WHEN n BETWEEN 58 AND 60 OR n >= 590 THEN 3 WHEN n % 7 = 0 THEN 5 WHEN n % 3 = 0 THEN 2 WHEN n % 5 = 0 THEN 4 ELSE 1 END;
	INSERT INTO chunks
	SELECT n, n / 2, 'chunk ' || n, ARRAY[cos(0.3 + n / 1000.0), sin(0.3 + n / 1000.0), 0]::vector FROM generate_series(2, 1201) n;
	ANALYZE`

// readablePagesSQL has the guide's rules without remit. It defines the pages of workspace 1 that the user $1 can read.
const readablePagesSQL = `
	WITH readable AS (
		SELECT p.id, p.body, f.private FROM pages p JOIN folders f ON f.id = p.folder_id
		WHERE p.workspace_id = 1 AND (
			NOT f.private AND (1, $1::text) IN (TABLE members) OR
			f.id IN (SELECT folder_id FROM folder_readers WHERE login = $1)))`

// These queries rank all results that a search should have.
const (
	pagesWithWord = `SELECT id, id::text FROM readable WHERE body LIKE 'report%'`
	nearestPages  = `SELECT id, id::text FROM readable`
	nearestChunks = `SELECT c.id, c.text FROM chunks c JOIN readable p ON p.id = c.page_id`
	agentsChunks  = nearestChunks + ` WHERE NOT private`
)

const guidePageSize = 10

// A guideSearch is a function of the guide, of which the test reads some pages of results.
type guideSearch struct {
	call, expected string
	size, pages    int
}

var guideSearches = []guideSearch{
	{"postgres text", pagesWithWord, guidePageSize, 1},
	{"postgres nearest", nearestChunks, guidePageSize, 1},
	{"opensearch text", pagesWithWord, guidePageSize, 6}, // to the end
	{"opensearch nearest", nearestPages, guidePageSize, 3},
	{"qdrant nearest", nearestChunks, guidePageSize, 3},
	{"agent", agentsChunks, 5, 1},
}

// TestSearchGuide runs the guide's Python and TypeScript programs. After each change, all their results must be those that SQL allows.
func TestSearchGuide(t *testing.T) {
	g := newSearchGuide(t, searchGuideRows)
	g.awaitRelay()
	for _, command := range g.commands {
		g.prints("", command)
	}
	g.python.call(guideRequest{Call: "create indexes"})
	g.reindex("SELECT id FROM pages")
	g.compareSearches("with a current index")

	g.testChangesOfAccess()
	g.testPageThatBecomesReadable()
	g.testRemovedChunk()
	g.testPagesThatBecomeUnreadable()
	g.testFiltersThatAreTooLarge()
}

func (g *searchGuide) testChangesOfAccess() {
	g.exec(`UPDATE folders SET private = true WHERE id = 4; DELETE FROM folder_readers WHERE login = 'anna'`)
	g.compareSearches("after revocations")
	g.exec(`UPDATE folders SET private = false WHERE id = 4; INSERT INTO folder_readers VALUES (1, 2, 'anna')`)
	g.compareSearches("after grants")
}

func (g *searchGuide) testPageThatBecomesReadable() {
	g.exec(`UPDATE pages SET folder_id = 1 WHERE id = 3`)
	if found := g.python.call(guideRequest{Call: "opensearch text", Login: "ben", Size: guidePageSize}); slices.Contains(found, "3") {
		g.t.Errorf("the guide says that page 3 is missing until it is reindexed, but Ben finds %v", found)
	}
	g.reindex("SELECT 3")
	g.compareSearches("after page 3 has left a private folder")
}

func (g *searchGuide) testRemovedChunk() {
	g.exec(`DELETE FROM chunks WHERE id = 7`)
	g.reindex("SELECT 3")
	g.compareSearches("after page 3 has lost a chunk")
}

// testPagesThatBecomeUnreadable takes Ben's three best pages away, and leaves the indexes stale for the rest of the test.
func (g *searchGuide) testPagesThatBecomeUnreadable() {
	count := guideRequest{Call: "count", Login: "ben"}
	readable := g.value(readablePagesSQL+` SELECT count(*) FROM readable`, "ben")
	g.exec(`UPDATE pages SET folder_id = 2 WHERE id = 1`)
	g.exec(`UPDATE pages SET workspace_id = 2, folder_id = 5 WHERE id = 2`) // where Anna can read it, but not in this tenant's results
	g.exec(`DELETE FROM pages WHERE id = 3`)

	g.requireStaleHits("1", "2", "3")
	if got := g.python.call(count); got[0] != readable {
		g.t.Errorf("the index counts %s pages, want the %s that Ben could read before", got[0], readable)
	}
	g.compareSearches("with a stale index")
}

// requireStaleHits makes sure that the filter alone would leak some pages to Ben.
func (g *searchGuide) requireStaleHits(ids ...string) {
	g.t.Helper()
	for _, driver := range g.drivers() {
		for _, call := range []string{"opensearch unverified", "qdrant unverified"} {
			found := driver.call(guideRequest{Call: call, Login: "ben", Size: guidePageSize})
			for _, id := range ids {
				if !slices.Contains(found, id) {
					g.t.Fatalf("%s, %s: found %v, want page %s among them", driver.language, call, found, id)
				}
			}
		}
	}
}

// testFiltersThatAreTooLarge gives everybody more folders than the page helper's first filter can name.
func (g *searchGuide) testFiltersThatAreTooLarge() {
	g.exec(`INSERT INTO folders SELECT generate_series(1001, 6000), 1, false;
		INSERT INTO folder_readers SELECT 1, generate_series(1001, 6000), 'gina'`)
	g.awaitRelay()
	g.requireStaleHits("1", "2", "3")
	g.compareSearches("with a stale index and large filters")

	namesFolders := func(query string) bool { return strings.Contains(query, "folder_id") }
	for _, driver := range g.drivers() {
		for call, store := range map[string]*storeProxy{"opensearch nearest": g.opensearch, "qdrant nearest": g.qdrant} {
			queriesOf := func(login string) []string {
				store.take()
				driver.call(guideRequest{Call: call, Login: login, Size: guidePageSize})
				return store.take()
			}
			// Ben can read most candidates, and Gina so few that she needs her whole filter.
			if queries := queriesOf("ben"); len(queries) == 0 || slices.ContainsFunc(queries, namesFolders) {
				g.t.Errorf("%s, %s: want only searches of the whole tenant for Ben, got %.300q", driver.language, call, queries)
			}
			if queries := queriesOf("gina"); namesFolders(queries[0]) || !namesFolders(queries[len(queries)-1]) {
				g.t.Errorf("%s, %s: want the whole tenant and then Gina's folders, got %.300q", driver.language, call, queries)
			}
		}
	}
}

func (g *searchGuide) drivers() []*guideDriver { return []*guideDriver{g.python, g.typescript} }

func (g *searchGuide) awaitRelay() {
	g.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
}

// reindex indexes the pages whose IDs a query selects.
func (g *searchGuide) reindex(query string) {
	ids, err := database{DB: g.db}.keys(query, nil)
	must(g.t, err)
	g.python.call(guideRequest{Call: "reindex", Pages: ids})
}

// compareSearches requires every page of results to have exactly the next best results, so it is full unless they have ended.
func (g *searchGuide) compareSearches(when string) {
	g.t.Helper()
	g.awaitRelay()
	for _, login := range []string{"anna", "ben", "gina", "stranger"} {
		for _, search := range guideSearches {
			all := g.expectedResults(search.expected, login)
			for page := range search.pages {
				offset := page * search.size
				want := all[min(offset, len(all)):min(offset+search.size, len(all))]
				request := guideRequest{Call: search.call, Login: login, Size: search.size, Offset: offset}
				for _, driver := range g.drivers() {
					if got := driver.call(request); !slices.Equal(got, want) {
						g.t.Errorf("%s, %s, %+v:\ngot  %q\nwant %q", when, driver.language, request, got, want)
					}
				}
			}
		}
	}
}

func (g *searchGuide) expectedResults(query, login string) []string {
	joined := g.value(readablePagesSQL+` SELECT coalesce(string_agg(result, ',' ORDER BY rank), '') FROM (`+query+`) r (rank, result)`, login)
	return strings.FieldsFunc(joined, func(r rune) bool { return r == ',' })
}
