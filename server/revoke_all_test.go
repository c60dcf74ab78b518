package server

import (
	"context"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

func TestRevokeAll(t *testing.T) {
	s := newStory(t, fsm.MaxLevel)
	s.tell("grant anna /ab; grant ben /a; add anna")
	want := s.stored()
	s.tell("grant anna /a; grant anna /a/1")
	before := s.stored()
	key := s.folderKey("/a")
	revoke := func(all *changesv1.RevokeAll) (*changesv1.ApplyResponse, error) {
		return changesv1.NewChangesServiceClient(s.conn).Apply(key.ctx, &changesv1.ApplyRequest{ProjectName: project, RevokeAll: all})
	}
	for all, code := range map[*changesv1.RevokeAll]codes.Code{
		{PrincipalId: "anna", ResourceUri: "/", Below: true}:               codes.PermissionDenied,
		{PrincipalId: "anna", ResourceUri: "/a//b"}:                        codes.InvalidArgument,
		{ResourceUri: "/a"}:                                                codes.InvalidArgument,
		{PrincipalId: "anna", Everyone: true, ResourceUri: "/a"}:           codes.InvalidArgument,
		{PrincipalId: "anna", ResourceUri: "/a", Until: new("2001-01-01")}: codes.InvalidArgument,
	} {
		if _, err := revoke(all); status.Code(err) != code {
			t.Errorf("%v: got %v, want %s", all, err, code)
		}
	}
	noResource := &changesv1.ApplyRequest{ProjectName: project, RevokeAll: &changesv1.RevokeAll{PrincipalId: "anna", Below: true}}
	if _, err := changesv1.NewChangesServiceClient(s.conn).Apply(s.ctx, noResource); status.Code(err) != codes.InvalidArgument {
		t.Errorf("a missing resource must not mean all: %v", err)
	}
	all := &changesv1.RevokeAll{PrincipalId: "anna", ResourceUri: "/a", Below: true}
	tried, err := changesv1.NewChangesServiceClient(s.conn).Apply(s.ctx, &changesv1.ApplyRequest{ProjectName: project, RevokeAll: all, DryRun: true})
	if err != nil || len(tried.Effect.Differences) == 0 || s.stored() != before {
		t.Fatalf("the dry run: %v, %v", tried, err)
	}
	applied, err := revoke(all)
	if err != nil || applied.MoreToRevoke == nil || len(applied.Results) > 0 || s.stored() != want {
		t.Fatalf("%v, %v: left %s, want %s", applied, err, s.stored(), want)
	}

	admin := &changesv1.RevokeAll{PrincipalId: key.principal, ResourceUri: "/", Below: true}
	_, err = changesv1.NewChangesServiceClient(s.conn).Apply(s.ctx, &changesv1.ApplyRequest{ProjectName: fsm.BuiltInProject, RevokeAll: admin})
	if status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "admin grants") {
		t.Errorf("admin grants stay, so the call must fail: %v", err)
	}

	changesSeen := func(ctx context.Context, withRequests bool) int {
		return len(s.events(ctx, &historyv1.ListEventsRequest{ProjectName: project, IncludeRequests: &withRequests})[0].Changes)
	}
	if got := [3]int{changesSeen(s.ctx, true), changesSeen(s.ctx, false), changesSeen(key.ctx, true)}; got != [3]int{3, 2, 2} {
		t.Errorf("only an auditor who asks may see the request beside the two revocations: got %v", got)
	}
}

// A client whose first response was lost must not take the retry's for the end.
func TestRetriedRevokeAllAsksForMore(t *testing.T) {
	s := newStory(t, fsm.MaxLevel)
	s.tell("grant anna /a")
	request := &changesv1.ApplyRequest{ProjectName: project, RevokeAll: &changesv1.RevokeAll{PrincipalId: "anna", ResourceUri: "/a"}}
	for _, call := range []struct {
		key  string
		more bool
	}{{"a", false}, {"a", true}, {"b", false}} {
		ctx := metadata.AppendToOutgoingContext(s.ctx, "remit-request-id", strings.Repeat(call.key, 32))
		response, err := changesv1.NewChangesServiceClient(s.conn).Apply(ctx, request)
		if err != nil || response.GetMoreToRevoke() != call.more {
			t.Errorf("%+v: got %v, %v", call, response, err)
		}
	}
}
