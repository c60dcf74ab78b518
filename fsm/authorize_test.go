package fsm

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// TestAuthorize: the key of a command must be valid, must belong to the project, and must hold all
// that the call requires.
func TestAuthorize(t *testing.T) {
	m := newFixtureWithKeys(t)
	put := &PutPermission{m.scope, newID, "doc.print", "", nil}
	elsewhere := Scope{Organisation: m.scope.Organisation, Project: ID{77}}
	for _, c := range []struct {
		command *Command
		want    refusal
	}{
		{by(newID, put), because(base.KeyInvalid)},
		{by(invalidKey, put), because(base.KeyInvalid)},
		{by(deletedKey, put), because(base.KeyInvalid)},
		{by(deletedKey, &PutPermission{Scope{Organisation: m.scope.Organisation, Project: ID{60}}, newID, "doc.print", "", nil}), because(base.KeyInvalid)},
		{by(ID{0, 1}, put), because(base.KeyInvalid)},

		// The key belongs to another project. It does not matter whether the named project exists.
		{by(appKey, &PutPermission{builtInScope, newID, "doc.print", "", nil}), because(base.KeyOfOtherProject)},
		{by(appKey, &PutPermission{elsewhere, newID, "doc.print", "", nil}), because(base.KeyOfOtherProject)},
		{by(appKey, &PutGrant{acmeScope, "u", "/", []ID{readID}, nil}), because(base.KeyOfOtherProject)},
		{by(appKey, &PutPermission{Scope{Organisation: ID{77}, Project: m.scope.Project}, newID, "doc.print", "", nil}), because(base.KeyOfOtherProject)},
		{by(rootID, &PutPermission{acmeScope, newID, "doc.print", "", nil}), because(base.KeyOfOtherProject)},
		{by(rootID, &PutPermission{Scope{Organisation: ID{77}, Project: ID{78}}, newID, "doc.print", "", nil}), because(base.KeyOfOtherProject)},
		{by(acmeKey, put), because(base.KeyOfOtherProject)},
		{by(acmeKey, &DeletePermission{m.scope, readID}), because(base.KeyOfOtherProject)},
		{by(acmeKey, &InvalidateKey{builtInScope, editorKey}), because(base.KeyOfOtherProject)},
		{by(appKey, &UpdateOrganisation{m.scope.Organisation, "mine"}), because(base.KeyOfOtherProject)},
		{by(acmeKey, &UpdateOrganisation{m.scope.Organisation, "mine"}), because(base.KeyOfOtherProject)},
		{by(rootID, &UpdateOrganisation{acmeScope.Organisation, "mine"}), because(base.KeyOfOtherProject)},
		{by(appKey, &CreateProject{Scope{Organisation: m.scope.Organisation, Project: newID}, "mine"}), because(base.KeyOfOtherProject)},
		{by(appKey, &DeleteProject{builtInScope}), because(base.KeyOfOtherProject)},
		{by(appKey, newKey(builtInScope, newID, ID{})), because(base.KeyOfOtherProject)},
		{by(acmeKey, &Sweep{m.scope, 1, true}), because(base.KeyOfOtherProject)},

		// A right is missing.
		{by(emptyKey, put, [2]string{"permission.create", own()}), missing("permission.create", own())},
		{by(viewerKey, put, [2]string{"permission.create", own()}), missing("permission.create", own())},
		{by(editorKey, &UpdateOrganisation{m.scope.Organisation, "mine"}, [2]string{"organisation.update", own()}), missing("organisation.update", own())},
		{by(appKey, put, [2]string{"permission.create", own()}), missing("permission.create", own())},
		{by(appKey, put, [2]string{"permission.create", own("project")}), missing("permission.create", own("project"))},
		{by(appKey, put, [2]string{"permission.create", own("project", "production-2")}), missing("permission.create", own("project", "production-2"))},
		{by(appKey, put, [2]string{"permission.create", own("project", "prod")}), missing("permission.create", own("project", "prod"))},
		{by(editorKey, put, [2]string{"permission.get", own("permission", "a")}, [2]string{"audit.get", own()}), missing("audit.get", own())},
		{by(rootID, put, [2]string{"no.such", own()}), missing("no.such", own())},
		{by(rootID, put, [2]string{"", own()}), missing("", own())},
		{by(rootID, put, [2]string{"owner", own()}), missing("owner", own())},
		{by(rootID, put, [2]string{"permission.get", ManagementURI(acmeScope.Organisation)}), missing("permission.get", ManagementURI(acmeScope.Organisation))},
		{by(rootID, put, [2]string{"permission.get", "/"}), missing("permission.get", "/")},
		{by(rootID, put, [2]string{"permission.get", "/organisation"}), missing("permission.get", "/organisation")},
		{by(rootID, put, [2]string{"permission.get", own() + "0"}), missing("permission.get", own()+"0")},
		{by(rootID, put, [2]string{"permission.get", ""}), missing("permission.get", "")},

		// Only operators may do this.
		{by(acmeKey, &CreateOrganisation{Organisation: newID, Name: "mine", BuiltIn: ID{90}, Project: ID{91}, ProjectName: "p", Key: ID{92}, KeyName: "k"}), because(base.OperatorRequired)},
		{by(editorKey, &DeleteOrganisation{acmeScope.Organisation}), because(base.OperatorRequired)},
		{by(acmeKey, &DeleteOrganisation{acmeScope.Organisation}), because(base.OperatorRequired)},
		{by(acmeKey, &DeleteOrganisation{newID}), because(base.OperatorRequired)},
		{by(invalidKey, &DeleteOrganisation{acmeScope.Organisation}), because(base.KeyInvalid)},
	} {
		m.refuses(c.command, c.want)
	}

	// These are allowed.
	m.mustBy(by(rootID, put, [2]string{"permission.create", own()}, [2]string{"audit.get", own("any", "thing")}))
	m.mustBy(by(editorKey, &DeletePermission{m.scope, newID}, [2]string{"permission.delete", own("permission", "doc.print")}))
	m.mustBy(by(appKey, put, [2]string{"permission.create", own("project", "production")}, [2]string{"principal.assignment.delete", own("project", "production", "resource", "a")}))
	m.mustBy(by(acmeKey, &UpdateOrganisation{acmeScope.Organisation, "ours"}, [2]string{"organisation.update", ManagementURI(acmeScope.Organisation)}))
}

