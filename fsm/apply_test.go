package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// TestSuccesses applies each command and checks the result.
func TestSuccesses(t *testing.T) {
	for name, c := range map[string]func(t *testing.T, m *machine, p func() *Project){
		"create permission": func(t *testing.T, m *machine, p func() *Project) {
			r := m.must(&PutPermission{m.scope, newID, "doc.print", "Print", nil})
			got, ok := p().Permission("doc.print")
			if !ok || got.ID != newID || got.Description != "Print" || *r.Permission != *got {
				t.Errorf("%+v, answered %+v", got, r.Permission)
			}
			if byID, ok := p().Permission(newID.String()); !ok || byID != got {
				t.Errorf("by id: %+v", byID)
			}
		},
		"create permission again": func(t *testing.T, m *machine, p func() *Project) {
			r := m.must(&PutPermission{m.scope, newID, "doc.read", "again", nil})
			if r.Permission.ID != readID || r.Permission.Description != "again" {
				t.Errorf("answered %+v", r.Permission)
			}
			if _, ok := p().Permission(newID.String()); ok {
				t.Error("the id of the second command is used")
			}
			if !m.allows("usr_1", "/project/456/a", "doc.read") {
				t.Error("the grant is lost")
			}
		},
		"describe permission": func(t *testing.T, m *machine, p func() *Project) {
			r := m.must(&UpdatePermission{m.scope, readID, "", "new", nil})
			if got, _ := p().Permission("doc.read"); got.Description != "new" || *r.Permission != *got {
				t.Errorf("%+v, answered %+v", got, r.Permission)
			}
		},
		"rename permission": func(t *testing.T, m *machine, p func() *Project) {
			m.must(&UpdatePermission{m.scope, readID, "doc.open", "x", nil})
			if _, ok := p().Permission("doc.read"); ok {
				t.Error("the old name still finds it")
			}
			if !m.allows("usr_1", "/project/456/a", "doc.open") || m.allows("usr_1", "/project/456/a", "doc.read") {
				t.Error("grants do not follow the new name")
			}
			// The old name is free. A new permission with it is another one.
			m.must(&PutPermission{m.scope, newID, "doc.read", "", nil})
			if m.allows("usr_1", "/project/456/a", "doc.read") {
				t.Error("grants of the renamed permission hold for its old name")
			}
		},
		"rename permission to itself": func(t *testing.T, m *machine, p func() *Project) {
			if r := m.must(&UpdatePermission{m.scope, readID, "doc.read", "x", nil}); r.Permission.ID != readID {
				t.Errorf("answered %+v", r.Permission)
			}
		},
		"delete permission": func(t *testing.T, m *machine, p func() *Project) {
			m.must(&DeletePermission{m.scope, readID})
			if m.allows("usr_1", "/project/456/a", "doc.read") || !m.allows("usr_1", "/project/456/a", "doc.write") {
				t.Error("checks do not show the delete")
			}
			editor, _ := p().Role("editor")
			if got := permissionNames(p().RolePermissions(editor)); got != "doc.write" {
				t.Errorf("the role has %q", got)
			}
		},
		"delete permission that is not there": func(t *testing.T, m *machine, p func() *Project) {
			before := content(t, m.store.State())
			m.must(&DeletePermission{m.scope, newID})
			if !bytes.Equal(before, content(t, m.store.State())) {
				t.Error("the state changed")
			}
		},
		"create role": func(t *testing.T, m *machine, p func() *Project) {
			r := m.must(&PutRole{m.scope, newID, "sharer", "Shares", []ID{shareID, readID, shareID}, nil, nil})
			got, ok := p().Role("sharer")
			if !ok || got.ID != newID || got.Description != "Shares" || got != r.Role {
				t.Errorf("%+v, answered %+v", got, r.Role)
			}
			if names := permissionNames(r.Granted); names != "doc.read doc.share" {
				t.Errorf("it has %q", names)
			}
		},
		"create role again": func(t *testing.T, m *machine, p func() *Project) {
			r := m.must(&PutRole{m.scope, newID, "editor", "again", []ID{shareID}, nil, nil})
			if r.Role.ID != editorID || r.Role.Description != "again" || permissionNames(r.Granted) != "doc.share" {
				t.Errorf("answered %+v with %q", r.Role, permissionNames(r.Granted))
			}
			if m.allows("usr_1", "/project/456", "doc.write") || !m.allows("usr_1", "/project/456", "doc.share") {
				t.Error("checks do not show what the role holds now")
			}
		},
		"create role of nothing": func(t *testing.T, m *machine, p func() *Project) {
			if r := m.must(&PutRole{m.scope, newID, "nobody", "", nil, nil, nil}); len(r.Granted) > 0 {
				t.Errorf("it has %q", permissionNames(r.Granted))
			}
		},
		"update role": func(t *testing.T, m *machine, p func() *Project) {
			r := m.must(&UpdateRole{m.scope, editorID, "author", "", []ID{writeID}, nil, nil})
			if r.Role.Name != "author" || r.Role.Description != "" || permissionNames(r.Granted) != "doc.write" {
				t.Errorf("answered %+v with %q", r.Role, permissionNames(r.Granted))
			}
			if _, ok := p().Role("editor"); ok {
				t.Error("the old name still finds it")
			}
			if !m.allows("usr_1", "/project/456", "doc.write") || m.allows("usr_1", "/project/456", "doc.read") {
				t.Error("checks do not show what the role holds now")
			}
		},
		"update role without a name": func(t *testing.T, m *machine, p func() *Project) {
			if r := m.must(&UpdateRole{m.scope, editorID, "", "x", nil, nil, nil}); r.Role.Name != "editor" || len(r.Granted) > 0 {
				t.Errorf("answered %+v with %q", r.Role, permissionNames(r.Granted))
			}
		},
		"delete role": func(t *testing.T, m *machine, p func() *Project) {
			m.must(&DeleteRole{m.scope, editorID})
			if m.allows("usr_1", "/project/456", "doc.write") || !m.allows("usr_1", "/project/456", "doc.share") {
				t.Error("checks do not show the delete")
			}
			if got := m.holds("usr_1", "/project/456"); got != "doc.share; " {
				t.Errorf("usr_1 holds %q", got)
			}
		},
		"grant": func(t *testing.T, m *machine, p func() *Project) {
			m.must(&PutGrant{m.scope, "usr_1", "/project/456/", []ID{shareID, readID, readID}, []ID{viewerID}})
			if got := m.holds("usr_1", "/project/456"); got != "doc.read doc.share; editor viewer" {
				t.Errorf("usr_1 holds %q", got)
			}
		},
		"grant on everything": func(t *testing.T, m *machine, p func() *Project) {
			m.must(&PutGrant{m.scope, "root", "/", []ID{readID}, nil})
			if !m.allows("root", "/", "doc.read") || !m.allows("root", "/a/b", "doc.read") {
				t.Error("the root does not reach everything")
			}
		},
		"revoke": func(t *testing.T, m *machine, p func() *Project) {
			m.must(&Revoke{m.scope, "usr_1", "/project/456/", []ID{shareID, readID}, nil})
			if got := m.holds("usr_1", "/project/456"); got != "; editor" {
				t.Errorf("usr_1 holds %q", got)
			}
			m.must(&Revoke{m.scope, "usr_1", "/project/456", nil, []ID{editorID}})
			if got := slices.Collect(p().Principals("")); !slices.Equal(got, []string{"usr_2"}) {
				t.Errorf("the principals are %v", got)
			}
		},
		"revoke what was not granted": func(t *testing.T, m *machine, p func() *Project) {
			before := content(t, m.store.State())
			m.must(&Revoke{m.scope, "usr_1", "/project/456", []ID{readID}, []ID{viewerID}})
			m.must(&Revoke{m.scope, "usr_1", "/project/456/documents", []ID{shareID}, nil})
			m.must(&Revoke{m.scope, "usr_1", "/project/*", []ID{shareID}, nil})
			m.must(&Revoke{m.scope, "nobody", "/project/456", []ID{shareID}, nil})
			if !bytes.Equal(before, content(t, m.store.State())) {
				t.Error("the state changed")
			}
		},
		"revoke a wildcard": func(t *testing.T, m *machine, p func() *Project) {
			m.must(&Revoke{m.scope, "usr_2", "/project/*/documents", nil, []ID{viewerID}})
			if m.allows("usr_2", "/project/1/documents", "doc.read") {
				t.Error("the grant is still there")
			}
		},
		"sweep nothing": func(t *testing.T, m *machine, p func() *Project) {
			before := content(t, m.store.State())
			m.must(&Sweep{m.scope, 10, true})
			if !bytes.Equal(before, content(t, m.store.State())) {
				t.Error("the state changed")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newFixture(t)
			if _, err := m.store.State().Try(&Command{Body: &Sweep{m.scope, 1, true}}); err != nil {
				t.Errorf("a command that succeeds would be refused: %v", err)
			}
			c(t, m, m.project)
			m.restart()
			want := content(t, m.store.State())
			m.restart()
			if !bytes.Equal(want, content(t, m.store.State())) {
				t.Error("a snapshot changed the state")
			}
		})
	}
}

