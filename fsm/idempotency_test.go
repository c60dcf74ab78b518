package fsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// sent returns a command of a key with a request id and a hash of its content.
func sent(key, request ID, content uint64, body Body) *Command {
	c := by(key, body)
	c.Envelope.Request, c.Envelope.Content = request, content
	return c
}

// TestRepeatedGrant: a grant loses its answer, somebody revokes it, and the client sends the grant
// again. It stays revoked.
func TestRepeatedGrant(t *testing.T) {
	grant := func(m *machine) *Command {
		return sent(rootID, ID{0xaa}, 7, &PutGrant{m.scope, "usr_1", "/invoices", []ID{readID}, nil})
	}
	revoke := func(m *machine) *Command {
		return sent(rootID, ID{0xbb}, 8, &Revoke{m.scope, "usr_1", "/invoices", []ID{readID}, nil})
	}
	for name, play := range map[string]func(m *machine) Result{
		"one by one": func(m *machine) Result {
			m.play(grant(m))
			m.play(revoke(m))
			return m.play(grant(m))[0]
		},
		"in one batch":  func(m *machine) Result { return m.play(grant(m), revoke(m), grant(m))[2] },
		"in two":        func(m *machine) Result { m.play(grant(m)); return m.play(revoke(m), grant(m))[1] },
		"over snapshot": func(m *machine) Result { m.play(grant(m), revoke(m)); m.restart(); return m.play(grant(m))[0] },
	} {
		m := newFixture(t)
		first := m.index + 1
		r := play(m)
		want := Outcome{Content: 7, Revision: first}
		if r.Err != nil || !r.Repeated || r.Outcome == nil || *r.Outcome != want {
			t.Errorf("%s: the repetition came to %+v", name, r)
		}
		if m.allows("usr_1", "/invoices", "doc.read") {
			t.Errorf("%s: the grant was carried out twice", name)
		}
		if got, ok := m.store.State().Remembered(rootID, ID{0xaa}); !ok || got != want {
			t.Errorf("%s: remembered %+v, %v", name, got, ok)
		}
		if _, err := m.store.State().Try(grant(m)); err != nil {
			t.Errorf("%s: asked before, it is refused: %v", name, err)
		}
		// The same id of another key is another request.
		if r := m.play(sent(editorKey, ID{0xaa}, 9, grant(m).Body))[0]; r.Repeated {
			t.Errorf("%s: another key's request came to %+v", name, r)
		}
	}
}

func TestRememberedIDs(t *testing.T) {
	m := newFixtureWithKeys(t)
	for i, c := range []struct {
		body Body
		id   ID
	}{
		{&PutPermission{m.scope, newID, "doc.print", "", nil}, newID},
		{&PutPermission{m.scope, ID{77}, "doc.print", "again", nil}, newID},
		{&UpdatePermission{m.scope, newID, "", "changed", nil}, newID},
		{&PutRole{m.scope, ID{78}, "printer", "", nil, nil, nil}, ID{78}},
		{&UpdateRole{m.scope, ID{78}, "", "", nil, nil, nil}, ID{78}},
		{&PutGrant{m.scope, "u", "/", nil, []ID{{78}}}, ID{}},
		{&DeleteRole{m.scope, ID{78}}, ID{}},
		{&CreateOrganisation{ID{80}, "new", ID{81}, ID{82}, "default", ID{83}, "first", [32]byte{83}}, ID{80}},
		{&CreateProject{Scope{Organisation: m.scope.Organisation, Project: ID{84}}, "printing"}, ID{84}},
		{newKey(builtInScope, ID{85}, roleViewer), ID{85}},
		{&InvalidateKey{builtInScope, ID{85}}, ID{85}},
		{&BeginRestore{ID{86}, 5}, ID{}},
		{&Checkpoint{}, ID{}},
	} {
		command := sent(rootID, ID{1, byte(i)}, uint64(i), c.body)
		m.mustBy(command)
		if got, ok := m.store.State().Remembered(rootID, ID{1, byte(i)}); !ok || got != (Outcome{nil, c.id, uint64(i), m.index}) {
			t.Errorf("%T is remembered as %+v, %v", c.body, got, ok)
		}
		before := m.store.State()
		if r := m.play(command)[0]; r.Err != nil || !r.Repeated || r.Outcome.ID != c.id || r.Permission != nil || r.Key != nil {
			t.Errorf("%T repeated comes to %+v", c.body, r)
		}
		if before.Digest() != m.store.State().Digest() {
			t.Errorf("%T repeated changed something", c.body)
		}
	}
}

