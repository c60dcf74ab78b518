// Package limit bounds what callers can use up before they have shown who they are:
// connections, the bytes on them, and lines in the log.
package limit

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"
)

const (
	// defaultInterval is how often an event is let through where a Rate does not say.
	defaultInterval = 30 * time.Second
	// maxEvents bounds the events that a Rate remembers.
	maxEvents = 1000
)

// A Rate lets each event through only so often. It is for events that anybody can bring
// about as often as they like.
type Rate struct {
	Every time.Duration // one in this time; 30 seconds if zero
	Burst int           // so many may follow each other at once; 1 if zero

	mu     sync.Mutex
	events map[string]*event
}

// An event is what a Rate remembers of it.
type event struct {
	due     time.Time // when a whole burst may come again
	skipped int       // since it was let through last
}

// Allow reports whether an event is let through now.
func (r *Rate) Allow(name string) bool {
	allowed, _ := r.allow(name)
	return allowed
}

// Log writes a line about an event if the event is let through now. The line says how many
// were left out since the last one.
func (r *Rate) Log(to *slog.Logger, level slog.Level, name, message string, args ...any) {
	allowed, skipped := r.allow(name)
	if !allowed {
		return
	}
	if skipped > 0 {
		args = append(args, "left_out", skipped)
	}
	to.Log(context.Background(), level, message, args...)
}

func (r *Rate) allow(name string) (allowed bool, skipped int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	every, burst := cmp.Or(r.Every, defaultInterval), max(r.Burst, 1)
	e := r.events[name]
	if e == nil {
		if r.events == nil || len(r.events) >= maxEvents {
			r.events = map[string]*event{}
		}
		e = &event{}
		r.events[name] = e
	}
	now := time.Now()
	if e.due.Sub(now) > time.Duration(burst-1)*every {
		e.skipped++
		return false, 0
	}
	if e.due.Before(now) {
		e.due = now
	}
	e.due, skipped, e.skipped = e.due.Add(every), e.skipped, 0
	return true, skipped
}
