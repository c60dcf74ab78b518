package databases

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"google.golang.org/grpc"

	sdk "github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/remittest"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const trackerFiles = "../../../clients/testdata/generated/"

type issue struct {
	ws, id int64
	team   string
}

type issuePermission string

func (p issuePermission) String() string { return string(p) }

var (
	issueTable = sdk.Table{
		Resource: "/ws/{ws:int}/issue/{id:int}", Parents: []string{"/ws/{ws:int}/team/{team:escaped}"}, Values: map[string]string{"confidential": "{secret:bool}"},
	}
	issues = sdk.NewResourceType(sdk.TypeDeclaration[issue, issuePermission]{
		Name: "issue", Table: issueTable, Permissions: []issuePermission{"issue.read", "issue.edit"}, RequestValues: map[string]string{"ip": "ip"},
		Columns: func(i issue) map[string]any {
			return map[string]any{"ws": i.ws, "id": i.id, "team": i.team, "secret": false}
		},
	})
	patient, hasty = sdk.AuthorizerConfig{Wait: harness.Timeout}, sdk.AuthorizerConfig{Wait: 20 * time.Millisecond}
)

func trackerTables(t *testing.T) string {
	text, err := os.ReadFile(trackerFiles + "tables.sql")
	must(t, err)
	return string(text)
}

// tracker makes user 1 a member of team a in two tenants.
func (s *mappingRig) tracker() syncRelay {
	s.exec(trackerTables(s.t) + `INSERT INTO members VALUES (1, 1), (2, 1)`)
	s.prints("", "apply --yes -f "+trackerFiles+"policy.yaml")
	s.prints("is ready", "sync init --mapping "+trackerFiles+"mapping.yaml")
	r := s.relay()
	s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	return r
}

func (s *mappingRig) client(config sdk.Config) *sdk.Client {
	if config.Key, config.Project = s.node.Key, s.node.Project; config.Addresses == nil {
		config.Addresses = []string{s.node.GRPC}
	}
	client, err := sdk.New(config)
	must(s.t, err)
	s.t.Cleanup(func() { _ = client.Close() })
	return client
}

func (s *mappingRig) authorizer(client *sdk.Client, user int, config sdk.AuthorizerConfig) *sdk.Authorizer {
	return sdk.NewAuthorizer(client, sdk.SQL(s.db), sdk.Principal(fmt.Sprint("user:", user)), config)
}

func outcomeOf(allowed bool, err error) string {
	if err != nil && !allowed {
		return cmp.Or(sdk.Reason(err), err.Error())
	}
	return fmt.Sprint(allowed)
}

func (s *syncRig) decides(want string, a *sdk.Authorizer, row issue, options ...sdk.QuestionOption) {
	s.t.Helper()
	if allowed, err := issues.For(a).Check(s.t.Context(), "issue.read", row, options...); outcomeOf(allowed, err) != want {
		s.t.Fatalf("%v: got %t, %v, want %s", row, allowed, err, want)
	}
}

// A hookedDB calls a function before each query.
type hookedDB struct {
	db     *sql.DB
	before func()
}

func (h hookedDB) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	h.before()
	return h.db.QueryRowContext(ctx, query, args...)
}

