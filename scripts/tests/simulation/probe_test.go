package main

import (
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// soloNodes are clusters of one node each that the invariants take for one cluster, so that they can violate them.
type soloNodes struct {
	*testing.T
	invariants *invariants
	violations []string
	events     []event
}

// start starts a node without data, and waits until it leads.
func (s *soloNodes) start(id raft.ServerID) *raft.Raft {
	p := &probe{
		member: member{name: string(id)}, invariants: s.invariants, killed: s.Context(),
		fail:     func(err error) { s.violations = append(s.violations, err.Error()) },
		announce: func(e event) { s.events = append(s.events, e) },
	}
	config, store := raft.DefaultConfig(), raft.NewInmemStore()
	config.LocalID, config.LogOutput = id, io.Discard
	address, transport := raft.NewInmemTransport(raft.ServerAddress(id))
	r, err := p.NewRaft(config, idleFSM{}, store, store, raft.NewInmemSnapshotStore(), transport)
	s.must(err)
	s.Cleanup(func() { s.must(r.Shutdown().Error()) })
	s.must(r.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: id, Address: address}}}).Error())
	time.Sleep(electionTime)
	return r
}

func (s *soloNodes) apply(r *raft.Raft, commands ...string) {
	for _, command := range commands {
		s.must(r.Apply([]byte(command), 0).Error())
	}
}

func (s *soloNodes) must(err error) {
	if err != nil {
		s.Fatal(err)
	}
}

type idleFSM struct{ raft.FSM }

func (idleFSM) ApplyBatch(logs []*raft.Log) []any { return make([]any, len(logs)) }

func TestProbe_Violations(t *testing.T) {
	for want, violate := range map[string]func(*soloNodes){
		"two leaders in term 2: a and b":      func(s *soloNodes) { s.start("a"); s.start("b") },
		"the term of a decreases from 2 to 0": func(s *soloNodes) { s.start("a"); s.start("a") },
		"different entries at index 4: a applied LogCommand": func(s *soloNodes) {
			s.apply(s.start("a"), "same", "grant")
			s.apply(s.start("b"), "same", "revoke")
		},
		"different entries at index 3: a applied a no-op": func(s *soloNodes) {
			a := s.start("a")
			s.must(a.Barrier(0).Error())
			s.apply(a, "grant")
			s.apply(s.start("b"), "grant")
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &soloNodes{T: t, invariants: newInvariants()}
			violate(s)
			if got := strings.Join(s.violations, "\n"); !strings.Contains(got, want) {
				t.Errorf("want %q, got:\n%s", want, got)
			}
		})
	}
}

func TestProbe_Events(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &soloNodes{T: t, invariants: newInvariants()}
		s.apply(s.start("a"), "grant")
		if want := []event{changesTerm, changesTerm, campaigns, wins}; !slices.Equal(s.events, want) || len(s.violations) > 0 {
			t.Errorf("events %q, want %q; violations %q", s.events, want, s.violations)
		}
	})
}
