package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/fsm"
)

func TestForecast(t *testing.T) {
	// A write adds about 2 KiB, so 1 MiB has room for about 500.
	type writes struct {
		count      int
		from, till time.Duration // before now
	}
	for name, c := range map[string]struct {
		age, maxAge time.Duration
		writes      []writes
		dropped     bool
		want        []string        // for each estimate, its window and limit
		retention   []time.Duration // within 15%
		fullIn      time.Duration   // of the first
	}{
		"brand new": {age: time.Second, writes: []writes{{5, time.Second, 0}}},
		"idle":      {age: 30 * day, want: []string{"168h0m0s ", "24h0m0s ", "1h0m0s "}, retention: []time.Duration{0, 0, 0}},
		"idle with a max age": {
			age: 30 * day, maxAge: 90 * day, fullIn: 60 * day,
			want: []string{"168h0m0s max_age", "24h0m0s max_age", "1h0m0s max_age"}, retention: []time.Duration{90 * day, 90 * day, 90 * day},
		},
		"young and steady": {
			age: 10 * time.Hour, maxAge: 90 * day, writes: []writes{{100, 10 * time.Hour, 0}}, fullIn: 40 * time.Hour,
			want: []string{"10h0m0s max_bytes", "1h0m0s max_bytes"}, retention: []time.Duration{50 * time.Hour, 50 * time.Hour},
		},
		"an import just now": {
			age: 30 * day, maxAge: 10 * day, writes: []writes{{100, time.Minute, 0}}, dropped: true,
			want: []string{"1m0s max_bytes"}, retention: []time.Duration{5 * time.Minute}, fullIn: 4 * time.Minute,
		},
		"an import three days ago": {
			age: 30 * day, writes: []writes{{90, 3 * day, 3 * day}, {10, 20 * time.Hour, 2 * time.Hour}}, fullIn: 28 * day,
			want: []string{"168h0m0s max_bytes", "24h0m0s max_bytes", "1h0m0s "}, retention: []time.Duration{35 * day, 50 * day, 0},
		},
		"full within seconds": {
			age: 30 * time.Second, writes: []writes{{750, 30 * time.Second, 0}}, dropped: true,
			want: []string{" max_bytes"}, retention: []time.Duration{20 * time.Second}, fullIn: -1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			now, store, revision := time.UnixMilli(1_800_000_000_000), fsm.NewStore(nil), uint64(0)
			put := func(ago time.Duration, body fsm.Body) {
				data, err := (&fsm.Command{Envelope: fsm.Envelope{Time: now.Add(-ago).UnixMilli()}, Body: body}).Encode()
				if revision++; err != nil {
					t.Fatal(err)
				}
				if result := store.Apply(fsm.LogEntry{Index: revision, Command: data}); result.Err != nil {
					t.Fatal(result.Err)
				}
			}
			scope := fsm.Scope{Organisation: fsm.ID{1}, Project: fsm.ID{2}}
			put(c.age, &fsm.Init{Cluster: fsm.ID{3}, Epoch: fsm.ID{4}, Level: fsm.MaxLevel, CreateOrganisation: fsm.CreateOrganisation{
				Organisation: scope.Organisation, Name: fsm.BootstrapOrganisation, BuiltIn: fsm.ID{5}, Project: scope.Project, ProjectName: "production",
				Key: fsm.ID{6}, KeyName: "root", KeyHash: [32]byte{7},
			}})
			put(c.age, &fsm.SetHistoryLimits{Limits: fsm.HistoryLimits{Bytes: 1 << 20, Age: c.maxAge.Milliseconds()}})
			for _, w := range c.writes {
				for i := range w.count {
					ago := w.from - (w.from-w.till)*time.Duration(i)/time.Duration(w.count)
					put(ago, &fsm.PutPermission{Scope: scope, ID: fsm.ID{8}, Name: "read", Description: fmt.Sprint(strings.Repeat("x", 1000), revision)})
				}
			}
			f := forecastOf(store.State(), now)
			if f.Dropped != c.dropped || len(f.Estimates) != len(c.want) {
				t.Fatalf("got %v", f)
			}
			isNear := func(got, want time.Duration) bool { return (got - want).Abs() <= want*15/100 }
			for i, e := range f.Estimates {
				if !strings.HasSuffix(fmt.Sprint(e.Window.AsDuration(), " ", e.LimitedBy), c.want[i]) || !isNear(e.Retention.AsDuration(), c.retention[i]) ||
					i == 0 && c.fullIn >= 0 && !isNear(e.FullIn.AsDuration(), c.fullIn) {
					t.Errorf("estimate %d is %v, want %q and %s", i, e, c.want[i], c.retention[i])
				}
			}
		})
	}
}
