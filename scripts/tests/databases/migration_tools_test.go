package databases

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/remit-io/remit/scripts/framework/freeport"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const migrationData = "testdata/migration_tools"

// A migrationTool has a project in migrationData.
type migrationTool struct {
	name, project string
	// migrate adds a migration to the project, and applies it. Their numbers start at 1.
	migrate func(p *migrationProject, number int, sql string)
}

var migrationTools = []migrationTool{
	{"django", "django", (*migrationProject).django},
	{"alembic-psycopg", "alembic", (*migrationProject).alembicWithFile},
	{"alembic-psycopg2-pasted", "alembic", (*migrationProject).alembicWithString},
	{"prisma", "prisma", (*migrationProject).prisma},
	{"drizzle", "drizzle", (*migrationProject).drizzle},
	{"flyway", "flyway", (*migrationProject).flyway},
	{"liquibase-sqlfile", "liquibase", (*migrationProject).liquibaseWithFile},
	{"liquibase-formatted", "liquibase", (*migrationProject).liquibaseFormatted},
}

// installedMappingSQL describes the stored mapping, its functions and its triggers.
const installedMappingSQL = `
	SELECT concat_ws(E'\n',
		(SELECT (format, content, digest, tenant, tables, links_tenants, sources, restricting, watches)::text FROM remit_sync.mapping_file),
		(SELECT string_agg(pg_get_functiondef(oid), '' ORDER BY proname) FROM pg_proc WHERE pronamespace = 'remit_sync'::regnamespace),
		(SELECT string_agg(concat(tgenabled, pg_get_triggerdef(oid)), E'\n' ORDER BY tgname) FROM pg_trigger WHERE NOT tgisinternal))`

// TestMigrationTools installs a mapping and then a changed one with each tool, and compares the results with those of remit sync init.
func TestMigrationTools(t *testing.T) {
	programs := os.Getenv("REMIT_TEST_MIGRATION_TOOLS")
	if programs == "" {
		t.Skip("run make test-migration-tools")
	}
	server := startTCPPostgres(t)
	tables, err := os.ReadFile(filepath.Join(migrationData, "tables.sql"))
	must(t, err)
	for i, tool := range migrationTools {
		t.Run(tool.name, func(t *testing.T) {
			p := newMigrationProject(t, server, fmt.Sprint("app", i), programs)
			must(t, os.CopyFS(p.dir, os.DirFS(filepath.Join(migrationData, tool.project))))
			tool.migrate(p, 1, string(tables))
			control := server.createDatabase(t, fmt.Sprint("control", i))
			control.exec(string(tables))

			for step, file := range []string{"first.yaml", "second.yaml"} {
				flag := " --mapping " + filepath.Join(migrationData, file)
				sql, err := harness.Run(p.app.command(t.Context(), "sync schema"+flag))
				must(t, err)
				tool.migrate(p, step+2, sql)
				control.prints("is ready", "sync init"+flag)
				requireSameLines(t, p.app.value(installedMappingSQL), control.value(installedMappingSQL))
				requireSameLines(t, markerOfDeletion(p.app), markerOfDeletion(control))
			}
		})
	}
}

// TestMigrationError requires that a migration fails with the installation's own error, and does not repeat its script there.
func TestMigrationError(t *testing.T) {
	t.Parallel()
	s := startTCPPostgres(t).connect(t, "postgres")
	s.exec(`CREATE TABLE members (id int PRIMARY KEY, ws int, name text)`)
	sql := s.prints("DO", "sync schema --mapping "+filepath.Join(migrationData, "first.yaml"))
	s.exec(`DROP TABLE members`)
	_, err := s.db.Exec(sql)
	const undefinedTable = "42P01"
	failure, isFromServer := errors.AsType[*pgconn.PgError](err)
	if !isFromServer || failure.Code != undefinedTable || !strings.Contains(failure.Message, "members") {
		t.Fatalf("got %v, want an error about the missing table", err)
	}
	if strings.Contains(failure.Where, "CREATE") {
		t.Fatalf("the context has the script: %.200s", failure.Where)
	}
}

