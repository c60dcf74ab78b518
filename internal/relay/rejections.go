package relay

import (
	"context"
	"fmt"
	"time"

	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/delivery"
	"github.com/remit-io/remit/internal/relay/schedule"
)

// handleRejection changes a batch so that its next call gets further.
func (d *deliverer) handleRejection(ctx context.Context, round *schedule.Round, t *transfer, call delivery.Call, cause error) error {
	r := t.batch.Reject(call, cause)
	switch r.Remedy {
	case delivery.SendLess:
	case delivery.GiveUp:
		return cause
	case delivery.Remove:
		r.Culprit.Item.PlanRemoval()
	case delivery.ReleaseOnly:
		r.Culprit.Item.PlanReleaseOnly()
	case delivery.RevokeAlone:
		r.Culprit.Item.PostponeAddition()
		round.NoteMore()
	case delivery.CheckRename:
		return d.finishUnlessRenamed(ctx, round, t, r)
	case delivery.RetryLater:
		return d.retryLater(ctx, round, t, r.Alike, r.Message)
	}
	return nil
}

const maxRenameChecks = 100

// finishUnlessRenamed takes a call for each grant, so it leaves all but the first ones to the next rejection.
func (d *deliverer) finishUnlessRenamed(ctx context.Context, round *schedule.Round, t *transfer, r delivery.Rejection) error {
	for _, it := range r.Alike[:min(len(r.Alike), maxRenameChecks)] {
		name, err := d.renamedTo(ctx, it.Record.Record)
		if err != nil {
			return err
		}
		if name != "" {
			message := fmt.Sprintf("%s, and may have been renamed to %q: revoke that grant, or change the mapping", r.Message, name)
			return d.retryLater(ctx, round, t, []*delivery.Item{it}, message)
		}
		delivery.Half{Item: it, Revokes: r.Culprit.Revokes}.Finish()
	}
	return nil
}

func (d *deliverer) renamedTo(ctx context.Context, gone planner.Record) (string, error) {
	if gone.Kind != planner.Grant {
		return "", nil
	}
	granted, err := d.project.GrantedBeside(ctx, gone, d.sender.Cursor().Token)
	return delivery.RenamedTo(d.registrar.record.Has, gone, granted), err
}

// retryLater leaves some records dirty with their error. The round had counted on their revocations, so it now holds their tenants.
func (d *deliverer) retryLater(ctx context.Context, round *schedule.Round, t *transfer, items []*delivery.Item, message string) error {
	var missing delivery.MissingRevocations
	for _, it := range items {
		it.MoveToRejectedLane(message)
		if it.Pending.Revokes {
			missing.Undelivered = append(missing.Undelivered, it.Tenant)
		}
	}
	first := items[0]
	d.pacer.NoteRejection(time.Now(), first.Attempts, len(items))
	if first.Attempts == 2 { // the first attempt can precede a role or group that it needs
		d.logger.Error("remit rejects a record: remit sync status shows its row", "record", first.Record.String(), "error", first.Error)
	}
	holds, err := d.picker.withLinked(ctx, missing.Holds(), t.basis.linkedByOthers)
	if hasPostponed := t.batch.Hold(holds); hasPostponed { // the next round can tell whom they really concern
		round.NoteMore()
	}
	return err
}
