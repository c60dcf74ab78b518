package cluster

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/tokens"
)

// releaseWait is how long a release waits for the nodes to apply it.
const releaseWait = 3 * time.Second

// Holds implements HoldService.
type Holds struct {
	states *rpc.States
	writer *rpc.Writer
	peers  *rpc.Peers
}

var _ clusterv1.HoldServiceServer = (*Holds)(nil)

// NewHolds returns the service.
func NewHolds(p *rpc.Pipeline) *Holds {
	return &Holds{states: p.States, writer: p.Writer, peers: p.Peers}
}

// Operations declares the methods of the service.
func (h *Holds) Operations() rpc.Operations {
	return rpc.Operations{
		"HoldCluster":    {Runs: rpc.AsWrite, ExplainsQuorum: true, Finish: h.confirmHold},
		"ReleaseCluster": {Runs: rpc.AsWrite, ExplainsQuorum: true, Finish: h.awaitRelease},
		"ConfirmRepair":  {Runs: rpc.AsWrite},
	}
}

// HoldCluster puts the cluster on hold.
func (h *Holds) HoldCluster(ctx context.Context, _ *clusterv1.HoldClusterRequest) (*clusterv1.HoldClusterResponse, error) {
	revision, changed, err := h.write(ctx, &fsm.HoldCluster{}, "the cluster is on hold")
	return &clusterv1.HoldClusterResponse{Revision: revision, Changed: changed}, err
}

// ReleaseCluster ends the hold.
func (h *Holds) ReleaseCluster(ctx context.Context, req *clusterv1.ReleaseClusterRequest) (*clusterv1.ReleaseClusterResponse, error) {
	release := &fsm.ReleaseCluster{WaivesRepair: req.AcceptRestoredAccess && rpc.CallOf(ctx).State.TracksRepairs()}
	revision, changed, err := h.write(ctx, release, "the cluster is no longer on hold")
	return &clusterv1.ReleaseClusterResponse{Revision: revision, Changed: changed}, err
}

// ConfirmRepair records that the lost removals of the caller's organisation have been repeated.
func (h *Holds) ConfirmRepair(ctx context.Context, req *clusterv1.ConfirmRepairRequest) (*clusterv1.ConfirmRepairResponse, error) {
	c := rpc.CallOf(ctx)
	epoch, err := convert.ParseID(req.Epoch, problem.EpochWrong)
	if err != nil {
		return nil, err
	}
	lostEpoch, err := convert.ParseID(req.LostEpoch, problem.EpochWrong)
	if err != nil {
		return nil, err
	}
	confirm := &fsm.ConfirmRepair{Organisation: c.Caller.Organisation.ID, Epoch: epoch, LostEpoch: lostEpoch}
	if _, _, err := h.writer.Write(ctx, c, confirm); err != nil {
		return nil, err
	}
	return &clusterv1.ConfirmRepairResponse{}, nil
}

// write commits the command, and logs the message if it changed anything. For a retry that is unknown, so changed is nil.
func (h *Holds) write(ctx context.Context, body fsm.Body, message string) (revision uint64, changed *bool, err error) {
	result, text, err := h.writer.Write(ctx, rpc.CallOf(ctx), body)
	if err != nil {
		return 0, nil, err
	}
	if result.Repeated {
		return result.Outcome.Revision, nil, nil
	}
	token, _ := tokens.Parse(text)
	isChanged := len(result.Changes) > 0
	if isChanged {
		h.writer.Logger.Info(message, "revision", token.Revision)
	}
	return token.Revision, &isChanged, nil
}

// confirmHold waits until no node serves decisions, and says in the response how that is known.
func (h *Holds) confirmHold(ctx context.Context, _ *rpc.Call, response any) error {
	resp := response.(*clusterv1.HoldClusterResponse)
	receipts, err := h.peers.AwaitAll(ctx, h.states.Fresh.Bound, resp.Revision)
	if err != nil {
		return err
	}
	newest, err := h.states.ReadNewest(ctx)
	if err != nil { // the hold is committed, and what came after it is unknown
		newest = h.states.Store.State()
	}
	if newest.Revision >= resp.Revision && !newest.IsHeld() {
		return problem.ReleasedAgain.With(resp.Revision)
	}
	for _, r := range receipts {
		resp.Nodes = append(resp.Nodes, &clusterv1.HoldReceipt{
			NodeId: r.NodeId, AppliedAt: r.AppliedAt, OutOfTouch: r.OutOfTouch, StalenessBoundMs: r.StalenessBoundMs,
		})
	}
	return nil
}

// awaitRelease lets the caller's next check succeed on any node. A node that is late allows nothing, so it does not fail the call.
func (h *Holds) awaitRelease(ctx context.Context, _ *rpc.Call, response any) error {
	ctx, cancel := context.WithTimeout(ctx, releaseWait)
	defer cancel()
	_, _ = h.peers.AwaitAll(ctx, h.states.Fresh.Bound, response.(*clusterv1.ReleaseClusterResponse).Revision)
	return nil
}

// heldSince returns nil unless the cluster is on hold.
func heldSince(state *fsm.State) *timestamppb.Timestamp {
	if !state.IsHeld() {
		return nil
	}
	return convert.Timestamp(state.HeldSince())
}

// noteClusterHold adds a note. A hold is no problem of a node, so the members stay healthy.
func noteClusterHold(state *fsm.State, members ...*clusterv1.Member) {
	if !state.IsHeld() {
		return
	}
	for _, m := range members {
		m.Notes = append(m.Notes, "the cluster is on hold")
	}
}
