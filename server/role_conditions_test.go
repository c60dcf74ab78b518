package server

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// The conditions of a role have a call of their own. Older clients see them nowhere, and leave them as they are.
func TestRoleConditions(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		access := accessv1.NewAccessServiceClient(api.conn)
		api.permission("refund.create")
		do(api, api.UpdatePermission, &permissionsv1.UpdatePermissionRequest{ProjectName: project, Name: "refund.create", Sensitive: new(true)})
		api.role("refunder", "refund.create")
		set := func(conditions ...string) *accessv1.SetRoleConditionsResponse {
			t.Helper()
			return do(api, access.SetRoleConditions, &accessv1.SetRoleConditionsRequest{ProjectName: project, Role: "refunder", Conditions: conditions, Always: len(conditions) == 0})
		}
		want := []string{"amount >= 0", "amount <= 500"}
		answered := set("amount>=0", " amount ≤ 500 ")
		if got := answered.Role.Conditions; !slices.Equal(got, want) || len(answered.Role.Permissions) != 1 {
			t.Errorf("the answer has %v", answered)
		}
		created := do(api, api.CreateRole, &permissionsv1.CreateRoleRequest{ProjectName: project, Name: "refunder", Permissions: []string{"refund.create"}, Description: "x"})
		updated := do(api, api.UpdateRole, &permissionsv1.UpdateRoleRequest{ProjectName: project, Id: "refunder", Permissions: []string{"refund.create"}})
		got := do(api, api.GetRole, &permissionsv1.GetRoleRequest{ProjectName: project, Id: "refunder"})
		listed := do(api, api.ListRoles, &permissionsv1.ListRolesRequest{ProjectName: project})
		for i, conditions := range [][]string{created.Conditions, updated.Conditions, got.Conditions, listed.Roles[0].Conditions} {
			if !slices.Equal(conditions, want) {
				t.Errorf("answer %d has conditions %q, want %q", i, conditions, want)
			}
		}

		// The history says what they are and were. To have fewer gives a sensitive permission to more questions.
		set("amount >= 0", "amount <= 500", "region in eu, us")
		set("amount >= 0")
		set()
		for i, e := range api.events(api.ctx, &historyv1.ListEventsRequest{ProjectName: project})[:3] {
			c := e.Changes[0]
			is := [][]string{nil, {"amount >= 0"}, {"amount >= 0", "amount <= 500", "region in eu, us"}}[i]
			was := [][]string{{"amount >= 0"}, {"amount >= 0", "amount <= 500", "region in eu, us"}, want}[i]
			if e.Call != "SetRoleConditions" || !slices.Equal(c.Record.Conditions, is) || !slices.Equal(c.Before.Conditions, was) || c.Escalation != (i < 2) {
				t.Errorf("event %d says %v", i, e)
			}
		}

		for wrong, reason := range map[string]string{
			"amount":      "INVALID_CONDITION",
			"amount <= x": "INVALID_CONDITION",
		} {
			_, err := access.SetRoleConditions(api.ctx, &accessv1.SetRoleConditionsRequest{ProjectName: project, Role: "refunder", Conditions: []string{wrong}})
			wantReason(t, err, reason, wrong)
		}
		_, err := access.SetRoleConditions(api.ctx, &accessv1.SetRoleConditionsRequest{ProjectName: project, Role: "refunder"})
		wantReason(t, err, "INCOMPLETE_REQUEST")
		_, err = access.SetRoleConditions(api.keyWith("viewer", project, "viewer"), &accessv1.SetRoleConditionsRequest{ProjectName: project, Role: "refunder"})
		wantCode(t, err, codes.PermissionDenied)
	})
}

func TestAmbiguousConditionsNeedQuotes(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.sample()
		api.role("outside")
		set := func(conditions ...string) *changesv1.Change {
			return changeWith(&accessv1.SetRoleConditionsRequest{Role: "outside", Conditions: conditions, Always: len(conditions) == 0})
		}
		require := func(text string) *changesv1.Change {
			return changeWith(&accessv1.UpdatePermissionRulesRequest{Permission: "read", AddRequirements: []*permissionsv1.Requirement{{Permission: text}}})
		}
		for stored, quoted := range map[string]string{
			"ip not in 10.0.0.0/8":                `ip not in "10.0.0.0/8"`,
			"email != *@rival.example":            `email != '*@rival.example'`,
			"status != archived, deleted":         `status != "archived, deleted"`,
			"status != archived and tier != free": `status != "archived and tier != free"`,
			"author = $principal":                 `author = "$principal"`,
		} {
			_, err := api.tryToApply(set("region = eu", stored))
			wantReason(t, err, "AMBIGUOUS_CONDITION")
			if !strings.Contains(stored, " and ") { // which a requirement splits
				_, err = api.tryToApply(require(stored))
				wantReason(t, err, "INVALID_REQUIREMENT")
			}

			// A client can write back what it has read.
			for _, texts := range [][]string{{quoted}, {stored, "region = eu"}} {
				applied, err := api.tryToApply(set(texts...))
				if err != nil || applied.Results[0].GetSetRoleConditions().GetRole().GetConditions()[0] != stored {
					t.Fatalf("%q: got %v, %v", texts, applied, err)
				}
			}

			// An undo brings it back, also in a requirement that is named without the quotes.
			api.apply(require(quoted))
			start := api.rightsNow()
			removal := &accessv1.UpdatePermissionRulesRequest{Permission: "read", RemoveRequirements: []*permissionsv1.Requirement{{Permission: quoted}}}
			if strings.ContainsAny(stored, "*/") {
				removal.RemoveRequirements[0].Permission = stored
			}
			api.apply(set(), changeWith(removal))
			undo := &changesv1.UndoRequest{ProjectName: project, Revisions: []uint64{api.store.State().Revision}}
			if _, err := changesv1.NewChangesServiceClient(api.conn).Undo(api.ctx, undo); err != nil || !reflect.DeepEqual(api.rightsNow(), start) {
				t.Errorf("%s: the undo has not restored it: %v", stored, err)
			}
		}
	})
}

