package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"
)

// The most that an attack may cost.
const (
	// strangersMemory is what all callers without a key may add to a node's memory, in
	// MiB: their budget of bytes, and as much again for a collector that has not run yet.
	strangersMemory = 128
	// tenantsMemory is the same for the requests and answers of one tenant.
	tenantsMemory = 512
	// keptMemory is what may be left of them when they are gone: pools keep some buffers
	// for the next calls.
	keptMemory = 16
	// slowdown is how many times the latency of before an honest call's may be meanwhile,
	// and recovered one second later. They are ratios, since machines differ.
	slowdown  = 10
	recovered = 3
)

// atMost returns how long calls may take that took so long before. What is less than a
// slice or two of the scheduler says nothing of the node; the few calls of a short run
// say less.
func (s *scene) atMost(times int, before time.Duration) time.Duration {
	return max(time.Duration(times)*before, time.Duration(s.size(5, 25))*time.Millisecond)
}

// A scene is one attack under way, and what it came to.
type scene struct {
	remit, dir string
	smoke      bool

	nodes  []*node
	sent   string
	effect []effect
}

// An effect is one thing that an attack may harm.
type effect struct {
	what, measured, most string
	ok                   bool
}

// size is how much of something to send: less in a short run.
func (s *scene) size(full, smoke int) int {
	if s.smoke {
		return smoke
	}
	return full
}

// play runs an attack. That a node ended is no error of this program: it is the worst
// that an attack can do, and beside it nothing else counts.
func (s *scene) play(ctx context.Context, one attack) error {
	if err := os.Mkdir(s.dir, 0o700); err != nil {
		return err
	}
	err := one.run(ctx, s)
	for _, n := range s.nodes {
		var dead death
		if err != nil && errors.As(n.settle(), &dead) {
			s.effect, err = nil, nil
			s.judge("the node", dead.Error(), "it lives", false)
		}
		n.Kill()
	}
	return errors.Join(err, os.RemoveAll(s.dir))
}

func (s *scene) judge(what, measured, most string, ok bool) {
	s.effect = append(s.effect, effect{what, measured, most, ok})
}

// memory judges what was added to a node's memory, in MiB.
func (s *scene) memory(what string, got, most int) {
	s.judge(what, fmt.Sprintf("%d MiB", got), fmt.Sprintf("%d MiB", most), got <= most)
}

// calls judges honest calls against those before the attack: none may fail, and their
// p99 may be so many times longer.
func (s *scene) calls(what string, before, now record, times int) {
	most := s.atMost(times, before.At(0.99))
	s.judge(what, fmt.Sprintf("%s; before %s", now, before), fmt.Sprintf("p99 %s, none fails", ms(most)),
		now.Failed == 0 && now.At(0.99) <= most)
}

func (s *scene) broken() bool {
	return slices.ContainsFunc(s.effect, func(e effect) bool { return !e.ok })
}

// report prints the attack's rows of the table.
func (s *scene) report(name string) {
	sent := s.sent
	for _, e := range s.effect {
		verdict := "ok"
		if !e.ok {
			verdict = "**FAILED**"
		}
		fmt.Printf("| %s | %s | %s | %s | %s | %s |\n", name, sent, e.what, e.measured, e.most, verdict)
		name, sent = "", ""
	}
}
