package fsm

import (
	"errors"
	"io"
)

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
	last        recordKind
	unindexed   uint64 // the bytes of the latest grants or memberships, whose index is built after the last of them
}

func (g *roomGuard) admit(kind recordKind, size int) error {
	if g.hasRoom == nil {
		return nil
	}
	if kind != g.last {
		g.last, g.unindexed = kind, 0
	}
	if kind == recordGrant || kind == recordMembership {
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
