package harness

import (
	"slices"
	"testing"
)

// TestHeapReadsTheTrace feeds a Heap pieces that end anywhere, as a pipe does.
func TestHeapReadsTheTrace(t *testing.T) {
	var logged []string
	h := &Heap{Log: func(line string) { logged = append(logged, line) }}
	text := "level=WARN msg=one\n" +
		"gc 7 @12.3s 1%: 0.01+2.0+0.02 ms clock, 0.02+0/1/2+0.04 ms cpu, 30->31->17 MB, 34 MB goal, 0 MB stacks, 0 MB globals, 2 P\n" +
		"gc is what this line is about, and no trace\n"
	for piece := range slices.Chunk([]byte(text), 5) {
		if n, err := h.Write(piece); n != len(piece) || err != nil {
			t.Fatalf("wrote %d of %d bytes: %v", n, len(piece), err)
		}
	}
	if got := *h.collection.Load(); got != (collection{cycle: 7, live: 17}) {
		t.Errorf("the newest collection is %+v", got)
	}
	if want := []string{"level=WARN msg=one", "gc is what this line is about, and no trace"}; !slices.Equal(logged, want) {
		t.Errorf("logged %q, want %q", logged, want)
	}
}
