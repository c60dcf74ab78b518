package harness

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A Load is a closed loop: each caller makes its next call when the previous one has returned. Every caller makes at least one.
type Load struct {
	Callers int           // one by default
	During  time.Duration // ignored if Until is set
	Until   func() bool   // asked after each call; true ends that caller
	Pause   time.Duration // of a caller after each call
	Timeout time.Duration // of each call; none by default

	// Tolerate reports whether a failed call is only counted. Any other error ends the load.
	Tolerate func(error) bool
	Backoff  time.Duration // replaces a shorter Pause after a failed call
}

// AnyError tolerates all errors.
func AnyError(error) bool { return true }

// A Call is call number i of a caller. Both count from 0.
type Call func(ctx context.Context, caller, i int) error

// A Result is what the callers of a load have seen.
type Result struct {
	Latencies         // sorted, of all calls
	Rate      float64 // calls per second
	Failed    int     // calls with a tolerated error
	Streak    int     // the most of those that one caller had in a row
	Last      error   // the last of those errors
}

// Run makes the calls, and returns when the last one has.
func (l Load) Run(ctx context.Context, call Call) (r Result, err error) {
	var mu sync.Mutex
	took := make([]Latencies, max(l.Callers, 1))
	started := time.Now()
	if l.Until == nil {
		l.Until = func() bool { return time.Since(started) >= l.During }
	}
	err = Each(ctx, len(took), len(took), func(ctx context.Context, caller int) error {
		for i, streak := 0, 0; (i == 0 || !l.Until()) && ctx.Err() == nil; i++ {
			sent, pause := time.Now(), l.Pause
			err := l.attempt(ctx, call, caller, i)
			took[caller] = append(took[caller], time.Since(sent))
			switch {
			case err == nil:
				streak = 0
			case l.Tolerate == nil || !l.Tolerate(err):
				return err
			default:
				streak, pause = streak+1, max(pause, l.Backoff)
				mu.Lock()
				r.Failed, r.Streak, r.Last = r.Failed+1, max(r.Streak, streak), err
				mu.Unlock()
			}
			if pause > 0 && !l.Until() {
				_ = Sleep(ctx, pause) // Each returns the error of the context
			}
		}
		return nil
	})
	elapsed := time.Since(started)
	r.Latencies = slices.Concat(took...).Sorted()
	r.Rate = float64(len(r.Latencies)) / elapsed.Seconds()
	return r, err
}

func (l Load) attempt(ctx context.Context, call Call, caller, i int) error {
	if l.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, l.Timeout)
		defer cancel()
	}
	return call(ctx, caller, i)
}

// Start makes the calls in the background until stop is called, whatever During and Until say. Stop waits for the calls in flight,
// since one of them may be the one that hangs. It can be called again, with the same result.
func (l Load) Start(ctx context.Context, call Call) (stop func() (Result, error)) {
	var stopping atomic.Bool
	l.Until = stopping.Load
	run := sync.OnceValues(func() (Result, error) { return l.Run(ctx, call) })
	go func() { _, _ = run() }() // stop returns them
	return func() (Result, error) {
		stopping.Store(true)
		return run()
	}
}

// Latencies are the durations of calls. At and Max need them sorted.
type Latencies []time.Duration

// Sorted sorts in place.
func (l Latencies) Sorted() Latencies {
	slices.Sort(l)
	return l
}

// At returns a quantile, such as 0.99. Between two durations it is the longer one, and without any it is 0.
func (l Latencies) At(q float64) time.Duration {
	if len(l) == 0 {
		return 0
	}
	return l[int(math.Ceil(q*float64(len(l)-1)))]
}

// Max returns the longest duration.
func (l Latencies) Max() time.Duration { return l.At(1) }