// markerOfDeletion adds and deletes a member, and returns the marker of that revocation.
func markerOfDeletion(s *syncRig) string {
	s.t.Helper()
	s.exec(`INSERT INTO members VALUES (1, 7, 'anna', 'a?')`)
	s.exec(`DELETE FROM remit_sync.mapping_markers`)
	s.exec(`DELETE FROM members`)
	return s.value(`SELECT (source, key, tenant, user_key)::text FROM remit_sync.mapping_markers WHERE revokes AND tenant LIKE '%/7'`)
}

func requireSameLines(t *testing.T, got, want string) {
	t.Helper()
	gotLines := strings.Split(got, "\n")
	wantLines := strings.Split(want, "\n")
	for i := range min(len(gotLines), len(wantLines)) {
		if gotLines[i] != wantLines[i] {
			t.Fatalf("line %d is %q, but remit sync init gives %q", i+1, gotLines[i], wantLines[i])
		}
	}
	if len(gotLines) != len(wantLines) {
		t.Fatalf("got %d lines, but remit sync init gives %d", len(gotLines), len(wantLines))
	}
}

// A tcpPostgres listens on a port, because JDBC cannot use a socket.
type tcpPostgres struct{ host, port string }

func startTCPPostgres(t *testing.T) tcpPostgres {
	t.Helper()
	address, err := freeport.Addr()
	must(t, err)
	host, port, err := net.SplitHostPort(address)
	must(t, err)
	process, err := harness.Start(postgres("serve", memoryDir(t), "-h", host, "-p", port, "-c", "fsync=off"))
	must(t, err)
	t.Cleanup(func() { process.End(syscall.SIGQUIT, harness.Timeout) })
	server := tcpPostgres{host, port}
	admin := server.connect(t, "postgres")
	admin.eventually(admin.db.Ping)
	return server
}

// connect returns a rig whose node is not running, which the commands that install a mapping do not need.
func (s tcpPostgres) connect(t *testing.T, name string) *syncRig {
	t.Helper()
	binary, err := filepath.Abs("../../../bin/remit")
	must(t, err)
	url := "postgres://postgres@" + net.JoinHostPort(s.host, s.port) + "/" + name
	return &syncRig{t: t, db: open(t, "pgx", url), node: &harness.Node{Binary: binary}, url: url, env: []string{"REMIT_DATABASE=" + url}}
}

func (s tcpPostgres) createDatabase(t *testing.T, name string) *syncRig {
	t.Helper()
	s.connect(t, "postgres").exec("CREATE DATABASE " + name)
	return s.connect(t, name)
}

// A migrationProject is an application's directory and its database.
type migrationProject struct {
	t   *testing.T
	app *syncRig
	dir string
	// programs has a Python environment and node_modules.
	programs string
	env      []string
}

func newMigrationProject(t *testing.T, server tcpPostgres, name, programs string) *migrationProject {
	t.Helper()
	p := &migrationProject{t: t, app: server.createDatabase(t, name), dir: t.TempDir(), programs: programs}
	p.env = []string{
		"PGHOST=" + server.host, "PGPORT=" + server.port, "PGUSER=postgres", "PGDATABASE=" + name,
		"DATABASE_URL=" + p.app.url,
		"SHADOW_DATABASE_URL=" + server.createDatabase(t, name+"_shadow").url,
		"JDBC_URL=jdbc:postgresql://" + net.JoinHostPort(server.host, server.port) + "/" + name + "?user=postgres",
		// These turn off the tools' telemetry.
		"CHECKPOINT_DISABLE=1", "LIQUIBASE_ANALYTICS_ENABLED=false", "REDGATE_DISABLE_TELEMETRY=true",
	}
	must(t, os.Symlink(filepath.Join(programs, "node_modules"), filepath.Join(p.dir, "node_modules")))
	return p
}

