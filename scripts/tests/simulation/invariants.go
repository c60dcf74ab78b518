package main

import (
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"
)

// A member is a node as Raft knows it. Its ID outlasts a restart, but not the loss of its data.
type member struct {
	name string
	id   raft.ServerID
}

// An entry identifies what a node has applied at an index. The zero value stands for the entries that Raft keeps from the
// state machine: no-ops and barriers.
type entry struct {
	term     uint64
	kind     raft.LogType
	checksum uint32
}

func entryOf(log *raft.Log) entry { return entry{log.Term, log.Type, crc32.ChecksumIEEE(log.Data)} }

func (e entry) String() string {
	if e == (entry{}) {
		return "a no-op"
	}
	return fmt.Sprintf("%s %08x of term %d", e.kind, e.checksum, e.term)
}

// invariants checks Raft's safety properties. Each method records a step of a node, and returns the violation if it is one.
type invariants struct {
	leaders map[uint64]member // by term
	terms   map[member]uint64
	entries map[uint64]appliedEntry // by index
	checked checkCounts
}

type appliedEntry struct {
	entry
	by member
}

// checkCounts counts the steps that were checked.
type checkCounts struct{ Elections, Terms, Entries int }

func newInvariants() *invariants {
	return &invariants{leaders: map[uint64]member{}, terms: map[member]uint64{}, entries: map[uint64]appliedEntry{}}
}

// leads checks that a term has one leader.
func (v *invariants) leads(m member, term uint64) error {
	v.checked.Elections++
	if first, ok := v.leaders[term]; ok && first != m {
		return fmt.Errorf("two leaders in term %d: %s and %s", term, first.name, m.name)
	}
	v.leaders[term] = m
	return nil
}

// hasTerm checks that a node's term never decreases.
func (v *invariants) hasTerm(m member, term uint64) error {
	v.checked.Terms++
	if term < v.terms[m] {
		return fmt.Errorf("the term of %s decreases from %d to %d", m.name, v.terms[m], term)
	}
	v.terms[m] = term
	return nil
}

// applies checks that all nodes apply the same entry at an index.
func (v *invariants) applies(m member, index uint64, e entry) error {
	v.checked.Entries++
	first, ok := v.entries[index]
	if !ok {
		v.entries[index] = appliedEntry{e, m}
	} else if first.entry != e {
		return fmt.Errorf("different entries at index %d: %s applied %s, and %s applies %s", index, first.by.name, first.entry, m.name, e)
	}
	return nil
}
