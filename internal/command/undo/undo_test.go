package undo

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/client/api"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// slowPreviews is a node on which every preview times out.
type slowPreviews struct{ changesv1.ChangesServiceClient }

func (slowPreviews) Undo(_ context.Context, r *changesv1.UndoRequest, _ ...grpc.CallOption) (*changesv1.UndoResponse, error) {
	if !r.SkipEffect {
		return nil, status.Error(codes.DeadlineExceeded, "too late")
	}
	return &changesv1.UndoResponse{Undone: []*historyv1.Event{{Revision: 7}}}, nil
}

func TestUndoSurvivesItsPreview(t *testing.T) {
	var stderr strings.Builder
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	cmd.SetErr(&stderr)
	tried, err := tryUndo(&api.Connection{}, cmd, slowPreviews{}, &changesv1.UndoRequest{DryRun: true})
	if err != nil || len(tried.Undone) != 1 || !strings.Contains(stderr.String(), "timed out") {
		t.Errorf("%v, %v, and it says %q", tried, err, stderr.String())
	}
}

// busyOnce is a node that times out on the first call. It notes the request ids.
type busyOnce struct {
	changesv1.ChangesServiceClient
	ids []string
}

func (b *busyOnce) Undo(ctx context.Context, _ *changesv1.UndoRequest, _ ...grpc.CallOption) (*changesv1.UndoResponse, error) {
	sent, _ := metadata.FromOutgoingContext(ctx)
	if b.ids = append(b.ids, sent.Get("remit-request-id")...); len(b.ids) == 1 {
		return nil, status.Error(codes.Unavailable, "the outcome is unknown")
	}
	return &changesv1.UndoResponse{}, nil
}

func TestUndoRetriesAPart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cmd, node := &cobra.Command{}, &busyOnce{}
		cmd.SetContext(t.Context())
		cmd.SetErr(io.Discard)
		if _, err := undoInParts(cmd, node, &changesv1.UndoRequest{}); err != nil || len(node.ids) != 2 || node.ids[0] != node.ids[1] {
			t.Errorf("%v, with the request ids %q", err, node.ids)
		}
	})
}
