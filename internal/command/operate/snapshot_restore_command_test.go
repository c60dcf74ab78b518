package operate_test

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
)

// A restore that is broken off says what becomes of what has arrived; one that the
// cluster has refused has left nothing.
func TestRestoreBrokenOff(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	path := clitest.Saved(t, "backup", string(sampleSnapshot(t)))
	const (
		dropped = "the cluster discards the incomplete snapshot after 10 minutes, or when another restore starts\n"
		unsent  = "hint: nothing changed; " + dropped
		open    = "hint: remit status shows a new epoch if the data was replaced anyway\nhint: if it was not, " + dropped
	)
	var interrupt context.CancelFunc
	comes := func(err error) func(context.Context) error {
		return func(context.Context) error { return err }
	}
	interrupted := func(ctx context.Context) error {
		interrupt()
		<-ctx.Done()
		return ctx.Err()
	}
	tried := false
	lost := func(context.Context) error {
		if tried {
			return status.Error(codes.FailedPrecondition, "the restore has ended")
		}
		tried = true
		return status.Error(codes.Unavailable, "the outcome of the write is unknown")
	}
	full := status.Error(codes.ResourceExhausted, "the write was not applied: the disk is low")
	for name, test := range map[string]struct {
		chunk, commit func(context.Context) error
		want          string
	}{
		"a chunk, interrupted":    {interrupted, nil, "remit: interrupted\n" + unsent},
		"a chunk, not taken":      {comes(full), nil, "remit: the write was not applied: the disk is low\n" + unsent},
		"a chunk, of no restore":  {comes(status.Error(codes.FailedPrecondition, "another was begun")), nil, "remit: another was begun\n"},
		"the commit, interrupted": {nil, interrupted, "remit: interrupted\n" + open},
		"the commit, not taken":   {nil, comes(full), "remit: the write was not applied: the disk is low\n" + open},
		"the commit, done before": {nil, lost, "remit: the response to the last step was lost, so the data may have been replaced: the restore has ended\nhint: remit status shows a new epoch if it was\n"},
		"the commit, refused":     {nil, comes(status.Error(codes.InvalidArgument, "the backup is damaged")), "remit: the backup is damaged\n"},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		interrupt = cancel
		clear(f.Scripted)
		if test.chunk != nil {
			clitest.Script(f, func(ctx context.Context, _ any) ([]*clusterv1.RestoreChunkResponse, error) {
				return nil, test.chunk(ctx)
			})
		} else {
			clitest.Script(f, func(ctx context.Context, _ any) ([]*clusterv1.CommitRestoreResponse, error) {
				return nil, test.commit(ctx)
			})
		}
		got := clitest.RemitContext(ctx, t, "snapshot", "restore", path, "--yes")
		cancel()
		_, told, _ := strings.Cut("\n"+got.Stderr, "\nremit: ")
		if got.Code != cli.ExitError || "remit: "+told != test.want {
			t.Errorf("%s: %+v, want %q", name, got, test.want)
		}
	}
}

// onlyPreviewed reports whether the node got no other request than the reads with which a restore is previewed.
func onlyPreviewed(f *clitest.Proxy) bool {
	return !slices.ContainsFunc(f.Requests, func(request any) bool {
		_, isSave := request.(*clusterv1.SaveSnapshotRequest)
		_, isList := request.(*clusterv1.ListMembersRequest)
		return !isSave && !isList
	})
}

// The command names what a restore lifts before it asks, and in its result, also if the response does not say.
func TestRestoreNamesWhatItLifts(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	const closeResource = "resource close /private --yes"
	path := filepath.Join(t.TempDir(), "backup")
	clitest.Stage(t, "snapshot save "+path, closeResource)
	f.Requests = nil
	f.Edits = func(response any) error {
		if committed, ok := response.(*clusterv1.CommitRestoreResponse); ok { // as in the response to a retry
			revision, epoch := committed.Revision, committed.Epoch
			committed.Reset()
			committed.Revision, committed.Epoch = revision, epoch
		}
		return nil
	}
	named := "  closed resources are opened (1):\n      /private in project production of organisation default\n"
	if got := clitest.Remit(t, "snapshot", "restore", path); got.Code != cli.ExitError || !strings.Contains(got.Stderr, named) || !onlyPreviewed(f) {
		t.Errorf("not confirmed: %+v", got)
	}
	if got := clitest.Remit(t, "snapshot", "restore", path, "--yes"); got.Code != cli.ExitOK || strings.Count(got.Stderr, named) != 2 {
		t.Errorf("confirmed: %+v", got)
	}
	clitest.Stage(t, closeResource)
	if got := clitest.Remit(t, "snapshot", "restore", path, "--yes", "-o", "json"); got.Code != cli.ExitOK || !strings.Contains(got.Stdout, `"name": "/private"`) {
		t.Errorf("as JSON: %+v", got)
	}
	sendSnapshot(f, nil, nil)
	if got := clitest.Remit(t, "snapshot", "restore", path, "--yes"); got.Code != cli.ExitOK || !strings.Contains(got.Stderr, "warning: deleted users") {
		t.Errorf("without the current data: %+v", got)
	}
}
