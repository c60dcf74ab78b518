package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

func TestCreateOrganisation(t *testing.T) {
	m := newFixtureWithKeys(t)
	c := &CreateOrganisation{ID{80}, "Bücher & Söhne", ID{81}, ID{82}, "default", ID{83}, "first key", [32]byte{83}}
	command := by(rootID, c)
	command.Envelope.Time = 77
	r := m.mustBy(command)
	if r.Organisation == nil || r.Organisation.ID != c.Organisation || r.Organisation.Name != c.Name || r.Organisation.Created != 77 || r.Organisation.Updated != 77 {
		t.Errorf("it answers %+v", r.Organisation)
	}
	if want := (Key{
		ID: c.Key, Name: "first key", Hash: c.KeyHash, Organisation: c.Organisation, Project: BuiltInProject, ProjectID: c.BuiltIn, Created: 77,
	}); r.Key == nil || *r.Key != want {
		t.Errorf("it answers %+v", r.Key)
	}
	for range 2 {
		o, ok := m.store.State().Organisation(c.Organisation)
		if !ok || o.Name != c.Name || ownerCount(o) != 1 {
			t.Fatalf("there is %+v", o)
		}
		var projects []string
		for p := range o.Projects("") {
			projects = append(projects, fmt.Sprint(p.Name, p.ID[0], " ", p.Created))
		}
		if want := []string{"default82 77", "remit81 77"}; !slices.Equal(projects, want) {
			t.Errorf("its projects are %q", projects)
		}
		root := ManagementURI(o.ID)
		if !o.Holds(KeyPrincipal(c.Key), "organisation.update", root) || m.store.State().IsOperator(c.Key) {
			t.Error("the first key is no owner, or an operator")
		}
		m.restart()
	}
	// The new owner has admin permissions in the new organisation only. The operator who created it has none
	// there.
	scope := Scope{Organisation: c.Organisation, Project: c.Project}
	m.mustBy(by(c.Key, &PutPermission{scope, ID{84}, "doc.read", "", nil}, [2]string{"permission.create", ManagementURI(c.Organisation)}))
	m.refuses(by(c.Key, &PutPermission{m.scope, newID, "doc.print", "", nil}), because(base.KeyOfOtherProject))
	m.refuses(by(rootID, &PutPermission{scope, newID, "doc.print", "", nil}), because(base.KeyOfOtherProject))
}

