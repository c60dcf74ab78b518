// Package used queues the grants that a local replica's checks have used, until a node has recorded them.
package used

import (
	"hash/maphash"
	"math/bits"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxQueuedBytes has room for some 200,000 grants.
	maxQueuedBytes = 32 << 20
	// A bucket is one cache line. The most buckets take 32 MiB.
	bucketSlots, minBuckets, maxBuckets = 8, 1 << 8, 1 << 19
)

// A Grant is the pattern on which a principal or group has something.
type Grant struct{ Holder, Pattern string }

func (g Grant) bytes() int { return 32 + len(g.Holder) + len(g.Pattern) }

// A Queue takes each grant about once an hour. Nodes count in days, so that also covers clocks that disagree about midnight.
type Queue struct {
	// Ready has a value when grants are waiting.
	Ready chan struct{}
	seed  maphash.Seed
	seen  atomic.Pointer[seenSet]

	mu     sync.Mutex
	grants []Grant
	bytes  int
}

// A seenSet has the hashes of the grants that were queued in one hour. If it forgets one, that is only queued again.
type seenSet struct {
	hour    int64
	buckets [][bucketSlots]atomic.Uint64
}

// New returns an empty queue. Call Renew before Add.
func New() *Queue { return &Queue{Ready: make(chan struct{}, 1), seed: maphash.MakeSeed()} }

// Renew forgets what was queued, if a new hour has begun or the project has outgrown the set.
func (q *Queue) Renew(now time.Time, grants int) {
	hour, buckets := now.Unix()/3600, min(max(1<<bits.Len(uint(grants/3)), minBuckets), maxBuckets)
	if seen := q.seen.Load(); seen == nil || seen.hour != hour || len(seen.buckets) < buckets {
		q.seen.Store(&seenSet{hour, make([][bucketSlots]atomic.Uint64, buckets)})
	}
}

// Forget makes the next Renew start over, for a project that was loaded again.
func (q *Queue) Forget() { q.seen.Store(&seenSet{buckets: make([][bucketSlots]atomic.Uint64, 1)}) }

// Add reports false if the queue is full. A grant that was queued before takes no lock.
func (q *Queue) Add(g Grant) bool {
	hash, buckets := maphash.Comparable(q.seed, g), q.seen.Load().buckets
	bucket := &buckets[hash&uint64(len(buckets)-1)]
	slot := &bucket[hash>>32%bucketSlots]
	for i := range bucket {
		found := bucket[i].Load()
		if found == hash {
			return true
		}
		if found == 0 {
			slot = &bucket[i]
			break
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.bytes >= maxQueuedBytes {
		return false
	}
	// Some HTTP frameworks reuse the memory of a request's strings, and a pattern would keep a part of an old replica.
	q.grants, q.bytes = append(q.grants, Grant{strings.Clone(g.Holder), strings.Clone(g.Pattern)}), q.bytes+g.bytes()
	slot.Store(hash)
	select {
	case q.Ready <- struct{}{}:
	default:
	}
	return true
}

// Len returns the number of waiting grants.
func (q *Queue) Len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.grants)
}

// Peek returns the oldest grants, within both limits.
func (q *Queue) Peek(count, bytes int) []Grant {
	q.mu.Lock()
	defer q.mu.Unlock()
	n := 0
	for ; n < min(count, len(q.grants)) && bytes > 0; n++ {
		bytes -= q.grants[n].bytes()
	}
	return slices.Clone(q.grants[:n])
}

// Drop removes the oldest n grants.
func (q *Queue) Drop(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, g := range q.grants[:n] {
		q.bytes -= g.bytes()
	}
	if q.grants = q.grants[n:]; len(q.grants) == 0 {
		q.grants = nil
	}
}
