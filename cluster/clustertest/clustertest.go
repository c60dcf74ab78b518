// Package clustertest helps to test package cluster and the packages below it. Only tests
// import it.
package clustertest

import (
	"bytes"
	"io/fs"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// Patience is how long a test waits for what must happen.
const Patience = 20 * time.Second

// WaitFor polls for a condition, less often the longer it takes.
func WaitFor(t testing.TB, what string, condition func() bool) {
	t.Helper()
	deadline := time.NewTimer(Patience)
	defer deadline.Stop()
	for pause := time.Millisecond; !condition(); pause = min(pause+pause/4, 25*time.Millisecond) {
		select {
		case <-deadline.C:
			t.Fatalf("waited %s for: %s", Patience, what)
		case <-time.After(pause):
		}
	}
}

// Within judges a claim of speed. Only a quiet machine can, so the bound holds where REMIT_NIGHTLY is set. Elsewhere it may take
// Patience longer.
func Within(t testing.TB, what string, took, bound time.Duration) {
	t.Helper()
	t.Logf("%s: after %s", what, took)
	if os.Getenv("REMIT_NIGHTLY") == "" {
		bound += Patience
	}
	if took > bound {
		t.Errorf("%s: after %s, want %s at most", what, took, bound)
	}
}

// Limits yields time limits that double, up to Patience. It is for a test that waits until a limit has passed, and needs something to
// happen before: if a busy machine has not got that far, the test tries the next limit.
func Limits(first time.Duration) iter.Seq[time.Duration] {
	return func(yield func(time.Duration) bool) {
		for limit := first; limit <= Patience && yield(limit); limit *= 2 {
		}
	}
}

// A Log keeps log lines.
type Log struct {
	mu    sync.Mutex
	lines bytes.Buffer
}

// Logger returns a logger that writes to the log.
func (l *Log) Logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// Write adds lines.
func (l *Log) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lines.Write(b)
}

// String returns all lines.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lines.String()
}

// Count returns how often the words were logged.
func (l *Log) Count(words string) int { return strings.Count(l.String(), words) }

// Take waits until the words are logged, and then forgets all lines.
func (l *Log) Take(t testing.TB, what, words string) {
	t.Helper()
	WaitFor(t, what+": a line with "+words, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		found := strings.Contains(strings.ReplaceAll(l.lines.String(), `\"`, `"`), words)
		if found {
			l.lines.Reset()
		}
		return found
	})
}

// ReadFolder returns the content of all files in a folder, by name.
func ReadFolder(t testing.TB, folder string) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	err := fs.WalkDir(os.DirFS(folder), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[name], err = os.ReadFile(filepath.Join(folder, name))
		}
		return err
	})
	must(t, err)
	return files
}

// WriteFolder makes a folder with these files.
func WriteFolder(t testing.TB, files map[string][]byte) string {
	t.Helper()
	folder := t.TempDir()
	for name, content := range files {
		path := filepath.Join(folder, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, content, 0o600))
	}
	return folder
}

// LimitOpenFiles lets the process have 1,024 files open, until the test ends.
func LimitOpenFiles(t testing.TB) {
	t.Helper()
	var old syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &old))
	limited := old
	limited.Cur = 1024
	must(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limited))
	t.Cleanup(func() {
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &old); err != nil {
			t.Error(err)
		}
	})
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