// TestRememberedErrors: a request that failed fails again in the same way, even if it would succeed
// now. Errors that tell the client to retry are the exception.
func TestRememberedErrors(t *testing.T) {
	m := newFixture(t)
	missing := sent(rootID, ID{0xaa}, 1, &PutGrant{m.scope, "usr_1", "/a", []ID{newID}, nil})
	first := m.play(missing)[0]
	if first.Err == nil || first.Err.Code != CodeNotFound || first.Repeated {
		t.Fatalf("the grant came to %+v", first)
	}
	m.must(&PutPermission{m.scope, newID, "doc.print", "", nil})
	m.restart()
	if r := m.play(missing)[0]; !r.Repeated || !reflect.DeepEqual(r.Err, first.Err) || !reflect.DeepEqual(r.Outcome.Err, first.Err) {
		t.Errorf("the repetition came to %+v", r)
	}
	if _, err := m.store.State().Try(missing); !reflect.DeepEqual(err, error(first.Err)) {
		t.Errorf("asked before: %v", err)
	}

	other := sent(rootID, ID{0xaa}, 2, missing.Body)
	if r := m.play(other)[0]; !because(base.RequestIDReused, "aa000000000000000000000000000000").Is(r.Err) || r.Repeated {
		t.Errorf("another request under the id came to %+v", r)
	}
	if got, _ := m.store.State().Remembered(rootID, ID{0xaa}); got.Content != 1 {
		t.Errorf("another request took its place: %+v", got)
	}

	// A key gets the outcome of its request even if the key is invalid now.
	ended := sent(editorKey, ID{0xcc}, 1, &PutPermission{m.scope, ID{71}, "doc.sign", "", nil})
	m = newFixtureWithKeys(t)
	m.mustBy(ended)
	m.must(&InvalidateKey{builtInScope, editorKey})
	if r := m.play(ended)[0]; r.Err != nil || !r.Repeated {
		t.Errorf("a request of a key that ended came to %+v", r)
	}

	long := sent(rootID, ID{0xdd}, 1, &PutGrant{m.scope, "usr_1", "/a", []ID{readID}, nil})
	long.Envelope.Requires = []Requirement{{"role.get", "/other/" + strings.Repeat("é", 1100), []string{""}}}
	if first = m.play(long)[0]; first.Err == nil || len(first.Err.Message) < 2000 {
		t.Fatalf("it came to %+v", first)
	}
	r := m.play(long)[0]
	const maxStoredBytes = 512
	if n := len(r.Err.Message); n > maxStoredBytes+100 || r.Err.Code != CodePermissionDenied || !strings.HasPrefix(first.Err.Message, r.Err.Message[:500]) {
		t.Errorf("repeated, the message has %d bytes: %s", n, r.Err.Message)
	}
}

func TestNotRemembered(t *testing.T) {
	m := newFixtureWithKeys(t)
	m.must(&CreateProject{Scope{Organisation: m.scope.Organisation, Project: ID{61}}, "beta"})
	m.grantMany("u", base.MaxRemovedAtOnce+1, func(i int) string { return ManagementURI(m.scope.Organisation, "project", "beta", fmt.Sprint(i)) })
	m.must(&DeleteProject{Scope{Organisation: m.scope.Organisation, Project: ID{61}}})
	again := sent(rootID, ID{0xaa}, 1, &CreateProject{Scope{Organisation: m.scope.Organisation, Project: ID{62}}, "beta"})
	if r := m.play(again)[0]; r.Err == nil || r.Err.Code != CodeUnavailable {
		t.Fatalf("the project came to %+v", r)
	}
	for m.store.State().IsSweeping(builtInScope) {
		m.must(&Sweep{builtInScope, 1000, false})
	}
	if r := m.play(again)[0]; r.Err != nil || r.Repeated || r.Project == nil {
		t.Errorf("told to retry, and then: %+v", r)
	}

	before := m.store.State()
	c := byCluster(&PutPermission{m.scope, ID{71}, "doc.sign", "", nil})
	c.Envelope.Request = ID{0xbb}
	for range 2 {
		if r := m.play(c)[0]; r.Err != nil || r.Repeated || r.Permission == nil {
			t.Errorf("the cluster's own command came to %+v", r)
		}
	}
	if after := m.store.State(); after.requests.young.len() != before.requests.young.len() || after.requests.old.len() != before.requests.old.len() {
		t.Error("the cluster's own command is remembered")
	}

	m = newMachineAt(t, 1)
	put := sent(rootID, ID{0xaa}, 1, &PutPermission{m.scope, ID{71}, "doc.sign", "", nil})
	for range 2 {
		if r := m.play(put)[0]; r.Err != nil || r.Repeated {
			t.Errorf("at level 1 it came to %+v", r)
		}
	}
	if _, ok := m.store.State().Remembered(rootID, ID{0xaa}); ok {
		t.Error("level 1 remembers")
	}
	m.must(&RaiseLevel{2})
	for i := range 2 {
		if r := m.play(put)[0]; r.Err != nil || r.Repeated != (i == 1) {
			t.Errorf("at level 2, time %d, it came to %+v", i, r)
		}
	}
}