func TestInit(t *testing.T) {
	m := newMachine(t)
	s := m.store.State()
	if s.Cluster != (ID{9}) || s.Epoch != (ID{8}) || s.Secret != [32]byte{7} || s.Level != MaxLevel || s.Revision != 1 {
		t.Errorf("the state is %+v", s)
	}
	k, owned, ok := s.Key([32]byte{4})
	if want := (Key{
		ID: rootID, Name: "root", Hash: [32]byte{4}, Organisation: m.scope.Organisation, Project: BuiltInProject, ProjectID: remitID, Created: 1,
	}); !ok || *k != want {
		t.Errorf("the root key is %+v", k)
	}
	if _, _, ok := s.Key([32]byte{5}); ok {
		t.Error("another key is found")
	}
	if !s.IsOperator(rootID) || s.IsOperator(ID{}) || s.IsOperator(newID) {
		t.Errorf("the operators are %v", s.operators)
	}
	o, ok := s.Organisation(m.scope.Organisation)
	if !ok || o.Name != BootstrapOrganisation || o.Created != 1 || o.Updated != 1 || o != owned {
		t.Errorf("the organisation is %+v", o)
	}
	if !o.Holds(KeyPrincipal(rootID), "organisation.update", ManagementURI(o.ID)) {
		t.Error("the root key does not own the organisation")
	}
	if p, ok := o.Project("production"); !ok || p.ID != m.scope.Project {
		t.Errorf("the project is %+v", p)
	}
}

// TestInOneBatch: the commands of a batch see what earlier ones did. A command that is refused
// leaves nothing behind.
func TestInOneBatch(t *testing.T) {
	m := newMachine(t)
	results := m.apply(
		&PutPermission{m.scope, readID, "doc.read", "", nil},
		&PutGrant{m.scope, "u", "/a", []ID{readID}, nil},
		&PutRole{m.scope, editorID, "editor", "", []ID{readID, writeID}, nil, nil},
		&PutPermission{m.scope, writeID, "doc.write", "", nil},
		&PutRole{m.scope, editorID, "editor", "", []ID{readID, writeID}, nil, nil},
		&PutGrant{m.scope, "u", "/b", nil, []ID{editorID}},
		&Revoke{m.scope, "u", "/a", []ID{readID}, nil},
	)
	for i, r := range results {
		if refused := r.Err != nil; refused != (i == 2) {
			t.Errorf("command %d: %v", i, r.Err)
		}
	}
	if m.allows("u", "/a", "doc.read") || !m.allows("u", "/b", "doc.write") {
		t.Error("the batch came to something else")
	}
	if got := m.store.Revision(); got != m.index {
		t.Errorf("the revision is %d, want %d", got, m.index)
	}
}

// TestTryBesideApply: checks and Try may run at any time, while commands are applied.
func TestTryBesideApply(t *testing.T) {
	m := newFixture(t)
	stop := make(chan struct{})
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				s := m.store.State()
				if !stateCheck(s, m.scope, Subject{Principal: "usr_1"}, "/project/456", "doc.share") || stateCheck(s, m.scope, Subject{Principal: "usr_1"}, "/b", "doc.share") {
					t.Error("a check is wrong")
				}
				for _, body := range []Body{
					&PutPermission{m.scope, newID, "doc.print", "", nil},
					&PutRole{m.scope, newID, "printer", "", []ID{writeID}, nil, nil},
					&PutGrant{m.scope, "usr_1", "/a", nil, []ID{editorID}},
					&DeletePermission{m.scope, shareID},
				} {
					if _, err := s.Try(&Command{Body: body}); err != nil {
						t.Errorf("%T would be refused: %v", body, err)
					}
				}
			}
		})
	}
	for i := range 200 {
		m.must(&PutPermission{m.scope, ID{100, byte(i)}, fmt.Sprint("permission", i), "", nil})
		m.must(&PutGrant{m.scope, "usr_1", "/b", []ID{{100, byte(i)}}, nil})
	}
	close(stop)
	readers.Wait()
}

