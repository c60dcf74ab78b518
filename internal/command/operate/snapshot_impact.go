package operate

import (
	"bytes"
	"context"
	"encoding/json"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/recovery/impact"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/server/seed"
)

// previewRestore returns what a restore would give back and destroy, or an empty report with an error. It compares the backup with a
// snapshot of the cluster here, because an upload would change the cluster before anybody has confirmed.
func previewRestore(
	ctx context.Context, client clusterv1.ClusterServiceClient, backup *fsm.State, caller [32]byte,
) (*impact.Report, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := client.SaveSnapshot(ctx, &clusterv1.SaveSnapshotRequest{})
	if err != nil {
		return impact.Unknown(backup), err
	}
	current, err := fsm.ReadSnapshot(&pieceReader{stream: stream})
	if err != nil {
		return impact.Unknown(backup), err
	}
	// The caller's key is added unless the backup has it, and decides whether another key is the last one, which cannot stay stopped.
	uploaded := backup
	if withCaller, err := withOperator(backup, seed.NewID(), "caller", caller); err == nil {
		uploaded = withCaller
	}
	after := current.AfterRestore(uploaded, time.Now().UnixMilli())
	return impact.Compare(impact.States{Current: current, Backup: backup, After: after, AddedKey: caller}), nil
}

// A pieceReader reads the snapshot that a node streams.
type pieceReader struct {
	stream grpc.ServerStreamingClient[clusterv1.SaveSnapshotResponse]
	left   []byte
}

// Read implements io.Reader.
func (r *pieceReader) Read(to []byte) (int, error) {
	for len(r.left) == 0 {
		piece, err := r.stream.Recv()
		if err != nil {
			return 0, err
		}
		r.left = piece.GetData()
	}
	n := copy(to, r.left)
	r.left = r.left[n:]
	return n, nil
}

// printImpact prints a report to standard error. The subject, such as "The restore", begins its titles.
func printImpact(cmd *cobra.Command, subject string, report *impact.Report) {
	for _, line := range report.Lines(subject) {
		cmd.PrintErrln(line)
	}
}

// printRestored prints the result of a restore or a dry run. In JSON, it has the fields of the response and those of the report.
func printRestored(
	cmd *cobra.Command, format cli.Format, response *clusterv1.CommitRestoreResponse, report *impact.Report, asText func() error,
) error {
	if format != cli.AsJSON {
		return asText()
	}
	response.Lifted = report.Lifted
	var objects bytes.Buffer
	if err := cli.WriteJSON(&objects, response); err != nil {
		return err
	}
	if err := cli.WriteIndented(&objects, report); err != nil {
		return err
	}
	fields := map[string]json.RawMessage{}
	for decoder := json.NewDecoder(&objects); decoder.More(); {
		if err := decoder.Decode(&fields); err != nil {
			return err
		}
	}
	return cli.WriteIndented(cmd.OutOrStdout(), fields)
}
