package databases

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A deployRig is a database and a node, to which directories with a policy and a mapping are deployed.
type deployRig struct{ *mappingRig }

func newDeployRig(t *testing.T, pg *postgresServer) *deployRig {
	return &deployRig{newMappingRig(t, pg, startRemit(t).node)}
}

// standardPolicy has what the rig has created.
const standardPolicy = `
owns: [permissions, roles]
permissions: {read: Read, write: Write}
roles:
  viewer: [read]
  editor: [read, write]
`

// directory returns an application's.
func (s *mappingRig) directory(policy, mapping string) string {
	dir := s.t.TempDir()
	must(s.t, os.WriteFile(filepath.Join(dir, "policy.yaml"), []byte(policy), 0o600))
	must(s.t, os.WriteFile(filepath.Join(dir, "mapping.yaml"), []byte(mapping), 0o600))
	return dir
}

func (s *deployRig) deploy(policy, mapping string, flags ...string) string {
	s.t.Helper()
	return s.prints("", "deploy --dir "+s.directory(policy, mapping)+" "+strings.Join(flags, " "))
}

// installationQuery describes all that an installation has, apart from its progress and its history.
const installationQuery = `
	SELECT string_agg(line, E'\n' ORDER BY line COLLATE "C") FROM (
		SELECT concat_ws(' ', 'file', digest, content, tables, sources, restricting, watches) FROM remit_sync.mapping_file
		UNION ALL SELECT concat_ws(' ', 'entry', source, key, id, record, until, content, tenant, parent, error) FROM remit_sync.mapping_ledger
		UNION ALL SELECT concat_ws(' ', 'function', proname, md5(prosrc)) FROM pg_proc
			WHERE pronamespace = 'remit_sync'::regnamespace AND proname <> 'mapping_history'
		UNION ALL SELECT concat_ws(' ', 'trigger', tgrelid::regclass, tgname, tgenabled, tgfoid::regproc) FROM pg_trigger WHERE NOT tgisinternal
	) lines (line)`

// copyOfTables returns a new node and a new database, which has the application's tables.
func (s *deployRig) copyOfTables() *deployRig {
	s.t.Helper()
	fresh := newDeployRig(s.t, s.pg)
	dump := filepath.Join(memoryDir(s.t), "dump.sql")
	s.postgresTool("pg_dump", "--no-sync", "-f", dump, s.url)
	s.postgresTool("psql", "-Xq1", "-v", "ON_ERROR_STOP=1", "-f", dump, "-c", "DROP SCHEMA remit_sync CASCADE", fresh.url)
	return fresh
}

// requireFreshInstallation compares the installation with that of remit sync init on a copy of the tables.
func (s *deployRig) requireFreshInstallation(mapping string) {
	s.t.Helper()
	fresh := s.copyOfTables()
	fresh.prints("", "role create reader --permission read")
	fresh.install(mapping)
	relay := fresh.relay()
	defer relay.Kill()
	fresh.awaitValue("false", `SELECT progress ? 'load' OR token = '' FROM remit_sync.mapping_state`)
	want := fresh.value(installationQuery)
	s.eventually(func() error { return firstDifference(s.value(installationQuery), want) })
}

func firstDifference(got, want string) error {
	gotLines, wantLines := strings.Split(got+"\n", "\n"), strings.Split(want+"\n", "\n")
	for i := range min(len(gotLines), len(wantLines)) {
		if gotLines[i] != wantLines[i] {
			return fmt.Errorf("the installation has %.300q, but a fresh one has %.300q", gotLines[i], wantLines[i])
		}
	}
	return nil
}

func (s *syncRig) postgresTool(args ...string) {
	s.t.Helper()
	_, err := harness.Run(postgres(append([]string{"exec"}, args...)...))
	must(s.t, err)
}
