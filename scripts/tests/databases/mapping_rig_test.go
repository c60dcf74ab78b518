package databases

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/server/conditions"
)

// A mappingRig is a database of its own, and nodes with the roles viewer and editor.
type mappingRig struct {
	*syncRig
	name string // of the database
}

func newMappingRig(t *testing.T, pg *postgresServer, nodes ...*harness.Node) *mappingRig {
	t.Helper()
	s := &mappingRig{&syncRig{t: t, node: nodes[0], pg: pg}, "d" + strings.ToLower(rand.Text())}
	execute(t, pg.db, "CREATE DATABASE "+s.name)
	s.url = "postgres://postgres:" + syncPassword + "@/" + s.name + "?port=5432&host=" + pg.dir
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, n.GRPC)
	}
	s.env = []string{"REMIT_DATABASE=" + s.url, "REMIT_KEY=" + s.node.Key, "REMIT_ADDR=" + strings.Join(addresses, ",")}
	s.db = open(t, "pgx", s.url+"&default_query_exec_mode=exec")
	s.db.SetMaxOpenConns(10)
	s.db.SetMaxIdleConns(10)
	must(t, s.node.CreatePermissions(t.Context(), "read", "write"))
	for role, permissions := range standardRoles {
		_, err := s.node.CreateRole(t.Context(), role, permissions...)
		must(t, err)
	}
	return s
}

var standardRoles = map[string][]string{"viewer": {"read"}, "editor": {"read", "write"}}

