package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"math"
	"sync"

	"github.com/remit-io/remit/fsm/history"
)

// levelOfHistory is the level from which on the state has a history.
const levelOfHistory = 5

// HistoryLimits say how much of the history the cluster keeps. 0 stands for the default.
type HistoryLimits struct {
	Bytes int64 `msgpack:"bytes,omitempty"`
	Age   int64 `msgpack:"age,omitempty"` // in milliseconds; without a limit by default
}

// These are part of level 5, so they never change.
const (
	defaultHistoryBytes = 64 << 20
	minHistoryBytes     = 1 << 20
	minHistoryAge       = 24 * 60 * 60 * 1000
)

// MinHistoryBytes is the lowest size limit that a history can have, and DefaultHistoryBytes the one that it has unless it is changed.
const MinHistoryBytes, DefaultHistoryBytes = minHistoryBytes, defaultHistoryBytes

// SetHistoryLimits replaces the limits of the history.
type SetHistoryLimits struct {
	Limits HistoryLimits `msgpack:"limits"`
}

func (c *SetHistoryLimits) apply(b *batch) Result {
	if err := firstOf(b.requireOperator(), b.requireLevel(levelOfHistory), c.Limits.validate()); err != nil {
		return failed(err)
	}
	if c.Limits != b.state.historyLimits {
		b.changed(Change{Action: Updated, Type: TypeCluster, ID: b.state.Cluster, Content: Content{History: c.Limits}, Before: Content{History: b.state.historyLimits},
			Escalation: c.Limits.areLower(b.state.historyLimits)})
	}
	b.state.historyLimits, b.state.retention.HeldUntil = c.Limits, 0
	b.trimHistory(math.MaxInt)
	return Result{}
}

// areLower reports whether one of the limits is lower than before.
func (l HistoryLimits) areLower(before HistoryLimits) bool {
	return cmp.Or(l.Bytes, defaultHistoryBytes) < cmp.Or(before.Bytes, defaultHistoryBytes) || l.Age != 0 && (before.Age == 0 || l.Age < before.Age)
}

func (l HistoryLimits) validate() *Error {
	switch {
	case l.Bytes != 0 && l.Bytes < minHistoryBytes:
		return historyLimitWrong.with(fmt.Sprint(l.Bytes, " bytes"), fmt.Sprint(minHistoryBytes, " bytes"))
	case l.Age != 0 && l.Age < minHistoryAge:
		return historyLimitWrong.with(fmt.Sprint(l.Age/60_000, " minutes"), "24 hours")
	}
	return nil
}

// HasHistory reports whether the cluster's level is high enough to have a history. If so, envelopes may
// have Reason and OnBehalfOf.
func (s *State) HasHistory() bool { return s.Level >= levelOfHistory }

// RequireHistory returns an error that says what is missing if the cluster has no history yet.
func (s *State) RequireHistory() error { return s.requireLevel(levelOfHistory).orNil() }

// HistoryLimits returns the limits that apply.
func (s *State) HistoryLimits() HistoryLimits {
	return HistoryLimits{cmp.Or(s.historyLimits.Bytes, defaultHistoryBytes), s.historyLimits.Age}
}

// beginHistory begins the history of the state's epoch after a revision.
func (b *batch) beginHistory(after uint64) {
	b.state.history = b.state.history.Begin(history.Position{Epoch: b.state.Epoch, Revision: after})
}

