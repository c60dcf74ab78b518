package fsm

import (
	"crypto/sha256"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
)

// startParsing starts to parse a complete upload when a state with it is published. Parsing takes
// seconds, and apply should not have to wait for it. It stops the parser of an earlier upload that
// is no longer needed.
func (u *upload) startParsing(before *upload, hasRoom RoomFunc) {
	if before != nil && before.parser != nil && (u == nil || u.parser != before.parser) {
		before.parser.abandoned.Store(true)
	}
	if u != nil && u.parser != nil {
		u.parser.start(hasRoom)
	}
}

// LimitParsing makes the store stop parsing an uploaded backup once hasRoom returns false, so that a backup that is too large cannot
// exhaust the node's memory. Results do not depend on it: a node that has to apply the commit anyway parses the backup again. Call it
// before the store is used.
func (s *Store) LimitParsing(hasRoom RoomFunc) { s.hasRoom = hasRoom }

// ParsedBytes returns how much memory the data of an uploaded backup takes, or false if this node had no room to parse it. It returns 0
// until Parsed is closed, and for a backup that is corrupt.
func (s *State) ParsedBytes(id ID) (bytes int64, fits bool) {
	select {
	case <-s.Parsed(id):
	default:
		return 0, true
	}
	p := s.upload.parser
	if p.state == nil {
		return 0, !errors.Is(p.err, ErrNoRoom)
	}
	return p.state.Backup().Bytes(), true
}

// A backupParser reads a backup in the background, once for all states that share it. What apply
// gets from it depends on the backup's bytes alone.
type backupParser struct {
	once      sync.Once
	done      chan struct{}
	abandoned atomic.Bool // the result is not needed any more
	chunks    func() [][]byte

	// These are valid after hash.
	hashOnce sync.Once
	sum      [32]byte
	level    uint32

	// These are valid once done is closed.
	state *State
	err   error

	// These are the result of a second attempt, after the first had no room.
	againOnce  sync.Once
	stateAgain *State
	errAgain   error
}

func (p *backupParser) start(hasRoom RoomFunc) {
	p.once.Do(func() {
		go func() {
			defer close(p.done)
			var hashing sync.WaitGroup
			hashing.Go(p.hash)
			p.state, p.err = ReadSnapshotWithin(p.reader(), hasRoom)
			hashing.Wait()
		}()
	})
}

// hash needs no memory, so a restore can be aborted without parsing the backup.
func (p *backupParser) hash() {
	p.hashOnce.Do(func() {
		hash := sha256.New()
		_, _ = io.Copy(hash, p.reader()) // fails only if nobody wants the sum
		p.sum, p.level = [32]byte(hash.Sum(nil)), snapshotLevel(p.reader())
	})
}

// wait returns the parsed backup, however much memory that takes.
func (p *backupParser) wait() (*State, error) {
	p.start(nil)
	if <-p.done; !errors.Is(p.err, ErrNoRoom) {
		return p.state, p.err
	}
	p.againOnce.Do(func() { p.stateAgain, p.errAgain = ReadSnapshot(p.reader()) })
	return p.stateAgain, p.errAgain
}

var errAbandoned = errors.New("the backup is no longer needed")

func (p *backupParser) reader() io.Reader { return &chunkReader{p, slices.Clone(p.chunks())} }

type chunkReader struct {
	p    *backupParser
	left [][]byte
}

// Read implements io.Reader.
func (r *chunkReader) Read(to []byte) (int, error) {
	switch {
	case r.p.abandoned.Load():
		return 0, errAbandoned
	case len(r.left) == 0:
		return 0, io.EOF
	}
	n := copy(to, r.left[0])
	if r.left[0] = r.left[0][n:]; len(r.left[0]) == 0 {
		r.left = r.left[1:]
	}
	return n, nil
}
