package harness

import (
	"bytes"
	"context"
	"regexp"
	"strconv"
	"sync/atomic"
	"time"
)

// TraceHeap is what a node's environment needs for a Heap to work.
const TraceHeap = "GODEBUG=gctrace=1"

var gcTrace = regexp.MustCompile(`^gc (\d+) @.* \d+->\d+->(\d+) MB,`)

// A Heap is the stderr of a node whose runtime says after each collection of garbage what
// is still reachable. All other lines go to Log.
type Heap struct {
	Log func(line string)

	rest       []byte // of a line that has not ended
	collection atomic.Pointer[collection]
}

// A collection is one cycle of the node's garbage collector.
type collection struct {
	cycle int
	live  int // MiB that were reachable
}

// Write takes what the node writes.
func (h *Heap) Write(b []byte) (int, error) {
	h.rest = append(h.rest, b...)
	for {
		end := bytes.IndexByte(h.rest, '\n')
		if end < 0 {
			return len(b), nil
		}
		line := string(h.rest[:end])
		h.rest = h.rest[end+1:]
		if match := gcTrace.FindStringSubmatch(line); match != nil {
			cycle, _ := strconv.Atoi(match[1])
			live, _ := strconv.Atoi(match[2])
			h.collection.Store(&collection{cycle, live})
		} else {
			h.Log(line)
		}
	}
}

// cycle returns the number of the newest collection, 0 if there was none.
func (h *Heap) cycle() int {
	if c := h.collection.Load(); c != nil {
		return c.cycle
	}
	return 0
}

// Live makes the node collect its garbage, by sending it work, and returns how many MiB
// are still reachable.
func (h *Heap) Live(ctx context.Context, work func(ctx context.Context) error) (int, error) {
	// The first collection from now on may have begun earlier, and pools let go of their
	// buffers in the second one after that.
	first := h.cycle()
	for i := range 3 {
		// The work may fill a large heap slowly, but Go starts a collection at least every two minutes.
		err := Until(ctx, 3*time.Minute, 0, "the node has collected no garbage", func() (bool, error) {
			if h.cycle() > first+i {
				return true, nil
			}
			return false, work(ctx)
		})
		if err != nil {
			return 0, err
		}
	}
	return h.collection.Load().live, nil
}
