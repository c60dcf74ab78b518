package fsm

import (
	"fmt"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

// TestEstimateFollowsLevel raises the level of an organisation that is exactly at its quota: in a batch with other writes, and by a restore.
func TestEstimateFollowsLevel(t *testing.T) {
	grant := func(m *machine, i int) Body {
		return &PutGrant{m.scope, ID{byte(i), 1}.String(), fmt.Sprint("/ws/", ID{1}, "/doc/", ID{byte(i), 2}), []ID{{3}}, nil}
	}
	usage := func(m *machine) int64 {
		t.Helper()
		if err := checkUsage(m.store.State()); err != nil {
			t.Fatal(err)
		}
		return base.Must(m.store.State().Organisation(m.scope.Organisation)).Usage().Bytes
	}
	full := func() *machine {
		m := newMachineAt(t, base.LevelOfScopes-1)
		m.must(&PutPermission{m.scope, ID{3}, "doc.read", "", nil})
		m.must(&PutGroup{m.scope, "group:a", ""})
		for i := range 20 {
			m.must(grant(m, i))
			m.must(&AddMembers{m.scope, "group:a", []string{ID{byte(i), 1}.String()}})
		}
		m.must(&SetQuotas{m.scope.Organisation, Quotas{Bytes: usage(m)}})
		return m
	}
	raise := &RaiseLevel{base.LevelOfScopes}

	single := full()
	backup, before := single.store.State(), usage(single)
	single.must(raise)
	raised := usage(single)
	if raised >= before || backup.Bytes() != before {
		t.Errorf("the usage went from %d to %d bytes, and the earlier state now has %d", before, raised, backup.Bytes())
	}
	single.must(grant(single, 20))

	batched := full()
	results := batched.apply(grant(batched, 20), raise, grant(batched, 20))
	if !because(base.BytesQuotaExceeded).Is(results[0].Err) || results[2].Err != nil {
		t.Errorf("a grant fails with %v before the level rises, and with %v afterwards", results[0].Err, results[2].Err)
	}
	if batched.restart(); usage(batched) != usage(single) {
		t.Errorf("%d bytes after one batch and a restart, %d after single commands", usage(batched), usage(single))
	}

	restored := newMachineAt(t, base.LevelOfScopes)
	for _, c := range restoreOf(rootID, snapshotOf(t, backup), MaxChunkBytes) {
		restored.mustBy(c)
	}
	if usage(restored) != raised {
		t.Errorf("the backup takes %d bytes, want %d", usage(restored), raised)
	}
}

// TestRoleGrowth checks that the quota is tested with what a role then takes, on both sides of MaxComposedRoles.
func TestRoleGrowth(t *testing.T) {
	m := newMachine(t)
	includes := &IncludedRoles{Roles: []ID{m.must(&PutRole{m.scope, ID{3}, "viewer", "", nil, nil, nil}).Role.ID}}
	role := func(i int, includes *IncludedRoles) Body {
		return &PutScopedRole{m.scope, ID{4, byte(i), byte(i >> 8)}, fmt.Sprintf("r@/ws/%03d", i), "", nil, includes, nil}
	}
	growthOf := func(body Body) int64 {
		t.Helper()
		before := m.store.State()
		m.must(body)
		used := base.Must(m.store.State().Organisation(m.scope.Organisation)).Usage().Bytes
		for quota, fits := range map[int64]bool{used - 1: false, used: true} {
			if _, err := withQuotas(before, m.scope.Organisation, Quotas{Bytes: quota}).Try(byCluster(body)); (err == nil) != fits {
				t.Fatalf("%+v leads to %d bytes, and with a quota of %d to the error %v", body, used, quota, err)
			}
		}
		return m.store.State().Bytes() - before.Bytes()
	}
	plain := growthOf(role(0, nil))
	if got := growthOf(role(0, includes)); got != 5005 {
		t.Errorf("the first include takes %d bytes", got)
	}
	for i := 1; i < MaxComposedRoles+2; i++ {
		want := plain + 5
		if i < MaxComposedRoles {
			want += 5000
		}
		if got := growthOf(role(i, includes)); got != want {
			t.Fatalf("role %d takes %d bytes, want %d", i, got, want)
		}
	}
}
