package access_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/testing/clitest"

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
	f := clitest.StartProxy(t)
	grants := until * 3 / 2
	f.Apply(clitest.CreatePermission("read"))
	f.GrantMany("bulk", "read", "/b/%04d", grants)
	calls, sizes := 0, []int(nil)
	f.Rejects = func(request any) error {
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
	got := clitest.Remit(t, command...)
	want := fmt.Sprintf("remit: there is no leader\nhint: revoked %d of %d grants before the error: run the same command again to continue\n", until, grants)
	if got.Stderr != want || got.Code != cli.ExitError {
		t.Errorf("exit code %d, %s", got.Code, got.Stderr)
	}
	end := fmt.Sprintf("revoked from bulk: permission read on /b/%04d\n", until-1)
	if lines := strings.Count(got.Stdout, "\n"); lines != until || !strings.HasSuffix(got.Stdout, end) {
		t.Errorf("printed %d lines", lines)
	}
	got = clitest.Remit(t, command...)
	revoked := strings.Count(got.Stdout, "revoked from bulk")
	if got.Code != cli.ExitOK || revoked != grants-until {
		t.Errorf("the second time: exit code %d, %s", got.Code, got.Stderr)
	}
	clitest.Lists(t, 0, "grants bulk")
	if tooOld == nil && !slices.Equal(sizes, []int{1000, 500, 500}) {
		t.Errorf("the calls have %v changes", sizes)
	}
}

// Programs read the same fields, however many calls it takes.
func TestRevokeBelowInJSON(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.StageRole(t)
	for _, together := range []error{nil, status.Error(codes.Unimplemented, "unknown method")} {
		clitest.Stage(t, "grant ben --role document_editor --on /a", "grant ben --role document_editor --on /a/b")
		f.Rejects = clitest.Rejecting[*changesv1.ApplyRequest](together)
		clitest.Prints(t, "{\n  \"token\": \"<token>\",\n  \"changed\": true\n}\n", "revoke", "ben", "--on", "/a", "--below", "--yes", "-o", "json")
	}
}
