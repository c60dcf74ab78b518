package disk

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// Log is the Raft log and Raft's few durable values (term, vote) in one bbolt file.
//
// What makes it durable is bbolt's own commit, which we leave alone: it writes
// the changed pages to free places, fdatasyncs, writes the meta page that points
// to them, and fdatasyncs again. The order matters. Switching bbolt's syncing off
// and calling Sync once per commit would halve the syncs, but then the kernel may
// write the meta page before the pages it points to, and a power cut in between
// leaves a meta page that points to old content: not only the entries of that
// commit are gone, entries acknowledged long before can be unreadable.
//
// A commit that failed leaves open what is on the disk, and after a failed fsync
// the kernel may have dropped the pages and report success the next time. So the
// first failure is the last write: every later one gets the same error, and
// Config.OnFailure is told so that the node stops. Raft acknowledges nothing that
// StoreLogs did not return nil for.
//
// A commit that does not return is a failure too: Raft's heartbeats do not touch
// the disk, so a leader that waits for its disk for ever stays the leader.
type Log struct {
	bolt     *raftboltdb.BoltStore
	path     string
	cfg      Config
	watchdog *watchdog
	size     *logSize
	recent   recentLog
	// retain calls cut with the lowest index that must stay when the log is cut
	// behind a snapshot; set before there is anything to cut.
	retain func(cut func(lowest uint64) error) error

	// term is the newest that was stored.
	term atomic.Uint64

	unsealed  bool   // there may be values and entries without a checksum: see addChecksums
	unchecked uint64 // the newest entry that may lack one

	mu      sync.Mutex // one commit, with its hook, at a time; bbolt has one writer anyway
	failure atomic.Pointer[error]
}

const (
	// lockTimeout is how long the log is waited for while another program holds it.
	lockTimeout = time.Second
	// defaultHungAfter is how long a write may take if nothing else is said.
	defaultHungAfter = 10 * time.Second
)

func openLog(path string, cfg Config) (*Log, error) {
	var bolt *raftboltdb.BoltStore
	var file *os.File
	err := guard(func() (err error) {
		if err = checkPages(path); err != nil {
			return err
		}
		bolt, err = raftboltdb.New(raftboltdb.Options{
			Path:   path,
			NoSync: cfg.Hooks.NoSync,
			BoltOptions: &bbolt.Options{
				Timeout: lockTimeout,
				// The free list is rebuilt at open: one page less to write at every commit.
				NoFreelistSync: true,
				FreelistType:   bbolt.FreelistMapType,
				OpenFile: func(name string, flag int, perm os.FileMode) (_ *os.File, err error) {
					if cfg.Hooks.OpenFile == nil {
						file, err = os.OpenFile(name, flag, perm)
					} else {
						file, err = cfg.Hooks.OpenFile(name, flag, perm)
					}
					return file, err
				},
			},
		})
		return err
	})
	if err != nil {
		if file != nil {
			// After a panic nobody else does it, and the memory map, which stays, would keep the lock.
			_ = syscall.Flock(int(file.Fd()), syscall.LOCK_UN)
			_ = file.Close()
		}
		return nil, damagedLog(path, err)
	}
	cfg.HungAfter = cmp.Or(cfg.HungAfter, defaultHungAfter)
	s := &Log{bolt: bolt, path: path, cfg: cfg, size: newLogSize(cfg.SnapshotBytes), retain: retainNothing}
	s.watchdog = newWatchdog(cfg.HungAfter, func() {
		_ = s.fail(fmt.Errorf("a write to the Raft log %s has been blocked for %s: check the disk, then restart the node",
			path, cfg.HungAfter))
	})
	if err := guard(s.load); err != nil {
		return nil, errors.Join(damagedLog(path, err), s.close())
	}
	return s, nil
}

// write runs one commit.
func (s *Log) write(commit func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.failed(); err != nil {
		return err
	}
	err := s.watchdog.watch(func() error {
		if s.cfg.Hooks.BeforeCommit != nil {
			s.cfg.Hooks.BeforeCommit()
		}
		return guard(commit)
	})
	if err != nil {
		return s.fail(fmt.Errorf("write to the Raft log failed: %w: check the disk, then restart the node", err))
	}
	// A commit that hung and came to an end after all: the node has ended by then.
	if err := s.failed(); err != nil {
		return err
	}
	if s.cfg.Hooks.AfterCommit != nil {
		s.cfg.Hooks.AfterCommit()
	}
	return nil
}

// fail notes the first failure, and returns it.
func (s *Log) fail(err error) error {
	if s.failure.CompareAndSwap(nil, &err) && s.cfg.OnFailure != nil {
		s.cfg.OnFailure(err)
	}
	return s.failed()
}

// failed returns the first failure.
func (s *Log) failed() error {
	if err := s.failure.Load(); err != nil {
		return *err
	}
	return nil
}

func (s *Log) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

func (s *Log) StoreLogs(entries []*raft.Log) error {
	sealed := make([]*raft.Log, len(entries))
	for i, entry := range entries {
		sealed[i] = sealEntry(entry)
	}
	err := s.write(func() error { return s.bolt.StoreLogs(sealed) })
	if err == nil {
		s.size.add(entries)
		s.recent.add(entries)
	}
	return err
}

// measure notes the size of the entries that the log holds at open.
func (s *Log) measure() error {
	first, err := s.FirstIndex()
	if err != nil || first == 0 {
		return err
	}
	last, err := s.LastIndex()
	if err == nil {
		err = s.GetLog(last, new(raft.Log)) // a damaged index may be years of reading away
	}
	for i := first; i <= last && err == nil; i++ {
		var entry raft.Log
		if err = s.GetLog(i, &entry); err == nil {
			s.size.add([]*raft.Log{&entry})
		} else if errors.Is(err, raft.ErrLogNotFound) {
			err = nil // a snapshot from the leader filled the gap
		}
	}
	return err
}

