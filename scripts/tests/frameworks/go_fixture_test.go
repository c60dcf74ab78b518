package frameworks

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/remithttp"
	"github.com/remit-io/remit/clients/remit/remittest"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// TestFrameworksGoSDK has the Go SDK's tests that need a node's process or PostgreSQL. It runs if go-http is selected.
func TestFrameworksGoSDK(t *testing.T) {
	pattern := os.Getenv("REMIT_TEST_FRAMEWORKS")
	if pattern == "" || !regexp.MustCompile(pattern).MatchString("go-http") {
		t.Skip("run make test-frameworks")
	}
	t.Setenv("REMIT_BINARY", inRepository(t, "bin/remit"))
	t.Run("fixture", testFixture)
	t.Run("agreements", testAgreements)
	t.Run("killed-parent", testKilledParent)
}

func testFixture(t *testing.T) {
	r := &rig{t: t}
	r.startPostgres()
	r.createTables()
	fixture, err := remittest.StartFixture("testdata/policy.yaml", "testdata/mapping.yaml")
	must(t, err)
	t.Cleanup(func() { expect(t, fixture.Close()) })
	t.Run("guards", func(t *testing.T) { r.testGuardsSeeRows(t, fixture.Client) })
	t.Run("altered", func(t *testing.T) { r.testAlteredTables(t, fixture) })
	t.Run("connections", func(t *testing.T) { r.testConnections(t, fixture.Client) })
}

func (r *rig) begin(t *testing.T, isolation sql.IsolationLevel) *sql.Tx {
	tx, err := r.db.BeginTx(t.Context(), &sql.TxOptions{Isolation: isolation})
	must(t, err)
	t.Cleanup(func() { _ = tx.Rollback() })
	return tx
}

func (r *rig) testGuardsSeeRows(t *testing.T, client *remit.Client) {
	z := &remithttp.Authorization{
		Client:   client,
		Database: remit.SQL(r.db),
		Subject:  func(*http.Request) (remit.Subject, error) { return remit.Principal("user:" + leaver), nil },
	}
	guarded := z.Require("page.read", "/ws/1/page/1")(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	statusIn := func(ctx context.Context) int {
		w := httptest.NewRecorder()
		guarded.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil))
		return w.Code
	}
	tx := r.begin(t, sql.LevelReadCommitted)
	_, err := tx.ExecContext(t.Context(), "INSERT INTO members VALUES (1, "+leaver+", 'viewer')")
	must(t, err)
	inside := statusIn(remit.WithTransaction(t.Context(), remit.SQL(tx)))
	outside := statusIn(t.Context())
	must(t, tx.Commit())
	committed := statusIn(t.Context())
	if inside != 200 || outside != 403 || committed != 200 {
		t.Errorf("got %d in the transaction, %d outside it, and %d after its commit", inside, outside, committed)
	}
	if got := statusIn(remit.WithTransaction(t.Context(), remit.SQL(tx))); got != 503 {
		t.Errorf("in a transaction that has ended: got %d", got)
	}
}

func (r *rig) testAlteredTables(t *testing.T, fixture *remittest.Fixture) {
	who := remit.Principal("user:" + member)
	for statement, isRejected := range map[string]bool{
		"TRUNCATE pages": true,
		"ALTER TABLE members ALTER role TYPE varchar": true,
		"SAVEPOINT inner_test; TRUNCATE pages":        true,
		"LOCK TABLE members":                          false,
		"CREATE TABLE notes (id int); TRUNCATE notes": false,
	} {
		t.Run(statement, func(t *testing.T) {
			tx := r.begin(t, sql.LevelReadCommitted)
			_, err := tx.ExecContext(t.Context(), statement)
			must(t, err)
			for name, a := range map[string]*remit.Authorizer{
				"an Authorization": remit.Authorization{Client: fixture.Client, Database: remit.SQL(tx)}.Job(who, "/ws/1"),
				"NewAuthorizer":    remit.NewAuthorizer(fixture.Client, remit.SQL(tx), who, remit.AuthorizerConfig{}),
			} {
				err := a.Require(t.Context(), "page.read", "/ws/1/page/1")
				if strings.Contains(fmt.Sprint(err), "has altered") != isRejected || (err != nil) != isRejected {
					t.Errorf("%s: got %v", name, err)
				}
			}
		})
	}
}

