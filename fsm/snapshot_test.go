package fsm

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func goldenSnapshot(t testing.TB) []byte {
	var b bytes.Buffer
	if err := goldenState(t).WriteSnapshot(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// TestDamagedSnapshots_Long: a snapshot is refused if any byte is changed, missing or added.
func TestDamagedSnapshots_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	good := goldenSnapshot(t)
	refused := func(what string, data []byte) {
		t.Helper()
		if _, err := ReadSnapshot(bytes.NewReader(data)); err == nil {
			t.Errorf("a snapshot with %s is read", what)
		}
	}
	for i := range good {
		if i > 200 && i < len(good)-200 && i%basetest.Sized(7, 1) != 0 { // all of the header and the trailer, and a sample of the records
			continue
		}
		refused(fmt.Sprintf("the first %d of %d bytes", i, len(good)), good[:i])
		refused(fmt.Sprintf("byte %d left out", i), append(bytes.Clone(good[:i]), good[i+1:]...))
		refused(fmt.Sprintf("byte %d twice", i), append(bytes.Clone(good[:i+1]), good[i:]...))
		data := bytes.Clone(good)
		data[i] = good[i] ^ 1<<(i%8)
		refused(fmt.Sprintf("a bit of byte %d flipped", i), data)
		data[i] = good[i] ^ 0xff
		refused(fmt.Sprintf("byte %d inverted", i), data)
	}
	// The trailer is not in the checksum that it holds. A short snapshot has the same.
	short := craft(t, raw(t, codec.RecordCluster, &clusterRecord{Cluster: ID{1}}))
	if _, err := ReadSnapshot(bytes.NewReader(short)); err != nil {
		t.Fatal(err)
	}
	for i := len(short) - 40; i < len(short); i++ {
		data := bytes.Clone(short)
		for change := 1; change < 256; change++ {
			data[i] = short[i] ^ byte(change)
			refused(fmt.Sprintf("byte %d as %#x", i, data[i]), data)
		}
	}
	refused("a byte more", append(bytes.Clone(good), 0))
	refused("another behind it", append(bytes.Clone(good), good...))
	refused("zeros instead of its second half", append(bytes.Clone(good[:len(good)/2]), make([]byte, len(good)/2)...))
}

// A rawRecord is a record with any content.
type rawRecord struct {
	kind codec.RecordKind
	data []byte
}

// craft returns a snapshot of these records with the right checksum.
func craft(t testing.TB, records ...rawRecord) []byte {
	t.Helper()
	return craftAt(t, 1, records...)
}

func craftAt(t testing.TB, level uint32, records ...rawRecord) []byte {
	t.Helper()
	var b bytes.Buffer
	sum := crc32.New(base.Castagnoli)
	w := &codec.RecordWriter{Out: bufio.NewWriter(io.MultiWriter(&b, sum)), Sum: sum}
	w.Encoder = msgpack.NewEncoder(&w.Buffer)
	writeHeader(w, &State{Level: level, Revision: 7})
	for _, r := range records {
		head := append([]byte{byte(r.kind)}, uvarintBytes(len(r.data))...)
		if _, err := w.Out.Write(append(head, r.data...)); err != nil {
			t.Fatal(err)
		}
		w.Records++
	}
	w.Flush()
	w.Record(codec.RecordTrailer, &trailerRecord{w.Records, sum.Sum32()})
	w.Flush()
	if w.Err != nil {
		t.Fatal(w.Err)
	}
	return b.Bytes()
}

func uvarintBytes(n int) (b []byte) {
	for ; n >= 0x80; n >>= 7 {
		b = append(b, byte(n)|0x80)
	}
	return append(b, byte(n))
}

func raw(t testing.TB, kind codec.RecordKind, v any) rawRecord {
	t.Helper()
	data, err := msgpack.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return rawRecord{kind, data}
}

// TestCraftedSnapshots: a snapshot with impossible content is refused, even if its checksum is
// right.
func TestCraftedSnapshots(t *testing.T) {
	cluster := raw(t, codec.RecordCluster, &clusterRecord{Cluster: ID{1}})
	organisation := raw(t, codec.RecordOrganisation, &project.OrganisationRecord{ID: ID{2}, Name: "o"})
	builtIn := raw(t, codec.RecordProject, &project.ProjectRecord{ID: ID{6}, Name: BuiltInProject})
	production := raw(t, codec.RecordProject, &project.ProjectRecord{ID: ID{3}, Name: "p", NextNumber: 8})
	key := func(id byte, name string, hash byte, invalidated bool) rawRecord {
		return raw(t, codec.RecordKey, &keyRecord{ID{id}, name, [32]byte{hash}, ID{2}, "p", ID{3}, 0, invalidated, nil, 0, "", false, false, 0})
	}
	permission := func(id byte, name string, n number) rawRecord {
		return raw(t, codec.RecordPermission, &project.PermissionRecord{ID: ID{id}, Name: name, Number: n})
	}
	role := func(id byte, name string, n number, permissions ...number) rawRecord {
		return raw(t, codec.RecordRole, &project.RoleRecord{ID: ID{id}, Name: name, Number: n, Permissions: permissions})
	}
	grant := func(principal, uri, rights string) rawRecord {
		return raw(t, codec.RecordGrant, &project.GrantRecord{Principal: principal, URI: uri, Rights: []byte(rights)})
	}
	valid := []rawRecord{cluster, organisation, builtIn, production, permission(4, "a", 0), role(5, "r", 3, 0, 4), grant("u", "/a", "\x00\x03")}
	keys := func(keys ...rawRecord) []rawRecord {
		return append(append([]rawRecord{cluster}, keys...), valid[1:]...)
	}
	inBuiltIn := func(more ...rawRecord) []rawRecord { return append(valid[:3:3], more...) }
	with := func(more ...rawRecord) []rawRecord { return append(valid[:len(valid):len(valid)], more...) }
	for name, c := range map[string]struct {
		records []rawRecord
		wrong   string
	}{
		"all well":                      {valid, ""},
		"nothing":                       {nil, "the cluster record is missing"},
		"no cluster":                    {valid[1:2], "precedes the cluster"},
		"a key without a cluster":       {[]rawRecord{key(7, "k", 1, false)}, "between the cluster and the organisations"},
		"a key behind an organisation":  {with(key(7, "k", 1, false)), "between the cluster and the organisations"},
		"keys":                          {keys(key(7, "k", 1, false), key(8, "k", 2, true), key(9, "k", 1, true)), ""},
		"a key again":                   {keys(key(7, "k", 1, false), key(7, "l", 2, false)), "duplicate"},
		"a bad key name":                {keys(key(7, "", 1, false)), "empty"},
		"a key's secret again":          {keys(key(7, "k", 1, false), key(8, "l", 1, false)), "same secret as another"},
		"a bad organisation name":       {[]rawRecord{cluster, raw(t, codec.RecordOrganisation, &project.OrganisationRecord{ID: ID{2}, Name: "\u200b"})}, "U+200B"},
		"no built-in project":           {append([]rawRecord{cluster, organisation}, valid[3:]...), "lacks the built-in project"},
		"none of two":                   {[]rawRecord{cluster, organisation, raw(t, codec.RecordOrganisation, &project.OrganisationRecord{ID: ID{8}, Name: "o"})}, "lacks the built-in project"},
		"a built-in permission":         {inBuiltIn(permission(9, "organisation.get", 0)), "cannot have the permission"},
		"a built-in role":               {inBuiltIn(role(9, "owner", 51)), "cannot have the role"},
		"a built-in right":              {inBuiltIn(grant("u", "/organisation", string(packed.Make([]number{project.NumberOf(project.Management.Owner)})))), ""},
		"a built-in right to come":      {inBuiltIn(grant("u", "/organisation", string(packed.Make([]number{2 * number(len(project.BuiltIns))})))), "has the invalid number"},
		"a bad project name":            {with(raw(t, codec.RecordProject, &project.ProjectRecord{ID: ID{9}, Name: "P"})), `"P"`},
		"a project's id again":          {with(raw(t, codec.RecordProject, &project.ProjectRecord{ID: ID{3}, Name: "q"})), "same ID as another"},
		"two clusters":                  {with(cluster), "duplicate"},
		"a project first":               {[]rawRecord{cluster, production}, "precedes the first organisation"},
		"a permission first":            {[]rawRecord{cluster, organisation, permission(4, "a", 0)}, "precedes the first project"},
		"a permission of no project":    {with(raw(t, codec.RecordOrganisation, &project.OrganisationRecord{ID: ID{8}, Name: "o"}), permission(9, "b", 2)), "precedes the first project"},
		"a role first":                  {[]rawRecord{cluster, organisation, role(5, "r", 3)}, "precedes the first project"},
		"an assignment first":           {[]rawRecord{cluster, grant("u", "/a", "\x00")}, "precedes the first project"},
		"two organisations":             {with(organisation), "duplicate"},
		"two projects":                  {with(production), "duplicate"},
		"a bad permission name":         {with(permission(9, "a b", 2)), `"a b"`},
		"a permission's id again":       {with(permission(4, "b", 2)), "duplicate ID, name or number"},
		"a permission's name again":     {with(permission(9, "a", 2)), "duplicate ID, name or number"},
		"a permission's number again":   {with(permission(9, "b", 0)), "duplicate ID, name or number"},
		"a permission with a role's":    {with(permission(9, "b", 1)), "number 1"},
		"a permission to come":          {with(permission(9, "b", 16)), "number 16"},
		"a bad role name":               {with(role(9, "\t", 1)), "U+0009"},
		"a role's id again":             {with(role(5, "s", 1)), "duplicate ID, name or number"},
		"a role's name again":           {with(role(9, "r", 1)), "duplicate ID, name or number"},
		"a role with a permission's":    {with(role(9, "s", 2)), "number 2"},
		"a role to come":                {with(role(9, "s", 17)), "number 17"},
		"a role's permissions unsorted": {with(role(9, "s", 1, 4, 0)), "out of order"},
		"a role's permission twice":     {with(role(9, "s", 1, 4, 4)), "out of order"},
		"a role of a role":              {with(role(9, "s", 1, 3)), "number 3"},
		"a role's permission to come":   {with(role(9, "s", 1, 16)), "number 16"},
		"a bad principal":               {with(grant("", "/a", "\x00")), "empty"},
		"a bad URI":                     {with(grant("u", "a", "\x00")), `"a"`},
		"a URI that is not canonical":   {with(grant("u", "/b/", "\x00")), `"/b/"`},
		"an assignment of nothing":      {with(grant("u", "/b", "")), "malformed permission set"},
		"rights that are cut off":       {with(grant("u", "/b", "\x80")), "malformed permission set"},
		"an assignment again":           {with(grant("u", "/a", "\x00")), "out of order"},
		"an assignment out of order":    {with(grant("t", "/b", "\x00")), "out of order"},
		"a principal's next":            {with(grant("u", "/b", "\x00"), grant("v", "/a", "\x0f")), ""},
		"a right to come":               {with(grant("v", "/a", "\x10")), "number 16"},
		"a trailer in the middle":       {with(rawRecord{codec.RecordTrailer, nil}, cluster), "trailer"},
		"a trailer too many":            {with(raw(t, codec.RecordTrailer, &trailerRecord{7, 0})), "trailer"},
		"an unknown kind":               {with(rawRecord{99, []byte{0x80}}), ErrUpgrade.Error()},
		"an unknown field":              {with(raw(t, codec.RecordPermission, map[string]int{"colour": 1})), ErrUpgrade.Error()},
		"a record too large":            {with(rawRecord{codec.RecordPermission, make([]byte, maxRecordBytes+1)}), "exceeds the limit"},
	} {
		state, err := ReadSnapshot(bytes.NewReader(craft(t, c.records...)))
		switch {
		case c.wrong == "" && err != nil:
			t.Errorf("%s: %v", name, err)
		case c.wrong == "" && state.Revision != 7:
			t.Errorf("%s: the state is %+v", name, state)
		case c.wrong != "" && (err == nil || !strings.Contains(err.Error(), c.wrong) || strings.Contains(err.Error(), "%!")):
			t.Errorf("%s: %v, want %q", name, err, c.wrong)
		}
	}
}

// TestCraftedGroups: groups and included roles that no command can have led to are refused.
func TestCraftedGroups(t *testing.T) {
	valid := []rawRecord{
		raw(t, codec.RecordCluster, &clusterRecord{Cluster: ID{1}}), raw(t, codec.RecordOrganisation, &project.OrganisationRecord{ID: ID{2}, Name: "o"}),
		raw(t, codec.RecordProject, &project.ProjectRecord{ID: ID{6}, Name: BuiltInProject}),
		raw(t, codec.RecordProject, &project.ProjectRecord{ID: ID{3}, Name: "p", NextNumber: 8, DeletedGroups: []string{"group:old"}}),
	}
	role := func(id byte, n number, includes ...number) rawRecord {
		return raw(t, codec.RecordRole, &project.RoleRecord{ID: ID{id}, Name: fmt.Sprint("r", id), Number: n, Includes: includes})
	}
	group := func(name string) rawRecord { return raw(t, codec.RecordGroup, &project.GroupRecord{Name: name}) }
	member := func(member, group string) rawRecord {
		return raw(t, codec.RecordMembership, &project.MembershipRecord{Member: member, Group: group, Until: 0})
	}
	grant := raw(t, codec.RecordGrant, &project.GrantRecord{Principal: "u", URI: "/", Rights: []byte(packed.Make([]number{0}))})
	const backlogBatch = 1024
	var many []rawRecord // most of them go through the backlog
	for i := range 3*backlogBatch + 1 {
		many = append(many, group(fmt.Sprint("group:", i)))
	}
	last, next := fmt.Sprint("group:", len(many)-1), raw(t, codec.RecordProject, &project.ProjectRecord{ID: ID{4}, Name: "q"})
	for name, c := range map[string]struct {
		records []rawRecord
		wrong   string
	}{
		"all well":                  {[]rawRecord{role(4, 1, 3), role(5, 3), group("group:a"), group("group:b"), member("group:a", "group:b"), member("u", "group:old")}, ""},
		"roles in each other":       {[]rawRecord{role(4, 1, 3), role(5, 3, 1)}, "includes itself"},
		"a role in itself":          {[]rawRecord{role(4, 1, 1)}, "includes itself"},
		"a permission as a role":    {[]rawRecord{role(4, 1, 2)}, "includes the invalid role number 2"},
		"a role to come":            {[]rawRecord{role(4, 1, 17)}, "includes the invalid role number 17"},
		"a group again":             {[]rawRecord{group("group:a"), group("group:a")}, "duplicate"},
		"a deleted group":           {[]rawRecord{group("group:old")}, "duplicate"},
		"a user as a group":         {[]rawRecord{group("anna")}, `"anna"`},
		"a member of no group":      {[]rawRecord{member("u", "group:a")}, "does not exist"},
		"a group that is no member": {[]rawRecord{group("group:a"), member("group:b", "group:a")}, "does not exist"},
		"members out of order":      {[]rawRecord{group("group:a"), member("v", "group:a"), member("u", "group:a")}, "out of order"},
		"a grant after the members": {[]rawRecord{group("group:a"), member("u", "group:a"), grant}, "out of order"},
		"many groups":               {slices.Concat(many, []rawRecord{grant, member("u", last), next, group(last)}), ""},
		"many, and the last again":  {slices.Concat(many, []rawRecord{group(last), grant}), "duplicate"},
		"many, and all again":       {slices.Concat(many, many, []rawRecord{next}), `duplicate group "group:0"`},
	} {
		_, err := ReadSnapshot(bytes.NewReader(craftAt(t, MaxLevel, append(valid[:len(valid):len(valid)], c.records...)...)))
		if (err != nil) != (c.wrong != "") || err != nil && !strings.Contains(err.Error(), c.wrong) {
			t.Errorf("%s: %v, want %q", name, err, c.wrong)
		}
	}
	early := append(valid[:3:3], raw(t, codec.RecordProject, &project.ProjectRecord{ID: ID{3}, Name: "p"}), group("group:a"))
	if _, err := ReadSnapshot(bytes.NewReader(craftAt(t, base.LevelOfGroups-1, early...))); err == nil {
		t.Error("a group is read below its level")
	}
}

func TestHostileSnapshots(t *testing.T) {
	for name, data := range hostile() {
		for kind := codec.RecordCluster; kind <= codec.RecordGrant; kind++ {
			snapshot := craft(t, rawRecord{kind, []byte(data)})
			var err error
			if n := allocated(func() { _, err = ReadSnapshot(bytes.NewReader(snapshot)) }); n > 32<<20 {
				t.Errorf("%s as a record of kind %d: %d bytes allocated for %d", name, kind, n, len(snapshot))
			}
			if err == nil {
				t.Errorf("%s as a record of kind %d is read", name, kind)
			}
		}
	}
}

func TestSnapshotOfNothing(t *testing.T) {
	want := &State{}
	state, err := ReadSnapshot(bytes.NewReader(content(t, want)))
	if err != nil || state.Digest() != want.Digest() {
		t.Errorf("the empty state comes back as %+v, %v", state, err)
	}
}

func TestLaterSnapshot(t *testing.T) {
	data := goldenSnapshot(t)
	data[len(snapshotMagic)]++
	if _, err := ReadSnapshot(bytes.NewReader(data)); !errors.Is(err, ErrUpgrade) {
		t.Errorf("a later format: %v", err)
	}
	data[0]++
	if _, err := ReadSnapshot(bytes.NewReader(data)); err == nil || errors.Is(err, ErrUpgrade) {
		t.Errorf("another magic: %v", err)
	}
}

// TestSnapshotReader: a snapshot may arrive in any pieces, and errors of the source are returned.
func TestSnapshotReader(t *testing.T) {
	good := goldenSnapshot(t)
	for name, r := range map[string]io.Reader{
		"one byte":                 iotest.OneByteReader(bytes.NewReader(good)),
		"half":                     iotest.HalfReader(bytes.NewReader(good)),
		"data and the end at once": iotest.DataErrReader(bytes.NewReader(good)),
	} {
		if _, err := ReadSnapshot(r); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	broken := errors.New("the disk is gone")
	for _, n := range []int{0, 10, 50, 500, len(good) - 1, len(good)} {
		r := io.MultiReader(bytes.NewReader(good[:n]), iotest.ErrReader(broken))
		if _, err := ReadSnapshot(r); !errors.Is(err, broken) {
			t.Errorf("after %d bytes: %v", n, err)
		}
	}
}

// A fullDisk accepts some bytes and then fails.
type fullDisk struct{ left int }

var errFull = errors.New("no space left on device")

func (d *fullDisk) Write(p []byte) (int, error) {
	if len(p) > d.left {
		n := d.left
		d.left = 0
		return n, errFull
	}
	d.left -= len(p)
	return len(p), nil
}

func TestSnapshotWriter(t *testing.T) {
	m := newFixture(t)
	for i := range 3000 { // more than is buffered
		m.must(&PutGrant{m.scope, fmt.Sprint("usr_", i), "/project/456/documents", []ID{readID}, nil})
	}
	size := len(snapshotOf(t, m.store.State()))
	for _, room := range []int{0, 1, 4 << 10, 64 << 10, 100_000, size - 1} {
		if err := m.store.State().WriteSnapshot(&fullDisk{room}); !errors.Is(err, errFull) {
			t.Errorf("with room for %d of %d bytes: %v", room, size, err)
		}
	}
	if err := m.store.State().WriteSnapshot(&fullDisk{size}); err != nil {
		t.Error(err)
	}
}

// TestLaterLevel: a snapshot of a level that this version does not support is refused.
func TestLaterLevel(t *testing.T) {
	state := *newFixture(t).store.State()
	state.Level = MaxLevel + 1
	var b bytes.Buffer
	if err := state.WriteSnapshot(&b); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadSnapshot(&b); !errors.Is(err, ErrUpgrade) {
		t.Errorf("read with %v", err)
	}
}
