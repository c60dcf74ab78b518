package fsm

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// transaction returns a transaction of a key.
func transaction(key ID, parts ...*Command) *Command { return by(key, &Transaction{Parts: parts}) }

// part returns a part of a transaction. Each of the admin permissions that it requires is a permission and a URI.
func part(body Body, requires ...[2]string) *Command {
	return &Command{Envelope{Requires: by(rootID, nil, requires...).Envelope.Requires}, body}
}

// oneByOne makes the changes of a transaction one after the other, each as a command of its own, but all at one revision. It stops at
// the first that fails.
func oneByOne(s *State, c *Command) (*State, []Result) {
	var results []Result
	revision := s.Revision + 1
	for _, part := range c.Body.(*Transaction).Parts {
		alone := Command{c.Envelope, part.Body}
		alone.Envelope.Requires, alone.Envelope.Until = part.Envelope.Requires, part.Envelope.Until
		b := newBatch(s)
		b.revision = revision
		r := b.execute(&alone)
		b.nameProjects(r.Changes)
		results = append(results, r)
		if r.Err != nil {
			break
		}
		s = b.finish(revision)
	}
	return s, results
}

// checkTransaction applies a transaction to a state. It has to do the same as its parts one by one or, if one of them fails, nothing.
func checkTransaction(t testing.TB, before *State, c *Command) (*machine, Result) {
	t.Helper()
	m := &machine{t: t, store: newStore(t), scope: productionScope, index: before.Revision}
	m.store.publish(before)
	digest, records := before.Backup().Digest(), content(t, before)
	_, tried := before.Try(c)
	r := m.play(c)[0]
	want, each := oneByOne(before, c)
	after := m.store.State()

	if last := len(each) - 1; last >= 0 && each[last].Err != nil {
		refused := *each[last].Err
		if base.SetPart(&refused, last+1); last == 0 && because(base.KeyInvalid).Is(&refused) {
			base.SetPart(&refused, 0) // that says nothing of the part
		}
		for i, one := range each[:last] {
			if refused.Code == CodeNotFound && one.existedBefore(c.Body.(*Transaction).Parts[i].Body) {
				refused = *base.NamesTaken.With() // the part may mean what an earlier one was to create
			}
		}
		if !reflect.DeepEqual(r.Err, &refused) || tried == nil || tried.Error() != r.Err.Error() {
			t.Errorf("together, it comes to %v, and tried to %v; one by one, change %d fails: %v", r.Err, tried, last+1, each[last].Err)
		}
		if r.Changes != nil || r.Parts != nil {
			t.Errorf("a refusal answers %+v", r)
		}
		want = before
	} else {
		if r.Err != nil || tried != nil {
			t.Fatalf("together, it comes to %v, and tried to %v; one by one, all succeed", r.Err, tried)
		}
		var changes []Change
		for i, one := range each {
			changes = append(changes, one.Changes...)
			if len(one.Changes) == 0 {
				one.Changes = r.Parts[i].Changes[:0]
			}
			if !reflect.DeepEqual(r.Parts[i], one) {
				t.Errorf("together, change %d, a %T, comes to\n%+v\nand alone to\n%+v", i+1, c.Body.(*Transaction).Parts[i].Body, r.Parts[i], one)
			}
		}
		if !reflect.DeepEqual(r.Changes, changes) && len(changes) > 0 {
			t.Errorf("together, the changes are\n%+v\none by one\n%+v", r.Changes, changes)
		}
		checkEntry(t, after, c, changes)
	}
	if !bytes.Equal(content(t, after), content(t, want)) || after.FirstEnd() != want.FirstEnd() || after.Bytes() != want.Bytes() {
		t.Errorf("%+v leads to another state together than one by one, with %v", c.Body, r.Err)
	}
	if before.Backup().Digest() != digest || !bytes.Equal(content(t, before), records) {
		t.Errorf("%+v changed the state before it", c.Body)
	}
	if err := checkUsage(after); err != nil {
		t.Error(err)
	}
	m.restart()
	if !bytes.Equal(whole(t, m.store.State()), whole(t, after)) {
		t.Error("a snapshot changed the state")
	}
	return m, r
}

