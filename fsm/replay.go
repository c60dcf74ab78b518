package fsm

import (
	"fmt"
	"iter"
)

// Replay returns the state that log entries would lead to, without publishing it. Unlike Try, it treats them as the log does: a command
// that fails does not end the replay. The entries may be uncommitted, so checks must not be served from the result.
func (s *State) Replay(entries iter.Seq2[LogEntry, error]) (*State, error) {
	b := newBatch(s)
	last := s.Revision
	for entry, err := range entries {
		if err != nil {
			return nil, err
		}
		if entry.Command == nil {
			continue
		}
		c, err := DecodeCommand(entry.Command)
		if err != nil {
			return nil, fmt.Errorf("replay revision %d: %w", entry.Index, err)
		}
		b.apply(c, entry.Index)
		last = entry.Index
	}
	return b.finish(last), nil
}
