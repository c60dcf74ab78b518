package disk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

const (
	retainedSnapshots = 2
	unfinishedSuffix  = ".tmp"
	stateFile         = "state.bin" // of each snapshot, by Raft's name
	// snapshotSyncStep is how much of a snapshot is written before that is synced. The
	// log is on the same disk: its syncs wait for what the kernel has saved up.
	snapshotSyncStep = 1 << 20
)

// Snapshots is the snapshot folder of Raft, with some additions. What a crash or a failure
// left half written is removed. The folder of a snapshot is synced before the snapshot is
// complete, since Raft then cuts the log. The description of a snapshot has a checksum. A
// snapshot that is being written ends when the node closes. Only the owner may read the files.
// Reading a snapshot is a transfer until the reader is closed.
type Snapshots struct {
	*raft.FileSnapshotStore
	ctx           context.Context
	path          string
	log           *slog.Logger
	transfers     *Transfers
	firstIndex    func() (uint64, error) // of the log
	hungAfter     time.Duration          // a write that takes longer is logged
	afterSnapshot func(id string)

	unsealed      bool // the newest was one of the release before
	skipsChecksum atomic.Bool

	mu sync.Mutex // one Create at a time

	completeMu sync.Mutex
	newest     Snapshot // the newest
	lastTerm   uint64   // of its last entry
}

// Snapshot is the log index of a snapshot and its size; zero if there is none.
type Snapshot struct{ Index, Size uint64 }

// openSnapshots opens the snapshots of a data folder. If old is set, the newest may be one of
// the release before, without a checksum. Snapshots that are being written end when ctx does.
func openSnapshots(ctx context.Context, base string, transfers *Transfers, firstIndex func() (uint64, error), old bool, cfg Config) (*Snapshots, error) {
	path := filepath.Join(base, SnapshotFolder)
	if err := makeFolder(path); err != nil {
		return nil, fmt.Errorf("create the snapshot directory: %w", err)
	}
	if err := removeUnfinished(path, nil); err != nil {
		return nil, fmt.Errorf("remove unfinished snapshots: %w", err)
	}
	files, err := raft.NewFileSnapshotStoreWithLogger(base, retainedSnapshots, cfg.RaftLogger)
	if err != nil {
		return nil, fmt.Errorf("open the snapshot directory %s: %w", path, err)
	}
	s := &Snapshots{
		FileSnapshotStore: files, ctx: ctx, path: path, log: cfg.Logger, transfers: transfers, firstIndex: firstIndex,
		hungAfter: cmp.Or(cfg.HungAfter, defaultHungAfter), afterSnapshot: cfg.Hooks.AfterSnapshot,
	}
	if old {
		if s.unsealed, err = s.addChecksum(); err != nil {
			return nil, err
		}
	}
	taken, err := s.List()
	if err != nil {
		return nil, err
	}
	for _, one := range taken {
		s.completed(Snapshot{one.Index, uint64(one.Size)}, one.Term)
	}
	return s, nil
}

// Newest returns the newest snapshot.
func (s *Snapshots) Newest() Snapshot {
	s.completeMu.Lock()
	defer s.completeMu.Unlock()
	return s.newest
}

// LastEntry returns the index and term of the last entry that the newest snapshot holds, or zeros if there is no snapshot.
func (s *Snapshots) LastEntry() (index, term uint64) {
	s.completeMu.Lock()
	defer s.completeMu.Unlock()
	return s.newest.Index, s.lastTerm
}

func (s *Snapshots) completed(one Snapshot, term uint64) {
	s.completeMu.Lock()
	defer s.completeMu.Unlock()
	if one.Index >= s.newest.Index {
		s.newest, s.lastTerm = one, term
	}
}

// Open opens a snapshot. From now on the log keeps what follows it, until the
// reader is closed; a snapshot that the log does not follow is of no use.
func (s *Snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	transfer := s.transfers.begin()
	meta, file, err := s.open(id)
	if err != nil {
		transfer.end()
		return nil, nil, err
	}
	reader := &SnapshotReader{file, transfer}
	if err := s.checkMeta(id, meta); err != nil {
		return nil, nil, errors.Join(err, reader.Close())
	}
	transfer.opened(meta.Index)
	first, err := s.firstIndex()
	if err == nil && first > meta.Index+1 {
		err = fmt.Errorf("snapshot %s ends at entry %d, but the Raft log starts at %d", id, meta.Index, first)
	}
	if err != nil {
		return nil, nil, errors.Join(err, reader.Close())
	}
	return meta, reader, nil
}

// SkipChecksumOnce makes the next Open of the newest snapshot skip Raft's checksum, which takes a pass over the whole file. Call it
// before Raft starts, and only if the state machine verifies what it restores.
func (s *Snapshots) SkipChecksumOnce() { s.skipsChecksum.Store(s.Newest().Index > 0) }

func (s *Snapshots) open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if !s.skipsChecksum.Swap(false) {
		return s.FileSnapshotStore.Open(id)
	}
	meta, err := s.readMeta(id)
	if err != nil {
		return nil, nil, err
	}
	file, err := os.Open(filepath.Join(s.path, id, stateFile))
	return meta, file, err
}

