package fsm

import (
	"encoding/binary"
	"iter"
)

// levelOfExactUndo is the level from which on the history also has what only undo needs. Events do not show it:
//   - changes to the grants of deleted roles and permissions, which return with them
//   - no-ops: records that a command left as they were, and removals of resources that found nothing
const levelOfExactUndo = 24

// maxNoOps limits the no-ops of one entry. A request can name half as many records.
const maxNoOps = 1 << 16

// HasExactHistory reports whether the cluster's level is high enough for ChangeDeletedGrant and Envelope.Redundant.
func (s *State) HasExactHistory() bool { return s.Level >= levelOfExactUndo }

// hidden is what a command did beside its changes.
type hidden struct {
	changes []Change
	places  [][2]int // for each change, how many visible changes came before it, and the index of its cause plus one, or 0
	noOps   []NoOp
	settled int // how many of the changes belong to earlier causes, or to earlier parts of a transaction
}

// isUncaused reports whether there are changes for the next cause.
func (h *hidden) isUncaused() bool { return h.settled < len(h.changes) }

// A NoOp is a record that a command has set to the value that it had. The history stores only its hash.
type NoOp struct {
	Project ID
	Record
}

func (b *batch) noOp(project ID, r Record) {
	if b.state.HasExactHistory() && len(b.hidden.noOps) < maxNoOps {
		b.hidden.noOps = append(b.hidden.noOps, NoOp{project, r})
	}
}

// grantNoOps is noOp for permissions and roles of a grant.
func (b *batch) grantNoOps(p *projectDraft, principal, pattern string, numbers []number) {
	if !b.state.HasExactHistory() || len(b.hidden.noOps) == maxNoOps {
		return
	}
	for _, id := range p.idsOf(numbers) {
		b.noOp(p.ID, Record{TypeGrant, principal, pattern, id})
	}
}

// hide records a change of a grant for those of the numbers that are deleted and kept.
func (b *batch) hide(p *projectDraft, c Change, numbers []number) {
	c.Grant = Grant{Principal: c.Grant.Principal, URI: c.Grant.URI}
	if b.addDeleted(p, &c.Grant, numbers); c.Grant.HoldsAnything() {
		h := &b.hidden
		h.changes, h.places = append(h.changes, c), append(h.places, [2]int{len(b.changes)})
	}
}

// addDeleted adds those of the numbers to a grant that are deleted and kept. They have no names.
func (b *batch) addDeleted(p *projectDraft, g *Grant, numbers []number) {
	if p.deletions == nil || !b.state.HasExactHistory() {
		return
	}
	for _, n := range numbers {
		if d := p.deletions.of(n); d != nil && n.IsRole() {
			g.Roles = append(g.Roles, &Role{ID: d.ID})
		} else if d != nil {
			g.Permissions = append(g.Permissions, &Permission{ID: d.ID})
		}
	}
}

// addTo puts what is hidden into an entry.
func (h *hidden) addTo(e *Entry) {
	e.hidden = h.changes
	for _, place := range h.places {
		e.hiddenPlaces = binary.AppendUvarint(binary.AppendUvarint(e.hiddenPlaces, uint64(place[0])), uint64(place[1]))
	}
	for _, n := range h.noOps {
		addNoOps(e, n.Hash(n.Project))
	}
}

// NoOps yields the hashes of the records that the entry has set to the values that they had. The header has them, too.
func (e *Entry) NoOps() iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for rest := e.noOps; len(rest) >= 8 && yield(binary.BigEndian.Uint64(rest)); {
			rest = rest[8:]
		}
	}
}

// Edits yields all changes to stored records in order, each with its cause or nil. Beside Changes, these are the revocations of what a
// deleted group had, and the changes to grants of deleted roles and permissions.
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

// NoOps returns what the history would record of a dry run that changed nothing: records, and removals that found nothing.
func (t *Trial) NoOps() (records []NoOp, causes []Cause) {
	if b := t.batch; t.commands == 1 && len(t.changes)+len(b.hidden.changes) == 0 && b.state.HasExactHistory() {
		return b.hidden.noOps, b.causes
	}
	return nil, nil
}

// addNoOps adds the hashes of records to those that an entry has left unchanged.
func addNoOps(e *Entry, hashes ...uint64) {
	for _, hash := range hashes {
		e.noOps = binary.BigEndian.AppendUint64(e.noOps, hash)
	}
}
