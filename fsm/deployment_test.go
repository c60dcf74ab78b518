package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

var guardedID, payID, clerkID = ID{0x71}, ID{0x72}, ID{0x73}

const (
	docType     = `{"name":"doc","path":"/doc/{id:int}"}`
	invoiceType = `{"name":"invoice","path":"/invoice/{id:int}"}`
)

func typesOf(s Scope, values string, types ...string) *SetResourceTypes {
	return &SetResourceTypes{Scope: s, Types: new(`{"types":[` + strings.Join(types, ",") + `],"request_values":{` + values + `}}`)}
}

// deploying returns a transaction of a deployment.
func deploying(s Scope, name string, changes ...Body) *Transaction {
	return transactionOf(slices.Concat([]Body{&UpdateDeployment{Scope: s, Name: name}}, changes)...)
}

// newTeamsFixture has the deployment docs, and the deployment billing, which uses the role viewer, doc.read and group:staff.
func newTeamsFixture(t *testing.T) *machine {
	m := newFixtureWithKeys(t)
	s := m.scope
	m.must(&PutRole{s, guardedID, "guarded", "", []ID{writeID}, &IncludedRoles{Roles: []ID{viewerID}}, nil})
	m.must(&SetConditions{s, guardedID, []string{"amount <= 500"}})
	m.must(&UpdatePermission{s, shareID, "", "", new(true)})
	m.must(&UpdateRules{Scope: s, Permission: shareID, Add: []RequiredPermission{{ID: readID}}, Reserved: new(true)})
	m.must(&PutPermission{s, payID, "invoice.pay", "", nil})
	m.must(&PutRole{s, clerkID, "clerk", "", []ID{payID}, &IncludedRoles{Roles: []ID{viewerID}}, nil})
	m.must(&PutGroup{s, "group:staff", ""})
	m.must(typesOf(s, `"amount":"int"`, docType, invoiceType))
	editor, viewer, guarded, share := roleDeclaration("editor"), roleDeclaration("viewer"), roleDeclaration("guarded"), permissionDeclaration("doc.share")
	staff := Declaration{Kind: DeclaredGroup, Name: "group:staff"}
	m.must(&UpdateDeployment{Scope: s, Name: "docs", Added: []Declaration{
		permissionDeclaration("doc.read"), permissionDeclaration("doc.write"), share, share.With(SensitivePart), share.With("requires doc.read"),
		{Kind: DeclaredReservation, Name: "doc.share"}, staff, {Kind: DeclaredType, Name: "doc"}, {Kind: DeclaredRequestValue, Name: "amount"},
		editor, editor.With("permission doc.read"), editor.With("permission doc.write"), viewer, viewer.With("permission doc.read"),
		guarded, guarded.With("permission doc.write"), guarded.With("role viewer"), guarded.With("if amount <= 500"),
	}})
	clerk := roleDeclaration("clerk")
	m.must(&UpdateDeployment{Scope: s, Name: "billing", Added: []Declaration{
		permissionDeclaration("invoice.pay"), clerk, clerk.With("permission invoice.pay"), clerk.With("role viewer"),
		viewer.With(UsedPart), staff.With(UsedPart), {Kind: DeclaredType, Name: "invoice"},
	}})
	return m
}

