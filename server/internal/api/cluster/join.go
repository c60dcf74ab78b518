package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/wait"
)

// Join makes this node, which belongs to no cluster, join one. On a member it goes on
// with a joining that was cut short.
func (s *Service) Join(req *clusterv1.JoinRequest, stream grpc.ServerStreamingServer[clusterv1.JoinResponse]) error {
	ctx := stream.Context()
	if req.Address == "" {
		return problem.AddressNotNamed.With()
	}
	credential, err := credentialOf(ctx)
	if err != nil {
		return err
	}
	var reached *clusterv1.AddMemberResponse // by the last attempt
	steps := progress[clusterv1.JoinResponse]{stream: stream, message: func(step string) *clusterv1.JoinResponse {
		return &clusterv1.JoinResponse{Step: step, AppliedRevision: reached.GetAppliedRevision(), TargetRevision: reached.GetLeaderRevision()}
	}}
	add := askToJoin(credential, func(step string, response *clusterv1.AddMemberResponse) {
		reached = response
		steps.step(step)
	})
	return cmp.Or(s.cluster.Join(ctx, req.Address, withReason(ctx, req, add), steps.step), steps.err())
}

// withReason passes the reason of a join on to the cluster, which validates and records it.
func withReason(call context.Context, req *clusterv1.JoinRequest, add AddFunc) AddFunc {
	return func(ctx context.Context, conn grpc.ClientConnInterface, node *clusterv1.AddMemberRequest) (bool, error) {
		node.Reason = req.Reason
		node.OnBehalfOf = req.OnBehalfOf
		for _, header := range []string{rpc.MetadataReason, rpc.MetadataOnBehalfOf} {
			for _, value := range metadata.ValueFromIncomingContext(call, header) {
				ctx = metadata.AppendToOutgoingContext(ctx, header, value)
			}
		}
		return add(ctx, conn, node)
	}
}

// An AddFunc asks the cluster at a connection to take a node in. It reports whether the node is what it wants to be.
type AddFunc = func(ctx context.Context, conn grpc.ClientConnInterface, node *clusterv1.AddMemberRequest) (done bool, err error)

// AskWithKey asks with a cluster key, for a node that joins by itself.
func AskWithKey(key string, tell func(step string)) AddFunc {
	return askToJoin("Bearer "+key, func(step string, _ *clusterv1.AddMemberResponse) { tell(step) })
}

// askToJoin asks with a credential, and tells what the response means.
func askToJoin(credential string, tell func(step string, response *clusterv1.AddMemberResponse)) AddFunc {
	return func(ctx context.Context, conn grpc.ClientConnInterface, node *clusterv1.AddMemberRequest) (bool, error) {
		ctx = metadata.AppendToOutgoingContext(ctx, rpc.MetadataAuthorization, credential)
		resp, err := clusterv1.NewClusterServiceClient(conn).AddMember(ctx, node)
		if err != nil {
			return false, err
		}
		step := "catching up before becoming a voter"
		switch {
		case resp.Done && node.Replica:
			step = "joined the cluster as a replica"
		case resp.Done:
			step = "joined the cluster as a voter"
		case node.Replica:
			step = "catching up"
		}
		tell(step, resp)
		for _, note := range resp.Notes {
			tell(note, resp)
		}
		return resp.Done, nil
	}
}

