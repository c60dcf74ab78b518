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
)

// While a bulk write is in the log, the organisation's next one waits, and small writes overtake it.
func TestBulkWritesRunOneAtATime(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	var many []*changesv1.Change
	for i := range 1000 {
		many = append(many, grantOf(fmt.Sprint("user-", i), "/y", "reader"))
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
	close(proceed)
	first.Wait()
	if err := apply(s.ctx); err != nil {
		t.Errorf("after the first: %v", err)
	}
}
