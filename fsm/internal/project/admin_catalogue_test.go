package project

import (
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
)

// TestBuiltIns: logs and snapshots refer to permissions and roles by their place, so the list may
// only grow at its end.
func TestBuiltIns(t *testing.T) {
	want := strings.Fields(`
		permission.create permission.get permission.update permission.delete permission.list
		role.create role.get role.update role.delete role.list
		principal.assignment.create principal.assignment.delete principal.assignment.get principal.assignment.list principal.list
		organisation.get organisation.update project.create project.get project.delete
		apiKeys.create apiKeys.list apiKeys.invalidate usage.get audit.get owner editor viewer auditor group.update`)
	for place, name := range want {
		if BuiltIns[place].name != name {
			t.Errorf("at %d there is %q, was %q", place, BuiltIns[place].name, name)
		}
	}
	if len(BuiltIns) > 64 {
		t.Errorf("%d built-ins do not fit into a set", len(BuiltIns))
	}
	p := base.Must(NewOrganisation(ID{1}, ID{2}, "o", 0, base.MaxLevel).Project(base.BuiltInProject))
	var listed []string
	for name, description := range ManagementPermissions() {
		listed = append(listed, name)
		permission, ok := p.Permission(name)
		if !ok || permission.Description != description || description == "" || int(NumberOf(permission)) != 2*slices.Index(want, name) {
			t.Errorf("%s is %+v", name, permission)
			continue
		}
		if err := base.FirstOf(base.ValidatePermissionName(name), base.ValidateDescription(description)); err != nil {
			t.Error(err)
		}
		if byID, ok := p.Permission(permission.ID.String()); !ok || byID != permission {
			t.Errorf("%s is not found by its id", name)
		}
	}
	if !slices.Equal(listed, append(want[:25:25], want[29:]...)) {
		t.Errorf("the management permissions are %q", listed)
	}
	for range ManagementPermissions() {
		break
	}
	// Stored grants have their ids.
	for name, id := range map[string]string{
		"permission role.get": "16e98f7c-e10d-85fc-be59-a913063eb7bd",
		"role owner":          "46e4cdd2-a775-8634-a3d9-07ba3ae833cb",
	} {
		kind, name, _ := strings.Cut(name, " ")
		if got := builtInID(kind, name).String(); got != id {
			t.Errorf("the id of the %s %s is %s, was %s", kind, name, got, id)
		}
	}
}

// TestAdminPermissionBits compares the bit sets by which admin permissions are checked with the evaluator.
func TestAdminPermissionBits(t *testing.T) {
	p := newBuiltInProject(ID{}, 0)
	rules := ViewOf(p).Evaluator(&Subject{})
	for item := range number(2 * len(BuiltIns)) {
		grant := packed.Make([]number{item})
		for wanted := range p.Permissions("") {
			if got, want := Management.SetIn(grant)&Management.Named[wanted.Name] != 0, rules.Gives(grant, wanted.target()); got != want {
				t.Errorf("number %d gives %s: %t by bits, %t by the evaluator", item, wanted.Name, got, want)
			}
		}
	}
}
