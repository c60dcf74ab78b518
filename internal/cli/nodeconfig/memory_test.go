package nodeconfig

import (
	"log/slog"
	"runtime/debug"
	"testing"
)

// Without --memory-limit the least limit that is known counts, and the garbage
// collector keeps below it.
func TestLimitMemory(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	t.Cleanup(func() { debug.SetMemoryLimit(before) })
	logger := slog.New(slog.DiscardHandler)
	debug.SetMemoryLimit(120 << 20) // as GOMEMLIMIT does
	for range 2 {
		if got := LimitMemory(0, logger); got != 120<<20 {
			t.Errorf("the limit is %d", got)
		}
	}
	if got := LimitMemory(1200<<20, logger); got != 1200<<20 {
		t.Errorf("the limit given is %d", got)
	}
	if got := debug.SetMemoryLimit(-1); got != 1000<<20 {
		t.Errorf("the collector's limit is %d", got)
	}
}