func TestDeclaredDefinitionsHaveOneWriter(t *testing.T) {
	t.Parallel()
	s := newTeamsFixture(t).scope
	includes := func(roles ...ID) *IncludedRoles { return &IncludedRoles{Roles: roles} }
	stranger := &PutPermission{s, newID, "other", "", nil}
	emptyEditor := &UpdateRole{s, editorID, "", "", nil, nil, nil}
	unrequire := &UpdateRules{Scope: s, Permission: shareID, Remove: []RequiredPermission{{ID: readID}}}
	dropViewer := &UpdateDeployment{Scope: s, Name: "docs", Dropped: []Declaration{roleDeclaration("guarded").With("role viewer")}}
	dropWrite := &UpdateDeployment{Scope: s, Name: "docs", Dropped: []Declaration{roleDeclaration("editor").With("permission doc.write")}}
	renameViewer := &UpdateRole{s, viewerID, "reader", "", nil, nil, nil}
	releaseViewer := func(added ...Declaration) Body {
		return &UpdateDeployment{Scope: s, Name: "docs", Dropped: []Declaration{roleDeclaration("viewer")}, Added: added}
	}
	undeleteShare := func(rules *PermissionRules) Body {
		return &UndeletePermission{Scope: s, ID: shareID, Name: "doc.share", Sensitive: true, Rules: rules}
	}
	// All commands but the last must succeed. The last one is accepted if there is no problem.
	for name, c := range map[string]struct {
		commands []Body
		problem  *base.Problem
	}{
		"add a permission":         {[]Body{&UpdateRole{s, viewerID, "", "", []ID{readID, writeID}, nil, nil}}, base.DeclaredChange},
		"add one by creating":      {[]Body{&PutRole{s, newID, "viewer", "", []ID{writeID}, nil, nil}}, base.DeclaredChange},
		"add an include":           {[]Body{&UpdateRole{s, editorID, "", "", nil, includes(clerkID), nil}}, base.DeclaredChange},
		"narrow":                   {[]Body{emptyEditor}, nil},
		"undo the narrowing":       {[]Body{emptyEditor, &UpdateRole{s, editorID, "", "", []ID{readID, writeID}, nil, nil}}, nil},
		"remove a condition":       {[]Body{&SetConditions{s, guardedID, nil}}, base.DeclaredChange},
		"loosen a condition":       {[]Body{&SetConditions{s, guardedID, []string{"amount <= 501"}}}, base.DeclaredChange},
		"tighten and restore one":  {[]Body{&SetConditions{s, guardedID, []string{"amount <= 5"}}, &SetConditions{s, guardedID, []string{"amount <= 500"}}}, nil},
		"remove one's own":         {[]Body{&SetConditions{s, editorID, []string{"amount <= 5"}}, &SetConditions{s, editorID, nil}}, nil},
		"rename a role":            {[]Body{&UpdateRole{s, editorID, "writer", "", nil, nil, nil}}, base.DeclaredName},
		"rename a permission":      {[]Body{&UpdatePermission{s, writeID, "doc.edit", "", nil}}, base.DeclaredName},
		"split a permission":       {[]Body{&SplitPermission{Scope: s, ID: newID, Name: "doc.purge", Like: writeID}}, base.DeclaredName},
		"rename to a deleted one":  {[]Body{stranger, &DeletePermission{s, payID}, &UpdatePermission{s, newID, "invoice.pay", "", nil}}, base.DeclaredName},
		"rename what is only used": {[]Body{releaseViewer(), renameViewer}, base.DeclaredName},
		"rename what is released":  {[]Body{releaseViewer(roleDeclaration("viewer").With(ReleasedPart)), renameViewer}, nil},
		"delete a used role":       {[]Body{&DeleteRole{s, viewerID}}, nil},
		"create a role again":      {[]Body{&DeleteRole{s, guardedID}, &PutRole{s, newID, "guarded", "", []ID{writeID}, nil, nil}}, base.DeclaredChange},
		"create a permission":      {[]Body{&DeletePermission{s, shareID}, &PutPermission{s, newID, "doc.share", "", nil}}, base.DeclaredChange},
		"undelete a role":          {[]Body{&DeleteRole{s, guardedID}, &UndeleteRole{s, guardedID, "guarded", ""}}, nil},
		"undelete a wider role":    {[]Body{&DeleteRole{s, guardedID}, dropViewer, &UndeleteRole{s, guardedID, "guarded", ""}}, base.DeclaredChange},
		"undelete into a role":     {[]Body{&DeleteRole{s, viewerID}, dropViewer, &UndeleteRole{s, viewerID, "viewer", ""}}, base.DeclaredChange},
		"undelete a dropped part":  {[]Body{&DeletePermission{s, writeID}, dropWrite, &UndeletePermission{Scope: s, ID: writeID, Name: "doc.write"}}, base.DeclaredChange},
		"undelete with rules":      {[]Body{&DeletePermission{s, shareID}, undeleteShare(&PermissionRules{[]RequiredPermission{{ID: readID}}, true})}, nil},
		"undelete without them":    {[]Body{&DeletePermission{s, shareID}, undeleteShare(&PermissionRules{Reserved: true})}, base.DeclaredChange},
		"remove a requirement":     {[]Body{unrequire}, base.DeclaredChange},
		"remove one's own rule": {[]Body{
			&UpdateRules{Scope: s, Permission: shareID, Add: []RequiredPermission{{ID: payID}}},
			&UpdateRules{Scope: s, Permission: shareID, Remove: []RequiredPermission{{ID: payID}}},
		}, nil},
		"lift the reservation":   {[]Body{&UpdateRules{Scope: s, Permission: shareID, Reserved: new(false)}}, base.DeclaredChange},
		"make it harmless":       {[]Body{&UpdatePermission{s, shareID, "", "", new(false)}}, base.DeclaredChange},
		"drop a type":            {[]Body{typesOf(s, `"amount":"int"`, docType)}, base.DeclaredChange},
		"drop all types":         {[]Body{&SetResourceTypes{Scope: s, Types: new("")}}, base.DeclaredChange},
		"change a request value": {[]Body{typesOf(s, `"amount":"text"`, docType, invoiceType)}, base.DeclaredChange},
		"add a type":             {[]Body{typesOf(s, `"amount":"int"`, docType, invoiceType, `{"name":"x","path":"/x"}`)}, nil},

		"its deployment widens":     {[]Body{deploying(s, "docs", &UpdateRole{s, viewerID, "", "", []ID{readID, writeID}, nil, nil}, unrequire)}, nil},
		"its deployment drops":      {[]Body{deploying(s, "billing", &DeleteRole{s, clerkID}, typesOf(s, `"amount":"int"`, docType))}, nil},
		"the next command does not": {[]Body{deploying(s, "docs"), unrequire}, base.DeclaredChange},
		"another narrows":           {[]Body{deploying(s, "billing", emptyEditor)}, base.DeclaredByOther},
		"another deletes":           {[]Body{deploying(s, "billing", &DeletePermission{s, writeID})}, base.DeclaredByOther},
		"another drops a type":      {[]Body{deploying(s, "billing", typesOf(s, `"amount":"int"`, invoiceType))}, base.DeclaredChange},
		"another declares it":       {[]Body{&UpdateDeployment{Scope: s, Name: "new", Added: []Declaration{roleDeclaration("viewer")}}}, base.DeclaredByOther},
		"a used role is dropped":    {[]Body{deploying(s, "docs", &DeleteRole{s, viewerID})}, base.DeclaredInUse},
		"a used group is dropped":   {[]Body{deploying(s, "docs", &DeleteGroup{s, "group:staff", false})}, base.DeclaredInUse},
		"after the retirement":      {[]Body{&UpdateDeployment{Scope: s, Name: "docs", Deleted: true}, unrequire}, nil},
		"an invalid name":           {[]Body{&UpdateDeployment{Scope: s, Name: "Docs"}}, base.DeploymentInvalid},
		"NULs that look like limits": {[]Body{
			&UpdateDeployment{Scope: s, Name: "docs", Added: []Declaration{roleDeclaration("a\x00b\x00c")}},
		}, base.DeploymentInvalid},
		"an invalid declaration": {[]Body{&UpdateDeployment{Scope: s, Name: "docs", Added: []Declaration{roleDeclaration("a\x00b")}}}, base.DeploymentInvalid},
	} {
		t.Run(name, func(t *testing.T) {
			m := newTeamsFixture(t)
			last := len(c.commands) - 1
			for _, body := range c.commands[:last] {
				m.must(body)
			}
			m.restart()
			if c.problem == nil {
				m.must(c.commands[last])
			} else {
				m.refuses(byCluster(c.commands[last]), because(c.problem))
			}
		})
	}
}

