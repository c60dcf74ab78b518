package base

import (
	"encoding/binary"
	"hash"
	"hash/crc32"
)

// Castagnoli is the CRC-32C table for the checksums of commands and snapshots.
var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A Digest hashes the records of a state.
type Digest struct{ Hash hash.Hash }

// Add hashes a record. Lengths come first, so that different records cannot hash the same bytes.
func (d Digest) Add(kind string, parts ...[]byte) {
	d.part([]byte(kind))
	d.part(Number64(int64(len(parts))))
	for _, p := range parts {
		d.part(p)
	}
}

func (d Digest) part(p []byte) {
	var n [8]byte
	binary.BigEndian.PutUint64(n[:], uint64(len(p)))
	d.Hash.Write(n[:])
	d.Hash.Write(p)
}

// Number64 returns a number as 8 big-endian bytes, for a Digest.
func Number64(n int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }
