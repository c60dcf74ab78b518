package databases

import (
	"context"
	"crypto/md5"
	"fmt"
	"slices"
	"testing"
	"time"

	sdk "github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// The large tenant has 100 spaces of 100 projects. A project is a tree of 30 folders, with ten documents in each.
const (
	foldersPerProject = 30
	foldersPerSpace   = 100 * foldersPerProject
	largeFolders      = 100 * foldersPerSpace
	largeDocuments    = 10 * largeFolders
)

var largeTable = sdk.Table{
	Resource: "/ws/{workspace_id:uuid}/doc/{id:uuid}",
	Parents:  []string{"/ws/{workspace_id}/folder/{folder_id:uuid}"},
}

// uuidOf is md5(kind || n)::uuid in PostgreSQL.
func uuidOf(kind string, n int) string {
	sum := md5.Sum(fmt.Append(nil, kind, n))
	return fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:])
}

var largeTenant = uuidOf("ws", 1)

func largeFolder(n int) string { return sdk.Resource("ws", largeTenant, "folder", uuidOf("folder", n)) }

func parentOfLargeFolder(n int) string {
	switch inProject := n % foldersPerProject; {
	case n%foldersPerSpace == 0:
		return sdk.Resource("ws", largeTenant, "root")
	case inProject == 0:
		return largeFolder(n - n%foldersPerSpace)
	default:
		return largeFolder(n - inProject + (inProject-1)/4)
	}
}

type document struct {
	id, folder string
	created    time.Time
}

// TestSpeedInALargeTenant is part of make bench-databases. It times whole pages of the SDK's helper, with all calls to remit. The
// hand-written query joins a table with every folder that each user can see, which the application would have to maintain.
func TestSpeedInALargeTenant(t *testing.T) {
	if setting(t, "REMIT_TEST_ROWS", 0) == 0 {
		t.Skip("run make bench-databases")
	}
	node, d := startRemit(t).node, startPgx(t)
	must(t, node.CreatePermissions(t.Context(), "read"))
	client, err := sdk.New(sdk.Config{Addresses: []string{node.GRPC}, Key: node.Key, Project: node.Project, Timeout: harness.Timeout})
	must(t, err)
	defer client.Close()
	fillLargeTenant(t, d, client)

	printHeader(fmt.Sprintf("%d folders, %d rows", largeFolders, largeDocuments))
	for i, u := range []struct{ first, folders, perGrant int }{
		{foldersPerProject, foldersPerProject, foldersPerProject},
		{0, foldersPerSpace, foldersPerSpace},
		{0, 2 * foldersPerSpace, foldersPerSpace},
		{0, 10 * foldersPerSpace, foldersPerSpace},
		{0, 50 * foldersPerSpace, foldersPerSpace},
		{0, 99 * foldersPerSpace, foldersPerSpace},
	} {
		user, group := uuidOf("user", i), "group:"+uuidOf("team", i)
		changes := []sdk.Change{sdk.CreateGroup{Name: group}, sdk.AddMembers{Group: group, Members: []string{user}}}
		for n := u.first; n < u.first+u.folders; n += u.perGrant {
			changes = append(changes, reader(group, largeFolder(n)))
		}
		apply(t, client, changes)
		execute(t, d.DB, "INSERT INTO visible SELECT $1, md5('folder' || n)::uuid FROM generate_series($2::int, $3::int) n", user, u.first, u.first+u.folders-1)
		execute(t, d.DB, "VACUUM ANALYZE visible")
		name := fmt.Sprintf("sees %g%%", float64(100*u.folders)/largeFolders)
		timeLargePage(t, d, client, name+", by date", user, "", 50)
		timeLargePage(t, d, client, name+", one folder", user, uuidOf("folder", u.first+u.folders-1), 10)
		timeLargePage(t, d, client, name+", a hidden folder", user, uuidOf("folder", largeFolders-1), 0)
	}
}

