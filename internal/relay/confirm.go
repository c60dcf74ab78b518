package relay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/google/uuid"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/store"
)

// VerifyPairing fails with a fencing.Divergence unless an installed mapping may feed a project.
func VerifyPairing(ctx context.Context, db *store.Database, project *remote.Project, state *store.State) error {
	_, err := verifyPairing(ctx, db, project, state)
	return err
}

// Confirm lets the relays continue with a database that has diverged, with a load that exceeds their limit, or with withheld or
// hand-made records. review shows why they wait and what would change, and fails unless the operator agrees. It is not called if
// nothing waits.
func Confirm(ctx context.Context, db *store.Database, project *remote.Project, review func(why string, p *Preview) error) error {
	state, err := db.ReadState(ctx)
	if err != nil {
		return err
	}
	withheld, err := db.ReadWithheld(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(withheld, func(_ uuid.UUID, w ledger.Withheld) bool { return w.IsConfirmed })
	cursor, err := verifyPairing(ctx, db, project, state)
	divergence, hasDiverged := errors.AsType[*fencing.Divergence](err)
	var why string
	switch {
	case hasDiverged:
		why = divergence.Why
	case err != nil:
		return err
	case state.Progress.NeedsConfirmation():
		why = "the load would delete " + exceedsUnconfirmed
	case len(withheld) > 0:
		why = withheldCause(int64(len(withheld)))
	default:
		return confirmHandMade(ctx, db, project, state, review)
	}
	preview, err := previewInForce(ctx, db, project, state)
	if err != nil && hasDiverged { // remit deploy rejects such a database, so it cannot correct the mapping
		return fmt.Errorf("%w; if the installed mapping does not fit this restored or copied database, "+
			"replace it with the SQL of remit sync schema --mapping FILE, and confirm again", err)
	}
	if err != nil {
		return err
	}
	preview.keep(func(d *planner.Difference) bool { return !preview.removesHandMade(d) }) // those are a decision of their own
	if err := review(why, preview); err != nil {
		return err
	}
	if hasDiverged {
		return db.StartOver(ctx, state, cursor, state.Progress.AfterConfirmation(project.Name, int64(preview.Deletions)))
	}
	if state.Progress.NeedsConfirmation() { // withheld access is a decision of its own
		return db.ConfirmLoad(ctx, state)
	}
	return db.ConfirmWithheld(ctx, state, slices.Collect(maps.Keys(withheld)))
}

func (p *Preview) removesHandMade(d *planner.Difference) bool {
	return p.record.HandMade[ledger.Record{Record: d.Record}] && !p.desired[d.Record].Exists()
}

func confirmHandMade(ctx context.Context, db *store.Database, project *remote.Project, state *store.State, review func(string, *Preview) error) error {
	record, err := project.ReadRegistration(ctx, state.File.Name)
	if err != nil || len(record.HandMade) == 0 {
		return err
	}
	if state.IsLoading() {
		return errors.New("the mapping is being loaded, so it is not known yet which records are hand-made: run remit sync status --wait 10m first")
	}
	preview, err := previewInForce(ctx, db, project, state)
	if err != nil {
		return err
	}
	preview.keep(preview.removesHandMade)
	if len(preview.Differences) == 0 { // the relay's next audit drops them from the list
		return nil
	}
	var records []ledger.Record
	var removals []*ledger.Dirty
	for _, d := range preview.Differences {
		r := ledger.Record{Record: d.Record}
		removal := ledger.Sent{Record: r}.Correction(preview.mapping, mapping.Value{})
		removal.Cause.Note.Reason = ledger.ConfirmedReason
		removal.IsDeletion = true // or an audit would take it for a new finding, and replace the reason
		records = append(records, r)
		removals = append(removals, removal)
	}
	dependents := dependentsOf(preview.Differences, preview.stored.State)
	preview.Differences = append(preview.Differences, dependents...)
	preview.Deletions += len(dependents)
	if err := review(handMadeCause(len(record.HandMade)), preview); err != nil {
		return err
	}
	if err := project.Register(ctx, state.File.Name, fencing.Cursor{}, remote.RecordChange{DroppedHandMade: records}); err != nil {
		return err
	}
	return db.ConfirmHandMade(ctx, state, removals)
}