// TestRequiresIsGrouped: every suffix of every requirement counts.
func TestRequiresIsGrouped(t *testing.T) {
	m := newFixtureWithKeys(t)
	m.must(&PutGrant{builtInScope, KeyPrincipal(emptyKey), own("permission", "a"), []ID{permissionID("permission.get")}, nil})
	m.must(&PutGrant{builtInScope, KeyPrincipal(emptyKey), own("permission", "c"), []ID{permissionID("permission.get")}, nil})
	command := func(requires ...Requirement) *Command {
		c := by(emptyKey, &PutPermission{m.scope, newID, "doc.print", "", nil})
		c.Envelope.Requires = requires
		return c
	}
	m.refuses(command(Requirement{"permission.get", own("permission") + "/", []string{"a", "b", "c"}}), missing("permission.get", own("permission", "b")))
	m.refuses(command(
		Requirement{"permission.get", own("permission") + "/", []string{"a", "c"}},
		Requirement{"permission.list", own("permission"), []string{"/a"}},
	), missing("permission.list", own("permission", "a")))
	m.mustBy(command(Requirement{"permission.get", own() + "/permission", []string{"/a", "/c/below", "/a"}}))
}

// TestGrantsInTheBuiltInProject: grants stay within the organisation, and nobody grants what they
// do not hold.
func TestGrantsInTheBuiltInProject(t *testing.T) {
	m := newFixtureWithKeys(t)
	grant := func(uri string, permissions []string, roles ...ID) *PutGrant {
		c := &PutGrant{builtInScope, "u", uri, nil, roles}
		for _, name := range permissions {
			c.Permissions = append(c.Permissions, permissionID(name))
		}
		return c
	}
	may := []string{"principal.assignment.create"}
	m.must(&PutGrant{builtInScope, KeyPrincipal(emptyKey), own(), []ID{permissionID(may[0])}, nil})
	toSelf := func(uri string, permissions []string, roles ...ID) *PutGrant {
		c := grant(uri, permissions, roles...)
		c.Principal = KeyPrincipal(emptyKey)
		return c
	}
	for _, uri := range []string{
		"/", "/organisation", "/*", "/organisation/*", "/*/" + m.scope.Organisation.String(), "/*/*/project", own() + "0", own() + "-",
		"/Organisation/" + m.scope.Organisation.String(), "/organization/" + m.scope.Organisation.String(),
		ManagementURI(acmeScope.Organisation), ManagementURI(acmeScope.Organisation, "project", "default"), "/project/production",
		"/organisation/" + strings.ToUpper(acmeScope.Organisation.String()),
	} {
		m.refuses(by(rootID, grant(uri, may)), because(base.OutsideOrganisation, own(), uri))
		m.refuses(byCluster(grant(uri, may)), because(base.OutsideOrganisation, own(), uri))
	}
	for _, c := range []struct {
		key     ID
		body    *PutGrant
		missing string // a permission, or the role "owner"; "" if it is allowed
	}{
		// With the right to grant alone, nobody makes themselves an owner.
		{emptyKey, toSelf(own(), nil, roleOwner), "owner"},
		{emptyKey, toSelf(own("project", "production"), nil, roleOwner), "owner"},
		{emptyKey, toSelf(own(), nil, roleEditor), "permission.create"},
		{emptyKey, toSelf(own(), nil, roleViewer), "permission.get"},
		{emptyKey, toSelf(own(), []string{"apiKeys.create"}), "apiKeys.create"},
		{emptyKey, toSelf(own(), []string{"principal.assignment.create", "role.get"}), "role.get"},
		{emptyKey, grant(own(), may), ""},
		{emptyKey, grant(own("*"), may), ""},

		{viewerKey, grant(own(), nil, roleViewer), ""},
		{viewerKey, grant(own("role", "x"), []string{"role.get"}), ""},
		{viewerKey, grant(own(), nil, roleEditor), "permission.create"},
		{viewerKey, grant(own(), nil, roleViewer, roleOwner), "owner"},
		{viewerKey, grant(own(), []string{"audit.get"}), "audit.get"},
		{editorKey, grant(own(), nil, roleEditor, roleViewer), ""},
		{editorKey, grant(own(), nil, roleOwner), "owner"},
		{editorKey, grant(own("a", "b"), nil, roleOwner), "owner"},
		{editorKey, grant(own(), []string{"apiKeys.invalidate"}), "apiKeys.invalidate"},
		{rootID, grant(own(), nil, roleOwner), ""},

		// Rights are held on whole segments, and a wildcard counts as text.
		{rootID, grant(own("project", "*"), nil, roleOwner), ""},
	} {
		switch {
		case c.missing == "":
			m.mustBy(by(c.key, c.body))
		case c.missing == RoleOwner:
			m.refuses(by(c.key, c.body), missingOwner(c.body.URI))
		default:
			m.refuses(by(c.key, c.body), missing(c.missing, c.body.URI))
		}
	}

	m.refuses(by(appKey, grant(own("project", "production"), nil, roleOwner)), because(base.KeyOfOtherProject))

	local := ID{47} // a key that may do anything on some URIs
	m.must(newKey(builtInScope, local, ID{}))
	m.must(&PutGrant{builtInScope, KeyPrincipal(local), own("project", "a"), nil, []ID{roleOwner}})
	m.must(&PutGrant{builtInScope, KeyPrincipal(local), own("principal") + "/*", nil, []ID{roleOwner}})
	for uri, allowed := range map[string]bool{
		own("project", "a"):                         true,
		own("project", "a", "resource"):             true,
		own("project", "a") + "/*":                  true,
		own("project", "a") + "/resource/*/x":       true,
		own("principal") + "/*":                     true,
		own("principal") + "/*/x":                   true,
		own("principal", "u"):                       true,
		own("principal"):                            false,
		own("project"):                              false,
		own("project", "b"):                         false,
		own("project", "ab"):                        false,
		own("project") + "/*":                       false,
		own("project") + "/*/resource":              false,
		own() + "/*":                                false,
		own() + "/*/a":                              false,
		own() + "/*/*":                              false,
		own():                                       false,
		own("project", "a") + "-":                   false,
		own("principals", "u"):                      false,
		own("project", EscapeSegment("*"), "a"):     false,
		own("project") + "/" + EscapeSegment("a/b"): false,
	} {
		owner, auditor := by(local, grant(uri, nil, roleOwner)), by(local, grant(uri, []string{"audit.get"}))
		if allowed {
			m.mustBy(owner)
			m.mustBy(auditor)
		} else {
			m.refuses(owner, missingOwner(uri))
			m.refuses(auditor, missing("audit.get", uri))
		}
	}
}

