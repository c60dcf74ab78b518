package server

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/fairqueue"
)

func grantExists(g *changesv1.GrantCondition) *changesv1.Condition {
	return &changesv1.Condition{Condition: &changesv1.Condition_GrantExists{GrantExists: g}}
}

func grantMissing(g *changesv1.GrantCondition) *changesv1.Condition {
	return &changesv1.Condition{Condition: &changesv1.Condition_GrantMissing{GrantMissing: g}}
}

func unchangedSince(token string) *changesv1.Condition {
	return &changesv1.Condition{Condition: &changesv1.Condition_UnchangedSince{UnchangedSince: token}}
}

// applyIf makes a change if the conditions hold.
func (api *apiClient) applyIf(change *changesv1.Change, conditions ...*changesv1.Condition) error {
	_, err := api.tryToApply(append(required(conditions...), change)...)
	return err
}

func required(conditions ...*changesv1.Condition) (changes []*changesv1.Change) {
	for _, c := range conditions {
		changes = append(changes, &changesv1.Change{Change: &changesv1.Change_Require{Require: c}})
	}
	return changes
}

// Changes are made only if their conditions about grants hold.
func TestGrantConditions(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		small(api)
		grant := func(principal, uri string, permissions, roles []string) *changesv1.GrantCondition {
			return &changesv1.GrantCondition{PrincipalId: principal, ResourceUri: uri, Permissions: permissions, Roles: roles}
		}
		read, editor := []string{"document.read"}, []string{"editor"}
		for name, c := range map[string]struct {
			condition *changesv1.Condition
			reason    string // empty if it holds
		}{
			"a grant that is there":          {grantExists(grant("anna", "/project/1", read, editor)), ""},
			"a part of a grant":              {grantExists(grant("anna", "/project/1", nil, editor)), ""},
			"any grant":                      {grantExists(grant("anna", "/project/1", nil, nil)), ""},
			"more than the grant has":        {grantExists(grant("anna", "/project/1", []string{"document.read", "document.write"}, nil)), "CONDITION_NOT_MET"},
			"a grant on a resource above":    {grantExists(grant("anna", "/project/1/b", read, nil)), "CONDITION_NOT_MET"},
			"a grant of nobody":              {grantExists(grant("zoe", "/project/1", nil, nil)), "CONDITION_NOT_MET"},
			"no grant":                       {grantMissing(grant("zoe", "/project/1", nil, nil)), ""},
			"none of a role":                 {grantMissing(grant("ben", "/project/1/a", nil, editor)), ""},
			"one of two is there":            {grantMissing(grant("ben", "/project/1/a", read, editor)), "CONDITION_NOT_MET"},
			"none of a role named twice":     {grantMissing(grant("ben", "/project/1/a", nil, []string{"editor", "editor"})), ""},
			"any grant is there":             {grantMissing(grant("ben", "/project/1/a", nil, nil)), "CONDITION_NOT_MET"},
			"a permission that is not there": {grantExists(grant("anna", "/project/1", []string{"nope"}, nil)), "PERMISSION_NOT_FOUND"},
			"nothing":                        {&changesv1.Condition{}, "INCOMPLETE_REQUEST"},
		} {
			before := api.store.State()
			err := api.applyIf(grantOf("dora", "/d", "reader"), c.condition)
			if c.reason != "" {
				wantReason(t, err, c.reason)
			} else if err != nil {
				t.Errorf("%s: %v", name, err)
			}
			if made := !sameContent(before, api.store.State()); made != (c.reason == "") {
				t.Errorf("%s: the change is made: %t", name, made)
			}
			api.revoke("dora", "/d", nil, []string{"reader"})
		}
	})
}