func (r *rig) testConnections(t *testing.T, client *remit.Client) {
	serializable, err := pgxpool.New(t.Context(), r.databaseURL("postgres")+"?default_transaction_isolation=serializable")
	must(t, err)
	defer serializable.Close()
	snapshot := remit.SQL(r.begin(t, sql.LevelRepeatableRead))
	who := remit.Principal("user:" + member)
	for name, test := range map[string]struct {
		db   remit.Database
		want string // in the error
	}{
		"a serializable pool":           {remit.Pgx(serializable), "<nil>"},
		"a read committed transaction":  {remit.SQL(r.begin(t, sql.LevelReadCommitted)), "<nil>"},
		"a repeatable read transaction": {snapshot, "not READ COMMITTED"},
		"no mapping":                    {remit.NoMapping(), "the project has a mapping"},
	} {
		err := remit.Authorization{Client: client, Database: test.db}.Job(who, "/ws/1").Require(t.Context(), "page.read", "/ws/1/page/1")
		if !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%s: got %v, want %s", name, err, test.want)
		}
	}

	err = remit.NewAuthorizer(client, snapshot, who, remit.AuthorizerConfig{}).Require(t.Context(), "page.read", "/ws/1/page/1")
	if remit.Reason(err) != remit.FreshnessUnknown {
		t.Errorf("NewAuthorizer in a repeatable read transaction: got %v", err)
	}
}

func testAgreements(t *testing.T) {
	node := remittest.NewNode(t, "")
	project := node.NewProject(t, "testdata/policy.yaml")
	client, err := remit.New(remit.Config{Addresses: []string{node.Address}, Key: node.Key, Project: project.Name, Shadow: true})
	must(t, err)
	pages := []string{"/ws/1/page/1", "/ws/1/page/2", "/ws/1/page/3"}
	_, err = client.Check(t.Context(), remit.Everyone(), "page.read", pages[0]) // connecting can outlast shadow mode's timeout
	must(t, err)
	comparePages := func() {
		a := remit.Authorization{Client: client, Database: remit.NoMapping()}.Job(remit.Principal("user:1"), "/ws/1")
		must(t, a.Prefetch(t.Context(), []string{"page.read"}, pages))
		for _, page := range pages {
			_, err := a.Check(t.Context(), "page.read", page, remit.Expected(false))
			must(t, err)
		}
	}
	hasCompared := func(count int) error {
		command := exec.CommandContext(t.Context(), os.Getenv("REMIT_BINARY"), "mismatches", "-o", "json")
		command.Env = project.Env
		output, err := command.CombinedOutput()
		if err != nil || !regexp.MustCompile(fmt.Sprintf(`"compared": ?"?%d\b`, count)).Match(output) {
			return errors.Join(fmt.Errorf("want %d compared checks: %s", count, output), err)
		}
		return nil
	}
	comparePages()
	eventually(t, func() error { return hasCompared(len(pages)) })
	comparePages()
	expect(t, client.Close(), hasCompared(2*len(pages)))
}

// TestParentOfANode is the process that testKilledParent kills.
func TestParentOfANode(t *testing.T) {
	if os.Getenv("IS_PARENT_OF_A_NODE") == "" {
		t.Skip("only for testKilledParent")
	}
	fmt.Println(remittest.NewNode(t, "").Address)
	_, _ = io.Copy(io.Discard, os.Stdin)
}

func testKilledParent(t *testing.T) {
	dir := t.TempDir()
	env := []string{"IS_PARENT_OF_A_NODE=1", "TMPDIR=" + dir, "REMIT_BINARY=" + os.Getenv("REMIT_BINARY")}
	parent := harness.Command(t.Context(), env, os.Args[0], "-test.run=^TestParentOfANode$")
	_, err := parent.StdinPipe()
	must(t, err)
	output, err := parent.StdoutPipe()
	must(t, err)
	must(t, parent.Start())
	line, err := bufio.NewReader(output).ReadString('\n')
	must(t, err)
	dial := func() error {
		conn, err := net.Dial("tcp", strings.TrimSpace(line))
		if err != nil {
			return err
		}
		return conn.Close()
	}
	must(t, dial())

	must(t, parent.Process.Kill())
	_ = parent.Wait() // it reports the signal
	eventually(t, func() error {
		if dial() == nil {
			return errors.New("the node still listens")
		}
		left, err := os.ReadDir(dir)
		if len(left) > 0 {
			return fmt.Errorf("the node has left %v", left)
		}
		return err
	})
}
