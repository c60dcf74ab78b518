package cluster

import (
	"context"
	"time"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/server/events"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// GetHistoryLimits returns how much history the cluster keeps, and what it has.
func (s *Service) GetHistoryLimits(ctx context.Context, _ *clusterv1.GetHistoryLimitsRequest) (*clusterv1.GetHistoryLimitsResponse, error) {
	state := rpc.CallOf(ctx).State
	return &clusterv1.GetHistoryLimitsResponse{
		Limits: events.HistoryLimits(state.HistoryLimits()), Bytes: state.HistoryBytes(), Oldest: rpc.OldestEventTime(state),
		Forecast: forecastOf(state, time.Now()), Token: s.TokenOf(state),
	}, nil
}

// UpdateHistoryLimits replaces these limits.
func (s *Service) UpdateHistoryLimits(ctx context.Context, req *clusterv1.UpdateHistoryLimitsRequest) (*clusterv1.UpdateHistoryLimitsResponse, error) {
	c := rpc.CallOf(ctx)
	limits := fsm.HistoryLimits{Bytes: req.GetLimits().GetMaxBytes(), Age: req.GetLimits().GetMaxAge().AsDuration().Milliseconds()}
	if most := s.Memory.Mark() / 4; most > 0 && limits.Bytes > most {
		return nil, problem.HistoryTooLarge.With(limits.Bytes>>20, most>>20)
	}
	if _, _, err := s.Write(ctx, c, &fsm.SetHistoryLimits{Limits: limits}); err != nil {
		return nil, err
	}
	return &clusterv1.UpdateHistoryLimitsResponse{Limits: events.HistoryLimits(s.Store.State().HistoryLimits())}, nil
}