// Nothing that matters may have changed since the caller looked.
func TestUnchangedSince(t *testing.T) {
	update := func(role string, permissions ...string) *changesv1.Change {
		return changeWith(&permissionsv1.UpdateRoleRequest{Id: role, Permissions: permissions})
	}
	join := changeWith(&accessv1.AddGroupMembersRequest{Name: "group:team", Members: []string{"carl"}})
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		small(api)
		api.apply(changeWith(&accessv1.CreateGroupRequest{Name: "group:team"}))
		for name, c := range map[string]struct {
			meanwhile, change *changesv1.Change
			matters           bool
		}{
			"the same role":                   {update("editor", "document.write"), update("editor", "document.read"), true},
			"another role":                    {update("reader", "document.write"), update("editor", "document.read"), false},
			"a grant of the role":             {grantOf("dora", "/d", "editor"), update("editor", "document.read"), false},
			"a grant of another role":         {grantOf("dora", "/d", "reader"), update("editor", "document.read"), false},
			"what the principal has":          {grantOf("dora", "/d", "reader"), grantOf("dora", "/e", "editor"), true},
			"what another has, of this role":  {grantOf("dora", "/d", "editor"), grantOf("emil", "/d", "editor"), false},
			"the role that is granted":        {update("editor", "document.write"), grantOf("dora", "/d", "editor"), true},
			"what the group of a member has":  {grantOf("group:team", "/d", "editor"), join, true},
			"what the group of another gives": {grantOf("group:other", "/d", "editor"), join, false},
		} {
			api.apply(update("editor", "document.read", "document.write"), update("reader", "document.read"))
			token := api.apply(grantOf("x", "/x", "reader")).Token
			api.apply(c.meanwhile)
			err := api.applyIf(c.change, unchangedSince(token))
			if !c.matters && err != nil {
				t.Errorf("%s does not matter: %v", name, err)
			}
			if c.matters {
				wantReason(t, err, "CHANGED_SINCE")
			}
			for _, principal := range []string{"dora", "emil", "group:team", "group:other"} {
				api.revoke(principal, "/d", nil, []string{"reader", "editor"})
				api.revoke(principal, "/e", nil, []string{"reader", "editor"})
			}
			api.apply(changeWith(&accessv1.RemoveGroupMembersRequest{Name: "group:team", Members: []string{"carl"}}))
		}
		wantReason(t, api.applyIf(join, unchangedSince("nonsense")), "INVALID_REVISION_TOKEN")
	})
}

// A condition tells what somebody was granted, so it takes the right to read that.
func TestConditionsTellNothing(t *testing.T) {
	api := newNode(t).run().localClient()
	small(api)
	key := do(api, api.CreateAPIKey, &organisationv1.CreateAPIKeyRequest{OrganisationId: api.org(), ProjectName: fsm.BuiltInProject, Name: "definer"}).ApiKey
	ctx := withSecret(t.Context(), key.Key)
	do(api, api.GrantUserPermissionsAndRolesOnResource, grantRequest(fsm.BuiltInProject, "key:"+key.Id, "/organisation/"+api.org(), []string{"permission.create"}))
	request := &changesv1.ApplyRequest{ProjectName: project, Changes: []*changesv1.Change{changeWith(&permissionsv1.CreatePermissionRequest{Name: "new"})}}
	client := changesv1.NewChangesServiceClient(api.conn)
	for _, condition := range []*changesv1.Condition{
		grantExists(&changesv1.GrantCondition{PrincipalId: "anna", ResourceUri: "/project/1"}), grantMissing(&changesv1.GrantCondition{PrincipalId: "zoe", ResourceUri: "/project/1"}),
	} {
		asking := proto.CloneOf(request)
		asking.Changes = append(asking.Changes, required(condition)...)
		_, err := client.Apply(ctx, asking)
		wantReason(t, err, "PERMISSION_MISSING", "principal.assignment.get")
	}
	if _, err := client.Apply(ctx, request); err != nil {
		t.Error(err)
	}
}

// Many changes are judged in a turn, and what comes behind that needs one, too. There may be only one.
func TestManyChangesTakeOneTurn(t *testing.T) {
	n := newNode(t).run()
	n.server.pipeline.Reader.Turns = fairqueue.New(1)
	api := n.localClient()
	small(api)
	token := api.apply(grantOf("x", "/x", "reader")).Token
	for i := range 200 {
		api.grant(fmt.Sprint("other-", i), "/other", nil, []string{"editor"}) // which a condition has to look at
	}
	request := &changesv1.ApplyRequest{ProjectName: project, DryRun: true, Changes: required(unchangedSince(token))}
	for i := range 200 {
		request.Changes = append(request.Changes, grantOf(fmt.Sprint("user-", i), "/many", "reader"))
	}
	tried, err := changesv1.NewChangesServiceClient(api.conn).Apply(api.ctx, request)
	if err != nil || tried.Effect.Gaining != 200 {
		t.Errorf("it comes to %v, %v", tried.GetEffect(), err)
	}
}
