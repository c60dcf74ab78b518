package harness

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestLoadCountsToleratedErrors(t *testing.T) {
	tolerated, fatal := errors.New("tolerated"), errors.New("fatal")
	outcomes := []error{tolerated, nil, tolerated, tolerated, nil, fatal}
	load := Load{During: time.Hour, Tolerate: func(err error) bool { return err == tolerated }}
	r, err := load.Run(t.Context(), func(_ context.Context, _, i int) error { return outcomes[i] })
	if err != fatal || r.Failed != 3 || r.Streak != 2 || r.Last != tolerated || len(r.Latencies) != len(outcomes) {
		t.Errorf("got %+v, %v", r, err)
	}
}

// The call in flight is the one that may hang, so stop neither cancels nor drops it.
func TestStopWaitsForTheCallInFlight(t *testing.T) {
	calling := make(chan struct{}, 1)
	stop := Load{Timeout: 20 * time.Millisecond, Tolerate: AnyError}.Start(t.Context(), func(ctx context.Context, _, i int) error {
		if i == 0 {
			calling <- struct{}{}
		}
		<-ctx.Done()
		return ctx.Err()
	})
	<-calling
	for range 2 {
		if r, err := stop(); err != nil || r.Last != context.DeadlineExceeded || r.Max() < 20*time.Millisecond {
			t.Errorf("got %+v, %v", r, err)
		}
	}
}

func TestQuantiles(t *testing.T) {
	l := Latencies{4, 1, 3, 2}.Sorted()
	if l.At(0) != 1 || l.At(0.5) != 3 || l.At(0.99) != 4 || Latencies(nil).Max() != 0 {
		t.Errorf("got %d, %d and %d", l.At(0), l.At(0.5), l.At(0.99))
	}
}
