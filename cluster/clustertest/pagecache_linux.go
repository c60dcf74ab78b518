package clustertest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// DirtyPages returns how many pages of a file the kernel has in memory and not yet on the disk.
func DirtyPages(path string) (uint64, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	var stat unix.Cachestat_t
	if err := unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{}, &stat, 0); err != nil { // an empty range is the whole file
		return 0, fmt.Errorf("cachestat %s: %w", path, err)
	}
	return stat.Dirty + stat.Writeback, nil
}

// KernelTellsDirtyPages reports whether kernel and file system tell written pages from synced ones.
func KernelTellsDirtyPages(t testing.TB) bool {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "probe"))
	must(t, err)
	defer f.Close()
	_, err = f.Write(make([]byte, 1<<16))
	must(t, err)
	written, err := DirtyPages(f.Name())
	if errors.Is(err, syscall.ENOSYS) || errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.EOPNOTSUPP) {
		return false
	}
	must(t, err)
	must(t, f.Sync())
	synced, err := DirtyPages(f.Name())
	must(t, err)
	return written > 0 && synced == 0
}

// SyncData is fdatasync, which is what the log is synced with.
func SyncData(f *os.File) error { return syscall.Fdatasync(int(f.Fd())) }
