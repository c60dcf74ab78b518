package server

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

func accessUnchanged(condition *changesv1.AccessCondition) *changesv1.Condition {
	return &changesv1.Condition{Condition: &changesv1.Condition_AccessUnchanged{AccessUnchanged: condition}}
}

func reviewOf(uri string) *changesv1.Change {
	return changeWith(&accessv1.SignReviewRequest{ResourceUri: uri, ReportSha256: strings.Repeat("ab", 32), Kept: 1, Removed: 1})
}

// The calls that are no part of a transaction have unchanged_since as a field.
func TestUnchangedSinceOfSettings(t *testing.T) {
	t.Parallel()
	for _, level := range []uint32{fsm.MinLevel, fsm.MaxLevel} {
		s := newStory(t, level)
		send := func(request proto.Message) (err error) {
			switch request := request.(type) {
			case *clusterv1.UpdateHistoryLimitsRequest:
				_, err = s.operate().UpdateHistoryLimits(s.ctx, request)
			case *identityv1.ConfigureProviderRequest:
				_, err = s.ConfigureProvider(s.ctx, request)
			default:
				_, err = s.call(s.ctx, request)
			}
			return err
		}
		provider := func(name string) func(string, int32) proto.Message {
			return func(token string, n int32) proto.Message {
				settings := &identityv1.Provider{Name: name, Issuer: "https://" + name + ".example.com", ClientId: strings.Repeat("c", int(n))}
				return &identityv1.ConfigureProviderRequest{Provider: settings, UnchangedSince: token}
			}
		}
		for name, request := range map[string]func(token string, n int32) proto.Message{
			"quotas": func(token string, n int32) proto.Message {
				return &organisationv1.UpdateQuotasRequest{Id: s.org(), Keys: int64(100 * n), UnchangedSince: token}
			},
			"rate limits of an organisation": func(token string, n int32) proto.Message {
				limits := &organisationv1.RateLimits{Checks: n, Management: -1, Bulk: -1}
				return &organisationv1.UpdateRateLimitsRequest{OrganisationId: s.org(), Limits: limits, UnchangedSince: token}
			},
			"rate limits of the cluster": func(token string, n int32) proto.Message {
				return &organisationv1.UpdateRateLimitsRequest{Limits: &organisationv1.RateLimits{Checks: n, Management: -1, Bulk: -1}, UnchangedSince: token}
			},
			"history limits": func(token string, n int32) proto.Message {
				return &clusterv1.UpdateHistoryLimitsRequest{Limits: &clusterv1.HistoryLimits{MaxBytes: int64(n) << 20}, UnchangedSince: token}
			},
			"a provider": provider("partner"),
		} {
			token := s.currentToken()
			s.tell("grant a /x; revoke a /x; provision u; deprovision u")
			if err := send(provider("other")("", int32(len(name)))); err != nil {
				t.Fatal(err)
			}
			if err := send(request(token, 2)); err != nil {
				t.Errorf("level %d, %s, after unrelated writes: %v", level, name, err)
			}
			revision := s.store.State().Revision
			err := send(request(token, 3))
			if reason.Of(err) != "CHANGED_SINCE" || s.store.State().Revision != revision {
				t.Errorf("level %d, %s, after another edit: %v", level, name, err)
			}
			wantReason(t, send(request("nonsense", 3)), "INVALID_REVISION_TOKEN")
		}
	}
}

func TestAccessUnchanged(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	s.tell("create-permission p; create-role other p; grant group:g /docs; add m; grant a /docs/a; link /docs/b /team/1; link /team/1 /top")
	s.apply(changeWith(&accessv1.CreateGroupRequest{Name: "group:far"}), changeWith(&accessv1.CreateGroupRequest{Name: "group:inner"}))
	s.tell("add group:inner")
	join := func(group string) func() {
		return func() { s.apply(changeWith(&accessv1.AddGroupMembersRequest{Name: group, Members: []string{"n"}})) }
	}
	tell := func(line string) func() { return func() { s.tell(line) } }
	for _, c := range []struct {
		name      string
		meanwhile func()
		// Whether it matters to /docs with and without what is below it.
		below, alone bool
	}{
		{"a grant elsewhere to a holder", tell("grant a /else"), false, false},
		{"a grant in another project", tell("grant-in-staging a /docs"), false, false},
		{"a grant beside a linked parent", tell("grant z /team/2; grant z /team/1/below"), false, false},
		{"a member of another group", join("group:far"), false, false},
		{"another role", tell("create-role other read"), false, false},
		{"a new permission", tell("create-permission q"), false, false},
		{"a stop of another principal", tell("stop z"), false, false},
		{"a display name", tell("name /docs Docs"), false, false},
		{"a grant above", tell("grant z /*"), true, true},
		{"a grant below", tell("grant y /docs/c"), true, false},
		{"a revocation", tell("revoke y /docs/c"), true, false},
		{"an expiry", tell("revoke a /docs/a 1d"), true, false},
		{"a grant that becomes permanent", tell("grant a /docs/a"), true, false},
		{"a grant two links away", tell("grant y /top"), true, false},
		{"a grant on a parent of the request", tell("grant y /sent"), true, true},
		{"a link", tell("link /docs/c /new"), true, false},
		{"a removed link", tell("unlink /team/1 /top"), true, false},
		{"a member", tell("add k"), true, true},
		{"a member of a nested group", join("group:inner"), true, true},
		{"a stop of a member", tell("stop m"), true, true},
		{"a stop on the resource", tell("stop-on k /docs"), true, true},
		{"a closed resource", tell("close /docs/a"), true, false},
		{"the granted role", tell("create-role reader p"), true, true},
		{"the deletion of the group", tell("delete-group"), true, true},
	} {
		token := s.currentToken()
		c.meanwhile()
		for below, matters := range map[bool]bool{true: c.below, false: c.alone} {
			parents := []*permissionsv1.Link{{ResourceUri: "/docs", ParentUri: "/sent"}}
			err := s.applyIf(reviewOf("/docs"), accessUnchanged(&changesv1.AccessCondition{Since: token, ResourceUri: "/docs", IncludeBelow: below, Parents: parents}))
			if matters && reason.Of(err) != "CHANGED_SINCE" || !matters && err != nil {
				t.Errorf("%s, with include_below %t: %v", c.name, below, err)
			}
		}
	}

	condition := accessUnchanged(&changesv1.AccessCondition{Since: s.currentToken(), ResourceUri: "/docs"})
	wantReason(t, s.as(s.key(project, "")).applyIf(reviewOf("/docs"), condition), "PERMISSION_MISSING")
	wantReason(t, s.applyIf(reviewOf("/docs"), accessUnchanged(&changesv1.AccessCondition{ResourceUri: "/docs"})), "INVALID_REVISION_TOKEN")
}

