package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/project"
)

// goldenCommand compares a command with the dump in a file and returns the bytes of the dump.
//
// The parts of a Transaction are compressed, and another release of Go may compress them to other bytes. Logs keep the bytes that
// were written, so what they decode to must never change. That is compared then, and not what is written today.
func goldenCommand(t testing.TB, name string, c *Command) []byte {
	t.Helper()
	data, err := c.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if !isPacked(c.Body) {
		return golden(t, name, data)
	}
	frozen := goldenFile(t, name, data)
	checkPacked(t, name, frozen, c)
	return frozen
}

// isPacked reports whether a command is compressed in the log. Another release of Go may compress it to other bytes.
func isPacked(body Body) bool {
	return kindOf(body) == KindTransaction || kindOf(body) == KindChangeGrants
}

// checkPacked compares what the frozen bytes of a transaction decode to.
func checkPacked(t testing.TB, name string, frozen []byte, want *Command) {
	t.Helper()
	if got, err := DecodeCommand(frozen); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s decodes to %+v, %v, want %+v", name, got, err, want)
	}
}

// goldenTransaction has a part of every kind that can be one. Some of what it gives ends by itself, unless until is 0.
func goldenTransaction(until int64) *Transaction {
	rights := []Requirement{{"role.get", "/organisation/o/role/", []string{"clerk", "Zoë"}}}
	c := &Transaction{}
	for _, part := range []Command{
		{Body: &PutPermission{goldenScope, goldenID(0x21), "invoice.read", "Sieht Rechnungen", new(true)}},
		{Body: &PutPermission{goldenScope, goldenID(0x22), "invoice.write", "", nil}},
		{Body: &PutPermission{goldenScope, goldenID(0x23), "invoice.pay", "", nil}},
		{Body: &UpdatePermission{goldenScope, goldenID(0x22), "invoice.edit", "", nil}},
		{Body: &PutRole{goldenScope, goldenID(0x24), "clerk", "", []ID{goldenID(0x21), goldenID(0x22)}, nil, nil}},
		{Body: &PutRole{goldenScope, goldenID(0x25), "head clerk", "", []ID{goldenID(0x23)}, &IncludedRoles{Roles: []ID{goldenID(0x24)}}, nil}},
		{Body: &UpdateRole{goldenScope, goldenID(0x24), "", "Bucht", []ID{goldenID(0x21), goldenID(0x22)}, nil, nil}},
		{Envelope{Requires: rights, Until: until}, &PutGrant{goldenScope, "usr_123", "/invoices", []ID{goldenID(0x21), goldenID(0x23)}, []ID{goldenID(0x24)}}},
		{Body: &PutGroup{goldenScope, "group:büro", ""}},
		{Envelope{Until: until}, &AddMembers{goldenScope, "group:büro", []string{"usr_123", "zoë@example.com"}}},
		{Body: &PutGrant{goldenScope, "group:büro", "/invoices/*", nil, []ID{goldenID(0x25)}}},
		{Body: &RemoveMembers{goldenScope, "group:büro", []string{"zoë@example.com"}}},
		{Body: &Revoke{goldenScope, "usr_123", "/invoices", []ID{goldenID(0x21)}, nil}},
		{Envelope{Until: until}, &CreateKey{goldenBuiltIn, goldenID(0x26), "clerk", [32]byte{0x56}, builtInRoleID(RoleViewer), false, "", false}},
		{Body: &CreateKey{goldenBuiltIn, goldenID(0x27), "gone", [32]byte{0x57}, ID{}, false, "", false}},
		{Body: &InvalidateKey{goldenBuiltIn, goldenID(0x27)}},
		{Body: &DeletePermission{goldenScope, goldenID(0x23)}},
		{Body: &DeleteRole{goldenScope, goldenID(0x25)}},
		{Body: &PutGroup{goldenScope, "group:gone", ""}},
		{Body: &DeleteGroup{goldenScope, "group:gone", false}},
	} {
		c.Parts = append(c.Parts, &part)
	}
	return c
}

// goldenTransactions are transactions without and with an error.
func goldenTransactions(until int64) []*Command {
	transaction := goldenTransaction(until)
	for _, part := range transaction.Parts {
		part.Envelope.Requires = nil
	}
	return []*Command{
		goldenRequest(0x80, &Transaction{Parts: []*Command{
			{Body: &PutPermission{goldenScope, goldenID(0x28), "never", "", nil}},
			{Body: &UpdateRole{goldenScope, goldenID(0x29), "", "", nil, nil, nil}},
		}}),
		goldenRequest(0x81, transaction),
	}
}

