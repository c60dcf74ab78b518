package server

import (
	"fmt"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

func cursorStep(from, to, author string, changes ...*changesv1.Change) *changesv1.ApplyRequest {
	return &changesv1.ApplyRequest{OnBehalfOf: author, Changes: append(changes, &changesv1.Change{
		Change: &changesv1.Change_SetCursor{SetCursor: &changesv1.SetCursorRequest{Name: "queue", ExpectedValue: from, Value: to}},
	})}
}

func roleCreation(name string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_CreateRole{CreateRole: &permissionsv1.CreateRoleRequest{Name: name, Permissions: []string{"read"}}}}
}

func TestApplySequence(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.permission("read")
		client := changesv1.NewChangesServiceClient(api.conn)
		apply := func(all ...*changesv1.ApplyRequest) (*changesv1.ApplySequenceResponse, error) {
			return client.ApplySequence(api.ctx, &changesv1.ApplySequenceRequest{ProjectName: project, Transactions: all})
		}
		first := []*changesv1.ApplyRequest{
			cursorStep("", "1", "anna", roleCreation("reader")), cursorStep("1", "2", "ben", roleCreation("viewer"), grantOf("carl", "/a", "reader")),
			cursorStep("2", "3", "nobody"),
		}
		resp, err := apply(first...)
		if err != nil {
			t.Fatal(err)
		}
		roles := []string{resp.Responses[0].Results[0].GetCreateRole().GetId(), resp.Responses[1].Results[0].GetCreateRole().GetId()}
		if roles[0] == roles[1] || resp.Token != resp.Responses[2].Token || resp.Token == resp.Responses[1].Token || !api.allowed("carl", "/a", "read") {
			t.Errorf("got %v", resp)
		}
		_, err = apply(first...)
		wantReason(t, err, "CURSOR_MOVED")

		_, err = apply(cursorStep("3", "4", "dora", grantOf("dora", "/a", "viewer")),
			cursorStep("4", "5", "eve", grantOf("eve", "/a", "viewer"), grantOf("eve", "/a", "owner")), cursorStep("5", "6", "finn", grantOf("finn", "/a", "viewer")))
		if wantReason(t, err, "ROLE_NOT_FOUND"); reason.Metadata(err)["transaction"] != "2" || reason.Metadata(err)["change"] != "2" {
			t.Errorf("got %v", reason.Metadata(err))
		}
		var authors []string
		for _, event := range api.events(api.ctx, &historyv1.ListEventsRequest{ProjectName: project})[:3] {
			authors = append(authors, event.OnBehalfOf)
		}
		if !slices.Equal(authors, []string{"dora", "ben", "anna"}) {
			t.Errorf("the latest events are by %v", authors)
		}

		digest, dryRun := api.store.State().Digest(), cursorStep("5", "6", "")
		dryRun.DryRun = true
		var tooMany []*changesv1.ApplyRequest
		for i := range 1001 {
			tooMany = append(tooMany, cursorStep(fmt.Sprint(4+i), fmt.Sprint(5+i), ""))
		}
		next := cursorStep("4", "5", "", grantOf("gina", "/a", "viewer"))
		for want, requests := range map[string][][]*changesv1.ApplyRequest{
			"INVALID_BATCH_SIZE": {nil, tooMany},
			"INVALID_SEQUENCE": {
				{next, dryRun}, {next, {}}, {next, cursorStep("4", "6", "")}, {next, cursorStep("5", "4", "")}, {next, cursorStep("5", "5", "")},
				{next, cursorStep("6", "7", "", cursorStep("5", "6", "").Changes...)},
			},
			"INVALID_NAME": {{cursorStep("4", "5", "a\tb")}},
		} {
			for _, all := range requests {
				_, err := apply(all...)
				wantReason(t, err, want)
			}
		}
		if api.store.State().Digest() != digest {
			t.Error("an invalid sequence has changed something")
		}
	})
}

// Many grants before a cursor are one command, which must not show in results, errors or the history.
func TestApplySequenceOfManyGrants(t *testing.T) {
	everyProtocol(t, func(t *testing.T, api *apiClient) {
		api.sample()
		step := func(from, to, uri string, more ...*changesv1.Change) *changesv1.ApplyRequest {
			var all []*changesv1.Change
			for i := range 40 {
				all = append(all, grantOf(fmt.Sprint("user-", i), uri, "viewer"))
			}
			return cursorStep(from, to, "anna", append(all, more...)...)
		}
		apply := func(all ...*changesv1.ApplyRequest) (*changesv1.ApplySequenceResponse, error) {
			return changesv1.NewChangesServiceClient(api.conn).ApplySequence(api.ctx, &changesv1.ApplySequenceRequest{ProjectName: project, Transactions: all})
		}
		rejects := func(request *changesv1.ApplyRequest, why, change string) {
			t.Helper()
			_, err := apply(request)
			if wantReason(t, err, why); reason.Metadata(err)["change"] != change || api.allowed("user-0", "/y", "read") {
				t.Errorf("got %v, want change %s and no effect", err, change)
			}
		}
		api.apply(grantOf("user-7", "/x", "viewer"), roleCreation("first"), roleCreation("second"))
		resp, err := apply(step("", "1", "/x"))
		if err != nil {
			t.Fatal(err)
		}
		results := resp.Responses[0].Results
		for i, r := range results[:40] {
			if r.GetGrant().GetChanged() != (i != 7) {
				t.Errorf("result %d is %v", i, r)
			}
		}
		if e := api.events(api.ctx, &historyv1.ListEventsRequest{ProjectName: project})[0]; len(e.Changes) != 39 || e.OnBehalfOf != "anna" || results[40].GetSetCursor() == nil {
			t.Errorf("got the event %v and the result %v", e, results[40])
		}
		rejects(step("", "1", "/y"), "CURSOR_MOVED", "41")
		rejects(step("1", "2", "/y", grantOf("ben", "/y", "unknown")), "ROLE_NOT_FOUND", "41")

		meanwhile := func(body fsm.Body) { api.onceBefore(fsm.KindTransaction, func() { api.log.put(t, body) }) }
		meanwhile(&fsm.DeleteRole{Scope: api.scope(), ID: must(api.view().Project.Role("first")).ID})
		rejects(step("1", "2", "/y", grantOf("ben", "/y", "first")), "ROLE_NOT_FOUND", "41")
		meanwhile(&fsm.SetCursor{Scope: api.scope(), Name: "queue", Expected: "1", Value: "other"})
		rejects(step("1", "2", "/y"), "CURSOR_MOVED", "41")

		meanwhile(&fsm.DeleteRole{Scope: api.scope(), ID: must(api.view().Project.Role("second")).ID})
		_, err = apply(step("other", "3", "/z"), step("3", "4", "/y", grantOf("ben", "/y", "second")))
		if m := reason.Metadata(err); m["transaction"] != "2" || m["change"] != "41" || !api.allowed("user-0", "/z", "read") {
			t.Errorf("got %v, but only the first transaction was applied", err)
		}
	})
}
