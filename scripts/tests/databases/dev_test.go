package databases

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
)

func TestDev(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	var all sync.WaitGroup // they mostly wait
	defer all.Wait()
	for name, test := range map[string]func(*devRig){
		"files":       (*devRig).testFiles,
		"dependency":  (*devRig).testMappingWithDependency,
		"interrupted": (*devRig).testInterruption,
		"dropped":     (*devRig).testDropDuringDeployment,
		"database":    (*devRig).testDatabaseEvents,
		"production":  (*devRig).testProduction,
		"application": (*devRig).testApplication,
		"rejected":    (*devRig).testRejectedMapping,
		"settings":    (*devRig).testSettings,
		"tunnel":      (*devRig).testTunnel,
	} {
		all.Go(func() { t.Run(name, func(t *testing.T) { test(newDevRig(t, pg)) }) })
	}
}

const onlyEditors = `
tenant: /ws/{ws}
tables:
  members: [grant: {to: "user:{id}", role: editor, on: ./root, if: role = 'editor'}]
`

func (s *devRig) testFiles() {
	s.exec(devTables)
	s.fails("ignores REMIT_DATABASE", "dev --port 0 --yes --dir "+s.dir, "DATABASE_URL=")
	s.fails("you have not agreed to the database "+s.name, "dev --port 0 --dir "+s.dir)
	s.awaitValue("0", `SELECT count(*) FROM pg_namespace WHERE nspname = 'remit_sync'`)
	s.start("--yes")
	s.reaches("read", "12")
	s.contains(s.read("src/types.ts"), "rootType")
	s.contains(s.running.Stderr.String(), s.settings["REMIT_URL"]+"/console/")
	if _, err := harness.Request(s.t.Context(), http.DefaultClient, http.MethodGet, s.settings["REMIT_URL"]+"/console/", "", ""); err != nil {
		s.t.Error(err)
	}
	isInherited := s.settings["REMIT_ADDR"] == s.node.GRPC || s.settings["REMIT_TLS_CA"]+s.settings["REMIT_DATABASE"] != "" || s.settings["REMIT_PROJECT"] != "production"
	s.contains(s.read(".remit/env"), " REMIT_TLS_CA ")
	if _, err := os.Stat(filepath.Join(s.dir, "backup")); err == nil || isInherited || !strings.HasPrefix(s.settings["REMIT_ADDR"], "127.0.0.1:") {
		s.t.Errorf("inherited settings are in use: %v", s.settings)
	}
	s.fails("already running", "dev --port 0 --dir "+s.dir)

	wider := strings.Replace(devPolicy, "viewer: [read]", "viewer: [read, write]", 1)
	s.save("policy.yaml", strings.Replace(wider, "{root:", `{page: "/ws/{ws:int}/page/{id:int}", root:`, 1))
	s.reaches("write", "12")
	s.contains(s.read("src/types.ts"), "pageType")
	s.save("mapping.yaml", onlyEditors)
	s.reaches("read", "2")

	s.says("policy.yaml:5:", func() { s.save("policy.yaml", strings.Replace(devPolicy, "viewer: [read]", "viewer: [reed]]", 1)) })
	s.says("raed", func() { s.save("policy.yaml", strings.Replace(devPolicy, "viewer: [read]", "viewer: [raed]", 1)) })
	s.save("policy.yaml", devPolicy)
	s.says("line 4", func() { s.save("mapping.yaml", strings.Replace(onlyEditors, "role = ", "rank = ", 1)) })
	s.exec(`INSERT INTO members VALUES (3, 1, 'editor'), (4, 1, 'viewer')`)
	s.reaches("read", "23")
	s.exec(`ALTER TABLE members ADD rank text; UPDATE members SET rank = 'editor' WHERE id = 4`) // the migration that the file was waiting for
	s.reaches("read", "4")

	// A mapping that is missing stays in force.
	s.says("mapping: none", func() { must(s.t, os.Remove(filepath.Join(s.dir, "mapping.yaml"))) })
	s.exec(`UPDATE members SET rank = 'editor' WHERE id = 3`)
	s.reaches("read", "34")
	s.stop()
	s.fails("the mapping has disappeared", "dev --port 0 --dir "+s.dir)
	must(s.t, os.Remove(filepath.Join(s.dir, ".remit/files"))) // as in the data directory of an earlier release
	s.fails("the mapping has disappeared", "dev --port 0 --dir "+s.dir)

	// The deployment gets a name, and keeps its mapping.
	s.save("mapping.yaml", onlyEditors)
	s.save("remit.yaml", "deployment: app\n")
	s.start("")
	s.reaches("read", "23")

	// A branch without a mapping, on which the application writes to remit, and the way back.
	s.says("group:admins", func() {
		s.save("remit.yaml", "mapping: none\n")
		s.save("policy.yaml", devPolicy+"everyone: {}\n"+"groups: {admins: []}\n")
	})
	s.contains(s.running.Stderr.String(), "removed the mapping")
	s.cli("grant service:1 --role viewer --on /ws/1/root")
	s.exec(`DELETE FROM members WHERE id = 4`)
	s.save("policy.yaml", devPolicy)
	s.save("mapping.yaml", baseMapping)
	s.save("remit.yaml", "")
	s.reaches("read", "123")

	s.stop()
	s.exec(`DELETE FROM members WHERE id = 1`)
	s.start("")
	s.reaches("read", "23")
	s.cli("check service:1 read --on /ws/1/root")
}

