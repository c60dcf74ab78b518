package fencing

import (
	"errors"
	"fmt"
	"slices"
)

// ErrHandedOver is the result of every relay on the source of a planned move.
var ErrHandedOver = errors.New("the mapping has been handed over: point the relays at the new database, or run remit sync handover --cancel")

// An Identity tells a database from its copies and its promoted standbys.
type Identity struct {
	Server   string   `json:"server"`
	Database string   `json:"database"`
	Timeline Timeline `json:"timeline"`
}

// An Inventory is what a complete copy has.
type Inventory struct {
	// Entries counts the ledger, and the dirty and withheld records. None of them changes without a relay.
	Entries int64 `json:"entries"`
	// Tables are the mapped ones that have rows.
	Tables []string `json:"tables"`
}

// A Handover lets one copy of a database continue without a load. It is a term in which nothing is delivered, so it holds only while
// remit's cursor names that term. The first relay that continues moves the cursor, and all other copies have diverged from then on.
type Handover struct {
	Term      string    `json:"term"`
	Source    Identity  `json:"source"`
	Inventory Inventory `json:"inventory"`
	// Seal is that of the term's row.
	Seal Seal `json:"seal,omitzero"`
	// IsPublished means that logical replication publishes the source's state.
	IsPublished bool `json:"published,omitempty"`
}

// IsSource reports whether a database is the one that was handed over. isCopy is the result of its Lineage.
//
// A promoted standby counts as the copy, unless the source is published. The move is then to the subscriber, which a failover of the source
// must not rob of the handover.
func (h *Handover) IsSource(actual Identity, isCopy bool) bool {
	if isCopy || actual.Server != h.Source.Server || actual.Database != h.Source.Database {
		return false
	}
	return h.IsPublished || !actual.Timeline.IsAfter(h.Source.Timeline)
}

// IsFor reports whether a database may adopt the handover in its state. That can be nil.
func (h *Handover) IsFor(actual Identity, e Evidence) bool {
	if h == nil || (Cursor{Value: e.Actual.Cursor}).Position().Term != h.Term {
		return false
	}
	if h.IsSource(actual, e.IsCopy) {
		return false
	}
	e.IsCopy = false
	e.Recorded.Server = e.Actual.Server
	e.Recorded.Database = e.Actual.Database
	return e.Verify() == nil
}

// A Target is the state of a copy, which may still be in the making.
type Target struct {
	Inventory Inventory
	// IsSubscriber means that logical replication still writes the mapping's own tables.
	IsSubscriber bool
	// Untracked are the mapped tables whose trigger is missing or disabled.
	Untracked []string
}

// RequireComplete keeps a partial copy from being adopted. Its repair would delete the records of all missing rows.
func (h *Handover) RequireComplete(t Target) error {
	empty := slices.DeleteFunc(slices.Clone(h.Inventory.Tables), func(name string) bool { return slices.Contains(t.Inventory.Tables, name) })
	var why string
	switch {
	case t.IsSubscriber:
		return errors.New("the mapping is being handed over to this database, which still subscribes to its tables: " +
			"drop the subscription once it has caught up")
	case len(t.Untracked) > 0:
		why = "the trigger on " + t.Untracked[0] + " is missing or disabled"
	case len(empty) > 0:
		why = "the table " + empty[0] + " is empty"
	case t.Inventory.Entries != h.Inventory.Entries:
		why = fmt.Sprintf("the mapping's own tables have %d entries instead of %d", t.Inventory.Entries, h.Inventory.Entries)
	default:
		return nil
	}
	return fmt.Errorf("the mapping is being handed over to this database, but %s: complete the copy, or run remit sync confirm", why)
}