// TestGenerations_Long: the newest 131,072 requests are remembered, and older ones are forgotten.
func TestGenerations_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	at := func(i int) ID { return ID{byte(i * 31), byte(i), byte(i >> 8), byte(i >> 16), 1} }
	b := newBatch(&State{Level: base.LevelOfClusters})
	const all = 2*base.GenerationSize + 1000
	for i := range all {
		b.revision = uint64(i)
		var r Result
		if i%1000 == 0 {
			r = failed(base.PermissionNotFound.With(i))
		}
		b.remember(&Envelope{Key: ID{1}, Request: at(i), Content: uint64(i)}, &r)
		if i%5000 == 0 {
			b = newBatch(b.finish(b.revision))
		}
	}
	s := b.finish(all)
	if young, old := s.requests.young.len(), s.requests.old.len(); young != 1000 || old != base.GenerationSize {
		t.Errorf("%d and %d are remembered", young, old)
	}
	s.organisations = s.organisations.Copy()
	back, err := ReadSnapshot(bytes.NewReader(whole(t, s)))
	if err != nil {
		t.Fatal(err)
	}
	for name, s := range map[string]*State{"built": s, "read": back} {
		for i := range all {
			m, ok := s.Remembered(ID{1}, at(i))
			if want := i >= base.GenerationSize; ok != want {
				t.Fatalf("%s: request %d is remembered: %v", name, i, ok)
			}
			if ok && (m.Content != uint64(i) || m.Revision != uint64(i) || (m.Err != nil) != (i%1000 == 0)) {
				t.Fatalf("%s: request %d is remembered as %+v", name, i, m)
			}
		}
	}
	if s.Digest() != back.Digest() {
		t.Error("read back, the digest is another")
	}
}

// TestRequestsCountInDigest: each part of a remembered request counts.
func TestRequestsCountInDigest(t *testing.T) {
	digest := func(key, id ID, content, revision uint64, r Result, young bool) [32]byte {
		b := newBatch(&State{Level: base.LevelOfClusters})
		b.revision = revision
		b.remember(&Envelope{Key: key, Request: id, Content: content}, &r)
		if !young {
			b.state.requests.old, b.state.requests.young = b.state.requests.young, generation{}
		}
		return b.finish(9).Digest()
	}
	digests := [][32]byte{
		(&State{Level: base.LevelOfClusters, Revision: 9}).Digest(),
		digest(ID{1}, ID{2}, 3, 4, Result{}, true),
		digest(ID{5}, ID{2}, 3, 4, Result{}, true),
		digest(ID{1}, ID{5}, 3, 4, Result{}, true),
		digest(ID{1}, ID{2}, 5, 4, Result{}, true),
		digest(ID{1}, ID{2}, 3, 5, Result{}, true),
		digest(ID{1}, ID{2}, 3, 4, Result{Key: &Key{ID: ID{5}}}, true),
		digest(ID{1}, ID{2}, 3, 4, failed(&Error{Code: CodeNotFound, Message: "x"}), true),
		digest(ID{1}, ID{2}, 3, 4, failed(&Error{Code: CodeNotFound, Message: "y"}), true),
		digest(ID{1}, ID{2}, 3, 4, failed(&Error{Code: CodeAlreadyExists, Message: "x"}), true),
		digest(ID{1}, ID{2}, 3, 4, Result{}, false),
	}
	for i, d := range digests {
		if slices.Contains(digests[:i], d) {
			t.Errorf("digest %d is that of another memory", i)
		}
	}
}