// deleteStep is how many entries one commit removes: entries to store wait for it.
const deleteStep = 500

// DeleteRange removes entries: from the log's beginning, behind a snapshot, or from
// its end, where they contradict a new leader's. Those at the end go at once: a
// crash must not leave a gap.
func (s *Log) DeleteRange(first, last uint64) error {
	begin, err := s.FirstIndex()
	if err != nil {
		return err
	}
	end, err := s.LastIndex()
	if err != nil {
		return err
	}
	if first <= begin && last < end {
		return s.cutFront(last, s.retain)
	}
	s.recent.remove(first, last)
	s.size.cutEnd(first)
	return s.write(func() error { return s.bolt.DeleteRange(first, last) })
}

func retainNothing(cut func(lowest uint64) error) error { return cut(math.MaxUint64) }

// cutFront removes the entries to an index, except those that retain keeps. It goes in
// steps, so that no write waits for a hundred thousand of them; a crash in between
// leaves entries that the snapshot holds too.
func (s *Log) cutFront(last uint64, retain func(cut func(lowest uint64) error) error) error {
	for more := true; more; {
		err := retain(func(lowest uint64) error {
			first, err := s.FirstIndex()
			if err != nil {
				return err
			}
			to := last
			if lowest <= last {
				to = lowest - min(lowest, 1)
			}
			if more = first > 0 && first <= to; !more {
				return nil
			}
			to = min(to, first+deleteStep-1)
			s.recent.remove(first, to)
			s.size.cutFront(to)
			return s.write(func() error { return s.bolt.DeleteRange(first, to) })
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Log) Set(key, value []byte) error {
	return s.write(func() error { return s.bolt.Set(key, sealValue(key, value)) })
}

// SetUint64 stores a term or a vote. The term never decreases, because the read index relies
// on it. Raft would store an older one if its heartbeat fast path raced with a vote (v1.7.3).
// Zero takes back a bootstrap, before Raft runs.
func (s *Log) SetUint64(key []byte, value uint64) error {
	isTerm := bytes.Equal(key, keyCurrentTerm)
	return s.write(func() error {
		if isTerm && value != 0 && value < s.term.Load() {
			return nil
		}
		err := s.bolt.Set(key, sealValue(key, binary.BigEndian.AppendUint64(nil, value)))
		if isTerm && err == nil {
			s.term.Store(value)
		}
		return err
	})
}

func (s *Log) FirstIndex() (uint64, error) { return s.bolt.FirstIndex() }
func (s *Log) LastIndex() (uint64, error)  { return s.bolt.LastIndex() }

// GetLog reads an entry, if it is as it was written.
func (s *Log) GetLog(index uint64, entry *raft.Log) error {
	if s.recent.get(index, entry) {
		return nil
	}
	err := guard(func() error { return s.bolt.GetLog(index, entry) })
	if errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		return err
	}
	if err == nil {
		err = s.openEntry(index, entry)
	}
	if err != nil {
		return damagedLog(s.path, fmt.Errorf("entry %d: %w", index, err))
	}
	return nil
}

// Get reads a value, if it is as it was written.
func (s *Log) Get(key []byte) ([]byte, error) {
	stored, err := s.bolt.Get(key)
	if err != nil {
		return nil, err
	}
	return s.openValue(key, stored)
}

// GetUint64 returns a term or a vote.
func (s *Log) GetUint64(key []byte) (uint64, error) {
	stored, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	if len(stored) != 8 {
		return 0, fmt.Errorf("%s: %w", key, errDamaged)
	}
	value := binary.BigEndian.Uint64(stored)
	if bytes.Equal(key, keyCurrentTerm) {
		s.term.Store(max(value, s.term.Load()))
	}
	return value, nil
}

// Term is the newest term that was stored.
func (s *Log) Term() uint64 { return s.term.Load() }

// Stalled reports whether a write has been under way for about a fifth of the time after which it hangs, and two seconds at least.
func (s *Log) Stalled() bool { return s.watchdog.isStalled() }

// Committing reports whether a commit is under way that has not hung yet.
func (s *Log) Committing() bool { return s.watchdog.current.Load() != 0 && s.failed() == nil }

// Stalls has a value again and again while that is so.
func (s *Log) Stalls() <-chan struct{} { return s.watchdog.stalls }

// Probe makes a commit that changes nothing, and reports whether that has worked.
func (s *Log) Probe() bool { return !s.Stalled() && s.SetUint64(keyUnchecked, s.unchecked) == nil }

// Grown has a value whenever the log has grown by a good part of SnapshotBytes.
func (s *Log) Grown() <-chan struct{} { return s.size.grown }

// BytesSince is about how many bytes the entries after an index take.
func (s *Log) BytesSince(index uint64) uint64 { return s.size.since(index) }

// CutTo removes the oldest entries, so that the rest takes at most so many bytes. What the
// newest snapshot does not hold stays, and so does what a follower still needs.
func (s *Log) CutTo(bytes uint64) error { return s.cutFront(s.size.newest(bytes)-1, s.retain) }

// ForRaft is the log as Raft is given it.
func (s *Log) ForRaft() interface {
	raft.LogStore
	raft.StableStore
} {
	return &raftLog{Log: s}
}

func (s *Log) close() error {
	s.watchdog.stop()
	return s.bolt.Close()
}
