package disk

import (
	"bytes"
	"errors"
	"runtime"

	"github.com/hashicorp/raft"
	bolterrors "go.etcd.io/bbolt/errors"
)

// raftLog is the store that Raft is given. Raft panics where it cannot store its term or
// read an entry that is to be applied (v1.7.3), and asks for ever for one that it cannot send.
// Here the node fails, which says why, and Raft's goroutine ends as if Raft had.
type raftLog struct {
	*Log
	voteTerm uint64 // of the vote that Raft is storing
}

// SetUint64 stores the current term. It holds back the term of a vote until Set has stored the candidate.
func (s *raftLog) SetUint64(key []byte, value uint64) error {
	if bytes.Equal(key, keyLastVoteTerm) {
		s.voteTerm = value
	} else if err := s.Log.SetUint64(key, value); err != nil {
		runtime.Goexit()
	}
	return nil
}

// Set stores the candidate of a vote, and then its term. Raft uses the opposite order (hashicorp/raft#661), so a crash in between would
// give the previous candidate a vote in the new term, whatever its log lacks. In this order, a crash only changes the vote of a past term.
func (s *raftLog) Set(key, value []byte) error {
	if err := s.Log.Set(key, value); err != nil || !bytes.Equal(key, keyLastVoteCand) {
		return err
	}
	return s.Log.SetUint64(keyLastVoteTerm, s.voteTerm)
}

func (s *raftLog) GetLog(index uint64, entry *raft.Log) error {
	err := s.Log.GetLog(index, entry)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) && !errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		_ = s.fail(err)
		runtime.Goexit()
	}
	return err
}

func (s *raftLog) GetUint64(key []byte) (uint64, error) {
	value, err := s.Log.GetUint64(key)
	if err != nil {
		_ = s.fail(damagedLog(s.path, err))
	}
	return value, err
}

func (s *raftLog) Get(key []byte) ([]byte, error) {
	value, err := s.Log.Get(key)
	if err != nil {
		_ = s.fail(damagedLog(s.path, err))
	}
	return value, err
}
