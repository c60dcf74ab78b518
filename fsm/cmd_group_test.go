package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func (m *machine) group(name string, members ...string) {
	m.t.Helper()
	m.must(&PutGroup{m.scope, name, ""})
	for chunk := range slices.Chunk(members, MaxCallMembers) {
		m.must(&AddMembers{m.scope, name, chunk})
	}
}

func (m *machine) mayRead(principal, uri string, groups ...string) bool {
	m.t.Helper()
	d, err := m.project().CheckUsing(Subject{Principal: principal, Groups: groups}, []string{uri}, []string{"doc.read"}, nil)
	if err != nil {
		m.t.Fatal(err)
	}
	return d.Passed
}

// TestDeletedGroup: a large group ends at once, and nothing of it comes back while it is being removed.
func TestDeletedGroup(t *testing.T) {
	m := newFixture(t)
	var members []string
	for i := range 2500 {
		members = append(members, fmt.Sprint("usr_", i))
	}
	m.group("group:all", members...)
	m.group("group:staff", "group:all")
	m.must(&PutGrant{m.scope, "group:all", "/handbook", []ID{readID}, nil})
	m.must(&PutGrant{m.scope, "group:staff", "/rules", []ID{readID}, nil})
	if !m.mayRead("usr_7", "/handbook") || !m.mayRead("usr_7", "/rules") {
		t.Fatal("a member does not have what its groups have")
	}
	m.must(&DeleteGroup{m.scope, "group:all", false})
	for range 2 {
		if m.mayRead("usr_7", "/handbook") || m.mayRead("group:all", "/handbook") || m.mayRead("other", "/handbook", "group:all") || m.mayRead("usr_7", "/rules") {
			t.Error("the group still gives something")
		}
		p := m.project()
		if _, ok := p.Group("group:all"); ok || len(slices.Collect(p.Members("group:all", ""))) > 0 || len(slices.Collect(p.Members("group:staff", ""))) > 0 ||
			len(slices.Collect(p.GroupsOf("usr_2499", ""))) > 0 || slices.Contains(slices.Collect(p.Principals("")), "group:all") {
			t.Error("the group is still in lists")
		}
		for _, body := range []Body{
			&PutGroup{m.scope, "group:all", ""}, &PutGrant{m.scope, "group:all", "/a", []ID{readID}, nil}, &AddMembers{m.scope, "group:staff", []string{"group:all"}},
		} {
			m.refuses(byCluster(body), because(base.GroupBeingDeleted, "group:all"))
		}
		m.restart()
	}
	for steps := 0; m.store.State().IsSweeping(m.scope); steps++ {
		m.must(&Sweep{m.scope, 1000, false})
		if steps > 3 {
			t.Fatal("the sweep does not end")
		}
	}
	m.group("group:all", "usr_7")
	if m.mayRead("usr_7", "/handbook") || m.mayRead("usr_7", "/rules") {
		t.Error("the new group has what the old one had")
	}
	if usage := base.Must(m.store.State().Organisation(m.scope.Organisation)).Usage(); usage != recount(base.Must(m.store.State().Organisation(m.scope.Organisation))) {
		t.Errorf("the usage is %+v", usage)
	}
}

// TestLastGroupDeleted: a node that loads a snapshot with nothing but the rest of a group goes on like the others.
func TestLastGroupDeleted(t *testing.T) {
	for _, restarted := range []bool{false, true} {
		m := newFixture(t)
		for _, name := range []string{"group:a", "group:b"} {
			var members []string
			for i := range 1500 {
				members = append(members, fmt.Sprint("usr ", name, i))
			}
			m.group(name, members...)
		}
		m.must(&DeleteGroup{m.scope, "group:a", false})
		m.must(&DeleteGroup{m.scope, "group:b", false})
		if restarted {
			m.restart()
		}
		m.group("group:c", "u")
		m.must(&Sweep{m.scope, 1000, false})
		if n := deletedGroupCount(m.project()); n != 1 {
			t.Errorf("%d groups are still being deleted", n)
		}
	}
}

// TestDeletingTakesAway: whoever deletes a group needs the admin permission to revoke what it has.
func TestDeletingTakesAway(t *testing.T) {
	m := newFixtureWithKeys(t)
	m.group("group:eng", "usr_1")
	m.must(&PutGrant{m.scope, "group:eng", "/a", []ID{readID}, nil})
	m.refuses(by(viewerKey, &DeleteGroup{m.scope, "group:eng", false}), because(base.PermissionMissing, "principal.assignment.delete"))
	m.must(&DeleteGroup{m.scope, "group:eng", false})
	// Grants to a group that was never created end, too.
	m.must(&PutGrant{m.scope, "group:idp", "/a", []ID{readID}, nil})
	m.must(&DeleteGroup{m.scope, "group:idp", false})
	if m.mayRead("zoe", "/a", "group:idp") {
		t.Error("a group that was deleted still gives something")
	}
}

