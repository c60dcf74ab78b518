package cluster

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"time"

	"google.golang.org/grpc"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// SavePiece is how much of a snapshot one message holds.
const SavePiece = 256 << 10

// SaveSnapshot streams the whole state as of the call. The state never changes,
// so the node serves and applies meanwhile.
//
// Without a majority, nobody knows whether the caller's key was invalidated. So the node's own state is only for callers
// on its machine, who could as well read its data directory.
func (s *Service) SaveSnapshot(req *clusterv1.SaveSnapshotRequest, stream grpc.ServerStreamingServer[clusterv1.SaveSnapshotResponse]) error {
	ctx := stream.Context()
	if err := rpc.ReadReason(ctx); err != nil {
		return err
	}
	var age time.Duration
	remark := ""
	state, err := s.ReadNewest(ctx)
	switch {
	case err != nil && req.Stale && !rpc.IsLocal(ctx):
		return problem.StaleNotLocal.With(rpc.MessageOf(err))
	case err != nil && req.Stale:
		state, age = s.Store.State(), s.Age()
		remark = ", without a quorum"
	case err != nil:
		return err
	}
	if err := rpc.CallOf(ctx).AllowedAt(state); err != nil {
		return err
	}
	if s.onDownload != nil { // before the first byte, because a download that is cut short has data too
		s.onDownload(rpc.RequesterOf(ctx), fmt.Sprintf("revision %d%s", state.Revision, remark))
	}
	pieces := bufio.NewWriterSize(&snapshotPieces{stream: stream, first: &clusterv1.SaveSnapshotResponse{Revision: state.Revision, AgeMs: age.Milliseconds()}}, SavePiece)
	if err := state.Backup().WriteSnapshot(pieces); err != nil {
		return err
	}
	return pieces.Flush()
}

// snapshotPieces sends what is written to it, until the caller goes away.
type snapshotPieces struct {
	stream grpc.ServerStreamingServer[clusterv1.SaveSnapshotResponse]
	first  *clusterv1.SaveSnapshotResponse // nil once it was sent
}

// Write sends a piece.
func (p *snapshotPieces) Write(data []byte) (int, error) {
	piece := cmp.Or(p.first, &clusterv1.SaveSnapshotResponse{})
	piece.Data, p.first = bytes.Clone(data), nil
	if err := p.stream.Send(piece); err != nil {
		return 0, err
	}
	return len(data), nil
}
