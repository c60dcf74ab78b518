package databases

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	sdk "github.com/remit-io/remit/clients/remit"
)

// TestWikiGuide runs the guide's SQL and checks, in the order of the page.
func TestWikiGuide(t *testing.T) {
	t.Parallel()
	guide := readWikiGuide(t)
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	newMappingRig(t, pg, startRemit(t).node).followCookbook(guide.policy, guide.steps)
}

// In each workspace, the IDs of pages, spaces, teams and public links start at a hundred times its own. Its first ten pages are a chain of
// restricted pages, with a tree of others on and beside it. User 1 is a member, and user 2 a guest on the chain's end. Both pass them all.
const (
	nestedRestrictions = 10
	wikiPages          = 24
	wikiUsers          = 5
	wikiLinks          = 2

	wikiRows = `
		INSERT INTO pages (workspace_id, id, space_id, parent_id, restricted)
		SELECT ws, 100 * ws + n, CASE WHEN n IN (1, 11) THEN 100 * ws + 1 + n / 11 END,
			100 * ws + CASE WHEN n IN (1, 11) THEN NULL WHEN n <= 10 THEN n - 1 WHEN n <= 14 THEN 3 * n - 32 ELSE n - 4 END,
			n <= 10 OR n % 5 = 0
		FROM generate_series(1, 2) ws, generate_series(1, 24) n;
		INSERT INTO page_readers SELECT workspace_id, id, generate_series(1, 2) FROM pages WHERE id % 100 <= 10;
		INSERT INTO space_members VALUES (1, 101, 1, 'editor'), (2, 201, 1, 'viewer');
		INSERT INTO page_guests VALUES (1, 110, 2, 'editor')`
)

// wikiChanges have a workspace :w, two pages :p and :q, a space :s, a team :t, a user :u, a public link :l, a :role and an :expiry.
var wikiChanges = []string{
	`UPDATE pages SET restricted = NOT restricted WHERE id = :p`,
	`UPDATE pages SET restricted = true WHERE id = :p;
		INSERT INTO page_readers SELECT :w, id, :u FROM pages WHERE id = :p ON CONFLICT DO NOTHING`,
	`INSERT INTO page_readers SELECT :w, id, :u FROM pages WHERE workspace_id = :w AND restricted ON CONFLICT DO NOTHING`,
	`DELETE FROM page_readers WHERE page_id = :p AND user_id = :u`,
	`DELETE FROM page_readers WHERE page_id = :p AND user_id > 1`,
	`WITH RECURSIVE subtree AS (SELECT :p::bigint AS id UNION SELECT p.id FROM pages p JOIN subtree ON parent_id = subtree.id)
		UPDATE pages SET parent_id = :q, space_id = NULL
		WHERE id = :p AND id % 100 NOT BETWEEN 2 AND 10 AND :q NOT IN (TABLE subtree) AND :q IN (SELECT id FROM pages)`,
	`UPDATE pages SET parent_id = NULL, space_id = :s WHERE id = :p AND id % 100 NOT BETWEEN 2 AND 10`,
	`DELETE FROM pages WHERE id = :p AND id % 100 > 10 AND id NOT IN (SELECT parent_id FROM pages WHERE parent_id IS NOT NULL)`,
	`INSERT INTO pages (workspace_id, id, parent_id, restricted) SELECT :w, :p, id, :u = 1 FROM pages WHERE id = :q ON CONFLICT DO NOTHING`,
	`INSERT INTO space_members VALUES (:w, :s, :u, :role) ON CONFLICT (user_id, space_id) DO UPDATE SET role = :role`,
	`DELETE FROM space_members WHERE space_id = :s AND user_id = :u`,
	`INSERT INTO team_members VALUES (:w, :t, :u, :role) ON CONFLICT (user_id, team_id) DO UPDATE SET role = :role`,
	`DELETE FROM team_members WHERE team_id = :t AND user_id = :u`,
	`INSERT INTO space_shares VALUES (:w, :s, :t, :role, :expiry)
		ON CONFLICT (team_id, space_id) DO UPDATE SET role = :role, expires_at = :expiry`,
	`UPDATE space_shares SET expires_at = :expiry WHERE space_id = :s`,
	`DELETE FROM space_shares WHERE space_id = :s AND team_id = :t`,
	`INSERT INTO page_guests SELECT :w, id, :u, :role FROM pages WHERE id = :p ON CONFLICT (user_id, page_id) DO UPDATE SET role = :role`,
	`DELETE FROM page_guests WHERE workspace_id = :w AND user_id = :u`,
	`INSERT INTO public_links SELECT :w, :l, id, :expiry FROM pages WHERE id = :p
		ON CONFLICT (id) DO UPDATE SET page_id = :p, expires_at = :expiry`,
	`DELETE FROM admins; INSERT INTO admins SELECT :w, :u WHERE :u > 3`,
}

func drawWikiChange(random *rand.Rand) string {
	workspace := 1 + random.IntN(4)/3 // so that most changes meet
	id := func(count int) string { return fmt.Sprint(100*workspace + 1 + random.IntN(count)) }
	oneOf := func(all ...string) string { return all[random.IntN(len(all))] }
	return strings.NewReplacer(
		"::", "::", ":w", fmt.Sprint(workspace), ":p", id(wikiPages), ":q", id(wikiPages), ":s", id(2), ":t", id(2), ":l", id(wikiLinks),
		":u", fmt.Sprint(1+random.IntN(wikiUsers)), ":role", oneOf("'viewer'", "'editor'"),
		":expiry", oneOf("NULL", "'2001-06-01Z'", "'2101-06-01Z'", "'2102-06-01Z'"),
	).Replace(oneOf(wikiChanges...))
}

