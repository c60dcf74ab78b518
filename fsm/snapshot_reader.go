package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
)

// A snapshotReader splits a snapshot into records. It reads and checksums whole blocks, since most records are too small to repay a call.
type snapshotReader struct {
	r       io.Reader
	sum     hash.Hash32 // of all before the buffer; after the trailer was read, of all before that
	records uint64
	buffer  []byte
	next    int // the offset in the buffer of what was not returned yet
}

func newSnapshotReader(r io.Reader) *snapshotReader {
	return &snapshotReader{r: r, sum: crc32.New(base.Castagnoli), buffer: make([]byte, 0, codec.BlockBytes)}
}

// fill makes sure that the buffer has so many bytes behind next.
func (r *snapshotReader) fill(n int) error {
	if len(r.buffer)-r.next >= n {
		return nil
	}
	r.discard()
	r.buffer = slices.Grow(r.buffer, n-len(r.buffer))
	read, err := io.ReadAtLeast(r.r, r.buffer[len(r.buffer):cap(r.buffer)], n-len(r.buffer))
	if r.buffer = r.buffer[:len(r.buffer)+read]; err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// discard moves what was returned from the buffer to the checksum.
func (r *snapshotReader) discard() {
	r.sum.Write(r.buffer[:r.next])
	r.buffer, r.next = r.buffer[:copy(r.buffer, r.buffer[r.next:])], 0
}

func (r *snapshotReader) header(s *State) error {
	const size = len(snapshotMagic) + 1 + 4 + 16 + 8
	if err := r.fill(size); err != nil {
		return err
	}
	b := r.buffer[:size]
	r.next = size
	rest := b[len(snapshotMagic):]
	if string(b[:len(snapshotMagic)]) != snapshotMagic {
		return fmt.Errorf("this is not a remit snapshot")
	}
	if rest[0] != snapshotFormat {
		return fmt.Errorf("unknown snapshot format %d: %w", rest[0], ErrUpgrade)
	}
	if s.Level = binary.BigEndian.Uint32(rest[1:]); s.Level > MaxLevel {
		return fmt.Errorf("the snapshot requires level %d, but the highest supported is %d: %w", s.Level, MaxLevel, ErrUpgrade)
	}
	copy(s.Epoch[:], rest[5:])
	s.Revision = binary.BigEndian.Uint64(rest[21:])
	return nil
}

// record returns the next record. Its data is valid until the next call.
func (r *snapshotReader) record() (codec.RecordKind, []byte, error) {
	r.records++
	if err := r.fill(1 + binary.MaxVarintLen64); err != nil { // even the trailer is longer
		return 0, nil, err
	}
	kind := codec.RecordKind(r.buffer[r.next])
	n, size := binary.Uvarint(r.buffer[r.next+1:])
	if size <= 0 || size > 1 && r.buffer[r.next+size] == 0 {
		return 0, nil, fmt.Errorf("invalid length")
	}
	if n > maxRecordBytes {
		return 0, nil, fmt.Errorf("%d bytes exceeds the limit of %d", n, maxRecordBytes)
	}
	if kind == codec.RecordTrailer {
		r.discard()
	}
	if err := r.fill(1 + size + int(n)); err != nil {
		return 0, nil, err
	}
	start := r.next + 1 + size
	r.next = start + int(n)
	return kind, r.buffer[start:r.next:r.next], nil
}

// end fails if anything follows the trailer.
func (r *snapshotReader) end() error {
	if r.next == len(r.buffer) {
		if _, err := io.ReadFull(r.r, make([]byte, 1)); err == io.EOF {
			return nil
		} else if err != nil {
			return fmt.Errorf("after the trailer: %w", err)
		}
	}
	return fmt.Errorf("unexpected data after the trailer")
}

// ErrNoRoom is why ReadSnapshotWithin has stopped.
var ErrNoRoom = errors.New("there is not enough memory")

// A RoomFunc reports whether the process has memory to go on loading a snapshot. The loader will need pending bytes more for what it has
// read already, and cannot be stopped while it allocates them.
type RoomFunc func(pending uint64) bool

// ReadSnapshotWithin is ReadSnapshot, but fails with ErrNoRoom once hasRoom returns false. A nil hasRoom always has room.
func ReadSnapshotWithin(r io.Reader, hasRoom RoomFunc) (*State, error) {
	return readSnapshot(r, roomGuard{hasRoom: hasRoom})
}

const (
	// unguardedBytes is how much of a snapshot every node has room for.
	unguardedBytes = 1 << 20
	// guardStep is how many bytes are read between two questions.
	guardStep = 64 << 10
)

// A roomGuard asks for room as records are read.
type roomGuard struct {
	hasRoom     RoomFunc
	read, asked uint64
	last        codec.RecordKind
	unindexed   uint64 // the bytes of the latest grants or memberships, whose index is built after the last of them
}

func (g *roomGuard) admit(kind codec.RecordKind, size int) error {
	if g.hasRoom == nil {
		return nil
	}
	if kind != g.last {
		g.last, g.unindexed = kind, 0
	}
	if kind == codec.RecordGrant || kind == codec.RecordMembership {
		g.unindexed += uint64(size)
	}
	if g.read += uint64(size); g.read < unguardedBytes || g.read-g.asked < guardStep {
		return nil
	}
	// With the memory for sorting, an index takes about one and a half times as much as its records.
	if g.asked = g.read; !g.hasRoom(g.unindexed * 3 / 2) {
		return ErrNoRoom
	}
	return nil
}