// testInterruption saves an invalid policy while a mapping is being deployed. That mapping is the last good one, and must come into force.
func (s *devRig) testInterruption() {
	s.exec(devTables)
	s.start("--yes")
	s.reaches("read", "12")

	obstacle := s.blockDeploymentOf(onlyEditors)
	invalid := strings.NewReplacer("viewer: [read]", "viewer: [raed]", "{root:", "{home:").Replace(devPolicy)
	s.says("generated", func() { s.save("policy.yaml", invalid) })
	s.says("raed", func() { must(s.t, obstacle.Rollback()) })
	s.reaches("read", "2")
}

// testDropDuringDeployment is dropdb without --force, which waits five seconds for the other sessions to leave.
func (s *devRig) testDropDuringDeployment() {
	s.exec(devTables)
	s.start("--yes")
	s.reaches("read", "12")

	obstacle := s.blockDeploymentOf(onlyEditors)
	admin := open(s.t, "pgx", postgresSource(s.pg.dir))
	dropped := make(chan error, 1)
	go func() {
		// The obstacle is a session too, and a busy machine can keep it open for longer than one attempt waits.
		dropped <- harness.Retry(s.t.Context(), harness.Timeout, 0, "the database is still in use", func() error {
			_, err := admin.Exec("DROP DATABASE " + s.name)
			return err
		})
	}()
	s.eventually(func() error {
		var sessions int
		err := s.pg.db.QueryRow(`SELECT count(*) FROM pg_stat_activity WHERE datname = $1 AND application_name = 'remit dev'`, s.name).Scan(&sessions)
		if err == nil && sessions > 0 {
			err = fmt.Errorf("remit dev has %d sessions", sessions)
		}
		return err
	})
	must(s.t, obstacle.Rollback())
	must(s.t, <-dropped)

	execute(s.t, s.pg.db, "CREATE DATABASE "+s.name)
	s.exec(devTables + `; UPDATE members SET id = id + 2`)
	s.reaches("read", "4")
}

func (s *devRig) testDatabaseEvents() {
	s.start("--yes") // before the first migration
	s.contains(s.running.Stderr.String(), `table "members" does not exist`)
	s.exec(devTables)
	s.reaches("read", "12")
	dump := filepath.Join(memoryDir(s.t), "dump")
	s.postgresTool("pg_dump", "--no-sync", "-Fc", "-f", dump, s.url)

	s.exec(`ALTER TABLE members RENAME role TO kind; UPDATE members SET kind = 'editor'`)
	s.reaches("write", "12")
	s.exec(`DROP SCHEMA public CASCADE; CREATE SCHEMA public;` + devTables + `; DELETE FROM members WHERE id = 2`) // as prisma migrate reset does
	s.reaches("read", "1")

	s.recreate()
	s.exec(devTables + `; UPDATE members SET id = id + 2`)
	s.reaches("read", "34")

	s.recreate()
	s.postgresTool("pg_restore", "--exit-on-error", "-d", s.url, dump)
	s.reaches("read", "12")
	s.exec(`DELETE FROM members WHERE id = 1`)
	s.reaches("read", "2")

	s.recreate()
	s.postgresTool("pg_restore", "--exit-on-error", "--schema-only", "-d", s.url, dump)
	s.exec(`INSERT INTO members VALUES (3, 1, 'viewer')`)
	s.reaches("read", "3")

	s.says("comes too late for lists", func() { s.save("mapping.yaml", `tables: {members: [close: {on: "/ws/{ws}/root"}]}`) })
	s.reaches("read", "3")
}

// ownTables is all that remit dev could write to in a database that it must not use.
const ownTables = `
	SELECT concat((SELECT digest FROM remit_sync.mapping_file), (SELECT concat(term, cursor) FROM remit_sync.mapping_state),
		(SELECT string_agg(name, ' ') FROM remit_sync.mapping_relays))`

