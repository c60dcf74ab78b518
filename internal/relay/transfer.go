package relay

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/internal/relay/delivery"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/schedule"
)

// A transfer is a batch of dirty records on its way to remit.
//
// A call runs in the background, and touches nothing but the sender. So the term must not use that meanwhile. Until the transfer is
// acknowledged, the term must not commit a change of one of its records either, because the acknowledgement would delete that.
type transfer struct {
	*choice
	batch *delivery.Batch
	// first is nil until it has started.
	first *runningCall
}

// hasAny reports whether it has one of some records.
func (t *transfer) hasAny(records []*ledger.Dirty) bool {
	own := make(map[uuid.UUID]bool, len(t.records))
	for _, d := range t.records {
		own[d.ID] = true
	}
	return slices.ContainsFunc(records, func(d *ledger.Dirty) bool { return own[d.ID] })
}

// A runningCall has its other fields once done has ended.
type runningCall struct {
	call delivery.Call
	done sync.WaitGroup

	result remote.Result
	err    error
	took   time.Duration
}

// start makes the first call of a transfer, and does not wait for it.
func (d *deliverer) start(ctx context.Context, t *transfer) {
	t.first = d.startCall(ctx, t.batch.NextCall(*d.callWeight))
}

// startCall does not send an empty call.
func (d *deliverer) startCall(ctx context.Context, call delivery.Call) *runningCall {
	running := &runningCall{call: call}
	if len(call) == 0 {
		return running
	}
	d.journal.NoteSent(call.Sent())
	round := d.writer.Round()
	running.done.Go(func() {
		began := time.Now()
		running.result, running.err = d.sender.Send(ctx, round, call.Requests())
		running.took = time.Since(began)
	})
	return running
}

func (d *deliverer) awaitCall(running *runningCall) (remote.Result, error) {
	running.done.Wait()
	*d.callWeight = running.call.NextWeight(*d.callWeight, running.took)
	running.call.Finish(running.result.Applied)
	return running.result, running.err
}

// finish makes calls until nothing of a started transfer is left to send, or until it yields to the next round.
func (d *deliverer) finish(ctx context.Context, round *schedule.Round, t *transfer) (err error) {
	if slices.ContainsFunc(t.records, isSlowBulk) { // even if they are of an earlier round
		round.NoteYield(schedule.ChangedRecords)
	}
	began := time.Now()
	var latest remote.Result
	for running := t.first; len(running.call) > 0; {
		latest, err = d.awaitCall(running)
		if err != nil {
			return err
		}
		if latest.Rejection != nil {
			if err := d.handleRejection(ctx, round, t, running.call, latest.Rejection); err != nil {
				return err
			}
		}
		next := t.batch.NextCall(*d.callWeight)
		if len(next) > 0 && t.batch.ShouldYield(time.Since(began)) {
			round.NoteMore()
			break
		}
		running = d.startCall(ctx, next)
	}
	if latest.Rejection != nil { // moving the cursor keeps a delayed duplicate of that call from being applied
		return d.sender.Advance(ctx, d.writer.Round())
	}
	return nil
}
