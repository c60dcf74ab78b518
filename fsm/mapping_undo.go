package fsm

import (
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/mapped"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A move or a removal can lift a mapping's restriction. Undoing that gives it back to the mapping, because an operator's would outlive
// its row. The history has the lost claim among the hashes of the entry's no-ops.

// claimRecord stands for a mapping's claim on a restriction. No change has its type.
func claimRecord(m *Mapping, restriction Record) Record {
	restriction.Type += RecordType(" of " + m.Cursor)
	return restriction
}

// noteLostClaims precedes the lifting of restrictions regardless of their placers.
func (b *batch) noteLostClaims(p *project.Draft, restrictions ...mapped.Record) {
	for _, r := range restrictions {
		if p.IsOnlyMapped(r) {
			b.noOp(p.ID, claimRecord(p.Claimant(r), historyRecordOf(p, r)))
		}
	}
}

// restoredClaim returns the cursor of the mapping to which the current command gives a restriction back, or nothing.
func (b *batch) restoredClaim(p *project.Draft, r mapped.Record) string {
	if b.undone == nil {
		return ""
	}
	if b.undone.claims == nil {
		b.undone.read(&b.state, p)
	}
	return b.undone.claims[historyRecordOf(p, r)]
}

// undoneClaims are those that restrictions had before the entries of an undo. They are read when it places the first one.
type undoneClaims struct {
	revisions []uint64
	claims    map[Record]string
}

// read gives up after lateSteps. The restrictions then become an operator's, which errs towards less access.
func (u *undoneClaims) read(s *State, p *project.Draft) {
	u.claims = map[Record]string{}
	steps := 0
	for _, revision := range u.revisions {
		entries, isComplete := s.HistoryAfter(s.Epoch, revision-1)
		if !isComplete || steps > lateSteps {
			clear(u.claims)
			return
		}
		first, _ := base.Take(entries, 1)
		for _, stored := range first {
			steps += entrySteps + stored.Bytes()/entryStepBytes
			u.add(stored.Read(), p)
		}
	}
}

func (u *undoneClaims) add(e *Entry, p *project.Draft) {
	isNoted := map[uint64]bool{}
	for hash := range e.NoOps() {
		isNoted[hash] = true
	}
	for i := range e.Changes {
		c := &e.Changes[i]
		if c.Type != TypeResource && c.Type != TypeResourceStop {
			continue
		}
		isPlacement := c.Action == Stopped || c.Action == Closed
		for record := range c.Records() {
			cursor := lostClaim(p, record, isNoted)
			earlier, hasEarlierChange := u.claims[record]
			switch {
			case !hasEarlierChange:
				u.claims[record] = cursor
			case !isPlacement && cursor != earlier: // the undo can restore either version
				u.claims[record] = ""
			}
		}
	}
}

func lostClaim(p *project.Draft, restriction Record, isNoted map[uint64]bool) (cursor string) {
	for m := range p.Mappings() {
		if isNoted[claimRecord(m, restriction).Hash(p.ID)] {
			return m.Cursor
		}
	}
	return ""
}
