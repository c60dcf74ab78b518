package journal

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/history"
	"github.com/remit-io/remit/fsm/internal/project"
)

// An Entry is one command in the history, with its changes.
type Entry struct {
	Epoch        base.Epoch
	Revision     uint64
	Time         int64 // of the sender's clock, in Unix milliseconds
	Organisation ID    // whose data changed; zero for the cluster itself
	Call         Kind
	Key          ID     // the caller's API key; zero for the cluster itself
	KeyName      string // at that time
	Peer         string
	Reason       string
	OnBehalfOf   string
	// KeyOrganisation is the organisation of the caller's key, if that differs from Organisation.
	KeyOrganisation ID
	Operation       string // the caller's name for a group of related entries
	Person          string // the principal of the signed-in person, whom Key and KeyName then describe
	Mapping         string // the cursor of the mapping whose relay has made the changes, from level 33 on
	// Changes are empty if the entry matters only to undo. Such an entry is not an event.
	Changes []Change
	Causes  []Cause // in the order of their changes
	// Undoes are the revisions of the entries that this one undoes, and UndoesPartly those of them that it does not undo completely.
	Undoes, UndoesPartly []uint64
	UndoesIn             ID // the project, from level 24 on
	// IsExact is set if Edits includes the grants of deleted roles and permissions that were moved, removed, or deleted with a group.
	IsExact bool

	hidden              []Change
	hiddenPlaces, noOps []byte
	requests            []Change
	requestPlaces       []byte
}

// A Kind identifies the type of a command, and is its second byte in the log. Kinds are stored, so only append to them.
type Kind byte

// Entries are stored in the protobuf wire format, which is compact and takes no space for absent fields. These are the field numbers.
// The format is frozen, so only add to them.
const (
	entryOrganisation protowire.Number = iota + 1
	entryTime
	entryCall
	entryKey // ID and name
	entryPeer
	entryReason
	entryOnBehalfOf
	entryKeyOrganisation
	entryChange
	entryOperation
	entryTable // of all changes, if there are several
	entryPerson
	entryCause
	entryUndoes // one revision, like the next
	entryUndoesPartly
	entryExact
	entryNoOps  // 8 bytes each
	entryHidden // a table
	entryHiddenPlaces
	entryUndoesIn
	entryMapping
	entryRequests // a table
	entryRequestPlaces
)

// These are the field numbers of a change.
const (
	changeAction protowire.Number = iota + 1
	changeType
	changeEscalation
	changeProject // ID and name
	changeID
	changeContent
	changeBefore
	changePrincipal
	changeURI
	changePermission // granted, revoked or added to a role; ID and name, as in the next two
	changeRole       // granted, revoked or included by a role
	changeRemoved
	changeExcluded
	changeKept
	changeUndeleted
)

// stored returns pointers to the fields of a cause, in the order of their field numbers.
func (c *Cause) stored() [7]any {
	return [...]any{&c.Kind, &c.Project, &c.From, &c.To, &c.More, &c.First, &c.Count}
}

// storedActions has the actions by the index under which they are stored, so only append to it.
var storedActions = []Action{
	"", Created, Updated, Deleted, Invalidated, Granted, Revoked, Restored, Closed, Opened, Stopped, Started, Linked, Unlinked, Requested,
	Joined, Left, Promoted, Demoted, Transferred, Downloaded, Recovered,
}

// A fieldWriter appends fields. It omits those with the zero value.
type fieldWriter []byte

func (w *fieldWriter) number(n protowire.Number, v int64) {
	if v != 0 {
		*w = protowire.AppendVarint(protowire.AppendTag(*w, n, protowire.VarintType), uint64(v))
	}
}

func (w *fieldWriter) flag(n protowire.Number, v bool) { w.number(n, int64(protowire.EncodeBool(v))) }

func (w *fieldWriter) text(n protowire.Number, v string) {
	if v != "" {
		*w = protowire.AppendString(protowire.AppendTag(*w, n, protowire.BytesType), v)
	}
}

func (w *fieldWriter) id(n protowire.Number, id ID) {
	if id != (ID{}) {
		*w = protowire.AppendBytes(protowire.AppendTag(*w, n, protowire.BytesType), id[:])
	}
}

