package fsm

import (
	"encoding/binary"
	"hash/crc32"
	"sync"

	"github.com/remit-io/remit/fsm/internal/base"
)

// Sum returns the running sum of all commands and their results. If two nodes applied different
// commands, or got different results, their sums differ at every later revision. It detects damage,
// not attacks.
//
// The sum starts again where all nodes have the same data: at the first command of level 4, and
// when a backup is restored. Below level 4 it is 0.
func (s *State) Sum() uint64 { return s.sum }

// addToSum adds the last command and its result. Level 4 fixes what goes into the sum, so never
// change it.
func (b *batch) addToSum(data []byte, c *Command, r *Result) {
	if b.state.Level < base.LevelOfSums {
		return
	}
	// The command ends with its CRC-32C, which DecodeCommand has checked.
	command := uint64(crc32.ChecksumIEEE(data))<<32 | uint64(binary.BigEndian.Uint32(data[len(data)-checksumBytes:]))
	outcome := uint64(0)
	if r.Err != nil {
		outcome = uint64(r.Err.Code)
	}
	if r.Repeated {
		outcome |= 1 << 8
	}
	var usage Usage // of the command's organisation
	if scope, ok := scopeOf(c.Body); ok {
		usage = b.usageOf(scope.Organisation)
	} else if t, ok := c.Body.(*Transaction); ok {
		usage = b.usageOf(t.organisation())
	}
	id := r.id()
	for _, word := range [...]uint64{
		b.revision, command, outcome, binary.BigEndian.Uint64(id[:8]), binary.BigEndian.Uint64(id[8:]),
		uint64(usage.Grants), uint64(usage.Bytes), uint64(usage.Keys), uint64(usage.Projects),
	} {
		b.state.sum = mix(b.state.sum ^ word)
	}
}

// usageOf returns the usage of an organisation with the changes of this batch.
func (b *batch) usageOf(organisation ID) Usage {
	if o, ok := b.drafts[organisation]; ok {
		return o.Usage()
	}
	if o, ok := b.state.Organisation(organisation); ok {
		return o.Usage()
	}
	return Usage{}
}

// mix is the last step of SplitMix64. It maps different numbers to different numbers. So sums that
// differ stay different when the same is added to both.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// SumInterval is the distance between the revisions whose sums a store keeps.
const SumInterval = 256

// pastSums holds the sums at the newest multiples of SumInterval. Only Raft's goroutine writes to
// it.
type pastSums struct {
	mu   sync.Mutex
	ring [1024]pastSum
}

type pastSum struct {
	epoch         Epoch
	revision, sum uint64
}

// SumAt returns the running sum as of a revision. The store has it for the newest revision and for
// the newest 1,024 multiples of SumInterval. The log entry at the revision need not be a command.
//
// Compare sums only within one epoch. SumAt returns false for a revision that this node does not
// know: one of the future, of another epoch, from before level 4, or one that it skipped by loading
// a snapshot.
func (s *Store) SumAt(revision uint64) (sum uint64, ok bool) {
	state := s.State()
	if state.Level < base.LevelOfSums || revision > state.Revision {
		return 0, false
	}
	if revision == state.Revision {
		return state.sum, true
	}
	s.sums.mu.Lock()
	defer s.sums.mu.Unlock()
	past := s.sums.ring[revision/SumInterval%uint64(len(s.sums.ring))]
	return past.sum, past.revision == revision && past.epoch == state.Epoch
}

// add stores the sum from before the log entry at this index, if a multiple of SumInterval lies
// between the last command and the entry.
func (p *pastSums) add(b *batch, index uint64) {
	revision := (index - 1) / SumInterval * SumInterval
	if b.state.Level < base.LevelOfSums || revision < max(b.revision, b.state.Revision) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ring[revision/SumInterval%uint64(len(p.ring))] = pastSum{b.state.Epoch, revision, b.state.sum}
}

// forget drops all sums, because the next state does not follow from the last one.
func (p *pastSums) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.ring[:])
}