// TestGroupLimits_Long: groups are not their own members, and neither too deep nor too many.
func TestGroupLimits_Long(t *testing.T) {
	testsize.Slow(t)
	m := newFixture(t)
	for i := range MaxGroupDepth + 2 {
		m.group(fmt.Sprint("group:", i))
	}
	// From both ends, so that the last membership joins two long chains.
	half := MaxGroupDepth / 2
	for i := range MaxGroupDepth - 1 {
		if i != half {
			m.must(&AddMembers{m.scope, fmt.Sprint("group:", i), []string{fmt.Sprint("group:", i+1)}})
		}
	}
	m.must(&AddMembers{m.scope, fmt.Sprint("group:", half), []string{fmt.Sprint("group:", half+1)}})
	last, next := fmt.Sprint("group:", MaxGroupDepth-1), fmt.Sprint("group:", MaxGroupDepth)
	m.refuses(byCluster(&AddMembers{m.scope, last, []string{next}}), because(base.GroupTooDeep, next, last, MaxGroupDepth+1, MaxGroupDepth))
	m.refuses(byCluster(&AddMembers{m.scope, next, []string{"group:0"}}), because(base.GroupTooDeep, "group:0", next, MaxGroupDepth+1, MaxGroupDepth))
	m.must(&AddMembers{m.scope, last, []string{"usr_1"}})
	m.must(&PutGrant{m.scope, "group:0", "/top", []ID{readID}, nil})
	if !m.mayRead("usr_1", "/top") {
		t.Error("the deepest member does not have what the highest group has")
	}
	for _, member := range []string{"group:0", "group:3"} {
		m.refuses(byCluster(&AddMembers{m.scope, "group:3", []string{"usr_9", member}}), because(base.GroupInItself, member, "group:3"))
	}
	if m.mayRead("usr_9", "/top") {
		t.Error("a call that failed added a member")
	}

	many := make([]string, MaxCallMembers+1)
	for i := range many {
		many[i] = fmt.Sprint("usr_", i)
	}
	m.refuses(byCluster(&AddMembers{m.scope, "group:0", many}), because(base.MembersNotNamed, len(many), MaxCallMembers))
	m.refuses(byCluster(&RemoveMembers{m.scope, "group:0", nil}), because(base.MembersNotNamed, 0, MaxCallMembers))
	m.refuses(byCluster(&PutGroup{m.scope, "eng", ""}), because(base.GroupNameWrong, "eng", GroupPrefix))
	m.refuses(byCluster(&PutGroup{m.scope, "group:", ""}), because(base.GroupNameWrong, "group:", GroupPrefix))
	m.refuses(byCluster(&PutGroup{Scope{Organisation: m.scope.Organisation, Project: remitID}, "group:eng", ""}), because(base.GroupsInBuiltIn, BuiltInProject))

	var bodies []Body
	for i := range MaxMemberships {
		bodies = append(bodies, &PutGroup{m.scope, fmt.Sprint("group:x", i), ""}, &AddMembers{m.scope, fmt.Sprint("group:x", i), []string{"busy"}})
	}
	m.apply(bodies...)
	m.refuses(byCluster(&AddMembers{m.scope, "group:0", []string{"busy"}}), because(base.TooManyMemberships, "busy", MaxMemberships))

	asserted := slices.Repeat([]string{"group:x1"}, MaxSubjectGroups)
	if m.mayRead("other", "/top", asserted...) {
		t.Error("a group that has nothing gives something")
	}
	_, err := m.project().CheckUsing(Subject{Principal: "u", Groups: append(asserted, "group:0")}, []string{"/"}, []string{"doc.read"}, nil)
	if !because(base.TooManyAsserted, MaxSubjectGroups+1, MaxSubjectGroups).Is(err.(*Error)) {
		t.Errorf("too many groups: %v", err)
	}
	_, err = m.project().CheckUsing(Subject{Principal: "u", Groups: []string{"usr_1"}}, []string{"/"}, []string{"doc.read"}, nil)
	if !because(base.GroupNameWrong, "usr_1", GroupPrefix).Is(err.(*Error)) {
		t.Errorf("a user in place of a group: %v", err)
	}
}

// TestMembershipQuota: a membership counts as a grant.
func TestMembershipQuota(t *testing.T) {
	m := newFixture(t)
	m.group("group:eng", "usr_1")
	o := base.Must(m.store.State().Organisation(m.scope.Organisation))
	m.must(&SetQuotas{o.ID, Quotas{Grants: o.Usage().Grants + 1}})
	m.refuses(byCluster(&AddMembers{m.scope, "group:eng", []string{"usr_2", "usr_3"}}), because(base.GrantQuotaExceeded))
	m.must(&AddMembers{m.scope, "group:eng", []string{"usr_1", "usr_2"}})
	m.refuses(byCluster(&PutGrant{m.scope, "usr_9", "/", []ID{readID}, nil}), because(base.GrantQuotaExceeded))
	m.must(&RemoveMembers{m.scope, "group:eng", []string{"usr_2", "nobody"}})
	m.must(&PutGrant{m.scope, "usr_9", "/", []ID{readID}, nil})
}

