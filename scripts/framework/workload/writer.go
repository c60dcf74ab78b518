package workload

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/scripts/framework/checker"
)

const (
	// attempts is how often a write is sent at most. Then its client gives up, and never learns what came of it.
	attempts = 5
	// remembered is how many of its writes a client keeps, to undo them or to send them again.
	remembered = 16
	// longestEnd is how long access with an end lasts at most, in timeouts.
	longestEnd = 3
	// contendedFacts is how many facts contended writers change.
	contendedFacts = 12
)

// A writer changes the project in all ways.
type writer struct {
	*client
	done []write
}

// A write can be sent again as it was.
type write struct {
	checker.Call
	requestID string
}

func (w *writer) run(ctx context.Context) {
	for w.rest(ctx) {
		next := w.choose()
		w.send(ctx, &next)
		if next.Outcome == checker.Done && !next.Repeats {
			w.done = append(w.done[max(len(w.done)-remembered+1, 0):], next)
		}
	}
}

func (w *writer) choose() write {
	w.calls++
	next := write{Call: checker.Call{Label: fmt.Sprint(w.name, "-", w.calls)}, requestID: w.requestID()}
	var earlier write
	if len(w.done) > 0 {
		earlier = w.done[w.random.IntN(len(w.done))]
	}
	switch n := w.random.IntN(100); {
	case n < 6 && earlier.Kind != "" && earlier.Kind != checker.Import && !earlier.Idle: // an import has no request id
		earlier.Repeats, earlier.Token, earlier.Retried = true, checker.Token{}, nil
		return earlier
	case (n < 14 || w.Contended && n%2 == 0) && earlier.Kind != "":
		if w.oneIn(2) { // most older writes conflict with later ones
			earlier = w.done[len(w.done)-1]
		}
		next.Kind, next.Target = checker.Undo, earlier.Token.Revision
	case n < 18:
		next.Kind = checker.Import
		var rows []checker.Change
		for _, f := range w.facts(4) {
			rows = append(rows, checker.Change{Verb: checker.Give, Fact: f, Until: checker.ForEver})
		}
		if next.Parts = [][]checker.Change{rows}; w.LargeImports && w.oneIn(6) {
			next.Parts = [][]checker.Change{rows[:2], rows[2:]}
		}
	case n < 60:
		next.Kind, next.Everywhere, next.Parts = checker.Apply, w.oneIn(20), [][]checker.Change{w.together()}
	case n < 68:
		next.Kind, next.Parts = checker.Move, [][]checker.Change{w.move()}
	case n < 76:
		next.Kind, next.Parts = checker.Write, [][]checker.Change{{w.linkOrUnlink()}}
	default:
		next.Kind, next.Parts = checker.Write, [][]checker.Change{{w.change(w.facts(1)[0])}}
	}
	return next
}

func (c *client) requestID() string {
	return fmt.Sprintf("%016x%016x", c.random.Uint64(), c.random.Uint64())
}

// facts draws different grants and memberships.
func (w *writer) facts(count int) (all []checker.Fact) {
	among := checker.Rows
	// Writers change each fact about twice a second. While expiry is checked they leave most facts alone, or they would revoke
	// overdue access before anyone saw it.
	if w.Contended || w.calm.Load() {
		among = contendedFacts
	}
	for _, f := range w.random.Perm(among)[:count] {
		all = append(all, checker.Fact(f))
	}
	return all
}

// change takes more often than it gives. Otherwise nearly everybody would be allowed everything, by one way or another.
func (w *writer) change(f checker.Fact) checker.Change {
	if w.oneIn(3) {
		return checker.Change{Verb: checker.Give, Fact: f, Until: checker.ForEver}
	}
	return checker.Change{Verb: checker.Take, Fact: f}
}

// together draws several changes, some with ends, and maybe a condition somewhere among them.
func (w *writer) together() (all []checker.Change) {
	for _, f := range w.facts(1 + w.random.IntN(5)) {
		change := w.change(f)
		if lasts := time.Duration(w.random.Float64() * longestEnd * float64(w.Timeout)); change.Verb == checker.Give && !w.oneIn(3) {
			change.Until = checker.At(time.Now().Add(lasts))
		}
		all = append(all, change)
	}
	if w.oneIn(2) {
		condition := checker.Change{Verb: checker.RequireMissing, Fact: checker.Grant(w.random.IntN(checker.Users), w.random.IntN(checker.Resources))}
		if w.oneIn(3) {
			condition.Verb = checker.RequireHeld
		}
		all = slices.Insert(all, w.random.IntN(len(all)+1), condition)
	}
	return all
}

// send makes attempts as the docs tell clients to, and records all of them as one call.
func (w *writer) send(ctx context.Context, next *write) {
	call := next.Call
	most := attempts
	if call.Kind == checker.Import {
		most = 1 // a second one would be another import
	}
	w.attempt(ctx, &call, next.requestID, most, func(ctx context.Context, conn grpc.ClientConnInterface) (string, error) {
		return request(ctx, conn, &call)
	})
	next.Call = call
}

func (c *client) attempt(ctx context.Context, call *checker.Call, requestID string, most int, send func(context.Context, grpc.ClientConnInterface) (string, error)) {
	ctx = metadata.AppendToOutgoingContext(ctx, "remit-request-id", requestID)
	call.Begin, call.Outcome = c.Now(), checker.Refused
	for left := most - 1; ; left-- {
		attempt, cancel := context.WithTimeout(ctx, c.Timeout*time.Duration(1+2*max(len(call.Parts)-1, 0))) // a full part takes long
		token, err := send(attempt, c.route(call))
		cancel()
		if err != nil && (!changedNothing(err) || call.Kind == checker.Import) {
			call.Outcome = checker.Unknown
		}
		// Some give up at once, so that the checker sees whether "not applied" is true.
		passes := status.Code(err) == codes.Unavailable || status.Code(err) == codes.DeadlineExceeded
		if !passes || left == 0 || reason.NotApplied.Is(err) && c.oneIn(2) || !c.rest(ctx) {
			c.ended(call, token, err)
			return
		}
		call.Retried = append(call.Retried, reasonOf(err))
	}
}

// changedNothing reports whether an error guarantees that.
func changedNothing(err error) bool {
	switch status.Code(err) {
	case codes.InvalidArgument, codes.NotFound, codes.FailedPrecondition, codes.ResourceExhausted, codes.Unimplemented:
		return true
	}
	return reason.NotApplied.Is(err)
}

// writeOnce writes until a write is done. One gives and the next takes, so that the history is not empty.
func (c *client) writeOnce(ctx context.Context) error {
	w := &writer{client: c}
	for _, change := range []checker.Change{{Verb: checker.Give, Until: checker.ForEver}, {Verb: checker.Take}} {
		for next := (write{}); next.Outcome != checker.Done; {
			if !c.rest(ctx) {
				return fmt.Errorf("%w; the last response was %s %s", ctx.Err(), next.Reason, next.Error)
			}
			c.calls++
			next = write{checker.Call{Kind: checker.Write, Label: fmt.Sprint(c.name, "-", c.calls), Parts: [][]checker.Change{{change}}}, c.requestID()}
			w.send(c.withKey(ctx), &next)
		}
	}
	return nil
}