func (w *fieldWriter) named(n protowire.Number, id ID, name string) {
	*w = protowire.AppendVarint(protowire.AppendTag(*w, n, protowire.BytesType), uint64(len(id)+len(name)))
	*w = append(append(*w, id[:]...), name...)
}

func writeNamed[T project.CatalogueRecord](w *fieldWriter, n protowire.Number, records []T) {
	for _, r := range records {
		id, name := project.IdentityOf(r)
		w.named(n, id, name)
	}
}

// nested appends a field whose value write appends.
func (w *fieldWriter) nested(n protowire.Number, write func()) {
	*w = protowire.AppendTag(*w, n, protowire.BytesType)
	from := len(*w)
	write()
	size := len(*w) - from
	var head [10]byte
	*w = slices.Insert(*w, from, protowire.AppendVarint(head[:0], uint64(size))...)
}

// AppendEntry appends the entry in the form that the state stores at a level, without its position.
func AppendEntry(e *Entry, b []byte, level uint32) []byte {
	w := (*fieldWriter)(&b)
	w.id(entryOrganisation, e.Organisation)
	w.number(entryTime, e.Time)
	w.number(entryCall, int64(e.Call))
	if e.Key != (ID{}) {
		w.named(entryKey, e.Key, e.KeyName)
	}
	w.text(entryPeer, e.Peer)
	w.text(entryReason, e.Reason)
	w.text(entryOnBehalfOf, e.OnBehalfOf)
	w.id(entryKeyOrganisation, e.KeyOrganisation)
	w.text(entryOperation, e.Operation)
	w.text(entryPerson, e.Person)
	w.text(entryMapping, e.Mapping)
	for i := range e.Causes {
		fields := e.Causes[i].stored()
		w.record(entryCause, fields[:])
	}
	for _, revision := range e.Undoes {
		w.number(entryUndoes, int64(revision))
	}
	for _, revision := range e.UndoesPartly {
		w.number(entryUndoesPartly, int64(revision))
	}
	w.id(entryUndoesIn, e.UndoesIn)
	w.flag(entryExact, e.IsExact)
	w.text(entryNoOps, string(e.noOps))
	if len(e.hidden) > 0 {
		w.nested(entryHidden, func() { w.writeTable(e.hidden) })
		w.text(entryHiddenPlaces, string(e.hiddenPlaces))
	}
	if len(e.requests) > 0 {
		w.nested(entryRequests, func() { w.writeTable(e.requests) })
		w.text(entryRequestPlaces, string(e.requestPlaces))
	}
	if level >= base.LevelOfManyGrants && len(e.Changes) > 1 {
		w.nested(entryTable, func() { w.writeTable(e.Changes) })
		return b
	}
	for i := range e.Changes {
		w.nested(entryChange, func() { e.Changes[i].write(w, true) })
	}
	return b
}

// write appends the fields of a change. Unless whole is set, it omits the principal and the URI.
func (c *Change) write(w *fieldWriter, whole bool) {
	w.number(changeAction, int64(slices.Index(storedActions, c.Action)))
	w.number(changeType, int64(c.Type.index()))
	w.flag(changeEscalation, c.Escalation)
	if c.Project != (ID{}) {
		w.named(changeProject, c.Project, c.ProjectName)
	}
	w.id(changeID, c.ID)
	w.content(changeContent, &c.Content)
	w.content(changeBefore, &c.Before)
	if whole {
		w.text(changePrincipal, c.Grant.Principal)
		w.text(changeURI, c.Grant.URI)
	}
	writeNamed(w, changePermission, c.Grant.Permissions)
	writeNamed(w, changePermission, c.Added)
	writeNamed(w, changeRole, c.Grant.Roles)
	writeNamed(w, changeRole, c.Included)
	writeNamed(w, changeRemoved, c.Removed)
	writeNamed(w, changeExcluded, c.Excluded)
	w.text(changeKept, string(c.kept))
	w.flag(changeUndeleted, c.undeleted)
}

func (w *fieldWriter) content(n protowire.Number, c *Content) {
	if *c != (Content{}) {
		fields := project.StoredContent(c)
		w.record(n, fields[:])
	}
}