func (p *migrationProject) write(name, content string) {
	p.t.Helper()
	path := filepath.Join(p.dir, name)
	must(p.t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(p.t, os.WriteFile(path, []byte(content), 0o600))
}

func (p *migrationProject) run(program, args string) {
	p.t.Helper()
	cmd := harness.Command(p.t.Context(), p.env, program, strings.Fields(args)...)
	cmd.Dir = p.dir
	if _, err := harness.Run(cmd); err != nil {
		p.t.Fatalf("%.3000s", err)
	}
}

func (p *migrationProject) python(args string) {
	p.t.Helper()
	p.run(filepath.Join(p.programs, "python/bin/python"), args)
}

func (p *migrationProject) django(number int, sql string) {
	dependencies := "[]"
	if number > 1 {
		dependencies = fmt.Sprintf(`[("app", "%d")]`, number-1)
	}
	p.write(fmt.Sprintf("app/migrations/%d.sql", number), sql)
	p.write(fmt.Sprintf("app/migrations/%d.py", number), `
from pathlib import Path
from django.db import migrations

class Migration(migrations.Migration):
    dependencies = `+dependencies+`
    operations = [migrations.RunSQL(Path(__file__).with_suffix(".sql").read_text("utf-8"))]
`)
	p.python("-m django migrate --settings settings")
}

func (p *migrationProject) alembicWithFile(number int, sql string) {
	p.write(fmt.Sprintf("versions/%d.sql", number), sql)
	p.alembic(number, "psycopg", `Path(__file__).with_suffix(".sql").read_text("utf-8")`)
}

func (p *migrationProject) alembicWithString(number int, sql string) {
	p.alembic(number, "psycopg2", `"""`+sql+`"""`)
}

func (p *migrationProject) alembic(number int, driver, expression string) {
	previous := "None"
	if number > 1 {
		previous = fmt.Sprintf(`"r%d"`, number-1)
	}
	p.write(fmt.Sprintf("versions/%d.py", number), fmt.Sprintf(`
from pathlib import Path
from alembic import op

revision = "r%d"
down_revision = %s

def upgrade():
    op.execute(%s)
`, number, previous, expression))
	p.python("-m alembic -x driver=" + driver + " upgrade head")
}

func (p *migrationProject) prisma(number int, sql string) {
	const program = "node_modules/.bin/prisma"
	p.write(fmt.Sprintf("migrations/%d_step/migration.sql", number), sql)
	p.run(program, "migrate deploy")
	// This resets the shadow database, replays all migrations there, and fails on drift. The second time, remit's schema has had them already.
	for range 2 {
		p.run(program, "migrate diff --from-migrations migrations --to-config-datasource --exit-code")
	}
}

func (p *migrationProject) drizzle(number int, sql string) {
	const program = "node_modules/.bin/drizzle-kit"
	p.run(program, "generate --custom --name step")
	p.write(fmt.Sprintf("migrations/%04d_step.sql", number-1), sql)
	p.run(program, "migrate")
}

func (p *migrationProject) flyway(number int, sql string) {
	p.write(fmt.Sprintf("migrations/V%d__step.sql", number), sql)
	p.run("mvn", "-q -B flyway:migrate")
}

func (p *migrationProject) liquibaseWithFile(number int, sql string) {
	p.write(fmt.Sprintf("%d.sql", number), sql)
	p.write(fmt.Sprintf("migrations/%d.yaml", number), fmt.Sprintf(`
databaseChangeLog:
  - changeSet:
      id: %[1]d
      author: app
      changes:
        - sqlFile: {path: %[1]d.sql}
`, number))
	p.run("mvn", "-q -B liquibase:update")
}

func (p *migrationProject) liquibaseFormatted(number int, sql string) {
	header := fmt.Sprintf("--liquibase formatted sql\n--changeset app:%d\n", number)
	p.write(fmt.Sprintf("migrations/%d.sql", number), header+sql)
	p.run("mvn", "-q -B liquibase:update")
}