func fillLargeTenant(t *testing.T, d database, client *sdk.Client) {
	var links []sdk.Change
	for n := range largeFolders {
		links = append(links, sdk.LinkResource{Resource: largeFolder(n), Parent: parentOfLargeFolder(n)})
	}
	apply(t, client, links)
	for _, statement := range []string{
		"CREATE TABLE docs (id uuid, workspace_id uuid, folder_id uuid, created timestamptz)",
		fmt.Sprintf(`INSERT INTO docs SELECT md5('doc' || n)::uuid, md5('ws1')::uuid, md5('folder' || n %% %d)::uuid,
			to_timestamp(1.7e9 + hashint4(n) / 20) FROM generate_series(1, %d) n`, largeFolders, largeDocuments),
		"SET maintenance_work_mem = '512MB'",
		"ALTER TABLE docs ADD PRIMARY KEY (id)",
		"CREATE INDEX ON docs (workspace_id, folder_id)",
		"CREATE INDEX ON docs (workspace_id, created, id)",
		"VACUUM ANALYZE docs",
		"CREATE TABLE visible (user_id uuid, folder_id uuid, PRIMARY KEY (user_id, folder_id))",
	} {
		execute(t, d.DB, statement)
	}
}

// timeLargePage lists the newest documents of the tenant, or of one folder.
func timeLargePage(t *testing.T, d database, client *sdk.Client, name, user, folder string, rows int) {
	query := func(ctx context.Context, where string, args []any, after *document, limit int) (all []document, err error) {
		if after != nil {
			where += fmt.Sprintf(" AND (created, id) < ($%d, $%d)", len(args)+1, len(args)+2)
			args = append(args, after.created, after.id)
		}
		// The comment gives each user a prepared statement, as in timePages.
		found, err := d.QueryContext(ctx, fmt.Sprintf("SELECT id, folder_id, created FROM docs WHERE %s ORDER BY created DESC, id DESC LIMIT %d -- %s",
			where, limit, name), args...)
		if err != nil {
			return nil, err
		}
		defer found.Close()
		for found.Next() {
			var doc document
			if err := found.Scan(&doc.id, &doc.folder, &doc.created); err != nil {
				return nil, err
			}
			all = append(all, doc)
		}
		return all, found.Err()
	}
	var inQueries, inPages time.Duration
	page := sdk.Page[document]{Size: 50, Query: func(ctx context.Context, filter sdk.ListFilter, after *document, limit int) ([]document, error) {
		defer addTime(&inQueries, time.Now())
		where, args, err := filter.Postgres("$1")
		if err != nil {
			return nil, err
		}
		return query(ctx, where, args, after, limit)
	}}
	columns := func(doc document) map[string]any {
		return map[string]any{"workspace_id": largeTenant, "id": doc.id, "folder_id": doc.folder}
	}
	options := []sdk.QuestionOption{sdk.Below(sdk.Resource("ws", largeTenant))}
	byHand, args := "workspace_id = $1 AND folder_id IN (SELECT folder_id FROM visible WHERE user_id = $2)", []any{largeTenant, user}
	if folder != "" {
		options, byHand, args = append(options, sdk.Fixed("folder_id", folder)), byHand+" AND folder_id = $3", append(args, folder)
	}
	var got, want []document
	var err error
	times := medians(func() {
		defer addTime(&inPages, time.Now())
		got, err = sdk.ListPage(t.Context(), client, sdk.Principal(user), "read", largeTable, columns, page, options...)
		must(t, err)
	}, func() {
		want, err = query(t.Context(), byHand, args, nil, page.Size)
		must(t, err)
	})
	if len(want) != rows || !slices.Equal(got, want) {
		t.Fatalf("%s: got %v, want %v, with %d rows", name, got, want, rows)
	}
	t.Logf("%s: the queries take %d%% of the time", name, 100*inQueries/inPages)
	printRow(name, times[0], milliseconds(times[1]), max(50*time.Millisecond, 2*times[1]))
}

func addTime(total *time.Duration, since time.Time) { *total += time.Since(since) }
