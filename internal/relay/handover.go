package relay

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/store"
)

// maxInterruptions bounds the attempts of a command whose compare-and-set can lose against the leader's last call.
const maxInterruptions = 5

// CheckHandover fails if a database cannot be handed over, however long the caller waits. It changes nothing.
func CheckHandover(ctx context.Context, db *store.Database, project *remote.Project) error {
	state, err := db.ReadState(ctx)
	if err != nil {
		return err
	}
	_, err = verifyPairing(ctx, db, project, state)
	return err
}

// HandOver stops the deliveries from a database, and lets one copy of it continue. Pending changes go with the copy. It can be repeated.
func HandOver(ctx context.Context, db *store.Database, project *remote.Project) error {
	return retryIfStale(func() error {
		state, err := db.ReadState(ctx)
		if err != nil {
			return err
		}
		if state.Fingerprint.NeedsRescan(state.Progress.Fingerprint) { // which the copy could not tell from its own new catalog
			return errors.New("a mapped table has changed in a way that no relay has seen: let one run, and try again")
		}
		return interrupt(ctx, db, project, state, new(state.Identity()))
	})
}

// CancelHandover lets the relays continue on the source. It fails once a copy has continued.
func CancelHandover(ctx context.Context, db *store.Database, project *remote.Project) (wasHandedOver bool, err error) {
	err = retryIfStale(func() error {
		state, err := db.ReadState(ctx)
		if err != nil || state.Progress.Handover == nil && !wasHandedOver {
			return err
		}
		wasHandedOver = true
		return interrupt(ctx, db, project, state, nil)
	})
	if divergence, hasDiverged := errors.AsType[*fencing.Divergence](err); hasDiverged { // whose advice would bring stale tables back
		return wasHandedOver, errors.New("the handover cannot be cancelled once a copy has continued: " + divergence.Why)
	}
	return wasHandedOver, err
}

func retryIfStale(try func() error) (err error) {
	for range maxInterruptions {
		err = try()
		if !errors.Is(err, fencing.ErrStale) {
			break
		}
	}
	return err
}

// interrupt begins a term as a relay would, in the database and then in remit. It is a handover if it has a source.
func interrupt(ctx context.Context, db *store.Database, project *remote.Project, state *store.State, source *fencing.Identity) error {
	m, err := state.Mapping()
	if err != nil {
		return err
	}
	cursor, err := verifyPairing(ctx, db, project, state)
	if err != nil {
		return err
	}
	if fencing.IsRestored(state.Acknowledged, cursor) && source != nil { // moving the cursor could hide that
		return errors.New(restoredProblem)
	}
	if source != nil { // a user who cannot read the tables must fail before the relays stop
		if _, err := db.ReadInventory(ctx, m); err != nil {
			return err
		}
	}
	position, err := db.Interrupt(ctx, state, source)
	if err != nil || fencing.IsRestored(state.Acknowledged, cursor) {
		return err
	}
	if source != nil {
		inventory, err := db.ReadInventory(ctx, m)
		if err != nil {
			return err
		}
		if err := db.StoreInventory(ctx, position.Term, inventory); err != nil {
			return err
		}
	}
	sender := project.NewSender(m.Name, position.Term, cursor)
	if err := sender.Advance(ctx, position.Round); err != nil {
		return err
	}
	return reportHandover(ctx, sender, source != nil)
}

// stayHandedOver returns fencing.ErrHandedOver. The source still serves requests, also once it has failed over.
func stayHandedOver(ctx context.Context, c *Config, state *store.State) error {
	if state.Fingerprint.Timeline.IsAfter(state.Progress.Handover.Source.Timeline) {
		if err := c.Database.AcceptTimeline(ctx, state); err != nil {
			return err
		}
	}
	return fencing.ErrHandedOver
}

// adoptHandover returns fencing.ErrStale once a term can begin on the copy.
func adoptHandover(ctx context.Context, c *Config, state *store.State) error {
	target, err := readTarget(ctx, c.Database, state)
	if err != nil {
		return err
	}
	if err := state.Progress.Handover.RequireComplete(target); err != nil {
		return err
	}
	state.Progress.AdoptHandover(state.Server, state.Fingerprint)
	if err := c.Database.Adopt(ctx, state); err != nil {
		return err
	}
	c.Logger.Info("the mapping has been handed over to this database")
	return fencing.ErrStale
}

func readTarget(ctx context.Context, db *store.Database, state *store.State) (t fencing.Target, err error) {
	m, err := state.Mapping()
	if err != nil {
		return t, err
	}
	for _, name := range slices.Sorted(maps.Keys(state.Fingerprint.Tables)) {
		if !state.Fingerprint.Tables[name].IsTracked {
			t.Untracked = append(t.Untracked, name)
		}
	}
	t.IsSubscriber, err = db.IsSubscriber(ctx)
	if err != nil || t.IsSubscriber || len(t.Untracked) > 0 {
		return t, err
	}
	t.Inventory, err = db.ReadInventory(ctx, m)
	return t, err
}
