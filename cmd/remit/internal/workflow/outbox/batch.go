package outbox

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A batch is what the database knows about a call to remit. In global order it has one step, whose fields earlier releases read too.
type batch struct {
	Value string `json:"value"` // of the cursor once the first step is applied
	step
	More    []step `json:"more,omitempty"`
	Changes int    `json:"changes,omitempty"`
}

// A step is a transaction in remit. It has a batch number of its own, because a backup of remit can end between two steps.
type step struct {
	Rows []int64 `json:"rows"` // that it delivers
	// Partial is a row that it does not complete, and Progress the change at which that row continues.
	Partial  int64  `json:"partial,omitempty"`
	Progress int    `json:"progress,omitempty"`
	Notes    []note `json:"notes,omitempty"`
}

// A note is an update of a row's columns. Empty fields change nothing.
type note struct {
	ID          int64   `json:"id"`
	Warning     string  `json:"warning,omitempty"`
	Park        bool    `json:"park,omitempty"` // its revocations have been applied
	Early       []byte  `json:"early,omitempty"`
	Held        []byte  `json:"held,omitempty"`
	Subjects    []int64 `json:"subjects,omitempty"`
	ErrorReason string  `json:"error_reason,omitempty"`
	Error       string  `json:"error,omitempty"`
}

// An update is all that the applied steps of a batch change in a row.
type update struct {
	note
	Batch     int64 `json:"batch,omitempty"`
	Delivered bool  `json:"delivered"`
	Progress  *int  `json:"progress,omitempty"`
}

func newBatch(previous string, steps []step, changes int) *batch {
	return &batch{Value: cursorValue(batchNumber(previous) + 1), step: steps[0], More: steps[1:], Changes: changes}
}

// cursorValue has a random part, so that a copy of the database cannot take another's batch for its own.
func cursorValue(number int64) string { return fmt.Sprintf("%d-%s", number, rand.Text()[:10]) }

func batchNumber(value string) int64 {
	digits, _, _ := strings.Cut(value, "-")
	number, _ := strconv.ParseInt(digits, 10, 64) // 0 before the first batch
	return number
}

func (b *batch) len() int { return 1 + len(b.More) }

// valueAfter returns the value of the cursor once some steps, at least one, are applied.
func (b *batch) valueAfter(steps int) string {
	_, random, _ := strings.Cut(b.Value, "-")
	return fmt.Sprintf("%d-%s", batchNumber(b.Value)+int64(steps-1), random)
}

// abortedAfter returns the value of the cursor if the batch is aborted after some steps.
func (b *batch) abortedAfter(steps int) string { return b.valueAfter(steps+1) + "-aborted" }

// position returns how many steps a value of the cursor stands for, and whether no more can follow. ok is false for another batch's value.
func (b *batch) position(value string) (applied int, isFinal, ok bool) {
	n := int(batchNumber(value) - batchNumber(b.Value) + 1)
	switch {
	case n < 1 || n > b.len():
	case value == b.valueAfter(n):
		return n, n == b.len(), true
	case value == b.abortedAfter(n-1):
		return n - 1, true, true
	}
	return 0, false, false
}

// patience is how long other relays leave a batch to the one that sent it.
func (b *batch) patience() time.Duration {
	return time.Second + time.Duration(b.Changes)*time.Millisecond
}

// isForAllKeys reports whether the batch has changes that come from no row.
func (b *batch) isForAllKeys() bool { return len(b.Rows) == 0 && b.Partial == 0 && len(b.Notes) == 0 }

// updates returns what the first steps change in each row.
func (b *batch) updates(applied int) map[int64]*update {
	all := map[int64]*update{}
	of := func(id int64) *update {
		if all[id] == nil {
			all[id] = &update{note: note{ID: id}}
		}
		return all[id]
	}
	for i, s := range slices.Concat([]step{b.step}, b.More)[:applied] {
		number := batchNumber(b.Value) + int64(i)
		for _, id := range s.Rows {
			of(id).Batch, of(id).Delivered = number, true
		}
		if s.Partial != 0 {
			of(s.Partial).Batch, of(s.Partial).Progress = number, &s.Progress
		}
		for _, n := range s.Notes {
			if n.Held == nil { // the only column that the steps of earlier rows set
				n.Held = of(n.ID).Held
			}
			of(n.ID).note = n
		}
	}
	return all
}