func (s *mappingRig) testAuthorizer() {
	r, ctx, queries, requests := s.tracker(), s.t.Context(), 0, map[any]bool{}
	count := func(ctx context.Context, method string, in, out any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		requests[in] = true
		return invoke(ctx, method, in, out, conn, options...)
	}
	client, page := s.client(sdk.Config{DialOptions: []grpc.DialOption{grpc.WithUnaryInterceptor(count)}}), []issue{{1, 1, "a"}, {1, 2, "b"}, {2, 3, "a"}}
	first := sdk.NewAuthorizer(client, sdk.SQL(hookedDB{s.db, func() { queries++ }}), sdk.Principal("user:1"), patient)
	must(s.t, issues.For(first).Prefetch(ctx, page))
	for _, row := range page {
		s.decides(fmt.Sprint(row.team == "a"), first, row)
	}
	if queries != 1 || len(requests) != 1 {
		s.t.Errorf("a page took %d queries and %d calls", queries, len(requests))
	}
	s.exec(`INSERT INTO members VALUES (1, 2)`)
	s.decides("true", s.authorizer(client, 2, patient), page[0])

	must(s.t, r.Stop())
	s.exec(`INSERT INTO members VALUES (2, 3); DELETE FROM members WHERE ws = 1`)
	s.decides("false", s.authorizer(client, 3, hasty), page[2])
	s.decides("true", s.authorizer(client, 1, sdk.AuthorizerConfig{Wait: 1, AllowStale: true}), page[0])
	second := s.authorizer(client, 1, sdk.AuthorizerConfig{Wait: 1, Tenant: "/ws/2"})
	s.decides("true", second, page[2])
	s.decides(sdk.RelayBehind, second, page[0])
	s.decides(sdk.RelayBehind, second, issue{2, 4, "b"}, sdk.ExtraParents("/ws/1/team/a"))
	_, err := issues.For(second).ListFilter(ctx, "issue.read")
	must(s.t, err)
	shared := sdk.Table{Resource: issueTable.Resource, Parents: []string{"/ws/{owner:int}/team/{team}"}}
	if _, err := second.ListFilter(ctx, "issue.read", shared); sdk.Reason(err) != sdk.RelayBehind || !strings.Contains(err.Error(), "the relay") {
		s.t.Errorf("a list with parents in other tenants: %v", err)
	}

	s.relay()
	s.decides("true", first, page[0])
	_, err = first.Refresh(ctx)
	must(s.t, err)
	s.decides("false", first, page[0])
}

func (s *mappingRig) testConnections() {
	must(s.t, s.tracker().Stop())
	s.exec(`DELETE FROM members WHERE ws = 2`)
	client, ctx, serializable := s.client(sdk.Config{}), s.t.Context(), s.url+"&default_transaction_isolation=serializable"
	on := func(db sdk.Database) *sdk.Authorizer {
		return sdk.NewAuthorizer(client, db, sdk.Principal("user:1"), hasty)
	}
	pool, err := pgxpool.New(ctx, serializable)
	must(s.t, err)
	defer pool.Close()
	own := s.begin(`DELETE FROM members`)
	for _, db := range []sdk.Database{sdk.SQL(open(s.t, "pgx", serializable)), sdk.Pgx(pool), sdk.SQL(own)} {
		s.decides("true", on(db), issue{1, 1, "a"})
		s.decides(sdk.RelayBehind, on(db), issue{2, 1, "a"})
	}
	must(s.t, own.Rollback())
	for _, statement := range []string{`SET TRANSACTION ISOLATION LEVEL REPEATABLE READ`, `TRUNCATE bans`, `ALTER TABLE bans ALTER ws TYPE numeric`} {
		tx := s.begin(statement)
		s.decides(sdk.FreshnessUnknown, on(sdk.SQL(tx)), issue{1, 1, "a"})
		s.decides("true", on(sdk.Pgx(pool)), issue{1, 1, "a"})
		must(s.t, tx.Commit())
	}
}

// testLaterWrites has a newer revocation pending at each of a request's queries.
func (s *mappingRig) testLaterWrites() {
	r, queries := s.tracker(), 0
	db := hookedDB{s.db, func() {
		must(s.t, r.Resume())
		s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
		must(s.t, r.Pause())
		queries++
		s.exec(`INSERT INTO bans VALUES (1, $1)`, queries)
	}}
	if s.decides("false", sdk.NewAuthorizer(s.client(sdk.Config{}), sdk.SQL(db), sdk.Principal("user:1"), patient), issue{1, 1, "a"}); queries != 2 {
		s.t.Errorf("it took %d queries", queries)
	}

	// A dirty record counts if the first call has seen its marker, although the call has not seen the record.
	const horizon, revoking = `SELECT horizon FROM remit_sync.freshness('/ws/2')`, `SELECT revoking FROM remit_sync.freshness('/ws/2', horizon => $1)`
	before := s.value(horizon)
	s.exec(`INSERT INTO bans VALUES (2, 1, 'unknown')`)
	after := s.value(horizon)
	must(s.t, r.Resume())
	s.awaitStatus(false, "holds back")
	if got := s.value(revoking, before) + " " + s.value(revoking, after); got != "false true" {
		s.t.Errorf("before and after a stop, revoking is %s", got)
	}
	// A new term can find older revocations, so the round of a horizon no longer bounds the wait.
	must(s.t, r.Stop())
	s.relay()
	s.awaitValue("true", revoking, before)
}

