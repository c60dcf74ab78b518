//go:build !windows

package operate_test

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/testing/clitest"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
)

const (
	testOutbox  = "outbox-0b9f6c1e-52d4-4a57-9d0e-3f1c7a8e2b64"
	namedOutbox = "  " + testOutbox + " in project production of organisation default\n"
	resetAdvice = "remit sync reset --dry-run, then remit sync reset"
)

// advanceOutbox moves a cursor as a relay does with each batch.
func advanceOutbox(t *testing.T, address, from, to string) {
	t.Helper()
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+clitest.RootKey)
	request := &changesv1.SetCursorRequest{ProjectName: "production", Name: testOutbox, ExpectedValue: from, Value: to}
	if _, err := changesv1.NewChangesServiceClient(conn).SetCursor(ctx, request); err != nil {
		t.Fatal(err)
	}
}

func expectOutboxInJSON(t *testing.T, text string) {
	t.Helper()
	var result struct{ Lifted *clusterv1.LiftedRestrictions }
	err := json.Unmarshal([]byte(text), &result)
	if all := result.Lifted.GetRestrictions(); err != nil || len(all) != 1 || all[0].Kind != "outbox" || all[0].Name != testOutbox ||
		all[0].ProjectName != "production" || all[0].OrganisationId == "" || !strings.Contains(all[0].Detail, resetAdvice) {
		t.Errorf("the outbox is not named in %s: %v", text, err)
	}
}

func TestRestoreNamesOutboxes(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	address, path := f.GRPCAddr(), filepath.Join(t.TempDir(), "backup")
	restore := func(times int, flags ...string) string {
		t.Helper()
		got := clitest.Remit(t, append([]string{"snapshot", "restore", path}, flags...)...)
		if strings.Count(got.Stderr, namedOutbox) != times || strings.Count(got.Stderr, resetAdvice) != times || (got.Code == cli.ExitOK) != (len(flags) > 0) {
			t.Errorf("%q should name the outbox %d times: %+v", flags, times, got)
		}
		return got.Stdout
	}
	advanceOutbox(t, address, "", "1")
	clitest.Stage(t, "snapshot save "+path)
	restore(0, "--dry-run")

	advanceOutbox(t, address, "1", "2")
	restore(1)
	restore(1, "--dry-run", "--yes")
	expectOutboxInJSON(t, restore(1, "--dry-run", "-o", "json"))
	restore(2, "--yes")
	advanceOutbox(t, address, "1", "2")
	expectOutboxInJSON(t, restore(1, "--yes", "-o", "json"))

	advanceOutbox(t, address, "1", "2")
	f.Edits = func(response any) error {
		if committed, ok := response.(*clusterv1.CommitRestoreResponse); ok { // as a release responds that does not list outboxes
			committed.Lifted = &clusterv1.LiftedRestrictions{}
		}
		return nil
	}
	restore(2, "--yes")

	sendSnapshot(f, nil, nil) // without the current data, any outbox may stop
	restore(1)
}

func TestRecoverSnapshotNamesOutboxes(t *testing.T) {
	advanceOutbox(t, clitest.StartNode(t).GRPCAddr(), "", "1")
	path := filepath.Join(t.TempDir(), "backup")
	clitest.Stage(t, "snapshot save "+path)
	got := clitest.Remit(t, "recover", "snapshot", path, "--data-dir", t.TempDir())
	if !strings.Contains(got.Stderr, namedOutbox) || !strings.Contains(got.Stderr, resetAdvice) {
		t.Errorf("the outbox is not named: %+v", got)
	}
	expectOutboxInJSON(t, clitest.Remit(t, "recover", "snapshot", path, "--data-dir", t.TempDir(), "-o", "json").Stdout)
}
