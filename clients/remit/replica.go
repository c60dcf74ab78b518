package remit

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/clients/remit/internal/mismatch"
	"github.com/remit-io/remit/clients/remit/internal/token"
	"github.com/remit-io/remit/clients/remit/internal/used"
	"github.com/remit-io/remit/fsm"
)

// ReplicaStatus describes the local replica of a client. See [Config.LocalReplica].
type ReplicaStatus struct {
	// Ready is true if the replica is loaded and within the staleness bound, even while a mapping is stale.
	Ready bool
	// Token is the replica's revision token. It is empty until the project is loaded.
	Token string
	// Fallbacks counts the calls of Check, CheckMany and Filter that the replica did not answer.
	Fallbacks int64
	// Err says why the replica is not receiving changes, or is nil.
	Err error
}

// A replica answers checks from a copy of the project.
type replica struct {
	client     *Client
	current    atomic.Pointer[replicaState] // never nil
	fallbacks  atomic.Int64
	used       *used.Queue
	mismatches *mismatch.Counter
	stop       context.CancelFunc
	running    sync.WaitGroup
	closing    sync.Once
}

// A replicaState is immutable.
type replicaState struct {
	data       *fsm.Replica // nil unless it is loaded
	token      *token.Token
	freshUntil time.Time
	actor      string // to which the key is bound
	err        *Error
	isRejected bool // by a node, and no other one has accepted it
	replaced   chan struct{}

	hasStaleMapping bool
	exemptMappings  []string // of which any one exempts a check
}

// replicaOf returns a client's replica, or nil. No field or method of Client may name that type: each package that uses a client would
// compile the generic types of the replica's state again.
func replicaOf(c *Client) *replica {
	r, _ := c.replica.(*replica)
	return r
}

func startReplica(c *Client) *replica {
	r := &replica{client: c, used: used.New(), mismatches: mismatch.New()}
	r.publish(replicaState{})
	var ctx context.Context
	ctx, r.stop = context.WithCancel(c.life)
	r.running.Go(func() { r.follow(ctx) })
	r.running.Go(func() { r.reportUse(ctx) })
	return r
}

func (r *replica) publish(next replicaState) {
	next.replaced = make(chan struct{})
	if old := r.current.Swap(&next); old != nil {
		close(old.replaced)
	}
}

// close stops the replica, and reports the last used grants and type errors.
func (r *replica) close() (err *Error) {
	if r == nil {
		return nil
	}
	r.closing.Do(func() {
		r.stop()
		r.running.Wait()
		r.publish(replicaState{isRejected: true, err: &Error{Code: codes.Canceled, Reason: "CLIENT_CLOSED", Message: "the client is closed"}})
		ctx, cancel := context.WithTimeout(r.client.life, r.client.timeout)
		defer cancel()
		if err = r.flushUse(ctx); err != nil {
			err.Message = "the local replica could not report which grants it has used: " + err.Message
		}
	})
	return err
}

// serves asks both clocks: the wall clock can be set back, and the monotonic clock stops while the machine is suspended.
func (s *replicaState) serves(atLeast *token.Token) bool {
	now := time.Now()
	return s.data != nil && s.token.Includes(atLeast) && now.Before(s.freshUntil) && now.Round(0).Before(s.freshUntil)
}

// meetsLagBounds reports whether a node would answer a call with this header, or must word the error.
func (s *replicaState) meetsLagBounds(freshMapping string) bool {
	if !s.hasStaleMapping {
		return true
	}
	for name := range strings.SplitSeq(freshMapping, ",") {
		if name != "" && slices.Contains(s.exemptMappings, name) {
			return true
		}
	}
	return false
}

// ReplicaStatus returns the status of the local replica, or the zero value if the client has none.
func (c *Client) ReplicaStatus() ReplicaStatus {
	if c.replica == nil {
		return ReplicaStatus{}
	}
	s := replicaOf(c).current.Load()
	status := ReplicaStatus{Ready: s.serves(nil), Fallbacks: replicaOf(c).fallbacks.Load(), Err: asError(s.err)}
	if s.data != nil {
		status.Token = s.token.Text
	}
	return status
}