func TestOrganisationErrors(t *testing.T) {
	m := newFixtureWithKeys(t)
	with := func(change func(c *CreateOrganisation)) *CreateOrganisation {
		c := &CreateOrganisation{ID{80}, "new", ID{81}, ID{82}, "default", ID{83}, "first key", [32]byte{83}}
		change(c)
		return c
	}
	operator := newKey(builtInScope, ID{96}, ID{})
	operator.Operator = true
	m.must(operator)
	for _, c := range []struct {
		body Body
		want refusal
	}{
		{with(func(c *CreateOrganisation) { c.Name = "" }), because(base.NameEmpty, "organisation name")},
		{with(func(c *CreateOrganisation) { c.Name = strings.Repeat("x", 257) }), because(base.NameTooLong, 257)},
		{with(func(c *CreateOrganisation) { c.Name = "a\u202eb" }), because(base.NameInvisible, "U+202E")},
		{with(func(c *CreateOrganisation) { c.ProjectName = "remit" }), because(base.ProjectNameReserved)},
		{with(func(c *CreateOrganisation) { c.ProjectName = "Default" }), because(base.ProjectNameWrong, "Default")},
		{with(func(c *CreateOrganisation) { c.ProjectName = "" }), because(base.ProjectNameWrong, "")},
		{with(func(c *CreateOrganisation) { c.BuiltIn = c.Project }), because(base.ProjectIDsEqual)},
		{with(func(c *CreateOrganisation) { c.Organisation = m.scope.Organisation }), because(base.OrganisationIDTaken, m.scope.Organisation)},
		{with(func(c *CreateOrganisation) { c.Key = acmeKey }), because(base.KeyIDTaken, acmeKey)},
		{with(func(c *CreateOrganisation) { c.KeyHash = hashOf(acmeKey) }), because(base.SecretTaken)},
		{with(func(c *CreateOrganisation) { c.KeyName = "" }), because(base.NameEmpty, "key name")},
		{&UpdateOrganisation{ID{77}, "new"}, because(base.OrganisationNotFound, ID{77})},
		{&UpdateOrganisation{m.scope.Organisation, ""}, because(base.NameEmpty, "organisation name")},
		{&UpdateOrganisation{m.scope.Organisation, "a\tb"}, because(base.NameInvisible, "U+0009")},
		{&DeleteOrganisation{ID{77}}, because(base.OrganisationNotFound, ID{77})},
		{&DeleteOrganisation{m.scope.Organisation}, because(base.HasOperatorKey)},
		{&CreateProject{Scope{Organisation: ID{77}, Project: newID}, "new"}, because(base.OrganisationNotFound)},
		{&CreateProject{Scope{Organisation: m.scope.Organisation, Project: newID}, "remit"}, because(base.ProjectNameReserved, "remit")},
		{&CreateProject{Scope{Organisation: m.scope.Organisation, Project: newID}, "production"}, because(base.ProjectExists, "production")},
		{&CreateProject{Scope{Organisation: m.scope.Organisation, Project: m.scope.Project}, "new"}, because(base.ProjectIDTaken, m.scope.Project)},
		{&CreateProject{Scope{Organisation: m.scope.Organisation, Project: remitID}, "new"}, because(base.ProjectIDTaken, remitID)},
		{&DeleteProject{Scope{Organisation: m.scope.Organisation, Project: newID}}, because(base.ProjectNotFound, newID)},
		{&DeleteProject{Scope{Organisation: ID{77}, Project: m.scope.Project}}, because(base.OrganisationNotFound)},
		{&DeleteProject{Scope{Organisation: m.scope.Organisation, Project: acmeScope.Project}}, because(base.ProjectNotFound)},
		{&DeleteProject{builtInScope}, because(base.ProjectBuiltIn, "remit")},
	} {
		m.refuses(byCluster(c.body), c.want)
	}
	m.refuses(by(ID{96}, &DeleteProject{builtInScope}), because(base.ProjectBuiltIn))
	m.refuses(byCluster(&Init{Cluster: ID{7}, CreateOrganisation: *with(func(*CreateOrganisation) {})}), because(base.ClusterExists))
	// The first command of a cluster may be rejected. It leaves nothing behind.
	empty := &machine{t: t, store: newStore(t)}
	empty.refuses(byCluster(&Init{CreateOrganisation: *with(func(*CreateOrganisation) {})}), because(base.ClusterIDNotNamed))
	empty.refuses(byCluster(&Init{Cluster: ID{7}, CreateOrganisation: *with(func(c *CreateOrganisation) { c.Name = "" })}), because(base.NameEmpty, "organisation name"))
	empty.refuses(byCluster(&Init{Cluster: ID{7}, CreateOrganisation: *with(func(c *CreateOrganisation) { c.KeyName = "" })}), because(base.NameEmpty, "key name"))
	empty.refuses(by(ID{83}, &Init{Cluster: ID{7}, CreateOrganisation: *with(func(*CreateOrganisation) {})}), because(base.KeyInvalid))
}

func TestUpdateOrganisation(t *testing.T) {
	m := newFixtureWithKeys(t)
	c := by(rootID, &UpdateOrganisation{m.scope.Organisation, "renamed"}, [2]string{"organisation.update", own()})
	c.Envelope.Time = 99
	r := m.mustBy(c)
	for range 2 {
		o := m.organisation()
		if o.Name != "renamed" || o.Created != 1 || o.Updated != 99 || r.Organisation.Name != o.Name || r.Organisation.Updated != 99 || r.Organisation.Created != 1 {
			t.Errorf("there is %+v, answered %+v", o, r.Organisation)
		}
		m.restart()
	}
	if !m.allows("usr_1", "/project/456", "doc.read") {
		t.Error("what is in it is gone")
	}
}

