package databases

import (
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/scripts/framework/freeport"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// syncPassword is in every URL, and must be in no output.
const syncPassword = "hunter2"

// A syncRig is an outbox in a schema of its own, and the nodes that it serves.
type syncRig struct {
	t           *testing.T
	db          *sql.DB
	node        *harness.Node
	pg          *postgresServer
	order       syncOrder
	schema, url string
	env         []string
}

type syncOrder string

const global, perKey syncOrder = "global", "per-key"

func newSyncRig(t *testing.T, pg *postgresServer, order syncOrder, nodes ...*harness.Node) *syncRig {
	t.Helper()
	s := &syncRig{t: t, node: nodes[0], pg: pg, order: order, schema: "s" + strings.ToLower(rand.Text())}
	s.url = "postgres://postgres:" + syncPassword + "@/postgres?port=5432&host=" + pg.dir + "&search_path=" + s.schema
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, n.GRPC)
	}
	s.env = []string{"REMIT_DATABASE=" + s.url, "REMIT_KEY=" + s.node.Key, "REMIT_ADDR=" + strings.Join(addresses, ",")}
	s.db = open(t, "pgx", s.url)
	s.db.SetMaxOpenConns(25)
	s.db.SetMaxIdleConns(25)
	s.exec("CREATE SCHEMA " + s.schema)
	s.prints("ready", "sync init --order "+string(order))
	must(t, s.node.CreatePermissions(t.Context(), harness.Permission))
	return s
}

// startSyncCluster starts three nodes, which keep their addresses over restarts.
func startSyncCluster(t *testing.T, dir string, options ...func(*harness.Node)) (nodes harness.Cluster[*harness.Node]) {
	t.Helper()
	binary, err := filepath.Abs("../../../bin/remit")
	must(t, err)
	key := harness.NewKey()
	for i := range 3 {
		n := &harness.Node{Binary: binary, Data: filepath.Join(dir, fmt.Sprint("node", i)), Client: harness.NewClient(key)}
		must(t, n.Reserve())
		for _, option := range options {
			option(n)
		}
		nodes = append(nodes, n)
	}
	t.Cleanup(nodes.Kill)
	must(t, nodes.Form(context.Background()))
	return nodes
}

func (s *syncRig) inFlight() string {
	return map[syncOrder]string{global: "in_flight", perKey: "in_flight_per_key"}[s.order] + " IS NOT NULL"
}

func (s *syncRig) command(ctx context.Context, line string, env ...string) *exec.Cmd {
	return harness.Command(ctx, slices.Concat(s.env, env), s.node.Binary, strings.Fields(line)...)
}

func (s *syncRig) run(succeeds bool, want, line string, env ...string) string {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), harness.Timeout)
	defer cancel()
	bytes, err := s.command(ctx, line, env...).CombinedOutput()
	out := string(bytes)
	if (err == nil) != succeeds || ctx.Err() != nil || !strings.Contains(out, want) || strings.Contains(out, syncPassword) {
		s.t.Fatalf("remit %s: want %q, got %v: %s", line, want, err, out)
	}
	return out
}

func (s *syncRig) prints(want, line string, env ...string) string {
	s.t.Helper()
	return s.run(true, want, line, env...)
}

func (s *syncRig) fails(want, line string, env ...string) {
	s.t.Helper()
	s.run(false, want, line, env...)
}

type syncRelay struct {
	*harness.Process
	metrics string // the address, and also its application_name
}

func (s *syncRig) relay(flags ...string) syncRelay {
	s.t.Helper()
	address, err := freeport.Addr()
	must(s.t, err)
	p, err := harness.Start(s.command(context.Background(), "sync --metrics-addr "+address+" "+strings.Join(flags, " "), "PGAPPNAME="+address))
	must(s.t, err)
	s.t.Cleanup(func() {
		p.Kill()
		if out := p.Stdout.String() + p.Stderr.String(); s.t.Failed() || strings.Contains(out, syncPassword) {
			s.t.Errorf("a relay printed:\n%.2000s", out)
		}
	})
	return syncRelay{p, address}
}

func (s *syncRig) eventually(try func() error) {
	s.t.Helper()
	must(s.t, harness.Retry(s.t.Context(), harness.Timeout, 20*time.Millisecond, "timed out", try))
}

func (s *syncRig) awaitMetrics(r syncRelay, lines ...string) {
	s.t.Helper()
	s.eventually(func() error {
		text, err := harness.Request(s.t.Context(), s.node.Web, http.MethodGet, "http://"+r.metrics+"/metrics", "", "")
		if err == nil && slices.ContainsFunc(lines, func(line string) bool { return !strings.Contains(text, "\nremit_sync_"+line+"\n") }) {
			err = fmt.Errorf("want %q, got %s", lines, text)
		}
		return err
	})
}

func (s *syncRig) exec(statement string, args ...any) {
	s.t.Helper()
	execute(s.t, s.db, statement, args...)
}

