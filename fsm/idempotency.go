package fsm

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/index"
)

// An Outcome is what the first command with a request id led to.
type Outcome struct {
	Err      *Error // if it failed
	ID       ID     // of the record that it created or changed; zero if none
	Content  uint64 // Envelope.Content of the first command
	Revision uint64 // of the first command
}

// Remembered returns the outcome of the request with this id from this key, if it is among the
// newest. Errors that tell the client to retry are not remembered. Nor are commands of the cluster
// itself.
func (s *State) Remembered(key, request ID) (Outcome, bool) { return s.requests.find(key, request) }

// RemembersRequests reports whether the cluster's level is high enough to remember requests. If so,
// envelopes need Content.
func (s *State) RemembersRequests() bool { return s.Level >= base.LevelOfClusters }

// idempotencyRecords remember requests, so that a request that is sent again is not applied again.
// There are two generations. When the young one is full, it replaces the old one. So nothing is
// removed one by one, and what is remembered depends on the log alone.
type idempotencyRecords struct{ young, old generation }

// A generation holds the outcomes of requests. Errors are rare, so they are kept apart. Then the
// requests have no pointers that the garbage collector must follow.
type generation struct {
	requests index.Table             // requestKey → the rest of the request
	errors   base.OrderedMap[*Error] // by requestKey
}

// A request has the id of its key, its own id, the id of its record, content and revision, big-endian.
// Snapshots have the same bytes.
type request [requestBytes]byte

const (
	requestKeyBytes = 16 + 16
	requestBytes    = requestKeyBytes + 16 + 8 + 8
)

func requestKey(key, id ID) string { return string(key[:]) + string(id[:]) }

func newRequest(key string, o *Outcome) (r request) {
	b := append(append(r[:0], key...), o.ID[:]...)
	b = binary.BigEndian.AppendUint64(b, o.Content)
	binary.BigEndian.AppendUint64(b, o.Revision)
	return r
}

func (r *request) key() string { return string(r[:requestKeyBytes]) }

func (r request) compare(other request) int {
	return bytes.Compare(r[:requestKeyBytes], other[:requestKeyBytes])
}

func (g *generation) len() int { return g.requests.Len() }

func (g *generation) find(key string) (Outcome, bool) {
	rest, ok := g.requests.Get(key)
	if !ok {
		return Outcome{}, false
	}
	var r request
	copy(r[requestKeyBytes:], rest)
	err, _ := g.errors.Get(key)
	return Outcome{base.WithMessage(err), ID(r[32:]), binary.BigEndian.Uint64(r[48:]), binary.BigEndian.Uint64(r[56:])}, true
}

// put adds a request. The errors must be a copy.
func (g *generation) put(e *index.Edit, r request, err *Error) {
	g.requests.Put(e, r.key(), string(r[requestKeyBytes:]))
	if err != nil {
		g.errors.Set(r.key(), err)
	}
}

// all returns the requests in order.
func (g *generation) all() []request {
	all := make([]request, 0, g.len())
	for key, rest := range g.requests.All() {
		var r request
		copy(r[copy(r[:], key):], rest)
		all = append(all, r)
	}
	slices.SortFunc(all, request.compare)
	return all
}

func (m *idempotencyRecords) find(key, id ID) (Outcome, bool) {
	k := requestKey(key, id)
	if found, ok := m.young.find(k); ok {
		return found, true
	}
	return m.old.find(k)
}

// findRepetition returns the result for a request that was applied before.
func (b *batch) findRepetition(e *Envelope) (Result, bool) {
	if e.Key == (ID{}) {
		return Result{}, false
	}
	m, ok := b.state.requests.find(e.Key, e.Request)
	switch {
	case !ok:
		return Result{}, false
	case m.Content != 0 && m.Content != e.Content: // 0 if the command is from before level 2
		return failed(base.RequestIDReused.With(hex.EncodeToString(e.Request[:]))), true
	}
	return Result{Err: m.Err, Repeated: true, Outcome: &m, Received: b.state.upload.bytes()}, true
}

// remember stores the outcome of a command. It leaves out errors that tell the client to retry,
// because the same request may succeed later.
func (b *batch) remember(e *Envelope, r *Result) {
	if e.Key == (ID{}) || !b.state.RemembersRequests() || r.Err != nil && r.Err.Code == CodeUnavailable {
		return
	}
	m := &b.state.requests
	if m.young.len() >= base.GenerationSize {
		m.old, m.young, b.requests = m.young, generation{}, nil
	}
	if b.requests == nil {
		m.young.errors, b.requests = m.young.errors.Copy(), new(index.Edit)
	}
	outcome := Outcome{ID: r.id(), Content: e.Content, Revision: b.revision}
	if (r.isRemoval || r.More) && b.state.Level >= base.LevelOfPeople {
		outcome.ID = r.removalID()
	}
	m.young.put(b.requests, newRequest(requestKey(e.Key, e.Request), &outcome), base.StoredError(r.Err, b.state.Level))
}