// checkEntry fails unless a transaction has one entry in the history, or none if it changed nothing.
func checkEntry(t testing.TB, s *State, c *Command, changes []Change) {
	t.Helper()
	entries, _ := s.HistoryAfter(s.Epoch, s.Revision-1)
	n := 0
	for e := range entries {
		got := e.Read()
		if len(got.Changes) > 0 || noOpCount(got)+hiddenCount(got)+len(got.Causes)+len(got.Requests()) == 0 { // the others are for undo and recoveries
			n++
		}
		if got.Revision != s.Revision || got.Call != KindTransaction || got.Key != c.Envelope.Key || len(got.Changes) != len(changes) {
			t.Errorf("the history has %+v", got)
		}
	}
	if (n == 1) != (len(changes) > 0) || n > 1 {
		t.Errorf("%d changes have %d entries in the history", len(changes), n)
	}
}

// TestTransaction: each part is authorized as if it came alone after those before it.
func TestTransaction(t *testing.T) {
	owner := ID{47}
	m := newFixtureWithKeys(t)
	m.must(newKey(builtInScope, owner, roleOwner))
	m.must(&SetQuotas{acmeScope.Organisation, Quotas{Grants: 4}})
	state := m.store.State()
	put := func(name string) *Command {
		return part(&PutPermission{m.scope, ID{98, name[0]}, name, "", nil}, [2]string{"permission.create", own("permission", name)})
	}
	grant := func(principal string) *Command { return part(&PutGrant{m.scope, principal, "/a", []ID{readID}, nil}) }
	acmeGrant := func(i int) *Command {
		return part(&PutGrant{acmeBuiltIn, fmt.Sprint("usr_", i), ManagementURI(acmeScope.Organisation), nil, []ID{roleViewer}})
	}
	until := func(time int64, c *Command) *Command {
		c.Envelope.Until = time
		return c
	}

	for name, c := range map[string]struct {
		key   ID
		parts []*Command
		place int // of the part that fails
		want  refusal
	}{
		"nothing": {key: rootID},
		"a part names what those before it created": {key: rootID, parts: []*Command{
			part(&PutPermission{m.scope, newID, "doc.print", "", nil}),
			part(&PutRole{m.scope, ID{98}, "printer", "", []ID{newID}, nil, nil}),
			part(&PutGrant{m.scope, "usr_9", "/a", []ID{newID}, []ID{{98}}}),
			part(&PutGroup{m.scope, "group:new", ""}), part(&AddMembers{m.scope, "group:new", []string{"usr_9"}}),
		}},
		"a part names what comes later": {rootID, []*Command{part(&PutGrant{m.scope, "usr_9", "/a", []ID{newID}, nil}), part(&PutPermission{m.scope, newID, "doc.print", "", nil})},
			1, because(base.PermissionNotFound, newID)},
		"two deletions":                  {key: rootID, parts: []*Command{part(&DeletePermission{m.scope, readID}), part(&DeletePermission{m.scope, shareID}), part(&DeleteRole{m.scope, viewerID})}},
		"a deletion, and the name again": {key: rootID, parts: []*Command{part(&DeletePermission{m.scope, readID}), part(&PutPermission{m.scope, newID, "doc.read", "", nil})}},
		"what is deleted is gone":        {rootID, []*Command{part(&DeletePermission{m.scope, readID}), grant("usr_9")}, 2, because(base.PermissionNotFound, readID)},
		"a grant, and taken back":        {key: rootID, parts: []*Command{grant("usr_9"), part(&Revoke{m.scope, "usr_9", "/a", []ID{readID}, nil})}},
		"what was there already":         {key: rootID, parts: []*Command{part(&PutGrant{m.scope, "usr_2", "/project/*/documents", nil, []ID{viewerID}})}},
		"a missing right":                {viewerKey, []*Command{put("x"), put("y")}, 1, missing("permission.create", own("permission", "x"))},
		"its own rights are gone": {owner, []*Command{put("x"), part(&Revoke{builtInScope, KeyPrincipal(owner), own(), nil, []ID{roleOwner}}), put("y")},
			3, missing("permission.create", own("permission", "y"))},
		"its own key ended":            {owner, []*Command{put("x"), part(&InvalidateKey{builtInScope, owner}), put("y")}, 3, because(base.KeyInvalid)},
		"its own key ends at the last": {key: owner, parts: []*Command{put("x"), part(&InvalidateKey{builtInScope, owner})}},
		"the last owner":               {rootID, []*Command{part(&InvalidateKey{builtInScope, owner}), part(&Revoke{builtInScope, KeyPrincipal(rootID), own(), nil, []ID{roleOwner}})}, 2, because(base.LastOwner)},
		"another project":              {appKey, []*Command{part(&PutGroup{m.scope, "group:new", ""}), part(&PutGroup{builtInScope, "group:new", ""})}, 2, because(base.KeyOfOtherProject)},
		"another organisation":         {rootID, []*Command{grant("usr_9"), acmeGrant(1)}, 2, because(base.KeyOfOtherProject)},
		"an invalid key":               {invalidKey, nil, 0, because(base.KeyInvalid)},
		"a quota":                      {acmeKey, []*Command{acmeGrant(1), acmeGrant(2), acmeGrant(3), acmeGrant(4)}, 4, because(base.GrantQuotaExceeded)},
		"some end by themselves": {key: rootID, parts: []*Command{until(70, grant("usr_9")), grant("usr_8"), until(60, part(newKey(builtInScope, newID, roleViewer))),
			until(90, grant("usr_9")), until(50, part(&Revoke{m.scope, "usr_8", "/a", []ID{readID}, nil}))}},
		"one cannot end by itself": {rootID, []*Command{grant("usr_9"), until(70, put("x"))}, 2, because(base.EndUnsupported)},
		"one ended before":         {rootID, []*Command{until(70, grant("usr_9")), until(1, grant("usr_8"))}, 2, because(base.EndPassed)},
	} {
		t.Run(name, func(t *testing.T) {
			command := transaction(c.key, c.parts...)
			if len(c.parts) == 0 {
				m := &machine{t: t, store: newStore(t), scope: m.scope, index: state.Revision}
				m.store.publish(state)
				if r := m.play(command)[0]; (r.Err != nil) != (c.want.Problem != "") || r.Err != nil && !c.want.Is(r.Err) {
					t.Errorf("it comes to %v, want %v", r.Err, c.want)
				}
				return
			}
			_, r := checkTransaction(t, state, command)
			switch {
			case c.place == 0 && r.Err != nil:
				t.Errorf("it is refused: %v", r.Err)
			case c.place != 0 && (!c.want.Is(r.Err) || partOf(r.Err) != c.place):
				t.Errorf("it comes to %v, want %v of part %d", r.Err, c.want, c.place)
			}
		})
	}
}