// Leave makes a node leave the cluster and end.
func (s *Service) Leave(req *clusterv1.LeaveRequest, stream grpc.ServerStreamingServer[clusterv1.LeaveResponse]) error {
	ctx := stream.Context()
	if err := rpc.ReadReason(ctx); err != nil {
		return err
	}
	// A node that leaves asks for its own removal, without the caller's credential. So
	// it is authorized here, at the newest state, whether that may still ask for it.
	state, err := s.ReadNewest(ctx)
	if err != nil {
		return err
	}
	if err := rpc.CallOf(ctx).AllowedAt(state); err != nil {
		return err
	}
	m, err := s.member(ctx, cmp.Or(req.Node, s.cluster.ID()))
	steps := progress[clusterv1.LeaveResponse]{stream: stream, message: func(step string) *clusterv1.LeaveResponse {
		return &clusterv1.LeaveResponse{Step: step}
	}}
	if req.ShutDown && problem.MemberNotFound.Is(err) {
		if err := s.removeAtLeader(ctx, &clusterv1.RemoveMemberRequest{Node: req.Node, ShutDown: true}); err != nil {
			return err
		}
		steps.step("the node was removed earlier, and is now recorded as shut down")
		return steps.err()
	}
	if err != nil {
		return err
	}
	err = s.cluster.Leave(ctx, m.Id, req.Force, steps.step)
	if reason.NodeUnreachable.Is(err) {
		steps.step("the node is unreachable, so the leader is removing it")
		if err = s.removeAtLeader(ctx, &clusterv1.RemoveMemberRequest{Node: m.Id, Force: req.Force, ShutDown: req.ShutDown}); err == nil {
			steps.step("the node was removed: delete its data directory before restarting it")
		}
	}
	return cmp.Or(err, steps.err())
}

// removeAtLeader removes a member from any node. The member may have led until a
// moment ago, so it goes on for as long as a write does while another is elected.
func (s *Service) removeAtLeader(ctx context.Context, req *clusterv1.RemoveMemberRequest) error {
	ctx, cancel := context.WithTimeout(ctx, rpc.WriteTimeout)
	defer cancel()
	for again := false; ; again = true {
		err := s.tryRemoveAtLeader(ctx, req)
		switch code := status.Code(rpc.StatusOf(err)); {
		case code == codes.NotFound && again:
			return nil // the attempt before removed it
		case code != codes.Unavailable:
			return err
		}
		if !wait.Sleep(ctx, rpc.RetryDelay) {
			return err
		}
	}
}

func (s *Service) tryRemoveAtLeader(ctx context.Context, req *clusterv1.RemoveMemberRequest) error {
	conn, self, err := s.Log.Leader(ctx)
	switch {
	case err != nil:
		return reason.NotApplied.With(fmt.Sprintf("there is no leader to remove node %s: %s", req.Node, rpc.MessageOf(err)))
	case self && req.ShutDown:
		_, err := s.RemoveMember(ctx, req)
		if attempt, ok := errors.AsType[*rpc.AttemptError](err); ok {
			return attempt.Cause
		}
		return err
	case self:
		return s.cluster.Remove(ctx, req.Node, req.Force)
	}
	credential, err := credentialOf(ctx)
	if err != nil {
		return err
	}
	requester := rpc.RequesterOf(ctx)
	req.Reason = &requester.Reason
	req.OnBehalfOf = &requester.OnBehalfOf
	ctx = rpc.WithCallerAddress(ctx, requester.Address)
	_, err = clusterv1.NewClusterServiceClient(conn).RemoveMember(metadata.AppendToOutgoingContext(ctx, rpc.MetadataAuthorization, credential), req)
	return err
}

// credentialOf is what the caller authenticates with, to be forwarded to other nodes.
func credentialOf(ctx context.Context) (string, error) {
	values := metadata.ValueFromIncomingContext(ctx, rpc.MetadataAuthorization)
	if len(values) != 1 {
		return "", problem.KeyMissing.With()
	}
	return values[0], nil
}

// progress tells a caller over a stream what is under way.
type progress[M any] struct {
	message func(step string) *M

	mu     sync.Mutex
	stream grpc.ServerStreamingServer[M]
	failed error
}

// step tells in words. Whoever went away is told nothing: what was begun goes on by
// its context.
func (p *progress[M]) step(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failed == nil {
		p.failed = p.stream.Send(p.message(text))
	}
}

func (p *progress[M]) err() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failed
}
