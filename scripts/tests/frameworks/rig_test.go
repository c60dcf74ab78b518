package frameworks

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/remit-io/remit/scripts/framework/freeport"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// A rig is PostgreSQL, a node and a relay, with the files in testdata. All applications share it.
type rig struct {
	t               *testing.T
	db              *sql.DB
	databaseAddress string
	node            *harness.Node
	relay           *harness.Process
}

func startRig(t *testing.T) *rig {
	r := &rig{t: t}
	r.startPostgres()
	r.createTables()
	r.exec(t, "CREATE EXTENSION pg_stat_statements; CREATE ROLE application LOGIN SUPERUSER")

	r.node = &harness.Node{Binary: inRepository(t, "bin/remit"), Data: filepath.Join(t.TempDir(), "data"), Client: harness.NewClient(harness.NewKey())}
	must(t, r.node.Reserve())
	t.Cleanup(r.node.Kill)
	r.startNode(t)
	_, err := harness.Run(r.remit("apply", "--yes", "--file", "testdata/policy.yaml"))
	must(t, err)
	_, err = harness.Run(r.remit("sync", "init", "--mapping", "testdata/mapping.yaml"))
	must(t, err)
	t.Cleanup(func() { r.relay.Kill() })
	r.startRelay(t)
	return r
}

// startPostgres listens on the loopback, because not every driver takes a socket in a URL.
func (r *rig) startPostgres() {
	t := r.t
	dir, err := os.MkdirTemp("", "remit-frameworks") // t.TempDir is closed to the user postgres
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	r.databaseAddress, err = freeport.Addr()
	must(t, err)
	host, port, err := net.SplitHostPort(r.databaseAddress)
	must(t, err)
	postgres, err := harness.Start(exec.Command("../../framework/postgres", "serve", dir, "-h", host, "-p", port,
		"-c", "fsync=off", "-c", "max_connections=200", "-c", "shared_preload_libraries=pg_stat_statements"))
	must(t, err)
	t.Cleanup(func() { postgres.End(syscall.SIGQUIT, harness.Timeout) })
	r.db, err = sql.Open("pgx", r.databaseURL("postgres"))
	must(t, err)
	t.Cleanup(func() { _ = r.db.Close() })
	err = harness.Retry(t.Context(), harness.Timeout, 50*time.Millisecond, "PostgreSQL does not respond", r.db.Ping)
	if err != nil {
		t.Fatalf("%v\n%s", err, &postgres.Stderr)
	}
}

func (r *rig) createTables() {
	tables, err := os.ReadFile("testdata/tables.sql")
	must(r.t, err)
	r.exec(r.t, string(tables))
}

func (r *rig) databaseURL(role string) string {
	return "postgresql://" + role + "@" + r.databaseAddress + "/postgres"
}

func (r *rig) startNode(t *testing.T) { must(t, r.node.StartReady(r.t.Context(), "--dev")) }

func (r *rig) startRelay(t *testing.T) {
	relay, err := harness.Start(r.remit("sync"))
	must(t, err)
	r.relay = relay
	r.awaitDelivery(t)
}

func (r *rig) remit(args ...string) *exec.Cmd {
	env := append(r.applicationEnv(), "REMIT_DATABASE="+r.databaseURL("postgres"))
	return harness.Command(context.Background(), env, r.node.Binary, args...)
}

func (r *rig) applicationEnv() []string {
	return []string{
		"DATABASE_URL=" + r.databaseURL("application"),
		"REMIT_ADDR=" + r.node.GRPC,
		"REMIT_URL=http://" + r.node.HTTP,
		"REMIT_KEY=" + r.node.Key,
		"REMIT_PROJECT=" + harness.Project,
	}
}

// startServers runs the applications until a test ends.
func (r *rig) startServers(t *testing.T, applications []application, env ...string) (servers []server) {
	for _, a := range applications {
		servers = append(servers, a.start(t, append(r.applicationEnv(), env...)))
	}
	for _, s := range servers {
		s.awaitHealthy(t)
	}
	return servers
}

func (r *rig) exec(t *testing.T, statement string, args ...any) {
	t.Helper()
	_, err := r.db.ExecContext(t.Context(), statement, args...)
	must(t, err)
}

// awaitDelivery waits until nothing is pending.
func (r *rig) awaitDelivery(t *testing.T) {
	t.Helper()
	eventually(t, func() error {
		var isPending bool
		err := r.db.QueryRowContext(t.Context(), "SELECT pending OR revoking FROM remit_sync.freshness()").Scan(&isPending)
		if err == nil && isPending {
			return errors.New("the relay has not caught up: " + r.relay.Stderr.String())
		}
		return err
	})
}

// freshnessQueries returns how many the applications have made.
func (r *rig) freshnessQueries(t *testing.T) (count int) {
	const query = `SELECT coalesce(sum(calls), 0) FROM pg_stat_statements WHERE userid = 'application'::regrole AND query LIKE '%freshness(%'`
	must(t, r.db.QueryRowContext(t.Context(), query).Scan(&count))
	return count
}

var callsMetric = regexp.MustCompile(`(?m)^remit_calls_total\{.*method="[^"]*?\b(Check|BatchCheck|Filter|GetListFilter)".*\} (\d+)$`)

type callCounts struct{ checks, filters int }

// calls returns how many the node has served.
func (r *rig) calls(t *testing.T) (counts callCounts) {
	time.Sleep(time.Second) // for which the node caches its metrics
	text, err := harness.Request(t.Context(), r.node.Web, http.MethodGet, fmt.Sprintf("http://%s/metrics", r.node.Metrics), r.node.Key, "")
	must(t, err)
	for _, match := range callsMetric.FindAllStringSubmatch(text, -1) {
		count, err := strconv.Atoi(match[2])
		must(t, err)
		if match[1] == "GetListFilter" {
			counts.filters += count
		} else {
			counts.checks += count
		}
	}
	return counts
}

func eventually(t *testing.T, try func() error) {
	t.Helper()
	must(t, harness.Retry(t.Context(), harness.Timeout, 50*time.Millisecond, "timed out", try))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expect reports all errors, and lets the test continue.
func expect(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Error(err)
	}
}
