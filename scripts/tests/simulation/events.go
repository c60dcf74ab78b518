package main

import (
	"slices"
	"time"
)

// An event is a step of a node in an election. Faults wait for events, since chance alone would rarely hit these moments.
type event string

const (
	campaigns   event = "campaigns"
	votes       event = "votes"
	wins        event = "wins"
	changesTerm event = "changes its term"
)

// A waiter waits for an event on one of some machines.
type waiter struct {
	event    event
	machines []*machine
	happened chan *machine
}

func (m *machine) announce(e event) {
	if w := m.waiter; w != nil && w.event == e && slices.Contains(w.machines, m) {
		m.waiter = nil
		w.happened <- m
	}
}

// await returns the first of the machines on which the event happens, before any virtual time has passed since; nil if it does
// not happen within the limit. Only one goroutine may wait at a time.
func (w *world) await(e event, limit time.Duration, machines ...*machine) *machine {
	happened := make(chan *machine, 1)
	w.waiter = &waiter{e, machines, happened}
	select {
	case m := <-happened:
		w.say("%s %s", m, e)
		return m
	case <-time.After(limit):
		w.waiter = nil
		return nil
	}
}
