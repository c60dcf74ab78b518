package fsm

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"slices"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/remit-io/remit/index"
)

// A snapshot starts with magic, format, level, epoch and revision. Then come the records, in order
// of their keys: [kind][length as uvarint][msgpack map]. A trailer ends it, with the number of
// records and the CRC-32C of everything before.
const (
	snapshotMagic  = "remit-snapshot\n"
	snapshotFormat = 1
	maxRecordBytes = 4 << 20
)

type recordKind byte

const (
	recordCluster recordKind = iota + 1
	recordKey
	recordOrganisation
	recordProject    // of the organisation before it
	recordPermission // of the project before it, like the next two
	recordRole
	recordGrant
	recordRequests // from level 2 on, like the next two
	recordUpload
	recordChunk
	recordHistory // from level 5 on, like the next one
	recordEntries
	recordGroup // from level 7 on, like the next one; of the project before it
	recordMembership
	recordClosed      // from level 14 on; of the project before it
	recordStopped     // from level 15 on; of the project before it
	recordProvider    // from level 16 on, like the next two; of the organisation before it
	recordProvisioned // of the provider before it, like the next one
	recordProvisionedMembership
	recordDeletions // from level 18 on, like the next one; of the project before it
	recordDeletedGroup
	recordLinks // from level 19 on, like the next one; of the project before it
	recordDisplayName
	recordCursor             // from level 21 on; of the project before it
	recordTrailer recordKind = 0xff
)

type clusterRecord struct {
	Cluster   ID       `msgpack:"cluster"`
	Secret    [32]byte `msgpack:"secret"`
	Operators []ID     `msgpack:"operators"`
	KeySweep  keySweep `msgpack:"key_sweep"`
	Sum       uint64   `msgpack:"sum,omitempty"` // from level 4 on
	// RateLimits are set from level 6 on, like those of keys and organisations, if there are any.
	RateLimits *RateLimits `msgpack:"rate_limits,omitempty"`
}

type keyRecord struct {
	ID           ID       `msgpack:"id"`
	Name         string   `msgpack:"name"`
	Hash         [32]byte `msgpack:"hash"`
	Organisation ID       `msgpack:"organisation"`
	Project      string   `msgpack:"project"`
	ProjectID    ID       `msgpack:"project_id"`
	Created      int64    `msgpack:"created"`
	Invalidated  bool     `msgpack:"invalidated"`

	RateLimits *RateLimits `msgpack:"rate_limits,omitempty"`
	Until      int64       `msgpack:"until,omitempty"` // from level 11 on
	Actor      string      `msgpack:"actor,omitempty"` // from level 15 on
}

type organisationRecord struct {
	ID              ID       `msgpack:"id"`
	Name            string   `msgpack:"name"`
	Created         int64    `msgpack:"created"`
	Updated         int64    `msgpack:"updated"`
	DeletedProjects []string `msgpack:"ending"`
	Quotas          *Quotas  `msgpack:"quotas,omitempty"` // from level 3 on, if some were set

	RateLimits *RateLimits `msgpack:"rate_limits,omitempty"`
}

// projectRecord is followed by its permissions and roles. Those of the built-in project are not
// written, since every version has them.
type projectRecord struct {
	ID         ID               `msgpack:"id"`
	Name       string           `msgpack:"name"`
	Created    int64            `msgpack:"created"`
	NextNumber number           `msgpack:"numbers"`
	Sweep      sweep            `msgpack:"sweep"`
	Deletions  *deletionsRecord `msgpack:"deletions,omitempty"` // from level 5 to 17
	// DeletedGroups still have members or grants. From level 7 to 17.
	DeletedGroups []string `msgpack:"deleted_groups,omitempty"`
	Scopes        bool     `msgpack:"scopes,omitempty"` // from level 18 on
}

type permissionRecord struct {
	ID          ID     `msgpack:"id"`
	Name        string `msgpack:"name"`
	Description string `msgpack:"description"`
	Number      number `msgpack:"number"`
	Sensitive   bool   `msgpack:"sensitive,omitempty"` // from level 5 on
}

type roleRecord struct {
	ID          ID       `msgpack:"id"`
	Name        string   `msgpack:"name"`
	Description string   `msgpack:"description"`
	Number      number   `msgpack:"number"`
	Permissions []number `msgpack:"permissions"`          // without those of included roles
	Includes    []number `msgpack:"includes,omitempty"`   // roles; from level 7 on
	Conditions  []string `msgpack:"conditions,omitempty"` // from level 15 on
}

type grantRecord struct {
	Principal string `msgpack:"principal"`
	URI       string `msgpack:"uri"`
	Rights    []byte `msgpack:"rights"`
	// Ends has those that end by themselves. From level 11 on.
	Ends []expiryRecord `msgpack:"ends,omitempty"`
}

