package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cmd/remit/cli"
	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
)

// A restore that is broken off says what becomes of what has arrived; one that the
// cluster has refused has left nothing.
func TestRestoreBrokenOff(t *testing.T) {
	f := startFake(t)
	f.cluster.snapshot = sampleSnapshot(t)
	path := filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(path, f.cluster.snapshot, 0o600); err != nil {
		t.Fatal(err)
	}
	const (
		dropped = "the cluster drops the incomplete snapshot after 10 minutes, or when another restore begins\n"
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
		"the commit, done before": {nil, lost, "remit: the answer to the last step was lost, so the data may have been replaced: the restore has ended\nhint: remit status shows a new epoch if it was\n"},
		"the commit, refused":     {nil, comes(status.Error(codes.InvalidArgument, "the backup is damaged")), "remit: the backup is damaged\n"},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		interrupt = cancel
		f.cluster.chunk, f.cluster.commit = test.chunk, test.commit
		got := remitContext(ctx, "snapshot", "restore", path, "--yes")
		cancel()
		_, told, _ := strings.Cut("\n"+got.stderr, "\nremit: ")
		if got.code != cli.ExitError || "remit: "+told != test.want {
			t.Errorf("%s: %+v, want %q", name, got, test.want)
		}
	}
}

// onlySavedSnapshots reports whether the node got no other request than the read with which a restore is previewed.
func (f *fakeNode) onlySavedSnapshots() bool {
	return !slices.ContainsFunc(f.requests, func(request any) bool {
		_, isSave := request.(*clusterv1.SaveSnapshotRequest)
		return !isSave
	})
}

// The command names what a restore lifts before it asks, and in its result, also if the node is too old to say.
func TestRestoreNamesWhatItLifts(t *testing.T) {
	f := startFake(t)
	sample, err := fsm.ReadSnapshot(bytes.NewReader(sampleSnapshot(t)))
	if err != nil {
		t.Fatal(err)
	}
	scope, key := fsm.Scope{Organisation: fsm.ID{3, 15: 3}, Project: fsm.ID{5, 15: 5}}, fsm.ID{77}
	create := &fsm.Command{Body: &fsm.CreateKey{Scope: scope, ID: key, Name: "leaked", Hash: [32]byte{1}}}
	after := func(commands ...*fsm.Command) []byte {
		trial, err := sample.Try(commands...)
		var b bytes.Buffer
		if err != nil || trial.Next().WriteSnapshot(&b) != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	path, backup := filepath.Join(t.TempDir(), "backup"), after(create)
	if err := os.WriteFile(path, backup, 0o600); err != nil {
		t.Fatal(err)
	}
	f.cluster.snapshot = after(create, &fsm.Command{Body: &fsm.InvalidateKey{Scope: scope, ID: key}})
	f.cluster.chunk = func(context.Context) error { return nil }

	named := "  invalidated or deleted keys work again (1):\n    leaked (" + key.String() + ") in project production of organisation default\n"
	if got := remit(t, "snapshot", "restore", path); got.code != cli.ExitError || !strings.Contains(got.stderr, named) || !f.onlySavedSnapshots() {
		t.Errorf("not confirmed: %+v", got)
	}
	if got := remit(t, "snapshot", "restore", path, "--yes"); got.code != cli.ExitOK || strings.Count(got.stderr, named) != 2 {
		t.Errorf("confirmed: %+v", got)
	}
	if got := remit(t, "snapshot", "restore", path, "--yes", "-o", "json"); got.code != cli.ExitOK || !strings.Contains(got.stdout, `"name": "leaked"`) {
		t.Errorf("as JSON: %+v", got)
	}
	f.cluster.snapshot = nil
	if got := remit(t, "snapshot", "restore", path, "--yes"); got.code != cli.ExitOK || !strings.Contains(got.stderr, "warning: invalidated keys") {
		t.Errorf("without the current data: %+v", got)
	}
}