func (s *mappingRig) testStuckStop() {
	s.tracker()
	client := s.client(sdk.Config{})
	s.exec(`INSERT INTO bans VALUES (1, 2, 'unknown'), (2, 2, NULL)`) // remit rejects the first, and the second is a bad row
	for _, row := range []issue{{1, 1, "a"}, {2, 1, "a"}} {
		s.decides("true", s.authorizer(client, 1, patient), row)
		s.decides(sdk.RelayBehind, s.authorizer(client, 2, hasty), row)
		s.decides(sdk.RelayBehind, sdk.NewAuthorizer(client, sdk.SQL(s.db), sdk.Subject{Principal: "user:1", Actor: "user:2"}, hasty), row)
	}
}

func (s *mappingRig) testRestored() {
	r, client := s.tracker(), s.client(sdk.Config{})
	restore := s.backUp()
	s.exec(`DELETE FROM members WHERE ws = 1`)
	s.decides("false", s.authorizer(client, 1, patient), issue{1, 1, "a"})
	must(s.t, r.Stop())
	restore()
	for range 2 { // the second time, the client knows of the restore
		s.decides(sdk.RelayBehind, s.authorizer(client, 1, hasty), issue{1, 1, "a"})
	}
	s.decides(sdk.RelayBehind, s.authorizer(client, 1, bounded), issue{1, 1, "a"})
	s.decides("true", s.authorizer(client, 1, sdk.AuthorizerConfig{AllowStale: true}), issue{1, 1, "a"})
	s.awaitLog(s.relay(), "has been restored")
	s.awaitValue(client.Token()[:44], `SELECT left(token, 44) FROM remit_sync.freshness()`)
	s.decides("false", s.authorizer(client, 1, patient), issue{1, 1, "a"})
}

func (s *mappingRig) testUnsaved() {
	s.tracker()
	s.prints("", "type enforce --force")
	s.exec(`INSERT INTO members (ws, id, issue) VALUES (1, 2, 0)`)
	client, ctx := s.client(sdk.Config{}), s.t.Context()
	member, guest := s.authorizer(client, 1, patient), s.authorizer(client, 2, patient)
	s.decides("true", guest, issue{1, 0, "a"})
	s.decides("true", member, issue{1, 0, "b"}, sdk.ExtraParents("/ws/1/team/a"))
	must(s.t, issues.Unsaved().For(member).Require(ctx, "issue.read", issue{1, 0, "a"}))
	if err := issues.Unsaved().For(guest).Require(ctx, "issue.read", issue{1, 0, "a"}); !errors.Is(err, sdk.ErrAccessDenied) {
		s.t.Errorf("an unsaved row has the grant of row 0: %v", err)
	}
	_, err := client.Apply(ctx, []sdk.Change{sdk.SetRoleConditions{Role: "reader", Conditions: []string{"ip within 10.0.0.0/8,fe80::/10"}}})
	must(s.t, err)
	for address, want := range map[string]string{"10.0.0.1:443": "true", "[fe80::1%eth0]:443": "true", "fe80::1": "true", "11.0.0.1": "false", "@": "false"} {
		s.decides(want, s.authorizer(client, 1, sdk.AuthorizerConfig{Values: map[string]string{"ip": address}}), issue{1, 1, "a"})
	}
}

