package fsm

import (
	"fmt"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

func (m *machine) requiring(permission, required ID) *UpdateRules {
	return &UpdateRules{Scope: m.scope, Permission: permission, Add: []RequiredPermission{{ID: required}}}
}

func TestWhoMayChangeRequirements(t *testing.T) {
	m := newTeamFixture(t, MaxLevel)
	m.must(&PutPermission{m.scope, shareID, "doc.share", "", nil})
	m.must(m.requiring(shareID, writeID))
	m.allowTeam("permission.update", own("permission", "doc.write"))
	m.refuses(by(teamKey, m.requiring(writeID, readID)), missing("permission.get", own("permission", "doc.read")))
	m.allowTeam("permission.get", own("permission", "doc.read"))
	m.mustBy(by(teamKey, m.requiring(writeID, readID)))

	remove := &UpdateRules{Scope: m.scope, Permission: writeID, Remove: []RequiredPermission{{ID: readID}}}
	for _, name := range []string{"doc.write", "doc.share"} {
		m.refuses(by(teamKey, remove), missing("permission.get", own("permission")))
		m.allowTeam("permission.get", own("permission", name))
	}
	m.mustBy(by(teamKey, remove))
}

func TestErrorsHideOtherRequirements(t *testing.T) {
	m := newTeamFixture(t, MaxLevel)
	m.must(&PutPermission{m.scope, shareID, "doc.share", "", nil})
	m.must(m.requiring(shareID, writeID))
	m.must(m.requiring(writeID, readID))
	m.allowTeam("permission.update", own("permission", "doc.read"))
	m.allowTeam("permission.delete", own("permission", "doc.read"))
	m.allowTeam("permission.get", own("permission", "doc.share"))
	m.refuses(by(teamKey, m.requiring(readID, shareID)), because(base.RequirementCycle, "doc.read", base.HiddenValue))
	m.refuses(by(teamKey, &DeletePermission{m.scope, readID}), because(base.PermissionRequired, "doc.read", base.HiddenValue))
	m.refuses(by(editorKey, &DeletePermission{m.scope, readID}), because(base.PermissionRequired, "doc.read", "doc.write"))
}

func (m *machine) reserving(permission ID) *UpdateRules {
	return &UpdateRules{Scope: m.scope, Permission: permission, Reserved: new(true)}
}

func TestLimitsOfRequirements(t *testing.T) {
	m := newFixture(t)
	ids := m.putPermissions(1000)
	m.mustAll(base.MaxRequirements, func(i int) Body { return m.requiring(ids[i], ids[i+1]) })
	name := base.Must(m.project().Permission(ids[0].String())).Name
	m.refuses(byCluster(m.requiring(ids[base.MaxRequirements], readID)), because(base.TooManyRequirements, name, base.MaxRequirements))

	m.mustAll(900, func(i int) Body { return m.requiring(ids[100+i], writeID) })
	var parts []*Command
	for range base.MaxVisitedRequirements/1800 + 2 {
		parts = append(parts, part(m.requiring(writeID, readID)), part(&UpdateRules{Scope: m.scope, Permission: writeID, Remove: []RequiredPermission{{ID: readID}}}))
	}
	if r := m.apply(&Transaction{parts})[0]; !because(base.TooManyRulesChanged, base.MaxVisitedRequirements).Is(r.Err) {
		t.Errorf("got %v", r.Err)
	}
}

func TestScopedRolesCannotListReservedPermissions(t *testing.T) {
	m := newFixture(t)
	m.must(m.reserving(writeID))
	const name = "own@/ws/1"
	listed, editor := because(base.ReservedInRole, name, "doc.write"), &IncludedRoles{Roles: []ID{editorID}}
	m.refuses(byCluster(&PutScopedRole{m.scope, newID, name, "", []ID{writeID}, nil, nil}), listed) // which would turn scopes on
	m.must(&PutScopedRole{m.scope, newID, name, "", []ID{readID, writeID}, editor, nil})
	m.must(&UpdateRole{m.scope, newID, "", "as a client read it", []ID{readID, writeID, shareID}, nil, nil})
	m.refuses(byCluster(&UpdateRole{m.scope, newID, "", "", []ID{writeID}, &IncludedRoles{}, nil}), listed)
	m.refuses(byCluster(&PutRole{m.scope, ID{98}, name, "", []ID{writeID}, &IncludedRoles{}, nil}), listed)
	m.refuses(byCluster(&UpdateRole{m.scope, editorID, "editor@/ws/1", "", []ID{writeID}, nil, nil}), because(base.ScopeImmutable))
	m.must(&UpdateRole{m.scope, viewerID, "", "", []ID{writeID}, nil, nil})

	m.must(&DeleteRole{m.scope, newID})
	m.must(m.reserving(shareID))
	undeleteRole := &UndeleteRole{m.scope, newID, name, ""}
	m.refuses(byCluster(undeleteRole), because(base.ReservedInRole, name, "doc.share"))
	m.must(&DeletePermission{m.scope, shareID})
	m.must(undeleteRole)
	m.refuses(byCluster(&UndeletePermission{m.scope, shareID, "doc.share", "", false, &PermissionRules{Reserved: true}}),
		because(base.ReservedListed, "doc.share", 1, name))
}

func TestReservingNamesTheRolesThatListIt(t *testing.T) {
	m := newTeamFixture(t, MaxLevel)
	m.mustAll(5, func(i int) Body {
		return &PutScopedRole{m.scope, nthID(7, i), fmt.Sprint("own@/ws/", i), "", []ID{readID}, nil, nil}
	})
	m.refuses(by(editorKey, m.reserving(readID)), because(base.ReservedListed, "doc.read", 5, "own@/ws/0, own@/ws/1, own@/ws/2"))
	m.allowTeam("permission.update", own("permission"))
	m.refuses(by(teamKey, m.reserving(readID)), because(base.ReservedListed, "doc.read", 5, base.HiddenValue))
	if r := m.mustBy(by(teamKey, m.reserving(writeID))); r.Reservation != 1 || !r.Permission.Reserved {
		t.Errorf("got %+v", r)
	}
}

// newReservedFixture has the key of the tenant /team, in which anna and a group have the reserved permission doc.write.
func newReservedFixture(t *testing.T) *machine {
	m := newFixtureWithKeys(t)
	m.must(newKey(m.scope, teamKey, ID{}))
	m.must(&PutGrant{builtInScope, KeyPrincipal(teamKey), inProduction("team"), nil, []ID{roleEditor}})
	m.allowTeam("permission.get", own("permission"))
	m.allowTeam("role.get", own("role"))
	m.must(&PutScopedGroup{m.scope, "group:g@/team", ""})
	for _, principal := range []string{"anna", "group:g@/team"} {
		m.must(&PutGrant{m.scope, principal, "/team/a", []ID{writeID}, nil})
	}
	m.must(m.reserving(writeID))
	return m
}

func TestTenantsCannotChangeReservedGrants(t *testing.T) {
	const grant, revoke = "principal.assignment.create", "principal.assignment.delete"
	s, write := productionScope, []ID{writeID}
	bulk := func(isRevoked bool) Body {
		rights := []SharedRights{{Permissions: []ID{readID}}, {Permissions: write, Revoked: isRevoked}}
		return &ChangeGrants{s, rights, []GrantChange{{"anna", "/team/a", 0}, {"anna", "/team/a", 1}}}
	}
	for name, c := range map[string]struct {
		body      Body
		until     int64
		right     string
		isDeleted bool
	}{
		"grant":                {body: &PutGrant{s, "ben", "/team", write, nil}, right: grant},
		"grant to everyone":    {body: &PutGrant{s, Everyone, "/team", []ID{readID, writeID}, nil}, right: grant},
		"extend":               {body: &PutGrant{s, "anna", "/team/a", write, nil}, until: 99, right: grant},
		"revoke":               {body: &Revoke{s, "anna", "/team/a", write, nil}, right: revoke},
		"shorten":              {body: &Revoke{s, "anna", "/team/a", write, nil}, until: 99, right: revoke},
		"in a transaction":     {body: &Transaction{[]*Command{part(&PutGrant{s, "ben", "/team", write, nil})}}, right: grant},
		"grant in bulk":        {body: bulk(false), right: grant},
		"revoke in bulk":       {body: bulk(true), right: revoke},
		"move":                 {body: moveOfTeam(s), right: revoke},
		"move while deleted":   {body: moveOfTeam(s), right: revoke, isDeleted: true},
		"grant while deleted":  {body: &ChangeDeletedGrant{s, "ben", "/team", writeID, false}, right: grant, isDeleted: true},
		"revoke while deleted": {body: &ChangeDeletedGrant{s, "anna", "/team/a", writeID, true}, right: revoke, isDeleted: true},
	} {
		t.Run(name, func(t *testing.T) {
			m, permission := newReservedFixture(t), "doc.write"
			if c.isDeleted {
				m.must(&DeletePermission{s, writeID})
				m.restart()
				permission = writeID.String()
			}
			sentBy := func(key ID) *Command {
				command := by(key, c.body)
				command.Envelope.Until = c.until
				return command
			}
			m.refuses(sentBy(teamKey), because(base.ReservedGranted, permission, c.right, inProduction()))
			m.mustBy(sentBy(editorKey))
		})
	}
}

func TestWhatTenantsMayDoBesideReservedGrants(t *testing.T) {
	m := newReservedFixture(t)
	for _, body := range []Body{
		&PutGrant{m.scope, "ben", "/team", nil, []ID{editorID}}, &AddMembers{m.scope, "group:g@/team", []string{"ben"}},
		&RemoveMembers{m.scope, "group:g@/team", []string{"ben"}}, &CloseResource{m.scope, "/team/a/b", false}, &CloseResource{m.scope, "/team/a/b", true},
		m.stopOn("anna", "/team", writeID), m.startOn("anna", "/team"), &LinkResource{m.scope, "/team/b", "/team/a", nil, false},
		&RemovePrincipalFrom{m.scope, "anna", "/team"}, &DeleteGroup{m.scope, "group:g@/team", false},
	} {
		m.mustBy(by(teamKey, body))
	}
	if m.project().IsUsed("/team/a") {
		t.Error("a reserved grant was left behind")
	}
	m.allowTeam("principal.assignment.create", own("principal", "cleo"))
	m.mustBy(by(teamKey, &PutGrant{m.scope, "cleo", "/team/a", []ID{writeID}, nil}))
	if m.mustBy(by(teamKey, &RemoveResource{m.scope, "/team/a", false})); m.project().IsUsed("/team/a") {
		t.Error("a reserved grant was left behind")
	}
}

func TestALargeMoveFindsReservedGrantsFirst(t *testing.T) {
	m := newReservedFixture(t)
	m.mustAll(600, func(i int) Body { return &PutGrant{m.scope, "anna", fmt.Sprint("/team/b/", i), []ID{readID}, nil} })
	m.must(&PutGrant{m.scope, "anna", "/team/b/z", []ID{writeID}, nil})
	if _, err := m.store.State().Try(by(teamKey, &MoveResource{m.scope, "/team/b", "/team/c"})); !because(base.ReservedGranted).Is(err) {
		t.Errorf("got %v", err)
	}
}

func TestRequirementsCountTowardsQuotas(t *testing.T) {
	m := newFixture(t)
	m.must(m.requiring(shareID, readID))
	m.must(&SetQuotas{m.scope.Organisation, Quotas{Bytes: 1}})
	m.refuses(byCluster(m.requiring(writeID, readID)), because(base.BytesQuotaExceeded))
	m.must(&UpdateRules{m.scope, shareID, nil, []RequiredPermission{{ID: readID}}, new(true)})
}
