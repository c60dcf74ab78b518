package relay

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// tick is the interval of heartbeats, retries, and rounds without markers, which notice changes of the catalog.
const tick = 500 * time.Millisecond

// expectedMemory is what a relay needs at most for a million records.
const expectedMemory = 500 << 20

var errStuck = errors.New("the database or remit has not responded for " + maxLag.String())

// Endpoints connect a database to a project.
type Endpoints struct {
	*Database
	Remit   grpc.ClientConnInterface
	Project string
}

func (e *Endpoints) changes() changesv1.ChangesServiceClient {
	return changesv1.NewChangesServiceClient(e.Remit)
}

// A Relay follows the tables until it is stopped. Of several, one leads and the others stand by.
type Relay struct {
	*Endpoints
	Name                         string // unique among the relays
	PollInterval, RepairInterval time.Duration
	MaxDeletions                 int64
	Logger                       *slog.Logger
	// OnResult gets the error of each step, or nil. OnDelivered and OnDrift count records.
	OnResult             func(error)
	OnDelivered, OnDrift func(records int)

	result atomic.Pointer[error]
	// callWeight bounds the next call to remit.
	callWeight int
}

// Run returns nil when the context ends. It fails only if it is misconfigured from the start, and retries everything else.
func (r *Relay) Run(ctx context.Context) (fatal error) {
	cli.LeaveHeadroom(expectedMemory)
	beating, stop := context.WithCancel(ctx)
	var heart sync.WaitGroup
	heart.Go(func() {
		for cli.Sleep(beating, tick) == nil {
			r.heartbeat(beating)
		}
	})
	defer func() {
		stop()
		heart.Wait()
		r.signOff(ctx, fatal)
	}()
	var t *term
	r.callWeight = 2 * transactionWeight
	for hasWorked := false; ; {
		// A step that hangs, as on a broken connection, must not keep another relay from taking over.
		watchdog := time.AfterFunc(maxLag, func() {
			r.result.Store(&errStuck)
			r.OnResult(errStuck)
		})
		var err error
		pause := r.PollInterval
		if t == nil {
			t, err = r.begin(ctx)
		}
		if t == nil {
			pause = tick
		} else if err == nil { // a relay that can begin a term, but not finish a round, must not pass for a working one
			began := time.Now()
			err = t.step(ctx)
			if pause -= time.Since(began); t.isBusy {
				pause = 0
			}
		}
		switch watchdog.Stop(); {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, errStale):
			t, err, pause = nil, nil, r.PollInterval
		case err != nil:
			t, pause = nil, tick
		}
		if previous := r.result.Swap(&err); previous == nil || (*previous == nil) != (err == nil) {
			r.heartbeat(ctx)
		}
		if !hasWorked && (syncing.IsMisconfigured(err) || errors.Is(err, ErrDiverged)) {
			return err
		}
		hasWorked = hasWorked || err == nil
		r.OnResult(err)
		_ = cli.Sleep(ctx, min(pause, tick))
	}
}

// heartbeat records the relay's latest result. If that fails, the relay counts as down.
func (r *Relay) heartbeat(ctx context.Context) {
	if result := r.result.Load(); result != nil {
		_ = r.query(ctx, into(), `
			WITH forgotten AS (DELETE FROM mapping_relays WHERE name <> $1 AND seen_at < clock_timestamp() - interval '1 min')
			INSERT INTO mapping_relays SELECT $1, clock_timestamp(), $2, $3 WHERE`+lazily+`
			ON CONFLICT (name) DO UPDATE SET seen_at = excluded.seen_at, error = excluded.error, diverged = excluded.diverged`,
			r.Name, storable(status.Convert(*result).Message()), errors.Is(*result, ErrDiverged))
	}
}

// signOff lets another relay take over at once. The heartbeat of one that has failed stays, so that the status shows why.
func (r *Relay) signOff(ctx context.Context, fatal error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	if fatal == nil {
		_ = r.query(ctx, into(), `DELETE FROM mapping_relays WHERE name = $1 AND NOT diverged`, r.Name)
	}
}
