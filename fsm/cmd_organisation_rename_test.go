package fsm

import (
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

// TestAdminPermissionsDoNotFollowARename: an admin permission on a permission's name depends on the name at the time when
// the command is applied.
func TestAdminPermissionsDoNotFollowARename(t *testing.T) {
	caller := ID{47}
	rename := byCluster(&UpdatePermission{productionScope, readID, "doc.open", "", nil})
	for _, c := range []struct {
		right string
		body  func(scope Scope) Body
	}{
		{"permission.get", func(s Scope) Body { return &PutGrant{s, "u", "/a", []ID{readID}, nil} }},
		{"permission.get", func(s Scope) Body { return &PutGrant{s, "u", "/a", []ID{writeID, readID}, []ID{editorID}} }},
		{"permission.get", func(s Scope) Body { return &PutRole{s, newID, "printer", "", []ID{writeID, readID}, nil, nil} }},
		{"permission.get", func(s Scope) Body { return &PutRole{s, newID, "editor", "", []ID{readID}, nil, nil} }},
		{"permission.get", func(s Scope) Body { return &PutRole{s, newID, "a\tb", "", []ID{readID}, nil, nil} }}, // the order decides what the error reveals
		{"permission.update", func(s Scope) Body { return &UpdatePermission{s, readID, "", "new", nil} }},
		{"permission.update", func(s Scope) Body { return &UpdatePermission{s, readID, "doc.open", "new", nil} }},
		{"permission.update", func(s Scope) Body { return &UpdatePermission{s, readID, "doc.read", "back", nil} }},
		{"permission.update", func(s Scope) Body { return &UpdatePermission{s, readID, "doc.write", "taken", nil} }},
		{"permission.delete", func(s Scope) Body { return &DeletePermission{s, readID} }},
	} {
		for _, how := range []string{"one batch", "several", "restored"} {
			m := newFixtureWithKeys(t)
			m.must(newKey(builtInScope, caller, ID{}))
			for _, uri := range []string{own("permission", "doc.read"), own("permission", "doc.write")} {
				m.must(&PutGrant{builtInScope, KeyPrincipal(caller), uri, []ID{permissionID(c.right)}, nil})
			}
			m.must(&PutGrant{builtInScope, KeyPrincipal(caller), own("role"), []ID{permissionID("role.update")}, nil})
			asked := [2]string{c.right, own("permission", "doc.read")} // which the key still holds
			late := by(caller, c.body(m.scope), asked)
			want := missing(c.right, own("permission", "doc.open"))
			if how == "one batch" {
				results := m.play(rename, late)
				if results[0].Err != nil || !want.Is(results[1].Err) {
					t.Errorf("%T: %v, %v", late.Body, results[0].Err, results[1].Err)
				}
				continue
			}
			m.mustBy(rename)
			if how == "restored" {
				m.restart()
			}
			m.refuses(late, want)
			m.must(&PutGrant{builtInScope, KeyPrincipal(caller), own("permission", "doc.open"), []ID{permissionID(c.right)}, nil})
			r := m.play(by(caller, c.body(m.scope), asked))[0]
			if r.Err != nil && r.Err.Code == CodePermissionDenied {
				t.Errorf("%T, with the right on the new name: %v", late.Body, r.Err)
			}
		}
	}
}

// TestAdminPermissionsOnNames: these commands need admin permissions on the names of permissions.
func TestAdminPermissionsOnNames(t *testing.T) {
	m := newFixtureWithKeys(t)
	caller := ID{47}
	m.must(newKey(builtInScope, caller, ID{}))
	get := []ID{permissionID("permission.get")}
	m.must(&PutGrant{builtInScope, KeyPrincipal(caller), own("permission", "doc.read"), get, nil})

	// The error names the first admin permission that is missing, in the order of the command.
	m.refuses(by(caller, &PutGrant{m.scope, "u", "/a", []ID{readID, writeID, shareID}, nil}), missing("permission.get", own("permission", "doc.write")))
	m.refuses(by(caller, &PutGrant{m.scope, "u", "/a", []ID{shareID, writeID}, nil}), missing("permission.get", own("permission", "doc.share")))
	m.refuses(by(caller, &PutRole{m.scope, newID, "printer", "", []ID{readID, shareID}, nil, nil}), missing("permission.get", own("permission", "doc.share")))
	// This needs no admin permission, because no permission is named or it does not exist.
	m.mustBy(by(caller, &PutGrant{m.scope, "u", "/a", nil, []ID{editorID}}))
	m.mustBy(by(caller, &PutGrant{m.scope, "u", "/a", []ID{readID}, []ID{editorID}}))
	m.mustBy(by(caller, &PutRole{m.scope, newID, "printer", "", nil, nil, nil}))
	m.refuses(by(caller, &PutGrant{m.scope, "u", "/a", []ID{{77}}, nil}), because(base.PermissionNotFound, ID{77}))
	m.refuses(by(caller, &PutRole{m.scope, ID{98}, "scanner", "", []ID{{77}}, nil, nil}), because(base.PermissionNotFound, ID{77}))
	m.refuses(by(caller, &UpdatePermission{m.scope, ID{77}, "", "", nil}), because(base.PermissionNotFound, ID{77}))
	m.mustBy(by(caller, &DeletePermission{m.scope, ID{77}})) // any number of times
	// Revoking, and describing a role, need no admin permissions on permissions.
	m.mustBy(by(caller, &Revoke{m.scope, "u", "/a", []ID{writeID}, nil}))
	m.mustBy(by(caller, &UpdateRole{m.scope, editorID, "", "again", []ID{writeID}, nil, nil}))

	// The cluster itself needs no admin permissions, and the built-in project has another rule.
	m.must(&PutGrant{m.scope, "u", "/b", []ID{writeID, shareID}, nil})
	m.must(&PutRole{m.scope, ID{98}, "scanner", "", []ID{shareID}, nil, nil})
	m.must(&UpdatePermission{m.scope, shareID, "doc.give", "", nil})
	m.must(&DeletePermission{m.scope, shareID})
	m.must(&PutGrant{builtInScope, KeyPrincipal(emptyKey), own("role"), []ID{permissionID("role.get")}, nil})
	m.mustBy(by(emptyKey, &PutGrant{builtInScope, "u", own("role", "x"), []ID{permissionID("role.get")}, nil}))
}
