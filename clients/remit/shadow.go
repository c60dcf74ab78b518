package remit

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
)

// Expected supplies the decisions of your previous system: one for Check or Require, and one for each check of
// CheckMany. Nodes record the differences for remit mismatches. The result is remit's, unless [Config.Shadow] is set.
func Expected(decisions ...bool) QuestionOption {
	return func(o *questionOptions) { o.expected = decisions }
}

// expectedAt returns the request field of a check.
func (o *questionOptions) expectedAt(i int) *bool {
	if len(o.expected) == 0 {
		return nil
	}
	return &o.expected[i]
}

// After a failure of the cluster, comparisons pause, so that an outage does not slow down every request.
const shadowTimeout, shadowPause = 500 * time.Millisecond, 5 * time.Second

type shadow struct{ resumes atomic.Pointer[time.Time] }

// run makes a call whose failure must not affect the application.
func (s *shadow) run(ctx context.Context, call func(context.Context) error) {
	if resumes := s.resumes.Load(); resumes != nil && time.Now().Before(*resumes) {
		return
	}
	limited, cancel := context.WithTimeout(ctx, shadowTimeout)
	defer cancel()
	if err := call(limited); err != nil && ctx.Err() == nil {
		slog.WarnContext(ctx, "remit: a check in shadow mode failed", "error", err)
		if e, ok := errors.AsType[*Error](err); ok && e.Code != codes.InvalidArgument {
			s.resumes.Store(new(time.Now().Add(shadowPause)))
		}
	}
}

func (c *Client) isShadow(o *questionOptions) bool { return len(o.expected) > 0 && c.shadow != nil }

// compare returns the decisions of a call or, in shadow mode, the expected ones.
func (c *Client) compare(ctx context.Context, o *questionOptions, count int, call func(context.Context) ([]bool, error)) ([]bool, error) {
	if len(o.expected) > 0 && len(o.expected) != count {
		return nil, invalidArgument("INCOMPLETE_REQUEST", "Expected has %d decisions for %d checks: pass one for each", len(o.expected), count)
	}
	if !c.isShadow(o) {
		return call(ctx)
	}
	c.shadow.run(ctx, func(ctx context.Context) error {
		_, err := call(ctx)
		return err
	})
	return slices.Clone(o.expected), nil
}

func single(allowed []bool, err error) (bool, error) { return err == nil && allowed[0], err }