// TestKeyPrincipals: principals that start like API keys must be valid keys of the organisation, in
// any project.
func TestKeyPrincipals(t *testing.T) {
	m := newFixtureWithKeys(t)
	for _, scope := range []Scope{builtInScope, m.scope} {
		uri, permission := own(), permissionID("role.get")
		if scope == m.scope {
			uri, permission = "/a", readID
		}
		for _, principal := range []string{
			"key:", "key:nonsense", "key:" + newID.String(), KeyPrincipal(acmeKey), KeyPrincipal(invalidKey), KeyPrincipal(deletedKey),
			KeyPrincipal(editorKey) + " ", "key:" + strings.ToUpper(ID{0xab}.String()), "key:" + KeyPrincipal(editorKey), KeyPrincipal(ID{}),
		} {
			m.refuses(byCluster(&PutGrant{scope, principal, uri, []ID{permission}, nil}), because(base.PrincipalNoKey, principal))
			m.must(&Revoke{scope, principal, uri, []ID{permission}, nil}) // nothing was granted
		}
		for _, principal := range []string{KeyPrincipal(editorKey), KeyPrincipal(appKey), "KEY:" + newID.String(), "key", "keys:1", editorKey.String()} {
			m.must(&PutGrant{scope, principal, uri, []ID{permission}, nil})
		}
	}
	if k, ok := project.KeyOfPrincipal(KeyPrincipal(editorKey)); !ok || k != editorKey {
		t.Errorf("the key of its principal is %v, %v", k, ok)
	}
}