// record appends a nested field with the values that fields point to. Their field numbers count from 1.
func (w *fieldWriter) record(n protowire.Number, fields []any) {
	w.nested(n, func() {
		for i, field := range fields {
			switch n := protowire.Number(i + 1); v := field.(type) {
			case *string:
				w.text(n, *v)
			case *bool:
				w.flag(n, *v)
			case *int:
				w.number(n, int64(*v))
			case *int32:
				w.number(n, int64(*v))
			case *int64:
				w.number(n, *v)
			case *CauseKind:
				w.number(n, int64(*v))
			case *ID:
				w.id(n, *v)
			case *[32]byte:
				if *v != [32]byte{} {
					w.text(n, string(v[:]))
				}
			}
		}
	})
}

// A fieldReader reads what a fieldWriter wrote. After an error it reads nothing more.
type fieldReader struct {
	rest []byte
	err  error
}

// next returns the next field, whose value is a number or bytes. It returns 0 at the end.
func (r *fieldReader) next() (n protowire.Number, value int64, text []byte) {
	if r.err != nil || len(r.rest) == 0 {
		return 0, 0, nil
	}
	n, kind, size := protowire.ConsumeTag(r.rest)
	if size > 0 {
		r.rest = r.rest[size:]
		switch kind {
		case protowire.VarintType:
			var v uint64
			v, size = protowire.ConsumeVarint(r.rest)
			value = int64(v)
		case protowire.BytesType:
			text, size = protowire.ConsumeBytes(r.rest)
		default:
			size = -1
		}
	}
	if size < 0 {
		return r.fail("the data is corrupt")
	}
	r.rest = r.rest[size:]
	return n, value, text
}

func (r *fieldReader) fail(format string, values ...any) (protowire.Number, int64, []byte) {
	if r.err == nil {
		r.err = fmt.Errorf(format, values...)
	}
	return 0, 0, nil
}

func (r *fieldReader) id(text []byte) (id ID) {
	if copy(id[:], text) < len(id) {
		r.fail("an ID has an invalid length of %d bytes", len(text))
	}
	return id
}

// named splits an ID from the name that follows it.
func (r *fieldReader) named(text []byte) (ID, string) {
	return r.id(text), string(text[min(len(text), len(ID{})):])
}

// ParseEntry decodes and validates what AppendEntry wrote.
func ParseEntry(record history.Record) (*Entry, error) {
	e, err := parseFields(record, true)
	if err != nil {
		return nil, err
	}
	end := 0
	for _, c := range e.Causes {
		if c.First < end || c.Count < 0 || c.First > len(e.Changes)-c.Count {
			return nil, fmt.Errorf("a cause has %d changes starting at %d, but the entry has %d", c.Count, c.First, len(e.Changes))
		}
		end = c.First + c.Count
	}
	e.inferCause()
	return e, nil
}

func parseFields(record history.Record, withChanges bool) (*Entry, error) {
	e := &Entry{Epoch: record.Epoch, Revision: record.Revision}
	r := fieldReader{rest: record.Data}
	for {
		n, value, text := r.next()
		if !withChanges && (n == entryChange || n == entryTable) { // they come last
			return e, nil
		}
		switch n {
		case 0:
			return e, r.err
		case entryOrganisation:
			e.Organisation = r.id(text)
		case entryTime:
			e.Time = value
		case entryCall:
			e.Call = Kind(value)
		case entryKey:
			e.Key, e.KeyName = r.named(text)
		case entryPeer:
			e.Peer = string(text)
		case entryReason:
			e.Reason = string(text)
		case entryOnBehalfOf:
			e.OnBehalfOf = string(text)
		case entryKeyOrganisation:
			e.KeyOrganisation = r.id(text)
		case entryOperation:
			e.Operation = string(text)
		case entryPerson:
			e.Person = string(text)
		case entryMapping:
			e.Mapping = string(text)
		case entryCause:
			e.Causes = append(e.Causes, r.cause(text))
		case entryUndoes:
			e.Undoes = append(e.Undoes, uint64(value))
		case entryUndoesPartly:
			e.UndoesPartly = append(e.UndoesPartly, uint64(value))
		case entryUndoesIn:
			e.UndoesIn = r.id(text)
		case entryExact:
			e.IsExact = protowire.DecodeBool(uint64(value))
		case entryNoOps:
			e.noOps = text
		case entryHiddenPlaces:
			e.hiddenPlaces = text
		case entryHidden:
			if withChanges {
				e.hidden, r.err = parseTable(text, e.Organisation)
			}
		case entryRequestPlaces:
			e.requestPlaces = text
		case entryRequests:
			if withChanges {
				e.requests, r.err = parseTable(text, e.Organisation)
			}
		case entryChange:
			var c Change
			c, r.err = parseChange(text, e.Organisation)
			e.Changes = append(e.Changes, c)
		case entryTable:
			e.Changes, r.err = parseTable(text, e.Organisation)
		default:
			r.fail("unknown field %d in an entry", n)
		}
	}
}

