package journal

import (
	"encoding/binary"
	"iter"
)

// Hidden is what a command did that only undo and recoveries need, and events omit.
type Hidden struct {
	Changes  []Change
	Places   [][2]int // for each change, how many visible changes came before it, and the index of its cause plus one, or 0
	NoOps    []NoOp
	Requests Requests
	Settled  int // how many of the changes belong to earlier causes, or to earlier parts of a transaction
}

// A NoOp is a record that a command set to the value that it already had. The history stores only its hash.
type NoOp struct {
	Project ID
	Record
}

// Add appends a change that follows some visible ones.
func (h *Hidden) Add(c Change, visible int) {
	h.Changes, h.Places = append(h.Changes, c), append(h.Places, [2]int{visible})
}

// IsUncaused reports whether there are changes that no cause has claimed yet.
func (h *Hidden) IsUncaused() bool { return h.Settled < len(h.Changes) }

// AddTo stores the hidden changes and the no-ops in an entry.
func (h *Hidden) AddTo(e *Entry) {
	e.hidden = h.Changes
	for _, place := range h.Places {
		e.hiddenPlaces = binary.AppendUvarint(binary.AppendUvarint(e.hiddenPlaces, uint64(place[0])), uint64(place[1]))
	}
	for _, n := range h.NoOps {
		AddNoOps(e, n.Hash(n.Project))
	}
}

// AddNoOps adds the hashes of records to an entry's no-ops.
func AddNoOps(e *Entry, hashes ...uint64) {
	for _, hash := range hashes {
		e.noOps = binary.BigEndian.AppendUint64(e.noOps, hash)
	}
}

// NoOps yields the hashes of the entry's no-ops. StoredEntry.Header includes them.
func (e *Entry) NoOps() iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for rest := e.noOps; len(rest) >= 8 && yield(binary.BigEndian.Uint64(rest)); {
			rest = rest[8:]
		}
	}
}

// Edits yields all changes to stored records in order, each with its cause or nil. Beside Changes, these are the revocations of a deleted
// group's memberships and grants, and the deleted roles and permissions that grants and roles gain or lose.
func (e *Entry) Edits() iter.Seq2[*Change, *Cause] {
	return func(yield func(*Change, *Cause) bool) {
		places, next := e.hiddenPlaces, 0
		for i := 0; i <= len(e.Changes); i++ {
			for ; next < len(e.hidden); next++ {
				at, n := binary.Uvarint(places)
				if n <= 0 || at > uint64(i) {
					break
				}
				var cause *Cause
				nth, m := binary.Uvarint(places[n:])
				if places = places[n+max(m, 0):]; nth > 0 && nth <= uint64(len(e.Causes)) {
					cause = &e.Causes[nth-1]
				}
				if !yield(&e.hidden[next], cause) {
					return
				}
			}
			if i == len(e.Changes) {
				return
			}
			c := &e.Changes[i]
			if c.KeepsGroup() {
				for had := range c.KeptChanges() {
					if !yield(&had, nil) {
						return
					}
				}
			}
			if !yield(c, e.CauseOf(i)) {
				return
			}
		}
	}
}