// TestPublishedCataloguesStay_Long: published states keep their permissions while the trees of later
// ones split and merge.
func TestPublishedCataloguesStay_Long(t *testing.T) {
	testsize.Slow(t)
	m := newMachine(t)
	r := rand.New(rand.NewPCG(5, 5))
	type kept struct {
		state   *State
		content []byte
	}
	var all []kept
	for step := range 40 {
		var bodies []Body
		for range 100 {
			n := r.IntN(600)
			id := ID{1, byte(n >> 8), byte(n)}
			switch {
			case r.IntN(10) < 8-6*(step/10%2):
				bodies = append(bodies, &PutPermission{m.scope, id, fmt.Sprint("permission.", n), fmt.Sprint(step), nil})
				bodies = append(bodies, &PutRole{m.scope, id, fmt.Sprint("role ", n), fmt.Sprint(step), nil, nil, nil})
			case r.IntN(3) == 0:
				bodies = append(bodies, &UpdatePermission{m.scope, id, fmt.Sprint("renamed.", n), "", nil})
			default:
				bodies = append(bodies, &DeletePermission{m.scope, id}, &DeleteRole{m.scope, id})
			}
		}
		m.apply(bodies...)
		all = append(all, kept{m.store.State(), content(t, m.store.State())})
	}
	for _, k := range all {
		if !bytes.Equal(content(t, k.state), k.content) {
			t.Fatalf("the state of revision %d has changed since", k.state.Revision)
		}
		o, _ := k.state.Organisation(m.scope.Organisation)
		production := project.ViewOf(base.Must(o.Project("production")))
		for p := range production.Permissions("") {
			if byID, ok := production.PermissionTable().ByID(p.ID); !ok || byID != p {
				t.Fatalf("permission %q is not found by its id", p.Name)
			}
		}
	}
}

// TestApplyMemory_Long: what a grant allocates is bounded, when 64 of them come together.
func TestApplyMemory_Long(t *testing.T) {
	testsize.Slow(t)
	const batch, batches, most = 64, 100, 8 << 10
	p := tenThousand()
	m := &machine{t: t, store: newStore(t), scope: p.scope, index: p.state.Revision}
	r := rand.New(rand.NewPCG(6, 4))
	state := *p.state
	state.Level = MaxLevel
	m.store.publish(&state)
	logs := make([]LogEntry, batch*batches)
	for i := range logs {
		principal, uri := tenEach(r, r.IntN(10_000), 10_000)
		c := by(rootID, &PutGrant{p.scope, principal, uri, nil, []ID{{2, byte(i % benchRoles)}}})
		c.Envelope.Request = randomID(r)
		logs[i] = m.log(c)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for batch := range slices.Chunk(logs, batch) {
		m.store.ApplyBatch(batch)
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / uint64(len(logs)); each > most {
		t.Errorf("a grant allocates %d bytes, %d at most", each, most)
	} else {
		t.Logf("a grant allocates %d bytes", each)
	}
}
