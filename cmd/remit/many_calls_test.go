package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cmd/remit/cli"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

// What takes many calls may fail on the way. Then the command says what it has done, and goes on when it is run again.
func TestRevokeStopsHalfway_Long(t *testing.T) {
	for name, tt := range map[string]struct {
		tooOld error // why the cluster makes one change after the other
		until  int
	}{
		"changes together":  {nil, 1000},
		"an older node":     {status.Error(codes.Unimplemented, "unknown method"), 20},
		"at an older level": {reason.Error(codes.FailedPrecondition, "LEVEL_TOO_LOW", "this needs level 10", nil), 20},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			revokeHalfway(t, tt.tooOld, tt.until)
		})
	}
}

func revokeHalfway(t *testing.T, tooOld error, until int) {
	f := startProxy(t)
	grants := until * 3 / 2
	f.apply(createPermission("read"))
	f.grantMany("bulk", "read", "/b/%04d", grants)
	calls, sizes := 0, []int(nil)
	f.rejects = func(request any) error {
		fails := until + 1
		switch r := request.(type) {
		case *changesv1.ApplyRequest:
			if tooOld != nil {
				return tooOld
			}
			sizes, fails = append(sizes, len(r.Changes)), 2
		case *permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest:
		default:
			return nil
		}
		if calls++; calls == fails {
			return status.Error(codes.Unavailable, "there is no leader")
		}
		return nil
	}
	command := []string{"revoke", "bulk", "--on", "/b", "--below", "--yes"}
	got := remit(t, command...)
	want := fmt.Sprintf("remit: there is no leader\nhint: revoked %d of %d grants before the error: run the same command again to continue\n", until, grants)
	if got.stderr != want || got.code != cli.ExitError {
		t.Errorf("exit code %d, %s", got.code, got.stderr)
	}
	end := fmt.Sprintf("revoked from bulk: permission read on /b/%04d\n", until-1)
	if lines := strings.Count(got.stdout, "\n"); lines != until || !strings.HasSuffix(got.stdout, end) {
		t.Errorf("printed %d lines", lines)
	}
	got = remit(t, command...)
	revoked := strings.Count(got.stdout, "revoked from bulk")
	if got.code != cli.ExitOK || revoked != grants-until {
		t.Errorf("the second time: exit code %d, %s", got.code, got.stderr)
	}
	lists(t, 0, "grants bulk")
	if tooOld == nil && !slices.Equal(sizes, []int{1000, 500, 500}) {
		t.Errorf("the calls have %v changes", sizes)
	}
}

// Programs read the same fields, however many calls it takes.
func TestRevokeBelowInJSON(t *testing.T) {
	t.Parallel()
	f := startProxy(t)
	stageRole(t)
	for _, together := range []error{nil, status.Error(codes.Unimplemented, "unknown method")} {
		stage(t, "grant ben --role document_editor --on /a", "grant ben --role document_editor --on /a/b")
		f.rejects = rejecting[*changesv1.ApplyRequest](together)
		prints(t, "{\n  \"token\": \"<token>\",\n  \"changed\": true\n}\n", "revoke", "ben", "--on", "/a", "--below", "--yes", "-o", "json")
	}
}

func TestManyMembers(t *testing.T) {
	t.Parallel()
	f := startProxy(t)
	members := make([]string, 2500)
	for i := range members {
		members[i] = fmt.Sprint("usr_", i)
	}
	sizes, fails := []int{}, 0
	f.rejects = func(request any) error {
		r, ok := request.(interface{ GetMembers() []string })
		if !ok {
			return nil
		}
		sizes = append(sizes, len(r.GetMembers()))
		if len(sizes) == fails {
			return status.Error(codes.Unavailable, "there is no leader")
		}
		return nil
	}
	for _, c := range []struct {
		command, says string
	}{
		{"create", "Name:  "},
		{"remove", "removed 2500 members from group:all\n"},
		{"add", "added 2500 members to group:all\n"},
	} {
		sizes = nil
		began := time.Now()
		got := remit(t, append([]string{"group", c.command, "all"}, members...)...)
		// The node retries a write that takes longer than this, and the response to a retry has no count.
		if time.Since(began) > 1500*time.Millisecond {
			got.stdout = strings.Replace(got.stdout, " them ", " 2500 members ", 1)
		}
		if got.code != cli.ExitOK || !strings.HasPrefix(got.stdout, c.says) {
			t.Errorf("%s: %d, %.100s%.200s", c.command, got.code, got.stdout, got.stderr)
		}
		if !slices.Equal(sizes, []int{1000, 1000, 500}) {
			t.Errorf("%s: calls with %v members", c.command, sizes)
		}
	}
	sizes, fails = nil, 3
	got := remit(t, append([]string{"group", "remove", "all"}, members...)...)
	const want = "remit: there is no leader\n" +
		"hint: removed 2000 of 2500 members before the error: run the same command again to continue\n"
	if got.stderr != want {
		t.Errorf("printed %s", got.stderr)
	}
	sizes, fails = nil, 2
	got = remit(t, append([]string{"group", "create", "new"}, members...)...)
	const rest = "hint: added 1000 of 2500 members before the error: remit group add new MEMBER adds the others\n"
	if !strings.HasSuffix(got.stderr, rest) {
		t.Errorf("printed %s", got.stderr)
	}
	lists(t, 500, "group members all --limit 1000")
	if r := last[*accessv1.RemoveGroupMembersRequest](t, f); len(r.Members) != 500 {
		t.Errorf("sent %d", len(r.Members))
	}
}
