package delivery

import (
	"slices"
	"time"

	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/schedule"
)

// recentFor is how long somebody may still be waiting for an addition.
const recentFor = 10 * time.Second

// RecentAdditions are the latest personal additions of small transactions that were held. Each round asks about them again, because a
// search among those of a bulk change could take minutes to reach them.
type RecentAdditions struct{ all []recentAddition }

type recentAddition struct {
	record *ledger.Dirty
	since  time.Time
}

// Update takes a round's new dirty records, and its holds.
func (r *RecentAdditions) Update(dirty []*ledger.Dirty, holds Holds, now time.Time) {
	isListed := make(map[*ledger.Dirty]bool, len(r.all)) // a postponed delivery passes the same records again
	for _, a := range r.all {
		isListed[a.record] = true
	}
	for _, d := range dirty {
		_, isPersonal := d.OnlyUser()
		if isPersonal && d.Pending.Adds && d.Cause.Lane == ledger.SmallLane && !isListed[d] {
			r.all = append(r.all, recentAddition{d, now})
		}
	}
	r.all = slices.DeleteFunc(r.all, func(a recentAddition) bool { return !holds.MustWait(a.record) || now.Sub(a.since) > recentFor })
	r.all = r.all[max(0, len(r.all)-schedule.SmallMarkers):]
}

// Records tell their users. Their values can be outdated.
func (r *RecentAdditions) Records() (all []*ledger.Dirty) {
	for _, a := range r.all {
		all = append(all, a.record)
	}
	return all
}
