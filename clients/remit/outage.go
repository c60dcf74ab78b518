package remit

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

const (
	defaultFailFastAfter = 5 * time.Second
	probeInterval        = time.Second
	// maxEvidenceAge is how long a failure shows that the cluster is still down.
	maxEvidenceAge = 2 * time.Second
)

// isCheck reports whether a method counts for outages. Writes can be unavailable while checks work.
func isCheck(method string) bool {
	switch method {
	case permissionsv1.PermissionsService_Check_FullMethodName, accessv1.AccessService_BatchCheck_FullMethodName,
		accessv1.AccessService_Filter_FullMethodName, accessv1.AccessService_GetListFilter_FullMethodName:
		return true
	}
	return false
}

// Evidence is what an attempt says about its node.
type evidence int

const (
	inconclusive evidence = iota
	nodeIsUp
	nodeIsDown
)

// evidenceOf classifies a failed attempt. One that was cut short has not had its full timeout.
func evidenceOf(err *Error, isCutShort bool) evidence {
	switch {
	case err.Reason == "NODE_BUSY", err.Reason == "RATE_LIMIT_EXCEEDED":
		return nodeIsUp
	case err.isOfProxy, err.Reason == "INVALID_TEXT", err.Reason == "HEADERS_TOO_LARGE": // these reach no node
		return inconclusive
	case err.Reason != "" && err.Code != codes.Unavailable:
		return nodeIsUp
	case err.Reason != "":
		return nodeIsDown
	case isCutShort, strings.Contains(err.Message, "429 (Too Many Requests)"): // gRPC reports a proxy's 429 as Unavailable
		return inconclusive
	}
	return nodeIsDown
}

type outagePhase int

const (
	healthy outagePhase = iota
	suspected
	confirmed
	outdated // confirmed, but by evidence that is too old, so every call probes
)

// An outage tracks whether all nodes are down, as clients/DESIGN.md specifies.
type outage struct {
	threshold time.Duration

	mu          sync.Mutex
	phase       outagePhase
	down        map[string]bool // the addresses whose latest attempt has failed
	latest      *Error
	began       time.Time
	lastFailure time.Time
	lastEnd     time.Time // of any attempt, or failed lookup
	lastProbe   time.Time
	attempts    int // in flight
	probes      int // likewise
}

// rejection returns the error with which a call would fail at once, or nil. It starts no probe.
func (o *outage) rejection(now time.Time) *Error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.phase < confirmed || o.needsProbe(now) {
		return nil
	}
	return o.latestError()
}

// admit decides about a new call. A probe must be ended with endProbe.
func (o *outage) admit(now time.Time) (isProbe bool, _ *Error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.phase < confirmed {
		return false, nil
	}
	if !o.needsProbe(now) {
		return false, o.latestError()
	}
	if o.isOutdated(now) {
		o.phase = outdated
	}
	o.probes++
	o.lastProbe = now
	return true, nil
}

func (o *outage) needsProbe(now time.Time) bool {
	isDue := o.probes == 0 && now.Sub(o.lastProbe) >= probeInterval
	return isDue || o.isOutdated(now)
}

func (o *outage) isOutdated(now time.Time) bool {
	return o.phase == outdated || o.attempts == 0 && now.Sub(o.lastFailure) >= maxEvidenceAge
}

func (o *outage) endProbe() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.probes--
}

// confirmation returns the latest error of a confirmed outage, or nil.
func (o *outage) confirmation() *Error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.phase < confirmed {
		return nil
	}
	return o.latestError()
}

func (o *outage) latestError() *Error { return o.latest.clone() }

// clone returns a copy that a call can add its details to.
func (e *Error) clone() *Error {
	own := *e
	own.Metadata = maps.Clone(e.Metadata)
	return &own
}

func (o *outage) beginAttempt() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.attempts++
}

func (o *outage) endAttempt() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.attempts--
	o.forgetIfQuiet(time.Now())
}

// forgetIfQuiet notes that an attempt has ended, and drops a suspicion from before a pause.
func (o *outage) forgetIfQuiet(now time.Time) {
	if o.phase == suspected && now.Sub(o.lastEnd) >= o.threshold {
		o.phase = healthy
		clear(o.down)
	}
	o.lastEnd = now
}

// noteResponse ends an outage.
func (o *outage) noteResponse(address string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.down, address)
	o.phase = healthy
}

// noteFailure records that one of all addresses is down. Both are empty if no host name resolves.
func (o *outage) noteFailure(now time.Time, address string, all []string, err *Error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.forgetIfQuiet(now)
	o.down[address] = true
	maps.DeleteFunc(o.down, func(known string, _ bool) bool { return !slices.Contains(all, known) })
	o.latest = err.clone()
	o.lastFailure = now
	isAnyUp := slices.ContainsFunc(all, func(each string) bool { return !o.down[each] })
	switch {
	case o.phase == healthy && !isAnyUp:
		o.phase = suspected
		o.began = now
	case o.phase == suspected && now.Sub(o.began) >= o.threshold:
		o.phase = confirmed
		o.lastProbe = now
	case o.phase == outdated:
		o.phase = confirmed
	}
}
