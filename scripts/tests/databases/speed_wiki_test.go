package databases

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// Each space is a tree of pages, which are numbered level by level, and in which every 25th page is restricted. Each user is a member of
// every fiftieth space and of a team, which has another twentieth of the spaces. A tenth of the users can read each restricted page.
// User 0 is a member of all spaces, and user -1 is a guest on a branch in each of three spaces.
const (
	pagesPerSpace = 250
	wikiPageSize  = 50

	largeWikiRows = `
		CREATE FUNCTION id(kind text, n int) RETURNS uuid LANGUAGE sql IMMUTABLE AS 'SELECT md5(kind || n)::uuid';
		CREATE TEMPORARY TABLE numbers AS SELECT n, n / %[2]d AS space, n %% %[2]d AS place FROM generate_series(0, %[1]d - 1) n;
		INSERT INTO pages
		SELECT id('ws', 1), id('page', n), CASE WHEN place = 0 THEN id('space', space) END,
			CASE WHEN place > 0 THEN id('page', n - place + (place - 1) / 4) END, place %% 25 = 7,
			to_timestamp(1.7e9 + hashtext(n::text) / 20)
		FROM numbers;
		INSERT INTO space_members SELECT id('ws', 1), id('space', space), id('user', u), 'editor'
		FROM numbers, generate_series(0, 100) u WHERE place = 0 AND (u = 0 OR u %% 50 = space %% 50);
		INSERT INTO team_members SELECT id('ws', 1), id('team', u %% 20), id('user', u), 'editor' FROM generate_series(1, 100) u;
		INSERT INTO space_shares SELECT id('ws', 1), id('space', space), id('team', (space + 1) %% 20), 'viewer', now() + interval '1 year'
		FROM numbers WHERE place = 0;
		INSERT INTO page_readers SELECT id('ws', 1), id('page', n), id('user', u)
		FROM numbers, generate_series(0, 100) u WHERE place %% 25 = 7 AND u %% 10 = (space + place / 25) %% 10;
		INSERT INTO page_guests SELECT id('ws', 1), id('page', n), id('user', -1), 'viewer' FROM numbers WHERE space < 3 AND place = 6;
		CREATE INDEX ON pages (parent_id);
		CREATE INDEX ON pages (space_id);
		CREATE INDEX ON pages (workspace_id, edited_at, id)`

	wikiRowFormat = "%-28s %10s %10s %14s %20s\n"
)

// TestSpeedInAWiki is part of make bench-databases. It has the policy and the mapping of the wiki guide, with UUIDs. remit's times include
// a new authorizer with its freshness query, and all calls.
func TestSpeedInAWiki(t *testing.T) {
	if setting(t, "REMIT_TEST_ROWS", 0) == 0 {
		t.Skip("run make bench-databases")
	}
	pages := setting(t, "REMIT_TEST_PAGES", 50_000)
	// Without parallel workers, a time is also the CPU time. JIT compilation would take longer than the recursive query.
	w := newWikiRig(t, newPostgres(t, memoryDir(t), "fsync=off", "max_parallel_workers_per_gather=0", "jit=off"), "uuid")
	w.exec(fmt.Sprintf(largeWikiRows, pages, pagesPerSpace))
	w.prints("applied", "apply --yes -f "+w.file(w.guide.policy))
	w.install(w.guide.mapping)
	w.relay(noRepairs)
	w.awaitLargeLoad()
	w.exec("VACUUM ANALYZE")

	fmt.Printf("%d pages in %d spaces, UUIDs\n", pages, pages/pagesPerSpace)
	fmt.Printf(wikiRowFormat, fmt.Sprint("newest ", wikiPageSize), "can read", "filter", "recursive SQL", "ListPage")
	w.timeUser("a guest", -1, pages)
	w.timeUser("a member of some spaces", 1, pages)
	w.timeUser("a member of all spaces", 0, pages)
}

// awaitLargeLoad also waits for the audit that follows the load, which would disturb the times.
func (s *syncRig) awaitLargeLoad() {
	const isBusy = `
		SELECT pending OR (SELECT jsonb_exists(progress, 'former_patterns') FROM remit_sync.mapping_state)
		FROM remit_sync.freshness()`
	must(s.t, harness.Retry(s.t.Context(), 10*time.Minute, time.Second, "the load has timed out", func() error {
		if s.value(isBusy) == "true" {
			return errors.New("the relay is still busy")
		}
		return nil
	}))
}

func (w *wikiRig) timeUser(name string, user, pages int) {
	v := wikiVisitor{kind: "user", id: w.value(`SELECT id('user', $1)`, user), workspace: w.value(`SELECT id('ws', 1)`)}
	readable := w.newestBySQL(v, "page.read", pages)
	filter, err := w.request(v).ListFilter(w.t.Context(), "page.read")
	must(w.t, err)
	if selected := w.newestByFilter(v, filter, nil, pages); !slices.Equal(selected, readable) {
		w.t.Fatalf("%s: the filter selects %d pages, and SQL %d", name, len(selected), len(readable))
	}

	var bySQL, byHelper []wikiPage
	times := medians(
		func() { bySQL = w.newestBySQL(v, "page.read", wikiPageSize) },
		func() { byHelper = w.newestByHelper(v, "page.read", wikiPageSize) },
	)
	if len(bySQL) != wikiPageSize || !slices.Equal(byHelper, bySQL) {
		w.t.Fatalf("%s: got %v, want %v", name, byHelper, bySQL)
	}
	withRatio := fmt.Sprintf("%s (%.1f)", milliseconds(times[1]), float64(times[1])/float64(times[0]))
	fmt.Printf(wikiRowFormat, name, fmt.Sprint(len(readable)), fmt.Sprint(valuesIn(filter.Tree)), milliseconds(times[0]), withRatio)
}

func valuesIn(e *accessv1.Expression) int {
	count := len(e.Values)
	for _, operand := range e.Operands {
		count += valuesIn(operand)
	}
	return count
}