// goldenStateOfLevel10 adds what transactions leave: several deletions of one revision, and an error that names its part.
func goldenStateOfLevel10(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel9(t))
	m.index = m.store.Revision()
	m.must(&RaiseLevel{10})
	b := newBatch(m.store.State())
	for i, c := range goldenTransactions(0) {
		m.index++
		// The running sum has the bytes of commands. It leaves out these, which another release of Go may compress otherwise.
		if r := b.apply(c, m.index); (r.Err != nil) != (i == 0) {
			t.Fatalf("transaction %d: %v", i, r.Err)
		}
	}
	m.store.publish(b.finish(m.index))
	if d := keptDeletions(m.project()); len(d) < 2 || d[len(d)-1].Revision != d[len(d)-2].Revision {
		t.Fatalf("the deletions are %+v", d)
	}
	return m.store.State()
}

// goldenStateOfLevel11 adds ends of grants, memberships and keys.
func goldenStateOfLevel11(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel10(t))
	m.index = m.store.Revision()
	m.must(&RaiseLevel{11})
	for i, r := range m.play(goldenEnds()...) {
		if r.Err != nil {
			t.Fatalf("command %d: %v", i, r.Err)
		}
	}
	if expiries := slices.Collect(project.ViewOf(m.project()).Expiries().Due(project.MaxExpiry)); len(expiries) != 2 {
		t.Fatalf("these end: %q", expiries)
	}
	return m.store.State()
}

// goldenEnds are commands that use all of level 11.
func goldenEnds() (commands []*Command) {
	for i, c := range []struct {
		until int64
		body  Body
	}{
		{goldenEnd, &PutGrant{goldenScope, "usr_5", "/ends", []ID{goldenID(3), goldenID(9)}, nil}},
		{goldenEnd + 1, &PutGrant{goldenScope, "usr_5", "/ends", []ID{goldenID(9)}, nil}},
		{goldenEnd + 2, &PutGrant{goldenScope, "usr_5", "/ends", nil, []ID{goldenID(0x19)}}},
		{0, &PutGrant{goldenScope, "usr_5", "/ends", nil, []ID{goldenID(0x19)}}},
		{goldenEnd, &PutGroup{goldenScope, "group:ends", ""}},
		{goldenEnd, &AddMembers{goldenScope, "group:ends", []string{"usr_5", "usr_6"}}},
		{goldenEnd + 1, &AddMembers{goldenScope, "group:ends", []string{"usr_6"}}},
		{goldenEnd, &CreateKey{goldenBuiltIn, goldenID(0x2a), "ends", [32]byte{0x58}, builtInRoleID(RoleViewer), false, "", false}},
		{goldenEnd + 1, &CreateKey{goldenBuiltIn, goldenID(0x2b), "ends later", [32]byte{0x59}, ID{}, false, "", false}},
		{goldenEnd - 1, &InvalidateKey{goldenBuiltIn, goldenID(0x2b)}},
	} {
		command := goldenRequest(0x70+byte(i), c.body)
		if _, group := c.body.(*PutGroup); !group { // which cannot end by itself
			command.Envelope.Until = c.until
		}
		commands = append(commands, command)
	}
	// The first end has come, and that of a key.
	return append(commands, byCluster(&EndAccess{goldenScope, goldenEnd}), byCluster(&EndAccess{goldenBuiltIn, goldenEnd - 1}))
}

