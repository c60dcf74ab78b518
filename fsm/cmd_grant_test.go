package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// putPermissions creates n permissions and returns their ids.
func (m *machine) putPermissions(n int) (ids []ID) {
	m.t.Helper()
	var bodies []Body
	for i := range n {
		ids = append(ids, ID{0xaa, byte(i >> 16), byte(i >> 8), byte(i)})
		bodies = append(bodies, &PutPermission{m.scope, ids[i], fmt.Sprint("p", i), "", nil})
	}
	for _, r := range m.apply(bodies...) {
		if r.Err != nil {
			m.t.Fatal(r.Err)
		}
	}
	return ids
}

// TestRoleLimit: a role has at most 1,000 permissions.
func TestRoleLimit(t *testing.T) {
	m := newMachine(t)
	ids := m.putPermissions(MaxRolePermissions + 1)
	m.must(&PutRole{m.scope, editorID, "editor", "", ids[1:], nil, nil})
	if got := len(m.must(&UpdateRole{m.scope, editorID, "", "", ids[:MaxRolePermissions], nil, nil}).Granted); got != MaxRolePermissions {
		t.Errorf("the role has %d permissions", got)
	}
	for _, body := range []Body{&PutRole{m.scope, newID, "other", "", ids, nil, nil}, &PutRole{m.scope, newID, "editor", "", ids, nil, nil}, &UpdateRole{m.scope, editorID, "", "", ids, nil, nil}} {
		if r := m.apply(body)[0]; r.Err == nil || r.Err.Code != CodeInvalidArgument {
			t.Errorf("%T of %d permissions: %+v", body, len(ids), r.Err)
		}
	}
	editor, _ := m.project().Role("editor")
	if got := len(m.project().RolePermissions(editor)); got != MaxRolePermissions {
		t.Errorf("the role has %d permissions after what was refused", got)
	}
}

// TestGrantLimit_Long: a grant has at most 10,000 permissions and roles. Deleted ones do not
// count.
func TestGrantLimit_Long(t *testing.T) {
	testsize.Slow(t)
	m := newMachine(t)
	ids := m.putPermissions(MaxGrantRights)
	m.must(&PutRole{m.scope, editorID, "editor", "", ids[:1], nil, nil})
	for some := range slices.Chunk(ids, MaxCallRights) {
		m.must(&PutGrant{m.scope, "u", "/a", some, nil})
	}
	before := content(t, m.store.State())
	r := m.apply(&PutGrant{m.scope, "u", "/a", nil, []ID{editorID}})[0]
	if !because(base.GrantTooLarge, "u", 10_001).Is(r.Err) {
		t.Fatalf("the 10,001st right: %+v", r.Err)
	}
	if !bytes.Equal(before, content(t, m.store.State())) {
		t.Error("the refused grant changed the state")
	}
	m.must(&PutGrant{m.scope, "u", "/a", ids[:MaxCallRights], nil}) // nothing new
	m.must(&PutGrant{m.scope, "u", "/a/b", nil, []ID{editorID}})
	m.must(&DeletePermission{m.scope, ids[7]})
	m.must(&PutGrant{m.scope, "u", "/a", nil, []ID{editorID}})
	a := m.project().Grant("u", "/a")
	if len(a.Permissions) != MaxGrantRights-1 || len(a.Roles) != 1 {
		t.Errorf("u holds %d permissions and %d roles", len(a.Permissions), len(a.Roles))
	}
	m.restart()
	for some := range slices.Chunk(append(slices.Clone(ids[:7]), ids[8:]...), MaxCallRights) {
		m.must(&Revoke{m.scope, "u", "/a", some, nil})
	}
	if got := m.holds("u", "/a"); got != "; editor" {
		t.Errorf("u holds %q", got)
	}
}
