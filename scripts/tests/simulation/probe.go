package main

import (
	"context"
	"io"

	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/scripts/framework/mutant"
	"github.com/remit-io/remit/scripts/tests/simulation/network"
)

// withProbe makes the nodes of a worker start Raft through probe.NewRaft. Like the edits of the runtime, it adds no line or name.
var withProbe = mutant.Edit{
	File: "cluster/node.go",
	Old:  "raft.NewRaft(",
	New: "n.cfg.Network.(interface{ NewRaft(*raft.Config, raft.FSM, raft.LogStore, raft.StableStore, raft.SnapshotStore, raft.Transport) " +
		"(*raft.Raft, error) }).NewRaft(",
}

// A probe reports every term, vote, election and applied entry of one process, synchronously, so that no violation is too brief to
// be seen. It reaches the node as its network.
type probe struct {
	*network.Process
	member
	invariants *invariants
	killed     context.Context // from then on its steps do not count
	fail       func(error)
	announce   func(event)
}

// NewRaft is raft.NewRaft with the probe attached.
func (p *probe) NewRaft(config *raft.Config, fsm raft.FSM, logs raft.LogStore, stable raft.StableStore, snapshots raft.SnapshotStore,
	transport raft.Transport) (*raft.Raft, error) {
	p.id = config.LocalID
	r, err := raft.NewRaft(config, &probedFSM{BatchingFSM: fsm.(raft.BatchingFSM), probe: p}, logs, probedStore{stable, p}, snapshots, transport)
	if err != nil {
		return nil, err
	}
	// Raft calls the filter as it changes its state, whereas a channel would be read later.
	r.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if state, ok := o.Data.(raft.RaftState); ok && state == raft.Leader && p.alive() {
			p.check(p.invariants.leads(p.member, r.CurrentTerm()))
			p.announce(wins)
		}
		return false
	}))
	return r, nil
}

func (p *probe) alive() bool { return p.killed.Err() == nil }

func (p *probe) check(violation error) {
	if violation != nil {
		p.fail(violation)
	}
}

// A probedStore sees terms and votes. Raft stores each term before it adopts it, also the one that it reads at its start.
type probedStore struct {
	raft.StableStore
	*probe
}

func (s probedStore) SetUint64(key []byte, value uint64) error {
	err := s.StableStore.SetUint64(key, value)
	if err == nil && string(key) == "CurrentTerm" && s.alive() {
		before := s.invariants.terms[s.member]
		s.check(s.invariants.hasTerm(s.member, value))
		if value > before {
			s.announce(changesTerm)
		}
	}
	return err
}

func (s probedStore) Set(key, value []byte) error {
	err := s.StableStore.Set(key, value)
	if err == nil && string(key) == "LastVoteCand" && s.alive() {
		if raft.ServerID(value) == s.id { // a node's ID is also its address
			s.announce(campaigns)
		} else {
			s.announce(votes)
		}
	}
	return err
}

// A probedFSM sees the entries that a node applies.
type probedFSM struct {
	raft.BatchingFSM
	*probe
	last uint64 // the index of the last one; 0 if there is none since the start or the last restore
}

func (f *probedFSM) ApplyBatch(logs []*raft.Log) []any {
	for _, log := range logs {
		if !f.alive() {
			break
		}
		for skipped := f.last + 1; f.last > 0 && skipped < log.Index; skipped++ {
			f.check(f.invariants.applies(f.member, skipped, entry{}))
		}
		f.check(f.invariants.applies(f.member, log.Index, entryOf(log)))
		f.last = log.Index
	}
	return f.BatchingFSM.ApplyBatch(logs)
}

func (f *probedFSM) Restore(snapshot io.ReadCloser) error {
	f.last = 0
	return f.BatchingFSM.Restore(snapshot)
}
