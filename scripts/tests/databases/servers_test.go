package databases

import (
	"cmp"
	"database/sql"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	_ "github.com/lib/pq"

	"github.com/remit-io/remit/index/sqlfilter"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// A database is a connection to a server that ends with the test.
type database struct {
	*sql.DB
	name    string
	server  string // postgres, mariadb, mysql or sqlite
	dialect string // postgres, mysql or sqlite
	address object // for the SDKs' runners
}

// startDatabases starts those that REMIT_TEST_DATABASES names, or all four. They are empty.
func startDatabases(t *testing.T) (all []database) {
	t.Helper()
	starters := map[string]func(*testing.T) database{"postgres": startPgx, "mariadb": startMariaDB, "mysql": startMySQL, "sqlite": startSQLite}
	for server := range strings.FieldsSeq(cmp.Or(os.Getenv("REMIT_TEST_DATABASES"), "postgres mariadb mysql sqlite")) {
		if starters[server] == nil {
			t.Fatalf("invalid REMIT_TEST_DATABASES %q: expected postgres, mariadb, mysql or sqlite", server)
		}
		all = append(all, starters[server](t))
	}
	return all
}

// startPgx uses the driver that is the harder case, because it reuses prepared statements.
func startPgx(t *testing.T) database {
	t.Helper()
	d := startPostgres(t)
	d.DB, d.name = open(t, "pgx", postgresSource(d.address["host"].(string))), "PostgreSQL (pgx)"
	return d
}

// withLibPQ returns the databases with the other driver for PostgreSQL.
func withLibPQ(t *testing.T, databases []database) []database {
	t.Helper()
	databases = slices.Clone(databases)
	for i, d := range databases {
		if d.server == "postgres" {
			databases[i].DB, databases[i].name = open(t, "postgres", postgresSource(d.address["host"].(string))), "PostgreSQL (lib/pq)"
		}
	}
	return databases
}

func startSQLite(t *testing.T) database {
	t.Helper()
	file := filepath.Join(memoryDir(t), "sqlite.db")
	return database{open(t, "sqlite3", file+"?_sync=off&_cache_size=-500000"), "SQLite", "sqlite", "sqlite", object{"file": file}}
}

func (d database) render(f sqlfilter.Filter) (where string, args []any, err error) {
	switch d.dialect {
	case "postgres":
		return f.Postgres("$1")
	case "mysql":
		return f.MySQL()
	}
	return f.SQLite("?")
}

// keys runs a query for one integer column.
func (d database) keys(query string, args []any) (keys []int, err error) {
	rows, err := d.Query(query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var key int
		if err := rows.Scan(&key); err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return keys, rows.Err()
}

// memoryDir returns a temporary directory, on tmpfs if that has room. Unlike t.TempDir, it is open to the user postgres.
func memoryDir(t *testing.T) string {
	t.Helper()
	parent := "/dev/shm"
	var fs syscall.Statfs_t
	if err := syscall.Statfs(parent, &fs); err != nil || fs.Bavail*uint64(fs.Bsize) < 4<<30 {
		parent = ""
	}
	dir, err := os.MkdirTemp(parent, "remit-databases")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	must(t, os.Chmod(dir, 0o777))
	return dir
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// serve starts a server, and waits until it accepts a connection.
func serve(t *testing.T, command *exec.Cmd, stop syscall.Signal, driver, source string) *sql.DB {
	t.Helper()
	server, err := harness.Start(command)
	must(t, err)
	t.Cleanup(func() { server.End(stop, harness.Timeout) })
	db := open(t, driver, source)
	if err := harness.Retry(t.Context(), harness.Timeout, 20*time.Millisecond, "the server does not respond", db.Ping); err != nil {
		t.Fatalf("%s: %v\n%s", driver, err, &server.Stderr)
	}
	return db
}

func startMariaDB(t *testing.T) database {
	t.Helper()
	program, err := exec.LookPath("mariadbd")
	if err != nil {
		if program, err = exec.LookPath("/usr/sbin/mariadbd"); err != nil {
			t.Fatal("mariadbd is missing: install mariadb-server")
		}
	}
	dir := memoryDir(t)
	must(t, os.Chmod(dir, 0o700)) // the server has no accounts
	must(t, os.Mkdir(filepath.Join(dir, "test"), 0o700))
	socket := filepath.Join(dir, "socket")
	command := exec.Command(program, "--no-defaults", "--user=root", "--datadir="+dir, "--tmpdir="+dir, "--socket="+socket, "--skip-networking",
		"--skip-grant-tables", "--use-stat-tables=never", "--character-set-server=utf8mb4", "--innodb-buffer-pool-size=1G", "--innodb-flush-log-at-trx-commit=0")
	db := serve(t, command, syscall.SIGKILL, "mysql", "root@unix("+socket+")/test")
	return database{db, "MariaDB", "mariadb", "mysql", object{"socket": socket, "user": "root", "database": "test"}}
}

// startMySQL connects as the driver does by default: each query with arguments is a prepared statement on the server.
func startMySQL(t *testing.T) database {
	t.Helper()
	program, err := exec.LookPath("mysqld")
	must(t, err)
	version, err := harness.Run(exec.Command(program, "--version"))
	if must(t, err); strings.Contains(version, "MariaDB") {
		t.Fatalf("%s is MariaDB: run the test through scripts/tests/databases/with-mysql", program)
	}
	t.Log(strings.TrimSpace(version))
	dir := memoryDir(t)
	must(t, os.Chmod(dir, 0o700)) // root has no password
	socket := filepath.Join(dir, "socket")
	args := []string{"--no-defaults", "--user=root", "--datadir=" + filepath.Join(dir, "data"), "--tmpdir=" + dir, "--skip-log-bin",
		"--character-set-server=utf8mb4", "--collation-server=utf8mb4_0900_ai_ci", // the defaults, except in conda-forge's build
		"--performance-schema=off", "--innodb-doublewrite=off", "--innodb-flush-method=nosync", "--innodb-flush-log-at-trx-commit=0"}
	_, err = harness.Run(exec.Command(program, append(args, "--initialize-insecure")...))
	must(t, err)
	args = append(args, "--socket="+socket, "--skip-networking", "--mysqlx=off", "--tls-version=", "--innodb-buffer-pool-size=512M")
	execute(t, serve(t, exec.Command(program, args...), syscall.SIGKILL, "mysql", "root@unix("+socket+")/"), "CREATE DATABASE test")
	return database{open(t, "mysql", "root@unix("+socket+")/test"), "MySQL", "mysql", "mysql", object{"socket": socket, "user": "root", "database": "test"}}
}

func startPostgres(t *testing.T) database {
	t.Helper()
	dir := memoryDir(t)
	db := newPostgres(t, dir, "fsync=off", "shared_buffers=512MB").db
	return database{db, "PostgreSQL (lib/pq)", "postgres", "postgres", object{"host": dir, "port": 5432, "user": "postgres", "database": "postgres"}}
}

// A postgresServer listens on a socket in its directory, and can be killed and started again.
type postgresServer struct {
	*harness.Process
	dir  string
	args []string
	db   *sql.DB
}

// newPostgres runs a server until the test ends, on the data in dir if there is any.
func newPostgres(t *testing.T, dir string, settings ...string) *postgresServer {
	t.Helper()
	p := &postgresServer{dir: dir, args: []string{"serve", dir}}
	for _, setting := range settings {
		p.args = append(p.args, "-c", setting)
	}
	t.Cleanup(func() { p.End(syscall.SIGQUIT, harness.Timeout) })
	p.db = open(t, "postgres", postgresSource(p.dir))
	p.start(t)
	// On another version, the tests that need this one would skip themselves.
	if want := os.Getenv("REMIT_TEST_POSTGRES_VERSION"); want != "" && want != strconv.Itoa(p.majorVersion(t)) {
		t.Fatalf("the tests have started PostgreSQL %d, but REMIT_TEST_POSTGRES_VERSION is %s", p.majorVersion(t), want)
	}
	return p
}

func (p *postgresServer) majorVersion(t *testing.T) (version int) {
	t.Helper()
	must(t, p.db.QueryRow(`SELECT current_setting('server_version_num')::int / 10000`).Scan(&version))
	return version
}

func (p *postgresServer) start(t *testing.T) {
	t.Helper()
	err := harness.Retry(t.Context(), harness.Timeout, 20*time.Millisecond, "PostgreSQL does not respond", func() (err error) {
		if !p.Running() { // it exits while backends of a killed server remain
			p.Process, err = harness.Start(postgres(p.args...))
			must(t, err)
		}
		return p.db.Ping()
	})
	if err != nil {
		t.Fatalf("%v\n%s", err, &p.Stderr)
	}
}

// crash sends SIGKILL to the server and its backends.
func (p *postgresServer) crash(t *testing.T) {
	t.Helper()
	must(t, p.Pause()) // so that it reaps no backend, whose ID could be reused
	backends, err := database{DB: p.db}.keys(`SELECT pid FROM pg_stat_activity`, nil)
	for _, pid := range backends {
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
	p.Kill()
	must(t, err)
}

func postgresSource(dir string) string {
	return "host=" + dir + " port=5432 user=postgres sslmode=disable"
}

func postgres(args ...string) *exec.Cmd { return exec.Command("../../framework/postgres", args...) }

// open opens a database, with one connection.
func open(t *testing.T, driver, address string) *sql.DB {
	t.Helper()
	db, err := sql.Open(driver, address)
	if err != nil {
		t.Fatal(err)
	}
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { db.Close() })
	return db
}
