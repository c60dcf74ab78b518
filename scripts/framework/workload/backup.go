package workload

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"google.golang.org/grpc"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/scripts/framework/checker"
)

// A backup is the state at a revision.
type backup struct {
	data     []byte
	revision uint64
}

// Backup saves all data through a node, for Restore.
func (w *Workload) Backup(ctx context.Context, node Node) error {
	call := &checker.Call{Kind: checker.Backup, Node: node.Name, Mode: checker.FullyConsistent, Outcome: checker.Unknown, Begin: w.Now()}
	var saved backup
	stream, err := clusterv1.NewClusterServiceClient(node.GRPC).SaveSnapshot(w.withKey(ctx), &clusterv1.SaveSnapshotRequest{})
	for err == nil {
		var piece *clusterv1.SaveSnapshotResponse
		piece, err = stream.Recv()
		saved = backup{append(saved.data, piece.GetData()...), max(saved.revision, piece.GetRevision())}
	}
	if errors.Is(err, io.EOF) {
		call.Token.Revision, err = saved.revision, nil
		w.mu.Lock()
		w.backup = &saved
		w.mu.Unlock()
	}
	w.ended(call, "", err)
	return err
}

// Restore replaces all data by the last backup, through a node. Every other restore puts the cluster on hold, which Run ends. The others
// show that local replicas reload without one.
func (w *Workload) Restore(ctx context.Context, node Node) error {
	w.mu.Lock()
	saved, since := w.backup, time.Since(w.restored)
	w.mu.Unlock()
	if since < longestEnd*w.Timeout {
		return errors.New("it is too soon: the checker learns from later events which access the last restore has ended")
	}
	if saved == nil {
		return errors.New("there is no backup yet")
	}
	ctx = w.withKey(ctx)
	cluster := clusterv1.NewClusterServiceClient(node.GRPC)
	status, err := cluster.GetStatus(ctx, &clusterv1.GetStatusRequest{})
	if err != nil {
		return err
	}
	begun, err := cluster.BeginRestore(ctx, &clusterv1.BeginRestoreRequest{Size: uint64(len(saved.data)), StateBytes: uint64(len(saved.data))})
	if err != nil {
		return err
	}
	if err := w.upload(ctx, cluster, begun, saved.data); err != nil {
		return err
	}
	call, sum := &checker.Call{Kind: checker.Restore, Label: begun.RestoreId, Target: saved.revision}, sha256.Sum256(saved.data)
	isTurnOfHold := (w.restores.Add(1)+w.Seed)%2 == 0
	call.Holds = isTurnOfHold && status.GetNode().GetLevel() >= levelOfRepairs
	commit := &clusterv1.CommitRestoreRequest{RestoreId: begun.RestoreId, Sha256: sum[:], NoHold: !call.Holds}
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.restored = time.Now()
	}()
	c := w.client(fmt.Sprint("restore", w.Now()))
	c.attempt(ctx, call, c.requestID(), attempts, func(ctx context.Context, _ grpc.ClientConnInterface) (string, error) {
		call.Node, call.REST = node.Name, false
		var response *clusterv1.CommitRestoreResponse
		response, err = cluster.CommitRestore(ctx, commit)
		call.Token.Revision = response.GetRevision()
		return "", err
	})
	return err
}

// upload sends the snapshot of a restore, and records how much of it may be in the log.
func (w *Workload) upload(ctx context.Context, cluster clusterv1.ClusterServiceClient, begun *clusterv1.BeginRestoreResponse, data []byte) error {
	sent := checker.Upload{Span: checker.Span{From: w.Now()}}
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		sent.To = w.Now()
		w.record.Uploads = append(w.record.Uploads, sent)
	}()
	for piece := range slices.Chunk(data, int(begun.ChunkBytes)) {
		request := &clusterv1.RestoreChunkRequest{RestoreId: begun.RestoreId, Offset: uint64(sent.Bytes), Data: piece}
		sent.Bytes += len(piece)
		if _, err := cluster.RestoreChunk(ctx, request); err != nil {
			return err
		}
	}
	return nil
}
