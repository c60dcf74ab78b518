package fsm

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
)

func randomID(r *rand.Rand) (id ID) {
	binary.BigEndian.PutUint64(id[:], r.Uint64())
	binary.BigEndian.PutUint64(id[8:], r.Uint64())
	return id
}

// fullIdempotencyRecords are as full as they can be, with the requests of a few keys.
func fullIdempotencyRecords(r *rand.Rand) idempotencyRecords {
	b := newBatch(&State{Level: base.LevelOfClusters})
	for i := range 2 * base.GenerationSize {
		b.revision = uint64(i)
		b.remember(&Envelope{Key: ID{byte(r.IntN(8)) + 1}, Request: randomID(r), Content: r.Uint64()}, &Result{})
		if i%64 == 0 {
			b = newBatch(b.finish(b.revision))
		}
	}
	return b.state.requests
}

// BenchmarkIdempotency measures remembered requests alone.
func BenchmarkIdempotency(b *testing.B) {
	r := rand.New(rand.NewPCG(3, 3))
	before := basetest.HeapBytes()
	m := fullIdempotencyRecords(r)
	perRequest := float64(basetest.HeapBytes()-before) / float64(m.young.len()+m.old.len())
	state := &State{Level: base.LevelOfClusters, requests: m}
	b.Run("remember", func(b *testing.B) { // in a batch of its own
		envelopes := make([]Envelope, b.N)
		for i := range envelopes {
			envelopes[i] = Envelope{Key: ID{1}, Request: randomID(r)}
		}
		b.ReportAllocs()
		b.ResetTimer()
		s := state
		for i := range envelopes {
			batch := newBatch(s)
			batch.findRepetition(&envelopes[i])
			batch.remember(&envelopes[i], &Result{})
			s = batch.finish(uint64(i))
		}
		b.ReportMetric(perRequest, "B/request")
	})
	b.Run("snapshot", func(b *testing.B) {
		var data bytes.Buffer
		state := &State{Level: base.LevelOfClusters, Revision: 1 << 20, requests: m}
		for b.Loop() {
			data.Reset()
			if err := state.WriteSnapshot(&data); err != nil {
				b.Fatal(err)
			}
			if _, err := ReadSnapshot(bytes.NewReader(data.Bytes())); err != nil {
				b.Fatal(err)
			}
		}
		b.SetBytes(int64(data.Len()))
	})
	b.Run("digest", func(b *testing.B) {
		for b.Loop() {
			state.Digest()
		}
	})
}