// A review's removals and its signature are one transaction. Undoing it restores the access, and leaves the signature.
func TestReviewInATransaction(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MinLevel)
	s.tell("grant a /docs; grant b /docs")
	sign := func(note string) error {
		_, err := changesv1.NewChangesServiceClient(s.conn).Apply(s.ctx, &changesv1.ApplyRequest{
			ProjectName: project, Reason: note, Changes: []*changesv1.Change{reviewOf("/docs"), s.make([]string{"revoke", "a", "/docs"})},
		})
		return err
	}
	want := func(stored string, reviews int) {
		t.Helper()
		signed := s.events(s.ctx, &historyv1.ListEventsRequest{ProjectName: project, Reviews: true})
		if s.stored() != stored || len(signed) != reviews {
			t.Fatalf("%q is stored, with %d reviews; want %q and %d", s.stored(), len(signed), stored, reviews)
		}
	}
	wantReason(t, sign("Q4"), "LEVEL_TOO_LOW")
	s.upgrade()
	if sign(strings.Repeat("x", 268)) == nil {
		t.Error("a note that is too long is accepted")
	}
	want("a /docs, b /docs", 0)
	if err := sign("Q4"); err != nil {
		t.Fatal(err)
	}
	want("b /docs", 1)
	if _, err := s.undo(false, s.store.State().Revision); err != nil {
		t.Fatal(err)
	}
	want("a /docs, b /docs", 1)
}

func TestListedPermissionsAreDirect(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	for name, isDirect := range map[string]bool{"direct": true, "inherited": false} {
		included := &permissionsv1.IncludedRoles{Roles: []string{"reader"}, ListedAreDirect: &isDirect}
		s.invoke(&permissionsv1.CreateRoleRequest{ProjectName: project, Name: name, Permissions: []string{"read"}, IncludedRoles: included})
		s.grant(name, "/x", nil, []string{name})
	}
	s.role("reader")
	if direct, inherited := s.allowed("direct", "/x", "read"), s.allowed("inherited", "/x", "read"); !direct || inherited {
		t.Errorf("once the included role has lost the permission, direct has it: %t, and inherited: %t", direct, inherited)
	}
}

// Audit rules match on the call, so a precondition must not hide it.
func TestConditionalEditKeepsItsCall(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	if err := s.applyIf(changeWith(&permissionsv1.UpdateRoleRequest{Id: "reader"}), unchangedSince(s.currentToken())); err != nil {
		t.Fatal(err)
	}
	if call := s.events(s.ctx, &historyv1.ListEventsRequest{ProjectName: project})[0].Call; call != "UpdateRole" {
		t.Errorf("the history has the call %s", call)
	}
}

// Grants that arrive during an edit conflict neither in the leader's check nor in apply.
func TestEditsAmidGrants(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	ctx, stop := context.WithCancel(s.ctx)
	var granting sync.WaitGroup
	defer granting.Wait()
	defer stop()
	role := s.role("busy", "read")
	grant := func(i int) error {
		_, err := s.call(ctx, &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
			ProjectName: project, UserId: fmt.Sprint("u", i), ResourceUri: "/docs", Roles: []string{role},
		})
		return err
	}
	granting.Go(func() {
		for i := 100; ctx.Err() == nil; i++ {
			_ = grant(i) // which fails at the end
		}
	})
	for i := range 20 {
		token := s.currentToken()
		if err := grant(i); err != nil {
			t.Fatal(err)
		}
		edit := &permissionsv1.UpdateRoleRequest{Id: role, Name: fmt.Sprint("busy", i), Permissions: []string{"read"}[:i%2]}
		if err := s.applyIf(changeWith(edit), unchangedSince(token)); err != nil {
			t.Fatal(err)
		}
		edit.Name = "stale"
		wantReason(t, s.applyIf(changeWith(edit), unchangedSince(token)), "CHANGED_SINCE")
	}

	token := s.currentToken()
	s.grant("anna", "/docs", []string{"read"}, nil)
	if err := s.applyIf(changeWith(&permissionsv1.UpdatePermissionRequest{Name: "read", NewName: "view"}), unchangedSince(token)); err != nil {
		t.Error(err)
	}
}
