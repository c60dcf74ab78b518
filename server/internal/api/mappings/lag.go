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
	if req.MaxLagSeconds < fsm.MinMaxLagSeconds || req.MaxLagSeconds > fsm.MaxMaxLagSeconds {
		return nil, problem.MaxLagWrong.With(time.Duration(req.MaxLagSeconds) * time.Second)
	}
	cursor := fsm.MappingCursor(req.Name)
	if v.Project.Mapping(cursor) == nil {
		return nil, fsm.ErrMappingNotFound(cursor)
	}
	_, token, err := s.Write(ctx, c, &fsm.SetMapping{Scope: v.Scope(), Cursor: cursor, MaxLagSeconds: req.MaxLagSeconds})
	return &mappingsv1.SetMaxLagResponse{Token: token}, err
}

// progressInterval takes nil for a mapping that is not yet registered.
func progressInterval(m *fsm.Mapping) time.Duration {
	if m == nil {
		return maxProgressInterval
	}
	return min(rpc.MaxLagOf(m)/reportsPerBound, maxProgressInterval)
}

// activeUntil returns the value for fsm.SetMapping.
func (s *Service) activeUntil(ctx context.Context, req *mappingsv1.SetMappingRequest, interval time.Duration) *int64 {
	const suspended int64 = 0
	switch {
	case req.Progress == mappingsv1.RelayProgress_DELIVERING:
		return new(s.clock.Now(ctx).Add(interval).UnixMilli())
	case req.Progress == mappingsv1.RelayProgress_HANDED_OVER:
		return new(suspended)
	case req.Progress == mappingsv1.RelayProgress_RELAY_PROGRESS_UNSPECIFIED && req.Report != nil:
		return new(suspended) // a relay of an earlier release has taken over, and would seem dead
	default:
		return nil
	}
}