// TestPartsOfTransactions: only changes of a project's access can be in a transaction.
func TestPartsOfTransactions(t *testing.T) {
	m := newFixtureWithKeys(t)
	grant := part(&PutGrant{m.scope, "usr_9", "/a", []ID{readID}, nil})
	possible := 0
	for kind := Kind(0); kind < 255; kind++ {
		body, known := newBody(kind)
		if !known {
			continue
		}
		if canBePart(body) {
			possible++
			continue
		}
		for _, key := range []ID{rootID, {}} {
			c := transaction(key, grant, part(body))
			if _, err := m.store.State().Try(c); !because(base.PartUnsupported, kind).Is(err) || partOf(err.(*Error)) != 2 {
				t.Errorf("a %T in a transaction comes to %v", body, err)
			}
			if _, err := c.Encode(); !because(base.PartUnsupported, kind).Is(err) {
				t.Errorf("a %T in a transaction is encoded: %v", body, err)
			}
		}
	}
	if possible != 43 {
		t.Errorf("%d kinds can be parts", possible)
	}
}

// Nodes of the previous release reject a review in a transaction, so apply must do the same at their level.
func TestNoReviewInATransactionBeforeLevel34(t *testing.T) {
	m := newMachineAt(t, base.LevelOfConditionalWrites-1)
	review := part(&SignReview{m.scope, "/docs", Review{Report: [32]byte{1}}})
	if r := m.play(transaction(rootID, review))[0]; !because(base.PartUnsupported, KindSignReview).Is(r.Err) {
		t.Errorf("it comes to %v", r.Err)
	}
}

