package project

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
)

// An expiryLoader collects the expiries of a project from a snapshot. Sorting them and appending them to the trees takes a fraction of the
// time that inserting each would.
type expiryLoader struct {
	places []string // the keys of the queue
}

// add adds an expiry, unless the time is 0. No name may be added twice.
func (l *expiryLoader) add(e ExpiryName, time int64) {
	if time != 0 {
		l.places = append(l.places, QueueKey(time, e))
	}
}

// addGrant is add for a GrantExpiry. It allocates only the text that is kept.
func (l *expiryLoader) addGrant(principal, pattern string, n number, time int64) {
	var start [timeBytes + 1]byte
	var end [1 + 4]byte
	binary.BigEndian.PutUint64(start[:], uint64(time))
	binary.BigEndian.PutUint32(end[1:], uint32(n))
	start[timeBytes] = GrantTag
	l.places = append(l.places, string(start[:])+principal+"\x00"+pattern+string(end[:]))
}

// expiries returns what was added, or nil.
func (l *expiryLoader) expiries() *expiries {
	if len(l.places) == 0 {
		return nil
	}
	// A snapshot has the expiries of each kind in order of name, so the input is nearly sorted.
	slices.SortStableFunc(l.places, func(a, b string) int { return strings.Compare(a[timeBytes:], b[timeBytes:]) })
	type due struct {
		time int64
		rank int // by name
	}
	x, queue := newExpiries(), make([]due, len(l.places))
	for i, place := range l.places {
		queue[i] = due{timeOf(place), i}
		x.times.Tree.Load(place[timeBytes:], queue[i].time)
		x.bytes += ExpiryName(place[timeBytes:]).Bytes()
	}
	slices.SortFunc(queue, func(a, b due) int { return cmp.Or(cmp.Compare(a.time, b.time), a.rank-b.rank) })
	for _, d := range queue {
		place := l.places[d.rank]
		x.queue.Tree.Load(place, ExpiryName(place[timeBytes:]))
	}
	return x
}
