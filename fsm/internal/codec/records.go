package codec

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"hash"

	"github.com/vmihailenco/msgpack/v5"
)

// A RecordKind is the first byte of a snapshot record. The format is frozen, so only append kinds.
type RecordKind byte

// These are the kinds of records.
const (
	RecordCluster RecordKind = iota + 1
	RecordKey
	RecordOrganisation
	RecordProject    // of the organisation before it
	RecordPermission // of the project before it, like the next two
	RecordRole
	RecordGrant
	RecordRequests // from level 2 on, like the next two
	RecordUpload
	RecordChunk
	RecordHistory // from level 5 on, like the next one
	RecordEntries
	RecordGroup // from level 7 on, like the next one; of the project before it
	RecordMembership
	RecordClosed      // from level 14 on; of the project before it
	RecordStopped     // from level 15 on; of the project before it
	RecordProvider    // from level 16 on, like the next two; of the organisation before it
	RecordProvisioned // of the provider before it, like the next one
	RecordProvisionedMembership
	RecordDeletions // from level 18 on, like the next one; of the project before it
	RecordDeletedGroup
	RecordLinks // from level 19 on, like the next one; of the project before it
	RecordDisplayName
	RecordCursor      // from level 21 on; of the project before it
	RecordRequirement // from level 25 on, like the next two; of the project before it
	RecordResourceStop
	RecordStopCopy
	RecordResourceTypes // from level 26 on, like the next one; of the project before it
	RecordPrincipalName
	RecordMapping                // from level 33 on; of the project before it
	RecordRedirect               // of the mapping before it
	RecordDeployment             // from level 34 on; of the project before it
	RecordDeclaration            // of the deployment before it
	RecordTrailer     RecordKind = 0xff
)

// BlockBytes is the size of the buffers in which snapshots are read and written.
const BlockBytes = 64 << 10

// A RecordWriter writes the records of a snapshot. After an error it writes nothing more.
type RecordWriter struct {
	Out     *bufio.Writer
	Sum     hash.Hash32
	Records uint64
	Buffer  bytes.Buffer
	Encoder *msgpack.Encoder
	Err     error
}

// Record encodes a value with msgpack and writes it.
func (w *RecordWriter) Record(kind RecordKind, v any) {
	if w.Err != nil {
		return
	}
	w.Buffer.Reset()
	w.Err = w.Encoder.Encode(v)
	w.Encoded(kind, w.Buffer.Bytes())
}

// Encoded writes a record that is already encoded.
func (w *RecordWriter) Encoded(kind RecordKind, data []byte) {
	if w.Err != nil {
		return
	}
	head := binary.AppendUvarint(append(w.Out.AvailableBuffer(), byte(kind)), uint64(len(data)))
	if _, w.Err = w.Out.Write(head); w.Err == nil {
		_, w.Err = w.Out.Write(data)
	}
	w.Records++
}

// Flush writes the buffered records.
func (w *RecordWriter) Flush() {
	if w.Err == nil {
		w.Err = w.Out.Flush()
	}
}

// Decoding returns a function that decodes a record and passes it to add.
func Decoding[L, T any](add func(L, *T) error) func(L, []byte) error {
	return func(b L, data []byte) error {
		var r T
		if err := Decode(data, &r); err != nil {
			return err
		}
		return add(b, &r)
	}
}