// A Removal is what came of a command that removes or moves some of many.
type Removal struct {
	Count *int32 // nil if the state does not remember it: below level 16
	More  bool
}

// removalID is what the state remembers in place of an id. No id that is drawn has the version 0.
func (r *Result) removalID() ID {
	id := ID{0: 1}
	if r.More {
		id[1] = 1
	}
	binary.BigEndian.PutUint32(id[12:], uint32(r.Removed))
	return id
}

// RemovalOf reads that from the id of an Outcome.
func RemovalOf(id ID) Removal {
	if id[0] != 1 || id[6] != 0 {
		return Removal{}
	}
	return Removal{new(int32(binary.BigEndian.Uint32(id[12:]))), id[1] == 1}
}

// id returns the id of the record that the command created or changed.
func (r *Result) id() ID {
	switch {
	case r.Permission != nil:
		return r.Permission.ID
	case r.Role != nil:
		return r.Role.ID
	case r.Organisation != nil:
		return r.Organisation.ID
	case r.Project != nil:
		return r.Project.ID
	case r.Key != nil:
		return r.Key.ID
	case r.Pushed != nil:
		return r.Pushed.ID
	}
	return ID{}
}

// requestsRecord is a part of a generation. The old generation comes first. Requests are in order.
type requestsRecord struct {
	Old      bool                `msgpack:"old"`
	Requests []byte              `msgpack:"requests"`
	Failures []base.FailedRecord `msgpack:"failures"` // in the order of the requests
}

const requestsInRecord = 1024

func writeRequests(w *codec.RecordWriter, m *idempotencyRecords) {
	writeGeneration(w, m.old, true)
	writeGeneration(w, m.young, false)
}

func writeGeneration(w *codec.RecordWriter, g generation, old bool) {
	for part := range slices.Chunk(g.all(), requestsInRecord) {
		r := requestsRecord{Old: old, Requests: make([]byte, 0, len(part)*requestBytes)}
		for i, q := range part {
			r.Requests = append(r.Requests, q[:]...)
			if err, ok := g.errors.Get(q.key()); ok {
				r.Failures = append(r.Failures, base.RecordOfError(err, i))
			}
		}
		w.Record(codec.RecordRequests, &r)
	}
}

func (b *snapshotLoader) addRequests(r *requestsRecord) error {
	m := &b.state.requests
	switch {
	case b.state.Level < base.LevelOfClusters:
		return fmt.Errorf("level %d does not support idempotency records", b.state.Level)
	case b.state.organisations.IsZero():
		return fmt.Errorf("idempotency records precede the cluster record")
	case r.Old && len(b.young) > 0:
		return fmt.Errorf("old idempotency records follow the young ones")
	case len(r.Requests) == 0 || len(r.Requests)%requestBytes != 0:
		return fmt.Errorf("%d bytes is not a multiple of the idempotency record size, %d", len(r.Requests), requestBytes)
	}
	g, requests := &m.young, &b.young
	if r.Old {
		g, requests = &m.old, &b.old
	}
	if len(*requests) == 0 {
		g.errors = g.errors.Copy()
	}
	failures := r.Failures
	for i := range len(r.Requests) / requestBytes {
		q := request(r.Requests[i*requestBytes:])
		if err := b.checkRequest(*requests, r.Old, &q); err != nil {
			return err
		}
		*requests = append(*requests, q)
		if len(failures) > 0 && failures[0].Request == i {
			failure, err := failures[0].Error(b.state.Level)
			if err != nil {
				return fmt.Errorf("request %x has an invalid error: %w", q.key(), err)
			}
			g.errors.Set(q.key(), failure)
			failures = failures[1:]
		}
	}
	if len(failures) > 0 {
		return fmt.Errorf("an error refers to the invalid request index %d", failures[0].Request)
	}
	return nil
}

// checkRequest refuses a request that no log can have led to, behind those before it.
func (b *snapshotLoader) checkRequest(before []request, old bool, q *request) error {
	if n := len(before); n > 0 && q.compare(before[n-1]) <= 0 {
		return fmt.Errorf("the requests are out of order: %x", q.key())
	} else if n == base.GenerationSize {
		return fmt.Errorf("a generation has more than %d requests", base.GenerationSize)
	}
	_, again := slices.BinarySearchFunc(b.old, *q, request.compare)
	if revision := binary.BigEndian.Uint64(q[56:]); ID(q[:]) == (ID{}) || revision > b.state.Revision || again && !old {
		return fmt.Errorf("request %x has the invalid revision %d", q.key(), revision)
	}
	return nil
}

func tableOf(requests []request) index.Table {
	entries := make([]index.Entry, len(requests))
	for i := range requests {
		entries[i] = index.Entry{Key: requests[i].key(), Value: string(requests[i][requestKeyBytes:])}
	}
	return index.LoadTable(entries)
}
