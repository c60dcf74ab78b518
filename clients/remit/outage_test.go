package remit

import (
	"context"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

const threshold = 5 * time.Second

func failWith(err error) func(seen) (proto.Message, error) {
	return func(seen) (proto.Message, error) { return nil, err }
}

var notReady = failWith(refusal(codes.Unavailable, "NODE_NOT_READY"))

// confirmOutage returns a client that has just confirmed one.
func (w *world) confirmOutage() *Client {
	w.answers(notReady)
	c := w.client(Config{FailFastAfter: threshold})
	took, err := w.check(c)
	if Reason(err) != "NODE_NOT_READY" || took < threshold || took > threshold+maxPause {
		w.t.Fatalf("the first check failed after %v: %v", took, err)
	}
	w.calls()
	return c
}

func TestOutageFailsFastUntilAProbeSucceeds(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		c := w.confirmOutage()
		for range 25 {
			time.Sleep(100 * time.Millisecond)
			took, err := w.check(c)
			if Reason(err) != "NODE_NOT_READY" || took != 0 {
				t.Fatalf("a check failed after %v: %v", took, err)
			}
		}
		if got, want := len(w.calls()), 2*len(threeNodes); got != want {
			t.Errorf("in 2.5 seconds, probes made %d attempts, want %d", got, want)
		}
		w.answers(yes)
		if _, err := w.check(c); err == nil {
			t.Error("a check was sent before the next probe")
		}
		if _, err := c.Apply(t.Context(), []Change{CreatePermission{Name: "read"}}); err != nil {
			t.Errorf("a write: %v", err)
		}
		time.Sleep(probeInterval)
		w.mustCheck(c)
		w.mustCheck(c)
	})
}

func TestBurstAfterAQuietTimeIsNotRejected(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		c := w.confirmOutage()
		w.answers(func(s seen) (proto.Message, error) {
			time.Sleep(10 * time.Millisecond)
			return yes(s)
		})
		time.Sleep(maxEvidenceAge)
		var checks sync.WaitGroup
		for range 10 {
			checks.Go(func() {
				if _, err := w.check(c); err != nil {
					t.Error(err)
				}
			})
		}
		checks.Wait()
	})
}

func TestWhatConfirmsAnOutage(t *testing.T) {
	oneNodeIsBusy := func(s seen) (proto.Message, error) {
		if s.node == threeNodes[0] {
			return nil, refusal(codes.ResourceExhausted, "NODE_BUSY")
		}
		return notReady(s)
	}
	for name, test := range map[string]struct {
		answer    func(seen) (proto.Message, error)
		addresses []string
		deadline  time.Duration // of each caller
		isOutage  bool
	}{
		"nodes that hang":     {answer: seen.hang, isOutage: true},
		"one node that hangs": {answer: seen.hang, addresses: threeNodes[:1], isOutage: true},
		"refused connections": {addresses: []string{"127.0.0.9:1"}, isOutage: true},
		"an unknown name":     {addresses: []string{"unknown.example:1"}, isOutage: true},
		"a proxy's 503":       {answer: failWith(status.Error(codes.Unavailable, "no upstream")), isOutage: true},
		"a proxy's 429":       {answer: failWith(status.Error(codes.Unavailable, "unexpected HTTP status code: 429 (Too Many Requests)"))},
		"a rate limit":        {answer: failWith(refusal(codes.ResourceExhausted, "RATE_LIMIT_EXCEEDED"))},
		"one busy node":       {answer: oneNodeIsBusy},
		"short deadlines":     {answer: seen.hang, deadline: patience / 2},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.answers(test.answer)
				c := w.client(Config{Addresses: test.addresses, FailFastAfter: threshold})
				deadline := test.deadline
				if deadline == 0 {
					deadline = time.Hour
				}
				for began := time.Now(); time.Since(began) < 3*threshold && c.outage.confirmation() == nil; {
					ctx, cancel := context.WithTimeout(t.Context(), deadline)
					_, _ = c.Check(ctx, Principal("anna"), "read", "/a")
					cancel()
				}
				if got := c.outage.confirmation(); (got != nil) != test.isOutage {
					t.Errorf("the error of the confirmed outage is %v", got)
				}
			})
		})
	}
}

func TestFailuresFarApartAreNoOutage(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answers(notReady)
		c := w.client(Config{FailFastAfter: threshold, Timeout: time.Second})
		for range 3 {
			if took, _ := w.check(c); took != time.Second {
				t.Errorf("a check stopped retrying after %v", took)
			}
			time.Sleep(threshold)
		}
	})
}

func TestOnlyAnAuthorizationFailsFastByDefault(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answers(notReady)
		c := w.client(Config{})
		db := &countingDatabase{result: idle}
		z := Authorization{Client: c, Database: db.pool()}
		timeToFail := func(a *Authorizer) time.Duration {
			began := time.Now()
			if _, err := a.Check(t.Context(), "read", "/a"); Reason(err) != "NODE_NOT_READY" {
				t.Fatalf("got %v", err)
			}
			return time.Since(began)
		}
		timeToFail(z.Job(Principal("anna"), ""))
		db.queries = 0
		a := z.Job(Principal("anna"), "")
		a.Prepare(t.Context())
		if took := timeToFail(a); took != 0 || db.queries != 0 {
			t.Errorf("in an outage, a check took %v and %d queries", took, db.queries)
		}

		z.NoFailFast = true
		released := NewAuthorizer(c, db.pool(), Principal("anna"), AuthorizerConfig{})
		plain, _ := w.check(c)
		for i, took := range []time.Duration{plain, timeToFail(released), timeToFail(z.Job(Principal("anna"), ""))} {
			if took != c.timeout {
				t.Errorf("check %d stopped retrying after %v", i, took)
			}
		}
	})
}
