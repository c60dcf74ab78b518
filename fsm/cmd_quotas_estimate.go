package fsm

import "github.com/remit-io/remit/index"

// estimateAt returns the formula for Usage.Bytes at a level. Each is frozen, and none is above the one before it for any content, so an
// upgrade never takes an organisation over its quota.
func estimateAt(level uint32) index.Estimate {
	if level < levelOfScopes {
		return index.Uncompressed
	}
	return index.Compressed
}

// setLevel raises the level, and converts the usage if the estimate changes with it.
func (b *batch) setLevel(level uint32) {
	before := b.state.Level
	if estimateAt(level) != estimateAt(before) {
		b.restart(*b.finish(b.state.Revision)) // drafts count with the old estimate
	}
	b.state.Level = level
	b.state.recount(before)
}

// recount converts the usage of all organisations from the estimate of another level to that of the state's.
func (s *State) recount(from uint32) {
	if estimateAt(s.Level) == estimateAt(from) {
		return
	}
	converted := orderedMap[*Organisation]{}.copy()
	for old := range s.organisations.from("") {
		o := recounted(*old, s.Level)
		converted.tree.Load(o.ID.mapKey(), o)
		s.bytes += o.Usage().Bytes - old.Usage().Bytes
	}
	s.organisations = converted
}