// TestCraftedRequests is like TestCraftedSnapshots.
func TestCraftedRequests(t *testing.T) {
	cluster := raw(t, codec.RecordCluster, &clusterRecord{Cluster: ID{1}})
	entry := func(key, id, revision byte) string {
		data := make([]byte, requestBytes)
		data[0], data[16], data[requestBytes-1] = key, id, revision
		return string(data)
	}
	requests := func(old bool, entries string, failures ...base.FailedRecord) rawRecord {
		return raw(t, codec.RecordRequests, &requestsRecord{old, []byte(entries), failures})
	}
	one, two := entry(1, 1, 1), entry(1, 2, 2)
	for name, c := range map[string]struct {
		level   uint32
		records []rawRecord
		wrong   string
	}{
		"all well":                   {2, []rawRecord{cluster, requests(true, one), requests(false, two, base.FailedRecord{Request: 0, Code: CodeNotFound, Message: "x"})}, ""},
		"in two records":             {2, []rawRecord{cluster, requests(false, one), requests(false, two)}, ""},
		"at level 1":                 {1, []rawRecord{cluster, requests(false, one)}, "level 1"},
		"before the cluster":         {2, []rawRecord{requests(false, one), cluster}, "precede the cluster"},
		"the old ones last":          {2, []rawRecord{cluster, requests(false, one), requests(true, two)}, "follow the young"},
		"none":                       {2, []rawRecord{cluster, requests(false, "")}, "0 bytes"},
		"half of one":                {2, []rawRecord{cluster, requests(false, one[:63])}, "63 bytes"},
		"out of order":               {2, []rawRecord{cluster, requests(false, two+one)}, "out of order"},
		"one twice":                  {2, []rawRecord{cluster, requests(false, one+one)}, "out of order"},
		"out of order over records":  {2, []rawRecord{cluster, requests(false, two), requests(false, one)}, "out of order"},
		"one in both generations":    {2, []rawRecord{cluster, requests(true, one), requests(false, one)}, "invalid revision"},
		"of the cluster itself":      {2, []rawRecord{cluster, requests(false, entry(0, 1, 1))}, "invalid revision"},
		"of a revision to come":      {2, []rawRecord{cluster, requests(false, entry(1, 1, 8))}, "invalid revision 8"},
		"a failure of none":          {2, []rawRecord{cluster, requests(false, one, base.FailedRecord{Request: 1, Code: CodeNotFound, Message: "x"})}, "invalid request index 1"},
		"two failures of one":        {2, []rawRecord{cluster, requests(false, one, base.FailedRecord{Request: 0, Code: CodeNotFound, Message: "x"}, base.FailedRecord{Request: 0, Code: CodeNotFound, Message: "y"})}, "invalid request index 0"},
		"a failure without code":     {2, []rawRecord{cluster, requests(false, one, base.FailedRecord{Request: 0, Code: 0, Message: "x"})}, "has an invalid error"},
		"a failure that says retry":  {2, []rawRecord{cluster, requests(false, one, base.FailedRecord{Request: 0, Code: CodeUnavailable, Message: "x"})}, "has an invalid error"},
		"a failure of too many word": {2, []rawRecord{cluster, requests(false, one, base.FailedRecord{Request: 0, Code: CodeNotFound, Message: strings.Repeat("x", 600)})}, "has an invalid error"},
	} {
		state, err := ReadSnapshot(bytes.NewReader(craftAt(t, c.level, c.records...)))
		switch {
		case c.wrong == "" && err != nil:
			t.Errorf("%s: %v", name, err)
		case c.wrong == "" && state.requests.young.len()+state.requests.old.len() != 2:
			t.Errorf("%s: %+v", name, state.requests)
		case c.wrong != "" && (err == nil || !strings.Contains(err.Error(), c.wrong) || strings.Contains(err.Error(), "%!")):
			t.Errorf("%s: %v, want %q", name, err, c.wrong)
		}
	}
	var full []rawRecord
	for i := range base.GenerationSize/requestsInRecord + 1 {
		var entries strings.Builder
		for j := range requestsInRecord {
			data := make([]byte, requestBytes)
			data[0] = 1
			binary.BigEndian.PutUint64(data[16:], uint64(i*requestsInRecord+j))
			entries.Write(data)
		}
		full = append(full, requests(true, entries.String()))
	}
	if _, err := ReadSnapshot(bytes.NewReader(craftAt(t, 2, append([]rawRecord{cluster}, full...)...))); err == nil || !strings.Contains(err.Error(), "more than 131072") {
		t.Errorf("a generation that is too large: %v", err)
	}
}

// TestPublishedRequestsStay_Long: the requests of a published state never change.
func TestPublishedRequestsStay_Long(t *testing.T) {
	testsize.Slow(t)
	r := rand.New(rand.NewPCG(1, 2))
	b := newBatch(&State{Level: base.LevelOfClusters})
	type kept struct {
		state *State
		n     int
	}
	var all []kept
	var ids []ID
	for i := range 3000 {
		ids = append(ids, randomID(r))
		b.remember(&Envelope{Key: ID{1}, Request: ids[i]}, &Result{})
		if r.IntN(10) == 0 {
			s := b.finish(uint64(i))
			all = append(all, kept{s, i + 1})
			b = newBatch(s)
		}
	}
	for _, k := range all {
		for i, id := range ids {
			if _, ok := k.state.Remembered(ID{1}, id); ok != (i < k.n) {
				t.Fatalf("a state of %d requests remembers number %d: %v", k.n, i, ok)
			}
		}
	}
}