func (s *mappingRig) file(content string) string {
	path := filepath.Join(s.t.TempDir(), "file.yaml")
	must(s.t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func (s *mappingRig) install(mapping string) string {
	s.t.Helper()
	return s.prints("is ready", "sync init --mapping "+s.file(mapping))
}

// changeByMigration replaces a mapping as a migration tool does, which starts a load.
func (s *syncRig) changeByMigration(mappingFile string) {
	s.t.Helper()
	s.exec(s.migration(mappingFile))
}

func (s *syncRig) migration(mappingFile string) string {
	s.t.Helper()
	sql, err := harness.Run(s.command(s.t.Context(), "sync schema --mapping "+mappingFile))
	must(s.t, err)
	return sql
}

// replace is install for a database that may have loaded another mapping.
func (s *mappingRig) replace(mapping string) {
	s.t.Helper()
	s.changeByMigration(s.file(mapping))
}

// An application is a file in testdata/mappings. Its sections are the schema, a query for the expected records, and lists of statements.
type application struct {
	mapping, schema, expected string
	writes, bulk, migrations  []string
	// policy is empty unless it needs more than the rig's permissions and roles.
	policy string
}

func readApplication(t *testing.T, name string) application {
	return readApplicationIn(t, "testdata/mappings", name)
}

func readApplicationIn(t *testing.T, dir, name string) application {
	mapping, err := os.ReadFile(filepath.Join(dir, name+".yaml"))
	must(t, err)
	text, err := os.ReadFile(filepath.Join(dir, name+".sql"))
	must(t, err)
	policy, err := os.ReadFile(filepath.Join(dir, name+".policy.yaml"))
	if !errors.Is(err, os.ErrNotExist) {
		must(t, err)
	}
	sections := strings.Split(strings.TrimSpace(string(text)), "\n\n")
	lines := func(i int) []string { return strings.Split(sections[i], "\n")[1:] }
	return application{string(mapping), sections[0], sections[1], lines(2), lines(3), lines(4), string(policy)}
}

// workspace creates the tables of that application, and installs its mapping.
func (s *mappingRig) workspace() application {
	s.t.Helper()
	a := readApplication(s.t, "workspace")
	s.exec(a.schema)
	s.install(a.mapping)
	return a
}

// A fact is a record. A role has one for each permission, included role and condition, in who. Everyone is the empty principal.
// A link has its pass in its kind, and the role that limits it in who.
type fact struct{ kind, who, on, name string }

func linkKind(pass string) string { return strings.TrimSuffix("link/"+pass, "/") }

func (one fact) isLink() bool { return strings.HasPrefix(one.kind, "link") }

// facts have the year of their expiry, or 0.
type facts map[fact]int

func (f facts) lines() (all []string) {
	for one, year := range f {
		all = append(all, strings.TrimSuffix(strings.Join(strings.Fields(fmt.Sprintln(one.kind, one.who, one.on, one.name, year)), " "), " 0"))
	}
	slices.Sort(all)
	return all
}

// stored returns what remit has, apart from the standard roles, and the token of that revision.
func (s *mappingRig) stored() (all facts, token string) {
	s.t.Helper()
	all = facts{}
	request := &changesv1.ExportRequest{ProjectName: s.node.Project, WithDefinitions: true, WithRules: true, Consistency: organisationv1.Consistency_FULLY_CONSISTENT}
	request.Pagination = &paginationv1.PaginationRequest{Limit: new(int32(1000))} // a second page expires if a stop is placed meanwhile
	for more := true; more; more = request.Pagination.GetCursor() != "" {
		page, err := changesv1.NewChangesServiceClient(s.node).Export(s.t.Context(), request)
		must(s.t, err)
		all.addDefinitions(page.GetDefinitions())
		for _, r := range page.Rows {
			kind, names, year := "grant", slices.Concat(r.Roles, r.Permissions), 0
			if r.Until != nil {
				year = r.Until.AsTime().Year()
			}
			if r.Group != "" {
				kind, names = "member", []string{r.Group}
			} else if r.StoppedOn != nil {
				kind, names = "stop", append(names, "")[:max(len(names), 1)]
			}
			for _, name := range names {
				all[fact{kind, r.PrincipalId, cmp.Or(r.GetStoppedOn(), r.ResourceUri), name}] = year
			}
		}
		token, request.Pagination = page.Token, &paginationv1.PaginationRequest{Cursor: new(page.Pagination.GetNextCursor()), Limit: new(int32(1000))}
	}
	for _, who := range s.stoppedPrincipals(token) {
		all[fact{kind: "stop", who: who}] = 0
	}
	return all, token
}

// stoppedPrincipals returns all of them, at the token's revision or later.
func (s *mappingRig) stoppedPrincipals(token string) (all []string) {
	s.t.Helper()
	request := &accessv1.ListStoppedPrincipalsRequest{ProjectName: s.node.Project, Token: token}
	request.Pagination = &paginationv1.PaginationRequest{Limit: new(int32(100))}
	for more := true; more; more = request.Pagination.GetCursor() != "" {
		page, err := accessv1.NewAccessServiceClient(s.node).ListStoppedPrincipals(s.t.Context(), request)
		must(s.t, err)
		all = append(all, page.PrincipalIds...)
		request.Pagination.Cursor = new(page.Pagination.GetNextCursor())
	}
	return all
}

func (f facts) addDefinitions(d *changesv1.Definitions) {
	for _, r := range d.GetScopedRoles() {
		f.addRole(r.Role, conditions.Unformat(r.Conditions))
	}
	for _, r := range d.GetRoles() {
		if strings.Contains(r.Name, ":") { // only those can be a mapping's
			f.addRole(r, nil)
		}
	}
	for _, g := range d.GetGroups() {
		f[fact{kind: "group", name: g.Name}] = 0
	}
	for _, g := range d.GetScopedGroups() {
		f[fact{kind: "group", name: g.Group.Name}] = 0
	}
	for _, uri := range d.GetClosedResources() {
		f[fact{kind: "close", on: uri}] = 0
	}
	for _, l := range slices.Concat(d.GetLinks(), d.GetLimitedLinks()) {
		year := 0
		if l.Until != nil {
			year = l.Until.AsTime().Year()
		}
		f[fact{linkKind(l.GetHoldersOf()), l.GetUpTo(), l.ResourceUri, l.ParentUri}] = year
	}
	for _, n := range d.GetDisplayNames() {
		f[fact{"name", "", n.ResourceUri, n.DisplayName}] = 0
	}
	for _, n := range d.GetPrincipalNames() {
		f[fact{"name", n.PrincipalId, "", n.DisplayName}] = 0
	}
}

func (f facts) addRole(role *permissionsv1.CreateRoleRequest, stored []string) {
	for _, part := range slices.Concat(role.Permissions, role.GetIncludedRoles().GetRoles(), stored) {
		f[fact{"role", part, "", role.Name}] = 0
	}
}

func (s *mappingRig) compare(want []string) error {
	stored, _ := s.stored()
	surplus := map[string]int{}
	for _, line := range stored.lines() {
		surplus[line]++
	}
	for _, line := range want {
		surplus[line]--
	}
	if maps.DeleteFunc(surplus, func(_ string, n int) bool { return n == 0 }); len(surplus) > 0 {
		return fmt.Errorf("remit differs by %d surplus (1) or missing (-1) records: %.1000s", len(surplus), fmt.Sprint(surplus))
	}
	return nil
}

// has compares remit as soon as the database says that it has caught up.
func (s *mappingRig) has(want ...string) {
	s.t.Helper()
	s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	must(s.t, s.compare(want))
}

// gets waits until remit has exactly some records.
func (s *mappingRig) gets(want ...string) {
	s.t.Helper()
	s.eventually(func() error { return s.compare(want) })
}

// keeps is gets, and compares again after two more rounds.
func (s *mappingRig) keeps(want ...string) {
	s.t.Helper()
	s.gets(want...)
	for range 3 { // an idle relay commits no rounds, so each gets a marker for a row that does not exist
		id := s.value(`INSERT INTO remit_sync.mapping_markers (revokes, source, key, tenant) VALUES (false, 'none', '[]', '~') RETURNING id`)
		s.awaitValue("0", `SELECT count(*) FROM remit_sync.mapping_markers WHERE id = $1`, id)
	}
	must(s.t, s.compare(want))
}

// asRelay grants or revokes a role, and so makes drift. A node takes any transaction for the relay's that ends by setting its cursor.
func (s *mappingRig) asRelay(change string, f fact) {
	s.t.Helper()
	const changes = `{"changes": [
		{%q: {"user_id": %q, "resource_uri": %q, "roles": [%q]}},
		{"set_cursor": {"name": "mapping", "expected_value": %[5]q, "value": %[5]q}}]}`
	// The audit that follows a load would take the record for a hand-made one.
	s.awaitValue("false", `SELECT jsonb_exists(progress, 'former_patterns') FROM remit_sync.mapping_state`)
	client := changesv1.NewChangesServiceClient(s.node)
	s.eventually(func() error { // a relay can move the cursor meanwhile
		cursor, err := client.GetCursor(s.t.Context(), &changesv1.GetCursorRequest{ProjectName: s.node.Project, Name: "mapping"})
		must(s.t, err)
		request := &changesv1.ApplyRequest{}
		must(s.t, protojson.Unmarshal(fmt.Appendf(nil, changes, change, f.who, f.on, f.name, cursor.Value), request))
		request.ProjectName = s.node.Project
		_, err = client.Apply(s.t.Context(), request)
		return err
	})
}

// confirmHandMade lets the relay delete the hand-made records that a load has left.
func (s *mappingRig) confirmHandMade() {
	s.t.Helper()
	s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	s.awaitStatus(false, "remit sync confirm")
	s.prints("confirmed", "sync confirm --yes")
}

func (s *mappingRig) isFresh(tenant, want string) {
	s.t.Helper()
	got := s.value(`SELECT CASE WHEN revoking THEN 'revoking' WHEN pending THEN 'adding' ELSE 'fresh' END FROM remit_sync.freshness($1)`, tenant)
	if got != want {
		s.t.Fatalf("%s is %s, want %s", tenant, got, want)
	}
}

// dump returns a function that restores the database from a logical backup.
func (s *mappingRig) dump() (restore func()) {
	s.t.Helper()
	file := filepath.Join(memoryDir(s.t), "dump.sql")
	_, err := harness.Run(postgres("exec", "pg_dump", "--no-sync", "-f", file, s.url))
	must(s.t, err)
	return func() {
		s.eventually(func() error { // it can deadlock with a relay
			_, err := harness.Run(postgres("exec", "psql", "-Xq1", "-v", "ON_ERROR_STOP=1", "-c", "DROP SCHEMA remit_sync, public CASCADE; CREATE SCHEMA public", "-f", file, s.url))
			return err
		})
	}
}