// record adds the last command to the history, if it changed anything or can matter to an undo.
func (b *batch) record(c *Command, changes []Change) {
	kind, isExact := kindOf(c.Body), b.state.HasExactHistory()
	matters := len(b.causes)+len(b.hidden.noOps) > 0 && !(c.Envelope.Redundant && isExact) || c.Envelope.Undo != nil && isExact
	if b.state.Level < levelOfHistory || len(changes)+len(b.hidden.changes) == 0 && !matters || kind.is(notInHistory) {
		return
	}
	if kind == KindEndAccessInProjects {
		kind = KindEndAccess
	}
	e := &Entry{
		Time: c.Envelope.Time, Call: kind, Key: c.Envelope.Key, Peer: c.Envelope.Peer,
		Reason: c.Envelope.Reason, OnBehalfOf: c.Envelope.OnBehalfOf, Operation: c.Envelope.Operation,
		Changes: changes, Causes: b.causes, IsExact: isExact && len(b.causes)+b.kept > 0,
	}
	b.hidden.addTo(e)
	if len(changes) > 0 {
		e.Organisation = changes[len(changes)-1].Organisation
	} else {
		e.Organisation = organisationOf(c.Body)
	}
	if u := c.Envelope.Undo; u != nil {
		if e.Undoes, e.UndoesPartly = u.Revisions, u.Partial; u.Project != nil && isExact {
			e.UndoesIn = *u.Project
			addNoOps(e, u.Idle...)
		}
	}
	if b.caller != nil {
		if e.KeyName = b.caller.Name; b.person != nil {
			e.Person = b.person.Principal
		}
		if b.caller.Organisation != e.Organisation {
			e.KeyOrganisation = b.caller.Organisation
		}
	}
	var encoded []byte
	if b.prepared != nil {
		e.Changes, encoded = nil, b.prepared.encoded
	}
	b.nameProjects(e.Changes)
	b.nameProjects(b.hidden.changes)
	b.entry = append(e.appendTo(b.entry[:0], b.state.Level), encoded...)
	b.state.history = b.state.history.Append(b.revision, e.Time, b.entry)
	// A few at a time: a node whose clock is wrong cannot end the history at once.
	b.trimHistory(2)
	b.indexHistory()
}

// entryBytes is how many bytes changes and causes take in the history, if they are no table. So it adds up over parts of them.
func (b *batch) entryBytes(changes []Change, causes []Cause) int {
	b.nameProjects(changes)
	b.entry = (&Entry{Changes: changes, Causes: causes}).appendTo(b.entry[:0], 0)
	return len(b.entry)
}

func (b *batch) nameProjects(changes []Change) {
	for i := range changes {
		if c := &changes[i]; i > 0 && c.Type == TypeGrant && changes[i-1].Type == TypeGrant && c.Scope == changes[i-1].Scope {
			c.ProjectName = changes[i-1].ProjectName
		} else {
			c.ProjectName = b.projectName(c)
		}
	}
}

// projectName returns the name of a change's project, which may not exist any more.
func (b *batch) projectName(c *Change) string {
	if c.Type == TypeProject {
		return c.Name
	}
	if o, ok := b.organisation(c.Organisation); ok {
		name := projectNameOf(o, c.Project)
		return name
	}
	return ""
}

// HistoryBytes returns how many bytes the history has.
func (s *State) HistoryBytes() int64 { return s.history.Bytes() }

// HistoryBytesOf returns how many bytes the changes of one command take in the history, without who made them and why.
func HistoryBytesOf(changes []Change) int {
	return len((&Entry{Changes: changes}).appendTo(nil, MaxLevel))
}

// HistoryStart returns the position behind which the history is complete.
func (s *State) HistoryStart() (Epoch, uint64) {
	start := s.history.Start()
	return start.Epoch, start.Revision
}

// OldestEntry returns the oldest entry of the history, if there is any.
func (s *State) OldestEntry() (*Entry, bool) {
	if entries, complete := s.HistoryAfter(s.HistoryStart()); complete {
		for e := range entries {
			return e.Read(), true
		}
	}
	return nil, false
}

// A StoredEntry is an entry as the state keeps it.
type StoredEntry struct {
	record history.Record
	marks  [][]byte // of the parts that a search has selected; nil for all changes
}

// Place returns the epoch and revision of the entry.
func (e StoredEntry) Place() (Epoch, uint64) { return e.record.Epoch, e.record.Revision }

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
		entry, err = parseEntry(e.record)
	} else {
		entry, err = e.readNarrowed()
	}
	if err != nil {
		panic(err) // apply wrote it, or the snapshot that had it was checked
	}
	return entry
}