// TestMembershipEscalates: who joins a group gets the sensitive permissions that it has, or that a group above it has.
func TestMembershipEscalates(t *testing.T) {
	m := newFixture(t)
	m.must(&PutPermission{m.scope, newID, "payroll.read", "", new(true)})
	m.group("group:hr")
	m.group("group:staff", "group:hr")
	escalates := func(member string) bool {
		t.Helper()
		return m.must(&AddMembers{m.scope, "group:hr", []string{member}}).Changes[0].Escalation
	}
	if escalates("anna") {
		t.Error("a group without grants gives a sensitive permission")
	}
	m.must(&PutGrant{m.scope, "group:staff", "/payroll", []ID{newID}, nil})
	if !escalates("ben") {
		t.Error("nobody is told that ben sees salaries")
	}
}

// TestRolesInRoles: what a role gets, those that include it get too, until it is deleted. The limits are those of level 17.
func TestRolesInRoles(t *testing.T) {
	m := newFixtureAt(t, base.LevelOfScopes-1)
	in := func(roles ...ID) *IncludedRoles { return &IncludedRoles{Roles: roles} }
	owner, boss := ID{30}, ID{31}
	m.must(&PutRole{m.scope, owner, "owner", "", []ID{shareID}, in(editorID), nil})
	m.must(&PutRole{m.scope, boss, "boss", "", nil, in(owner, viewerID), nil})
	m.must(&PutGrant{m.scope, "zoe", "/", nil, []ID{boss}})
	holds := func(want string) {
		t.Helper()
		for range 2 {
			role := base.Must(m.project().Role("boss"))
			if got := permissionNames(m.project().RolePermissions(role)); got != want {
				t.Errorf("the boss has %q, want %q", got, want)
			}
			m.restart()
		}
	}
	holds("doc.read doc.share doc.write")
	m.must(&UpdateRole{m.scope, editorID, "", "", []ID{readID}, nil, nil})
	holds("doc.read doc.share")
	m.must(&UpdateRole{m.scope, viewerID, "", "", nil, in(), nil})
	m.must(&DeletePermission{m.scope, shareID})
	holds("doc.read")
	m.must(&DeleteRole{m.scope, editorID})
	holds("")
	if m.mayRead("zoe", "/") {
		t.Error("zoe reads by a role that is gone")
	}
	for m.store.State().IsSweeping(m.scope) {
		m.must(&Sweep{m.scope, 3, true})
	}
	holds("")
	m.refuses(byCluster(&UpdateRole{m.scope, viewerID, "", "", nil, in(boss), nil}), because(base.RoleInItself, "viewer"))
	m.refuses(byCluster(&UpdateRole{m.scope, boss, "", "", nil, in(boss), nil}), because(base.RoleInItself, "boss"))
	m.refuses(byCluster(&UpdateRole{m.scope, boss, "", "", nil, in(editorID), nil}), because(base.RoleNotFound, editorID))

	var bodies []Body
	var all []ID
	for i := range MaxComposedRoles {
		all = append(all, ID{50, byte(i), byte(i >> 8)})
		bodies = append(bodies, &PutRole{m.scope, all[i], fmt.Sprint("role ", i), "", nil, in(viewerID), nil})
	}
	m.apply(bodies...)
	m.refuses(byCluster(&PutRole{m.scope, newID, "x", "", nil, in(all[:MaxIncludedRoles+1]...), nil}), because(base.TooManyIncluded, MaxIncludedRoles+1, MaxIncludedRoles))
	m.refuses(byCluster(&PutRole{m.scope, newID, "x", "", nil, in(viewerID), nil}), because(base.TooManyComposed, "production", MaxComposedRoles))
	bodies = nil
	for i := range MaxRolePermissions {
		bodies = append(bodies, &PutPermission{m.scope, ID{60, byte(i), byte(i >> 8)}, fmt.Sprint("p", i), "", nil})
	}
	m.apply(bodies...)
	m.must(&UpdateRole{m.scope, all[0], "", "", []ID{readID}, nil, nil})
	var most []ID
	for _, body := range bodies {
		most = append(most, body.(*PutPermission).ID)
	}
	m.refuses(byCluster(&UpdateRole{m.scope, viewerID, "", "", most, nil, nil}), because(base.RoleTooLarge, "role 0", MaxRolePermissions+1, MaxRolePermissions))
}