func (r *fieldReader) cause(data []byte) (c Cause) {
	fields := c.stored()
	r.record("a cause", data, fields[:])
	return c
}

func parseChange(data []byte, organisation ID) (c Change, err error) {
	r := fieldReader{rest: data}
	var permissions []*Permission
	var roles []*Role
	for {
		switch n, value, text := r.next(); n {
		case 0:
			if TypeInfo(c.Type).owner != ofCluster {
				c.Organisation = organisation
			}
			if c.Type == TypeRole {
				c.Added, c.Included = permissions, roles
			} else {
				c.Grant.Permissions, c.Grant.Roles = permissions, roles
			}
			return c, r.err
		case changeAction:
			c.Action = listed(&r, storedActions, value)
		case changeType:
			c.Type = listed(&r, recordTypes, value).name
		case changeEscalation:
			c.Escalation = protowire.DecodeBool(uint64(value))
		case changeProject:
			c.Project, c.ProjectName = r.named(text)
		case changeID:
			c.ID = r.id(text)
		case changeContent:
			c.Content = r.content(text)
		case changeBefore:
			c.Before = r.content(text)
		case changePrincipal:
			c.Grant.Principal = string(text)
		case changeURI:
			c.Grant.URI = string(text)
		case changePermission, changeRemoved:
			p := &Permission{}
			p.ID, p.Name = r.named(text)
			if n == changeRemoved {
				c.Removed = append(c.Removed, p)
			} else {
				permissions = append(permissions, p)
			}
		case changeRole, changeExcluded:
			role := &Role{}
			role.ID, role.Name = r.named(text)
			if n == changeExcluded {
				c.Excluded = append(c.Excluded, role)
			} else {
				roles = append(roles, role)
			}
		case changeKept:
			c.kept = text
		case changeUndeleted:
			c.undeleted = protowire.DecodeBool(uint64(value))
		default:
			r.fail("unknown field %d in a change", n)
		}
	}
}

func (r *fieldReader) content(data []byte) (c Content) {
	fields := project.StoredContent(&c)
	r.record("a record", data, fields[:])
	return c
}

// record reads what fieldWriter.record wrote. what names the record in errors.
func (r *fieldReader) record(what string, data []byte, fields []any) {
	in := fieldReader{rest: data}
	for n, value, text := in.next(); n != 0; n, value, text = in.next() {
		if int(n) > len(fields) {
			in.fail("%s has the unknown field %d", what, n)
			break
		}
		switch v := fields[n-1].(type) {
		case *string:
			*v = string(text)
		case *bool:
			*v = protowire.DecodeBool(uint64(value))
		case *int:
			*v = int(value)
		case *int32:
			*v = int32(value)
		case *int64:
			*v = value
		case *CauseKind:
			*v = CauseKind(value)
			if value < int64(ResourceMoved) || value > int64(GrantsRevokedBelow) {
				in.fail("unknown cause kind %d", value)
			}
		case *ID:
			*v = in.id(text)
		case *[32]byte:
			if copy(v[:], text); len(text) != len(v) {
				in.fail("a review has an invalid digest of %d bytes", len(text))
			}
		}
	}
	if in.err != nil {
		r.fail("%w", in.err)
	}
}

// listed returns the element at an index of a list. Index 0 is invalid.
func listed[T any](r *fieldReader, all []T, place int64) (v T) {
	if place <= 0 || place >= int64(len(all)) {
		r.fail("list index %d is out of range", place)
		return v
	}
	return all[place]
}
