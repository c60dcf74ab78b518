package relay

import (
	"context"

	"github.com/google/uuid"

	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/store"
)

// resume lets a relay continue by itself after a planned move or a failover. It returns fencing.ErrStale if it has changed the state, and
// nil if a term may begin as it is.
func resume(ctx context.Context, c *Config, journal *fencing.Journal, state *store.State, p pairing) error {
	if p.mayAdopt(state) {
		return adoptHandover(ctx, c, state)
	}
	divergence := p.evidence.Verify()
	if divergence == nil && state.Progress.Handover != nil {
		return stayHandedOver(ctx, c, state)
	}
	if divergence == nil {
		return nil
	}
	if state.IsCopy && !state.Progress.IsCopied {
		if err := c.Database.NoteCopy(ctx, state); err != nil {
			return err
		}
	}
	lost, isKnown := journal.Lost(fencing.Failover{
		Evidence:     p.evidence,
		Committed:    state.Committed(),
		Acknowledged: state.Acknowledged,
		Timeline:     state.Fingerprint.Timeline,
		InRemit:      p.cursor,
	})
	if !isKnown {
		return divergence
	}
	return recoverLostRounds(ctx, c, state, p.cursor, lost)
}

// recoverLostRounds makes the records of those rounds dirty, and withholds the ones that they have revoked. Its time depends only on what
// was lost. The repair is for a role or group whose deletion has taken other records with it.
func recoverLostRounds(ctx context.Context, c *Config, state *store.State, cursor fencing.Cursor, lost map[uuid.UUID]ledger.Sent) error {
	m, err := state.Mapping()
	if err != nil {
		return err
	}
	tallies := ledger.Tallies{}
	for id, sent := range lost {
		tallies[id] = &ledger.Tally{Record: sent.Record}
	}
	err = c.Database.InSnapshot(ctx, func(snapshot *store.Snapshot) error { return snapshot.AddUnchanged(ctx, tallies, nil) })
	if err != nil {
		return err
	}
	recovery := store.Recovery{Cursor: cursor}
	for id, sent := range lost {
		recovery.Dirty = append(recovery.Dirty, sent.Correction(m, tallies[id].After))
		if sent.Revokes {
			recovery.Withheld = append(recovery.Withheld, ledger.Withheld{Record: sent.Record, Limit: sent.Value})
		}
	}
	state.Progress.ScheduleRepair()
	state.Progress.SuspectMismatch()
	if err := c.Database.Recover(ctx, state, recovery); err != nil {
		return err
	}
	c.Logger.Warn("a failover has lost commits: taking back the access that they gave, and withholding the access that they revoked",
		"records", len(lost), "revocations", len(recovery.Withheld))
	return fencing.ErrStale
}
