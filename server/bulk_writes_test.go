package server

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/internal/rpc"
)

// While a bulk write is in the log, the organisation's next ones wait, and small calls overtake them.
func TestBulkWritesRunOneAtATime(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	var many []*changesv1.Change
	for i := range 1500 {
		many = append(many, grantOf(fmt.Sprintf("user-%0100d", i), "/y", "reader"))
	}
	var logged atomic.Int64
	proceed := make(chan struct{})
	s.log.hook(func(l *memoryLog) {
		l.before = func(_ context.Context, kind fsm.Kind) error {
			if kind == fsm.KindChangeGrants && logged.Add(1) == 1 {
				<-proceed
			}
			return nil
		}
	})
	apply := func(ctx context.Context) error {
		_, err := changesv1.NewChangesServiceClient(s.conn).Apply(ctx, &changesv1.ApplyRequest{ProjectName: project, Changes: many})
		return err
	}
	var first sync.WaitGroup
	first.Go(func() { _ = apply(s.ctx) }) // on a busy machine, it may time out
	await(t, "the first is in the log", func() bool { return logged.Load() == 1 })
	impatient, cancel := context.WithTimeout(s.ctx, 300*time.Millisecond)
	defer cancel()
	if err := apply(impatient); err == nil || logged.Load() != 1 {
		t.Errorf("the second did not wait: %d are in the log, and it returned %v", logged.Load(), err)
	}
	s.tell("grant a /x")
	if err := apply(s.ctx); err != nil {
		t.Errorf("behind a stalled write: %v", err)
	}
	close(proceed)
	first.Wait()
	slot := s.server.pipeline.Calls.Of(rpc.BudgetOf{ID: s.scope().Organisation, Bulk: true}, 1)
	await(t, "the slot is released", func() bool { return slot.TryAcquire(1) })
}
