package disk

import (
	"errors"
	"fmt"
	"runtime/debug"
	"syscall"

	bolterrors "go.etcd.io/bbolt/errors"
)

// damageAdvice ends the errors about a folder that is damaged or lacks part of its data.
const damageAdvice = "if the cluster has other nodes, delete this data directory and rejoin the node; " +
	"if this was the only node, start it with an empty directory and restore a backup (remit snapshot restore)"

// panicError is a panic that guard caught.
type panicError struct{ value any }

func (e *panicError) Error() string { return fmt.Sprint(e.value) }

// guard runs f and returns a panic in it as an error: bbolt and Raft panic on much
// of what they cannot read, and a page that a truncated file no longer has is a
// memory fault, since bbolt maps the file. What happens on goroutines that f
// starts is out of reach.
func guard(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if value := recover(); value != nil {
			err = &panicError{value}
		}
	}()
	return f()
}

// damagedLog says what an error of opening the log means. Errors that are not the
// operating system's are bbolt's about the content.
func damagedLog(path string, err error) error {
	if errors.Is(err, bolterrors.ErrTimeout) {
		return fmt.Errorf("the Raft log %s is locked by another process: stop that process, or choose another data directory", path)
	}
	if _, ok := errors.AsType[syscall.Errno](err); ok {
		return fmt.Errorf("read the Raft log %s: %w", path, err)
	}
	return fmt.Errorf("the Raft log %s is corrupt (%w): %s", path, err, damageAdvice)
}

// damagedSnapshot says what an error of reading the newest snapshot means.
func damagedSnapshot(path string, err error) error {
	if errno, ok := errors.AsType[syscall.Errno](err); ok && errno != syscall.ENOENT && errno != syscall.EIO { // such as a file of another user
		return fmt.Errorf("read the latest snapshot %s: %w", path, err)
	}
	return fmt.Errorf("the latest snapshot %s is corrupt (%w): %s", path, err, damageAdvice)
}

// Damaged says what an error of reading the log and the snapshots means.
func (s *Storage) Damaged(err error) error {
	return fmt.Errorf("data directory %s: the Raft log (%s) or the snapshots (%s) are corrupt (%w): %s", s.folder.path, LogFile, SnapshotFolder, err, damageAdvice)
}
