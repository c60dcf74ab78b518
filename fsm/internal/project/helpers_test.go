package project_test

import (
	"bytes"
	"flag"
	"fmt"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/project"
)

// TestMain lets the heap grow: tests allocate much and keep little, so the garbage collector
// would take a fifth of their time. Benchmarks measure it as it is.
func TestMain(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(800)
	}
	m.Run()
}

var because = basetest.Because

func nthID(kind byte, i int) ID { return ID{kind, byte(i), byte(i >> 8), byte(i >> 16)} }

// putPermissions creates n permissions and returns their ids.
func putPermissions(m *Machine, n int) (ids []ID) {
	m.T.Helper()
	var bodies []fsm.Body
	for i := range n {
		ids = append(ids, ID{0xaa, byte(i >> 16), byte(i >> 8), byte(i)})
		bodies = append(bodies, &fsm.PutPermission{Scope: m.Scope, ID: ids[i], Name: fmt.Sprint("p", i)})
	}
	m.Must(bodies...)
	return ids
}

func permissionNames(permissions []*project.Permission) string {
	var names []string
	for _, p := range permissions {
		names = append(names, p.Name)
	}
	return strings.Join(names, " ")
}

func roleNames(roles []*project.Role) string {
	var names []string
	for _, r := range roles {
		names = append(names, r.Name)
	}
	return strings.Join(names, " ")
}

// holds returns what a principal was granted on a URI, as text.
func holds(m *Machine, principal, uri string) string {
	a := m.Project().Grant(principal, uri)
	return permissionNames(a.Permissions) + "; " + roleNames(a.Roles)
}

// mustAll applies n commands that have to succeed, in one batch.
func mustAll(m *Machine, n int, body func(i int) fsm.Body) {
	m.T.Helper()
	bodies := make([]fsm.Body, n)
	for i := range bodies {
		bodies[i] = body(i)
	}
	m.Must(bodies...)
}

// projectOf returns the project of NewFixture after more commands.
func projectOf(t testing.TB, bodies func(scope base.Scope, apply func(...fsm.Body))) *project.Project {
	m := NewFixture(t)
	var all []fsm.Body
	bodies(m.Scope, func(more ...fsm.Body) { all = append(all, more...) })
	m.Must(all...)
	return m.Project()
}

func allows(m *Machine, principal, uri, permission string) bool {
	d, err := m.Project().CheckUsing(project.Subject{Principal: principal}, []string{uri}, []string{permission}, nil)
	return err == nil && d.Passed
}

func snapshotOf(t testing.TB, s *fsm.State) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := s.WriteSnapshot(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// content returns the state without its revision and its idempotency records, as bytes.
func content(t testing.TB, s *fsm.State) []byte {
	t.Helper()
	backup := s.Backup()
	backup.Revision = 1 << 40
	return snapshotOf(t, backup)
}

// refuses applies a command that has to be rejected with this reason and without any change, in a dry run too.
func refuses(m *Machine, body fsm.Body, want basetest.Refusal) {
	m.T.Helper()
	before := m.State()
	_, dryRunErr := before.Try(ByCluster(body))
	r := m.Apply(body)[0]
	if !want.Is(r.Err) || !want.Is(dryRunErr) {
		m.T.Errorf("%T%+v comes to %v, and in a dry run to %v, want %v", body, body, r.Err, dryRunErr, want)
		return
	}
	basetest.CheckMessage(m.T, r.Err)
	if r.Changes != nil || r.Permission != nil || r.Role != nil || r.Granted != nil || r.Organisation != nil || r.Project != nil || r.Key != nil {
		m.T.Errorf("a rejected command returns %+v", r)
	}
	after := m.State()
	if before.Backup().Digest() != after.Backup().Digest() || !bytes.Equal(content(m.T, before), content(m.T, after)) {
		m.T.Errorf("%T%+v is rejected and yet changed the state", body, body)
	}
	if after.Revision != before.Revision+1 {
		m.T.Errorf("the revision is %d, want %d", after.Revision, before.Revision+1)
	}
}

func viewOf(m *Machine) project.View { return project.ViewOf(m.Project()) }
