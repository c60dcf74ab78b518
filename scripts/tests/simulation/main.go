// Simulation runs whole clusters in one process, with virtual time and a network in memory. A seed decides what clients
// ask, which faults come, and in which order all happens. scripts/tests/README.md says what is real in it and what is not.
//
//	go run ./scripts/tests/simulation -minutes 10           # searches, from a random seed on
//	go run ./scripts/tests/simulation -seed 7               # runs one schedule, and tells what happens
//	go run ./scripts/tests/simulation -broken all           # shows that mistakes which are made on purpose are found
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"time"

	"github.com/remit-io/remit/scripts/framework/script"
)

type options struct {
	search
	one     bool // runs the first seed alone
	broken  string
	profile string
}

func main() {
	workIfAsked()
	var o options
	flag.Uint64Var(&o.first, "seed", 0, "run this schedule; with -minutes, search from it on (default: search from a random one)")
	minutes := flag.Float64("minutes", 0, "how long to search (default 1; with -broken, up to 10 for each mistake)")
	flag.IntVar(&o.workers, "workers", runtime.GOMAXPROCS(0), "how many schedules run at a time")
	flag.BoolVar(&o.goesOn, "go-on", false, "search on after a failure")
	flag.StringVar(&o.broken, "broken", "", "use a build with a mistake: all, or one of "+script.Names(mistakes, mistakeName))
	flag.StringVar(&o.profile, "profile", "", "write a profile of one schedule to this `file`")
	flag.Parse()
	usual := 1.0
	if o.broken != "" { // that search ends at its first failure, and must not miss by bad luck
		usual = 10
	}
	o.one, o.time = o.first != 0 && *minutes == 0, time.Duration(cmp.Or(*minutes, usual)*float64(time.Minute))
	if o.first == 0 {
		o.first = 1 + rand.Uint64N(1e12)
	}
	script.Main("simulation", o.run)
}

func (o options) run(ctx context.Context) error {
	if flag.NArg() > 0 || o.workers < 1 || o.time <= 0 {
		return errors.New("give only flags, and -workers and -minutes above 0")
	}
	if o.broken == "" {
		return o.with(ctx, mistake{}, o.findNothing)
	}
	chosen, err := script.Choose("mistake", o.broken, mistakes, mistakeName)
	for _, m := range chosen {
		err = errors.Join(err, o.with(ctx, m, o.find))
	}
	return err
}

// with builds a worker, and searches with it or runs the one schedule.
func (o options) with(ctx context.Context, m mistake, search func(context.Context, *worker, mistake) error) error {
	w, err := buildWorker(ctx, m.edits...)
	if err != nil {
		return err
	}
	defer w.close()
	if o.one {
		return o.tell(ctx, w)
	}
	return search(ctx, w, m)
}

// tell runs one schedule, and prints its diary.
func (o options) tell(ctx context.Context, w *worker) (err error) {
	j := job{Seed: o.first}
	if o.profile != "" {
		if j.Profile, err = filepath.Abs(o.profile); err != nil {
			return err
		}
	}
	r, err := w.run(ctx, j)
	if err != nil {
		return err
	}
	fmt.Printf("%sseed %d: %d calls, %d messages, trace %016x\n", r.diary, r.seed, r.Calls, r.Messages, r.Trace)
	if r.Problem != "" {
		return errors.New(r.Problem)
	}
	return nil
}

// findNothing searches remit as it is.
func (o options) findNothing(ctx context.Context, w *worker, m mistake) error {
	fmt.Printf("searching from seed %d on, for %s\n", o.first, o.time)
	t, err := o.search.run(ctx, w)
	if t.schedules > 0 {
		fmt.Println(t)
	}
	for _, r := range t.failures {
		err = errors.Join(err, errors.New(r.report(m)))
	}
	return err
}

// A seed is run so many times, and has to show its mistake again so often.
const repetitions, repetitionsNeeded = 10, 9

// find searches a broken build until it fails, and then runs that seed again and again.
func (o options) find(ctx context.Context, w *worker, m mistake) error {
	fmt.Printf("%s: %s\n", m.name, m.about)
	t, err := o.search.run(ctx, w)
	if err != nil {
		return err
	}
	if len(t.failures) == 0 {
		return fmt.Errorf("%s was not found in %d schedules from seed %d on", m.name, t.schedules, o.first)
	}
	first, again := t.failures[0], 0
	for range repetitions {
		r, err := w.run(ctx, job{Seed: first.seed})
		if err != nil {
			return err
		}
		if r.Problem == first.Problem && r.Trace == first.Trace {
			again++
		}
	}
	fmt.Printf("found in %d of %d schedules, after %.1f s (%.1f s of processor time), and again in %d of %d runs\n%s\n\n",
		len(t.failures), t.schedules, t.wall.Seconds(), t.processor.Seconds(), again, repetitions, first.report(m))
	if again < repetitionsNeeded {
		return fmt.Errorf("%s was found again in only %d of %d runs", m.name, again, repetitions)
	}
	return nil
}

// report says what went wrong, and how to see it again.
func (r result) report(m mistake) string {
	command := fmt.Sprint("make simulate SEED=", r.seed)
	if m.name != "" {
		command += " BROKEN=" + m.name
	}
	return fmt.Sprintf("seed %d: %s\nrepeat it: %s", r.seed, r.Problem, command)
}
