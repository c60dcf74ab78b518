package databases

import (
	"sync"
	"time"
)

// A party is a group of requests that are counted together.
type party string

const (
	otherTenant  party = "the bystander in another tenant"
	sameTenant   party = "the bystander in the same tenant"
	editors      party = "editors"
	boundedUsers party = "users with MaxStaleness"
	plainChecks  party = "the bystanders' checks without an authorizer"
	revokedUsers party = "revoked users"
	ownSQL       party = "the application's own SQL"
)

type verdict string

const (
	attempted      verdict = "attempted" // the sum of the others
	correct        verdict = "correct"
	failed         verdict = "failed"
	beyondBound    verdict = "rejected beyond the lag bound"
	wronglyDenied  verdict = "wrongly denied"
	wronglyAllowed verdict = "wrongly allowed"
)

type event struct {
	who  party
	what verdict
}

// An observation is the result of one request.
type observation struct {
	what   verdict
	took   time.Duration
	detail string
}

type routineTally struct {
	mu       sync.Mutex
	counts   map[event]int
	examples map[event]string
	slowest  map[party]time.Duration
	latest   map[event]time.Time
}

func newRoutineTally() *routineTally {
	return &routineTally{counts: map[event]int{}, examples: map[event]string{}, slowest: map[party]time.Duration{}, latest: map[event]time.Time{}}
}

func (t *routineTally) add(who party, o observation) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts[event{who, attempted}]++
	t.counts[event{who, o.what}]++
	t.examples[event{who, o.what}] = o.detail
	t.latest[event{who, o.what}] = time.Now()
	t.slowest[who] = max(t.slowest[who], o.took)
}

func (t *routineTally) count(e event) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.counts[e]
}
