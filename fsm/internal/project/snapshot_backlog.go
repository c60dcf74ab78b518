package project

import (
	"fmt"

	"github.com/remit-io/remit/fsm/internal/codec"
)

// A backlog loads the catalogue records of a large project on another core, in order, while the reader continues with the grants. Until
// Loader.catchUp, the reader must not use anything that such records change.
type backlog struct {
	seen    int // how many catalogue records the project had so far
	pending []heldRecord
	data    []byte     // of the pending records
	bytes   int        // of the records since the reader last waited
	done    chan error // of the last batch that was started
}

type heldRecord struct {
	kind codec.RecordKind
	data []byte
}

// backlogBatch is how many records are handed over at a time. A project's first ones are loaded at once, so most need no goroutine.
const backlogBatch = 1024

// maxBacklogBytes limits how far the reader gets ahead, or it would hold a catalogue of gigabytes twice.
const maxBacklogBytes = 256 << 20

// postpone takes a record into the backlog, or returns false if it is to be loaded at once.
func (b *Loader) postpone(kind codec.RecordKind, data []byte) bool {
	if recordLoaders[kind].part != inCatalogue || b.inStep {
		return false
	}
	l := &b.backlog
	if l.seen++; l.seen <= backlogBatch {
		return false
	}
	if l.bytes += len(data); l.bytes > maxBacklogBytes && l.done != nil {
		err := <-l.done
		l.done <- err // for the next batch
		l.bytes = 0
	}
	if len(data) > cap(l.data)-len(l.data) {
		l.data = make([]byte, 0, max(len(data), codec.BlockBytes))
	}
	l.data = append(l.data, data...)
	if l.pending = append(l.pending, heldRecord{kind, l.data[len(l.data)-len(data):]}); len(l.pending) == backlogBatch {
		b.startBatch()
	}
	return true
}

func (b *Loader) startBatch() {
	l := &b.backlog
	records, previous, done := l.pending, l.done, make(chan error, 1)
	l.pending, l.done = make([]heldRecord, 0, backlogBatch), done
	go func() {
		var err error
		if previous != nil {
			err = <-previous
		}
		for i := 0; i < len(records) && err == nil; i++ {
			err = recordLoaders[records[i].kind].load(b, records[i].data)
		}
		done <- err
	}()
}

// catchUp waits until the backlog is loaded, and returns its first error.
func (b *Loader) catchUp() error {
	l := &b.backlog
	if len(l.pending) > 0 {
		b.startBatch()
	}
	done := l.done
	if *l = (backlog{}); done == nil {
		return nil
	}
	if err := <-done; err != nil {
		return fmt.Errorf("an earlier record of project %q: %w", b.project.Name, err)
	}
	return nil
}
