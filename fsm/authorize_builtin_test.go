package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// TestBuiltInRoles: an owner may do everything. An editor and a viewer may do exactly what the
// documentation lists.
func TestBuiltInRoles(t *testing.T) {
	m := newFixtureWithKeys(t)
	o := m.organisation()
	p := base.Must(o.Project(BuiltInProject))
	var all []string
	for name := range ManagementPermissions() {
		all = append(all, name)
	}
	for name, c := range map[string]struct {
		key         ID
		permissions []string
	}{
		RoleOwner: {rootID, all},
		RoleEditor: {editorKey, strings.Fields(`
			apiKeys.list organisation.get
			permission.create permission.delete permission.get permission.list permission.update
			principal.assignment.create principal.assignment.delete principal.assignment.get principal.assignment.list principal.list
			project.get role.create role.delete role.get role.list role.update usage.get group.update`)},
		RoleViewer: {viewerKey, strings.Fields(`
			apiKeys.list organisation.get permission.get permission.list
			principal.assignment.get principal.assignment.list principal.list project.get role.get role.list usage.get`)},
		"": {emptyKey, nil},
	} {
		for _, permission := range all {
			want := slices.Contains(c.permissions, permission)
			if got := o.Holds(KeyPrincipal(c.key), permission, own("project", "x")); got != want {
				t.Errorf("the %s's key holds %s: %v", name, permission, got)
			}
			d, err := m.store.State().Check(o.ID, BuiltInProject, KeyPrincipal(c.key), []string{own("project", "x")}, []string{permission})
			if err != nil || d.Passed != want {
				t.Errorf("a check of the %s's key for %s: %v, %v", name, permission, d.Passed, err)
			}
		}
		granted, ok := BuiltInRole(name)
		if ok != (name != "") {
			t.Errorf("the role %q is there: %v", name, ok)
		}
		if !ok {
			continue
		}
		role, _ := p.Role(name)
		slices.Sort(c.permissions)
		want := strings.Join(c.permissions, " ")
		if name == RoleOwner {
			sorted := slices.Sorted(slices.Values(all))
			want = strings.Join(sorted, " ")
		}
		if got := permissionNames(granted); got != want || permissionNames(p.RolePermissions(role)) != want {
			t.Errorf("the role %s has %q", name, got)
		}
	}
}

// TestBuiltInIsReadOnly: nobody can change, delete or sweep the permissions and roles of the
// built-in project.
func TestBuiltInIsReadOnly(t *testing.T) {
	m := newFixtureWithKeys(t)
	for _, body := range []Body{
		&PutPermission{builtInScope, newID, "doc.print", "", nil},
		&PutPermission{builtInScope, newID, "role.get", "mine", nil},
		&PutPermission{builtInScope, newID, "owner", "", nil},
		&UpdatePermission{builtInScope, permissionID("role.get"), "role.see", "", nil},
		&UpdatePermission{builtInScope, permissionID("role.get"), "", "mine", nil},
		&UpdatePermission{builtInScope, newID, "doc.print", "", nil},
		&DeletePermission{builtInScope, permissionID("role.get")},
		&DeletePermission{builtInScope, newID},
		&PutRole{builtInScope, newID, "mine", "", []ID{permissionID("role.get")}, nil, nil},
		&PutRole{builtInScope, newID, RoleViewer, "", []ID{permissionID("apiKeys.create")}, nil, nil},
		&PutRole{builtInScope, roleViewer, RoleViewer, "", nil, nil, nil},
		&UpdateRole{builtInScope, roleViewer, "", "", []ID{permissionID("apiKeys.create")}, nil, nil},
		&UpdateRole{builtInScope, roleViewer, "seer", "", nil, nil, nil},
		&DeleteRole{builtInScope, roleOwner},
		&DeleteRole{builtInScope, newID},
	} {
		m.refuses(by(rootID, body), because(base.RightsBuiltIn, "remit"))
		m.refuses(byCluster(body), because(base.RightsBuiltIn))
	}
	// Their ids do not work in other projects, and those of other projects do not work here.
	m.refuses(byCluster(&PutGrant{m.scope, "u", "/a", []ID{permissionID("role.get")}, nil}), because(base.PermissionNotFound, permissionID("role.get")))
	m.refuses(byCluster(&PutGrant{m.scope, "u", "/a", nil, []ID{roleViewer}}), because(base.RoleNotFound, roleViewer))
	m.refuses(byCluster(&PutRole{m.scope, newID, "mine", "", []ID{permissionID("role.get")}, nil, nil}), because(base.PermissionNotFound, permissionID("role.get")))
	m.refuses(byCluster(&PutGrant{builtInScope, "u", own(), []ID{readID}, nil}), because(base.PermissionNotFound, readID))
	m.refuses(byCluster(&PutGrant{builtInScope, "u", own(), nil, []ID{editorID}}), because(base.RoleNotFound, editorID))
	m.refuses(byCluster(&PutGrant{builtInScope, "u", own(), nil, nil}), because(base.RightsNotNamed))

	before := content(t, m.store.State())
	m.must(&Sweep{builtInScope, 1000, false})
	if !bytes.Equal(before, content(t, m.store.State())) {
		t.Error("a sweep of the built-in project changed the state")
	}
}

// TestBuiltInsAreShared: all organisations share one copy of them, but not the grants.
func TestBuiltInsAreShared(t *testing.T) {
	m := newFixtureWithKeys(t)
	acme, _ := m.store.State().Organisation(acmeScope.Organisation)
	for _, o := range []*Organisation{m.organisation(), acme} {
		p := base.Must(o.Project(BuiltInProject))
		if !p.IsBuiltIn() || project.ViewOf(p).PermissionTable() != project.Management.Permissions || project.ViewOf(p).RoleTable() != project.Management.Roles {
			t.Errorf("organisation %s has its own catalogue", o.Name)
		}
	}
	if m.project().IsBuiltIn() {
		t.Error("another project is built in")
	}
	names := slices.Collect(base.Must(acme.Project(BuiltInProject)).Principals(""))
	if !slices.Equal(names, []string{KeyPrincipal(acmeKey)}) {
		t.Errorf("acme's principals are %v", names)
	}
	m.restart()
	if p := base.Must(m.organisation().Project(BuiltInProject)); project.ViewOf(p).PermissionTable() != project.Management.Permissions {
		t.Error("a restored organisation has its own catalogue")
	}
	if got := fmt.Sprint(slices.Collect(base.Must(m.organisation().Project(BuiltInProject)).Principals(""))); strings.Contains(got, KeyPrincipal(acmeKey)) {
		t.Errorf("the principals are %v", got)
	}
}

func (m *machine) organisation() *Organisation {
	o, _ := m.store.State().Organisation(m.scope.Organisation)
	return o
}
