package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/remit-io/remit/scripts/framework/checker"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/script"
)

// hungAfter is how long a schedule may take on the real clock. It needs a thousandth of that.
const hungAfter = 5 * time.Minute

// A result is an outcome with what only the outside sees.
type result struct {
	outcome
	seed      uint64
	diary     string
	processor time.Duration
}

// run runs one schedule. A worker that panics or hangs is a problem of the schedule, and no error.
func (w *worker) run(ctx context.Context, j job) (result, error) {
	folder, err := os.MkdirTemp(w.folder, "")
	if err != nil {
		return result{}, err
	}
	defer os.RemoveAll(folder)
	text, err := json.Marshal(j)
	if err != nil {
		return result{}, err
	}
	limited, cancel := context.WithTimeout(ctx, hungAfter)
	defer cancel()
	var out, diary bytes.Buffer
	cmd := exec.CommandContext(limited, w.program)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = folder, append([]string{jobVariable + "=" + string(text)}, workerSettings...), &out, &diary
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGQUIT) }, 10*time.Second // it says where it hangs
	err = cmd.Run()
	if ctx.Err() != nil || cmd.ProcessState == nil {
		return result{}, cmp.Or(ctx.Err(), err)
	}
	r := result{seed: j.Seed, diary: diary.String(), processor: cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()}
	if err == nil {
		err = json.Unmarshal(out.Bytes(), &r.outcome)
	}
	if err != nil {
		r.Problem = fmt.Sprintf("the process ended without a verdict (%v) %s", err, lastWords.FindString(r.diary))
	}
	return r, nil
}

var lastWords = regexp.MustCompile(`(?m)^(panic|fatal error|SIGQUIT): .*`)

// A search runs one seed after the other, until one fails.
type search struct {
	first   uint64
	workers int           // at a time
	time    time.Duration // after which no more are begun
	goesOn  bool          // after a failure
}

// A tally sums up a search.
type tally struct {
	failures                 []result // by seed
	schedules                int
	calls, messages          int
	checked                  checkCounts
	guarantees               map[checker.Guarantee]int
	wall, processor, virtual time.Duration
}

func (s search) run(ctx context.Context, w *worker) (tally, error) {
	var mu sync.Mutex
	var begun atomic.Uint64
	t, began := tally{guarantees: map[checker.Guarantee]int{}}, time.Now()
	done := func() bool {
		mu.Lock()
		defer mu.Unlock()
		return time.Since(began) >= s.time || !s.goesOn && len(t.failures) > 0
	}
	_, err := harness.Load{Callers: s.workers, Until: done}.Run(ctx, func(ctx context.Context, _, _ int) error {
		r, err := w.run(ctx, job{Seed: s.first + begun.Add(1) - 1})
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			t.add(r)
		}
		return err
	})
	t.wall = time.Since(began)
	slices.SortFunc(t.failures, func(a, b result) int { return cmp.Compare(a.seed, b.seed) })
	return t, err
}

func (t *tally) add(r result) {
	t.schedules++
	t.calls += r.Calls
	t.messages += r.Messages
	t.checked.Elections += r.Checked.Elections
	t.checked.Terms += r.Checked.Terms
	t.checked.Entries += r.Checked.Entries
	t.processor += r.processor
	t.virtual += r.Virtual
	for guarantee, times := range r.Guarantees {
		t.guarantees[guarantee] += times
	}
	if r.Problem != "" {
		t.failures = append(t.failures, r)
	}
}

func (t tally) String() string {
	n := float64(t.schedules)
	return fmt.Sprintf("%d schedules in %s, %d failed: %.0f in a minute, and %.0f in a minute of processor time\n"+
		"each had %.1f virtual seconds, %.0f calls and %.0f messages on average\nchecked: %s\n"+
		"checked in Raft: %d elections, %d terms, %d applied entries",
		t.schedules, t.wall.Round(time.Second), len(t.failures), n/t.wall.Minutes(), n/t.processor.Minutes(),
		t.virtual.Seconds()/n, float64(t.calls)/n, float64(t.messages)/n, script.Counts(t.guarantees),
		t.checked.Elections, t.checked.Terms, t.checked.Entries)
}