// TestStrongerRights: the current owner of a name decides which rights are needed, not only the
// call.
func TestStrongerRights(t *testing.T) {
	m := newFixtureWithKeys(t)
	caller := ID{47}
	m.must(newKey(builtInScope, caller, ID{}))
	principal := KeyPrincipal(caller)
	requires := [][2]string{{"role.create", own()}}
	m.must(&PutGrant{builtInScope, principal, own(), []ID{permissionID("role.create"), permissionID("permission.get")}, nil})

	// Creating a role that exists is an update.
	m.refuses(by(caller, &PutRole{m.scope, newID, "editor", "", nil, nil, nil}, requires...), missing("role.update", own("role", editorID.String())))
	m.mustBy(by(caller, &PutRole{m.scope, newID, "printer", "", nil, nil, nil}, requires...))
	m.refuses(by(caller, &PutRole{m.scope, ID{98}, "printer", "", nil, nil, nil}, requires...), missing("role.update", own("role", newID.String())))
	m.must(&PutGrant{builtInScope, principal, own("role", editorID.String()), []ID{permissionID("role.update")}, nil})
	m.mustBy(by(caller, &PutRole{m.scope, ID{98}, "editor", "", []ID{readID}, nil, nil}, requires...))
	// The first role of the batch makes the second command an update.
	results := m.play(by(rootID, &PutRole{m.scope, ID{97}, "boss", "", []ID{writeID}, nil, nil}), by(caller, &PutRole{m.scope, ID{96}, "boss", "", nil, nil, nil}, requires...))
	if results[0].Err != nil || results[1].Err == nil || results[1].Err.Code != CodePermissionDenied {
		t.Errorf("in one batch: %+v, %+v", results[0].Err, results[1].Err)
	}

	// To rename a role takes a right on the new name too. Its URI escapes special characters.
	m.refuses(by(caller, &UpdateRole{m.scope, editorID, "chief", "", nil, nil, nil}), missing("role.update", own("role", "chief")))
	m.refuses(by(caller, &UpdateRole{m.scope, editorID, "../" + editorID.String(), "", nil, nil, nil}), missing("role.update", own()+"/role/..%2F"+editorID.String()))
	m.refuses(by(caller, &UpdateRole{m.scope, editorID, editorID.String() + "/x", "", nil, nil, nil}), missing("role.update", own()+"/role/"+editorID.String()+"%2Fx"))
	m.refuses(by(caller, &UpdateRole{m.scope, editorID, "*", "", nil, nil, nil}), missing("role.update", own()+"/role/%2A"))
	m.refuses(by(caller, &UpdateRole{m.scope, newID, "viewer", "", nil, nil, nil}), missing("role.update", own("role", "viewer")))
	m.mustBy(by(caller, &UpdateRole{m.scope, editorID, "", "again", nil, nil, nil}))
	m.mustBy(by(caller, &UpdateRole{m.scope, editorID, "editor", "again", nil, nil, nil}))
	m.must(&PutGrant{builtInScope, principal, own("role", "chief"), []ID{permissionID("role.update")}, nil})
	m.mustBy(by(caller, &UpdateRole{m.scope, editorID, "chief", "", nil, nil, nil}))

	// The same goes for permissions.
	m.must(&PutGrant{builtInScope, principal, own("permission", "doc.read"), []ID{permissionID("permission.update")}, nil})
	m.refuses(by(caller, &UpdatePermission{m.scope, readID, "doc.open", "", nil}), missing("permission.update", own("permission", "doc.open")))
	m.refuses(by(caller, &UpdatePermission{m.scope, readID, "doc.write", "", nil}), missing("permission.update", own("permission", "doc.write")))
	m.mustBy(by(caller, &UpdatePermission{m.scope, readID, "", "again", nil}))
	m.mustBy(by(caller, &UpdatePermission{m.scope, readID, "doc.read", "again", nil}))
	m.must(&PutGrant{builtInScope, principal, own("permission", "doc.open"), []ID{permissionID("permission.update")}, nil})
	m.mustBy(by(caller, &UpdatePermission{m.scope, readID, "doc.open", "", nil}))
}
