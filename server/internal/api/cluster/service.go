// Package cluster implements ClusterService and HoldService: membership, snapshots, restores, verification and holds.
package cluster

import (
	"sync/atomic"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/server/internal/leader"
	"github.com/remit-io/remit/server/internal/rpc"
)

// A Service is for operators.
type Service struct {
	*rpc.States
	*rpc.Writer
	cluster    rpc.Cluster
	peers      *rpc.Peers
	levels     *leader.Levels
	clock      *rpc.Clock
	onDownload rpc.DownloadFunc                // may be nil
	tooLarge   atomic.Pointer[rejectedRestore] // the last one
}

var _ clusterv1.ClusterServiceServer = (*Service)(nil)

// New returns the service.
func New(p *rpc.Pipeline, levels *leader.Levels) *Service {
	return &Service{
		States: p.States, Writer: p.Writer, cluster: p.Peers.Cluster, peers: p.Peers, levels: levels, clock: p.Clock, onDownload: p.OnDownload,
	}
}

// Operations declares the methods of the service.
//
// While the states of nodes differ, an operator can find out what is wrong, and remove nodes. None is added then: it would vote for the
// state of the node that it copied.
//
// Below fsm.MinLevel, everything works that is no write, because a member that is unreachable or older keeps the level from rising.
func (s *Service) Operations() rpc.Operations {
	all := rpc.Operations{
		"ListMembers":      {OnMismatch: true, WithoutLeader: true},
		"GetStatus":        {OnMismatch: true, WithoutLeader: true},
		"Join":             {PublicAlone: true},               // the cluster to be joined checks the key
		"Leave":            {OnMismatch: true, IfSound: true}, // a node with a wrong state would authorize by that
		"SaveSnapshot":     {},
		"GetHistoryLimits": {},

		"AddMember":           {Runs: rpc.OnLeader, FromNonMembers: true},
		"RemoveMember":        {Runs: rpc.OnLeader, OnMismatch: true},
		"TransferLeadership":  {Runs: rpc.OnLeader, OnMismatch: true},
		"Promote":             {Runs: rpc.OnLeader},
		"Demote":              {Runs: rpc.OnLeader, OnMismatch: true},
		"BeginRestore":        {Runs: rpc.AsWrite},
		"RestoreChunk":        {Runs: rpc.AsWrite},
		"CommitRestore":       {Runs: rpc.AsWrite, Finish: s.awaitRestored},
		"Verify":              {Runs: rpc.OnLeader, OnMismatch: true},
		"UpdateHistoryLimits": {Runs: rpc.AsWrite},
	}
	for _, op := range all {
		op.ExplainsQuorum = true
		op.AtAnyLevel = op.Runs != rpc.AsWrite
	}
	return all
}
