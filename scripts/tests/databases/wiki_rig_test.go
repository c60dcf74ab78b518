package databases

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	sdk "github.com/remit-io/remit/clients/remit"
)

// A wikiGuide has the files of docs/guides/wiki.md.
type wikiGuide struct {
	schema, policy, mapping string
	// steps is its text without the policy.
	steps string
}

func readWikiGuide(t *testing.T) wikiGuide {
	page, err := os.ReadFile("../../../docs/guides/wiki.md")
	must(t, err)
	blocks := cookbookStep.FindAllStringSubmatch(string(page), 3)
	steps := strings.Replace(string(page), blocks[1][0], "", 1)
	return wikiGuide{schema: blocks[0][2], policy: blocks[1][2], mapping: blocks[2][2], steps: steps}
}

// A wikiRig has the guide's tables, with IDs of one type.
type wikiRig struct {
	*deployRig
	guide  wikiGuide
	remit  *sdk.Client
	idKind string // as in a resource type
}

func newWikiRig(t *testing.T, pg *postgresServer, idKind string) *wikiRig {
	w := &wikiRig{deployRig: newDeployRig(t, pg), guide: readWikiGuide(t), idKind: idKind}
	if idKind == "uuid" {
		w.guide.schema = strings.ReplaceAll(w.guide.schema, "bigint", "uuid")
		w.guide.policy = strings.ReplaceAll(w.guide.policy, ":int}", ":uuid}")
	}
	w.exec(w.guide.schema)
	w.remit = w.client(sdk.Config{Timeout: patient.Wait})
	return w
}

// A wikiVisitor is a user or a public link in a workspace.
type wikiVisitor struct{ kind, id, workspace string }

func (v wikiVisitor) principal() string { return v.kind + ":" + v.id }

func (v wikiVisitor) tenant() string { return "/ws/" + v.workspace }

// sqlArguments are those of the hand-written queries.
func (v wikiVisitor) sqlArguments(permission string) []any {
	roles := map[string][]string{"page.read": {"viewer", "editor"}, "page.edit": {"editor"}}[permission]
	if v.kind == "link" {
		return []any{v.workspace, nil, v.id, roles}
	}
	return []any{v.workspace, v.id, nil, roles}
}

// allowedPagesSQL is what the wiki would run without remit. It defines the table allowed, for a workspace, a user or a public link, and
// the roles that have a permission. It walks up from the pages that are shared directly, and then down from those and from the spaces.
const allowedPagesSQL = `
	WITH RECURSIVE
	own_spaces AS (
		SELECT space_id FROM space_members WHERE workspace_id = $1 AND user_id = $2 AND role = ANY ($4)
		UNION
		SELECT space_id FROM team_members m JOIN space_shares s USING (workspace_id, team_id)
		WHERE workspace_id = $1 AND user_id = $2 AND m.role = ANY ($4) AND s.role = ANY ($4) AND coalesce(expires_at > now(), true)),
	shared AS (
		SELECT page_id FROM page_guests WHERE workspace_id = $1 AND user_id = $2 AND role = ANY ($4)
		UNION
		SELECT page_id FROM public_links WHERE workspace_id = $1 AND id = $3 AND 'viewer' = ANY ($4) AND coalesce(expires_at > now(), true)),
	listed AS (SELECT page_id FROM page_readers WHERE user_id = $2),
	above (start, next) AS (
		SELECT page_id, page_id FROM shared
		UNION ALL
		SELECT start, parent_id FROM above JOIN pages ON id = next WHERE NOT restricted OR id IN (TABLE listed)),
	below AS (
		SELECT id, edited_at FROM pages WHERE space_id IN (TABLE own_spaces) AND (NOT restricted OR id IN (TABLE listed))
		UNION
		SELECT id, edited_at FROM above JOIN pages ON id = start WHERE next IS NULL
		UNION
		SELECT p.id, p.edited_at FROM below JOIN pages p ON p.parent_id = below.id WHERE NOT restricted OR p.id IN (TABLE listed)),
	allowed AS (
		TABLE below
		UNION
		SELECT id, edited_at FROM pages WHERE workspace_id = $1 AND EXISTS (SELECT FROM admins WHERE workspace_id = $1 AND user_id = $2))`

// A wikiPage is a row of a list.
type wikiPage struct {
	workspace, id string
	edited        time.Time
}

func (p wikiPage) resource() string { return "/ws/" + p.workspace + "/page/" + p.id }

// pageType is what remit generate writes for the policy's type page, apart from its names.
func (w *wikiRig) pageType() *sdk.ResourceType[wikiPage, issuePermission] {
	return sdk.NewResourceType(sdk.TypeDeclaration[wikiPage, issuePermission]{
		Name:        "page",
		Table:       sdk.Table{Resource: "/ws/{workspace_id:" + w.idKind + "}/page/{id:" + w.idKind + "}"},
		Permissions: []issuePermission{"page.read", "page.edit"},
		Columns:     func(p wikiPage) map[string]any { return map[string]any{"workspace_id": p.workspace, "id": p.id} },
	})
}

// request returns the authorizer of a new request.
func (w *wikiRig) request(v wikiVisitor) sdk.TypedAuthorizer[wikiPage, issuePermission] {
	config := sdk.AuthorizerConfig{Tenant: v.tenant(), Wait: patient.Wait}
	return w.pageType().For(sdk.NewAuthorizer(w.remit, sdk.SQL(w.db), sdk.Principal(v.principal()), config))
}

// newest returns the latest edits among the rows of a FROM clause.
func (w *wikiRig) newest(workspace, with, from string, args []any, limit int) (all []wikiPage) {
	w.t.Helper()
	query := with + " SELECT id::text, edited_at FROM " + from + " ORDER BY edited_at DESC, p.id DESC LIMIT " + strconv.Itoa(limit)
	rows, err := w.db.QueryContext(w.t.Context(), query, args...)
	must(w.t, err)
	defer rows.Close()
	for rows.Next() {
		page := wikiPage{workspace: workspace}
		must(w.t, rows.Scan(&page.id, &page.edited))
		all = append(all, page)
	}
	must(w.t, rows.Err())
	return all
}

func (w *wikiRig) newestBySQL(v wikiVisitor, permission string, limit int) []wikiPage {
	return w.newest(v.workspace, allowedPagesSQL, "allowed p", v.sqlArguments(permission), limit)
}

func (w *wikiRig) newestByFilter(v wikiVisitor, filter sdk.ListFilter, after *wikiPage, limit int) []wikiPage {
	where, args, err := filter.Postgres("$1")
	must(w.t, err)
	if after != nil {
		where += fmt.Sprintf(" AND (edited_at, id) < ($%d, $%d)", len(args)+1, len(args)+2)
		args = append(args, after.edited, after.id)
	}
	return w.newest(v.workspace, "", "pages p WHERE "+where, args, limit)
}

// newestByHelper is the first page of the SDK's page helper, in a new request.
func (w *wikiRig) newestByHelper(v wikiVisitor, permission string, size int) []wikiPage {
	query := func(_ context.Context, filter sdk.ListFilter, after *wikiPage, limit int) ([]wikiPage, error) {
		return w.newestByFilter(v, filter, after, limit), nil
	}
	pages, err := w.request(v).ListPage(w.t.Context(), issuePermission(permission), sdk.Page[wikiPage]{Size: size, Query: query})
	must(w.t, err)
	return pages
}