// begin leaves a transaction open after its first statement.
func (s *syncRig) begin(statement string, args ...any) *sql.Tx {
	s.t.Helper()
	tx, err := s.db.BeginTx(s.t.Context(), nil)
	must(s.t, err)
	_, err = tx.Exec(statement, args...)
	must(s.t, err)
	return tx
}

func (s *syncRig) value(query string, args ...any) (value string) {
	s.t.Helper()
	must(s.t, s.db.QueryRow(query, args...).Scan(&value))
	return value
}

func (s *syncRig) awaitValue(want, query string, args ...any) {
	s.t.Helper()
	s.eventually(func() error {
		var got string
		err := s.db.QueryRow(query, args...).Scan(&got)
		if err == nil && got != want {
			err = fmt.Errorf("%s: want %s, got %s", query, want, got)
		}
		return err
	})
}

const syncInsert = `INSERT INTO remit_outbox (ordering_key, request) VALUES ($1, $2) RETURNING id`

func syncRequest(changes ...string) string {
	return `{"changes": [` + strings.Join(changes, ",") + `]}`
}

// syncAccess returns a grant or a revoke.
func syncAccess(verb, principal, uri string) string {
	return fmt.Sprintf(`{%q: {"user_id": %q, "resource_uri": %q, "permissions": [%q]}}`, verb, principal, uri, harness.Permission)
}

// syncOnce returns a grant that remit rejects the second time.
func syncOnce(principal, uri string) string {
	return fmt.Sprintf(`{"require": {"grant_missing": {"principal_id": %q, "resource_uri": %q}}},`, principal, uri) + syncAccess("grant", principal, uri)
}

// syncWith adds a field to a request or change.
func syncWith(text, field, value string) string {
	return fmt.Sprintf(`{%q: %q, %s`, field, value, text[1:])
}

func (s *syncRig) insert(key string, changes ...string) (id string) {
	s.t.Helper()
	return s.value(syncInsert, key, syncRequest(changes...))
}

// settles waits until a row is not pending. "STATE REASON ERROR" must then start with want.
func (s *syncRig) settles(id, want string) {
	s.t.Helper()
	s.awaitValue("false", `SELECT state = 'pending' FROM remit_outbox_status WHERE id = $1`, id)
	if got := s.value(`SELECT concat_ws(' ', state, error_reason, error) FROM remit_outbox_status WHERE id = $1`, id); !strings.HasPrefix(got, want) {
		s.t.Fatalf("row %s: want %s, got %s", id, want, got)
	}
}

func (s *syncRig) deliver(key string, changes ...string) {
	s.t.Helper()
	s.settles(s.insert(key, changes...), "delivered")
}

// drained waits until all rows so far are delivered.
func (s *syncRig) drained() {
	s.t.Helper()
	last := s.value(`SELECT max(id) FROM remit_outbox`)
	s.awaitValue("false", `SELECT EXISTS (SELECT FROM remit_outbox WHERE delivered_at IS NULL AND NOT parked AND id + 0 <= $1)`, last)
	if errors := s.value(`SELECT coalesce(min(error), '') FROM remit_outbox WHERE error IS NOT NULL`); errors != "" {
		s.t.Fatalf("a row was rejected: %s", errors)
	}
}

// holds compares all stored data with "PRINCIPAL RESOURCE", "PRINCIPAL GROUP" and "RESOURCE PARENT", each followed by any expiry.
func (s *syncRig) holds(want ...string) {
	s.t.Helper()
	surplus := map[string]int{}
	for _, links := range []bool{false, true} {
		request := &changesv1.ExportRequest{ProjectName: s.node.Project, LinksOnly: links, Consistency: organisationv1.Consistency_FULLY_CONSISTENT}
		for more := true; more; more = request.Pagination.GetCursor() != "" {
			page, err := changesv1.NewChangesServiceClient(s.node).Export(s.t.Context(), request)
			must(s.t, err)
			for _, r := range page.Rows {
				fields := strings.Fields(fmt.Sprintln(r.PrincipalId, r.ResourceUri, r.Group))
				if r.Until != nil {
					fields = append(fields, r.Until.AsTime().Format(time.RFC3339))
				}
				surplus[strings.Join(fields, " ")]++
			}
			for _, l := range page.GetDefinitions().GetLinks() {
				surplus[l.ResourceUri+" "+l.ParentUri]++
			}
			request.Pagination = &paginationv1.PaginationRequest{Cursor: new(page.Pagination.GetNextCursor())}
		}
	}
	for _, record := range want {
		if surplus[record]--; surplus[record] == 0 {
			delete(surplus, record)
		}
	}
	if len(surplus) > 0 {
		s.t.Fatalf("remit has %d surplus (1) or missing (-1) records: %.1000s", len(surplus), fmt.Sprint(surplus))
	}
}

// checkWithToken checks as an application does. The ordering key is the resource.
func (s *syncRig) checkWithToken(principal, key string) error {
	request := s.node.CheckRequest(principal, key)
	request.Token = s.value(`SELECT token FROM remit_outbox_tokens WHERE ordering_key IN ('', $1) ORDER BY batch DESC LIMIT 1`, key)
	return s.node.Check(s.t.Context(), request)
}
