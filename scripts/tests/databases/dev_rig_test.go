package databases

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	sdk "github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// A devRig is an application's directory and database. Its own node stands for production, which remit dev must not use.
type devRig struct {
	*deployRig
	dir string
	// running and checker are set by start.
	running *harness.Process
	checker *sdk.Client
	// settings are those that the application has got.
	settings map[string]string
}

const (
	devPolicy = standardPolicy + `types: {root: "/ws/{ws:int}/root"}` + "\nenforce_types: false\n"
	devTables = `
		CREATE TABLE members (id int PRIMARY KEY, ws int NOT NULL, role text NOT NULL);
		INSERT INTO members VALUES (1, 1, 'viewer'), (2, 1, 'editor')`
)

func newDevRig(t *testing.T, pg *postgresServer) *devRig {
	s := &devRig{deployRig: newDeployRig(t, pg)}
	s.db.SetMaxIdleConns(0) // so that the database can be dropped
	s.dir = s.directory(devPolicy, baseMapping)
	s.save("remit.yaml", "generate: [{file: src/types.ts, camel_case: true}]\n")
	s.useURL()
	return s
}

// useURL names the rig's database as the application's.
func (s *devRig) useURL() { s.env = append(s.env, "DATABASE_URL="+s.url) }

func (s *devRig) save(name, content string) {
	s.t.Helper()
	must(s.t, os.WriteFile(filepath.Join(s.dir, name), []byte(content), 0o600))
}

func (s *devRig) read(name string) string {
	content, _ := os.ReadFile(filepath.Join(s.dir, name))
	return string(content)
}

// start runs an application that prints its settings. The rig's environment names another cluster, its database, and a backup.
func (s *devRig) start(flags string) {
	s.t.Helper()
	command := s.command(context.Background(), "dev --port 0 --dir "+s.dir+" "+flags,
		"REMIT_TLS_CA=/missing/ca.pem", "REMIT_PROJECT=elsewhere", "REMIT_HTTP_ADDR=0.0.0.0:1", "REMIT_DATABASE="+s.pg.dir,
		"REMIT_BACKUP_URL=file://"+filepath.Join(s.dir, "backup"), "REMIT_DATA_DIR="+filepath.Join(s.dir, "backup"))
	command.Args = append(command.Args, "--", "sh", "-c", "env | grep ^REMIT_; trap 'exit 0' TERM; sleep 1000 & echo started; wait")
	p, err := harness.Start(command)
	must(s.t, err)
	s.running = p
	s.t.Cleanup(func() {
		p.End(syscall.SIGTERM, harness.Timeout)
		if out := p.Stderr.String(); s.t.Failed() || strings.Contains(out, syncPassword) {
			s.t.Errorf("remit dev printed:\n%.6000s", out)
		}
	})
	_, err = p.AwaitOutput(s.t.Context(), regexp.MustCompile(`started`))
	must(s.t, err)
	s.settings = map[string]string{}
	for line := range strings.Lines(p.Stdout.String()) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		s.settings[name] = value
	}
	s.checker, err = sdk.New(sdk.Config{Addresses: []string{s.settings["REMIT_ADDR"]}, Key: s.settings["REMIT_KEY"], Project: s.settings["REMIT_PROJECT"]})
	must(s.t, err)
	checker := s.checker
	s.t.Cleanup(func() { _ = checker.Close() })
}

func (s *devRig) stop() {
	s.t.Helper()
	must(s.t, s.running.Stop())
}

// cli runs a command with the settings of the application.
func (s *devRig) cli(line string) {
	s.t.Helper()
	s.prints("", line, "REMIT_ADDR="+s.settings["REMIT_ADDR"], "REMIT_KEY="+s.settings["REMIT_KEY"])
}

// decision asks as the application does.
func (s *devRig) decision(who, permission, on string) (bool, error) {
	authorizer := sdk.NewAuthorizer(s.checker, sdk.SQL(s.db), sdk.Principal(who), sdk.AuthorizerConfig{Wait: noWait})
	return authorizer.Check(s.t.Context(), permission, on)
}

// reaches waits until exactly some of the users 1 to 4 have a permission on the root of the first tenant.
func (s *devRig) reaches(permission, want string) {
	s.t.Helper()
	s.eventually(func() error {
		got := ""
		for user := 1; user <= 4; user++ {
			isAllowed, err := s.decision(fmt.Sprint("user:", user), permission, "/ws/1/root")
			if err != nil {
				return err
			}
			if isAllowed {
				got += fmt.Sprint(user)
			}
		}
		if got != want {
			return fmt.Errorf("the users %q can %s, want %q", got, permission, want)
		}
		return nil
	})
}

// says runs a change, and waits for a message.
func (s *devRig) says(want string, change func()) {
	s.t.Helper()
	before := len(s.running.Stderr.String())
	change()
	s.eventually(func() error {
		if out := s.running.Stderr.String()[before:]; !strings.Contains(out, want) {
			return fmt.Errorf("want %q, got %q", want, out)
		}
		return nil
	})
}

// blockDeploymentOf saves a mapping, and returns a transaction for which its deployment is waiting.
func (s *devRig) blockDeploymentOf(mapping string) *sql.Tx {
	s.t.Helper()
	obstacle := s.begin(`SELECT FROM remit_sync.mapping_file FOR UPDATE`)
	s.save("mapping.yaml", mapping)
	s.awaitValue("true", `
		SELECT count(*) > 0 FROM pg_stat_activity
		WHERE datname = current_database() AND wait_event_type = 'Lock' AND query LIKE '%lock_timeout = 0%'`) // an installation, not the relay
	return obstacle
}

// recreate is dropdb and createdb, without --force.
func (s *devRig) recreate() {
	s.t.Helper()
	execute(s.t, s.pg.db, "DROP DATABASE "+s.name)
	execute(s.t, s.pg.db, "CREATE DATABASE "+s.name)
}

// physicalCopy starts a server from a base backup.
func (p *postgresServer) physicalCopy(t *testing.T) *postgresServer {
	dir := memoryDir(t)
	_, err := harness.Run(postgres("exec", "pg_basebackup", "-d", postgresSource(p.dir), "-D", dir+"/data", "--checkpoint=fast", "--no-sync", "--no-manifest"))
	must(t, err)
	return newPostgres(t, dir, "fsync=off")
}
