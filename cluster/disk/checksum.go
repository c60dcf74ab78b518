package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// Raft has no checksums of its own, and one flipped bit in the kind of an entry makes a
// revoke one that does nothing. So what is stored has a CRC-32C: an entry at the end of its
// extensions, a value behind it. Raft and other nodes never see them. The release before
// reads past them, and writes none: see addChecksums.
const checksumBytes = 4

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)

	// Raft's own names of its values.
	keyCurrentTerm  = []byte("CurrentTerm")
	keyLastVoteTerm = []byte("LastVoteTerm")
	keyLastVoteCand = []byte("LastVoteCand")
	// keyUnchecked has the index to which entries may lack a checksum.
	keyUnchecked = []byte("UncheckedIndex")
	// keyIdentity has the ids of node, cluster and epoch: see checkIdentity.
	keyIdentity = []byte("Identity")
)

// errDamaged marks what was read and is not what was written.
var errDamaged = errors.New("checksum or structure mismatch")

// sealEntry returns an entry as it is stored.
func sealEntry(entry *raft.Log) *raft.Log {
	sealed := *entry
	sealed.Extensions = binary.BigEndian.AppendUint32(slices.Clip(entry.Extensions), entrySum(entry, entry.Extensions))
	return &sealed
}

// entrySum covers all of an entry but when it was appended, which the state does not depend on.
func entrySum(entry *raft.Log, extensions []byte) uint32 {
	header := binary.BigEndian.AppendUint64(make([]byte, 0, 25), entry.Index)
	header = binary.BigEndian.AppendUint64(header, entry.Term)
	header = append(header, byte(entry.Type))
	header = binary.BigEndian.AppendUint64(header, uint64(len(entry.Data)))
	sum := crc32.Update(crc32.Checksum(header, castagnoli), castagnoli, entry.Data)
	return crc32.Update(sum, castagnoli, extensions)
}

// openEntry takes the checksum off an entry that was stored under an index.
func (s *Log) openEntry(index uint64, entry *raft.Log) error {
	own := len(entry.Extensions) - checksumBytes
	switch {
	case entry.Index != index:
	case len(entry.Extensions) == 0 && index <= s.unchecked:
		return nil
	case own >= 0 && binary.BigEndian.Uint32(entry.Extensions[own:]) == entrySum(entry, entry.Extensions[:own]):
		if entry.Extensions = entry.Extensions[:own]; own == 0 {
			entry.Extensions = nil // as Raft gave it
		}
		return nil
	}
	return errDamaged
}

// sealValue returns a value as it is stored. The sum covers the name too.
func sealValue(key, value []byte) []byte {
	sum := crc32.Checksum(slices.Concat(key, value), castagnoli)
	return binary.BigEndian.AppendUint32(slices.Clip(value), sum)
}

// openValue takes the checksum off a value.
func (s *Log) openValue(key, stored []byte) ([]byte, error) {
	if own := len(stored) - checksumBytes; own >= 0 && bytes.Equal(sealValue(key, stored[:own]), stored) {
		return stored[:own], nil
	}
	if s.unsealed {
		return stored, nil
	}
	return nil, fmt.Errorf("%s: %w", key, errDamaged)
}

// load finds out whether the log has checksums, and checks Raft's values. Raft stores its
// term whenever it starts, and before all else: a term without a checksum says that the
// release before was here last.
func (s *Log) load() error {
	term, err := s.bolt.Get(keyCurrentTerm)
	switch {
	case errors.Is(err, raftboltdb.ErrKeyNotFound):
		if last, err := s.LastIndex(); err != nil || last > 0 {
			return errors.Join(err, fmt.Errorf("it has entries but no %s", keyCurrentTerm))
		}
		fallthrough
	case err == nil && len(term) == 8:
		s.unsealed, s.unchecked = true, math.MaxUint64
		return nil
	case err != nil:
		return err
	}
	for _, key := range [][]byte{keyCurrentTerm, keyLastVoteTerm, keyLastVoteCand, keyIdentity} {
		if _, err := s.Get(key); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	_, termErr := s.GetUint64(keyCurrentTerm)
	s.unchecked, err = s.GetUint64(keyUnchecked)
	return errors.Join(termErr, err)
}

// addChecksums makes a new log, or one of the release before, one with checksums. The entries it
// has stay as they are, and no later one may lack a checksum. The term is the last to get
// its own: after a crash all this is done again.
func (s *Log) addChecksums() error {
	if !s.unsealed {
		return nil
	}
	last, err := s.LastIndex()
	if err != nil {
		return err
	}
	if err := errors.Join(s.SetUint64(keyUnchecked, last), s.Set(keyIdentity, nil)); err != nil {
		return err
	}
	none := make([]byte, 8)
	for _, value := range []struct{ key, missing []byte }{{keyLastVoteCand, nil}, {keyLastVoteTerm, none}, {keyCurrentTerm, none}} {
		is, err := s.Get(value.key)
		if errors.Is(err, raftboltdb.ErrKeyNotFound) {
			is, err = value.missing, nil
		}
		if err == nil && value.missing != nil && len(is) != len(value.missing) {
			err = damagedLog(s.path, fmt.Errorf("%s: %w", value.key, errDamaged))
		}
		if err == nil {
			err = s.Set(value.key, is)
		}
		if err != nil {
			return err
		}
	}
	s.unsealed, s.unchecked = false, last
	return nil
}
