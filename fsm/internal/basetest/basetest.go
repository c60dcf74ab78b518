// Package basetest has the helpers that the tests of fsm and of its layers share. It does not import fsm, so unlike fsmtest, the tests
// inside package fsm can use it.
package basetest

import (
	"encoding/hex"
	"os"
	"runtime"
	"strings"
	"testing"
)

// Sized returns the size of a run: the full one where REMIT_NIGHTLY is set.
func Sized[T any](short, full T) T {
	if os.Getenv("REMIT_NIGHTLY") != "" {
		return full
	}
	return short
}

// HeapBytes returns the size of the live heap.
func HeapBytes() uint64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// ReadDump returns the bytes of a golden file, which has the format of hex.Dump.
func ReadDump(t testing.TB, path string) []byte {
	t.Helper()
	dump, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var digits strings.Builder
	for line := range strings.Lines(string(dump)) {
		if len(line) > 60 { // offset, 16 bytes, text
			digits.WriteString(strings.ReplaceAll(line[10:60], " ", ""))
		}
	}
	data, err := hex.DecodeString(digits.String())
	if err != nil {
		t.Fatal(err)
	}
	return data
}
