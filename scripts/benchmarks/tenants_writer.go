package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// syncInterval is the pause between two syncs of a file beside the node's.
const syncInterval = 10 * time.Millisecond

// A disturbance is what one organisation's writes have of what another does.
type disturbance struct {
	baseline, during phase
	call             time.Duration // until the deletion was answered
	sweep            time.Duration // from the call to the last command of the sweep, if there was any
	steps            uint64        // commands of the sweep
	longest          time.Duration // when the longest write began, from the call
}

// delay is how much longer the longest write took than without the disturbance.
func (d *disturbance) delay() time.Duration { return d.during.writes.Max() - d.baseline.writes.Max() }

// A phase is a while in which one caller writes, one write after the other, and
// another one syncs a file of the same disk.
type phase struct {
	writes, syncs harness.Latencies
}

// A writer grants in the default project of an organisation.
type writer struct {
	harness.Client
	dir   string // on the disk of the node
	count int
}

func (w *writer) write(ctx context.Context) (revision uint64, err error) {
	w.count++
	token, err := w.Assign(ctx, fmt.Sprintf("usr_%d", w.count%1000), fmt.Sprintf("/document/%d", w.count), []string{permission}, nil)
	if err != nil {
		return 0, err
	}
	return revisionOf(token)
}

// A write is one that was answered.
type write struct {
	sent     time.Time
	took     time.Duration
	revision uint64
}

// disturb writes for a while, and again while something is deleted and until the
// node has swept what that left.
func (w *writer) disturb(ctx context.Context, s settings, deletion func() error) (d disturbance, err error) {
	ends := time.Now().Add(s.baseline)
	d.baseline, err = w.measure(ctx, func(last write) (bool, error) { return last.sent.After(ends), nil })
	if err != nil {
		return d, err
	}
	type answer struct {
		took time.Duration
		err  error
	}
	var (
		answers       = make(chan answer, 1)
		answered      bool
		called, swept time.Time
		previous      uint64
		others        uint64 // revisions that are not the writer's
		longest       time.Duration
	)
	begins := time.Now().Add(s.quiet / 4)
	ends = time.Now().Add(s.baseline)
	d.during, err = w.measure(ctx, func(last write) (bool, error) {
		if called.IsZero() {
			if previous = last.revision; last.sent.After(begins) {
				called = time.Now()
				go func() {
					err := deletion()
					answers <- answer{time.Since(called), err}
				}()
			}
			return false, nil
		}
		if more := last.revision - previous - 1; more > 0 {
			others, swept = others+more, time.Now()
		}
		previous = last.revision
		if last.took > longest {
			longest, d.longest = last.took, last.sent.Sub(called)
		}
		select {
		case a := <-answers:
			if a.err != nil {
				return false, a.err
			}
			answered, d.call = true, a.took
		default:
		}
		quiet := last.sent.Add(-s.quiet)
		return answered && quiet.After(called) && quiet.After(swept) && last.sent.After(ends), nil
	})
	if err != nil {
		return d, err
	}
	if others == 0 {
		return d, errors.New("the log has no command of it")
	}
	if d.steps = others - 1; d.steps > 0 { // one is the deletion
		d.sweep = swept.Sub(called)
	}
	return d, nil
}

// measure writes until done says so of the last write.
func (w *writer) measure(ctx context.Context, done func(last write) (bool, error)) (p phase, err error) {
	var ended atomic.Bool
	synced := make(chan error, 1)
	go func() {
		var err error
		p.syncs, err = syncs(ctx, w.dir, harness.Load{Pause: syncInterval, Until: ended.Load})
		synced <- err
	}()
	result, err := harness.Load{Until: ended.Load}.Run(ctx, func(ctx context.Context, _, _ int) error {
		sent := time.Now()
		revision, err := w.write(ctx)
		if err != nil {
			return err
		}
		last, err := done(write{sent, time.Since(sent), revision})
		ended.Store(last)
		return err
	})
	ended.Store(true)
	p.writes, err = result.Latencies, errors.Join(err, <-synced)
	return p, err
}