func TestDeclarationsFollowARename(t *testing.T) {
	m := newFixture(t)
	declared := func(role, permission string) []Declaration {
		return []Declaration{
			{Kind: "grant", Name: permission, Principal: "anna", Resource: "/a"},
			{Kind: "grant", Name: "viewer", Principal: "anna", Resource: "/a"}, // of a permission with that name
			{Kind: "grant", Name: role, Principal: "ben", Resource: "/a", IsRole: true},
			{Kind: DeclaredLimitedLink, Name: "/a", Resource: "/b", HoldersOf: permission, UpTo: role},
			{Kind: DeclaredLimitedLink, Name: "/a", Resource: "/c", HoldersOf: "viewer", UpTo: "doc.read"}, // of the other kinds
			permissionDeclaration(permission).With(ReleasedPart),
			roleDeclaration("other").With(PermissionPart + permission), roleDeclaration("other").With(IncludePart + role),
			roleDeclaration(role).With(ReleasedPart), roleDeclaration(role).With(UsedPart),
		}
	}
	m.must(&UpdateDeployment{Scope: m.scope, Name: "docs", Added: declared("viewer", "doc.read")})
	m.must(&UpdateRole{m.scope, viewerID, "watcher", "", nil, nil, nil})
	m.must(&UpdatePermission{m.scope, readID, "doc.see", "", nil})
	if got := slices.Collect(m.project().Deployment("docs").Declarations("")); !slices.Equal(got, declared("watcher", "doc.see")) {
		t.Errorf("the deployment has %+v", got)
	}
}

