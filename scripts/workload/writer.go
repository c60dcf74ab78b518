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
	"github.com/remit-io/remit/scripts/judge"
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
	judge.Call
	requestID string
}

func (w *writer) run(ctx context.Context) {
	for w.rest(ctx) {
		next := w.choose()
		w.send(ctx, &next)
		if next.Outcome == judge.Done && !next.Repeats {
			w.done = append(w.done[max(len(w.done)-remembered+1, 0):], next)
		}
	}
}

func (w *writer) choose() write {
	w.calls++
	next := write{Call: judge.Call{Label: fmt.Sprint(w.name, "-", w.calls)}, requestID: w.requestID()}
	var earlier write
	if len(w.done) > 0 {
		earlier = w.done[w.random.IntN(len(w.done))]
	}
	switch n := w.random.IntN(100); {
	case n < 6 && earlier.Kind != "" && earlier.Kind != judge.Import && !earlier.Idle: // an import has no request id
		earlier.Repeats, earlier.Token, earlier.Retried = true, judge.Token{}, nil
		return earlier
	case (n < 14 || w.Contended && n%2 == 0) && earlier.Kind != "":
		if w.oneIn(2) { // most older writes conflict with later ones
			earlier = w.done[len(w.done)-1]
		}
		next.Kind, next.Target = judge.Undo, earlier.Token.Revision
	case n < 18:
		next.Kind = judge.Import
		var rows []judge.Change
		for _, f := range w.facts(4) {
			rows = append(rows, judge.Change{Verb: judge.Give, Fact: f, Until: judge.ForEver})
		}
		if next.Parts = [][]judge.Change{rows}; w.LargeImports && w.oneIn(6) {
			next.Parts = [][]judge.Change{rows[:2], rows[2:]}
		}
	case n < 60:
		next.Kind, next.Everywhere, next.Parts = judge.Apply, w.oneIn(20), [][]judge.Change{w.together()}
	case n < 68:
		next.Kind, next.Parts = judge.Move, [][]judge.Change{w.move()}
	case n < 76:
		next.Kind, next.Parts = judge.Write, [][]judge.Change{{w.linkOrUnlink()}}
	default:
		next.Kind, next.Parts = judge.Write, [][]judge.Change{{w.change(w.facts(1)[0])}}
	}
	return next
}

func (c *client) requestID() string {
	return fmt.Sprintf("%016x%016x", c.random.Uint64(), c.random.Uint64())
}

// facts draws different grants and memberships.
func (w *writer) facts(count int) (all []judge.Fact) {
	among := judge.Rows
	// Writers change each fact about twice a second. While expiry is checked they leave most facts alone, or they would revoke
	// overdue access before anyone saw it.
	if w.Contended || w.calm.Load() {
		among = contendedFacts
	}
	for _, f := range w.random.Perm(among)[:count] {
		all = append(all, judge.Fact(f))
	}
	return all
}

// change takes more often than it gives. Otherwise nearly everybody would be allowed everything, by one way or another.
func (w *writer) change(f judge.Fact) judge.Change {
	if w.oneIn(3) {
		return judge.Change{Verb: judge.Give, Fact: f, Until: judge.ForEver}
	}
	return judge.Change{Verb: judge.Take, Fact: f}
}

// together draws several changes, some with ends, and maybe a condition somewhere among them.
func (w *writer) together() (all []judge.Change) {
	for _, f := range w.facts(1 + w.random.IntN(5)) {
		change := w.change(f)
		if lasts := time.Duration(w.random.Float64() * longestEnd * float64(w.Timeout)); change.Verb == judge.Give && !w.oneIn(3) {
			change.Until = judge.At(time.Now().Add(lasts))
		}
		all = append(all, change)
	}
	if w.oneIn(2) {
		condition := judge.Change{Verb: judge.RequireMissing, Fact: judge.Grant(w.random.IntN(judge.Users), w.random.IntN(judge.Resources))}
		if w.oneIn(3) {
			condition.Verb = judge.RequireHeld
		}
		all = slices.Insert(all, w.random.IntN(len(all)+1), condition)
	}
	return all
}

// send makes attempts as the docs tell clients to, and records all of them as one call.
func (w *writer) send(ctx context.Context, next *write) {
	call := next.Call
	most := attempts
	if call.Kind == judge.Import {
		most = 1 // a second one would be another import
	}
	w.attempt(ctx, &call, next.requestID, most, func(ctx context.Context, conn grpc.ClientConnInterface) (string, error) {
		return request(ctx, conn, &call)
	})
	next.Call = call
}

func (c *client) attempt(ctx context.Context, call *judge.Call, requestID string, most int, send func(context.Context, grpc.ClientConnInterface) (string, error)) {
	ctx = metadata.AppendToOutgoingContext(ctx, "remit-request-id", requestID)
	call.Begin, call.Outcome = c.Now(), judge.Refused
	for left := most - 1; ; left-- {
		attempt, cancel := context.WithTimeout(ctx, c.Timeout*time.Duration(1+2*max(len(call.Parts)-1, 0))) // a full part takes long
		token, err := send(attempt, c.route(call))
		cancel()
		if err != nil && (!changedNothing(err) || call.Kind == judge.Import) {
			call.Outcome = judge.Unknown
		}
		// Some give up at once, so that the judges see whether "not applied" is true.
		passes := status.Code(err) == codes.Unavailable || status.Code(err) == codes.DeadlineExceeded
		if !passes || left == 0 || reason.NotApplied.Is(err) && c.oneIn(2) || !c.rest(ctx) {
			c.ended(call, token, err)
			return
		}
		call.Retried = append(call.Retried, reasonOf(err))
	}
}

// changedNothing reports whether an error promises that.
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
	for _, change := range []judge.Change{{Verb: judge.Give, Until: judge.ForEver}, {Verb: judge.Take}} {
		for next := (write{}); next.Outcome != judge.Done; {
			if !c.rest(ctx) {
				return fmt.Errorf("%w; the last answer was %s %s", ctx.Err(), next.Reason, next.Error)
			}
			c.calls++
			next = write{judge.Call{Kind: judge.Write, Label: fmt.Sprint(c.name, "-", c.calls), Parts: [][]judge.Change{{change}}}, c.requestID()}
			w.send(c.withKey(ctx), &next)
		}
	}
	return nil
}
