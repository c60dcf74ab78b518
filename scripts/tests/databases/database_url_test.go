package databases

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/remit-io/remit/scripts/framework/harness"
)

func (s *mappingRig) testFrameworkURLs() {
	s.workspace()
	withScheme := func(scheme string) string { return scheme + s.url[strings.Index(s.url, "://"):] }
	prisma := s.url + "&schema=public&connection_limit=5&pgbouncer=true"
	for _, url := range []string{
		withScheme("postgresql+asyncpg") + "&prepared_statement_cache_size=0&ssl=disable",
		withScheme("postgis") + "&currentSchema=public&conn_max_age=600",
		withScheme("postgresql") + "&pool=5&encoding=unicode&schema_search_path=%22$user%22,public",
		s.url + "&options=-c+search_path%3Dpublic+-c+lock_timeout%3D1min",
	} {
		s.prints("no relay is following", "sync status", "REMIT_DATABASE="+url)
	}
	s.prints("no relay is following", "sync status", "REMIT_DATABASE=", "REMIT_DATABASE_FILE="+s.file("\ufeff\""+prisma+"\"\r\n"))
	s.fails("the parameter sslidentity is not supported", "sync", "REMIT_DATABASE="+s.url+"&sslidentity=client.p12")

	s.exec(`INSERT INTO members VALUES (1, 1, 'viewer')`)
	s.relay("--database", prisma)
	s.has(annaViews)
}

func (s *mappingRig) testSchemaInURL() {
	s.exec(`CREATE SCHEMA app; CREATE SCHEMA empty; CREATE TABLE readers (id int PRIMARY KEY); CREATE TABLE app.readers (id int PRIMARY KEY)`)
	const rules = `readers: [grant: {to: "user:{id}", role: viewer, on: /a}]}`
	inPublic := s.file("tables: {" + rules)
	inApp := s.file("schema: app\ntables: {" + rules)
	qualified := s.file("tables: {public." + rules)
	with := func(query string) string { return "REMIT_DATABASE=" + s.url + "&" + query }
	for _, c := range []struct{ file, query, wantError string }{
		{inPublic, "schema=app", `schema selects the schema "app", but the mapping reads readers from the schema "public"`},
		{inPublic, "schema=empty", `schema selects the schema "empty"`},
		{inPublic, "currentSchema=app,public", `currentSchema selects the schema "app"`},
		{inPublic, "options=-c%20search_path%3Dempty,app", `options selects the schema "app"`},
		{inPublic, "schema_search_path=empty,public,app", ""},
		{inPublic, "search_path=empty", ""},
		{inApp, "schema=public", `selects the schema "public", but the mapping reads readers from the schema "app"`},
		{qualified, "schema=app", ""},
	} {
		s.run(c.wantError == "", c.wantError, "sync validate --mapping "+c.file, with(c.query))
	}

	if s.prints("", "sync schema --mapping "+inApp) != s.prints("", "sync schema --mapping "+inApp, with("schema=app")) {
		s.t.Error("the installation depends on the URL")
	}
	s.prints("is ready", "sync init --mapping "+inApp, with("schema=app"))
	s.prints("warning: the installed mapping decides", "sync status", with("schema=public"))
	s.relay("--database", s.url+"&schema=public")
	s.awaitStatus(true, "is delivering")
}

// testSettings uses the CLI from another directory, in a shell that has been set up for production.
func (s *devRig) testSettings() {
	s.exec(devTables)
	s.save("remit.yaml", "mapping_schema: access\n")
	disagreement := `selects the schema "app", but the mapping reads members from the schema "public"`
	s.fails(disagreement, "dev --port 0 --yes --dir "+s.dir, "DATABASE_URL="+s.url+"&schema=app")
	s.fails(disagreement, "deploy --dry-run --dir "+s.dir, "REMIT_DATABASE="+s.url+"&schema=app")

	withoutHost := strings.Replace(s.url, "host="+s.pg.dir, "schema=public", 1)
	s.env = append(s.env, "DATABASE_URL="+withoutHost, "PGHOST="+s.pg.dir)
	s.start("--yes")
	const script = `. "$1/.remit/env" && "$0" sync status --wait 1m && "$0" sync diff && "$0" deploy --check --dir "$1"`
	production := []string{"REMIT_DATABASE=postgres:///production?host=" + s.dir, "REMIT_MAPPING_SCHEMA=other", "PGHOST=" + s.dir}
	shell := harness.Command(s.t.Context(), production, "sh", "-c", script, s.node.Binary, s.dir)
	shell.Dir = s.t.TempDir()
	_, err := harness.Run(shell)
	must(s.t, err)

	info, err := os.Stat(filepath.Join(s.dir, ".remit/database-url"))
	must(s.t, err)
	if info.Mode().Perm() != 0o600 || strings.Contains(s.read(".remit/env")+s.running.Stdout.String(), syncPassword) {
		s.t.Errorf("the password is in the environment, or in a file with the mode %v", info.Mode())
	}
}
