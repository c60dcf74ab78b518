package fsm

import (
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
)

const (
	// MaxBackupBytes limits a backup that is restored through the log. Every node holds it in memory until the
	// commit. State.StartCluster has no limit.
	MaxBackupBytes = 4 << 30
	// MaxChunkBytes limits the part of a backup in one command.
	MaxChunkBytes = 512 << 10
)

// BeginRestore starts the upload of a backup. It replaces an upload that was started before.
type BeginRestore struct {
	ID   ID     `msgpack:"id"`
	Size uint64 `msgpack:"size"`
}

// RestoreChunk adds the next bytes of the backup. Sent again, it changes nothing.
type RestoreChunk struct {
	ID     ID     `msgpack:"id"`
	Offset uint64 `msgpack:"offset"` // how many bytes come before these
	Data   []byte `msgpack:"data"`
}

// CommitRestore replaces the content of the state by the backup's and begins a new epoch. If the
// backup is incomplete or damaged, the restore ends without it.
type CommitRestore struct {
	ID     ID       `msgpack:"id"`
	SHA256 [32]byte `msgpack:"sha256"` // of the whole backup
	Epoch  ID       `msgpack:"epoch"`
	// Time is the time that has come, in Unix milliseconds: what has expired by then does not come back. From level 11 on.
	Time int64 `msgpack:"time,omitempty"`
	// Hold puts the cluster on hold in the same step. From level 34 on.
	Hold bool `msgpack:"hold,omitempty"`
}

// An upload is a backup that is arriving. It never changes: each chunk makes a new upload, which
// shares the earlier chunks.
type upload struct {
	id             ID
	size, received uint64
	last           *chunk
	parser         *backupParser // once all chunks have arrived
}

type chunk struct {
	before *chunk
	data   []byte
}

// Restoring returns the id and size of the backup that is being restored, if there is one, and how
// many of its bytes have arrived.
func (s *State) Restoring() (id ID, size, received uint64, ok bool) {
	if s.upload == nil {
		return ID{}, 0, 0, false
	}
	return s.upload.id, s.upload.size, s.upload.received, true
}

// Parsed returns a channel that is closed when this backup has been parsed. CommitRestore waits for
// that. It is nil while chunks are missing.
func (s *State) Parsed(id ID) <-chan struct{} {
	if s.upload == nil || s.upload.id != id || s.upload.parser == nil {
		return nil
	}
	return s.upload.parser.done
}

// Backup returns the state without the parts that a restore ignores: idempotency records, the
// running sum, an upload and a hold.
func (s *State) Backup() *State {
	backup := *s
	backup.requests, backup.upload, backup.sum = idempotencyRecords{}, nil, 0
	backup.heldSince = 0
	return &backup
}

func (u *upload) bytes() uint64 {
	if u == nil {
		return 0
	}
	return u.received
}

// withChunk returns the upload with one more chunk.
func (u *upload) withChunk(data []byte) *upload {
	next := &upload{u.id, u.size, u.received + uint64(len(data)), &chunk{u.last, data}, nil}
	if next.received == next.size {
		next.parser = &backupParser{done: make(chan struct{}), chunks: next.chunks}
	}
	return next
}

// chunks returns what has arrived, in order.
func (u *upload) chunks() [][]byte {
	var all [][]byte
	for c := u.last; c != nil; c = c.before {
		all = append(all, c.data)
	}
	slices.Reverse(all)
	return all
}

func (c *BeginRestore) apply(b *batch) Result {
	if err := base.FirstOf(b.requireOperator(), b.requireLevel(base.LevelOfClusters)); err != nil {
		return failed(err)
	}
	switch {
	case c.ID == (ID{}):
		return failed(base.BackupIDNotNamed.With())
	case c.Size == 0 || c.Size > MaxBackupBytes:
		return failed(base.BackupSizeWrong.With(c.Size, uint64(MaxBackupBytes)))
	}
	if old := b.state.upload; old == nil || old.id != c.ID || old.size != c.Size || old.received > 0 {
		b.changed(Change{Action: Created, Type: TypeBackup, ID: c.ID})
	}
	b.state.upload = &upload{id: c.ID, size: c.Size}
	return Result{}
}

// uploadOf returns the current upload if it has this id.
func (b *batch) uploadOf(id ID) (*upload, *Error) {
	if err := base.FirstOf(b.requireOperator(), b.requireLevel(base.LevelOfClusters)); err != nil {
		return nil, err
	}
	if u := b.state.upload; u != nil && u.id == id {
		return u, nil
	}
	return nil, base.RestoreEnded.With(id)
}

func (c *RestoreChunk) apply(b *batch) Result {
	u, err := b.uploadOf(c.ID)
	if err != nil {
		return failed(err)
	}
	n := uint64(len(c.Data))
	switch {
	case n == 0 || n > MaxChunkBytes:
		return failed(base.ChunkSizeWrong.With(n, MaxChunkBytes))
	case c.Offset > u.size || n > u.size-c.Offset:
		return failed(base.ChunkBeyondBackup.With(n, c.Offset, u.size))
	case c.Offset+n <= u.received:
		return Result{Received: u.received} // it was another chunk if the SHA-256 does not match at the end
	case c.Offset != u.received:
		return failed(base.ChunkOutOfOrder.With(c.Offset, u.received))
	}
	b.state.upload = u.withChunk(c.Data)
	b.changed(Change{Action: Updated, Type: TypeBackup, ID: c.ID})
	return Result{Received: b.state.upload.received}
}

