package cluster

import (
	"context"
	"time"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/leader"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/tokens"
)

// ResponseTime is what a commit that waits leaves of its time for the way back of the
// response: to a node that forwarded it, none would leave open what became of it.
const ResponseTime = 250 * time.Millisecond

// BeginRestore starts to replace the whole state by a snapshot.
func (s *Service) BeginRestore(ctx context.Context, req *clusterv1.BeginRestoreRequest) (*clusterv1.BeginRestoreResponse, error) {
	c := rpc.CallOf(ctx)
	if err := s.Memory.MayRestore(req.Size, req.StateBytes); err != nil {
		return nil, err
	}
	// The restore is called by its request, so that a repetition names the same one.
	id := c.Origin.Request
	if _, _, err := s.Write(ctx, c, &fsm.BeginRestore{ID: id, Size: req.Size}); err != nil {
		return nil, err
	}
	s.Logger.Info("restore started", "id", id, "bytes", req.Size)
	return &clusterv1.BeginRestoreResponse{RestoreId: id.String(), ChunkBytes: fsm.MaxChunkBytes}, nil
}

// RestoreChunk brings the next piece of the snapshot into the log.
func (s *Service) RestoreChunk(ctx context.Context, req *clusterv1.RestoreChunkRequest) (*clusterv1.RestoreChunkResponse, error) {
	c := rpc.CallOf(ctx)
	id, err := convert.ParseID(req.RestoreId, problem.RestoreIDWrong)
	if err != nil {
		return nil, err
	}
	_, _, err = s.Write(ctx, c, &fsm.RestoreChunk{ID: id, Offset: req.Offset, Data: req.Data})
	return &clusterv1.RestoreChunkResponse{Received: req.Offset + uint64(len(req.Data))}, err
}

// CommitRestore replaces the state by the snapshot on all nodes. The new epoch
// invalidates all tokens from before.
func (s *Service) CommitRestore(ctx context.Context, req *clusterv1.CommitRestoreRequest) (*clusterv1.CommitRestoreResponse, error) {
	c := rpc.CallOf(ctx)
	id, err := convert.ParseID(req.RestoreId, problem.RestoreIDWrong)
	if err != nil {
		return nil, err
	}
	if len(req.Sha256) != 32 {
		return nil, problem.BackupSumWrong.With(len(req.Sha256))
	}
	if err := awaitParsed(ctx, c.State, id); err != nil {
		return nil, err
	}
	if err := s.abortUnlessFits(ctx, c.State, id); err != nil {
		return nil, err
	}
	before := c.State
	now, known := s.clock.Await(ctx)
	if !known {
		return nil, rpc.NotApplied("too few voters reported their time, so it is unknown which access in the backup has expired")
	}
	commit := &fsm.CommitRestore{ID: id, SHA256: [32]byte(req.Sha256), Epoch: c.Origin.Seed.ID("epoch"), Time: now}
	commit.Hold = !req.NoHold && c.State.TracksRepairs()
	revision, err := s.writeAt(ctx, c, commit)
	if err != nil {
		return nil, err
	}
	// A repetition began no epoch of its own, so the state says which it is.
	after := s.Store.State()
	for _, command := range s.Store.State().RestoredRateLimits(before) {
		if err := s.Propose(ctx, command); err != nil {
			s.Logger.Warn("the operators' organisation is now rate limited; change this with remit limits", "organisation", command.Organisation, "reason", err)
		}
	}
	s.Logger.Info("the state was replaced by a backup", "id", id, "revision", revision, "epoch", after.Epoch)
	resp := &clusterv1.CommitRestoreResponse{Revision: revision, Epoch: after.Epoch.String()}
	if before.Epoch != after.Epoch { // a repetition does not have the state before the restore
		resp.Lifted = DescribeLifted(before, after)
	}
	return resp, nil
}

// A rejectedRestore is one that was aborted, and why.
type rejectedRestore struct {
	id  fsm.ID
	err error
}

// abortUnlessFits aborts the restore of a backup that turned out to be too large once it was parsed: BeginRestore knows only what the
// caller says. This is decided before the log, because apply must not depend on a node's memory.
func (s *Service) abortUnlessFits(ctx context.Context, state *fsm.State, id fsm.ID) error {
	if last := s.tooLarge.Load(); last != nil && last.id == id { // a rejected call runs again, and then finds the restore ended
		return last.err
	}
	_, size, _, _ := state.Restoring()
	var err error
	if stateBytes, fits := state.ParsedBytes(id); !fits {
		err = problem.NoRoomToParse.With(size >> 20)
	} else if stateBytes > 0 {
		err = s.Memory.MayParse(size, uint64(stateBytes))
	}
	if err != nil {
		s.tooLarge.Store(&rejectedRestore{id, err})
		outcome := s.Propose(ctx, leader.Abort(id)) // if it does not arrive, the restore is aborted once it has stalled
		s.Logger.Warn("rejected a backup that does not fit in memory", "id", id, "reason", err, "abort", outcome)
	}
	return err
}

// awaitRestored waits for a while, so that whoever looks at this node next sees the restored data.
func (s *Service) awaitRestored(ctx context.Context, _ *rpc.Call, response any) error {
	ctx, cancel := context.WithTimeout(ctx, rpc.LeaderTimeout(ctx))
	defer cancel()
	_, _ = s.Store.Wait(ctx, response.(*clusterv1.CommitRestoreResponse).Revision)
	return nil
}

// DescribeLifted returns the restrictions that a restore from one state to another lifts.
func DescribeLifted(before, after *fsm.State) *clusterv1.LiftedRestrictions {
	lifted := after.LiftedSince(before)
	message := &clusterv1.LiftedRestrictions{Totals: map[string]int32{}}
	for _, r := range lifted.Restrictions {
		message.Totals[string(r.Kind)] = int32(lifted.Totals[r.Kind])
		message.Restrictions = append(message.Restrictions, &clusterv1.LiftedRestriction{
			Kind: string(r.Kind), OrganisationId: r.Organisation.String(), ProjectName: r.Project, Name: r.Name, Detail: r.Detail,
		})
	}
	return message
}

// awaitParsed waits until the backup has been parsed. A dry run of its commit on a state
// waits for that too, but longer than the caller, or a node that ends, may want to.
func awaitParsed(ctx context.Context, state *fsm.State, id fsm.ID) error {
	parsed := state.Parsed(id)
	if parsed == nil || leader.IsClosed(parsed) {
		return nil // the command says what is wrong
	}
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-ResponseTime))
		defer cancel()
	}
	select {
	case <-parsed:
		return nil
	case <-ctx.Done():
		return &rpc.AttemptError{NotApplied: true, Cause: reason.BackupBeingRead.With()}
	}
}

// writeAt is Write for what needs the command's revision, and the first one's if it
// was a repetition.
func (s *Service) writeAt(ctx context.Context, c *rpc.Call, body fsm.Body) (revision uint64, err error) {
	result, text, err := s.Write(ctx, c, body)
	if err != nil {
		return 0, err
	}
	if result.Repeated {
		return result.Outcome.Revision, nil
	}
	t, _ := tokens.Parse(text)
	return t.Revision, nil
}
