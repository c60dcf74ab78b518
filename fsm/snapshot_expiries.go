package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// An expiryLoader collects the expiries of a project from a snapshot. Sorting them and appending them to the trees takes a fraction of the
// time that inserting each would.
type expiryLoader struct {
	places []string // the keys of the queue
}

// add adds an expiry, unless the time is 0. No name may be added twice.
func (l *expiryLoader) add(e expiryName, time int64) {
	if time != 0 {
		l.places = append(l.places, queueKey(time, e))
	}
}

// expiries returns what was added, or nil.
func (l *expiryLoader) expiries() *expiries {
	if len(l.places) == 0 {
		return nil
	}
	// A snapshot has the expiries of each kind in order of name, so this has little to do.
	slices.SortStableFunc(l.places, func(a, b string) int { return strings.Compare(a[timeBytes:], b[timeBytes:]) })
	type due struct {
		time int64
		rank int // by name
	}
	x, queue := newExpiries(), make([]due, len(l.places))
	for i, place := range l.places {
		queue[i] = due{timeOf(place), i}
		x.times.tree.Load(place[timeBytes:], queue[i].time)
		x.bytes += expiryName(place[timeBytes:]).bytes()
	}
	slices.SortFunc(queue, func(a, b due) int { return cmp.Or(cmp.Compare(a.time, b.time), a.rank-b.rank) })
	for _, d := range queue {
		place := l.places[d.rank]
		x.queue.tree.Load(place, expiryName(place[timeBytes:]))
	}
	return x
}
