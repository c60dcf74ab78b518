package fsm

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A snapshot starts with magic, format, level, epoch and revision. Then come the records, in order
// of their keys: [kind][length as uvarint][msgpack map]. A trailer ends it, with the number of
// records and the CRC-32C of everything before.
const (
	snapshotMagic  = "remit-snapshot\n"
	snapshotFormat = 1
	maxRecordBytes = 4 << 20
)

type clusterRecord struct {
	Cluster   ID       `msgpack:"cluster"`
	Secret    [32]byte `msgpack:"secret"`
	Operators []ID     `msgpack:"operators"`
	KeySweep  keySweep `msgpack:"key_sweep"`
	Sum       uint64   `msgpack:"sum,omitempty"` // from level 4 on
	// RateLimits are set from level 6 on, like those of keys and organisations, if there are any.
	RateLimits *RateLimits `msgpack:"rate_limits,omitempty"`
	Ancestors  []Ancestor  `msgpack:"ancestors,omitempty"`  // from level 31 on
	HeldSince  int64       `msgpack:"held_since,omitempty"` // from level 33 on
}

type keyRecord struct {
	ID           ID       `msgpack:"id"`
	Name         string   `msgpack:"name"`
	Hash         [32]byte `msgpack:"hash"`
	Organisation ID       `msgpack:"organisation"`
	Project      string   `msgpack:"project"`
	ProjectID    ID       `msgpack:"project_id"`
	Created      int64    `msgpack:"created"`
	Invalidated  bool     `msgpack:"invalidated"`

	RateLimits *RateLimits `msgpack:"rate_limits,omitempty"`
	Until      int64       `msgpack:"until,omitempty"`  // from level 11 on
	Actor      string      `msgpack:"actor,omitempty"`  // from level 15 on
	Backup     bool        `msgpack:"backup,omitempty"` // from level 27 on

	Unverified  bool                `msgpack:"unverified,omitempty"`  // from level 34 on
	Confinement project.Confinement `msgpack:"confinement,omitempty"` // likewise
}

type trailerRecord struct {
	Records  uint64 `msgpack:"records"`
	Checksum uint32 `msgpack:"checksum"`
}

// WriteSnapshot writes the state. Later commands may be applied at the same time.
func (s *State) WriteSnapshot(w io.Writer) error {
	out := &codec.RecordWriter{Sum: crc32.New(base.Castagnoli)}
	out.Out = bufio.NewWriterSize(io.MultiWriter(w, out.Sum), codec.BlockBytes)
	out.Encoder = msgpack.NewEncoder(&out.Buffer)
	writeHeader(out, s)
	out.Record(codec.RecordCluster, &clusterRecord{
		s.Cluster, s.Secret, s.operators, s.keySweep, s.sum, project.RateLimitsRecord(s.rateLimits), s.ancestors, s.heldSince,
	})
	for k := range s.keys.ids.From("") {
		limits := project.RateLimitsRecord(k.RateLimits)
		out.Record(codec.RecordKey, &keyRecord{
			k.ID, k.Name, k.Hash, k.Organisation, k.Project, k.ProjectID, k.Created, k.Invalidated, limits, k.Until, k.Actor, k.Backup,
			k.Unverified, k.Confinement,
		})
	}
	for o := range s.organisations.From("") {
		project.WriteOrganisation(out, o, s.Level)
	}
	writeRequests(out, &s.requests)
	writeUpload(out, s.upload)
	writeHistory(out, s)
	out.Flush()
	out.Record(codec.RecordTrailer, &trailerRecord{out.Records, out.Sum.Sum32()})
	out.Flush()
	return out.Err
}

func writeHeader(w *codec.RecordWriter, s *State) {
	b := append([]byte(snapshotMagic), snapshotFormat)
	b = binary.BigEndian.AppendUint32(b, s.Level)
	b = append(b, s.Epoch[:]...)
	b = binary.BigEndian.AppendUint64(b, s.Revision)
	_, w.Err = w.Out.Write(b)
}

// ReadSnapshot reads the state that WriteSnapshot wrote. It never returns a part of it. It fails
// with ErrUpgrade if a later version wrote the snapshot.
func ReadSnapshot(r io.Reader) (*State, error) { return readSnapshot(r, roomGuard{}) }

func readSnapshot(r io.Reader, guard roomGuard) (*State, error) {
	in := newSnapshotReader(r)
	b := &snapshotLoader{}
	if err := in.header(&b.state); err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	b.organisations = project.NewLoader(b.state.Level, guard.hasRoom != nil)
	for {
		kind, data, err := in.record()
		if err == nil {
			err = guard.admit(kind, len(data))
		}
		if err != nil {
			return nil, fmt.Errorf("read snapshot: record %d: %w", in.records, err)
		}
		if kind == codec.RecordTrailer {
			// The trailer is compared as bytes, because the checksum does not cover it.
			sum := in.sum.Sum32()
			trailer, err := msgpack.Marshal(&trailerRecord{in.records - 1, sum})
			if err != nil || !bytes.Equal(data, trailer) {
				return nil, fmt.Errorf("read snapshot: the file is corrupt: its trailer does not match %d records with checksum %08x", in.records-1, sum)
			}
			if err := in.end(); err != nil {
				return nil, fmt.Errorf("read snapshot: %w", err)
			}
			return b.finish()
		}
		if err := b.add(kind, data); err != nil {
			return nil, fmt.Errorf("read snapshot: record %d: %w", in.records, err)
		}
	}
}

// CheckSnapshot fails if a snapshot is damaged or cut off. It works for snapshots of later versions
// too, because every version writes the same trailer.
func CheckSnapshot(r io.ReaderAt, size int64) error {
	frame, err := msgpack.Marshal(&trailerRecord{}) // the length does not depend on the values
	if err != nil {
		return err
	}
	head := binary.AppendUvarint([]byte{byte(codec.RecordTrailer)}, uint64(len(frame)))
	end := make([]byte, len(head)+len(frame))
	before := size - int64(len(end))
	if before < 0 {
		return fmt.Errorf("check snapshot: the file is truncated at %d bytes", size)
	}
	sum := crc32.New(base.Castagnoli)
	if _, err := io.Copy(sum, io.NewSectionReader(r, 0, before)); err != nil {
		return fmt.Errorf("check snapshot: %w", err)
	}
	if _, err := io.ReadFull(io.NewSectionReader(r, before, int64(len(end))), end); err != nil {
		return fmt.Errorf("check snapshot: trailer: %w", err)
	}
	var trailer trailerRecord
	if !bytes.HasPrefix(end, head) || msgpack.Unmarshal(end[len(head):], &trailer) != nil {
		return fmt.Errorf("check snapshot: the file is corrupt: it does not end with a trailer")
	}
	if trailer.Checksum != sum.Sum32() {
		return fmt.Errorf("check snapshot: the file is corrupt: its checksum is %08x, but its trailer has %08x", sum.Sum32(), trailer.Checksum)
	}
	return nil
}

// snapshotLevel returns the level of a snapshot, even if this version does not support it. It
// returns 0 if the data is not a snapshot.
func snapshotLevel(r io.Reader) uint32 {
	var s State
	in := newSnapshotReader(r)
	in.header(&s) // reading the snapshot reports the error
	return s.Level
}