// HistoryAfter yields the entries after a revision, the oldest first. It returns false if the history
// does not have all of them.
func (s *State) HistoryAfter(epoch Epoch, revision uint64) (entries iter.Seq[StoredEntry], complete bool) {
	records, complete := s.history.After(history.Position{Epoch: epoch, Revision: revision})
	if !complete {
		return nil, false
	}
	return stored(records), true
}

// HistoryBefore yields the entries before a revision, the newest first. The zero epoch stands for the
// end of the history. It skips many entries of times before since.
func (s *State) HistoryBefore(epoch Epoch, revision uint64, since int64) iter.Seq[StoredEntry] {
	return stored(s.history.Before(history.Position{Epoch: epoch, Revision: revision}, since))
}

func stored(records iter.Seq[history.Record]) iter.Seq[StoredEntry] {
	return func(yield func(StoredEntry) bool) {
		for r := range records {
			if !yield(StoredEntry{record: r}) {
				return
			}
		}
	}
}

// historyRecord is followed by the entries.
type historyRecord struct {
	Limits   HistoryLimits `msgpack:"limits"`
	Epoch    ID            `msgpack:"epoch"` // the history is complete from this position on
	Revision uint64        `msgpack:"revision"`
	// Retention is there from level 17 on, if it says anything.
	Retention *retention `msgpack:"retention,omitempty"`
}

// entriesRecord is a chunk of the history.
type entriesRecord struct {
	Epoch    ID     `msgpack:"epoch"`
	Revision uint64 `msgpack:"revision"` // the one before its first
	First    int64  `msgpack:"first"`    // the times of its first and of its newest entry
	Last     int64  `msgpack:"last"`
	Entries  []byte `msgpack:"entries"`
}

func (w *snapshotWriter) history(s *State) {
	if s.Level < levelOfHistory {
		return
	}
	start := s.history.Start()
	record := &historyRecord{Limits: s.historyLimits, Epoch: start.Epoch, Revision: start.Revision}
	if r := s.retention; r.HeldFrom != 0 || len(r.Truncated) > 0 {
		record.Retention = &r
	}
	w.record(recordHistory, record)
	for c := range s.history.Chunks() {
		w.record(recordEntries, &entriesRecord{c.Epoch, c.Revision, c.First, c.Last, c.Records})
	}
}

func (b *snapshotLoader) addHistory(r *historyRecord) error {
	switch err := r.Limits.validate(); {
	case b.state.Level < levelOfHistory:
		return fmt.Errorf("level %d does not support history", b.state.Level)
	case b.history != nil:
		return fmt.Errorf("duplicate history record")
	case err != nil:
		return err
	}
	b.history, b.state.historyLimits = r, r.Limits
	if r.Retention != nil {
		b.state.retention = *r.Retention
	}
	return nil
}

func (b *snapshotLoader) addEntries(r *entriesRecord) error {
	if b.history == nil {
		return fmt.Errorf("history entries precede the history record")
	}
	b.entries = append(b.entries, &history.Chunk{
		Position: history.Position{Epoch: r.Epoch, Revision: r.Revision}, First: r.First, Last: r.Last, Records: r.Entries,
	})
	return nil
}

func (b *snapshotLoader) finishHistory() error {
	if b.history == nil {
		return nil
	}
	loaded, err := history.Load(history.Position{Epoch: b.history.Epoch, Revision: b.history.Revision}, b.entries)
	if err != nil {
		return err
	}
	var indexing sync.WaitGroup
	defer indexing.Wait()
	indexing.Go(func() {
		var indexer entryIndexer
		b.state.history = loaded.Indexed(&indexer, &indexer.parts)
	})
	for r := range loaded.Before(history.Position{}, math.MinInt64) {
		if _, err := parseEntry(r); err != nil {
			return fmt.Errorf("the history at revision %d: %w", r.Revision, err)
		}
	}
	return nil
}
