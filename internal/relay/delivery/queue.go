package delivery

import (
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/schedule"
)

// Limits say how many dirty records a round takes from each lane. It takes none from the rejected lane.
type Limits [ledger.RejectedLane]int

// LimitsFor leaves out the load lane while a load has not been released.
func LimitsFor(round *schedule.Round, isLoading bool) Limits {
	limits := Limits{ledger.SmallLane: 2 * schedule.RoundMarkers}
	if !round.DeliversBulk() {
		return limits
	}
	limits[ledger.BulkLane] = round.Budget
	if !isLoading {
		limits[ledger.LoadLane] = round.Budget
	}
	return limits
}

// A Queue is one of the two that the dirty records form. Tenants share its bulk lane round-robin.
type Queue struct {
	// Revokes selects the records with a pending revocation, which can have an addition too. The other queue has the pure additions.
	Revokes bool
	// NextTenant is where the next read of the bulk lane starts.
	NextTenant string
}

// Advance moves past the records that a read has returned, and tells the round what is left. It asks for another read if this one started
// after the last tenant with bulk work.
func (q *Queue) Advance(round *schedule.Round, limits Limits, taken []*ledger.Dirty) (readAgain bool) {
	if !round.DeliversBulk() {
		return false
	}
	skippedTenants := q.NextTenant != ""
	var counts Limits
	var lastTenant string
	for _, d := range taken {
		counts[d.Cause.Lane]++
		if d.Cause.Lane == ledger.BulkLane {
			lastTenant = d.Tenant
		}
	}
	q.NextTenant = ""
	if counts[ledger.BulkLane] == limits[ledger.BulkLane] {
		q.NextTenant = successor(lastTenant)
	}
	if skippedTenants && counts[ledger.BulkLane] == 0 {
		return true
	}
	for lane, count := range counts {
		isFull := count > 0 && count == limits[lane]
		if isFull || skippedTenants {
			round.NoteMore()
		}
	}
	if counts[ledger.LoadLane] > 0 {
		round.NoteLoad()
	}
	return false
}
