package databases

import (
	"context"
	"database/sql"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/remit-io/remit/scripts/framework/freeport"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// syncPassword is in every URL, and must be in no output.
const syncPassword = "hunter2"

// A syncRig runs commands against a database and the nodes that it feeds.
type syncRig struct {
	t    *testing.T
	db   *sql.DB
	node *harness.Node
	pg   *postgresServer
	url  string
	env  []string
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

// at returns the rig with another address for the commands that it runs.
func (s *syncRig) at(from, to string) *syncRig {
	other := *s
	other.url = strings.Replace(s.url, from, to, 1)
	other.env = append([]string{"REMIT_DATABASE=" + other.url}, s.env[1:]...)
	return &other
}

func (s *syncRig) awaitStatus(isHealthy bool, want string) {
	s.t.Helper()
	s.eventually(func() error {
		command := s.command(s.t.Context(), "sync status --check")
		out, _ := command.CombinedOutput()
		if code := command.ProcessState.ExitCode(); code != map[bool]int{true: 0, false: 1}[isHealthy] || !strings.Contains(string(out), want) {
			return fmt.Errorf("want %q, got exit code %d: %s", want, code, out)
		}
		return nil
	})
}

func (s *syncRig) awaitLog(r syncRelay, want string) {
	s.t.Helper()
	s.eventually(func() error {
		if log := r.Stderr.String(); !strings.Contains(log, want) {
			return fmt.Errorf("want %q in the log: %s", want, log)
		}
		return nil
	})
}

// startPgBouncer uses transaction mode with one server connection, and returns the directory of its socket.
func (s *syncRig) startPgBouncer() string {
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		if program, err = exec.LookPath("/usr/sbin/pgbouncer"); err != nil {
			s.t.Fatal("pgbouncer is missing: install it")
		}
	}
	dir := memoryDir(s.t)
	config := filepath.Join(dir, "pgbouncer.ini")
	must(s.t, os.WriteFile(config, fmt.Appendf(nil, "[databases]\n* = host=%s user=postgres\n[pgbouncer]\nunix_socket_dir = %s\n"+
		"listen_port = 5432\nauth_type = any\npool_mode = transaction\ndefault_pool_size = 1\n", s.pg.dir, dir), 0o644))
	serve(s.t, postgres("exec", program, config), syscall.SIGKILL, "postgres", postgresSource(dir))
	return dir
}

func (s *syncRig) backUp() (restore func()) {
	file := filepath.Join(s.t.TempDir(), "backup")
	s.prints("", "snapshot save "+file)
	return func() { s.prints("", "snapshot restore --hold=false --yes "+file) }
}

func (s *syncRig) projectKey(role string) (variable string) {
	s.t.Helper()
	key, err := harness.Run(s.command(s.t.Context(), "key create "+role+" --admin-role "+role))
	must(s.t, err)
	return "REMIT_KEY=" + strings.TrimSpace(key)
}

// separately returns the rig with a new connection, which no crash has broken.
func (s *syncRig) separately() *syncRig {
	other := *s
	other.db = open(s.t, "pgx", s.url)
	return &other
}

// using returns a rig that runs its commands with another binary.
func (s *syncRig) using(binary string) *syncRig {
	other := *s
	other.node = &harness.Node{Binary: binary, Client: s.node.Client}
	return &other
}
