package mappings

import (
	"context"
	"time"

	"github.com/remit-io/remit/fsm"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// A relay reports its progress reportsPerBound times within the lag bound, and at least every maxProgressInterval. Each report is a write,
// and checks can continue for one interval longer than the bound.
const (
	reportsPerBound     = 12
	maxProgressInterval = 10 * time.Second
)

// SetMaxLag changes a mapping's lag bound.
func (s *Service) SetMaxLag(ctx context.Context, req *mappingsv1.SetMaxLagRequest) (*mappingsv1.SetMaxLagResponse, error) {
	c, v := rpc.InProject(ctx)
	bound := time.Duration(req.MaxLagSeconds) * time.Second
	if req.MaxLagSeconds < fsm.MinMaxLagSeconds || req.MaxLagSeconds > fsm.MaxMaxLagSeconds {
		return nil, problem.MaxLagWrong.With(bound)
	}
	cursor := fsm.MappingCursor(req.Name)
	if v.Project.Mapping(cursor) == nil {
		return nil, fsm.ErrMappingNotFound(cursor)
	}
	_, token, err := s.Write(ctx, c, &fsm.SetMapping{Scope: v.Scope(), Cursor: cursor, MaxLagSeconds: req.MaxLagSeconds})
	if err != nil {
		return nil, err
	}
	s.Logger.Info("changed a mapping's lag bound", "organisation", c.Caller.Organisation.ID, "project", v.Project.Name, "mapping", req.Name,
		"max_lag", bound, "by", c.Caller.Principal())
	return &mappingsv1.SetMaxLagResponse{Token: token}, nil
}

// progressInterval takes nil for a mapping that is not yet registered.
func progressInterval(m *fsm.Mapping) time.Duration {
	if m == nil {
		return maxProgressInterval
	}
	return min(rpc.MaxLagOf(m)/reportsPerBound, maxProgressInterval)
}

// activeUntil returns the value for fsm.SetMapping. Like progressInterval, it takes nil.
func (s *Service) activeUntil(ctx context.Context, req *mappingsv1.SetMappingRequest, m *fsm.Mapping) *int64 {
	const suspended int64 = 0
	isStale := m != nil && m.Lag.IsStale()
	switch {
	case req.Progress == mappingsv1.RelayProgress_DELIVERING, req.Progress == mappingsv1.RelayProgress_RELOADING && !isStale:
		return new(s.clock.Now(ctx).Add(progressInterval(m)).UnixMilli())
	case m != nil && m.Lag.AwaitsRepair(): // suspending the bound would serve the restored records
		return nil
	case req.Progress == mappingsv1.RelayProgress_HANDED_OVER:
		return new(suspended)
	case req.Progress == mappingsv1.RelayProgress_RELAY_PROGRESS_UNSPECIFIED && req.Report != nil:
		return new(suspended) // a relay of an earlier release has taken over, and would seem dead
	default:
		return nil
	}
}