// What happened to conditions can be undone. A role never comes back without those that it had.
func TestUndoRoleConditions(t *testing.T) {
	t.Parallel()
	api := newNode(t).run().client(serviceName)
	small(api)
	set := func(role string, conditions ...string) *changesv1.Change {
		return changeWith(&accessv1.SetRoleConditionsRequest{Role: role, Conditions: conditions, Always: len(conditions) == 0})
	}
	client := changesv1.NewChangesServiceClient(api.conn)
	undo := func(revisions ...uint64) error {
		_, err := client.Undo(api.ctx, &changesv1.UndoRequest{ProjectName: project, Revisions: revisions})
		return err
	}
	api.apply(set("editor", "amount <= 500"))
	start := api.rightsNow()
	for i, changes := range [][]*changesv1.Change{
		{set("editor")},
		{set("editor", "amount <= 500", "amount >= 0")},
		{changeWith(&permissionsv1.DeleteRoleRequest{Id: "editor"})},
		{set("editor", "region = eu"), changeWith(&permissionsv1.DeleteRoleRequest{Id: "editor"})},
		{changeWith(&permissionsv1.CreateRoleRequest{Name: "new", Permissions: []string{"document.read"}}), set("new", "region = eu")},
		{set("editor"), changeWith(&permissionsv1.CreateRoleRequest{Name: "new", IncludedRoles: &permissionsv1.IncludedRoles{Roles: []string{"editor"}}})},
	} {
		from := api.store.State().Revision
		api.apply(changes...)
		changed := api.rightsNow()
		for _, want := range []string{start, changed, start} { // undone, that undone, and so on
			revisions := api.revisionsAfter(from)
			if err := undo(revisions[0]); err != nil {
				t.Fatalf("case %d: %v", i, err)
			}
			if got := api.rightsNow(); got != want || changed == start {
				t.Fatalf("case %d leaves\n%s\nwant\n%s", i, got, want)
			}
		}
	}

	// A role that was made with conditions goes and comes back with them.
	made := api.store.State().Revision
	api.apply(changeWith(&permissionsv1.CreateRoleRequest{Name: "limited", Permissions: []string{"document.read"}}), set("limited", "amount <= 5"))
	with := api.rightsNow()
	if err := undo(api.revisionsAfter(made)...); err != nil || api.rightsNow() != start {
		t.Errorf("its creation undone: %v, %s", err, api.rightsNow())
	}
	if err := undo(api.revisionsAfter(made)[0]); err != nil || api.rightsNow() != with {
		t.Errorf("and that undone, too: %v, %s, want %s", err, api.rightsNow(), with)
	}
	if err := undo(api.revisionsAfter(made)[0]); err != nil {
		t.Fatal(err)
	}

	from := api.store.State().Revision
	api.apply(set("editor", "amount <= 100"))
	api.apply(set("editor", "amount <= 200"))
	revisions := api.revisionsAfter(from)
	wantReason(t, undo(revisions[1]), "UNDO_CONFLICT", fmt.Sprint(revisions[1]))
	if err := undo(revisions...); err != nil || api.rightsNow() != start {
		t.Errorf("both undone: %v, %s", err, api.rightsNow())
	}
}

// A dry run says who gains and loses what by conditions, and what stays.
func TestEffectOfRoleConditions(t *testing.T) {
	t.Parallel()
	api := newNode(t).run().client(serviceName)
	api.permission("refund")
	api.role("refunder", "refund")
	api.grant("anna", "/refunds", nil, []string{"refunder"})
	client := changesv1.NewChangesServiceClient(api.conn)
	for _, step := range []struct {
		conditions []string
		want       string
	}{
		{[]string{"amount <= 500"}, "false [] [amount <= 500]"},
		{[]string{"amount <= 800"}, "true [amount <= 800] [amount <= 500]"},
		{[]string{"amount <= 800", "amount >= 0"}, "false [amount <= 800] [amount <= 800 amount >= 0]"},
		{nil, "true [] [amount <= 800 amount >= 0]"},
	} {
		change := changeWith(&accessv1.SetRoleConditionsRequest{Role: "refunder", Conditions: step.conditions, Always: len(step.conditions) == 0})
		tried, err := client.Apply(api.ctx, &changesv1.ApplyRequest{ProjectName: project, Changes: []*changesv1.Change{change}, DryRun: true})
		if err != nil || len(tried.Effect.Differences) != 1 || tried.Effect.Gaining+tried.Effect.Losing != 1 {
			t.Fatalf("%q: %v, %v", step.conditions, tried, err)
		}
		if d := tried.Effect.Differences[0]; fmt.Sprint(d.Gained, d.Conditions, d.OtherConditions) != step.want {
			t.Errorf("%q: %v, want %s", step.conditions, d, step.want)
		}
		api.apply(change)
	}
}
