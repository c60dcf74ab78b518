package databases

import (
	"database/sql"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	_ "github.com/lib/pq"
)

// startPostgres starts a server, which ends with the test, and opens its empty database.
func startPostgres(t *testing.T) *sql.DB {
	t.Helper()
	dir, err := os.MkdirTemp("", "postgres") // t.TempDir is closed to other users
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(dir, "data")
	if output, err := postgres(t, "initdb", "-D", data, "-U", "postgres", "-E", "UTF8", "--locale=C", "--auth=trust", "--no-sync").CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, output)
	}
	server := postgres(t, "postgres", "-D", data, "-k", dir, "-c", "listen_addresses=", "-c", "fsync=off", "-c", "jit=off")
	server.Stdout, server.Stderr = t.Output(), t.Output()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Signal(syscall.SIGINT)
		_ = server.Wait()
	})
	db := open(t, "postgres", "host="+dir+" user=postgres sslmode=disable")
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		if err := db.Ping(); err == nil {
			return db
		} else if time.Now().After(deadline) {
			t.Fatal("PostgreSQL does not answer: ", err)
		}
	}
}

// postgres returns a command of PostgreSQL, which ends with the test at the latest. It refuses to run as root.
func postgres(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil { // Debian does not put it into the path
		found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + name)
		if len(found) == 0 {
			t.Fatalf("%s is missing: install PostgreSQL", name)
		}
		path = slices.Max(found)
	}
	line := []string{"--pdeathsig", "INT", path}
	if os.Geteuid() == 0 {
		line = append([]string{"--reuid=postgres", "--regid=postgres", "--clear-groups"}, line...)
	}
	return exec.Command("setpriv", append(line, args...)...)
}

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
