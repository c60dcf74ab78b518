package outbox

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

const (
	// upkeepInterval is how often a relay verifies its position and tidies the table.
	upkeepInterval = 5 * time.Second
	retryInterval  = 500 * time.Millisecond
)

// A Relay delivers rows until it is stopped. It polls, because NOTIFY would serialize the application's commits.
type Relay struct {
	*Outbox
	PollInterval time.Duration
	Retention    time.Duration // of delivered rows
	// OnResult gets the error of each round, or nil.
	OnResult func(error)

	verified, tidied time.Time
	epoch            string // of the tokens in the database
}

// Run returns nil when the context ends. It fails only if it is misconfigured from the start, and retries everything else.
func (r *Relay) Run(ctx context.Context) error {
	for hasWorked := false; ; {
		began := time.Now()
		isBacklog, err := r.round(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if errors.Is(err, errLocked) || errors.Is(err, ErrSuperseded) {
			isBacklog, err = false, nil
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

// round delivers the first pages, unless another process is at work. It reports whether more is likely to wait.
func (r *Relay) round(ctx context.Context) (isBacklog bool, err error) {
	if err := r.upkeep(ctx); err != nil {
		return false, err
	}
	var next *int64
	if err := r.indexed(ctx, into(&next), `SELECT id`+deliverable+`ORDER BY id + 0 LIMIT 1`); err != nil || next == nil {
		return false, err
	}
	err = r.inSession(ctx, false, func(s *Session) error {
		// Later pages are read and parsed while remit applies the first.
		pages, read, began := make(chan []*row, queryPages), make(chan error, 1), time.Now()
		go func() { read <- r.readPages(ctx, pages) }()
		var err error
		for page := range pages {
			if err == nil && (!isBacklog || time.Since(began) < upkeepInterval) { // others may wait for the lock
				isBacklog, err = len(page) == pageRows, s.deliver(ctx, page)
			}
		}
		return cmp.Or(err, <-read)
	})
	return isBacklog, err
}

func (r *Relay) upkeep(ctx context.Context) error {
	if time.Since(r.verified) >= upkeepInterval {
		cursor, err := r.verify(ctx)
		if err != nil {
			return err
		}
		if err := r.renewTokens(ctx, cursor); err != nil {
			return err
		}
		r.verified = time.Now()
	}
	if time.Since(r.tidied) < upkeepInterval {
		return nil
	}
	if more, err := r.park(ctx); more || err != nil {
		return err
	}
	if err := r.unpark(ctx); err != nil { // somebody may have deleted a rejected row with SQL
		return err
	}
	if more, err := r.prune(ctx, r.Retention); more || err != nil {
		return err
	}
	r.tidied = time.Now()
	return nil
}

// renewTokens replaces the tokens that remit no longer accepts. A restore or recovery starts a new epoch, even if it loses no batch.
func (r *Relay) renewTokens(ctx context.Context, cursor *changesv1.GetCursorResponse) error {
	const epochLength = 44 // a token starts with its version, cluster and epoch: 33 bytes in base64
	epoch := cursor.Token[:min(epochLength, len(cursor.Token))]
	if epoch == r.epoch {
		return nil
	}
	_, err := r.exec(ctx, `UPDATE remit_outbox_tokens SET token = $1 WHERE batch <= $2 AND NOT starts_with(token, $3)`,
		cursor.Token, batchNumber(cursor.Value), epoch)
	if err == nil {
		r.epoch = epoch
	}
	return err
}