// TestNothingOfLevel10BeforeIt: level 9 rejects transactions, and level 10 expiries in them.
func TestNothingOfLevel10BeforeIt(t *testing.T) {
	for _, level := range []uint32{9, 10} {
		m := newMachineAt(t, level)
		m.must(&PutPermission{m.scope, readID, "doc.read", "", nil})
		ending := part(&PutGrant{m.scope, "usr_9", "/a", []ID{readID}, nil})
		ending.Envelope.Until = 70
		m.refuses(transaction(rootID, ending), because(base.LevelTooLow, level+1, level))
	}
}

// TestRepeatedTransaction: a transaction that is sent again is done once, and a rejection still names the part.
func TestRepeatedTransaction(t *testing.T) {
	m := newFixtureWithKeys(t)
	grant := part(&PutGrant{m.scope, "usr_9", "/a", []ID{readID}, nil})
	made := sent(rootID, ID{0xaa}, 7, &Transaction{Parts: []*Command{grant}})
	refused := sent(rootID, ID{0xbb}, 8, &Transaction{Parts: []*Command{grant, part(&PutGrant{m.scope, "usr_9", "/a", []ID{newID}, nil})}})
	first := m.play(made, refused)
	m.must(&Revoke{m.scope, "usr_9", "/a", []ID{readID}, nil})
	m.must(&PutPermission{m.scope, newID, "doc.print", "", nil})
	for range 2 {
		again := m.play(made, refused)
		if r := again[0]; r.Err != nil || !r.Repeated || m.allows("usr_9", "/a", "doc.read") {
			t.Errorf("sent again, it comes to %+v", r)
		}
		r := again[1]
		if !r.Repeated || !reflect.DeepEqual(r.Err, first[1].Err) || !strings.HasPrefix(r.Err.Error(), "change 2: ") || r.Err.Metadata()[PartNumber] != "2" {
			t.Errorf("sent again, the refusal is %v, with %v", r.Err, r.Err.Metadata())
		}
		m.restart()
	}
}