// expiryRecord says when a permission or role of a grant expires.
type expiryRecord struct {
	Number number `msgpack:"number"`
	Until  int64  `msgpack:"until"`
}

type groupRecord struct {
	Name        string `msgpack:"name"`
	Description string `msgpack:"description"`
}

type membershipRecord struct {
	Member string `msgpack:"member"`
	Group  string `msgpack:"group"`
	Until  int64  `msgpack:"until,omitempty"` // from level 11 on
}

type closedRecord struct {
	URI string `msgpack:"uri"`
}

type stoppedRecord struct {
	Principal string `msgpack:"principal"`
}

type trailerRecord struct {
	Records  uint64 `msgpack:"records"`
	Checksum uint32 `msgpack:"checksum"`
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A snapshotWriter writes records. After an error it writes nothing more.
type snapshotWriter struct {
	w       *bufio.Writer
	sum     hash.Hash32
	records uint64
	buffer  bytes.Buffer
	encoder *msgpack.Encoder
	err     error
}

// WriteSnapshot writes the state. Later commands may be applied at the same time.
func (s *State) WriteSnapshot(w io.Writer) error {
	out := &snapshotWriter{sum: crc32.New(castagnoli)}
	buffered := bufio.NewWriterSize(w, 64<<10)
	out.w = bufio.NewWriterSize(io.MultiWriter(buffered, out.sum), 4<<10)
	out.encoder = msgpack.NewEncoder(&out.buffer)
	out.header(s)
	out.record(recordCluster, &clusterRecord{s.Cluster, s.Secret, s.operators, s.keySweep, s.sum, s.rateLimits.record()})
	for k := range s.keys.ids.from("") {
		out.record(recordKey, &keyRecord{k.ID, k.Name, k.Hash, k.Organisation, k.Project, k.ProjectID, k.Created, k.Invalidated, k.RateLimits.record(), k.Until, k.Actor})
	}
	for o := range s.organisations.from("") {
		out.organisation(o, s.Level)
	}
	out.requests(&s.requests)
	out.upload(s.upload)
	out.history(s)
	out.flush()
	out.record(recordTrailer, &trailerRecord{out.records, out.sum.Sum32()})
	out.flush()
	if out.err == nil {
		out.err = buffered.Flush()
	}
	return out.err
}

func (w *snapshotWriter) header(s *State) {
	b := append([]byte(snapshotMagic), snapshotFormat)
	b = binary.BigEndian.AppendUint32(b, s.Level)
	b = append(b, s.Epoch[:]...)
	b = binary.BigEndian.AppendUint64(b, s.Revision)
	_, w.err = w.w.Write(b)
}

func (w *snapshotWriter) project(p *Project, level uint32) {
	r := projectRecord{p.ID, p.Name, p.Created, p.nextNumber, p.sweep, nil, nil, p.UsesScopes()}
	if level < levelOfScopes {
		r.Deletions, r.DeletedGroups = p.deletions.record(), slices.Collect(p.deletedGroups())
	}
	if p.IsBuiltIn() {
		r.NextNumber = storedBuiltIns
	}
	w.record(recordProject, &r)
	if level >= levelOfScopes {
		w.deletions(p)
	}
	if !p.IsBuiltIn() {
		w.catalogue(p)
		w.resources(p)
	}
	for _, cursor := range p.cursors {
		w.record(recordCursor, &cursor)
	}
	for principal := range p.Stopped("") {
		w.record(recordStopped, &stoppedRecord{principal})
	}
	for principal := range p.grants.Principals("") {
		for uri, value := range p.grants.Held(principal, "") {
			w.buffer.Reset()
			w.encoded(recordGrant, appendGrantRecord(w.buffer.AvailableBuffer(), principal, uri, value, w.expiries(p, principal, uri)))
			if w.err != nil {
				return
			}
		}
	}
	if p.groups != nil {
		for m := range p.groups.memberships.Grants(index.Grant{}) {
			r := membershipRecord{m.Principal, m.Pattern, p.MembershipEnd(m.Principal, m.Pattern)}
			w.buffer.Reset()
			w.encoded(recordMembership, appendMembershipRecord(w.buffer.AvailableBuffer(), r))
		}
	}
}

func (w *snapshotWriter) expiries(p *Project, principal, uri string) (all []expiryRecord) {
	for n, until := range p.expiries.ofGrant(principal, uri) {
		all = append(all, expiryRecord{n, until})
	}
	return all
}

func (w *snapshotWriter) catalogue(p *Project) {
	for x := range p.Permissions("") {
		w.record(recordPermission, &permissionRecord{x.ID, x.Name, x.Description, x.number, x.Sensitive})
	}
	for r := range p.Roles("") {
		w.record(recordRole, &roleRecord{r.ID, r.Name, r.Description, r.number, r.own, r.includes, r.conditionTexts()})
	}
	for g := range p.Groups("") {
		w.buffer.Reset()
		w.encoded(recordGroup, appendGroupRecord(w.buffer.AvailableBuffer(), groupRecord{g.Name, g.Description}))
	}
	for uri := range p.ClosedBelow("/", "") {
		w.record(recordClosed, &closedRecord{uri})
	}
}

func (w *snapshotWriter) record(kind recordKind, v any) {
	if w.err != nil {
		return
	}
	w.buffer.Reset()
	w.err = w.encoder.Encode(v)
	w.encoded(kind, w.buffer.Bytes())
}

func (w *snapshotWriter) encoded(kind recordKind, data []byte) {
	if w.err != nil {
		return
	}
	head := binary.AppendUvarint(append(w.w.AvailableBuffer(), byte(kind)), uint64(len(data)))
	if _, w.err = w.w.Write(head); w.err == nil {
		_, w.err = w.w.Write(data)
	}
	w.records++
}

func (w *snapshotWriter) flush() {
	if w.err == nil {
		w.err = w.w.Flush()
	}
}

// ReadSnapshot reads the state that WriteSnapshot wrote. It never returns a part of it. It fails
// with ErrUpgrade if a later version wrote the snapshot.
func ReadSnapshot(r io.Reader) (*State, error) { return readSnapshot(r, roomGuard{}) }

func readSnapshot(r io.Reader, guard roomGuard) (*State, error) {
	in := newSnapshotReader(r)
	b := &snapshotLoader{}
	if err := in.header(&b.state); err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	b.organisations = newLoader(b.state.Level, guard.hasRoom != nil)
	for {
		kind, data, err := in.record()
		if err == nil {
			err = guard.admit(kind, len(data))
		}
		if err != nil {
			return nil, fmt.Errorf("read snapshot: record %d: %w", in.records, err)
		}
		if kind == recordTrailer {
			// The trailer is compared as bytes, because the checksum does not cover it.
			sum := in.sum.Sum32()
			trailer, err := msgpack.Marshal(&trailerRecord{in.records - 1, sum})
			if err != nil || !bytes.Equal(data, trailer) {
				return nil, fmt.Errorf("read snapshot: the file is corrupt: its trailer does not match %d records with checksum %08x", in.records-1, sum)
			}
			if err := in.end(); err != nil {
				return nil, fmt.Errorf("read snapshot: %w", err)
			}
			return b.finish()
		}
		if err := b.add(kind, data); err != nil {
			return nil, fmt.Errorf("read snapshot: record %d: %w", in.records, err)
		}
	}
}

// CheckSnapshot fails if a snapshot is damaged or cut off. It works for snapshots of later versions
// too, because every version writes the same trailer.
func CheckSnapshot(r io.ReaderAt, size int64) error {
	frame, err := msgpack.Marshal(&trailerRecord{}) // the length does not depend on the values
	if err != nil {
		return err
	}
	head := binary.AppendUvarint([]byte{byte(recordTrailer)}, uint64(len(frame)))
	end := make([]byte, len(head)+len(frame))
	before := size - int64(len(end))
	if before < 0 {
		return fmt.Errorf("check snapshot: the file is truncated at %d bytes", size)
	}
	sum := crc32.New(castagnoli)
	if _, err := io.Copy(sum, io.NewSectionReader(r, 0, before)); err != nil {
		return fmt.Errorf("check snapshot: %w", err)
	}
	if _, err := io.ReadFull(io.NewSectionReader(r, before, int64(len(end))), end); err != nil {
		return fmt.Errorf("check snapshot: trailer: %w", err)
	}
	var trailer trailerRecord
	if !bytes.HasPrefix(end, head) || msgpack.Unmarshal(end[len(head):], &trailer) != nil {
		return fmt.Errorf("check snapshot: the file is corrupt: it does not end with a trailer")
	}
	if trailer.Checksum != sum.Sum32() {
		return fmt.Errorf("check snapshot: the file is corrupt: its checksum is %08x, but its trailer has %08x", sum.Sum32(), trailer.Checksum)
	}
	return nil
}

// snapshotLevel returns the level of a snapshot, even if this version does not support it. It
// returns 0 if the data is not a snapshot.
func snapshotLevel(r io.Reader) uint32 {
	var s State
	in := newSnapshotReader(r)
	in.header(&s) // reading the snapshot reports the error
	return s.Level
}

// organisation writes an organisation, its providers and its projects.
func (w *snapshotWriter) organisation(o *Organisation, level uint32) {
	r := organisationRecord{o.ID, o.Name, o.Created, o.Updated, o.deletedProjects, nil, o.rateLimits.record()}
	if o.quotas != (Quotas{}) {
		r.Quotas = &o.quotas
	}
	w.record(recordOrganisation, &r)
	for _, p := range o.providers {
		w.provider(p)
	}
	for p := range o.Projects("") {
		w.project(p, level)
	}
}
