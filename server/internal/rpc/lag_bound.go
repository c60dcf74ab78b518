package rpc

import (
	"context"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/problem"
)

// MaxLagOf returns a mapping's lag bound.
func MaxLagOf(m *fsm.Mapping) time.Duration { return time.Duration(m.Lag.BoundSeconds()) * time.Second }

// checkLagBound rejects a decision about a project with a stale mapping. It runs after authorization, because its error names the mapping.
func (c *Call) checkLagBound(ctx context.Context) error {
	if !c.decides() || c.Op.DuringHold {
		return nil
	}
	allowsStale, err := c.allowsStale(ctx)
	if err != nil || allowsStale {
		return err
	}
	p := c.project
	if p == nil {
		p, _ = c.Caller.Organisation.Project(c.Request.(interface{ GetProjectName() string }).GetProjectName())
	}
	if p == nil || !p.HasStaleMapping() { // the handler reports an unknown project
		return nil
	}
	switch m := p.StaleMapping(freshMappings(ctx)); {
	case m == nil:
		return nil
	case m.Lag.AwaitsRepair():
		return problem.MappingUnrepaired.With(m.Title())
	default:
		return problem.MappingStale.With(m.Title(), MaxLagOf(m))
	}
}

// allowsStale reports whether an operator wants a decision whatever the state of the data. It validates the key even while the data is
// fresh, so that nobody finds out during an outage that the header does not work.
func (c *Call) allowsStale(ctx context.Context) (bool, error) {
	text, err := single(ctx, metadataAllowStale)
	switch {
	case err != nil || text == "" || text == "false":
		return false, err
	case text != "true":
		return false, problem.BooleanWrong.With(metadataAllowStale, text)
	case !c.Caller.IsOperator() && c.Caller.RequireOwnership() != nil:
		return false, problem.StaleNotAllowed.With()
	}
	return true, nil
}

// freshMappings returns the mappings for which the caller says that it has run the freshness query.
func freshMappings(ctx context.Context) (names []string) {
	for _, list := range metadata.ValueFromIncomingContext(ctx, metadataFreshMapping) {
		for name := range strings.SplitSeq(list, ",") {
			names = append(names, strings.TrimSpace(name))
		}
	}
	return names
}