// TestDeleteOrganisation: everything in the organisation is gone at once, and nothing else.
func TestDeleteOrganisation(t *testing.T) {
	for _, batched := range []bool{false, true} {
		m := newFixtureWithKeys(t)
		other := newKey(acmeScope, ID{54}, roleViewer)
		acme := []Body{
			other,
			&PutPermission{acmeScope, ID{55}, "doc.read", "", nil},
			&PutGrant{acmeScope, "u", "/", []ID{{55}}, nil},
			&DeletePermission{acmeScope, ID{55}}, // it is being swept
		}
		deletion := &DeleteOrganisation{acmeScope.Organisation}
		if batched { // created, filled and deleted in one batch
			m.apply(append(acme, deletion)...)
		} else {
			for _, body := range append(acme, deletion) {
				m.must(body)
			}
		}
		for range 2 {
			s := m.store.State()
			if _, ok := s.Organisation(acmeScope.Organisation); ok || m.finds(acmeKey) || m.finds(other.ID) {
				t.Error("it is still there")
			}
			if n := len(slices.Collect(s.Organisations(ID{}))); n != 1 {
				t.Errorf("%d organisations are listed", n)
			}
			if n := len(slices.Collect(s.Sweeping())); n != 0 || !s.SweepingKeys() {
				t.Errorf("%d of its projects are to be swept; its keys: %v", n, s.SweepingKeys())
			}
			m.refuses(by(acmeKey, &UpdateOrganisation{acmeScope.Organisation, "back"}), because(base.KeyInvalid))
			m.refuses(byCluster(&PutPermission{acmeScope, newID, "doc.read", "", nil}), because(base.OrganisationNotFound))
			m.refuses(byCluster(deletion), because(base.OrganisationNotFound))
			m.restart()
		}
		if !m.allows("usr_1", "/project/456", "doc.read") || !m.finds(editorKey) {
			t.Error("something of another organisation is gone")
		}
		// A new organisation with the same id is empty.
		m.must(&CreateOrganisation{acmeScope.Organisation, "acme", ID{56}, ID{57}, "default", ID{58}, "first", hashOf(ID{58})})
		m.sweepKeys(1)
		for range 2 {
			o, _ := m.store.State().Organisation(acmeScope.Organisation)
			if m.finds(acmeKey) || m.finds(other.ID) || !m.finds(ID{58}) || o.Holds(KeyPrincipal(acmeKey), "role.get", ManagementURI(o.ID)) {
				t.Error("a key has come back")
			}
			if n := len(slices.Collect(base.Must(o.Project("default")).Permissions(""))); n != 0 {
				t.Errorf("%d permissions have come back", n)
			}
			m.restart()
		}
	}
}

// TestOrganisations: the list is sorted by id.
func TestOrganisations(t *testing.T) {
	m := newFixtureWithKeys(t)
	for i := range 5 {
		id := ID{byte(100 - 10*i)}
		m.must(&CreateOrganisation{id, fmt.Sprint("o", i), ID{id[0], 1}, ID{id[0], 2}, "p", ID{id[0], 3}, "k", [32]byte{id[0]}})
	}
	list := func(after ID) (all []byte) {
		for o := range m.store.State().Organisations(after) {
			all = append(all, o.ID[0])
		}
		return all
	}
	for after, want := range map[ID][]byte{{}: {1, 50, 60, 70, 80, 90, 100}, {60}: {70, 80, 90, 100}, {61}: {70, 80, 90, 100}, {100}: nil} {
		if got := list(after); !slices.Equal(got, want) {
			t.Errorf("behind %v there are %v, want %v", after[0], got, want)
		}
	}
	for range m.store.State().Organisations(ID{}) {
		break
	}
	var names []string
	for p := range m.organisation().Projects("production") {
		names = append(names, p.Name)
	}
	for range m.organisation().Projects("") {
		break
	}
	if !slices.Equal(names, []string{"remit"}) {
		t.Errorf("behind production there are %v", names)
	}
}

// TestDeleteWhatIsSwept: the projects that need sweeps are always existing ones.
func TestDeleteWhatIsSwept(t *testing.T) {
	m := newFixtureWithKeys(t)
	m.must(&DeletePermission{m.scope, readID})
	m.must(&Sweep{m.scope, 1, true})
	m.must(&DeletePermission{m.scope, writeID})
	if !m.store.State().IsSweeping(m.scope) || len(slices.Collect(m.store.State().Keeping())) != 1 {
		t.Fatal("the project is not being swept, or keeps nothing")
	}
	m.must(&DeleteProject{m.scope})
	if s := m.store.State(); s.IsSweeping(m.scope) || len(slices.Collect(s.Sweeping()))+len(slices.Collect(s.Keeping())) > 0 {
		t.Error("a project that is gone is to be swept")
	}
	m.refuses(byCluster(&Sweep{m.scope, 1, true}), because(base.ProjectNotFound))
}

