package fsm

import (
	"bytes"
	"flag"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/remit-io/remit/fsm/internal/basetest"
	"github.com/remit-io/remit/fsm/internal/history"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

var benchTenants = flag.Int("tenants", 10_000, "how many tenants BenchmarkTenants builds")

// entriesPerTenant counts a tenant's grants and memberships.
const entriesPerTenant = 50 + 20

// machineOfTenants returns a machine whose project has so many tenants. Each has 5 groups, 3 roles that include a standard role, 2 closed
// folders, 20 members and 50 grants. All names are UUIDs, and a fifth of the grants and memberships expire.
func machineOfTenants(t testing.TB, tenants int) *machine {
	m, r := newMachine(t), rand.New(rand.NewPCG(1, 55))
	var permissions []ID
	for i := range 20 {
		permissions = append(permissions, m.must(&PutPermission{m.scope, randomID(r), benchPermission(0, i), "", nil}).Permission.ID)
	}
	standard := m.must(&PutRole{m.scope, randomID(r), "viewer", "", permissions[:10], nil, nil}).Role.ID
	uuid := func() string { return randomID(r).String() }
	until := func() int64 { return 2 + r.Int64N(1<<32) }
	for tenant := range tenants {
		root := "/ws/" + uuid()
		var commands []*Command
		var roles []ID
		var groups, members []string
		for i := range 3 {
			roles = append(roles, randomID(r))
			includes := &IncludedRoles{Roles: []ID{standard}}
			commands = append(commands, byCluster(&PutScopedRole{m.scope, roles[i], index.ScopedName(uuid(), root), "", permissions[10+i : 13+i], includes, nil}))
		}
		for i := range 5 {
			groups = append(groups, index.ScopedName(GroupPrefix+uuid(), root))
			members = append(members, uuid(), uuid(), uuid(), uuid())
			commands = append(commands, byCluster(&PutScopedGroup{m.scope, groups[i], ""}), byCluster(&AddMembers{m.scope, groups[i], members[4*i+1:]}))
			last := byCluster(&AddMembers{m.scope, groups[i], members[4*i : 4*i+1]})
			if i > 0 {
				last.Envelope.Until = until()
			}
			commands = append(commands, last)
		}
		for i := range 50 {
			uri, principal := root+"/doc/"+uuid(), members[i%len(members)]
			if i%2 == 0 {
				uri = root + "/folder/" + uuid()
			}
			if i >= 30 {
				principal = groups[i%len(groups)]
			}
			grant := byCluster(&PutGrant{m.scope, principal, uri, nil, roles[i%3 : i%3+1]})
			if i%5 == i/10 {
				grant.Envelope.Until = until()
			}
			if commands = append(commands, grant); i == 0 || i == 2 {
				commands = append(commands, byCluster(&CloseResource{m.scope, uri, false}))
			}
		}
		for _, result := range m.play(commands...) {
			if result.Err != nil {
				t.Fatalf("tenant %d: %v", tenant, result.Err)
			}
		}
	}
	return m
}

// TestBytesOfTenants_Long pins the heap that a project of tenants takes, and checks that 100,000 of them fit the default quota.
func TestBytesOfTenants_Long(t *testing.T) {
	testsize.Slow(t)
	const tenants, mostPerEntry = 1000, 320
	check := func(how string, build func() *State) *State {
		before := basetest.HeapBytes()
		s := build()
		taken := int64(basetest.HeapBytes() - before)
		t.Logf("%s: %d bytes for each grant or membership, estimated as %d", how, taken/tenants/entriesPerTenant, s.Bytes()/tenants/entriesPerTenant)
		if taken > mostPerEntry*entriesPerTenant*tenants || s.Bytes() < taken || s.Bytes()*(100_000/tenants) > defaultQuotas.Bytes*9/10 {
			t.Errorf("%s: %d tenants take %d bytes, estimated as %d", how, tenants, taken, s.Bytes())
		}
		return s
	}
	data := snapshotOf(t, check("by commands", func() *State {
		s := *machineOfTenants(t, tenants).store.State()
		// These have fixed limits, at which they add 12 bytes for each entry of 100,000 tenants.
		s.history, s.requests = history.Log{}.Begin(history.Position{Epoch: s.Epoch, Revision: s.Revision}), idempotencyRecords{}
		return &s
	}))
	if err := checkUsage(check("from a snapshot", func() *State { return readBack(t, data) })); err != nil {
		t.Error(err)
	}
	runtime.KeepAlive(data)
}

// BenchmarkTenants reads the snapshot of many tenants. It also reports the heap for each grant or membership, with the history and the
// idempotency records.
func BenchmarkTenants(b *testing.B) {
	tenants := *benchTenants
	if testing.Short() {
		tenants = 100
	}
	entries, before := float64(tenants*entriesPerTenant), basetest.HeapBytes()
	s := machineOfTenants(b, tenants).store.State()
	built := basetest.HeapBytes() - before
	data := snapshotOf(b, s)
	s = nil
	before = basetest.HeapBytes()
	b.SetBytes(int64(len(data)))
	for b.Loop() {
		var err error
		if s, err = ReadSnapshot(bytes.NewReader(data)); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(built)/entries, "B/entry-built")
	b.ReportMetric(float64(basetest.HeapBytes()-before)/entries, "B/entry-loaded")
	b.ReportMetric(float64(s.Bytes())/entries, "B/entry-estimated")
	runtime.KeepAlive(data)
}

func readBack(t testing.TB, snapshot []byte) *State {
	t.Helper()
	s, err := ReadSnapshot(bytes.NewReader(snapshot))
	if err != nil {
		t.Fatal(err)
	}
	return s
}