// WaitForReplica waits until the local replica is ready and has reached a revision token, which may be empty.
// It fails if the context ends, or if the cluster rejected the replica's last attempt, which can be 10 seconds old.
// Calling it is optional: until then, checks go to a node.
func (c *Client) WaitForReplica(ctx context.Context, atLeast string) error {
	wanted := token.Parse(atLeast)
	switch {
	case c.replica == nil:
		return &Error{Code: codes.FailedPrecondition, Reason: "NO_LOCAL_REPLICA", Message: "the client has no local replica: set Config.LocalReplica"}
	case wanted == nil && atLeast != "":
		return &Error{Code: codes.InvalidArgument, Reason: "INVALID_REVISION_TOKEN", Message: "invalid revision token: pass one from a response"}
	}
	for {
		s := replicaOf(c).current.Load()
		if s.serves(wanted) {
			return nil
		}
		if s.isRejected {
			return s.err
		}
		select {
		case <-s.replaced:
		case <-ctx.Done():
			why := cmp.Or(s.err, &Error{Message: "it is loading, or behind the token"})
			return &Error{Code: codes.Unavailable, Reason: "REPLICA_NOT_READY", Message: "the local replica is not ready: " + why.Message, cause: ctx.Err()}
		}
	}
}

// localSteps is about 5 ms. A node evaluates a check that takes more, in its fair queue.
const localSteps = 100_000

var errTooExpensive = errors.New("the check is too expensive")

// budgets keeps a check from allocating.
var budgets = sync.Pool{New: func() any { return new(fsm.Budget) }}

// decide evaluates checks at one revision. If it cannot evaluate all of them, it leaves them to a node, which also
// words the errors. Only a type error is its own.
func (r *replica) decide(ctx context.Context, read *reading, call checkCall, allowed []bool, question func(int) Question) (ok bool, _ *Error) {
	if r == nil {
		return false, nil
	}
	s, budget := r.current.Load(), budgets.Get().(*fsm.Budget)
	defer budgets.Put(budget)
	var links requestLinks
	types := typeErrors{call: call}
	ok = !read.consistent && !read.isCompared && s.serves(read.token) && s.meetsLagBounds(read.freshMapping)
	for i := 0; ok && i < len(allowed); i++ {
		q := question(i)
		who, isValid := s.subject(&q)
		who.Parents, ok = links.of(&q)
		if ok = ok && isValid && ctx.Err() == nil; !ok {
			break
		}
		isRejected := s.data.Schema() != nil && types.check(s.data, i, &who, q.Resource)
		// A node links every resource of a filter to such parents first, so it may name another error.
		if isRejected && call == filterCall && len(allowed) > 1 && len(q.Parents) > 0 && links.shared == nil {
			ok = false
			break
		}
		*budget = *fsm.NewBudget(localSteps, func() (int, error) { return 0, errTooExpensive })
		decision, err := s.data.Check(budget, who, []string{q.Resource}, []string{q.Permission}, func(holder, pattern string) {
			ok = ok && (isRejected || r.used.Add(used.Grant{Holder: holder, Pattern: pattern}))
		})
		allowed[i], ok = decision.Passed && !isRejected, ok && err == nil
	}
	if !ok {
		r.fallbacks.Add(1)
	} else if types.found != nil {
		return true, r.reject(s.data, &types)
	}
	return ok, nil
}

// subject reports false for what a node rejects before the evaluator sees it.
func (s *replicaState) subject(q *Question) (who fsm.Subject, ok bool) {
	who = fsm.Subject{Principal: q.Subject.Principal, Groups: q.Subject.Groups, Actor: cmp.Or(q.Subject.Actor, s.actor), Values: q.Values}
	if who.Principal == fsm.Everyone || q.Subject.Everyone && who.Principal != "" || s.actor != "" && who.Actor != s.actor ||
		q.Permission == "" || len(q.Permission) > fsm.MaxNameBytes || !utf8.ValidString(q.Permission) {
		return who, false
	}
	if q.Subject.Everyone {
		who.Principal = fsm.Everyone
	}
	for _, value := range q.Values {
		if !utf8.ValidString(value) {
			return who, false
		}
	}
	return who, true
}

// requestLinks parses the parents of checks. A filter can share thousands, which it parses only once.
type requestLinks struct {
	shared []Link
	parsed *fsm.RequestLinks
}

func (l *requestLinks) of(q *Question) (_ *fsm.RequestLinks, ok bool) {
	switch {
	case len(q.Parents) == 0:
		return nil, true
	case len(q.Parents) == len(l.shared) && &q.Parents[0] == &l.shared[0]:
		return l.parsed, true
	case l.parsed != nil && len(q.Parents) > maxKeyParents:
		return nil, false
	}
	links := make([]fsm.Link, len(q.Parents))
	l.shared = q.Parents
	for i, link := range q.Parents {
		if links[i] = (fsm.Link{Child: link.Resource, Parent: link.Parent}); link.Resource == "" {
			l.shared = nil // it depends on the resource
		}
	}
	var err error
	l.parsed, err = fsm.ParseRequestLinks(links, q.Resource)
	return l.parsed, err == nil
}
