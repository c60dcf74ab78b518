package main

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// A power cut keeps what was flushed. Of the rest, each sector is old or new, and both happen.
func TestPowerCutTearsWhatWasNotFlushed(t *testing.T) {
	const sectors = 64
	image, err := os.Create(filepath.Join(t.TempDir(), "image"))
	if err != nil {
		t.Fatal(err)
	}
	defer image.Close()
	if err := image.Truncate(2 * sectors * sector); err != nil {
		t.Fatal(err)
	}
	flushed, unflushed := bytes.Repeat([]byte{1}, 2*sectors*sector), bytes.Repeat([]byte{2}, sectors*sector)
	seen := map[byte]bool{}
	for range 50 {
		d := &device{image: image, off: make(chan struct{})}
		_, _ = d.Write(t.Context(), nil, flushed, 0)
		_ = d.Fsync(t.Context(), nil, 0)
		_, _ = d.Write(t.Context(), nil, unflushed, 0)
		d.mood.PowerCut = true
		if d.Fsync(t.Context(), nil, 0) == 0 {
			t.Fatal("the flush at which the power is cut has worked")
		}
		d.tear()
		got, err := os.ReadFile(image.Name())
		if err != nil || !bytes.Equal(got[len(unflushed):], flushed[len(unflushed):]) {
			t.Fatalf("what was flushed has changed (%v)", err)
		}
		for piece := range slices.Chunk(got[:len(unflushed)], sector) {
			if seen[piece[0]] = true; bytes.Count(piece, piece[:1]) != sector {
				t.Fatalf("a sector is %v", piece)
			}
		}
	}
	if !seen[1] || !seen[2] || len(seen) != 2 {
		t.Errorf("the sectors had %v", seen)
	}
}
