package outbox

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	// upkeepInterval is how often a relay verifies its position and prunes delivered rows.
	upkeepInterval = 5 * time.Second
	retryInterval  = 500 * time.Millisecond
	pruneRows      = 2 * pageRows
)

// A Relay delivers rows until it is stopped. It polls, because NOTIFY would serialize the application's commits.
type Relay struct {
	*Outbox
	PollInterval time.Duration
	Retention    time.Duration // of delivered rows
	// OnResult gets the error of each round, or nil.
	OnResult func(error)

	verified, pruned time.Time
}

// Run returns nil when the context ends. It fails only if it is misconfigured from the start, and retries everything else.
func (r *Relay) Run(ctx context.Context) error {
	for hasWorked := false; ; {
		began := time.Now()
		isBacklog, err := r.round(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if !hasWorked && IsMisconfigured(err) {
			return err
		}
		hasWorked = hasWorked || err == nil
		r.OnResult(err)
		pause := r.PollInterval - time.Since(began)
		if err != nil {
			// A relay that cannot reach remit must not hold the lock while it finds that out.
			pause, r.verified = retryInterval, time.Time{}
		} else if isBacklog {
			continue
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// IsMisconfigured reports whether waiting will not fix an error.
func IsMisconfigured(err error) bool {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		// The classes for credentials, an unknown database, and missing tables or privileges.
		return len(e.Code) > 2 && slices.Contains([]string{"28", "3D", "42"}, e.Code[:2])
	}
	code := status.Code(err)
	return errors.Is(err, ErrDiverged) || code == codes.Unauthenticated || code == codes.Unimplemented || isPermanent(err)
}

// round delivers one page, unless another process is at work. It reports whether more is likely to wait.
func (r *Relay) round(ctx context.Context) (isBacklog bool, err error) {
	if err := r.upkeep(ctx); err != nil {
		return false, err
	}
	var next *int64
	if err := r.scan(ctx, `SELECT (SELECT id`+deliverable+`ORDER BY id LIMIT 1)`, &next); err != nil || next == nil {
		return false, err
	}
	err = r.inSession(ctx, false, func(s *Session) error {
		page, err := readPage(ctx, r.pool, math.MinInt64)
		if isBacklog = len(page) == pageRows; err != nil {
			return err
		}
		return s.deliver(ctx, page)
	})
	if errors.Is(err, errLocked) || errors.Is(err, ErrSuperseded) {
		return false, nil
	}
	return isBacklog, err
}

func (r *Relay) upkeep(ctx context.Context) error {
	if time.Since(r.verified) >= upkeepInterval {
		if err := r.Verify(ctx); err != nil {
			return err
		}
		r.verified = time.Now()
	}
	if time.Since(r.pruned) < upkeepInterval {
		return nil
	}
	pruned, err := r.exec(ctx, `
		DELETE FROM remit_outbox WHERE id = ANY(ARRAY(
			SELECT id FROM remit_outbox WHERE delivered_at < now() - $1::interval ORDER BY delivered_at LIMIT $2 FOR UPDATE SKIP LOCKED))`,
		r.Retention, pruneRows)
	if pruned < pruneRows {
		r.pruned = time.Now()
	}
	return err
}