func (s *devRig) testProduction() {
	s.exec(devTables)
	s.deploy(standardPolicy, onlyEditors)
	relay := s.relay()
	s.awaitValue("true", `SELECT leader NOT LIKE 'deploy/%' FROM remit_sync.mapping_state`)
	s.fails("another relay is running", "dev --port 0 --take-over --dir "+s.dir)
	must(s.t, relay.Stop())
	before := s.value(ownTables)
	s.fails("another cluster has followed", "dev --port 0 --yes --dir "+s.dir)
	s.awaitValue(before, ownTables)

	// A logical copy needs only the usual agreement.
	dump := filepath.Join(memoryDir(s.t), "dump")
	s.postgresTool("pg_dump", "--no-sync", "-Fc", "-f", dump, s.url)
	s.recreate()
	s.postgresTool("pg_restore", "-d", s.url, dump)
	s.start("--yes")
	s.reaches("read", "12")
}

// testTunnel has the same address lead to a physical copy, and then to its original, whose relay is down.
func (s *devRig) testTunnel() {
	original := newDeployRig(s.t, newPostgres(s.t, memoryDir(s.t), "fsync=off"))
	original.exec(devTables)
	original.deploy(standardPolicy, onlyEditors)
	before := original.value(ownTables)
	copied := original.pg.physicalCopy(s.t)

	tunnel := filepath.Join(memoryDir(s.t), "tunnel")
	must(s.t, os.Symlink(copied.dir, tunnel))
	s.syncRig = original.at(original.pg.dir, tunnel)
	s.useURL()
	s.db = open(s.t, "pgx", s.url)
	s.db.SetMaxIdleConns(0)
	s.fails("another cluster has followed", "dev --port 0 --yes --dir "+s.dir)

	// A tunnel that is opened after the start is not what the flag was for.
	must(s.t, os.Remove(tunnel))
	s.start("--take-over")
	s.says("another cluster has followed", func() { must(s.t, os.Symlink(copied.dir, tunnel)) })
	s.stop()

	s.start("--take-over")
	s.reaches("read", "12")

	s.says("another cluster has followed", func() {
		must(s.t, os.Remove(tunnel))
		must(s.t, os.Symlink(original.pg.dir, tunnel))
		execute(s.t, copied.db, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'remit dev'`)
	})
	if s.read(".remit/database-url") != "" || strings.Contains(s.read(".remit/env"), "export REMIT_DATABASE") {
		s.t.Error("the CLI's settings lead to a database that remit dev has rejected")
	}
	s.stop()
	s.fails("another cluster has followed", "dev --port 0 --yes --dir "+s.dir)
	original.awaitValue(before, ownTables)
}

func (s *devRig) testRejectedMapping() {
	command := "dev --port 0 --yes --dir " + s.dir + " -- echo started"
	s.save("mapping.yaml", strings.Replace(plainBans, "on: /a", "on: /ws/1/root", 1))
	s.prints("started", command) // which may create the tables
	s.exec(banTables + ";" + bansAsCitext)
	s.fails("bans.email is citext", command)
	s.fails("the application was not started", command)
}

// testApplication runs a wrapper that passes no signal on to its child. The output stays open for as long as that child runs.
func (s *devRig) testApplication() {
	must(s.t, os.Remove(filepath.Join(s.dir, "mapping.yaml")))
	s.fails(`cannot run "missing"`, "dev --port 0 --dir "+s.dir+" -- missing")
	s.fails("has files that remit dev has not created", "dev --port 0 --dir "+s.dir+" --data-dir "+s.dir)
	s.prints("elsewhere/env", "dev --port 0 --dir "+s.dir+" --data-dir "+s.dir+"/elsewhere -- true")
	if s.read("elsewhere/key") == "" || s.read(".remit/key") != "" || s.read(".gitignore") != "" {
		s.t.Error("the data is not in --data-dir")
	}
	for _, c := range []struct {
		script   string
		signal   syscall.Signal
		wantCode int
	}{
		{"echo started; exit 7", 0, 7},
		{"echo started; wait", syscall.SIGINT, 143},
		{`trap '"$0" role list && exit 3' TERM; echo started; wait`, syscall.SIGTERM, 3}, // the node outlasts it
		{`"$0" role list && echo started; wait`, syscall.SIGKILL, -1},
	} {
		command := s.command(context.Background(), "dev --port 0 --dir "+s.dir)
		command.Args = append(command.Args, "--", "sh", "-c", "sleep 300 & "+c.script, s.node.Binary)
		p, err := harness.Start(command)
		must(s.t, err)
		_, err = p.AwaitOutput(s.t.Context(), regexp.MustCompile(`started`))
		must(s.t, err)
		p.Signal(c.signal)
		if !p.Wait(harness.Timeout) {
			s.t.Fatalf("%s, %v: a process is left", c.script, c.signal)
		}
		if code := p.Cmd.ProcessState.ExitCode(); code != c.wantCode {
			s.t.Errorf("%s, %v: got exit code %d, want %d: %s", c.script, c.signal, code, c.wantCode, p.Stderr.String())
		}
	}
}