// apply waits until the backup is parsed. It does not pass on the parser's errors: their words may
// differ between versions, and every node must come to the same result.
func (c *CommitRestore) apply(b *batch) Result {
	u, err := b.uploadOf(c.ID)
	if err != nil {
		return failed(err)
	}
	switch {
	case c.Epoch == (ID{}) || c.Epoch == b.state.Epoch:
		return failed(base.EpochNotNew.With())
	case u.received < u.size:
		// A client that commits too early is rejected before the log, by Try. So this command is the
		// cluster's own and ends a restore that nobody continues.
		return b.abortRestore(base.BackupIncomplete.With(u.received, u.size))
	}
	u.parser.hash()
	b.failsInLog = true // sending more chunks cannot help any more
	switch {
	case u.parser.sum != c.SHA256:
		return b.abortRestore(base.BackupSumWrong.With(hex.EncodeToString(u.parser.sum[:]), hex.EncodeToString(c.SHA256[:])))
	case u.parser.level > b.state.Level:
		return b.abortRestore(base.LevelTooLowOfBackup.With(u.parser.level, b.state.Level))
	}
	backup, damage := u.parser.wait()
	switch {
	case damage != nil:
		return b.abortRestore(base.BackupDamaged.With())
	case !backup.hasValidOperator():
		return b.abortRestore(base.BackupNoOperator.With())
	}
	var trusted [32]byte
	if b.caller != nil {
		trusted = b.caller.Hash
	}
	placesHold := c.Hold && b.state.beginHold(b.time)
	b.restore(backup, c.Epoch, c.Time, trusted)
	b.changed(Change{Action: Restored, Type: TypeBackup, ID: c.ID})
	if placesHold {
		b.changed(b.holdChange())
	}
	return Result{}
}

// abortRestore drops an upload that cannot be restored.
func (b *batch) abortRestore(why *Error) Result {
	aborted := Change{Action: Deleted, Type: TypeBackup, ID: b.state.upload.id}
	b.state.upload = nil
	return Result{Err: why, Changes: []Change{aborted}}
}

// replace takes the backup's content as that of the state. The cluster keeps its id, level,
// limits, hold and idempotency records.
func (b *batch) replace(backup *State, epoch Epoch) {
	state := *backup
	state.Cluster, state.Level, state.Epoch = b.state.Cluster, b.state.Level, epoch
	state.ancestors = backup.lineage(state.Level)
	state.heldSince = b.state.heldSince
	state.recount(backup.Level)
	state.requests, state.upload, state.sum, state.retention = b.state.requests, nil, 0, retention{}
	state.history, state.historyLimits, state.rateLimits = b.state.history.Behind(backup.history), b.state.historyLimits, b.state.rateLimits
	b.restart(state)
	if state.Level >= base.LevelOfHistory {
		b.beginHistory(b.revision - 1)
		b.indexHistory()
	}
}

// expireAllDue removes everything that expires by a time. The history does not list it.
func (b *batch) expireAllDue(by int64) {
	for scope := range b.state.EndingBy(by) {
		o, p, err := b.project(scope)
		for err == nil && p.Expiries().First() != 0 && p.Expiries().First() <= by {
			b.expireDue(o, p, by, base.MaxExpiredAtOnce)
			b.changes = nil
		}
	}
}

// hasValidOperator reports whether at least one cluster key is valid, and does not expire.
func (s *State) hasValidOperator() bool {
	b := newBatch(s)
	return slices.ContainsFunc(s.operators, func(id ID) bool {
		key, ok := b.validKey(id)
		return ok && key.Until == 0
	})
}

type uploadRecord struct {
	ID   ID     `msgpack:"id"`
	Size uint64 `msgpack:"size"`
}

// chunkRecord belongs to the upload before it.
type chunkRecord struct {
	Data []byte `msgpack:"data"`
}

func writeUpload(w *codec.RecordWriter, u *upload) {
	if u == nil {
		return
	}
	w.Record(codec.RecordUpload, &uploadRecord{u.id, u.size})
	for _, data := range u.chunks() {
		w.Record(codec.RecordChunk, &chunkRecord{data})
	}
}

func (b *snapshotLoader) addUpload(r *uploadRecord) error {
	switch {
	case b.state.Level < base.LevelOfClusters:
		return fmt.Errorf("level %d does not support restores", b.state.Level)
	case b.state.upload != nil:
		return fmt.Errorf("duplicate restore record")
	case r.ID == (ID{}) || r.Size == 0 || r.Size > MaxBackupBytes:
		return fmt.Errorf("backup %s has an invalid size of %d bytes", r.ID, r.Size)
	}
	b.state.upload = &upload{id: r.ID, size: r.Size}
	return nil
}

func (b *snapshotLoader) addChunk(r *chunkRecord) error {
	u := b.state.upload
	if u == nil {
		return fmt.Errorf("a chunk precedes its restore record")
	}
	if n := uint64(len(r.Data)); n == 0 || n > MaxChunkBytes || n > u.size-u.received {
		return fmt.Errorf("invalid chunk of %d bytes at offset %d of %d", n, u.received, u.size)
	}
	b.state.upload = u.withChunk(r.Data)
	return nil
}