// TestLargeTransaction_Long: the history takes no entry that a snapshot could not hold. The name of the project stands at each change.
func TestLargeTransaction_Long(t *testing.T) {
	testsize.Slow(t)
	m := newFixtureWithKeys(t)
	project := Scope{Organisation: m.scope.Organisation, Project: ID{70}}
	m.must(&CreateProject{project, strings.Repeat("p", MaxProjectNameBytes)})
	members := make([]string, MaxCallMembers)
	for i := range members {
		members[i] = fmt.Sprint(i)
	}
	var parts []*Command
	for n := range 100 {
		group := fmt.Sprintf("group:%02d", n)
		parts = append(parts, part(&PutGroup{project, group, ""}), part(&AddMembers{project, group, members}))
	}
	few, err := m.store.State().Try(transaction(rootID, parts[:2]...))
	if err != nil {
		t.Fatal(err)
	}
	most := 2 * (base.MaxEntryBytes / few.batch.entryBytes(few.Changes(), nil))
	m.refuses(transaction(rootID, parts[:most+2]...), because(base.HistoryEntryTooLarge, base.MaxEntryBytes))
	many, err := m.store.State().Try(byCluster(parts[0].Body))
	for i := 0; i < 1000 && err == nil; i++ { // a dry run fails before it is much too large
		_, err = many.Add(byCluster(&AddMembers{project, "group:00", members}))
		if err == nil {
			_, err = many.Add(byCluster(&RemoveMembers{project, "group:00", members}))
		}
	}
	if !because(base.HistoryEntryTooLarge, base.MaxEntryBytes).Is(err) {
		t.Errorf("%d changes can be tried together: %v", len(many.Changes()), err)
	}
	m.mustBy(transaction(rootID, parts[:most]...))
	m.restart()
}

// TestDamagedTransactions: a few compressed bytes do not make a node read without limit.
func TestDamagedTransactions(t *testing.T) {
	pack := func(parts func(w io.Writer)) []byte {
		var packed bytes.Buffer
		w, err := flate.NewWriter(&packed, flate.BestSpeed)
		if err != nil {
			t.Fatal(err)
		}
		parts(w)
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		return packed.Bytes()
	}
	repeat := func(n int, data []byte) func(w io.Writer) {
		return func(w io.Writer) {
			for range n {
				w.Write(data)
			}
		}
	}
	grant, err := part(&PutGrant{Scope{}, "u", "/a", nil, nil}).appendTo(nil)
	if err != nil {
		t.Fatal(err)
	}
	grant = append(binary.AppendUvarint([]byte{byte(KindGrant)}, uint64(len(grant))), grant...)
	inner := &compressedTransaction{Parts: pack(repeat(1, grant))}
	nested, err := msgpack.Marshal(&encoded{&Envelope{}, inner})
	if err != nil {
		t.Fatal(err)
	}
	nested = append(binary.AppendUvarint([]byte{byte(KindTransaction)}, uint64(len(nested))), nested...)
	for name, c := range map[string]struct {
		packed []byte
		wrong  string
	}{
		"all well":            {pack(repeat(3, grant)), ""},
		"100 megabytes":       {pack(repeat(100, make([]byte, 1<<20))), "exceed"},
		"many small parts":    {pack(repeat(maxParts+1, grant)), "more than"},
		"not compressed":      {grant, "decompress"},
		"cut off":             {pack(repeat(3, grant))[:20], "decompress"},
		"a part that is cut":  {pack(repeat(1, grant[:20])), "truncated"},
		"a part of no size":   {pack(repeat(1, grant[:1])), "truncated"},
		"a part of huge size": {pack(repeat(1, binary.AppendUvarint([]byte{byte(KindGrant)}, 1<<63))), "truncated"},
		"a transaction":       {pack(repeat(1, nested)), "cannot be nested"},
		"an unknown kind":     {pack(repeat(1, []byte{200, 0})), "unknown kind"},
	} {
		body, err := msgpack.Marshal(&encoded{&Envelope{}, &compressedTransaction{Parts: c.packed}})
		if err != nil {
			t.Fatal(err)
		}
		data := seal(append([]byte{commandFormat, byte(KindTransaction)}, body...))
		if n := allocated(func() { _, err = DecodeCommand(data) }); n > 5*maxTransactionBytes {
			t.Errorf("%s: %d bytes allocated for %d", name, n, len(data))
		}
		if (err == nil) != (c.wrong == "") || err != nil && !strings.Contains(err.Error(), c.wrong) {
			t.Errorf("%s: %v, want %q", name, err, c.wrong)
		}
	}
	if _, err := transaction(rootID, make([]*Command, maxParts+1)...).Encode(); err == nil {
		t.Error("a transaction of too many parts is encoded")
	}
}
