package rpc

import (
	"sync"

	"github.com/remit-io/remit/fsm"
)

// Slots limits long-lived calls on this node: all of them, those of an organisation, and those of a key.
type Slots struct {
	Node, Organisation, Key int
	// Full returns the error for a limit, and whose it is.
	Full func(limitAndWhose ...any) error

	mu  sync.Mutex
	all int
	of  map[fsm.ID]int // by organisation, and by key
}

// MaxStreams returns how many long-lived calls take a quarter of a key's memory for requests. More would delay its other calls.
func (m *callMemory) MaxStreams() int { return int(m.Most / 2 / 4 / callOverhead) }

// Len returns the number of calls.
func (s *Slots) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all
}

// Take counts a call until it is done.
func (s *Slots) Take(caller fsm.Caller) (done func(), err error) {
	organisation, key := caller.Organisation.ID, caller.ID() // the call lasts, and must not keep the state of the caller
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.all >= s.Node:
		return nil, s.Full(s.Node, "")
	case s.of[organisation] >= s.Organisation:
		return nil, s.Full(s.Organisation, " of your organisation")
	case s.of[key] >= s.Key:
		return nil, s.Full(s.Key, " of your key")
	}
	s.count(1, organisation, key)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.count(-1, organisation, key)
	}, nil
}

func (s *Slots) count(n int, of ...fsm.ID) {
	if s.of == nil {
		s.of = map[fsm.ID]int{}
	}
	s.all += n
	for _, id := range of {
		if s.of[id] += n; s.of[id] == 0 {
			delete(s.of, id)
		}
	}
}