// goldenLogOfParts is what the log of level 10 or higher has behind that of level 9.
func goldenLogOfParts(t testing.TB, level uint32) (log []*Command) {
	play := func(commands []*Command) { // as requests of a key, and once more by the cluster
		log = append(log, commands...)
		for _, c := range commands {
			again := byCluster(c.Body)
			again.Envelope.Time, again.Envelope.Until = c.Envelope.Time, c.Envelope.Until
			log = append(log, again)
		}
	}
	play(goldenTransactions(0))
	log = append(log, byCluster(&RaiseLevel{10}))
	play(goldenTransactions(0))
	log = append(log, goldenRequest(0x82, goldenTransactions(0)[0].Body), goldenRequest(0x82, goldenTransactions(0)[0].Body))
	if level == 10 {
		return log
	}
	play(goldenEnds()[:1])
	log = append(log, byCluster(&RaiseLevel{11}))
	play(goldenEnds())
	// A backup in which the first ends have come by now.
	backup := snapshotOf(t, goldenStateOfLevel11(t).Backup())
	log = append(log, byCluster(&BeginRestore{goldenID(0x63), uint64(len(backup))}))
	for i := 0; i < len(backup); i += MaxChunkBytes {
		log = append(log, byCluster(&RestoreChunk{goldenID(0x63), uint64(i), backup[i:min(i+MaxChunkBytes, len(backup))]}))
	}
	log = append(log, byCluster(&CommitRestore{goldenID(0x63), sha256.Sum256(backup), goldenID(0xe4), goldenEnd + 1, false}))
	play(goldenEnds())
	play(goldenTransactions(goldenEnd))
	if level == 11 {
		return log
	}
	log = append(append(log, goldenOperations()...), byCluster(&RaiseLevel{12}))
	for i, c := range goldenOperations() { // which the cluster has refused, and remembers so
		c.Envelope.Request = goldenID(0x30 + byte(i))
		log = append(log, c)
	}
	if level == 12 {
		return log
	}
	log = append(append(log, goldenManyGrants()...), byCluster(&RaiseLevel{13}))
	for i, c := range goldenManyGrants() {
		c.Envelope.Request = goldenID(0x60 + byte(i))
		log = append(log, c)
	}
	if level == 13 {
		return log
	}
	log = append(append(log, goldenPublic()...), byCluster(&RaiseLevel{14}))
	for i, c := range goldenPublic() {
		c.Envelope.Request = goldenID(0x28 + byte(i))
		log = append(log, c)
	}
	if level == 14 {
		return log
	}
	log = append(append(log, goldenActing()...), byCluster(&RaiseLevel{15}))
	for i, c := range goldenActing() {
		c.Envelope.Request = ID{0x16, byte(i)}
		log = append(log, c)
	}
	if level == 15 {
		return log
	}
	log = append(append(log, goldenPeople()...), byCluster(&RaiseLevel{16}))
	for i, c := range goldenPeople() {
		c.Envelope.Request = ID{0x18, byte(i)}
		log = append(log, c)
	}
	if level == 16 {
		return log
	}
	if log = append(log, goldenLogOfLevel17(t)...); level == 17 {
		return log
	}
	if log = append(log, goldenLogOfLevel18()...); level == 18 {
		return log
	}
	if log = append(log, goldenLogOfLevel19()...); level == 19 {
		return log
	}
	if log = append(log, goldenLogOfLevel20()...); level == 20 {
		return log
	}
	if log = append(log, goldenLogOfLevel21()...); level == 21 {
		return log
	}
	if log = append(log, goldenLogOfLevel22()...); level == 22 {
		return log
	}
	if log = append(log, goldenLogOfLevel23()...); level == 23 {
		return log
	}
	if log = append(log, goldenLogOfLevel24()...); level == 24 {
		return log
	}
	if log = append(log, goldenLogOfLevel25(t)...); level == 25 {
		return log
	}
	if log = append(log, goldenLogOfLevel26()...); level == 26 {
		return log
	}
	if log = append(log, goldenLogOfLevel27()...); level == 27 {
		return log
	}
	if log = append(log, goldenLogOfLevel28()...); level == 28 {
		return log
	}
	if log = append(log, goldenLogOfSplits()...); level == 29 {
		return log
	}
	if log = append(log, goldenLogOfClaims()...); level == 30 {
		return log
	}
	if log = append(log, goldenLogOfAlternatives()...); level == 31 {
		return log
	}
	log = append(log, goldenLogOfExactRoles()...)
	if level == 32 {
		return log
	}
	log = append(log, goldenLogOfMappings()...)
	log = append(log, goldenLogOfHolds()...)
	if level == 33 {
		return log
	}
	return append(log, goldenLogOfWriters()...)
}

// goldenLogFile compares a log with the dump in a file and returns the commands of the dump. See goldenCommand.
func goldenLogFile(t testing.TB, name string, commands []*Command) (frozen [][]byte) {
	t.Helper()
	var log []byte
	var all [][]byte
	for _, c := range commands {
		data, err := c.Encode()
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, data)
		log = append(binary.AppendUvarint(log, uint64(len(data))), data...)
	}
	for rest := goldenFile(t, name, log); len(rest) > 0; {
		n, size := binary.Uvarint(rest)
		frozen = append(frozen, rest[size:size+int(n)])
		rest = rest[size+int(n):]
	}
	if len(frozen) != len(all) {
		t.Fatalf("%s has %d commands, and %d now", name, len(frozen), len(all))
	}
	for i, c := range commands {
		if isPacked(c.Body) {
			checkPacked(t, fmt.Sprintf("command %d of %s", i+1, name), frozen[i], c)
		} else if !bytes.Equal(frozen[i], all[i]) {
			t.Errorf("command %d of %s has other bytes now: got\n%x\nwant\n%x", i+1, name, all[i], frozen[i])
		}
	}
	return frozen
}
