package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
	"github.com/remit-io/remit/fsm/internal/history"
	"github.com/remit-io/remit/fsm/internal/project"
)

// Records of newFixture.
var (
	readID   = ID{10} // permissions doc.read, doc.write, doc.share
	writeID  = ID{11}
	shareID  = ID{12}
	editorID = ID{20} // role of doc.read and doc.write
	viewerID = ID{21} // role of doc.read
	newID    = ID{99} // used by no record

	remitID = ID{5} // of every machine, its project remit and its root key
	rootID  = ID{3}
)

// newFixture returns a machine with some permissions, roles and grants. usr_1 is an editor on
// /project/456 and may share there. usr_2 views the documents of every project.
func newFixture(t testing.TB) *machine { return newFixtureAt(t, MaxLevel) }

func newFixtureAt(t testing.TB, level uint32) *machine {
	m := newMachineAt(t, level)
	m.must(&PutPermission{m.scope, readID, "doc.read", "Read", nil})
	m.must(&PutPermission{m.scope, writeID, "doc.write", "", nil})
	m.must(&PutPermission{m.scope, shareID, "doc.share", "", nil})
	m.must(&PutRole{m.scope, editorID, "editor", "Edits", []ID{readID, writeID}, nil, nil})
	m.must(&PutRole{m.scope, viewerID, "viewer", "", []ID{readID}, nil, nil})
	m.must(&PutGrant{m.scope, "usr_1", "/project/456", []ID{shareID}, []ID{editorID}})
	m.must(&PutGrant{m.scope, "usr_2", "/project/*/documents", nil, []ID{viewerID}})
	return m
}

// content returns the records that commands change, as bytes: the state without its revision, its
// history and its remembered requests.
func content(t testing.TB, s *State) []byte {
	t.Helper()
	records := *s.Backup()
	records.history = history.Log{}
	return whole(t, &records)
}