// unfinished names the snapshots that are being written, or were.
func unfinished(path string) ([]string, error) {
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), unfinishedSuffix) {
			names = append(names, entry.Name())
		}
	}
	return names, nil
}

// removeUnfinished removes unfinished snapshots other than those to keep.
func removeUnfinished(path string, keep []string) error {
	names, err := unfinished(path)
	for _, name := range names {
		if !slices.Contains(keep, name) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(path, name)))
		}
	}
	return err
}

// Create starts a snapshot.
func (s *Snapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, transport raft.Transport) (raft.SnapshotSink, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	others, err := unfinished(s.path)
	if err != nil {
		return nil, err
	}
	files, err := s.FileSnapshotStore.Create(version, index, term, configuration, configurationIndex, transport)
	if err != nil {
		return nil, errors.Join(err, removeUnfinished(s.path, others))
	}
	sink := &snapshotSink{SnapshotSink: files, store: s, index: index, term: term}
	sink.watchdog = newWatchdog(s.hungAfter, func() {
		s.log.Error("a snapshot write is blocked: the disk is slow or unresponsive",
			"snapshot", filepath.Join(s.path, files.ID()), "for", s.hungAfter.String())
	})
	// The folder is synced with it: Raft moves a whole one into place.
	if err = s.sealMeta(files.ID() + unfinishedSuffix); err == nil {
		err = sink.restrict()
	}
	if err == nil {
		sink.state, err = os.Open(filepath.Join(sink.folder(), stateFile))
	}
	if err != nil {
		return nil, errors.Join(err, sink.Cancel())
	}
	return sink, nil
}

// removeOld removes old snapshots before another one is complete. The newest of them stays, whatever its state. Raft
// would do so afterwards, but overlooks those whose description it cannot read.
func (s *Snapshots) removeOld(next string) error {
	ids, err := completeSnapshots(s.path)
	if err != nil {
		return err
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { return id == next }) // it may be closed twice
	for _, id := range ids[:max(0, len(ids)-retainedSnapshots+1)] {
		// A missing file is not corruption: an earlier release wrote no checksum, and a crash may have interrupted a removal.
		if _, err := s.verifiedMeta(id); err != nil && !errors.Is(err, os.ErrNotExist) {
			s.log.Warn("removed a corrupt old snapshot: newer ones exist, so no data is lost; check the disk if this recurs",
				"snapshot", filepath.Join(s.path, id), "error", err)
		}
		if err := os.RemoveAll(filepath.Join(s.path, id)); err != nil {
			return fmt.Errorf("remove an old snapshot: %w", err)
		}
	}
	return nil
}

type snapshotSink struct {
	raft.SnapshotSink
	store    *Snapshots
	watchdog *watchdog
	index    uint64
	term     uint64
	size     uint64
	state    *os.File // the file that is written, to sync it
}

// folder is where the snapshot is written.
func (s *snapshotSink) folder() string {
	return filepath.Join(s.store.path, s.ID()+unfinishedSuffix)
}

// restrict leaves the files to their owner.
func (s *snapshotSink) restrict() error {
	if err := os.Chmod(s.folder(), 0o700); err != nil {
		return err
	}
	entries, err := os.ReadDir(s.folder())
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if err := os.Chmod(filepath.Join(s.folder(), entry.Name()), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// Cancel ends the snapshot and removes it, even where what was written cannot be flushed.
func (s *snapshotSink) Cancel() error {
	defer s.release()
	return s.watchdog.watch(func() error {
		return errors.Join(s.SnapshotSink.Cancel(), os.RemoveAll(s.folder()))
	})
}

func (s *snapshotSink) Write(p []byte) (written int, err error) {
	if s.store.ctx.Err() != nil {
		return 0, context.Cause(s.store.ctx)
	}
	err = s.watchdog.watch(func() error {
		if written, err = s.SnapshotSink.Write(p); err != nil {
			return err
		}
		before := s.size
		if s.size += uint64(written); s.size/snapshotSyncStep > before/snapshotSyncStep {
			return s.state.Sync()
		}
		return nil
	})
	return written, err
}

// Close completes the snapshot. One that was cut short by the end of the node is
// cancelled even if its writer took no notice.
func (s *snapshotSink) Close() error {
	if s.store.ctx.Err() != nil {
		return errors.Join(context.Cause(s.store.ctx), s.Cancel())
	}
	defer s.release()
	if err := s.watchdog.watch(s.finish); err != nil {
		return err
	}
	s.store.completed(Snapshot{s.index, s.size}, s.term)
	if s.store.afterSnapshot != nil {
		s.store.afterSnapshot(s.ID())
	}
	return nil
}

// release ends what a snapshot has beside its files.
func (s *snapshotSink) release() {
	s.watchdog.stop()
	if s.state != nil {
		_ = s.state.Close() // only syncs go through it
	}
}

// finish makes the snapshot durable.
func (s *snapshotSink) finish() error {
	err := s.store.removeOld(s.ID())
	if err != nil {
		err = errors.Join(err, s.SnapshotSink.Cancel())
	} else {
		err = s.SnapshotSink.Close()
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(s.folder()))
	}
	return nil
}
