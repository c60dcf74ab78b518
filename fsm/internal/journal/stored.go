package journal

import (
	"bytes"
	"iter"

	"github.com/remit-io/remit/fsm/history"
	"github.com/remit-io/remit/fsm/internal/base"
)

// HistoryBytesOf returns how many bytes the changes of one command take in the history, without who made them and why.
func HistoryBytesOf(changes []Change) int {
	return len(AppendEntry(&Entry{Changes: changes}, nil, base.MaxLevel))
}

// A StoredEntry is an entry as the state keeps it.
type StoredEntry struct {
	record history.Record
	marks  [][]byte // of the parts that a search has selected; nil for all changes
}

// Place returns the epoch and revision of the entry.
func (e StoredEntry) Place() (base.Epoch, uint64) { return e.record.Epoch, e.record.Revision }

// Organisation returns whose data the entry is about, as Entry has it. It costs nothing.
func (e StoredEntry) Organisation() ID {
	r := fieldReader{rest: e.record.Data}
	if n, _, text := r.next(); n == entryOrganisation {
		return r.id(text)
	}
	return ID{}
}

// Operation returns what the entry belongs to, and whose key made it. It does not read the changes, which can be thousands.
func (e StoredEntry) Operation() (key ID, name string) {
	r := fieldReader{rest: e.record.Data}
	for {
		switch n, _, text := r.next(); n {
		case 0:
			return key, name
		case entryKey:
			key = r.id(text)
		case entryOperation:
			name = string(text)
		}
	}
}

// Header returns what the entry says apart from its changes, which can be thousands.
func (e StoredEntry) Header() *Entry {
	entry, err := parseFields(e.record, false)
	if err != nil {
		panic(err) // as in Read
	}
	return entry
}

// Bytes returns the size of the entry, without the changes that a search has left out.
func (e StoredEntry) Bytes() int {
	if e.marks == nil {
		return len(e.record.Data)
	}
	size := len(e.record.Data) - len(e.table())
	for _, mark := range e.marks {
		_, n := markSize(mark)
		size += n
	}
	return size
}

// Mentions reports whether the entry contains a text, or the 16 bytes of an id. It may be a part of a
// longer one. For principals, use MayName.
func (e StoredEntry) Mentions(text string) bool { return bytes.Contains(e.record.Data, []byte(text)) }

// MayName reports whether the entry can have a change of a principal. A table does not contain each name in full.
func (e StoredEntry) MayName(principal string) bool { return e.table() != nil || e.Mentions(principal) }

// Read returns what the entry says.
func (e StoredEntry) Read() *Entry {
	var entry *Entry
	var err error
	if e.marks == nil {
		entry, err = ParseEntry(e.record)
	} else {
		entry, err = e.readNarrowed()
	}
	if err != nil {
		panic(err) // apply wrote it, or the snapshot that had it was checked
	}
	return entry
}

func StoredEntries(records iter.Seq[history.Record]) iter.Seq[StoredEntry] {
	return base.Mapped(records, func(r history.Record) StoredEntry { return StoredEntry{record: r} })
}