func TestDeploymentRecordsItsAuthor(t *testing.T) {
	m := newTeamsFixture(t)
	before := m.store.State().Bytes()
	version := FilesVersion{PolicyDigest: "p", MappingDigest: "m"}
	m.mustBy(by(editorKey, &UpdateDeployment{Scope: m.scope, Name: "new", Version: &version, Added: []Declaration{roleDeclaration("x")}}))
	m.must(&UpdateDeployment{Scope: m.scope, Name: "new"})
	key, _ := m.store.State().keys.ids.Get(base.MapKey(editorKey))
	if d := m.project().Deployment("new"); d.FilesVersion != version || d.Author != key.Name || d.Len() != 1 {
		t.Errorf("the record is %+v", d)
	}
	m.must(&UpdateDeployment{Scope: m.scope, Name: "new", Deleted: true})
	if after := m.store.State().Bytes(); after != before {
		t.Errorf("the usage has gone from %d to %d bytes", before, after)
	}
	for i := len(m.project().Deployments()); i < project.MaxDeployments; i++ {
		m.must(&UpdateDeployment{Scope: m.scope, Name: fmt.Sprint("team", i)})
	}
	m.refuses(byCluster(&UpdateDeployment{Scope: m.scope, Name: "new"}), because(base.TooManyDeployments))
}

