package journal

import "encoding/binary"

// These are part of level 33, so they never change.
const (
	// maxRequestBytes is what fits into a snapshot record beside the largest changes and no-ops.
	maxRequestBytes = 256 << 10
	// requestBytes is the most that a request takes without its own texts, and requestItemBytes each of its roles and permissions.
	requestBytes, requestItemBytes = 64, 20
)

// Requests are the removals and restrictions that a command asked for, and that its changes do not show, usually because it found nothing
// to change. An earlier state can have those records, so whoever restores one must repeat them.
//
// Each is a change with the action Requested. One with a cause stands for all that the cause removes. One of TypeProject says that further
// requests did not fit.
type Requests struct {
	Changes []Change
	places  []byte // as in Hidden
	bytes   int
}

// Add appends a request that follows some visible changes. cause is the index of its cause plus one, or 0.
func (r *Requests) Add(c Change, visible, cause int) {
	if r.bytes > maxRequestBytes {
		return
	}
	r.bytes += sizeOfRequest(&c)
	if r.bytes > maxRequestBytes {
		c = Change{Type: TypeProject, Scope: c.Scope, ProjectName: c.ProjectName}
		cause = 0
	}
	c.Action = Requested
	r.Changes = append(r.Changes, c)
	r.places = binary.AppendUvarint(r.places, uint64(visible))
	r.places = binary.AppendUvarint(r.places, uint64(cause))
}

func sizeOfRequest(c *Change) int {
	size := requestBytes + len(c.ProjectName) + len(c.Name) + len(c.Parent) + len(c.Grant.Principal) + len(c.Grant.URI)
	for _, p := range c.Grant.Permissions {
		size += requestItemBytes + len(p.Name)
	}
	for _, role := range c.Grant.Roles {
		size += requestItemBytes + len(role.Name)
	}
	return size
}

// AddTo stores the requests in an entry.
func (r *Requests) AddTo(e *Entry) {
	e.requests = r.Changes
	e.requestPlaces = r.places
}

// Requests returns the removals and restrictions that were asked for, and that Changes do not show. Entries have them from level 33 on.
func (e *Entry) Requests() []Change { return e.requests }

// WithRequests returns a whole entry for display, with its requests among its changes in the order in which they were made.
func (e *Entry) WithRequests() *Entry {
	if len(e.requests) == 0 {
		return e
	}
	all := *e
	all.Changes, all.Causes, all.hidden, all.requests = nil, nil, nil, nil
	next := 0
	addVisible := func(end uint64) {
		for ; next < len(e.Changes) && uint64(next) < end; next++ {
			all.appendChange(e.Changes[next], e.CauseOf(next))
		}
	}
	places := e.requestPlaces
	readPlace := func() uint64 {
		value, size := binary.Uvarint(places)
		places = places[max(size, 0):]
		return value
	}
	for _, request := range e.requests {
		addVisible(readPlace())
		var cause *Cause
		if nth := readPlace(); nth > 0 && nth <= uint64(len(e.Causes)) {
			cause = &e.Causes[nth-1]
		}
		all.appendChange(request, cause)
	}
	addVisible(uint64(len(e.Changes)))
	return &all
}

// appendChange gives the change its own copy of its cause, which may be nil.
func (e *Entry) appendChange(c Change, cause *Cause) {
	if cause != nil {
		own := *cause
		own.First, own.Count = len(e.Changes), 1
		e.Causes = append(e.Causes, own)
	}
	e.Changes = append(e.Changes, c)
}