// TestDeletedProjectStaysDeleted: a new project with the name of a deleted one inherits nothing
// from it.
func TestDeletedProjectStaysDeleted(t *testing.T) {
	for _, how := range []string{"one batch", "several", "restored", "swept before", "swept after"} {
		t.Run(how, func(t *testing.T) {
			m := newFixtureWithKeys(t)
			uri := own("project", "production")
			for _, body := range []Body{
				&PutGrant{builtInScope, "u", uri, nil, []ID{roleOwner}},
				&PutGrant{builtInScope, KeyPrincipal(emptyKey), uri + "/resource/*/x", nil, []ID{roleOwner}},
				&PutGrant{builtInScope, "u", own("project", "production-2"), nil, []ID{roleOwner}}, // of others
				&PutGrant{builtInScope, "u", own("project"), nil, []ID{roleViewer}},
				newKey(m.scope, ID{70}, roleViewer),
			} {
				m.must(body)
			}
			again := Scope{Organisation: m.scope.Organisation, Project: newID}
			deletion, creation := &DeleteProject{m.scope}, &CreateProject{again, "production"}
			sweep := func() { m.sweepKeys(3) }
			switch how {
			case "one batch":
				for _, r := range m.apply(deletion, creation) {
					if r.Err != nil {
						t.Fatal(r.Err)
					}
				}
			case "restored":
				m.must(deletion)
				m.restart()
				m.must(creation)
				m.restart()
			case "swept before":
				m.must(deletion)
				sweep()
				m.must(creation)
			default:
				m.must(deletion)
				m.must(creation)
			}
			if how == "swept after" {
				sweep()
			}
			o := m.organisation()
			p := base.Must(o.Project("production"))
			if p.ID != newID || len(slices.Collect(p.Permissions("")))+len(slices.Collect(p.Roles("")))+len(slices.Collect(p.Principals("")))+len(slices.Collect(p.Keys(""))) > 0 {
				t.Error("the new project is not empty")
			}
			if m.finds(appKey) || m.finds(ID{70}) {
				t.Error("a key has come back")
			}
			m.refuses(by(appKey, &PutPermission{again, readID, "doc.read", "", nil}), because(base.KeyInvalid))
			m.refuses(byCluster(&PutGrant{builtInScope, KeyPrincipal(ID{70}), own(), nil, []ID{roleViewer}}), because(base.PrincipalNoKey))
			for _, principal := range []string{"u", KeyPrincipal(appKey), KeyPrincipal(emptyKey)} {
				if o.Holds(principal, "project.delete", uri+"/resource/a/x") {
					t.Errorf("%s has a grant back", principal)
				}
			}
			if !o.Holds("u", "project.delete", own("project", "production-2")) || !o.Holds("u", "role.get", uri) {
				t.Error("the grant on something else is gone")
			}
			// It works like any other.
			m.must(&PutPermission{again, readID, "doc.read", "", nil})
			m.must(newKey(again, ID{71}, ID{}))
			m.must(&PutGrant{builtInScope, KeyPrincipal(ID{71}), uri, nil, []ID{roleOwner}})
			m.must(&PutGrant{builtInScope, KeyPrincipal(ID{71}), own("permission"), []ID{permissionID("permission.get")}, nil})
			m.mustBy(by(ID{71}, &PutGrant{again, "u", "/a", []ID{readID}, nil}, [2]string{"principal.assignment.delete", uri + "/resource/a"}))
			sweep()
			if !m.allows("u", "/a", "doc.read") || !m.finds(ID{71}) {
				t.Error("the sweep took what is alive")
			}
			// The management of the organisation is not affected.
			if _, ok := m.store.State().keys.ids.Get(base.MapKey(appKey)); ok {
				t.Error("the deleted project's key was not swept")
			}
		})
	}
}
