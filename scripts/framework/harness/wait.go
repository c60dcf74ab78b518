package harness

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// Each runs a function for every number below count, so many callers at a time, until
// one fails. That error ends the context of the others.
func Each(ctx context.Context, callers, count int, run func(ctx context.Context, i int) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var (
		running sync.WaitGroup
		next    atomic.Int64
	)
	for range min(callers, count) {
		running.Go(func() {
			for i := int(next.Add(1)) - 1; i < count && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
				if err := run(ctx, i); err != nil {
					stop(err) // the first one counts
				}
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}

// Until asks again and again, until the answer is yes or too much time has passed.
func Until(ctx context.Context, limit, pause time.Duration, failure string, ask func() (bool, error)) error {
	for deadline := time.Now().Add(limit); ; {
		if ok, err := ask(); ok || err != nil {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s after %s", failure, limit)
		}
		if err := Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// Retry repeats a function until it succeeds or too much time has passed. The error then includes its last one.
func Retry(ctx context.Context, limit, pause time.Duration, failure string, try func() error) error {
	var last error
	err := Until(ctx, limit, pause, failure, func() (bool, error) {
		last = try()
		return last == nil, nil
	})
	if err != nil {
		return fmt.Errorf("%w: %w", err, last)
	}
	return nil
}

// Sleep waits, unless the context ends first.
func Sleep(ctx context.Context, pause time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(pause):
		return nil
	}
}
