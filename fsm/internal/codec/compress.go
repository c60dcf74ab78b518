package codec

import (
	"bytes"
	"cmp"
	"compress/flate"
	"io"
	"sync"
)

// These are reused, since a writer takes a megabyte and a reader 40 KB.
var (
	flateWriters = sync.Pool{New: func() any { w, _ := flate.NewWriter(nil, flate.BestSpeed); return w }}
	flateReaders = sync.Pool{New: func() any { return flate.NewReader(nil) }}
)

// Compress returns what write writes, in the DEFLATE format. Another release of Go may return other bytes.
func Compress(write func(io.Writer) error) ([]byte, error) {
	var compressed bytes.Buffer
	w := flateWriters.Get().(*flate.Writer)
	defer flateWriters.Put(w)
	w.Reset(&compressed)
	err := cmp.Or(write(w), w.Close())
	return compressed.Bytes(), err
}

// MaxStoredBytes is the size limit of a stored block.
const MaxStoredBytes = 1<<16 - 1

// Store returns up to MaxStoredBytes in the DEFLATE format without compressing it: as one final stored block (RFC 1951, section 3.2.4).
func Store(data []byte) []byte {
	n := uint16(len(data))
	return append([]byte{1, byte(n), byte(n >> 8), ^byte(n), ^byte(n >> 8)}, data...)
}

// Decompress is the inverse of Compress. It stops after limit bytes.
func Decompress(compressed []byte, limit int64) ([]byte, error) {
	r := flateReaders.Get().(io.Reader)
	defer flateReaders.Put(r)
	if err := r.(flate.Resetter).Reset(bytes.NewReader(compressed), nil); err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(r, limit))
}
