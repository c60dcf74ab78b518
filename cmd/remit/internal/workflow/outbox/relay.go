package outbox

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
)

const (
	// verifyInterval is how often a relay verifies its position and sends a heartbeat.
	verifyInterval = 2 * time.Second
	// tidyInterval is how often it tidies the table. It also notices retried rows then.
	tidyInterval  = time.Second
	retryInterval = 500 * time.Millisecond
	// betweenBatches is how long other relays wait for the next batch of the one that sent the last.
	betweenBatches = 100 * time.Millisecond
)

// A Relay delivers rows until it is stopped. It polls, because NOTIFY would serialize the application's commits.
type Relay struct {
	*Outbox
	Name         string // by which remit sync status shows it; unique among the relays
	PollInterval time.Duration
	Retention    time.Duration // of delivered rows
	// OnResult gets the error of each round, or nil. OnLayout gets the layout after each verification.
	OnResult func(error)
	OnLayout func(*Layout)

	session   *Session // nil unless this relay sent the latest batch that it knows of
	isBacklog bool
	floor     int64
	epoch     string // of the tokens in the database
	// seen is the position of the other relays, since seenAt. It is empty at the start and after an error: the relay then takes over
	// at once, because waiting would count as working.
	seen                               string
	seenAt, verified, tidied, reported time.Time
	wasUp                              bool
}

// Run returns nil when the context ends. It fails only if it is misconfigured from the start, and retries everything else.
func (r *Relay) Run(ctx context.Context) error {
	for hasWorked := false; ; {
		began := time.Now()
		err := r.round(ctx)
		if ctx.Err() != nil {
			r.signOff(ctx)
			return nil
		}
		if err != nil {
			r.session, r.isBacklog = nil, false
		}
		if errors.Is(err, ErrSuperseded) {
			err = nil
		}
		problem := r.report(ctx, err)
		if !hasWorked && IsMisconfigured(err) {
			return err
		}
		hasWorked = hasWorked || err == nil
		r.OnResult(problem)
		pause := min(r.PollInterval, verifyInterval) - time.Since(began)
		if err != nil {
			// A relay that cannot reach remit must not begin batches while it finds that out.
			pause, r.verified, r.seen = retryInterval, time.Time{}, ""
		} else if r.isBacklog {
			continue
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// IsMisconfigured reports whether waiting will not fix an error of an outbox.
func IsMisconfigured(err error) bool {
	return errors.Is(err, ErrDiverged) || syncing.IsMisconfigured(err)
}

// report sends a heartbeat if one is due, and returns all that keeps the relay from delivering every row.
func (r *Relay) report(ctx context.Context, err error) error {
	layout := r.layout.Load()
	if layout == nil {
		return err
	}
	if err = cmp.Or(err, layout.Blindness()); layout.IsCurrent && (time.Since(r.reported) >= verifyInterval || r.wasUp != (err == nil)) {
		err = cmp.Or(err, r.heartbeat(ctx, r.Name, err))
		r.reported, r.wasUp = time.Now(), err == nil
	}
	return err
}

// round sends the next rows, unless another process is at work.
func (r *Relay) round(ctx context.Context) (err error) {
	if err := r.upkeep(ctx); err != nil {
		return err
	}
	if !r.isBacklog {
		if found, err := r.hasWork(ctx, r.floor); !found {
			return err
		}
		if ok, err := r.acquire(ctx); !ok {
			return err
		}
	}
	r.isBacklog, err = r.session.round(ctx)
	return err
}

// acquire reports whether the relay has a session. It leaves the work to another relay for as long as that one makes progress. A lock
// would take a second connection, which a small pool does not have.
func (r *Relay) acquire(ctx context.Context) (ok bool, err error) {
	st, err := r.state(ctx)
	if err != nil || st.isPaused {
		return false, err
	}
	if r.session != nil && r.session.value == st.value && st.inFlight == nil {
		return true, nil
	}
	position, patience := st.name+st.value, betweenBatches
	if r.session = nil; st.inFlight != nil {
		position, patience = st.inFlight.Value, st.inFlight.patience()
	}
	switch previous := r.seen; {
	case previous == "":
		r.seen = position
	case previous != position:
		r.seen, r.seenAt = position, time.Now()
		return false, nil
	case time.Since(r.seenAt) < patience:
		return false, nil
	}
	r.session, err = r.takeOver(ctx, st)
	return err == nil, err
}

func (r *Relay) upkeep(ctx context.Context) (err error) {
	if time.Since(r.verified) >= verifyInterval {
		cursor, err := r.verify(ctx)
		if err != nil {
			return err
		}
		if err := r.renewTokens(ctx, cursor); err != nil {
			return err
		}
		if r.verified.IsZero() { // a key that can only read must not pass for a working one until the first row
			_, err := r.Remit.SetCursor(ctx, &changesv1.SetCursorRequest{ProjectName: r.Project, Name: "outbox", ExpectedValue: rand.Text()})
			if err != nil && reason.Of(err) != "CURSOR_MOVED" {
				return err
			}
		}
		r.OnLayout(r.layout.Load())
		if r.verified = time.Now(); r.session != nil {
			r.session.noSequences = false
		}
	}
	if time.Since(r.tidied) < tidyInterval {
		return nil
	}
	// Each step does a bounded amount of work, so that deliveries go on in between. Somebody may have deleted a rejected row with SQL.
	isDone := true
	for _, step := range []func(context.Context) (bool, error){r.park, r.unpark, func(ctx context.Context) (bool, error) { return r.prune(ctx, r.Retention) }} {
		more, err := step(ctx)
		if err != nil {
			return err
		}
		isDone = isDone && !more
	}
	if r.floor, err = r.nextFloor(ctx, r.floor); isDone {
		r.tidied = time.Now()
	}
	return err
}

// renewTokens replaces the tokens that remit no longer accepts. A restore or recovery starts a new epoch, even if it loses no batch.
func (r *Relay) renewTokens(ctx context.Context, cursor *changesv1.GetCursorResponse) error {
	epoch := syncing.EpochOf(cursor.Token)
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