func (s *mappingRig) testShadow() {
	must(s.t, s.tracker().Stop())
	enforcing := s.client(sdk.Config{LocalReplica: true})
	must(s.t, enforcing.WaitForReplica(s.t.Context(), ""))
	a := s.authorizer(enforcing, 1, patient)
	s.decides("true", a, issue{1, 7, "a"})
	s.decides("true", a, issue{1, 7, "a"}, sdk.Expected(false))
	s.fails("/ws/1/issue/7", "mismatches")

	client, withoutDatabase := s.client(sdk.Config{Shadow: true}), sdk.Database{}
	s.eventually(func() error { // a comparison can time out
		a = sdk.NewAuthorizer(client, withoutDatabase, sdk.Principal("user:1"), patient)
		must(s.t, issues.For(a).Prefetch(s.t.Context(), []issue{{1, 8, "b"}}))
		s.decides("true", a, issue{1, 8, "b"}, sdk.Expected(true))
		if out, _ := s.command(s.t.Context(), "mismatches").Output(); !strings.Contains(string(out), "/ws/1/issue/8") {
			return fmt.Errorf("got %s", out)
		}
		return nil
	})
	s.decides(sdk.FreshnessUnknown, a, issue{1, 8, "b"})
	must(s.t, issues.Require(s.t.Context(), client, sdk.Principal("user:1"), "unknown", issue{}, sdk.Expected(true)))
	must(s.t, s.node.Pause())
	defer s.node.Resume()
	for _, old := range []bool{true, false} {
		s.decides(fmt.Sprint(old), a, issue{1, 9, "a"}, sdk.Expected(old))
		if allowed, err := client.Check(s.t.Context(), sdk.Everyone(), "read", "/a", sdk.Expected(old)); allowed != old || err != nil {
			s.t.Errorf("without a node: %t, %v", allowed, err)
		}
	}
}

// TestMappingFixture runs parallel tests that never commit.
func TestMappingFixture(t *testing.T) {
	t.Setenv("REMIT_BINARY", "../../../bin/remit")
	if _, err := remittest.StartFixture(trackerFiles+"policy.yaml", "missing.yaml"); err == nil {
		t.Error("a fixture has started without its mapping")
	}
	fixture, err := remittest.StartFixture(trackerFiles+"policy.yaml", trackerFiles+"mapping.yaml")
	must(t, err)
	t.Cleanup(func() { must(t, fixture.Close()) })
	_, err = fixture.Client.Grant(t.Context(), sdk.Grant{Principal: "user:1", Resource: "/ws/1/team/a", Roles: []string{"reader"}})
	if sdk.Reason(err) != "MAPPED_RECORD" || !strings.Contains(err.Error(), "members") {
		t.Errorf("a grant that only a row may give: got %v", err)
	}
	db := newPostgres(t, memoryDir(t), "fsync=off").db
	db.SetMaxOpenConns(5)
	execute(t, db, trackerTables(t))
	for ws := range int64(4) {
		t.Run(fmt.Sprint(ws), func(t *testing.T) {
			t.Parallel()
			s := &syncRig{t: t, db: db}
			tx := s.begin(`SET TRANSACTION ISOLATION LEVEL READ COMMITTED`)
			for _, step := range [][2]string{
				{`INSERT INTO members SELECT WS, generate_series(1, 100); SAVEPOINT a`, "true"},
				{`INSERT INTO bans VALUES (WS, 1)`, "false"},
				{`ROLLBACK TO a; UPDATE members SET role = 'unknown' WHERE id = 2`, "true"},
				{`UPDATE members SET until = '2000-01-01'`, "false"},
			} {
				_, err := tx.Exec(strings.ReplaceAll(step[0], "WS", fmt.Sprint(ws)))
				must(t, err)
				a := sdk.NewAuthorizer(fixture.Client, sdk.SQL(tx), sdk.Principal("user:1"), hasty)
				s.decides("false", a, issue{ws ^ 1, 1, "a"})
				s.decides(step[1], a, issue{ws, 1, "a"})
			}
		})
	}
}

func TestMappingFixtureOnSQLite(t *testing.T) {
	t.Setenv("REMIT_BINARY", "../../../bin/remit")
	fixture, err := remittest.StartFixture(trackerFiles+"policy.yaml", trackerFiles+"mapping.yaml")
	must(t, err)
	t.Cleanup(func() { must(t, fixture.Close()) })
	db := sdk.SQL(open(t, "sqlite3", ":memory:"))
	who := sdk.Principal("user:1")

	prepared := sdk.Authorization{Client: fixture.Client, Database: db}.Job(who, "/ws/1")
	prepared.Prepare(t.Context())
	_, ofAuthorization := prepared.Check(t.Context(), "issue.read", "/ws/1/issue/1")
	_, ofAuthorizer := sdk.NewAuthorizer(fixture.Client, db, who, hasty).Check(t.Context(), "issue.read", "/ws/1/issue/1")
	for name, err := range map[string]error{"an authorization": ofAuthorization, "an authorizer": ofAuthorizer} {
		if !strings.Contains(fmt.Sprint(err), "needs PostgreSQL, but the database is SQLite 3.") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
