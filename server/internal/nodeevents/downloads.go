package nodeevents

import (
	"time"

	"github.com/remit-io/remit/fsm"
)

// A backup key can change nothing, so its downloads must not be able to push other events out of the history or the outbox.
const (
	// A key gets downloadBurst records at once, and then one in each downloadInterval.
	downloadBurst    = 20
	downloadInterval = time.Minute
	// maxPendingDownloads is how many downloads of a key wait as events of their own.
	maxPendingDownloads = 20
)

// A downloadPace has, for each key, when its allowance is full again.
type downloadPace map[fsm.ID]time.Time

// allows reports whether an event may be committed now.
func (p downloadPace) allows(e Event, now time.Time) bool {
	return e.Action != fsm.Downloaded || !p[e.Key].After(now.Add((downloadBurst-1)*downloadInterval))
}

// count takes a committed event from its key's allowance.
func (p downloadPace) count(e Event, now time.Time) {
	if e.Action != fsm.Downloaded {
		return
	}
	from := p[e.Key]
	if from.Before(now) {
		from = now
	}
	p[e.Key] = from.Add(downloadInterval)
}

// mergeDownload counts a download as a repeat of its key's newest pending one, if the key has too many. That one is never being committed,
// because the oldest goes first.
func mergeDownload(pending []Event, e Event) (isMerged bool) {
	if e.Action != fsm.Downloaded {
		return false
	}
	var same []*Event
	for i := range pending {
		if pending[i].Action == fsm.Downloaded && pending[i].Key == e.Key {
			same = append(same, &pending[i])
		}
	}
	if len(same) < maxPendingDownloads {
		return false
	}
	same[len(same)-1].Repeats++
	return true
}
