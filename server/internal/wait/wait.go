// Package wait has the pauses and timeouts of retry loops and background jobs.
package wait

import (
	"context"
	"time"
)

// Sleep pauses for the duration, and returns false if the context is done first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// Every yields at once, and again after each pause, until the context is done.
func Every(ctx context.Context, pause time.Duration) func(yield func() bool) {
	return func(yield func() bool) {
		for yield() && Sleep(ctx, pause) {
		}
	}
}

// Within returns the error of f or, if f takes longer than the limit, the error that late makes of the limit. In that case f keeps running,
// so the caller must unblock it.
func Within(limit time.Duration, late func(...any) error, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-time.After(limit):
		return late(limit)
	}
}