// whole returns the state without its revision, as bytes.
func whole(t testing.TB, s *State) []byte {
	t.Helper()
	later := *s
	later.Revision = 1 << 40
	var b bytes.Buffer
	if err := later.WriteSnapshot(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func (m *machine) allows(principal, uri, permission string) bool {
	m.t.Helper()
	return stateCheck(m.store.State(), m.scope, Subject{Principal: principal}, uri, permission)
}

func permissionNames(permissions []*Permission) string {
	var names []string
	for _, p := range permissions {
		names = append(names, p.Name)
	}
	return strings.Join(names, " ")
}

func roleNames(roles []*Role) string {
	var names []string
	for _, r := range roles {
		names = append(names, r.Name)
	}
	return strings.Join(names, " ")
}

// holds returns what a principal was granted on a URI, as text.
func (m *machine) holds(principal, uri string) string {
	a := m.project().Grant(principal, uri)
	return permissionNames(a.Permissions) + "; " + roleNames(a.Roles)
}

// Keys and organisations of newFixtureWithKeys.
var (
	builtInScope = Scope{Organisation: ID{1}, Project: remitID}
	editorKey    = ID{41} // of project remit, with the role editor on the organisation
	viewerKey    = ID{42}
	emptyKey     = ID{43} // of project remit, without any rights
	appKey       = ID{44} // of production, which may do anything on /organisation/{org}/project/production
	invalidKey   = ID{45}
	deletedKey   = ID{46} // of a project that was deleted
	acmeScope    = Scope{Organisation: ID{50}, Project: ID{52}}
	acmeBuiltIn  = Scope{Organisation: ID{50}, Project: ID{51}}
	acmeKey      = ID{53} // owns acme
	roleOwner    = builtInRoleID(RoleOwner)
	roleEditor   = builtInRoleID(RoleEditor)
	roleViewer   = builtInRoleID(RoleViewer)
)

// own returns a URI in the first organisation.
func own(segments ...string) string { return ManagementURI(builtInScope.Organisation, segments...) }

func permissionID(name string) ID { return base.Must(project.Management.Permissions.Named(name)).ID }

func builtInRoleID(name string) ID { return base.Must(project.Management.Roles.Named(name)).ID }

func hashOf(key ID) [32]byte { return [32]byte{key[0], key[1], key[2], 31: 1} }

// newKey returns the command that creates a key.
func newKey(scope Scope, id ID, role ID) *CreateKey {
	return &CreateKey{scope, id, fmt.Sprint("key ", id[0]), hashOf(id), role, false, "", false}
}

// newFixtureWithKeys adds keys of every kind and a second organisation to newFixture.
func newFixtureWithKeys(t testing.TB) *machine { return newFixtureWithKeysAt(t, MaxLevel) }

func newFixtureWithKeysAt(t testing.TB, level uint32) *machine {
	m := newFixtureAt(t, level)
	gone := Scope{Organisation: m.scope.Organisation, Project: ID{60}}
	for _, body := range []Body{
		newKey(builtInScope, editorKey, roleEditor),
		newKey(builtInScope, viewerKey, roleViewer),
		newKey(builtInScope, emptyKey, ID{}),
		newKey(m.scope, appKey, ID{}),
		&PutGrant{builtInScope, KeyPrincipal(appKey), own("project", "production"), nil, []ID{roleOwner}},
		newKey(builtInScope, invalidKey, roleOwner),
		&InvalidateKey{builtInScope, invalidKey},
		&CreateProject{gone, "gone"},
		newKey(gone, deletedKey, roleOwner),
		&DeleteProject{gone},
		&CreateOrganisation{acmeScope.Organisation, "acme", acmeBuiltIn.Project, acmeScope.Project, "default", acmeKey, "first", hashOf(acmeKey)},
	} {
		m.must(body)
	}
	return m
}

type refusal = basetest.Refusal

var because = basetest.Because

func missingOwner(uri string) refusal { return because(base.RoleMissing, RoleOwner, uri) }

func missing(permission, uri string) refusal { return because(base.PermissionMissing, permission, uri) }

// refuses applies a command that has to be refused, with this reason and without any change.
func (m *machine) refuses(c *Command, want refusal) {
	m.t.Helper()
	before := m.store.State()
	_, asked := before.Try(c)
	r := m.play(c)[0]
	if !want.Is(r.Err) {
		m.t.Errorf("%T%+v of %x comes to %v, want %v", c.Body, c.Body, c.Envelope.Key[:1], r.Err, want)
		return
	}
	if !want.Is(asked) {
		m.t.Errorf("%T%+v is refused, and when it is tried it comes to %v", c.Body, c.Body, asked)
	}
	if r.Err.Code != CodePermissionDenied { // its message quotes the request unchanged
		basetest.CheckMessage(m.t, r.Err)
	}
	if r.Changes != nil || r.Permission != nil || r.Role != nil || r.Granted != nil || r.Organisation != nil || r.Project != nil || r.Key != nil {
		m.t.Errorf("a refusal answers %+v", r)
	}
	after := m.store.State()
	if digestOfRecords(before.Backup()) != digestOfRecords(after.Backup()) || !bytes.Equal(content(m.t, before), content(m.t, after)) {
		m.t.Errorf("%T%+v is refused and yet changed the state", c.Body, c.Body)
	}
	if after.Revision != m.index {
		m.t.Errorf("the revision is %d, want %d", after.Revision, m.index)
	}
}

// mustBy applies a command that has to succeed.
func (m *machine) mustBy(c *Command) Result {
	m.t.Helper()
	r := m.play(c)[0]
	if r.Err != nil {
		m.t.Errorf("%T%+v of %x: %v", c.Body, c.Body, c.Envelope.Key[:1], r.Err)
	}
	return r
}

func (m *machine) holdsRight(key ID, permission, uri string) bool {
	k, _ := m.store.State().keys.ids.Get(base.MapKey(key))
	o, ok := m.store.State().Organisation(k.Organisation)
	return ok && o.Holds(KeyPrincipal(key), permission, uri)
}