func TestDeclarationsOfLevel33AreMigrated(t *testing.T) {
	m := newFixtureAt(t, base.LevelOfMappings)
	s := m.scope
	m.must(typesOf(s, `"amount":"int"`, docType))
	m.must(transactionOf(cursorsOfLevel33(s, `display_name false "" "" "" "enforce_types"
display_name false "" "" "" "types"
grant true "group:staff" "/a b" "editor" "until 2099-01-31T00:00:00Z"
role false "" "" "viewer" ""
role false "" "" "viewer" "permission doc.read"
`)...))
	want := []Declaration{
		{Kind: DeclaredEnforcement},
		{Kind: "grant", Name: "editor", Part: "until 2099-01-31T00:00:00Z", Principal: "group:staff", Resource: "/a b", IsRole: true},
		{Kind: DeclaredGroup, Name: "group:staff", Part: UsedPart}, permissionDeclaration("doc.read").With(UsedPart),
		{Kind: DeclaredRequestValue, Name: "amount"}, roleDeclaration("editor").With(UsedPart),
		roleDeclaration("viewer"), roleDeclaration("viewer").With("permission doc.read"), {Kind: DeclaredType, Name: "doc"},
	}
	requireDefault := func(all []*Deployment) {
		t.Helper()
		if got := slices.Collect(all[0].Declarations("")); all[0].Name != DefaultDeployment || !slices.Equal(got, want) {
			t.Errorf("%s has %+v", all[0].Name, got)
		}
	}
	all, err := m.project().MigratedDeployments()
	if err != nil {
		t.Fatal(err)
	}
	requireDefault(all)
	other := &UpdateDeployment{Scope: s, Name: "other"}
	m.refuses(byCluster(other), because(base.LevelTooLow))
	m.must(&RaiseLevel{base.LevelOfDeployments})
	m.refuses(byCluster(&UpdateDeployment{Scope: s, Name: "other", Added: []Declaration{roleDeclaration("viewer")}}), because(base.DeclaredByOther))
	m.must(other)
	m.restart()
	requireDefault(m.project().Deployments())
	if names := slices.Collect(m.project().CursorNames()); len(names) != 1 || m.project().Cursor(names[0]) != "2" {
		t.Errorf("the cursors are %q, but that release's remit deploy must find only a header that it rejects", names)
	}
	m.must(&UpdateDeployment{Scope: s, Name: "other", Deleted: true})
	m.must(&UpdateDeployment{Scope: s, Name: DefaultDeployment, Deleted: true})
	if m.project().IsDeployedTo() {
		t.Error("a retired deployment has come back")
	}
}

func FuzzDeclarationsOfLevel33(f *testing.F) {
	f.Add(`role false "" "" "viewer" "if note = \"a b\""` + "\n")
	f.Add("role false")
	f.Add(`role false "" "" "a\x00b" ""` + "\n")
	f.Fuzz(func(t *testing.T, lines string) {
		m := newFixture(t)
		m.apply(cursorsOfLevel33(m.scope, lines)...)
		_, unreadable := m.project().MigratedDeployments()
		if r := m.apply(&UpdateDeployment{Scope: m.scope, Name: "other"})[0]; (r.Err == nil) != (unreadable == nil) {
			t.Errorf("the migration comes to %v, and its preview to %v", r.Err, unreadable)
		}
		m.restart()
	})
}

func TestDeletedUserIsStoppedWhereAFileCanGrant(t *testing.T) {
	for name, c := range map[string]struct {
		deploy    func(Scope) []Body
		isStopped bool
	}{
		"no deployment":   {func(Scope) []Body { return nil }, false},
		"a deployment":    {func(s Scope) []Body { return []Body{deploying(s, "docs")} }, true},
		"one of level 33": {func(s Scope) []Body { return cursorsOfLevel33(s, "") }, true},
	} {
		t.Run(name, func(t *testing.T) {
			m := newFixtureWithKeys(t)
			for _, body := range c.deploy(m.scope) {
				m.must(body)
			}
			m.must(m.provider("corp", withSCIM))
			m.mustBy(by(emptyKey, m.push(1, "anna")))
			m.mustBy(by(emptyKey, &DeletePushed{m.scope.Organisation, ID{1}, false}))
			m.must(&PutGrant{m.scope, "corp/anna", "/books", nil, []ID{viewerID}})
			if m.allows("corp/anna", "/books", "doc.read") == c.isStopped {
				t.Errorf("the leaver is stopped: %t", !c.isStopped)
			}
			m.mustBy(by(emptyKey, m.push(2, "anna")))
			if !m.allows("corp/anna", "/books", "doc.read") {
				t.Error("she is still stopped after her return")
			}
		})
	}
}
