// Package nodeevents brings what happens outside of the log, such as joins and snapshot downloads, into the history.
package nodeevents

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/wait"
)

const (
	// maxPending bounds the events that wait. Further ones are only in the node's log.
	maxPending = 1000
	// retryInterval is the pause while events wait, and commitTimeout bounds one attempt.
	retryInterval = 250 * time.Millisecond
	commitTimeout = 3 * time.Second
	// warnAfter is how long the attempts fail before the node's log says why.
	warnAfter = 10 * time.Second
)

// An Event is something that has happened to a node.
type Event struct {
	fsm.RecordNodeEvent
	// IsUnconfirmed says that a membership change may yet be discarded.
	IsUnconfirmed bool
	// Repeats counts the later downloads that were merged into this one.
	Repeats int
}

// An Outbox holds events until they are committed, so that no operation waits for its record or fails because of it.
//
// Add only logs an event and queues it in memory. Run copies the queue to a file, which is for restarts, and commits the events in
// order. Only downloads can be overtaken. An event leaves the queue once it is committed, so it can be committed twice, which the state
// machine detects.
type Outbox struct {
	path   string
	logger *slog.Logger

	mu        sync.Mutex
	pending   []Event
	downloads downloadPace

	toSave, toCommit chan struct{}
}

// New returns an empty outbox for a data directory.
func New(dataDir string, logger *slog.Logger) *Outbox {
	return &Outbox{
		path: pathIn(dataDir), logger: logger, downloads: downloadPace{},
		toSave: make(chan struct{}, 1), toCommit: make(chan struct{}, 1),
	}
}

// Load adds the events that an earlier process has left. Call it before Run, with the data directory locked.
func (o *Outbox) Load() {
	earlier, err := readFile(o.path)
	if err != nil {
		o.logger.Error("cannot read the cluster events that were waiting to be recorded: they are only in the node's log", "error", err)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.pending = append(earlier, o.pending...)
}

// Add takes an event. It never blocks.
func (o *Outbox) Add(e Event) {
	o.logger.Info("cluster event", e.attributes()...)
	if !o.enqueue(e) {
		o.logger.Error("too many cluster events are waiting to be recorded: this one is only in the node's log", e.attributes()...)
		return
	}
	signal(o.toSave)
	signal(o.toCommit)
}

func (e *Event) attributes() []any {
	all := []any{"action", string(e.Action), "member", e.Node.String(), "name", e.NodeName, "detail", e.Description}
	if e.Key != (fsm.ID{}) {
		all = append(all, "key_id", e.Key.String(), "key_name", e.KeyName)
	}
	return append(all, "address", e.Peer, "reason", e.Reason, "on_behalf_of", e.OnBehalfOf, "confirmed", !e.IsUnconfirmed)
}

func (o *Outbox) enqueue(e Event) (ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if mergeDownload(o.pending, e) {
		return true
	}
	if len(o.pending) >= maxPending {
		return false
	}
	o.pending = append(o.pending, e)
	return true
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// A CommitFunc records an event in the history. After an error, the event is tried again.
type CommitFunc func(ctx context.Context, e Event) error

// Run saves and commits events until the context ends.
func (o *Outbox) Run(ctx context.Context, commit CommitFunc) {
	var committing sync.WaitGroup
	committing.Go(func() { o.keepCommitting(ctx, commit) })
	for ctx.Err() == nil {
		select {
		case <-o.toSave:
			o.save()
		case <-ctx.Done():
		}
	}
	committing.Wait()
	if len(o.toSave) > 0 {
		o.save()
	}
}

func (o *Outbox) save() {
	if err := writeFile(o.path, o.Pending()); err != nil {
		o.logger.Warn("cannot save the cluster events that are waiting to be recorded: a restart would lose them", "error", err)
	}
}

func (o *Outbox) keepCommitting(ctx context.Context, commit CommitFunc) {
	for ctx.Err() == nil {
		if e, ok := o.next(); ok {
			o.commitOne(ctx, e, commit)
			continue
		}
		var later <-chan time.Time
		if len(o.Pending()) > 0 { // downloads wait for their turn
			later = time.After(time.Second)
		}
		select {
		case <-o.toCommit:
		case <-later:
		case <-ctx.Done():
		}
	}
}

// commitOne tries until the event is committed or the context ends.
func (o *Outbox) commitOne(ctx context.Context, e Event, commit CommitFunc) {
	began := time.Now()
	hasWarned := false
	for {
		attempt, cancel := context.WithTimeout(ctx, commitTimeout)
		err := commit(attempt, e)
		cancel()
		if err == nil {
			o.remove(e)
			return
		}
		if !hasWarned && time.Since(began) > warnAfter {
			o.logger.Warn("cannot record cluster events in the history yet; retrying", "waiting", len(o.Pending()), "reason", err)
			hasWarned = true
		}
		if !wait.Sleep(ctx, retryInterval) {
			return
		}
	}
}

// next returns the oldest event that may be committed now.
func (o *Outbox) next() (e Event, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	for _, e := range o.pending {
		if o.downloads.allows(e, now) {
			return e, true
		}
	}
	return Event{}, false
}

func (o *Outbox) remove(committed Event) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.pending = slices.DeleteFunc(o.pending, func(e Event) bool { return e.ID == committed.ID })
	o.downloads.count(committed, time.Now())
	signal(o.toSave)
}

// Pending returns the events that are not committed yet.
func (o *Outbox) Pending() []Event {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.pending)
}

// Flush waits until Run has committed all events that may be committed now, but no longer than the timeout.
func (o *Outbox) Flush(timeout time.Duration) {
	const pollInterval = 5 * time.Millisecond
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); time.Sleep(pollInterval) {
		if _, isWaiting := o.next(); !isWaiting {
			return
		}
	}
}