// TestWikiAgreesWithSQL compares the guide's policy and mapping with allowedPagesSQL.
func TestWikiAgreesWithSQL(t *testing.T) {
	t.Parallel()
	seed := setting(t, "REMIT_TEST_SEED", rand.IntN(1e9))
	phases := setting(t, "REMIT_TEST_PHASES", max(15, 200*setting(t, "REMIT_NIGHTLY", 0)))
	t.Logf("REMIT_TEST_SEED=%d", seed)
	w := newWikiRig(t, newPostgres(t, memoryDir(t), "fsync=off"), "int")
	w.exec(wikiRows)
	w.deploy(w.guide.policy, w.guide.mapping, "--yes")
	w.relay(noRepairs)
	w.testEachRestrictionBlocks()

	random := rand.New(rand.NewPCG(uint64(seed), 0))
	var log []string
	for range phases {
		for range 4 {
			transaction := drawWikiChange(random) + "; " + drawWikiChange(random)
			log = append(log, transaction)
			w.exec(transaction)
		}
		w.compareWorkspace(1)
		w.compareWorkspace(2)
		if t.Failed() {
			t.Fatalf("after these transactions:\n%s", strings.Join(log, "\n"))
		}
	}
	w.awaitStatus(true, "0 pending")
}

// testEachRestrictionBlocks takes each pass of the chain away from the member and the guest, and gives it back.
func (w *wikiRig) testEachRestrictionBlocks() {
	deepest := wikiPage{workspace: "1", id: fmt.Sprint(100 + nestedRestrictions)}
	expect := func(want bool) {
		w.t.Helper()
		for _, user := range []string{"1", "2"} {
			v := wikiVisitor{kind: "user", id: user, workspace: "1"}
			if got := slices.Contains(w.compareVisitor(v, "page.edit", []wikiPage{deepest}), deepest.id); got != want {
				w.t.Fatalf("SQL gives %s %t on the deepest page", v.principal(), got)
			}
		}
	}
	w.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	expect(true)
	for level := range nestedRestrictions {
		w.exec(`DELETE FROM page_readers WHERE page_id = $1`, 101+level)
		expect(false) // without a wait, which the authorizer does for a revocation
		w.exec(`INSERT INTO page_readers VALUES (1, $1, 1), (1, $1, 2)`, 101+level)
		w.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	}
	expect(true)
}

func (w *wikiRig) compareWorkspace(number int) {
	w.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	workspace := fmt.Sprint(number)
	pages := w.newest(workspace, "", "pages p WHERE workspace_id = $1", []any{number}, wikiPages)
	var visitors []wikiVisitor
	for n := range wikiUsers {
		visitors = append(visitors, wikiVisitor{kind: "user", id: fmt.Sprint(1 + n), workspace: workspace})
	}
	for n := range wikiLinks {
		visitors = append(visitors, wikiVisitor{kind: "link", id: fmt.Sprint(100*number + 1 + n), workspace: workspace})
	}
	for _, permission := range []string{"page.read", "page.edit"} {
		holders := map[string][]string{} // by page
		for _, v := range visitors {
			for _, id := range w.compareVisitor(v, permission, pages) {
				holders[id] = append(holders[id], v.principal())
			}
		}
		for _, page := range pages {
			w.compareHolders(page, permission, holders[page.id])
		}
	}
}

// compareVisitor compares the visitor's lists, and the checks of some pages. It returns the IDs of all that SQL allows.
func (w *wikiRig) compareVisitor(v wikiVisitor, permission string, pages []wikiPage) (allowed []string) {
	const pageSize = 5
	ctx := w.t.Context()
	want := w.newestBySQL(v, permission, wikiPages)
	for _, page := range want {
		allowed = append(allowed, page.id)
	}
	request := w.request(v)
	filter, err := request.ListFilter(ctx, issuePermission(permission))
	must(w.t, err)
	if got := w.newestByFilter(v, filter, nil, wikiPages); !slices.Equal(got, want) {
		w.t.Errorf("%v, %s: the filter selects %v, and SQL %v", v, permission, got, want)
	}
	if got := w.newestByHelper(v, permission, pageSize); !slices.Equal(got, want[:min(len(want), pageSize)]) {
		w.t.Errorf("%v, %s: the first page has %v, and SQL %v", v, permission, got, want)
	}
	where, err := w.remit.Where(ctx, sdk.Principal(v.principal()), permission, sdk.AtLeast(filter.Token))
	must(w.t, err)
	must(w.t, request.Prefetch(ctx, pages))
	for _, page := range pages {
		isAllowed, err := request.Check(ctx, issuePermission(permission), page)
		must(w.t, err)
		isListed := where.Covers(page.resource())
		if bySQL := slices.Contains(allowed, page.id); isAllowed != bySQL || isListed != bySQL {
			w.t.Errorf("%v, %s on page %s: the check gives %t, where %t, and SQL %t", v, permission, page.id, isAllowed, isListed, bySQL)
		}
	}
	return allowed
}

func (w *wikiRig) compareHolders(page wikiPage, permission string, want []string) {
	holders, err := w.remit.Who(w.t.Context(), page.resource(), permission, sdk.Consistent())
	must(w.t, err)
	var got []string
	for _, holder := range holders.Items {
		got = append(got, holder.Principal)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		w.t.Errorf("%s on page %s: who lists %v, and SQL %v", permission, page.id, got, want)
	}
}
