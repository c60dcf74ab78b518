package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

// TestRefusals gives each command everything that it can be refused for.
func TestRefusals(t *testing.T) {
	scope := newFixture(t).scope
	elsewhere := Scope{Organisation: scope.Organisation, Project: ID{77}}
	unknown := Scope{Organisation: ID{77}, Project: scope.Project}
	long := strings.Repeat("x", 300)
	for _, c := range []struct {
		body Body
		want refusal
	}{
		{&Init{Cluster: ID{5}}, because(base.ClusterExists)},

		{&PutPermission{elsewhere, newID, "doc.print", "", nil}, because(base.ProjectNotFound, elsewhere.Project)},
		{&PutPermission{unknown, newID, "doc.print", "", nil}, because(base.OrganisationNotFound)},
		{&PutPermission{Scope{}, newID, "doc.print", "", nil}, because(base.OrganisationNotFound)},
		{&PutPermission{scope, newID, "", "", nil}, because(base.PermissionNameEmpty)},
		{&PutPermission{scope, newID, "doc print", "", nil}, because(base.PermissionNameWrong, "doc print")},
		{&PutPermission{scope, newID, long, "", nil}, because(base.NameTooLong, 300)},
		{&PutPermission{scope, newID, "check", "", nil}, because(base.PermissionNameReserved, "check")},
		{&PutPermission{scope, newID, "doc.print", strings.Repeat("x", 5000), nil}, because(base.DescriptionTooLong, 5000)},
		{&PutPermission{scope, newID, "doc.read", "\xff", nil}, because(base.DescriptionNotUTF8)},
		{&PutPermission{scope, readID, "doc.print", "", nil}, because(base.IdTaken, readID)},

		{&UpdatePermission{elsewhere, readID, "doc.print", "", nil}, because(base.ProjectNotFound, elsewhere.Project)},
		{&UpdatePermission{scope, newID, "doc.print", "", nil}, because(base.PermissionNotFound, newID)},
		{&UpdatePermission{scope, editorID, "doc.print", "", nil}, because(base.PermissionNotFound, editorID)},
		{&UpdatePermission{scope, readID, "doc.write", "", nil}, because(base.PermissionExists, "doc.write")},
		{&UpdatePermission{scope, readID, "doc/print", "", nil}, because(base.PermissionNameWrong, "doc/print")},
		{&UpdatePermission{scope, readID, "", strings.Repeat("x", 5000), nil}, because(base.DescriptionTooLong, 5000)},

		{&DeletePermission{elsewhere, readID}, because(base.ProjectNotFound, elsewhere.Project)},

		{&PutRole{elsewhere, newID, "printer", "", nil, nil, nil}, because(base.ProjectNotFound, elsewhere.Project)},
		{&PutRole{scope, newID, "", "", nil, nil, nil}, because(base.NameEmpty, "role name")},
		{&PutRole{scope, newID, "a\u200bb", "", nil, nil, nil}, because(base.NameInvisible, "U+200B")},
		{&PutRole{scope, newID, newID.String(), "", nil, nil, nil}, because(base.NameLikeID, newID)},
		{&PutRole{scope, newID, "printer", "\xff", nil, nil, nil}, because(base.DescriptionNotUTF8)},
		{&PutRole{scope, newID, "printer", "", []ID{readID, newID}, nil, nil}, because(base.PermissionNotFound, newID)},
		{&PutRole{scope, newID, "editor", "", []ID{viewerID}, nil, nil}, because(base.PermissionNotFound, viewerID)},
		{&PutRole{scope, newID, "printer", "", make([]ID, MaxRolePermissions+1), nil, nil}, because(base.RoleTooLarge, 1001, 1000)},
		{&PutRole{scope, editorID, "printer", "", nil, nil, nil}, because(base.IdTaken, editorID)},

		{&UpdateRole{elsewhere, editorID, "", "", nil, nil, nil}, because(base.ProjectNotFound, elsewhere.Project)},
		{&UpdateRole{scope, newID, "printer", "", nil, nil, nil}, because(base.RoleNotFound, newID)},
		{&UpdateRole{scope, readID, "printer", "", nil, nil, nil}, because(base.RoleNotFound, readID)},
		{&UpdateRole{scope, editorID, "viewer", "", nil, nil, nil}, because(base.RoleExists, "viewer")},
		{&UpdateRole{scope, editorID, "\t", "", nil, nil, nil}, because(base.NameInvisible, "U+0009")},
		{&UpdateRole{scope, editorID, "", strings.Repeat("x", 5000), nil, nil, nil}, because(base.DescriptionTooLong, 5000)},
		{&UpdateRole{scope, editorID, "", "", []ID{newID}, nil, nil}, because(base.PermissionNotFound, newID)},
		{&UpdateRole{scope, editorID, "", "", make([]ID, MaxRolePermissions+1), nil, nil}, because(base.RoleTooLarge, 1001)},

		{&DeleteRole{unknown, editorID}, because(base.OrganisationNotFound)},

		{&PutGrant{elsewhere, "usr_1", "/a", []ID{readID}, nil}, because(base.ProjectNotFound, elsewhere.Project)},
		{&PutGrant{scope, "usr_1", "/a", nil, nil}, because(base.RightsNotNamed)},
		{&PutGrant{scope, "", "/a", []ID{readID}, nil}, because(base.NameEmpty, "principal")},
		{&PutGrant{scope, "usr\u202e", "/a", []ID{readID}, nil}, because(base.NameInvisible, "U+202E")},
		{&PutGrant{scope, long, "/a", []ID{readID}, nil}, because(base.NameTooLong, 300)},
		{&PutGrant{scope, "usr_1", "a", []ID{readID}, nil}, because(base.UriWrong, "a")},
		{&PutGrant{scope, "usr_1", "/a//b", []ID{readID}, nil}, because(base.UriWrong, "/a//b")},
		{&PutGrant{scope, "usr_1", "/a/b*", []ID{readID}, nil}, because(base.UriWrong, "/a/b*")},
		{&PutGrant{scope, "usr_1", "/a/..", []ID{readID}, nil}, because(base.UriWrong, "/a/..")},
		{&PutGrant{scope, "usr_1", "/a", []ID{readID, newID}, nil}, because(base.PermissionNotFound, newID)},
		{&PutGrant{scope, "usr_1", "/a", []ID{editorID}, nil}, because(base.PermissionNotFound, editorID)},
		{&PutGrant{scope, "usr_1", "/a", []ID{readID}, []ID{editorID, newID}}, because(base.RoleNotFound, newID)},
		{&PutGrant{scope, "usr_1", "/a", nil, []ID{readID}}, because(base.RoleNotFound, readID)},

		{&Revoke{elsewhere, "usr_1", "/project/456", []ID{shareID}, nil}, because(base.ProjectNotFound, elsewhere.Project)},
		{&Revoke{scope, "usr_1", "/project/456", nil, nil}, because(base.RightsNotNamed)},
		{&Revoke{scope, "", "/project/456", []ID{shareID}, nil}, because(base.NameEmpty, "principal")},
		{&Revoke{scope, "usr_1", "/project//456", []ID{shareID}, nil}, because(base.UriWrong, "/project//456")},
		{&Revoke{scope, "usr_1", "/project/456", []ID{shareID, newID}, nil}, because(base.PermissionNotFound, newID)},
		{&Revoke{scope, "usr_1", "/project/456", []ID{shareID}, []ID{newID}}, because(base.RoleNotFound, newID)},

		{&Sweep{elsewhere, 10, true}, because(base.ProjectNotFound, elsewhere.Project)},
	} {
		t.Run(strings.TrimPrefix(fmt.Sprintf("%T/%v", c.body, c.want), "*fsm."), func(t *testing.T) {
			newFixture(t).refuses(byCluster(c.body), c.want)
		})
	}
}
