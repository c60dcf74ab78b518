package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"github.com/remit-io/remit/scripts/framework/freeport"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const postgresScript = "scripts/framework/postgres"

// A postgres is an empty server for one reader of a page.
type postgres struct {
	dir     string
	port    string
	process *harness.Process
}

func startPostgres(ctx context.Context) (*postgres, error) {
	port, err := freeport.Take(1)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "remit-postgres-") // the user postgres cannot enter the reader's directory
	if err != nil {
		return nil, err
	}
	p := &postgres{dir: dir, port: strconv.Itoa(port)}
	p.process, err = harness.Start(exec.Command(postgresScript, "serve", dir, "-h", "127.0.0.1", "-p", p.port, "-c", "fsync=off"))
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	err = harness.Retry(ctx, harness.Timeout, 100*time.Millisecond, "PostgreSQL does not respond", func() error {
		return harness.Command(ctx, p.env(), postgresScript, "exec", "pg_isready").Run()
	})
	if err != nil {
		p.stop()
		return nil, fmt.Errorf("%w\n%s", err, &p.process.Stderr)
	}
	return p, nil
}

// env completes a URL such as postgres://localhost/tracker.
func (p *postgres) env() []string {
	return []string{"PGHOST=localhost", "PGPORT=" + p.port, "PGUSER=postgres"}
}

func (p *postgres) stop() {
	p.process.End(syscall.SIGQUIT, harness.Timeout)
	_ = os.RemoveAll(p.dir)
}
